package api

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/people"
	"dongne/full/internal/serve"
)

// DeparturesScope is the scope that lets a service find out which users were deleted or disabled.
const DeparturesScope = people.Scope

// Profile is the body of PATCH /account. An absent field is not changed.
type Profile struct {
	node.Profile
	Password string `json:"password"`
}

// ChangeProfile handles PATCH /account.
func (h Handlers) ChangeProfile(w http.ResponseWriter, r *http.Request) error {
	var body Profile
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	user := callerOf(r).user
	err := h.Node.ChangeProfile(r.Context(), user, body.Profile, body.Password, requesterOf(r))
	if err != nil {
		return err
	}
	return h.writeUser(w, user)
}

// DeleteAccount handles DELETE /account.
func (h Handlers) DeleteAccount(w http.ResponseWriter, r *http.Request) error {
	var body Confirmation
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	return noContent(w, h.Node.DeleteAccount(r.Context(), callerOf(r).user, body.Password, requesterOf(r)))
}

// RemoveUser handles DELETE /users/{user}.
func (h Handlers) RemoveUser(w http.ResponseWriter, r *http.Request) error {
	id, err := h.userInPath(r)
	if err != nil {
		return err
	}
	remove := &realm.RemoveUser{User: id, By: callerOf(r).user, Address: requesterOf(r).IP()}
	return noContent(w, h.Node.RemoveUser(r.Context(), remove))
}

// Users handles GET /users. It lists the newest users first.
func (h Handlers) Users(w http.ResponseWriter, r *http.Request) error {
	limit, err := serve.Limit(r, 50, 500)
	if err != nil {
		return err
	}
	query, err := serve.Parameters(r, []string{"query", "limit", "cursor"})
	if err != nil {
		return err
	}
	var after realm.UserCursor
	if cursor := query.Get("cursor"); cursor != "" {
		// A cursor is the creation time and the ID of the last user on the previous page, separated
		// by a dot.
		created, id, _ := strings.Cut(cursor, ".")
		after.Created, err = strconv.ParseInt(created, 10, 64)
		if err != nil || id == "" {
			return serve.Invalid("cursor",
				"%q is not a valid cursor; use the next value of the previous page", cursor)
		}
		after.ID = id
	}
	found, last := h.Node.Users(after, query.Get("query"), limit)
	next := ""
	if last != (realm.UserCursor{}) {
		next = fmt.Sprintf("%d.%s", last.Created, last.ID)
	}
	return serve.List(w, viewsOf(found, userOf), next)
}

// DeletedUser is an item of GET /departures.
type DeletedUser struct {
	Seq  uint64 `json:"seq"`
	User string `json:"user"`
	At   string `json:"left_at"`
}

func (h Handlers) deletionsAfter(after uint64) (page feedPage[DeletedUser]) {
	var deletions []realm.Deletion
	h.Node.Read(func(s *realm.State) { deletions, page.Seq, page.Reset = s.Deletions(after) })
	page.Items = viewsOf(deletions, func(d realm.Deletion) DeletedUser {
		return DeletedUser{Seq: d.Seq, User: d.User, At: formatTime(d.At)}
	})
	return page
}

// Departures handles GET /departures. It returns the deleted users as a list or as an event stream.
func (h Handlers) Departures(w http.ResponseWriter, r *http.Request) error {
	after, stream, err := parseFeedRequest(r)
	if err != nil {
		return err
	}
	if stream {
		return h.streamDeletions(w, r, after)
	}
	return serve.JSON(w, http.StatusOK, h.deletionsAfter(after))
}

// streamDeletions streams the deleted users. It checks for new deletions only once a second,
// because they are not urgent.
func (h Handlers) streamDeletions(w http.ResponseWriter, r *http.Request, after uint64) error {
	if err := startStream(w, r); err != nil {
		return err
	}
	for {
		page := h.deletionsAfter(after)
		if page.Reset {
			writeEvent(w, "", "reset", feedPosition{page.Seq})
		}
		for _, item := range page.Items {
			writeEvent(w, fmt.Sprint(item.Seq), "departure", item)
		}
		// Send an empty SSE comment, so that there is always something to write. A failed write is
		// the only sign that the client has disconnected.
		fmt.Fprint(w, ": \n\n")
		if err := flush(w); err != nil {
			return err
		}
		after = page.Seq
		// Wait for about a second. The revocation feed's Alive channel serves as the timer, because
		// the node closes that channel once a second.
		if !awaitUpdate(r, h.Node.RevocationsAfter(0).Alive, nil) {
			return nil
		}
	}
}
