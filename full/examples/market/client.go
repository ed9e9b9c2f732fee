package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/servicetoken"
)

const (
	requestTimeout   = 8 * time.Second // pay responds within about five seconds
	maxResponseBytes = 8 << 20
)

// errNoAccess means that the market's token lacks a scope, or that the other service lacks the
// route. It is not a rejection (see rejectionCode), because the same call succeeds after an
// operator has added the scope or upgraded the service.
var errNoAccess = errors.New("a scope or route is missing")

// errRateLimited means that the caller has sent too many requests to pay. The call had no effect,
// but it is not a rejection, because a retry can succeed.
var errRateLimited = errors.New("over the rate limit")

// A client calls the other services through the gateway.
type client struct {
	gateway *url.URL
	http    *http.Client
	header  http.Header // added to every request
}

// A call is a request to another service.
type call struct {
	method, path string // the path starts with the service's name
	key          string // the Idempotency-Key, if any
	body         any    // nil, or a value to encode as JSON
}

// asCaller returns a client that acts on behalf of r's caller, and has only their permissions.
func (m *market) asCaller(r *http.Request) client {
	c := m.anonymous
	c.header = http.Header{"Authorization": r.Header["Authorization"], "X-User": r.Header["X-User"]}
	return c
}

// rejectionCode returns the problem code if err is a rejection, and "" otherwise. A rejection is a
// 4xx error that a retry would get too. After an error that is not a rejection, the request may or
// may not have taken effect.
func rejectionCode(err error) string {
	problem, ok := errors.AsType[*serve.Error](err)
	if !ok || problem.Status() >= http.StatusInternalServerError || errors.Is(err, errRateLimited) {
		return ""
	}
	return problem.Code()
}

// lacksAccess reports whether a call failed because of the installation rather than an outage. That
// is the case if auth refuses to give the market a token, if the token lacks a scope, or if the
// other service lacks the route.
func lacksAccess(err error) bool {
	return errors.Is(err, errNoAccess) || errors.Is(err, servicetoken.ErrRejected)
}

func (c client) get(ctx context.Context, path string, result any) error {
	return c.send(ctx, call{method: http.MethodGet, path: path}, result)
}

func (c client) post(ctx context.Context, path, key string, body, result any) error {
	return c.send(ctx, call{method: http.MethodPost, path: path, key: key, body: body}, result)
}

// send sends a call, and decodes the response into result unless result is nil. If the service
// rejects the call, the error is a serve.Problem with the service's status and code. If a retry
// might succeed, it is a serve.Problem with status 503, or 429 for pay's rate limit.
func (c client) send(ctx context.Context, outgoing call, result any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	request, err := c.newRequest(ctx, outgoing)
	if err != nil {
		return err
	}
	response, err := c.http.Do(request)
	if err != nil {
		return unavailable(outgoing.service(), err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	switch {
	case err != nil:
		return unavailable(outgoing.service(), err)
	case response.StatusCode/100 != 2:
		return outgoing.responseError(response, body)
	case result == nil:
		return nil
	}
	return json.Unmarshal(body, result)
}

// newRequest builds the HTTP request for a call.
func (c client) newRequest(ctx context.Context, outgoing call) (*http.Request, error) {
	header := http.Header{}
	maps.Copy(header, c.header)
	var body []byte
	if outgoing.body != nil {
		body, _ = json.Marshal(outgoing.body) // strings and numbers always encode
		header.Set("Content-Type", "application/json")
	}
	if outgoing.key != "" {
		header.Set("Idempotency-Key", outgoing.key)
	}
	target := c.gateway.String() + outgoing.path
	request, err := http.NewRequestWithContext(ctx, outgoing.method, target, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header = header
	return request, nil
}

// service returns the name of the service that receives the call.
func (c call) service() string {
	name, _, _ := strings.Cut(c.path[1:], "/")
	return name
}

// responseError converts an error response into a rejection, or into a 503 or 429 problem if a
// retry may succeed.
func (c call) responseError(response *http.Response, body []byte) error {
	var problem struct {
		Code, Detail string
		Retryable    bool
	}
	err := json.Unmarshal(body, &problem)
	status := response.StatusCode
	cause := fmt.Errorf("%s %s: %s %.300s", c.method, c.path, response.Status, body)
	switch {
	case problem.Code == "scope-missing" || problem.Code == "not-found":
		return unavailable(c.service(), fmt.Errorf("%w: %w", errNoAccess, cause))
	case c.service() == "pay" && status == http.StatusTooManyRequests:
		seconds, _ := strconv.Atoi(response.Header.Get("Retry-After")) // 0 becomes one second
		return serve.Problem(status, "rate-limited", "too many payment requests; try again later").
			RetryAfter(time.Duration(seconds) * time.Second).Because(errRateLimited)
	case err != nil || problem.Code == "" || problem.Retryable:
		return unavailable(c.service(), cause)
	case status >= http.StatusInternalServerError || status == http.StatusUnauthorized:
		return unavailable(c.service(), cause)
	}
	return serve.Problem(status, problem.Code, "%s", problem.Detail)
}

// unavailable returns a serve.Problem with status 503. Its code is the service's name followed by
// "-away", such as "pay-away".
func unavailable(service string, cause error) error {
	return serve.Problem(http.StatusServiceUnavailable, service+"-away",
		"the %s service is unavailable; try again later", service).Because(cause)
}
