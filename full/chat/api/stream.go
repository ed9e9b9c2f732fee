package api

import (
	"cmp"
	"net/http"
	"strings"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/sse"
)

// usedTicketRetry is the reconnection delay that is sent to a browser whose ticket is invalid. It
// is long because the browser would retry with the same ticket. The page normally opens a new
// stream with a new ticket before then.
const usedTicketRetry = time.Minute

// openStream streams the caller's updates as server-sent events. The caller authenticates with an
// access token or a ticket, and can resume from the ID of the last event that it received.
func (h handlers) openStream(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	// event-source-polyfill adds lastEventId when it reconnects, so that is newer than last_event_id.
	lastEventID := cmp.Or(r.Header.Get("Last-Event-ID"), query.Get("lastEventId"), query.Get("last_event_id"))
	if query.Has("ticket") {
		caller, err := h.tickets.redeem(query.Get("ticket"))
		if err == nil {
			err = serve.SetCaller(r, caller)
		}
		if err != nil {
			return requestNewTicket(w, lastEventID)
		}
	}
	user, err := serve.User(r)
	if err != nil {
		return err
	}
	return h.node.Stream(w, r, user, lastEventID)
}

// requestNewTicket responds with a "ticket" event, which prompts the page to get a new ticket. It
// uses the status 200 although the ticket was rejected. On any other status, the browser's
// EventSource would close permanently instead of reconnecting. See
// https://html.spec.whatwg.org/multipage/server-sent-events.html#sse-processing-model.
func requestNewTicket(w http.ResponseWriter, lastEventID string) error {
	if strings.ContainsAny(lastEventID, "\r\n\x00") {
		lastEventID = "" // not a valid ID, and echoing it would corrupt the event
	}
	serve.SetEventStream(w.Header())
	body := sse.AppendRetry(nil, usedTicketRetry)
	body = sse.Append(body, lastEventID, "ticket", []byte(`{}`))
	_, err := w.Write(body)
	return err
}

// issueTicket responds with a ticket that lets the caller open one stream.
func (h handlers) issueTicket(w http.ResponseWriter, r *http.Request) error {
	caller, err := serve.Caller(r)
	if err != nil {
		return err
	}
	text, until := h.tickets.issue(caller)
	w.Header().Set("Cache-Control", "no-store")
	return serve.JSON(w, http.StatusCreated, struct {
		Ticket string    `json:"ticket"`
		Until  time.Time `json:"expires_at"`
	}{text, until})
}
