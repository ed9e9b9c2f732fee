package api

import (
	"net/http"
	"net/http/httputil"
	"net/url"
	"time"

	"dongne/full/chat/webpush"
	"dongne/full/internal/outbox"
	"dongne/full/internal/serve"
)

// notifyRoutes returns the routes for push subscriptions and webhooks.
func (h handlers) notifyRoutes() map[string]serve.Handler {
	routes := map[string]serve.Handler{
		"GET /push/key":                             h.getPushKey,
		"POST /push/subscriptions":                  h.subscribe,
		"DELETE /push/subscriptions/{subscription}": h.unsubscribe,
	}
	for pattern, handle := range outbox.Routes(h.notifier.Webhooks) {
		routes[pattern] = func(w http.ResponseWriter, r *http.Request) error {
			// A webhook receives the messages of all users, so only administrators manage webhooks.
			caller, err := serve.Scope(r, serve.AdminScope)
			if err != nil {
				return err
			}
			key, err := serve.IdempotencyKey(r)
			if err != nil {
				return err
			}
			return handle(w, r, caller.User, key)
		}
	}
	return routes
}

// forwardToNotifier returns a handler that proxies the request to the node that sends
// notifications. If this node sends them itself, the returned handler calls the given handler
// instead.
func (h handlers) forwardToNotifier(handle serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		target, err := url.Parse(h.node.NotifierURL())
		// The URL is empty if this node sends the notifications.
		if err != nil || target.Host == "" {
			return handle(w, r)
		}
		var proxyErr error
		proxy := httputil.ReverseProxy{
			Transport: h.node.Transport(),
			Rewrite: func(p *httputil.ProxyRequest) {
				p.SetURL(target)
				// This node has already done the cross-origin check. It would fail on the other
				// node, which has a different origin.
				p.Out.Header.Del("Origin")
				p.Out.Header.Del("Sec-Fetch-Site")
			},
			ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, cause error) {
				problem := serve.Problem(http.StatusServiceUnavailable, "node-unreachable",
					"the node that sends notifications is unreachable")
				proxyErr = problem.RetryAfter(time.Second).Because(cause)
			},
		}
		proxy.ServeHTTP(w, r)
		return proxyErr
	}
}

// getPushKey returns the public VAPID key, which a browser needs to create a push subscription.
func (h handlers) getPushKey(w http.ResponseWriter, r *http.Request) error {
	if _, err := serve.User(r); err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, map[string]string{"key": h.notifier.Key()})
}

// subscribe registers a browser's push subscription for the caller and their current session.
func (h handlers) subscribe(w http.ResponseWriter, r *http.Request) error {
	caller, err := serve.Caller(r)
	if err != nil {
		return err
	}
	session := ""
	if caller.Claims != nil {
		session = caller.Claims.Session
	}
	var body struct {
		webpush.Subscription
		Expires *int64 `json:"expirationTime"` // ignored; browsers send it, usually as null
	}
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	id, err := h.notifier.Subscribe(r.Context(), caller.User, session, body.Subscription)
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusCreated, map[string]string{"id": id})
}

func (h handlers) unsubscribe(w http.ResponseWriter, r *http.Request) error {
	user, err := serve.User(r)
	if err != nil {
		return err
	}
	err = h.notifier.Unsubscribe(r.Context(), user, r.PathValue("subscription"))
	return respondNoContent(w, err)
}
