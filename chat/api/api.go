// Package api is the HTTP of chat: which route does what. A request that changes something becomes a fact (room.Fact), is written by the
// node, and is answered with what the fact made.
package api

import (
	"io"
	"net/http"

	"dongne/chat/node"
	"dongne/chat/room"
	"dongne/internal/serve"
)

const pageSize, pageSizeMax = 50, 200 // rooms or messages in one answer, unasked and at most

// Streams are the routes whose answers do not end, Quiet those without a log line for each request.
var (
	Streams = []string{"GET /stream"}
	Quiet   = []string{"POST /gossip"}
)

type handlers struct {
	node    *node.Node
	tickets *Issuer
}

// Routes are the handlers of everything; page is a small client, and script the module that it and other pages use.
func Routes(n *node.Node, tickets *Issuer, page, script serve.Handler) map[string]serve.Handler {
	h := handlers{n, tickets}
	routes := map[string]serve.Handler{
		"GET /{$}":       page,
		"GET /client.js": script,

		"POST /rooms":                         h.createRoom,
		"GET /rooms":                          h.rooms,
		"GET /rooms/{room}":                   h.room,
		"PATCH /rooms/{room}":                 h.renameRoom,
		"POST /rooms/{room}/accept":           h.accept,
		"PUT /rooms/{room}/settings":          h.configure,
		"POST /rooms/{room}/members":          h.addMember,
		"DELETE /rooms/{room}/members/{user}": h.removeMember,

		"POST /rooms/{room}/messages":             h.postMessage,
		"GET /rooms/{room}/messages":              h.messages,
		"GET /rooms/{room}/messages/{message}":    h.message,
		"PATCH /rooms/{room}/messages/{message}":  h.editMessage,
		"DELETE /rooms/{room}/messages/{message}": h.deleteMessage,
		"PUT /rooms/{room}/read":                  h.read,
		"POST /rooms/{room}/typing":               h.typing,

		"GET /messages": h.search,
		"GET /export":   h.export,

		"DELETE /users/{user}/messages": h.deleteAll,
		"PUT /users/{user}/silence":     serve.Scoped(serve.AdminScope, h.silence),
		"DELETE /users/{user}/silence":  serve.Scoped(serve.AdminScope, h.liftSilence),

		"GET /blocks":           h.blocks,
		"PUT /blocks/{user}":    h.block,
		"DELETE /blocks/{user}": h.unblock,

		"GET /stream":          h.stream,
		"POST /stream/tickets": h.issueTicket,
		"POST /gossip":         h.gossip,
	}
	for pattern, handle := range routes {
		routes[pattern] = explained(handle)
	}
	return routes
}

// gossip takes what another node says.
func (h handlers) gossip(w http.ResponseWriter, r *http.Request) error {
	serve.LimitBody(r, node.MessageBytesMax)
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	return noContent(w, h.node.Receive(r.Context(), r.Header, body))
}

// write makes a fact of that kind out of a request, its caller, path and body, and writes it. The body is nil where the path
// says all. The answer names the room or message that the fact is about.
func (h handlers) write(w http.ResponseWriter, r *http.Request, kind room.Kind, body room.Body) (f room.Fact, answer room.Answer, err error) {
	user, id, err := caller(r)
	if err != nil {
		return f, answer, err
	}
	key, err := serve.IdempotencyKey(r)
	if err != nil {
		return f, answer, err
	}
	message, err := pathID(r, "message")
	if err != nil {
		return f, answer, err
	}
	f = room.Fact{Kind: kind, By: user, Room: id, Message: message, Target: r.PathValue("user")}
	if f.Target != "" {
		if err := room.CheckUser("user", f.Target); err != nil {
			return f, answer, err
		}
	}
	if body != nil {
		if err := serve.Decode(r, body); err != nil {
			return f, answer, err
		}
		if err := body.Fill(&f); err != nil {
			return f, answer, err
		}
	}
	answer, err = h.node.Do(r.Context(), f, key)
	if answer.Replayed {
		w.Header().Set("Idempotency-Replayed", "true")
	}
	return f, answer, err
}

// caller is the user who asks, and the room that the path names, if it names one.
func caller(r *http.Request) (user string, id room.ID, err error) {
	if user, err = serve.User(r); err == nil {
		id, err = pathID(r, "room")
	}
	return user, id, err
}

// pathID reads an id in the path; zero if there is none of that name.
func pathID(r *http.Request, name string) (room.ID, error) {
	text := r.PathValue(name)
	if text == "" {
		return 0, nil
	}
	id, err := room.ParseID(text)
	if err != nil { // whatever it is, it names nothing here
		return 0, serve.Problem(http.StatusNotFound, name+"-unknown", "%s %q: %v", name, text, err)
	}
	return id, nil
}

// noContent answers a request that was done, and has nothing to show.
func noContent(w http.ResponseWriter, err error) error {
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}
