package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"dongne/full/internal/edge/identity"
	"dongne/full/internal/serve"
	"dongne/full/internal/token"
	"dongne/full/internal/token/tokencache"
	"dongne/full/internal/token/verify"
)

var (
	errTokenRejected = serve.Problem(http.StatusUnauthorized, "token-invalid", "auth rejected this token")
	errExchange      = serve.Problem(http.StatusServiceUnavailable, "token-exchange-failed",
		"auth did not issue a token for this route's upstream; the gateway's log has the cause")
	errNoExchange = errors.New(`this version of auth has no token exchange; upgrade auth, ` +
		`or remove "pass_token" from the route`)
)

// exchangeCredential replaces the caller's token or API key with an upstream token if the request
// goes to a third-party app. An upstream token is issued for that app. It cannot be used to
// administer auth, to obtain other tokens or to access another app. If the exchange fails,
// exchangeCredential returns a problem, and the request must not be sent.
//
// Only the first Authorization header is checked, because package edge rejects a request with two.
func (p *Proxy) exchangeCredential(r *http.Request, targets []target) *serve.Error {
	forwardsToken := p.PassToken && r.Header[appAuthorizationHeader] == nil
	if !forwardsToken || !p.isThirdParty() || !slices.ContainsFunc(targets, target.getsIdentity) {
		return nil
	}
	credential := identity.Credential(r.Header)
	if credential == "" {
		return nil
	}
	sessions := p.router.Sessions
	claims, err := sessions.Verify(credential)
	switch {
	case errors.Is(err, verify.ErrUnavailable):
		return errExchange.Because(err).RetryAfter(retryAfter)
	case p.Auth == AuthNone && isNeverValid(err):
		return nil // forward it unchanged, because the app cannot misuse an invalid credential
	case err != nil:
		return errTokenRejected.Because(err)
	case claims.Actor != "":
		return nil // already an upstream token; Proxy.identify has checked its audience
	}
	upstreamToken, err := sessions.upstreamToken(r.Context(), credential, p.audience())
	if errors.Is(err, errTokenRejected) {
		return errTokenRejected
	}
	if err != nil {
		return errExchange.Because(err).RetryAfter(retryAfter)
	}
	r.Header.Set("Authorization", "Bearer "+upstreamToken)
	return nil
}

func (t target) getsIdentity() bool { return !t.anonymous }

// isNeverValid reports whether an error from Verify means that auth will never accept the credential.
func isNeverValid(err error) bool {
	return errors.Is(err, verify.ErrAPIKey) || errors.Is(err, verify.ErrRevoked) ||
		errors.Is(err, token.ErrIssuer) || errors.Is(err, token.ErrExpired)
}

// upstreamToken returns a cached or new upstream token for a verified token or API key.
func (s *Sessions) upstreamToken(ctx context.Context, credential, audience string) (string, error) {
	key := audience + " " + credential
	return s.upstreamTokens.Get(key, time.Now(), func() (string, time.Duration, error) {
		// Other requests may share this call, so it continues if this client disconnects.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), authTimeout)
		defer cancel()
		return s.exchange(ctx, credential, audience)
	})
}

// exchange requests an upstream token (RFC 8693, section 2), and returns how long it may be reused.
// It returns errTokenRejected if auth rejects the credential, and errNoExchange if auth is too old.
func (s *Sessions) exchange(ctx context.Context,
	credential, audience string) (string, time.Duration, error) {
	form := url.Values{
		"grant_type":         {"urn:ietf:params:oauth:grant-type:token-exchange"},
		"subject_token":      {credential},
		"subject_token_type": {"urn:ietf:params:oauth:token-type:access_token"},
		"audience":           {audience},
	}
	status, body, err := s.post(ctx, "/oauth2/token", http.Header{}, formType, form.Encode())
	if err != nil {
		return "", 0, err
	}
	var response struct {
		Token     string `json:"access_token"`
		ExpiresIn int    `json:"expires_in"`
		Error     string `json:"error"`
	}
	if err := json.Unmarshal(body, &response); err != nil {
		return "", 0, err
	}
	switch {
	case status == http.StatusOK && response.Token != "":
		return response.Token, tokencache.ReuseFor(response.ExpiresIn), nil
	case response.Error == "invalid_grant":
		return "", 0, errTokenRejected
	case response.Error == "invalid_request", response.Error == "unsupported_grant_type":
		return "", 0, errNoExchange
	}
	return "", 0, fmt.Errorf("auth responded with status %d", status)
}
