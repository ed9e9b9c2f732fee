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
	errRevoked      = serve.Problem(http.StatusUnauthorized, "token-invalid", "the session ended during the request")
	errExpired      = serve.Problem(http.StatusUnauthorized, "token-invalid", "the token expired during the request")
	errGroupLost    = serve.Problem(http.StatusForbidden, "group-missing", "the user left the route's groups during the request")
	errGroupUnknown = serve.Problem(http.StatusServiceUnavailable, authAway, "auth could not confirm the user's groups")
)

// A watch cuts a request when its caller's rights end. A nil watch is an anonymous caller's.
type watch struct {
	lane    *Lane
	claims  *token.Claims
	request *http.Request // the client's, with a context that cancel ends
	cancel  context.CancelCauseFunc
	started *time.Timer
	expiry  *time.Timer
}

// newWatch returns the watch of a request, and the request to use from then on. Because a cut
// cancels that request's context, it counts as a client that left and not as a failed upstream.
func (l *Lane) newWatch(r *http.Request, claims *token.Claims) (*watch, *http.Request) {
	if claims == nil {
		return nil, r
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	w := &watch{lane: l, claims: claims, cancel: cancel}
	w.request = r.WithContext(context.WithValue(ctx, watchKey{}, w))
	return w, w.request
}

type watchKey struct{}

// watchOf returns the watch of a request that newWatch returned.
func watchOf(r *http.Request) *watch {
	w, _ := r.Context().Value(watchKey{}).(*watch)
	return w
}

// start starts watching after watchAfter. Further calls do nothing.
func (w *watch) start() {
	if w != nil && w.started == nil {
		w.started = time.AfterFunc(w.lane.front.watchAfter, w.run)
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

func (w *watch) cut(reason *serve.Error) { w.cancel(outcome(w.request, "unknown", reason)) }

func (w *watch) run() {
	ctx := w.request.Context()
	if len(w.lane.Groups) > 0 && w.claims.Session != "" {
		go w.watchGroups(ctx)
	}
	if serve.AwaitRevocation(ctx, w.lane.front.Verifier, w.claims) {
		w.cut(errRevoked)
	}
}

// watchGroups cuts the request when auth reports that the user is in none of the route's groups, or
// before the last confirmation is older than a token lifetime. The token is the first confirmation.
func (w *watch) watchGroups(ctx context.Context) {
	front, confirmedUntil := w.lane.front, w.claims.Expires
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(min(front.groupCheckEvery, time.Until(confirmedUntil)/2)):
		}
		asked := time.Now()
		member, err := front.Sessions.inGroup(ctx, w.claims.Session, w.lane.Groups)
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
// learned about its owner after that. Downloads may finish if they have a known length and the route
// requires no group, or if the token is a service's, which has no user to disable.
func (w *watch) limitToToken(response *http.Response, stream bool) {
	if w == nil || w.claims.Session != "" {
		return
	}
	otherProvider := w.lane.front.Sessions.Transport == nil
	if stream || len(w.lane.Groups) > 0 || otherProvider && response.ContentLength < 0 {
		left := max(time.Until(w.claims.Expires), w.lane.front.watchAfter)
		w.expiry = time.AfterFunc(left, func() { w.cut(errExpired) })
	}
}

// inGroup reports whether a session is active and a new token for it would have one of the groups.
func (s *Sessions) inGroup(ctx context.Context, session string, groups []string) (bool, error) {
	path := "revocations/sessions/" + url.PathEscape(session)
	status, body, err := s.get(ctx, path, url.Values{"group": groups}, http.Header{})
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
