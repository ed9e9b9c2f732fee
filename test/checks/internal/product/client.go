package product

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// A Client sends a test's requests, and stops the test if one gets no response. It is a value, so
// With and Bearer return changed copies.
//
// A body is nil, a string of JSON, or a value to encode as JSON. Headers are pairs of a name and a
// value.
type Client struct {
	URL string

	t       testing.TB
	headers []string
}

var transport = &http.Transport{} // It follows no redirect, and uses no proxy.

// NewClient returns a client that puts url before each path.
func NewClient(t testing.TB, url string) Client { return Client{URL: url, t: t} }

// With returns a client that also sends these headers.
func (c Client) With(headers ...string) Client {
	c.headers = slices.Concat(c.headers, headers)
	return c
}

// Bearer returns a client that sends an access token.
func (c Client) Bearer(token string) Client { return c.With("Authorization", "Bearer "+token) }

// Headers returns the headers that the client adds to each request.
func (c Client) Headers() map[string]string {
	headers := map[string]string{}
	for pair := range slices.Chunk(c.headers, 2) {
		headers[pair[0]] = pair[1]
	}
	return headers
}

// Get sends a GET request.
func (c Client) Get(path string) *Reply {
	c.t.Helper()
	return c.do("GET", path, nil)
}

// Post sends a POST request, with additional headers.
func (c Client) Post(path string, body any, headers ...string) *Reply {
	c.t.Helper()
	return c.With(headers...).do("POST", path, body)
}

// Put sends a PUT request.
func (c Client) Put(path string, body any) *Reply {
	c.t.Helper()
	return c.do("PUT", path, body)
}

// Delete sends a DELETE request.
func (c Client) Delete(path string) *Reply {
	c.t.Helper()
	return c.do("DELETE", path, nil)
}

func (c Client) do(method, path string, body any) *Reply {
	c.t.Helper()
	content, isText := body.(string)
	if body != nil && !isText {
		data, err := json.Marshal(body)
		Must(c.t, err)
		content = string(data)
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), Timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, c.URL+path, strings.NewReader(content))
	Must(c.t, err)
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	for name, value := range c.Headers() {
		request.Header.Set(name, value)
	}

	response, err := transport.RoundTrip(request)
	Must(c.t, err)
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	Must(c.t, err)
	return &Reply{response.StatusCode, string(data), c.t, method + " " + path}
}

// Tokens is the response to a login.
type Tokens struct {
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
}

// Credentials returns the body of a user's sign-up or login.
func Credentials(login string) string {
	return fmt.Sprintf(`{"login":%q,"password":%q}`, login, Password)
}

// LogIn starts a session at the gateway, or at a proxy that has auth under /auth.
func (c Client) LogIn(login string) Tokens {
	c.t.Helper()
	return Decode[Tokens](c.Post("/auth/login", Credentials(login)).Want(200))
}

// UploadBorders replaces the gateway's regions with GeoJSON features that have the properties id
// and name. The client must be the administrator's.
func (c Client) UploadBorders(features ...string) {
	c.t.Helper()
	collection := `{"type":"FeatureCollection","features":[` + strings.Join(features, ",") + `]}`
	c.Post("/geo/datasets?id=id&name=name&keep=none", collection).Want(204)
}

// A Reply is a complete response.
type Reply struct {
	Status int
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

// WantText fails the test unless the body contains the text.
func (r *Reply) WantText(text string) {
	r.t.Helper()
	if !strings.Contains(r.Body, text) {
		r.t.Errorf("%v; want it to contain %s", r, text)
	}
}

// Decode returns a reply's JSON body as a T.
func Decode[T any](r *Reply) (value T) {
	r.t.Helper()
	if err := json.Unmarshal([]byte(r.Body), &value); err != nil {
		r.t.Fatalf("%v: %v", r, err)
	}
	return value
}
