// Package testhttp is the HTTP client of all tests. Start with Client.
//
// Package servetest offers the same client. Import this package in the tests of packages that
// servetest itself depends on, or to use ServeOn.
package testhttp

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testnet"
	"dongne/full/internal/testutil/testwait"
)

// A Client sends the requests of a test. It is a value: As, Bearer and With return changed copies.
//
//	c := Serve(t, handler).As("minji")
//	room := Decode[Room](c.Post("/rooms", `{"name":"market"}`).Want(201))
//	c.Get("/rooms/0").WantProblem(404, "not-found")
//
// A path is appended to the field URL, unless the path is a complete URL. A body is nil, a string,
// []byte, an io.Reader, url.Values (sent as a form), or any other value (encoded as JSON).
// Content-Type defaults to application/json unless the body is nil or "". Headers are pairs of name
// and value. A later pair replaces an earlier one, and an empty value removes the header.
//
// The methods stop the test if a request fails, so only the test's goroutine may call them. Try and
// Send return an error instead, and other goroutines can use them.
type Client struct {
	T    testing.TB
	URL  string
	HTTP *http.Client // does not follow redirects, unless you replace it

	Prepare func(*http.Request) // optional; runs on every request before the headers are set
	Check   func(*Reply)        // optional; runs on every complete response

	headers []string
}

// networkTransport is the transport of all clients that use the real network. It ignores HTTP_PROXY.
var networkTransport = &http.Transport{MaxIdleConnsPerHost: 64}

// NewClient returns a client for the server at url.
func NewClient(t testing.TB, url string) Client {
	keepRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return Client{
		T:    t,
		URL:  url,
		HTTP: &http.Client{Transport: networkTransport, CheckRedirect: keepRedirect},
	}
}

// Serve runs an HTTP server for handler until the test ends, and returns a client for it. They
// communicate in memory, so Serve also works inside a testing/synctest bubble.
func Serve(t testing.TB, handler http.Handler) Client {
	return ServeOn(t, new(testnet.Network), handler)
}

// ServeOn is like Serve, but uses the given network, on which several servers can reach each other.
func ServeOn(t testing.TB, network *testnet.Network, handler http.Handler) Client {
	listener := network.Listen()
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.Start()
	transport := &http.Transport{DialContext: network.Dial, MaxIdleConnsPerHost: 64}
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		server.Config.Close() // cancels the requests in progress
		server.Close()        // waits for their handlers
	})
	c := NewClient(t, server.URL)
	c.HTTP.Transport = transport
	return c
}

// With returns a client that also sends the given headers.
func (c Client) With(headers ...string) Client {
	c.headers = slices.Concat(c.headers, headers)
	return c
}

// As returns a client that sends user in X-User, which services trust in open mode.
func (c Client) As(user string) Client { return c.With("X-User", user) }

// Bearer returns a client that sends an access token, or none if token is empty.
func (c Client) Bearer(token string) Client {
	if token != "" {
		token = "Bearer " + token
	}
	return c.With("Authorization", token)
}

// Get sends a GET request.
func (c Client) Get(path string, headers ...string) *Reply {
	c.T.Helper()
	return c.Do("GET", path, nil, headers...)
}

// Post sends a POST request.
func (c Client) Post(path string, body any, headers ...string) *Reply {
	c.T.Helper()
	return c.Do("POST", path, body, headers...)
}

// Put sends a PUT request.
func (c Client) Put(path string, body any, headers ...string) *Reply {
	c.T.Helper()
	return c.Do("PUT", path, body, headers...)
}

// Patch sends a PATCH request.
func (c Client) Patch(path string, body any, headers ...string) *Reply {
	c.T.Helper()
	return c.Do("PATCH", path, body, headers...)
}

// Delete sends a DELETE request.
func (c Client) Delete(path string, headers ...string) *Reply {
	c.T.Helper()
	return c.Do("DELETE", path, nil, headers...)
}

// Do sends a request and reads the whole response.
func (c Client) Do(method, path string, body any, headers ...string) *Reply {
	c.T.Helper()
	reply, err := c.Try(method, path, body, headers...)
	if err != nil {
		c.T.Fatal(err)
	}
	return reply
}

// Try is like Do, but returns an error if no complete response arrives. The reply then has status
// 0.
func (c Client) Try(method, path string, body any, headers ...string) (*Reply, error) {
	return c.Send(c.Request(method, path, body, headers...))
}

// Send is like Try, for a request that the test has adjusted, for example by adding a context.
func (c Client) Send(request *http.Request) (*Reply, error) {
	ctx, cancel := context.WithTimeout(request.Context(), testwait.Timeout)
	defer cancel()
	reply := &Reply{Request: request, T: c.T}
	response, err := c.HTTP.Do(request.WithContext(ctx))
	if err != nil {
		return reply, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return reply, fmt.Errorf("%s %s: read the response: %w", request.Method, request.URL, err)
	}
	reply.Status, reply.Header, reply.Body = response.StatusCode, response.Header, string(body)
	if c.Check != nil {
		c.Check(reply)
	}
	return reply, nil
}

// Open sends a request and returns the response with its body unread. The body is closed when the
// test ends.
func (c Client) Open(method, path string, body any, headers ...string) *http.Response {
	c.T.Helper()
	response, err := c.HTTP.Do(c.Request(method, path, body, headers...))
	if err != nil {
		c.T.Fatal(err)
	}
	c.T.Cleanup(func() { response.Body.Close() })
	return response
}

// Request returns the request that Do would send. It panics if the arguments are malformed, which
// is a bug in the test.
func (c Client) Request(method, path string, body any, headers ...string) *http.Request {
	if !strings.HasPrefix(path, "http://") && !strings.HasPrefix(path, "https://") {
		path = c.URL + path
	}
	content, contentType := encodeBody(body)
	request, err := http.NewRequest(method, path, content)
	if err != nil {
		panic(err)
	}
	if c.Prepare != nil {
		c.Prepare(request)
	}
	headers = slices.Concat([]string{"Content-Type", contentType}, c.headers, headers)
	for pair := range slices.Chunk(headers, 2) {
		switch name, value := pair[0], pair[1]; {
		case name == "Host":
			request.Host = value
		case value == "":
			request.Header.Del(name)
		default:
			request.Header.Set(name, value)
		}
	}
	return request
}

func encodeBody(body any) (content io.Reader, contentType string) {
	const jsonType = "application/json"
	if body == nil || body == "" {
		return nil, ""
	}
	switch body := body.(type) {
	case string:
		return strings.NewReader(body), jsonType
	case []byte:
		return bytes.NewReader(body), jsonType
	case io.Reader:
		return body, jsonType
	case url.Values:
		return strings.NewReader(body.Encode()), "application/x-www-form-urlencoded"
	}
	encoded, err := json.Marshal(body)
	if err != nil {
		panic(err)
	}
	return bytes.NewReader(encoded), jsonType
}

// AwaitReady waits until the service responds to GET /ready with 200. It keeps waiting after a 503
// or a connection error, and stops the test at any other status.
func (c Client) AwaitReady() {
	c.T.Helper()
	testwait.Eventually(c.T, c.URL+" is ready", func() bool {
		reply, err := c.Try("GET", "/ready", nil)
		if err != nil || reply.Status == http.StatusServiceUnavailable {
			return false
		}
		reply.Want(http.StatusOK)
		return true
	})
}
