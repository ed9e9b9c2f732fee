package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"dongne/full/internal/edge/session"
	"dongne/full/internal/serve"
	"dongne/full/internal/token/tokencache"
)

const (
	// refreshCacheTTL is how long the result of a refresh is reused. It matches the period in which
	// auth returns the same new refresh token if the old one is sent again.
	refreshCacheTTL = 10 * time.Second

	// maxConcurrentRefreshes limits the requests that wait for a refresh, so that they cannot fill
	// the server while auth hangs.
	maxConcurrentRefreshes = 256

	authTimeout      = 5 * time.Second // for a request to auth
	maxAuthBodyBytes = 16 << 10        // for auth's responses and for requests to log in

	// codeAuthUnavailable is the problem code, and the login page's error code, while auth is down.
	codeAuthUnavailable = "auth-away"

	formType = "application/x-www-form-urlencoded"
)

// Sessions is the gateway's client for auth. Its Manager keeps browsers logged in. The Manager's
// Verify is nil if there is neither auth nor another identity provider.
type Sessions struct {
	session.Manager
	// Transport sends requests to auth. It is nil if there is no auth.
	Transport http.RoundTripper

	refreshing     atomic.Int64 // counts the running refreshes
	refreshes      tokencache.Cache[session.Tokens]
	profiles       tokencache.Cache[profile]
	upstreamTokens tokencache.Cache[string]
}

// A tokenResponse is auth's response to a login or a refresh.
type tokenResponse struct {
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
	Error   string `json:"error"` // the OAuth error of a failed refresh
	Code    string `json:"code"`  // the problem code of a failed login
}

// tokens returns the tokens of a response, and reports whether it has both.
func (r tokenResponse) tokens() (session.Tokens, bool) {
	return session.Tokens{Access: r.Access, Refresh: r.Refresh}, r.Access != "" && r.Refresh != ""
}

// authUnavailable returns the 503 problem for an action that has failed because auth is
// unavailable.
func authUnavailable(action string, cause error) error {
	problem := serve.Problem(http.StatusServiceUnavailable, codeAuthUnavailable,
		"cannot %s because auth is unavailable; try again", action)
	return problem.Because(cause).RetryAfter(retryAfter)
}

// refreshSession implements session.Manager.Refresh. Requests with the same refresh token share one
// call to auth, and reuse its result for refreshCacheTTL. It returns a 429 problem if the client
// has caused too many calls.
func (rt *Router) refreshSession(r *http.Request, refreshToken string) (session.Tokens, error) {
	s := rt.Sessions
	return s.refreshes.Get(refreshToken, time.Now(), func() (session.Tokens, time.Duration, error) {
		if err := rt.limitRefresh(r); err != nil {
			return session.Tokens{}, 0, err
		}
		tokens, err := s.requestTokens(r, refreshToken)
		if err != nil && !errors.Is(err, session.ErrInvalid) {
			err = authUnavailable("check the session", err)
		}
		return tokens, refreshCacheTTL, err
	})
}

// requestTokens sends a browser's refresh token to auth and returns the new tokens. It returns
// session.ErrInvalid if auth rejects the token.
func (s *Sessions) requestTokens(r *http.Request, refreshToken string) (session.Tokens, error) {
	running := s.refreshing.Add(1)
	defer s.refreshing.Add(-1)
	if running > maxConcurrentRefreshes {
		return session.Tokens{}, fmt.Errorf("%d refreshes are already running", maxConcurrentRefreshes)
	}
	// Other requests may share this call, so it continues if this client disconnects.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), authTimeout)
	defer cancel()
	form := url.Values{"grant_type": {"refresh_token"}, "refresh_token": {refreshToken}}
	status, body, err := s.post(ctx, "/oauth2/token", browserHeader(r), formType, form.Encode())
	if err != nil {
		return session.Tokens{}, err
	}
	var response tokenResponse
	if err := json.Unmarshal(body, &response); err != nil {
		return session.Tokens{}, fmt.Errorf("auth responded with status %d and invalid JSON", status)
	}
	tokens, complete := response.tokens()
	invalidToken := response.Error == "invalid_grant" || response.Error == "invalid_request"
	switch {
	case status == http.StatusBadRequest && invalidToken:
		return session.Tokens{}, session.ErrInvalid
	case response.Error == "invalid_client": // the refresh token belongs to an OAuth client
		return session.Tokens{}, session.ErrInvalid
	case status != http.StatusOK || !complete:
		return session.Tokens{}, fmt.Errorf("auth responded with status %d and no tokens", status)
	}
	return tokens, nil
}

// browserHeader returns the header of a request to auth on behalf of a browser. Auth uses the
// browser's address for rate limits, and shows the address and the user agent in the list of
// sessions.
func browserHeader(r *http.Request) http.Header {
	return http.Header{"X-Forwarded-For": {clientAddress(r)}, "User-Agent": {r.UserAgent()}}
}

// post sends a POST request to auth, and returns the response's status and body.
func (s *Sessions) post(ctx context.Context, path string, header http.Header,
	contentType, body string) (int, []byte, error) {
	header.Set("Content-Type", contentType)
	return s.send(ctx, http.MethodPost, path, header, []byte(body))
}

// get sends a GET request to auth with authTimeout, and returns the response's status and body.
func (s *Sessions) get(ctx context.Context, path string, header http.Header) (int, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, authTimeout)
	defer cancel()
	return s.send(ctx, http.MethodGet, path, header, nil)
}

// send sends a request to auth, and returns the status and at most maxAuthBodyBytes of the response
// body. The status is 0 if there is no response.
func (s *Sessions) send(ctx context.Context, method, path string, header http.Header,
	body []byte) (int, []byte, error) {
	if s.Transport == nil {
		return 0, nil, errors.New("this gateway runs without auth")
	}
	response, data, err := send(ctx, s.Transport, method, authURL+path, header, body, maxAuthBodyBytes)
	if response == nil {
		return 0, nil, err
	}
	return response.StatusCode, data, err
}

// authURL is auth's base URL for Sessions.Transport, which substitutes the real address.
const authURL = "http://" + authName
