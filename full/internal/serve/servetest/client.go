package servetest

import (
	"net/http"
	"testing"

	"dongne/full/internal/testutil/testhttp"
)

// The HTTP client for tests is documented in package testhttp.
type (
	Client = testhttp.Client
	Reply  = testhttp.Reply
	Stream = testhttp.Stream
)

// NewClient returns a client for the server at url.
func NewClient(t testing.TB, url string) Client { return testhttp.NewClient(t, url) }

// Serve serves handler in memory until the test ends, and returns a client for it.
func Serve(t testing.TB, handler http.Handler) Client { return testhttp.Serve(t, handler) }

// Decode returns the JSON body of r as a T. It stops the test if the body cannot be decoded.
func Decode[T any](r *Reply) T {
	r.T.Helper()
	return testhttp.Decode[T](r)
}

// AwaitReady waits until the service at url is ready, for example to verify tokens.
func AwaitReady(t testing.TB, url string) {
	t.Helper()
	NewClient(t, url).AwaitReady()
}
