// This file guards the bodies of requests, which can be large, and can arrive long after the token.

package gateway

import (
	"context"
	"io"
	"net/http"

	"dongne/internal/serve"
)

const defaultMaxBodyBytes = 1 << 20

// A limitedBody is like the result of http.MaxBytesReader, but a route can raise its limit. It turns
// any other failure into a problem, so that the proxy does not blame a service for a stalled client.
type limitedBody struct {
	io.ReadCloser
	size, maxBytes int64
}

func (b *limitedBody) Read(data []byte) (int, error) {
	n, err := b.ReadCloser.Read(data)
	b.size += int64(n)
	if b.size > b.maxBytes {
		return 0, &http.MaxBytesError{Limit: b.maxBytes}
	}
	if err != nil && err != io.EOF {
		return 0, serve.Errorf(400, "body-unreadable", "cannot read the body: %v", err)
	}
	return n, err
}

type bodyKey struct{}

func withBodyLimit(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body := &limitedBody{ReadCloser: r.Body, maxBytes: defaultMaxBodyBytes}
		r = r.WithContext(context.WithValue(r.Context(), bodyKey{}, body))
		r.Body = body
		next.ServeHTTP(w, r)
	}
}

// SetBodyLimit replaces a request's default limit of 1 MiB. Call it before you read the body.
func SetBodyLimit(r *http.Request, maxBytes int64) {
	if body, found := r.Context().Value(bodyKey{}).(*limitedBody); found {
		body.maxBytes = maxBytes
	}
}

// withCheckedBody returns a copy of r whose body fails once its token is invalid. Otherwise a user
// could start a transfer, and send its body after their ban.
func (g *Gateway) withCheckedBody(r *http.Request) *http.Request {
	checked := *r
	checked.Body = checkedBody{r.Body, func() error {
		_, err := g.authenticate(http.Header{}, r)
		return err
	}}
	return &checked
}

// A checkedBody withholds each part that arrives until check succeeds.
type checkedBody struct {
	io.ReadCloser
	check func() error
}

func (b checkedBody) Read(data []byte) (int, error) {
	n, err := b.ReadCloser.Read(data)
	if err != nil && err != io.EOF {
		return 0, err
	}
	if err := b.check(); err != nil {
		return 0, err
	}
	return n, err
}
