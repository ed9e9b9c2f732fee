//go:build unix

package test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// A Client sends a test's requests. It is a value, so With, As and Bearer return changed copies.
//
// A body is nil, a string, an io.Reader, or a value to encode as JSON. Headers are pairs of a name
// and a value. The methods stop the test if a request fails, so other goroutines must use Try.
type Client struct {
	URL string
	Key string // the service's access key

	t       testing.TB
	headers []string
}

var transport = &http.Transport{MaxIdleConnsPerHost: 64} // It follows no redirect, and uses no proxy.

func newClient(t testing.TB, url string) Client { return Client{URL: url, t: t} }

func (c Client) With(headers ...string) Client {
	c.headers = slices.Concat(c.headers, headers)
	return c
}

// As sends the access key with a user's name.
func (c Client) As(user string) Client {
	return c.With("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user+":"+c.Key)))
}

func (c Client) Bearer(token string) Client { return c.With("Authorization", "Bearer "+token) }

func (c Client) Get(path string, headers ...string) *Reply {
	c.t.Helper()
	return c.Do("GET", path, nil, headers...)
}

func (c Client) Post(path string, body any, headers ...string) *Reply {
	c.t.Helper()
	return c.Do("POST", path, body, headers...)
}

func (c Client) Put(path string, body any) *Reply {
	c.t.Helper()
	return c.Do("PUT", path, body)
}

func (c Client) Delete(path string) *Reply {
	c.t.Helper()
	return c.Do("DELETE", path, nil)
}

func (c Client) Do(method, path string, body any, headers ...string) *Reply {
	c.t.Helper()
	reply, err := c.Try(method, path, body, headers...)
	must(c.t, err)
	return reply
}

// Try returns an error if no complete response arrives. The reply then has the status 0.
func (c Client) Try(method, path string, body any, headers ...string) (*Reply, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), timeout)
	defer cancel()
	reply := &Reply{t: c.t, request: method + " " + path}
	response, err := c.With(headers...).send(ctx, method, path, body)
	if err != nil {
		return reply, err
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		return reply, err
	}
	reply.Status, reply.Header, reply.Body = response.StatusCode, response.Header, string(data)
	return reply, nil
}

func (c Client) send(ctx context.Context, method, path string, body any) (*http.Response, error) {
	var content io.Reader
	switch body := body.(type) {
	case nil:
	case string:
		content = strings.NewReader(body)
	case io.Reader:
		content = body
	default:
		data, err := json.Marshal(body)
		if err != nil {
			return nil, err
		}
		content = bytes.NewReader(data)
	}
	request, err := http.NewRequestWithContext(ctx, method, c.URL+path, content)
	if err != nil {
		return nil, err
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	for pair := range slices.Chunk(c.headers, 2) {
		request.Header.Set(pair[0], pair[1])
	}
	request.Host = request.Header.Get("Host")
	return transport.RoundTrip(request)
}

// A Reply is a complete response.
type Reply struct {
	Status int
	Header http.Header
	Body   string

	t       testing.TB
	request string
}

func (r *Reply) String() string {
	return fmt.Sprintf("%.300s: %d %.2000s", r.request, r.Status, strings.TrimSpace(r.Body))
}

// Want stops the test unless the response has this status.
func (r *Reply) Want(status int) *Reply {
	r.t.Helper()
	if r.Status != status {
		r.t.Fatalf("%v; want the status %d", r, status)
	}
	return r
}

func (r *Reply) WantProblem(status int, code string) *Reply {
	r.t.Helper()
	r.Want(status).WantHeader("Content-Type", "application/problem+json")
	return r.WantText(fmt.Sprintf(`"code":%q`, code))
}

// WantBody ignores white space around the body.
func (r *Reply) WantBody(want string) *Reply {
	r.t.Helper()
	if strings.TrimSpace(r.Body) != want {
		r.t.Errorf("%v; want the body %s", r, want)
	}
	return r
}

// WantText fails the test unless the body contains each part.
func (r *Reply) WantText(parts ...string) *Reply {
	r.t.Helper()
	for _, part := range parts {
		if !strings.Contains(r.Body, part) {
			r.t.Errorf("%v; want it to contain %s", r, part)
		}
	}
	return r
}

func (r *Reply) WantHeader(name, want string) *Reply {
	r.t.Helper()
	if got := r.Header.Get(name); got != want {
		r.t.Errorf("%v; %s is %q, want %q", r, name, got, want)
	}
	return r
}

// decode returns a reply's JSON body as a T.
func decode[T any](r *Reply) (value T) {
	r.t.Helper()
	if err := json.Unmarshal([]byte(r.Body), &value); err != nil {
		r.t.Fatalf("%v: %v", r, err)
	}
	return value
}

// A Stream is an open stream of Server-Sent Events. It is closed when the test ends.
type Stream struct {
	t     testing.TB
	body  io.Closer
	lines *bufio.Scanner
}

type Event struct{ Name, Data string }

// Stream stops the test unless the response has the status 200.
func (c Client) Stream(path string, headers ...string) *Stream {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), timeout)
	c.t.Cleanup(cancel)
	response, err := c.With(headers...).send(ctx, "GET", path, nil)
	must(c.t, err)
	if response.StatusCode != 200 {
		c.t.Fatalf("GET %s: %s, want a stream", path, response.Status)
	}
	return &Stream{c.t, response.Body, bufio.NewScanner(response.Body)}
}

// Next returns the next event, which may be empty. It stops the test if the stream ends first.
func (s *Stream) Next() (event Event) {
	s.t.Helper()
	for s.lines.Scan() {
		field, value, _ := strings.Cut(s.lines.Text(), ": ")
		switch field {
		case "event":
			event.Name = value
		case "data":
			event.Data = value
		case "":
			return event
		}
	}
	s.t.Fatalf("the stream ended before the next event: %v", s.lines.Err())
	return event
}

// AwaitEnd stops the test unless the server ends the stream like a complete response.
func (s *Stream) AwaitEnd() {
	s.t.Helper()
	for s.lines.Scan() {
	}
	must(s.t, s.lines.Err())
}

func (s *Stream) Close() { s.body.Close() }

func payBody(from, to string, amount int64) string {
	const format = `{"from":%q,"to":%q,"amount":{"amount":"%d","currency":"KRW"}}`
	return fmt.Sprintf(format, from, to, amount)
}

func payKey(c Client, key any) Client {
	return c.With("Content-Type", "application/json", "Idempotency-Key", fmt.Sprint(key))
}
