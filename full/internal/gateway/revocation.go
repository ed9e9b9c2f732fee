package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/token"
	"dongne/full/internal/wait"
)

// A request is authorized once, when it arrives. If it is still running after watchAfter, the
// gateway watches the caller's access, and aborts the request when the caller loses it. This
// applies equally to uploads, long polls, downloads, event streams and WebSockets.
const (
	watchAfter           = time.Second
	groupCheckInterval   = time.Minute
	groupConfirmationTTL = 5 * time.Minute // one token lifetime
)

// The reasons for aborting a request. The client sees one only if the response has not started.
var (
	errRevoked = serve.Problem(http.StatusUnauthorized, "token-invalid",
		"the session ended during the request")
	errExpired = serve.Problem(http.StatusUnauthorized, "token-invalid",
		"the token expired during the request")
	errGroupLost = serve.Problem(http.StatusForbidden, "group-missing",
		"the user left the route's groups during the request")
	errGroupUnknown = serve.Problem(http.StatusServiceUnavailable, codeAuthUnavailable,
		"auth could not confirm the user's groups")
)

// An accessWatch aborts a request when its caller loses access. The watch also serves as the
// context of the client's request. An abort therefore looks like a client that disconnected, and
// does not count as a failure of the upstream. An anonymous caller has a nil watch, whose methods
// do nothing.
type accessWatch struct {
	context.Context
	cancel      context.CancelCauseFunc
	request     *proxyRequest
	claims      *token.Claims
	startTimer  *time.Timer
	expiryTimer *time.Timer
}

// newAccessWatch returns a watch for the caller with the given claims, and makes it the context of
// req.r. It returns nil if claims is nil.
func (req *proxyRequest) newAccessWatch(claims *token.Claims) *accessWatch {
	if claims == nil {
		return nil
	}
	w := &accessWatch{request: req, claims: claims}
	w.Context, w.cancel = context.WithCancelCause(req.r.Context())
	req.r = req.r.WithContext(w)
	return w
}

// accessWatch returns the watch that newAccessWatch has created, or nil.
func (req *proxyRequest) accessWatch() *accessWatch {
	w, _ := req.r.Context().(*accessWatch)
	return w
}

// claims returns the caller's claims, or nil if the gateway has not verified a token.
func (req *proxyRequest) claims() *token.Claims {
	if req.subject == "" {
		return nil
	}
	caller, _ := serve.Authenticate(req.r) // returns the cached result of the first call
	return caller.Claims
}

// start schedules the watch to run after watchAfter. Further calls do nothing.
func (w *accessWatch) start() {
	if w != nil && w.startTimer == nil {
		w.startTimer = time.AfterFunc(watchAfter, w.run)
	}
}

// cancelStart undoes start, unless the watch is already running.
func (w *accessWatch) cancelStart() {
	if w != nil && w.startTimer != nil {
		w.startTimer.Stop()
	}
}

// close releases the watch at the end of the request.
func (w *accessWatch) close() {
	if w == nil {
		return
	}
	w.cancelStart()
	if w.expiryTimer != nil {
		w.expiryTimer.Stop()
	}
	w.cancel(nil)
}

// abort cancels the client's request and the upstream request.
func (w *accessWatch) abort(reason *serve.Error) {
	cause := withOutcome(w.request.r, "unknown", reason)
	w.cancel(cause)
	w.request.cancel(cause)
}

// run blocks until the request is finished, and aborts it if the caller loses access first.
func (w *accessWatch) run() {
	proxy := w.request.proxy
	if len(proxy.Groups) > 0 && w.claims.Session != "" {
		go w.watchGroups()
	}
	revoked := serve.AwaitRevocation(w, proxy.router.Verifier, w.claims)
	if revoked {
		w.abort(errRevoked)
	}
}

// watchGroups polls auth, and aborts the request when the user is in none of the route's groups.
// The token confirms the user's groups until it expires, and each successful poll confirms them for
// another groupConfirmationTTL. If auth does not respond, watchGroups aborts the request before the
// last confirmation expires.
func (w *accessWatch) watchGroups() {
	proxy := w.request.proxy
	confirmedUntil := w.claims.Expires
	for {
		delay := min(groupCheckInterval, time.Until(confirmedUntil)/2)
		if err := wait.Sleep(w, delay); err != nil {
			return
		}
		checkedAt := time.Now()
		member, err := proxy.router.Sessions.inGroup(w, w.claims.Session, proxy.Groups)
		switch {
		case err == nil && member:
			confirmedUntil = checkedAt.Add(groupConfirmationTTL)
		case err == nil:
			w.abort(errGroupLost)
			return
		case time.Until(confirmedUntil) < 2*authTimeout: // another check might finish too late
			w.abort(errGroupUnknown.Because(err))
			return
		}
	}
}

// abortAtTokenExpiry arranges for a response to be aborted when the caller's token expires. It
// applies only to a token without a session, because the gateway cannot check whether the owner of
// such a token still has access after the expiry.
//
// On a route without groups, a response that is not a stream is allowed to finish in two cases:
//   - The response's length is known.
//   - The token is from auth. Auth issues tokens without a session to services, and a service has
//     no user account that could be disabled.
func (w *accessWatch) abortAtTokenExpiry(response *http.Response, isStream bool) {
	if w == nil || w.claims.Session != "" {
		return
	}
	proxy := w.request.proxy
	otherProvider := proxy.router.Sessions.Transport == nil
	isUnbounded := isStream || otherProvider && response.ContentLength < 0
	if isUnbounded || len(proxy.Groups) > 0 {
		remaining := max(time.Until(w.claims.Expires), watchAfter)
		w.expiryTimer = time.AfterFunc(remaining, func() { w.abort(errExpired) })
	}
}

// inGroup reports whether a session is active and its user is currently in one of the groups. It
// fails if auth is unavailable or too old to support the query.
func (s *Sessions) inGroup(ctx context.Context, sessionID string, groups []string) (bool, error) {
	query := url.Values{"group": groups}
	path := "/revocations/sessions/" + url.PathEscape(sessionID) + "?" + query.Encode()
	status, body, err := s.get(ctx, path, nil)
	if err != nil {
		return false, err
	}
	if status != http.StatusOK && status != http.StatusNotFound {
		return false, fmt.Errorf("auth responded with status %d", status)
	}
	var response struct {
		InGroup *bool `json:"in_group"`
	}
	err = json.Unmarshal(body, &response)
	if err != nil || response.InGroup == nil {
		return false, errors.New("this version of auth does not report a session's groups; upgrade auth")
	}
	return *response.InGroup, nil
}
