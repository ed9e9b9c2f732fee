package api

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/people"
	"dongne/full/internal/serve"
	"dongne/full/internal/sse"
)

// confirmationsPerHeartbeat sets how often an idle stream sends a heartbeat, which is an event ID
// with the stream's current position. The node confirms once a second that it is up to date, and
// every fifth confirmation triggers a heartbeat. A node that cannot reach its store sends no
// heartbeats, so its clients reconnect.
const confirmationsPerHeartbeat = 5

// People handles GET /people. It returns public profiles by ID or by login.
func (h Handlers) People(w http.ResponseWriter, r *http.Request) error {
	c := callerOf(r)
	actsOnOthers := c.kind&upstreamToken == 0 && len(c.scopesIn(lookupScopes)) > 0
	if c.kind&limitedKey != 0 && !actsOnOthers {
		return errNoSession
	}
	query, err := serve.Parameters(r, []string{"ids", "login"})
	if err != nil {
		return err
	}
	lookup, err := parseLookup(query)
	if err != nil {
		return err
	}
	lookup.Caller = c.user
	lookup.WithStatus = c.kind&upstreamToken == 0 && len(c.scopesIn(deletionScopes)) > 0
	lookup.Unlimited = actsOnOthers || c.kind == serviceToken
	found, err := h.Node.People(r.Context(), lookup)
	if err != nil {
		return err
	}
	return serve.List(w, found, "")
}

// parseLookup parses the query of GET /people, which has either a login or a list of IDs. It drops
// duplicate IDs and keeps the order of the rest.
func parseLookup(query url.Values) (node.Lookup, error) {
	switch {
	case query.Has("ids") == query.Has("login"):
		return node.Lookup{}, serve.Invalid("ids", "set either ids or login")
	case query.Get("login") != "":
		return node.Lookup{Login: query.Get("login")}, nil
	case query.Has("login"):
		return node.Lookup{}, serve.Invalid("login", "must not be empty")
	}
	list := query.Get("ids")
	if count := strings.Count(list, ",") + 1; count > people.MaxIDs {
		return node.Lookup{}, serve.Invalid("ids", "has %d IDs; send at most %d", count, people.MaxIDs)
	}
	var ids []string
	for id := range strings.SplitSeq(list, ",") {
		if id == "" {
			return node.Lookup{}, serve.Invalid("ids", "must not contain an empty ID")
		}
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return node.Lookup{IDs: ids}, nil
}

// PeopleEvents handles GET /people/events. It streams changes of account status, in the format that
// package feed describes. The events come from the audit trail.
func (h Handlers) PeopleEvents(w http.ResponseWriter, r *http.Request) error {
	if _, err := serve.Parameters(r, nil); err != nil {
		return err
	}
	// Catch up first, because the client's position may come from another process and be ahead of
	// this process's state.
	var position realm.AuditPosition
	err := h.Node.ReadFresh(r.Context(), func(s *realm.State) { position = s.AuditPosition() })
	if err != nil {
		return err
	}
	last := r.Header.Get("Last-Event-ID")
	resumed, ok := parsePosition(last)
	if err := startStream(w, r); err != nil {
		return err
	}
	if last == "" && serve.IsEventSource(r) { // other clients may take any data for a change
		w.Write(sse.AppendReady(nil, formatPosition(position)))
	} else if last == "" {
		w.Write(sse.AppendID(nil, formatPosition(position)))
	} else if ok {
		position = resumed
	} else {
		writeEvent(w, formatPosition(position), "reset", struct{}{})
	}
	return h.streamStatuses(w, r, position)
}

// streamStatuses writes the changes after a position until the stream must end.
func (h Handlers) streamStatuses(w http.ResponseWriter, r *http.Request, position realm.AuditPosition) error {
	for confirmations := 0; ; {
		delta := h.Node.StatusChangesAfter(position)
		if err := writeStatuses(w, delta); err != nil {
			return err
		}
		position = delta.Position
		select {
		case <-delta.More:
		case <-delta.Alive:
			confirmations++
			if confirmations%confirmationsPerHeartbeat == 0 {
				w.Write(sse.AppendID(nil, formatPosition(position)))
			}
		case <-r.Context().Done():
			return nil
		case <-serve.Draining(r.Context()):
			writeEvent(w, "", "bye", struct{}{})
			return flush(w)
		}
	}
}

// statusAfter maps the kind of an audit event to the status that it leaves the account in.
var statusAfter = map[string]string{
	realm.EventEnabled:     people.Active,
	realm.EventDisabled:    people.Disabled,
	realm.EventUserRemoved: people.Deleted,
}

func writeStatuses(w http.ResponseWriter, delta node.StatusDelta) error {
	if delta.Reset {
		writeEvent(w, formatPosition(delta.Position), "reset", struct{}{})
	}
	return writeInParts(w, delta.Events, func(e realm.Event) {
		event := people.Event{User: e.User, Status: statusAfter[e.Kind]}
		writeEvent(w, formatPosition(e.Position()), "", event)
	})
}

func formatPosition(p realm.AuditPosition) string { return fmt.Sprintf("%d-%d", p.Seq, p.At) }

// parsePosition returns the position that formatPosition wrote, or false for any other text.
func parsePosition(text string) (p realm.AuditPosition, ok bool) {
	_, err := fmt.Sscanf(text, "%d-%d", &p.Seq, &p.At)
	return p, err == nil && formatPosition(p) == text
}

// displayName returns the name that a page shows for the logged-in user. This is normally their
// login. If auth generated the login, their name, e-mail address or phone number is preferred, in
// that order. Showing a private address is safe, because only that user sees the page.
func (h Handlers) displayName(user realm.User) string {
	if !strings.HasPrefix(user.Login, realm.GeneratedIDPrefix) {
		return user.Login
	}
	contact := user.Methods.Contact()
	return cmp.Or(user.Name, contact.Email, contact.Phone, user.Login)
}
