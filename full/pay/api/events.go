package api

import (
	"cmp"
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"time"

	"dongne/full/internal/serve"
)

// Each stream gets a random reconnection delay, so that clients do not all reconnect together.
const (
	minReconnectDelay = 500 * time.Millisecond
	reconnectJitter   = 1500 * time.Millisecond
)

// listEvents responds with a page of events. If the client accepts Server-Sent Events, it responds
// with a stream instead.
func (h handlers) listEvents(w http.ResponseWriter, r *http.Request, caller serve.Identity) error {
	view := h.view(caller)
	params := r.URL.Query()
	after := params.Get("after")
	if wantsStream(r.Header) {
		after = cmp.Or(r.Header.Get("Last-Event-ID"), params.Get("last_event_id"), after)
		return serveStream(w, r, view, after, minReconnectDelay+rand.N(reconnectJitter))
	}
	limit, err := serve.Limit(r, defaultPageSize, maxPageSize)
	if err != nil {
		return err
	}
	events, next, err := view.Events(after, limit)
	if err != nil {
		return err
	}
	bodies := make([]json.RawMessage, len(events))
	for i, event := range events {
		bodies[i] = event.Body
	}
	return serve.List(w, bodies, next)
}
