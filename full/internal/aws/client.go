package aws

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"dongne/full/internal/serve"
)

const maxResponseBytes = 64 << 10

// Endpoint returns the URL that the environment sets for a service such as "S3", or "" if there is
// none. See "Service-specific endpoints" in the AWS SDKs and Tools Reference Guide.
func Endpoint(getenv func(string) string, service string) (string, error) {
	name := "AWS_ENDPOINT_URL_" + service
	if getenv(name) == "" {
		name = "AWS_ENDPOINT_URL"
	}
	endpoint := getenv(name)
	u, err := serve.ParseURL(endpoint)
	if endpoint != "" && (err != nil || u.User != nil) {
		return "", fmt.Errorf("%s: want http://host:port or https://host", name)
	}
	return endpoint, nil
}

// IsOrigin reports whether a URL consists only of the scheme http or https and a host.
func IsOrigin(endpoint string) bool {
	u, err := serve.ParseURL(endpoint)
	return err == nil && strings.EqualFold(strings.TrimSuffix(endpoint, "/"), u.Scheme+"://"+u.Host)
}

// proxy is the Proxy function for transports that connect to AWS. It respects HTTPS_PROXY and
// NO_PROXY, as the AWS CLI does (see "Using an HTTP proxy for the AWS CLI" in its user guide). It
// never proxies plain HTTP requests. Those go to local endpoints, and a proxy could read their
// tokens and credentials.
func proxy(r *http.Request) (*url.URL, error) {
	if r.URL.Scheme != "https" {
		return nil, nil
	}
	return http.ProxyFromEnvironment(r)
}

// NewClient returns an HTTP client for AWS. It does not follow redirects, because requests contain
// tokens, and a signature is valid for only one host.
func NewClient(dialTimeout time.Duration) *http.Client {
	return &http.Client{
		Transport: &http.Transport{
			Proxy:               proxy,
			DialContext:         (&net.Dialer{Timeout: dialTimeout}).DialContext,
			TLSHandshakeTimeout: max(dialTimeout, 10*time.Second),
			MaxIdleConnsPerHost: 100,
			IdleConnTimeout:     time.Minute,
			DisableCompression:  true, // ranges and checksums refer to the bytes as they are sent
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

var client = NewClient(fetchTimeout) // requests credentials

// send sends a request for credentials and reads the response. Its errors omit the URL's path,
// which is a secret on ECS: anyone who knows it can get the task's credentials.
func send(r *http.Request) (status int, body []byte, err error) {
	response, err := client.Do(r)
	if err != nil {
		return 0, nil, fmt.Errorf("%s: %w", r.URL.Host, errors.Unwrap(err)) // err is a *url.Error
	}
	defer response.Body.Close()
	body, err = io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	return response.StatusCode, body, err
}
