package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"dongne/internal/serve"
	"dongne/internal/token"
	"dongne/internal/wait"
)

// A request is authorized once, when it arrives. If it is still unfinished after watchAfter, the
// gateway watches its caller's rights and cuts it when they end. This applies to uploads, long
// polls, downloads, event streams and WebSockets alike.
const (
	watchAfter      = time.Second
	groupCheckEvery = time.Minute
	groupUnknownMax = 5 * time.Minute // one token lifetime
)

// The reasons for which a request is cut. The client sees one only if its response has not started.
var (
	errRevoked   = serve.Problem(http.StatusUnauthorized, "token-invalid", "the session ended during the request")
	errExpired   = serve.Problem(http.StatusUnauthorized, "token-invalid", "the token expired during the request")
	errGroupLost = serve.Problem(http.StatusForbidden, "group-missing",
		"the user left the route's groups during the request")
	errGroupUnknown = serve.Problem(http.StatusServiceUnavailable, authAway, "auth could not confirm the user's groups")
)

// A watch cuts a request when its caller's rights end. It is also the context of the client's
// request, so the gateway treats a cut like a client that disconnected, not like a failed upstream.
// The watch of an anonymous caller is nil, and its methods do nothing.
type watch struct {
	context.Context
	cancel  context.CancelCauseFunc
	passage *passage
	claims  *token.Claims
	started *time.Timer
	expiry  *time.Timer
}

// newWatch returns the watch of a passage whose caller has these claims, and makes it the context of p.r.
func (p *passage) newWatch(claims *token.Claims) *watch {
	if claims == nil {
		return nil
	}
	w := &watch{passage: p, claims: claims}
	w.Context, w.cancel = context.WithCancelCause(p.r.Context())
	p.r = p.r.WithContext(w)
	return w
}

// watch returns what newWatch returned.
func (p *passage) watch() *watch {
	w, _ := p.r.Context().(*watch)
	return w
}

// claims returns the caller's claims, or nil if the route knows of no token.
func (p *passage) claims() *token.Claims {
	if p.subject == "" {
		return nil
	}
	caller, _ := serve.Authenticate(p.r) // it has succeeded before, and is not repeated
	return caller.Claims
}

// start starts watching after watchAfter. Further calls do nothing.
func (w *watch) start() {
	if w != nil && w.started == nil {
		w.started = time.AfterFunc(watchAfter, w.run)
	}
}

// skip undoes start, unless watching has already begun.
func (w *watch) skip() {
	if w != nil && w.started != nil {
		w.started.Stop()
	}
}

// close releases the watch at the end of the request.
func (w *watch) close() {
	if w == nil {
		return
	}
	w.skip()
	if w.expiry != nil {
		w.expiry.Stop()
	}
	w.cancel(nil)
}

func (w *watch) cut(reason *serve.Error) {
	cause := outcome(w.passage.r, "unknown", reason)
	w.cancel(cause)
	w.passage.cancel(cause)
}

func (w *watch) run() {
	if len(w.passage.lane.Groups) > 0 && w.claims.Session != "" {
		go w.watchGroups()
	}
	if serve.AwaitRevocation(w, w.passage.lane.front.Verifier, w.claims) {
		w.cut(errRevoked)
	}
}

// watchGroups polls auth, and cuts the request when the user is in none of the route's groups. If
// auth does not respond, it cuts the request before the last confirmation expires. The first
// confirmation is the token, and each later one is valid for groupUnknownMax.
func (w *watch) watchGroups() {
	front, confirmedUntil := w.passage.lane.front, w.claims.Expires
	for {
		if wait.Sleep(w, min(groupCheckEvery, time.Until(confirmedUntil)/2)) != nil {
			return
		}
		asked := time.Now()
		member, err := front.Sessions.inGroup(w, w.claims.Session, w.passage.lane.Groups)
		switch {
		case err == nil && member:
			confirmedUntil = asked.Add(groupUnknownMax)
		case err == nil:
			w.cut(errGroupLost)
			return
		case time.Until(confirmedUntil) < 2*refreshMax: // another check might finish too late
			w.cut(errGroupUnknown.Because(err))
			return
		}
	}
}

// limitToToken cuts a response when a token without a session expires, because nothing can be
// learned about its owner after that. On a route without groups, a response that is not a stream may
// finish if its length is known, or if the token is a service's, which has no user to disable.
func (w *watch) limitToToken(response *http.Response, stream bool) {
	if w == nil || w.claims.Session != "" {
		return
	}
	otherProvider := w.passage.lane.front.Sessions.Transport == nil
	if stream || len(w.passage.lane.Groups) > 0 || otherProvider && response.ContentLength < 0 {
		left := max(time.Until(w.claims.Expires), watchAfter)
		w.expiry = time.AfterFunc(left, func() { w.cut(errExpired) })
	}
}

// inGroup reports whether a session is active and a new token for it would have one of the groups.
func (s *Sessions) inGroup(ctx context.Context, session string, groups []string) (bool, error) {
	path := "/revocations/sessions/" + url.PathEscape(session) + "?" + url.Values{"group": groups}.Encode()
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
