package api

import (
	"cmp"
	"net/http"
	"strings"
	"time"

	"dongne/internal/serve"
	"dongne/internal/sse"
)

// usedTicketRetry is when a browser comes back with a ticket that is used up, if its page does not open another stream.
const usedTicketRetry = time.Minute

// stream answers with all that concerns the caller, whom a token names, or a ticket.
func (h handlers) stream(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	from := cmp.Or(r.Header.Get("Last-Event-ID"), query.Get("last_event_id"))
	if query.Has("ticket") {
		caller, err := h.tickets.redeem(query.Get("ticket"))
		if err == nil {
			err = serve.SetCaller(r, caller)
		}
		if err != nil {
			return askForTicket(w, from)
		}
	}
	user, err := serve.User(r)
	if err != nil {
		return err
	}
	return h.node.Stream(w, r, user, from)
}

// askForTicket tells a page that its ticket is used up. An EventSource comes back by itself, with the same URL, and would give up for good at
// any status but 200 (https://html.spec.whatwg.org/multipage/server-sent-events.html#sse-processing-model).
func askForTicket(w http.ResponseWriter, from string) error {
	if strings.ContainsAny(from, "\r\n\x00") { // no id of ours
		from = ""
	}
	serve.SetEventStream(w.Header())
	_, err := w.Write(sse.Append(sse.AppendRetry(nil, usedTicketRetry), from, "ticket", []byte(`{}`)))
	return err
}

// issueTicket answers with a ticket for one stream of the caller.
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
