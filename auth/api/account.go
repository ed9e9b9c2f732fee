package api

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"dongne/auth/node"
	"dongne/auth/realm"
	"dongne/internal/people"
	"dongne/internal/serve"
)

// DeparturesScope lets a service learn which users are deleted or disabled.
const DeparturesScope = people.Scope

// Profile is the body of PATCH /account. An absent field is not changed.
type Profile struct {
	node.Profile
	Password string `json:"password"`
}

// ChangeProfile is PATCH /account.
func (h Handlers) ChangeProfile(w http.ResponseWriter, r *http.Request) error {
	var body Profile
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	user := callerOf(r).user
	if err := h.Node.ChangeProfile(r.Context(), user, body.Profile, body.Password, From(r)); err != nil {
		return err
	}
	return h.writeUser(w, user)
}

// DeleteAccount is DELETE /account.
func (h Handlers) DeleteAccount(w http.ResponseWriter, r *http.Request) error {
	var body Confirmation
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	return noContent(w, h.Node.DeleteAccount(r.Context(), callerOf(r).user, body.Password, From(r)))
}

// RemoveUser is DELETE /users/{user}.
func (h Handlers) RemoveUser(w http.ResponseWriter, r *http.Request) error {
	id, err := h.userInPath(r)
	if err != nil {
		return err
	}
	return noContent(w, h.Node.RemoveUser(r.Context(),
		&realm.RemoveUser{User: id, By: callerOf(r).user, Address: From(r).IP()}))
}

// Users is GET /users, newest first.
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
		created, id, _ := strings.Cut(cursor, ".")
		if after.Created, err = strconv.ParseInt(created, 10, 64); err != nil || id == "" {
			return serve.Invalid("cursor",
				"%q is not a valid cursor; use the next value of the previous page", cursor)
		}
		after.ID = id
	}
	found, end := h.Node.Users(after, query.Get("query"), limit)
	next := ""
	if end != (realm.UserCursor{}) {
		next = fmt.Sprintf("%d.%s", end.Created, end.ID)
	}
	return serve.List(w, viewsOf(found, userOf), next)
}

// Left is an item of GET /departures.
type Left struct {
	Seq  uint64 `json:"seq"`
	User string `json:"user"`
	At   string `json:"left_at"`
}

func (h Handlers) departures(after uint64) (page feedPage[Left]) {
	var left []realm.Deletion
	h.Node.Read(func(s *realm.State) { left, page.Seq, page.Reset = s.Deletions(after) })
	page.Items = viewsOf(left, func(x realm.Deletion) Left { return Left{x.Seq, x.User, at(x.At)} })
	return page
}

// Departures is GET /departures. It returns the deleted users as a list or as an event stream.
func (h Handlers) Departures(w http.ResponseWriter, r *http.Request) error {
	after, stream, err := following(r)
	if err != nil {
		return err
	}
	if stream {
		return h.followDepartures(w, r, after)
	}
	return serve.JSON(w, http.StatusOK, h.departures(after))
}

// followDepartures streams the deleted users. It polls once a second, because they are not urgent.
func (h Handlers) followDepartures(w http.ResponseWriter, r *http.Request, after uint64) error {
	if err := startStream(w, r); err != nil {
		return err
	}
	for {
		news := h.departures(after)
		if news.Reset {
			writeEvent(w, "", "reset", feedPosition{news.Seq})
		}
		for _, item := range news.Items {
			writeEvent(w, fmt.Sprint(item.Seq), "departure", item)
		}
		fmt.Fprint(w, ": \n\n") // a write is the only way to notice that the client has gone
		if err := flush(w); err != nil {
			return err
		}
		after = news.Seq
		if !awaitNews(r, h.Node.RevocationsAfter(0).Alive, nil) {
			return nil
		}
	}
}
