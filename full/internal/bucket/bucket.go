// Package bucket stores named objects in a local directory or in an S3 bucket. It offers only the
// operations that both support: read a byte range, write a complete object (optionally with a
// precondition), delete and list.
//
// Start with [Open] and the [Bucket] interface. The two implementations are in directory.go and
// s3.go, and retry.go retries S3 requests.
//
// A conditional write (see [When]) is atomic across all goroutines and processes, and with S3 also
// across machines. Package logs/catalog depends on this.
package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/aws"
	"dongne/full/internal/serve"
	"dongne/full/internal/units"
)

var (
	// ErrAbsent means that no object has the given name.
	ErrAbsent = errors.New("no such object")
	// ErrPrecondition means that the condition of a Put was false, and nothing was written.
	ErrPrecondition = errors.New("precondition failed")
	// ErrShort means that the object ends before the requested range does.
	ErrShort = errors.New("the object is shorter than the requested range")
)

const (
	maxNameBytes   = 512
	maxObjectBytes = 2 << 30 // the most that one Get or Put can transfer
)

// Object describes an object in the result of List.
type Object struct {
	Name     string
	Bytes    int64
	Modified time.Time
}

// When is the precondition of a Put. The zero value is unconditional.
type When struct {
	Absent bool   // the object must not exist
	Tag    string // the object must exist and have this tag, as returned by Get or Put
}

// Bucket stores objects by name. It is safe for concurrent use.
type Bucket interface {
	// Get returns length bytes starting at offset, or ErrShort if there are fewer. Negative
	// arguments select other ranges:
	//
	//   - If length is negative, Get reads to the end. It returns ErrShort if offset is past the
	//     last byte.
	//   - If offset is negative, Get ignores length and returns the last -offset bytes, or the
	//     entire object if that is shorter.
	//
	// The tag changes whenever the object changes. A read of 0 bytes returns no tag.
	Get(ctx context.Context, name string, offset, length int64) (data []byte, tag string, err error)
	// Put durably stores an entire object. After any error other than ErrPrecondition, the write
	// may have happened, or may still happen.
	Put(ctx context.Context, name string, data []byte, when When) (tag string, err error)
	// Delete removes an object. It succeeds if the object does not exist.
	Delete(ctx context.Context, name string) error
	// List returns the objects whose names start with prefix, sorted by name.
	List(ctx context.Context, prefix string) ([]Object, error)
}

// Open opens the bucket that spec describes. If spec is empty or the literal word "dir", the
// objects are files in the directory that the argument dir names, which Open creates if necessary.
// Otherwise spec has the form
//
//	s3://bucket[/prefix][?endpoint=http://host:port][&region=us-east-1][&path_style=true][&timeout=10s]
//
// The option path_style puts the bucket's name in the URL's path instead of in the host name. It
// defaults to true if an endpoint is set or the bucket's name contains a dot. The option timeout
// limits one attempt at a request, not counting the time to transfer the body.
//
// Open reads the credentials, and the default region and endpoint, from the variables in aws.Vars.
func Open(spec, dir string, getenv func(string) string) (Bucket, error) {
	if spec == "" || spec == "dir" {
		return openDirectory(dir)
	}
	config, err := parseSpec(spec, getenv)
	if err != nil {
		return nil, fmt.Errorf("bucket: %q: %w", serve.Redact(spec), err)
	}
	return newS3(config), nil
}

func parseSpec(spec string, getenv func(string) string) (s3Config, error) {
	u, err := url.Parse(spec)
	if err != nil || u.Scheme != "s3" || !isValidName(u.Host) || u.Fragment != "" {
		return s3Config{}, errors.New(
			`want "dir" or s3://bucket[/prefix][?endpoint=…&region=…&path_style=true&timeout=10s]`)
	}
	if strings.Contains(spec, "@") {
		return s3Config{}, errors.New("the URL must not contain credentials; " +
			"set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead")
	}
	config := s3Config{region: aws.Region(getenv), timeout: defaultTimeout}
	config.keys, err = aws.Environment(getenv)
	if err != nil {
		return s3Config{}, err
	}
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		if !isValidName(prefix) {
			return s3Config{}, errors.New(
				"invalid prefix; use letters, digits and the characters _ - . ~ /, " +
					"and do not start a path segment with a dot")
		}
		config.prefix = prefix + "/"
	}
	options, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return s3Config{}, err
	}
	return config, config.applyOptions(u.Host, options, getenv)
}

// applyOptions applies the query parameters of a spec, and computes the bucket's URL.
func (c *s3Config) applyOptions(bucket string, options url.Values, getenv func(string) string) (err error) {
	endpoint := options.Get("endpoint")
	if !options.Has("endpoint") {
		endpoint, err = aws.Endpoint(getenv, "S3")
		if err != nil {
			return err
		}
	}
	isCustom := options.Has("endpoint") || endpoint != ""
	if isCustom && !aws.IsOrigin(endpoint) {
		return fmt.Errorf("endpoint=%s: want http://host:port or https://host", serve.Redact(endpoint))
	}
	// Without path style, the bucket's name becomes part of the host name. If that name contains a
	// dot, Amazon's wildcard certificate does not match the host. See "Virtual hosting of general
	// purpose buckets" in the Amazon S3 User Guide.
	pathStyle := isCustom || strings.Contains(bucket, ".")
	for name, values := range options {
		value := values[0]
		switch name {
		case "endpoint": // read above
		case "region":
			c.region = value
		case "path_style":
			pathStyle, err = strconv.ParseBool(value)
		case "timeout":
			c.timeout, err = units.ParseDuration(value)
			if err == nil && c.timeout <= 0 {
				err = errors.New("want a positive duration")
			}
		default:
			err = errors.New("unknown parameter; use endpoint, region, path_style or timeout")
		}
		if err != nil {
			return fmt.Errorf("%s=%s: %w", name, value, err)
		}
	}
	endpoint = cmp.Or(strings.TrimSuffix(endpoint, "/"), "https://s3."+c.region+".amazonaws.com")
	c.root = strings.Replace(endpoint, "://", "://"+bucket+".", 1) + "/"
	if pathStyle {
		c.root = endpoint + "/" + bucket + "/"
	}
	return nil
}

// nameCharacters are the characters that an object's name may contain, besides '/'. They need no
// escaping in a file path, a URL or XML.
const nameCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~"

// isValidName reports whether an object is allowed to have this name. No path element may be empty
// or start with a dot. The rule about dots prevents path traversal, and keeps names such as ".lock"
// free for the files that the directory implementation needs for itself.
func isValidName(name string) bool {
	for element := range strings.SplitSeq(name, "/") {
		if element == "" || element[0] == '.' || strings.Trim(element, nameCharacters) != "" {
			return false
		}
	}
	return len(name) <= maxNameBytes
}

func checkName(name string) error {
	if !isValidName(name) {
		return fmt.Errorf("bucket: %q is not a valid object name", name)
	}
	return nil
}
