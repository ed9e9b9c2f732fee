package api

import (
	"net/http"
	"net/http/httputil"
	"net/url"
	"time"

	"dongne/chat/node"
	"dongne/chat/notify"
	"dongne/internal/outbox"
	"dongne/internal/serve"
	"dongne/internal/webpush"
)

// Notify are the routes of who is told of messages that he has not seen. The notifier is nil where another node tells; worker is the script that
// shows what the page's browser is told.
func Notify(n *node.Node, notifier *notify.Notifier, worker serve.Handler) map[string]serve.Handler {
	h := notifying{notifier}
	routes := map[string]serve.Handler{
		"GET /push/key":                             h.key,
		"POST /push/subscriptions":                  h.subscribe,
		"DELETE /push/subscriptions/{subscription}": h.unsubscribe,
	}
	for pattern, handle := range outbox.Routes(notifier.Webhooks) {
		routes[pattern] = func(w http.ResponseWriter, r *http.Request) error {
			caller, err := serve.Scope(r, serve.AdminScope) // they hear of everybody's messages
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
	for pattern, handle := range routes {
		routes[pattern] = explained(forwarded(n, handle))
	}
	routes["GET /worker.js"] = explained(worker)
	return routes
}

// forwarded has another node answer, if that is the one that tells.
func forwarded(n *node.Node, handle serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) (err error) {
		to, err := url.Parse(n.Teller())
		if err != nil || to.Host == "" {
			return handle(w, r)
		}
		proxy := httputil.ReverseProxy{
			Rewrite: func(p *httputil.ProxyRequest) {
				p.SetURL(to)
				p.Out.Header.Del("Origin") // this node has looked at it, and the other one has another
				p.Out.Header.Del("Sec-Fetch-Site")
			},
			ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, cause error) {
				err = serve.Problem(http.StatusServiceUnavailable, "node-unreachable", "the node that tells people of messages does not answer").
					RetryAfter(time.Second).Because(cause)
			},
		}
		proxy.ServeHTTP(w, r)
		return err
	}
}

type notifying struct{ *notify.Notifier }

func (h notifying) key(w http.ResponseWriter, r *http.Request) error {
	if _, err := serve.User(r); err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, struct {
		Key string `json:"key"`
	}{h.Key()})
}

func (h notifying) subscribe(w http.ResponseWriter, r *http.Request) error {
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
		Expires *int64 `json:"expirationTime"` // browsers say it, and have none
	}
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	id, err := h.Subscribe(r.Context(), caller.User, session, body.Subscription)
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusCreated, struct {
		ID string `json:"id"`
	}{id})
}

func (h notifying) unsubscribe(w http.ResponseWriter, r *http.Request) error {
	user, err := serve.User(r)
	if err != nil {
		return err
	}
	return noContent(w, h.Unsubscribe(r.Context(), user, r.PathValue("subscription")))
}
