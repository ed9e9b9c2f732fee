package aws

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"time"

	"dongne/full/internal/serve"
)

// ecsEndpoint is the address at which ECS and Fargate serve the credentials of a task's role. See
// ecsContainerEndpoint in config/resolve_credentials.go of the AWS SDK for Go v2.
const ecsEndpoint = "http://169.254.170.2"

// container gets keys from a container credentials endpoint. See "Container credential provider" in
// the AWS SDKs and Tools Reference Guide.
type container struct {
	url       string
	token     string
	tokenFile string // takes precedence over token, and is read for every request
}

// newContainer returns the credentials of the endpoint that containerURL selects.
func newContainer(getenv func(string) string, ecsBase string) (*Credentials, error) {
	endpoint, err := containerURL(getenv, ecsBase)
	if err != nil {
		return nil, err
	}
	c := container{
		url:       endpoint,
		token:     getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN"),
		tokenFile: getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"),
	}
	return temporary(c.fetch), nil
}

// containerURL returns AWS_CONTAINER_CREDENTIALS_FULL_URI if that is set. Otherwise it returns
// ecsBase followed by AWS_CONTAINER_CREDENTIALS_RELATIVE_URI. The full URI takes precedence because
// a user sets it deliberately, whereas ECS sets the relative one automatically.
func containerURL(getenv func(string) string, ecsBase string) (string, error) {
	if full := getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI"); full != "" {
		u, err := serve.ParseAnyURL(full)
		if err != nil || u.User != nil || !isSafeForTokens(u) {
			return "", errors.New("AWS_CONTAINER_CREDENTIALS_FULL_URI: want an https:// URL, " +
				"or an http:// URL with a loopback or link-local address")
		}
		return full, nil
	}
	path := getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")
	_, err := url.Parse(ecsBase + path)
	// Without the slash, the path would extend the host name.
	if err != nil || !strings.HasPrefix(path, "/") {
		return "", errors.New("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: want a path that starts with /")
	}
	return ecsBase + path, nil
}

// isSafeForTokens reports whether a URL uses TLS, or has an address that only this machine can reach.
func isSafeForTokens(u *url.URL) bool {
	host := u.Hostname()
	if u.Scheme != "http" {
		return u.Scheme == "https" && host != ""
	}
	addr, err := netip.ParseAddr(host)
	if err != nil {
		return host == "localhost"
	}
	isEKSAgent := addr == netip.MustParseAddr("fd00:ec2::23")
	return addr.IsLoopback() || addr.IsLinkLocalUnicast() || isEKSAgent
}

func (c container) fetch(ctx context.Context) (keys Keys, expires time.Time, err error) {
	token := c.token
	if c.tokenFile != "" {
		data, err := os.ReadFile(c.tokenFile)
		if err != nil {
			return keys, expires, fmt.Errorf("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: %w", err)
		}
		token = strings.TrimSpace(string(data))
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, c.url, nil)
	if err != nil {
		return keys, expires, err
	}
	if token != "" {
		r.Header.Set("Authorization", token)
	}
	status, body, err := send(r)
	if err != nil {
		return keys, expires, err
	}
	if status != http.StatusOK {
		return keys, expires, fmt.Errorf("%s returned %d", r.URL.Host, status)
	}
	var response struct {
		AccessKeyId, SecretAccessKey, Token string
		Expiration                          time.Time
	}
	if err := json.Unmarshal(body, &response); err != nil {
		return keys, expires, fmt.Errorf("%s: decode the response: %w", r.URL.Host, err)
	}
	return Keys{response.AccessKeyId, response.SecretAccessKey, response.Token}, response.Expiration, nil
}
