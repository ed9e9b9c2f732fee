package verify

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
)

// ErrNoSessionStatus means that the issuer cannot report the status of a session. The issuer is
// either another identity provider, or an old version of auth without the route
// /revocations/sessions/.
var ErrNoSessionStatus = errors.New("verify: the issuer does not report the status of sessions")

// Sessions queries auth for the status of sessions. Use it for work that continues after a token
// has expired, because the revocation feed forgets a logout after six minutes. It is safe for
// concurrent use. A nil *Sessions stands for an issuer that cannot report the status of sessions.
type Sessions struct {
	auth *httpSource
}

// NewSessions returns a client for the auth service at the URL base.
func NewSessions(base *url.URL, transport http.RoundTripper) *Sessions {
	return &Sessions{newHTTPSource(base, transport)}
}

// SessionActive reports whether the session or API key with this id (a token's sid) is still valid.
// The error is ErrNoSessionStatus, or wraps ErrUnavailable if auth did not respond properly. Each
// call sends one request, and only ctx limits its duration.
func (s *Sessions) SessionActive(ctx context.Context, sid string) (bool, error) {
	if s == nil {
		return false, ErrNoSessionStatus
	}
	if sid == "" {
		return false, nil
	}
	var status struct {
		Active *bool `json:"active"`
	}
	err := s.auth.getJSON(ctx, "/revocations/sessions/"+url.PathEscape(sid), &status)
	switch {
	case errors.Is(err, errNotFound):
		return false, ErrNoSessionStatus
	case err != nil:
		return false, fmt.Errorf("%w: %w", ErrUnavailable, err)
	case status.Active == nil:
		return false, fmt.Errorf("%w: the session status has no active field", ErrUnavailable)
	}
	return *status.Active, nil
}
