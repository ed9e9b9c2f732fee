package verify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
)

// ErrNoSessionStatus means that the issuer cannot report the status of a session: it is another
// provider, or an auth from before that route existed.
var ErrNoSessionStatus = errors.New("verify: the issuer does not report the status of sessions")

// Sessions queries auth for the status of sessions. Use it for work that continues after a token
// has expired, because the revocation feed forgets a logout after six minutes. It is safe for
// concurrent use. A nil *Sessions stands for an issuer without that route.
type Sessions struct {
	base   *url.URL
	client *http.Client
}

// NewSessions returns a client for the auth at base.
func NewSessions(base *url.URL, transport http.RoundTripper) *Sessions {
	return &Sessions{base: base, client: newClient(transport)}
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
	u := s.base.JoinPath("revocations", "sessions", url.PathEscape(sid))
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return false, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	response, err := s.client.Do(request)
	if err != nil {
		return false, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, answerBytesMax))
	if err != nil {
		return false, fmt.Errorf("%w: GET %s: %w", ErrUnavailable, u.Redacted(), err)
	}
	if response.StatusCode == http.StatusNotFound {
		return false, ErrNoSessionStatus
	}
	if response.StatusCode != http.StatusOK {
		return false, fmt.Errorf("%w: GET %s: status %d", ErrUnavailable, u.Redacted(), response.StatusCode)
	}
	var status struct {
		Active *bool `json:"active"`
	}
	err = json.Unmarshal(body, &status)
	if err != nil || status.Active == nil {
		return false, fmt.Errorf("%w: GET %s: the response has no field active", ErrUnavailable, u.Redacted())
	}
	return *status.Active, nil
}
