// Package api implements the HTTP API of chat. Start reading at [Routes], which lists every route.
//
// Most requests that change something go through handlers.write, which turns the request into a
// [room.Event] and passes it to the node. Handlers return errors, and [ErrorMappings] gives each
// error its status and problem code. [Tickets] authenticates the streams of browsers.
package api

import (
	"errors"
	"io"
	"net/http"
	"net/url"

	"dongne/full/chat/node"
	"dongne/full/chat/notify"
	"dongne/full/chat/room"
	"dongne/full/internal/peer"
	"dongne/full/internal/people"
	"dongne/full/internal/serve"
)

// These are the default and the maximum number of items in a page of a list.
const (
	defaultPageSize = 50
	maxPageSize     = 200
)

// StreamRoutes lists the routes whose responses stay open.
var StreamRoutes = []string{"GET /stream"}

// DebugLogRoutes lists the routes that are called so often that successful requests are logged only
// at the debug level.
var DebugLogRoutes = []string{"POST /gossip", "GET /unread"}

// refreshedRoutes lists the routes that decide from the node's own state, which can lag behind a
// shared store. The log validates all other writes. GET /unread is left out because clients poll it.
var refreshedRoutes = []string{
	"GET /rooms", "GET /channels", "GET /messages", "GET /blocks", "GET /export",
	"GET /rooms/{room}", "GET /rooms/{room}/messages", "GET /rooms/{room}/messages/{message}",
	"PATCH /rooms/{room}/messages/{message}", "PUT /rooms/{room}/read", "POST /rooms/{room}/typing",
}

type handlers struct {
	node     *node.Node
	tickets  *Tickets
	people   *people.Client
	notifier *notify.Notifier
}

// Routes returns the handlers of the API, keyed by their route patterns. The notifier argument is
// nil if another node sends the notifications, and directory is nil in open mode.
func Routes(
	n *node.Node, tickets *Tickets, directory *people.Client, notifier *notify.Notifier,
) map[string]serve.Handler {
	h := handlers{node: n, tickets: tickets, people: directory, notifier: notifier}
	silence := h.writeHandler(room.Silenced, newSilenceBody)
	liftSilence := h.writeHandler(room.Silenced, nil)
	routes := map[string]serve.Handler{
		"POST /rooms":                         h.createRoom,
		"GET /rooms":                          h.listRooms,
		"GET /rooms/{room}":                   h.getRoom,
		"PATCH /rooms/{room}":                 h.updateRoom,
		"POST /rooms/{room}/accept":           h.writeHandler(room.Accepted, nil),
		"PUT /rooms/{room}/settings":          h.writeHandler(room.SettingsChanged, newSettingsBody),
		"POST /rooms/{room}/members":          h.writeHandler(room.Joined, newMemberBody),
		"DELETE /rooms/{room}/members/{user}": h.writeHandler(room.Left, nil),

		"GET /channels": h.listChannels,
		"GET /unread":   h.countUnread,

		"POST /rooms/{room}/messages":             h.postMessage,
		"GET /rooms/{room}/messages":              h.listMessages,
		"GET /rooms/{room}/messages/{message}":    h.getMessage,
		"PATCH /rooms/{room}/messages/{message}":  h.editMessage,
		"DELETE /rooms/{room}/messages/{message}": h.writeHandler(room.Deleted, nil),
		"PUT /rooms/{room}/read":                  h.markRead,
		"POST /rooms/{room}/typing":               h.reportTyping,

		"GET /messages": h.searchMessages,
		"GET /export":   h.exportUser,

		"DELETE /users/{user}/messages": h.deleteAllMessages,
		"PUT /users/{user}/silence":     serve.Scoped(serve.AdminScope, silence),
		"DELETE /users/{user}/silence":  serve.Scoped(serve.AdminScope, liftSilence),

		"GET /blocks":           h.listBlocks,
		"PUT /blocks/{user}":    h.writeHandler(room.Blocked, nil),
		"DELETE /blocks/{user}": h.writeHandler(room.Unblocked, nil),

		"GET /users/{user}/blocks/{other}": serve.Scoped(systemScope, h.getBlock),

		"GET /stream":          h.openStream,
		"POST /stream/tickets": h.issueTicket,
		"POST /gossip":         h.receiveGossip,
	}
	for _, pattern := range refreshedRoutes {
		routes[pattern] = h.withRefresh(routes[pattern])
	}
	for pattern, handle := range h.notifyRoutes() {
		routes[pattern] = h.forwardToNotifier(handle)
	}
	for pattern, handle := range routes {
		// withCatchUp counts a request as activity, which makes the node poll its store frequently.
		// Peers post to /gossip periodically even when they are idle, so that route must not count,
		// or the node would never slow down its polling.
		if pattern != "POST /gossip" {
			handle = h.withCatchUp(handle)
		}
		routes[pattern] = withProblems(handle)
	}
	return routes
}

// withCatchUp makes the node read its shared logs before it handles a request. An idle node polls
// them rarely, so the first request after a quiet period could otherwise see stale state.
func (h handlers) withCatchUp(handle serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		h.node.CatchUp(r.Context())
		return handle(w, r)
	}
}

// withRefresh makes a request see every write that another node has acknowledged. If the store is
// unreachable, the request uses the node's own state. That state cannot prove that a room, message
// or member does not exist, so the client then gets the store's error, which it can retry.
func (h handlers) withRefresh(handle serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		_, roomID, err := userAndRoom(r)
		if err != nil {
			return handle(w, r) // the handler decides how to reject the request
		}
		if r.Method == http.MethodGet {
			roomID = 0 // the response also depends on the user's blocks, which can be in any shard
		}
		refreshErr := h.node.Refresh(r.Context(), roomID)
		err = handle(w, r)
		isMissing := errors.Is(err, room.ErrRoomUnknown) || errors.Is(err, room.ErrMessageUnknown) ||
			errors.Is(err, room.ErrNotMember)
		if isMissing && refreshErr != nil {
			return refreshErr
		}
		return err
	}
}

// receiveGossip passes a message from another node to this node, which verifies its signature.
func (h handlers) receiveGossip(w http.ResponseWriter, r *http.Request) error {
	serve.LimitBody(r, peer.MaxMessageBytes)
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	err = h.node.Receive(r.Context(), r.Header, body)
	return respondNoContent(w, err)
}

// write builds an event from the request's caller, path and body, and writes the event to the log.
// The body argument is the value to decode the request body into, or nil if the route has none.
// write returns the result, and also the event as it was requested, without the fields that the
// node fills in.
func (h handlers) write(
	w http.ResponseWriter, r *http.Request, kind room.Kind, body room.Body,
) (room.Event, room.Result, error) {
	if kind == room.Renamed || kind == room.Left || kind == room.Deleted {
		serve.AllowScopes(r, serve.AdminScope)
	}
	user, roomID, err := userAndRoom(r)
	if err != nil {
		return room.Event{}, room.Result{}, err
	}
	key, err := serve.IdempotencyKey(r)
	if err != nil {
		return room.Event{}, room.Result{}, err
	}
	event := room.Event{Kind: kind, By: user, Room: roomID, Admin: isAdmin(r)}
	if err := fillEvent(&event, r, body); err != nil {
		return room.Event{}, room.Result{}, err
	}
	var result room.Result
	if kind.HasReferences() {
		result, err = h.writeResolved(r, event, key)
	} else {
		result, err = h.node.Write(r.Context(), event, key)
	}
	if result.Replayed {
		w.Header().Set("Idempotency-Replayed", "true")
	}
	return event, result, err
}

// isAdmin reports whether the caller's token has the admin scope. It is false in open mode,
// where every caller has all scopes, because the rules for owners would otherwise never apply.
func isAdmin(r *http.Request) bool {
	caller, err := serve.Caller(r)
	return err == nil && caller.Claims != nil && caller.May(serve.AdminScope)
}

// fillEvent validates the request body and the {message} and {user} path parameters, and copies
// them into the event. It skips any of the three that the route does not have.
func fillEvent(event *room.Event, r *http.Request, body room.Body) error {
	messageID, err := parsePathID(r, "message")
	if err != nil {
		return err
	}
	event.Message = messageID
	event.Target = r.PathValue("user")
	if event.Target != "" {
		if err := room.CheckReference("user", event.Target); err != nil {
			return err
		}
	}
	if body == nil {
		return nil
	}
	if err := serve.Decode(r, body); err != nil {
		return err
	}
	return body.Fill(event)
}

// writeHandler returns a handler that writes an event and responds with 204. newBody is nil if the
// route has no request body.
func (h handlers) writeHandler(kind room.Kind, newBody func() room.Body) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		var body room.Body
		if newBody != nil {
			body = newBody()
		}
		_, _, err := h.write(w, r, kind, body)
		return respondNoContent(w, err)
	}
}

func newSettingsBody() room.Body { return new(room.SettingsBody) }
func newMemberBody() room.Body   { return new(room.MemberBody) }
func newSilenceBody() room.Body  { return new(room.SilenceBody) }

// listRequest is a request for one page of a list.
type listRequest struct {
	url.Values
	user  string
	room  room.ID // 0 if the path has no room
	limit int
}

// parseListRequest validates a request for a list that accepts the given query parameters.
func parseListRequest(r *http.Request, parameters ...string) (listRequest, error) {
	user, roomID, err := userAndRoom(r)
	if err != nil {
		return listRequest{}, err
	}
	query, err := serve.Parameters(r, parameters)
	if err != nil {
		return listRequest{}, err
	}
	limit, err := serve.Limit(r, defaultPageSize, maxPageSize)
	if err != nil {
		return listRequest{}, err
	}
	return listRequest{Values: query, user: user, room: roomID, limit: limit}, nil
}

// userAndRoom returns the authenticated user and the room ID in the path, which is 0 if the route
// has none.
func userAndRoom(r *http.Request) (user string, roomID room.ID, err error) {
	user, err = serve.User(r)
	if err != nil {
		return "", 0, err
	}
	roomID, err = parsePathID(r, "room")
	return user, roomID, err
}

// parsePathID parses the ID in the path parameter with the given name. It returns 0 if the route
// has no such parameter. A malformed ID cannot identify anything, so the error for it has the
// status 404.
func parsePathID(r *http.Request, name string) (room.ID, error) {
	text := r.PathValue(name)
	if text == "" {
		return 0, nil
	}
	id, err := room.ParseID(text)
	if err != nil {
		return 0, serve.Problem(http.StatusNotFound, name+"-unknown", "%s %q: %v", name, text, err)
	}
	return id, nil
}

// respondNoContent responds with 204 if err is nil. It returns err.
func respondNoContent(w http.ResponseWriter, err error) error {
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}
