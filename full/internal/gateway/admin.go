package gateway

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"dongne/full/internal/gateway/control"
	"dongne/full/internal/peer"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/live"
)

// AdminScope is the scope that a token needs to operate the gateway.
const AdminScope = serve.AdminScope

// errorMappings converts the errors of packages control and peer to problems, which are the error
// responses of package serve.
var errorMappings = []serve.ErrorMapping{
	serve.MapError(control.ErrInvalid, http.StatusBadRequest, "change-invalid"),
	serve.MapError(control.ErrRoute, http.StatusNotFound, "route-unknown"),
	serve.MapError(control.ErrStep, http.StatusConflict, "step-illegal"),
	serve.MapError(control.ErrLocked, http.StatusLocked, "route-locked"),
	serve.MapError(control.ErrChanged, http.StatusPreconditionFailed, "changed-meanwhile"),
	serve.MapError(peer.ErrMessage, http.StatusBadRequest, "gossip-malformed"),
}

// An Admin serves the admin API and the public GET /status.
type Admin struct {
	router    *Router
	control   *control.Node
	prober    prober
	inventory *inventory
}

// Routes returns the routes of the admin API. All of them require AdminScope.
func (a *Admin) Routes() map[string]serve.Handler {
	return map[string]serve.Handler{
		"GET /admin/routes":                   a.operatorOnly(a.listRoutes),
		"PUT /admin/routes/{route}/switch":    a.operatorOnly(changeHandler(a.setSwitch)),
		"POST /admin/routes/{route}/canary":   a.operatorOnly(changeHandler(a.control.Step)),
		"PUT /admin/routes/{route}/strangler": a.operatorOnly(changeHandler(a.control.SetStrangler)),
		"GET /admin/audit":                    a.operatorOnly(a.listAudit),
		"GET /admin/inventory":                a.operatorOnly(a.inventory.serveList),
	}
}

var errUpstreamToken = serve.Problem(http.StatusForbidden, "scope-missing",
	"a token that was issued for an upstream cannot do this; use a login session or an API key")

// requireOperator returns the caller's identity. It fails with a serve.Problem if the caller lacks
// AdminScope, or uses an upstream token, which is a token that the gateway has obtained for an app.
func requireOperator(r *http.Request) (serve.Identity, error) {
	caller, err := serve.Scope(r, AdminScope)
	if err == nil && caller.Claims != nil && caller.Claims.Actor != "" {
		return caller, errUpstreamToken
	}
	return caller, err
}

// An operatorHandler handles a request from the named operator.
type operatorHandler func(w http.ResponseWriter, r *http.Request, operator string) error

var storeUnavailable = live.Failure{
	Status: http.StatusServiceUnavailable,
	Code:   "store-unavailable",
	Detail: "could not confirm that the change was written to disk",
}

// operatorOnly returns a handler that only operators may call.
func (a *Admin) operatorOnly(handle operatorHandler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		caller, err := requireOperator(r)
		if err != nil {
			return err
		}
		err = handle(w, r, caller.User)
		if problem, ok := live.Problem(err, storeUnavailable); ok {
			return problem
		}
		return err
	}
}

// parseChangeRequest returns the author, ID and precondition of a change. If the request has an
// If-Match header, the precondition is that the setting's latest change still has the stamp
// (version) in that header. parseChangeRequest returns a 400 problem if If-Match or Idempotency-Key
// is malformed.
func parseChangeRequest(r *http.Request, operator string) (control.Request, error) {
	req := control.Request{By: operator}
	key, err := serve.IdempotencyKey(r)
	if err != nil {
		return req, err
	}
	req.ID = cmp.Or(key, serve.TraceID(r.Context()))
	if tag := r.Header.Get("If-Match"); tag != "" && tag != "*" {
		stamp, err := control.ParseStamp(strings.Trim(tag, `"`))
		if err != nil {
			return req, serve.Problem(http.StatusBadRequest, "if-match-invalid", "If-Match: %v", err)
		}
		// The zero stamp requires that the setting has never been changed.
		req.Expect, req.Unset = stamp, stamp.IsZero()
	}
	return req, nil
}

// An applyFunc changes a setting of the named route, and returns the entry that records the change.
type applyFunc[T any] func(context.Context, string, control.Request, T) (control.Entry, error)

// changeHandler returns the handler that decodes a change of a route, applies it, and responds with the
// new entry.
func changeHandler[T any](apply applyFunc[T]) operatorHandler {
	return func(w http.ResponseWriter, r *http.Request, operator string) error {
		req, err := parseChangeRequest(r, operator)
		if err != nil {
			return err
		}
		var value T
		if err := serve.Decode(r, &value); err != nil {
			return err
		}
		e, err := apply(r.Context(), r.PathValue("route"), req, value)
		if err != nil {
			return err
		}
		w.Header().Set("ETag", `"`+e.Stamp.String()+`"`)
		return serve.JSON(w, http.StatusOK, e)
	}
}

// setSwitch sets a route's kill switch. It rejects a failover or a redirect that would have no
// destination, because neither the request nor the route has a fallback URL.
func (a *Admin) setSwitch(ctx context.Context, route string, req control.Request,
	s control.Switch) (control.Entry, error) {
	needsFallback := (s.Mode == control.Over || s.Mode == control.Redirect) && s.Upstream == ""
	proxy := a.router.Proxy(route)
	if needsFallback && proxy != nil && proxy.Fallback == nil {
		return control.Entry{}, serve.Problem(http.StatusBadRequest, "no-fallback",
			`%s has no fallback; set "upstream" in the request`, route)
	}
	return a.control.SetSwitch(ctx, route, req, s)
}

func (a *Admin) listAudit(w http.ResponseWriter, r *http.Request, _ string) error {
	limit, err := serve.Limit(r, 50, control.MaxAuditEntries)
	if err != nil {
		return err
	}
	return serve.List(w, a.control.Audit(limit), "")
}

func (a *Admin) listRoutes(w http.ResponseWriter, r *http.Request, _ string) error {
	const forOperator = true
	return serve.List(w, a.status(r.Context(), forOperator), "")
}
