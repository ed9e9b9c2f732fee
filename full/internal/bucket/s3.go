package bucket

import (
	"bytes"
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/aws"
	"dongne/full/internal/wait"
)

const (
	defaultTimeout = 10 * time.Second // per attempt, plus the time to transfer the body
	maxListPages   = 10_000           // each page has up to 1,000 objects
	// writeIDHeader is object metadata that holds a random ID, which each call of Put chooses. If a
	// response is lost, Put reads the ID back to find out whether its own write succeeded.
	writeIDHeader = "X-Amz-Meta-Write"
)

// s3Config holds a bucket's location and credentials.
type s3Config struct {
	root    string // the bucket's URL, ending in a slash
	prefix  string // added to every name; empty or ending in a slash
	region  string
	timeout time.Duration
	keys    *aws.Credentials
}

// s3 is a Bucket on an S3 server. Tests replace the function fields.
type s3 struct {
	s3Config
	client *http.Client
	now    func() time.Time
	sleep  func(context.Context, time.Duration) error
	// jitter returns a random number in [0, 1).
	jitter     func() float64
	newWriteID func() uint64
}

func newS3(config s3Config) *s3 {
	return &s3{
		s3Config:   config,
		client:     aws.NewClient(config.timeout),
		now:        time.Now,
		sleep:      wait.Sleep,
		jitter:     rand.Float64,
		newWriteID: rand.Uint64,
	}
}

func (s *s3) Get(ctx context.Context, name string, offset, length int64) ([]byte, string, error) {
	if err := checkName(name); err != nil {
		return nil, "", err
	}
	if length == 0 && offset >= 0 {
		return nil, "", nil
	}
	req := request{method: http.MethodGet, name: name, header: map[string]string{}}
	// Always send a Range header, even for an entire object. The response then includes the
	// object's size, so checkRange can detect a truncated body.
	switch {
	case offset < 0:
		req.header["Range"] = fmt.Sprintf("bytes=%d", offset)
	case length < 0:
		req.header["Range"] = fmt.Sprintf("bytes=%d-", offset)
	default:
		req.header["Range"] = fmt.Sprintf("bytes=%d-%d", offset, offset+length-1)
	}
	req.validate = func(r *http.Response) error { return checkRange(r, offset, length) }
	res, _, err := s.doWithRetries(ctx, req)
	var serverErr *serverError
	if errors.As(err, &serverErr) && serverErr.status == http.StatusRequestedRangeNotSatisfiable {
		// A range that is a suffix or the entire object is unsatisfiable only if the object is
		// empty, which is not an error.
		if offset < 0 || offset == 0 && length < 0 {
			return nil, "", nil
		}
		err = ErrShort
	}
	if err != nil {
		return nil, "", fmt.Errorf("bucket: %s: %w", name, err)
	}
	return res.body, res.header.Get("ETag"), nil
}

// checkRange checks that the response's headers describe exactly the requested bytes.
func checkRange(r *http.Response, offset, length int64) error {
	if r.ContentLength < 0 {
		return fmt.Errorf("%w: no Content-Length", errBadResponse)
	}
	if r.StatusCode == http.StatusOK {
		// A server is allowed to ignore Range and send the entire object. That is acceptable only
		// if the requested range is the entire object.
		from, n, err := resolveRange(r.ContentLength, offset, length)
		if err == nil && (from != 0 || n != r.ContentLength) {
			err = fmt.Errorf("%w: got all %d bytes instead of a range", errBadResponse, r.ContentLength)
		}
		return err
	}
	var first, last, size int64
	contentRange := r.Header.Get("Content-Range")
	if _, err := fmt.Sscanf(contentRange, "bytes %d-%d/%d", &first, &last, &size); err != nil {
		return fmt.Errorf("%w: invalid Content-Range %q", errBadResponse, contentRange)
	}
	from, n, err := resolveRange(size, offset, length)
	if err == nil && (first != from || last != from+n-1 || r.ContentLength != n) {
		err = fmt.Errorf("%w: got Content-Range %q and %d bytes, want %d bytes at offset %d",
			errBadResponse, contentRange, r.ContentLength, n, from)
	}
	return err
}

func (s *s3) Put(ctx context.Context, name string, data []byte, when When) (string, error) {
	if err := checkName(name); err != nil {
		return "", err
	}
	if len(data) > maxObjectBytes {
		return "", fmt.Errorf("bucket: store %s: %d bytes exceed the limit of %d",
			name, len(data), int64(maxObjectBytes))
	}
	writeID := strconv.FormatUint(s.newWriteID(), 36)
	req := request{
		method: http.MethodPut,
		name:   name,
		body:   data,
		header: map[string]string{writeIDHeader: writeID},
	}
	if when.Absent {
		req.header["If-None-Match"] = "*"
	} else if when.Tag != "" {
		req.header["If-Match"] = when.Tag
	}
	res, mayHaveApplied, err := s.doWithRetries(ctx, req)
	if err == nil {
		return res.header.Get("ETag"), nil
	}
	var serverErr *serverError
	isConditional := when != When{}
	if errors.As(err, &serverErr) && isConditional && serverErr.isConditionFailure() {
		if !mayHaveApplied {
			return "", fmt.Errorf("bucket: store %s: %w", name, ErrPrecondition)
		}
		// An earlier attempt without a response may have succeeded, and so made the condition
		// false. Check whether the stored object has our write ID.
		current, _, getErr := s.doWithRetries(ctx, request{
			method: http.MethodGet,
			name:   name,
			header: map[string]string{"Range": "bytes=0-0"},
		})
		if getErr == nil && current.header.Get(writeIDHeader) == writeID {
			return current.header.Get("ETag"), nil
		}
		err = fmt.Errorf("an earlier attempt may have succeeded, and the retry failed: %s", err)
	}
	return "", fmt.Errorf("bucket: store %s: %w", name, err)
}

func (s *s3) Delete(ctx context.Context, name string) error {
	if err := checkName(name); err != nil {
		return err
	}
	_, _, err := s.doWithRetries(ctx, request{method: http.MethodDelete, name: name})
	if err != nil && !errors.Is(err, ErrAbsent) {
		return fmt.Errorf("bucket: delete %s: %w", name, err)
	}
	return nil
}

// listPage is a page of ListObjectsV2.
type listPage struct {
	IsTruncated           bool
	NextContinuationToken string
	Contents              []struct {
		Key          string
		Size         int64
		LastModified time.Time
	}
}

func (s *s3) List(ctx context.Context, prefix string) ([]Object, error) {
	query := url.Values{"list-type": {"2"}, "prefix": {s.prefix + prefix}}
	var objects []Object
	for range maxListPages {
		var page listPage
		res, _, err := s.doWithRetries(ctx, request{method: http.MethodGet, query: query})
		if err == nil {
			err = xml.Unmarshal(res.body, &page)
		}
		if err != nil {
			return nil, fmt.Errorf("bucket: list %s: %w", prefix, err)
		}
		for _, o := range page.Contents {
			name, ok := strings.CutPrefix(o.Key, s.prefix)
			if ok && strings.HasPrefix(name, prefix) && isValidName(name) {
				objects = append(objects, Object{Name: name, Bytes: o.Size, Modified: o.LastModified})
			}
		}
		if !page.IsTruncated {
			return objects, nil
		}
		next := page.NextContinuationToken
		if next == "" || next == query.Get("continuation-token") {
			return nil, fmt.Errorf("bucket: list %s: the server sent no new continuation token", prefix)
		}
		query.Set("continuation-token", page.NextContinuationToken)
	}
	return nil, fmt.Errorf("bucket: list %s: more than %d pages", prefix, maxListPages)
}

// serverError is an error response from the server.
type serverError struct {
	status        int
	Code, Message string
}

func (r *serverError) Error() string {
	code := cmp.Or(r.Code, http.StatusText(r.status))
	return fmt.Sprintf("the server returned %d %s: %s", r.status, code, cmp.Or(r.Message, "(no message)"))
}

func (r *serverError) Is(target error) bool {
	// Only the code NoSuchKey means that the object is absent. If any 404 did, a wrong URL would
	// look like an empty bucket.
	return target == ErrAbsent && r.Code == "NoSuchKey"
}

// isConditionFailure reports whether a conditional write failed because of its condition. Three
// responses mean that:
//
//   - Status 412, the usual one.
//   - Status 409, which reports a race that another writer might have won.
//   - The code NoSuchKey, which is the response to If-Match on a missing object.
func (r *serverError) isConditionFailure() bool {
	return r.status == http.StatusPreconditionFailed || r.status == http.StatusConflict || r.Is(ErrAbsent)
}

func parseServerError(res *http.Response, body []byte) error {
	r := &serverError{status: res.StatusCode}
	if xml.Unmarshal(body, r) != nil {
		r.Message = string(bytes.ToValidUTF8(body[:min(len(body), 200)], nil))
	}
	if region := res.Header.Get("X-Amz-Bucket-Region"); region != "" && r.status == http.StatusMovedPermanently {
		r.Message = "the bucket is in another region; set region=" + region
	}
	return r
}
