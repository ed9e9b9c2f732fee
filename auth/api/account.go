package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dongne/auth/node"
	"dongne/auth/realm"
	"dongne/internal/serve"
)

// DeparturesScope is what a service's token needs to hear which users have left, so that it can forget them, too.
const DeparturesScope = "auth:departures"

// Profile is the body of PATCH /account. What is absent stays as it is.
type Profile struct {
	Login    *string `json:"login"`
	Name     *string `json:"name"`
	Email    *string `json:"email"`
	Password string  `json:"password"`
}

// ChangeProfile is PATCH /account.
func (h Handlers) ChangeProfile(w http.ResponseWriter, r *http.Request) error {
	var body Profile
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	user := callerOf(r).user
	profile := node.Profile{Login: body.Login, Name: body.Name, Email: body.Email}
	if err := h.Node.ChangeProfile(r.Context(), user, profile, body.Password, From(r)); err != nil {
		return err
	}
	return h.tell(w, user)
}

// DeleteAccount is DELETE /account.
func (h Handlers) DeleteAccount(w http.ResponseWriter, r *http.Request) error {
	var body Confirmation
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	return noContent(w, h.Node.Leave(r.Context(), callerOf(r).user, body.Password, From(r)))
}

// RemoveUser is DELETE /users/{user}.
func (h Handlers) RemoveUser(w http.ResponseWriter, r *http.Request) error {
	id, err := h.whom(r)
	if err != nil {
		return err
	}
	return noContent(w, h.Node.RemoveUser(r.Context(), &realm.RemoveUser{User: id, By: callerOf(r).user, Address: address(r)}))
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
	var after realm.Place
	if cursor := query.Get("cursor"); cursor != "" {
		created, id, _ := strings.Cut(cursor, ".")
		if after.Created, err = strconv.ParseInt(created, 10, 64); err != nil || id == "" {
			return serve.Invalid("cursor", "%q is none of this list", cursor)
		}
		after.ID = id
	}
	if err := h.Node.Fresh(r.Context()); err != nil {
		return err
	}
	var found []realm.User
	var end realm.Place
	h.Node.Read(func(s *realm.State) { found, end = s.Users(after, query.Get("query"), limit) })
	users := make([]User, len(found))
	for i, u := range found {
		users[i] = UserOf(u)
	}
	next := ""
	if end != (realm.Place{}) {
		next = fmt.Sprintf("%d.%s", end.Created, end.ID)
	}
	return serve.List(w, users, next)
}

// Left is an item of GET /departures.
type Left struct {
	Seq  uint64 `json:"seq"`
	User string `json:"user"`
	At   string `json:"left_at"`
}

// departures are what whoever knows those up to a sequence number has to learn.
type departures struct {
	Items []Left `json:"items"`
	Seq   uint64 `json:"seq"`
	Reset bool   `json:"reset"`
}

func (h Handlers) departures(after uint64) departures {
	var left []realm.Departure
	d := departures{Items: []Left{}}
	h.Node.Read(func(s *realm.State) { left, d.Seq, d.Reset = s.Departures(after) })
	for _, x := range left {
		d.Items = append(d.Items, Left{x.Seq, x.User, at(x.At)})
	}
	return d
}

// Departures is GET /departures: who has left, as a list or as a stream.
func (h Handlers) Departures(w http.ResponseWriter, r *http.Request) error {
	after, stream, err := following(r)
	if err != nil {
		return err
	}
	if stream {
		return h.followDepartures(w, r, after)
	}
	if err := h.Node.Fresh(r.Context()); err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, h.departures(after))
}

// followDepartures looks once a second, as nobody waits for it.
func (h Handlers) followDepartures(w http.ResponseWriter, r *http.Request, after uint64) error {
	if err := serve.Stream(r); err != nil {
		return err
	}
	serve.SetEventStream(w.Header())
	rc := http.NewResponseController(w)
	for {
		news := h.departures(after)
		if news.Reset {
			fmt.Fprintf(w, "event: reset\ndata: {\"seq\":%d}\n\n", news.Seq)
		}
		for _, item := range news.Items {
			data, err := json.Marshal(item)
			if err != nil {
				return err
			}
			fmt.Fprintf(w, "event: departure\nid: %d\ndata: %s\n\n", item.Seq, data)
		}
		fmt.Fprint(w, ": \n\n") // or nobody finds out that the client has gone
		rc.SetWriteDeadline(time.Now().Add(writeWithin))
		if err := rc.Flush(); err != nil {
			return err
		}
		after = news.Seq
		select {
		case <-h.Node.News(0).Alive:
		case <-serve.Draining(r.Context()):
			return nil
		case <-r.Context().Done():
			return nil
		}
	}
}
