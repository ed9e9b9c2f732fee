package services

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"dongne/full/maelstrom/rawjson"
	"dongne/full/maelstrom/services/paycheck"
)

const (
	requestTimeout   = 2 * time.Second // for one request, or for the headers of a stream
	maxResponseBytes = 8 << 20
)

// A client sends one user's HTTP requests to the nodes.
type client struct {
	user     string
	nodes    []string          // names
	baseURLs map[string]string // by node name
	http     *http.Client
	login    *login // nil if the services trust X-User

	replays atomic.Int64 // responses that were marked as idempotent replays
}

func newClient(c *cluster, user string) *client {
	urls := map[string]string{}
	for _, name := range c.names {
		urls[name] = c.url(name)
	}
	return &client{
		user:     user,
		nodes:    c.names,
		baseURLs: urls,
		http:     &http.Client{Transport: &http.Transport{}},
	}
}

// A statusError is a response with a status other than 2xx.
type statusError struct {
	status  int
	code    string
	outcome string // the field "outcome" of the error response, if the service sets it
}

func (e statusError) Error() string {
	return strings.TrimSpace(fmt.Sprintf("HTTP %d %s", e.status, e.code))
}

// isNotApplied reports whether err proves that the request had no effect and never will. That is
// the case if the response has the outcome not_applied, or has no outcome and a 4xx status other
// than 409.
func isNotApplied(err error) bool {
	response, ok := err.(statusError)
	if !ok {
		return false
	}
	if response.outcome != "" {
		return response.outcome == paycheck.NotApplied
	}
	return response.status/100 == 4 && response.status != http.StatusConflict
}

func (c *client) newRequest(ctx context.Context, node, method, path string, body any) (*http.Request, error) {
	var content io.Reader
	if body != nil {
		content = bytes.NewReader(rawjson.Marshal(body))
	}
	r, err := http.NewRequestWithContext(ctx, method, c.baseURLs[node]+path, content)
	if err != nil {
		return nil, err
	}
	if body != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	if c.login != nil {
		return r, c.authorize(r)
	}
	r.Header.Set("X-User", c.user)
	return r, nil
}

// A rawResponse is an HTTP response whose body has been read.
type rawResponse struct {
	status   int
	replayed bool // it repeats the response to an earlier request with the same key
	body     []byte
}

// exchange sends one request to one node, and returns the response, whatever its status.
func (c *client) exchange(
	ctx context.Context, node, method, path string, header map[string]string, body any,
) (rawResponse, error) {
	r, err := c.newRequest(ctx, node, method, path, body)
	if err != nil {
		return rawResponse{}, err
	}
	for name, value := range header {
		r.Header.Set(name, value)
	}
	response, err := c.http.Do(r)
	if err != nil {
		return rawResponse{}, withoutURL(err)
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusUnauthorized && c.login != nil {
		c.login.token = "" // the session ended when the user was disabled
	}
	result := rawResponse{
		status:   response.StatusCode,
		replayed: response.Header.Get("Idempotency-Replayed") == "true",
	}
	result.body, err = io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	return result, err
}

// do sends one request to one node, and decodes the response into v unless v is nil. It sends key
// as the idempotency key, unless key is empty. It returns a statusError if the status is not 2xx.
func (c *client) do(ctx context.Context, node, method, path, key string, body, v any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	header := map[string]string{}
	if key != "" {
		header["Idempotency-Key"] = key
	}
	response, err := c.exchange(ctx, node, method, path, header, body)
	switch {
	case err != nil:
		return err
	case response.status/100 != 2:
		return parseProblem(response.status, response.body)
	case response.replayed:
		c.replays.Add(1)
	}
	if v == nil {
		return nil
	}
	if err := json.Unmarshal(response.body, v); err != nil {
		return fmt.Errorf("%s %s on %s returned a malformed response (%w): %.200q",
			method, path, node, err, response.body)
	}
	return nil
}

// get sends a GET request, and decodes the response into v.
func (c *client) get(ctx context.Context, node, path string, v any) error {
	return c.do(ctx, node, http.MethodGet, path, "", nil, v)
}

// withoutURL removes the URL from an HTTP client's error, because the port in the URL differs in
// every run.
func withoutURL(err error) error {
	if e, ok := err.(*url.Error); ok {
		return e.Err
	}
	return err
}

// parseProblem returns the statusError for an error response. If the body is not JSON, the start of
// the body serves as the code.
func parseProblem(status int, body []byte) error {
	var p struct{ Code, Outcome string }
	if json.Unmarshal(body, &p) != nil { // the response did not come from the service itself
		p.Code = fmt.Sprintf("%.100q", body)
	}
	return statusError{status: status, code: p.Code, outcome: p.Outcome}
}
