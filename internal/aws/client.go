package aws

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"
)

const maxResponseBytes = 64 << 10

// Proxy is the Proxy function for transports that connect to AWS. It respects HTTPS_PROXY and
// NO_PROXY, as the AWS CLI does (see "Using an HTTP proxy for the AWS CLI" in its user guide). It
// never proxies plain HTTP requests. Those go to local endpoints, and a proxy could read their
// tokens and credentials.
func Proxy(r *http.Request) (*url.URL, error) {
	if r.URL.Scheme != "https" {
		return nil, nil
	}
	return http.ProxyFromEnvironment(r)
}

// client requests credentials. It does not follow redirects, because the requests contain tokens.
var client = &http.Client{
	Transport:     &http.Transport{Proxy: Proxy, IdleConnTimeout: time.Minute},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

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
