package api

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
)

// Events handles GET /events. It lists the audit trail, newest first.
func (h Handlers) Events(w http.ResponseWriter, r *http.Request) error {
	limit, err := serve.Limit(r, 50, 500)
	if err != nil {
		return err
	}
	query, err := serve.Parameters(r, []string{"kind", "user", "since", "until", "limit", "cursor"})
	if err != nil {
		return err
	}
	filter := realm.Filter{Kind: query.Get("kind"), User: query.Get("user")}
	var before uint64
	if text := query.Get("cursor"); text != "" {
		before, err = strconv.ParseUint(text, 10, 64)
		if err != nil || before == 0 {
			return badRequest("query-invalid",
				"cursor: %q is not a valid cursor; use the next value of the previous page", text)
		}
	}
	for name, bound := range map[string]*int64{"since": &filter.Since, "until": &filter.Until} {
		if text := query.Get(name); text != "" {
			t, err := time.Parse(time.RFC3339, text)
			if err != nil {
				return badRequest("query-invalid",
					"%s: %q is not an RFC 3339 time, such as 2026-01-02T15:04:05Z", name, text)
			}
			*bound = cmp.Or(t.UnixMilli(), -1) // the epoch becomes -1, because 0 means no bound
		}
	}
	// Without "@", a name that matches no user stays as it is, because it may be the ID of a client or
	// of a deleted user.
	id, err := h.userID(filter.User)
	if err != nil && strings.HasPrefix(filter.User, "@") {
		return err
	}
	filter.User = cmp.Or(id, filter.User)
	var events []realm.Event
	h.Node.Read(func(s *realm.State) { events = s.EventsBefore(before, filter, limit) })
	next := ""
	if len(events) == limit {
		next = strconv.FormatUint(events[limit-1].Seq, 10)
	}
	return serve.List(w, viewsOf(events, eventOf), next)
}
