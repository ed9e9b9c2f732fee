package api

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"dongne/full/chat/room"
	"dongne/full/internal/serve"
)

// maxFilterItems limits the item IDs in one request for a list of rooms.
const maxFilterItems = 100

func (h handlers) createRoom(w http.ResponseWriter, r *http.Request) error {
	return h.writeRoom(w, r, room.Created, &room.CreateBody{})
}

func (h handlers) updateRoom(w http.ResponseWriter, r *http.Request) error {
	return h.writeRoom(w, r, room.Renamed, &room.RenameBody{})
}

// writeRoom writes an event and responds with the room's new state. The status is 201 for a new
// room, and 200 for an update or for a direct room that the caller is already in. An
// administrator who may update the room but not read it gets 204.
func (h handlers) writeRoom(
	w http.ResponseWriter, r *http.Request, kind room.Kind, body room.Body,
) error {
	event, result, err := h.write(w, r, kind, body)
	if err != nil {
		return err
	}
	found, err := h.node.Room(result.ID, event.By)
	caller, _ := serve.Caller(r) // handlers.write has already authenticated the caller
	cannotRead := caller.Limited() || errors.Is(err, room.ErrNotMember)
	if kind == room.Renamed && event.Admin && cannotRead {
		return respondNoContent(w, nil)
	}
	if err != nil {
		return err
	}
	status := http.StatusOK
	if kind == room.Created && !result.NoChange {
		status = http.StatusCreated
	}
	return serve.JSON(w, status, found)
}

func (h handlers) listRooms(w http.ResponseWriter, r *http.Request) error {
	q, err := parseListRequest(r, "limit", "cursor", "request", "archived", "hidden", "item")
	if err != nil {
		return err
	}
	filter, err := parseFilter(q.Values)
	if err != nil {
		return err
	}
	rooms, next, err := h.node.Rooms(q.user, filter, q.Get("cursor"), q.limit)
	if err != nil {
		return err
	}
	return serve.List(w, rooms, next)
}

func (h handlers) countUnread(w http.ResponseWriter, r *http.Request) error {
	user, err := serve.User(r)
	if err != nil {
		return err
	}
	total, err := h.node.Unread(user)
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, total)
}

func (h handlers) listChannels(w http.ResponseWriter, r *http.Request) error {
	q, err := parseListRequest(r, "limit", "cursor", "name")
	if err != nil {
		return err
	}
	channels, next, err := h.node.Channels(q.user, q.Get("name"), q.Get("cursor"), q.limit)
	if err != nil {
		return err
	}
	return serve.List(w, channels, next)
}

// parseFilter parses the query parameters that filter the list of rooms.
func parseFilter(query url.Values) (room.Filter, error) {
	request, err := parseOptionalBool(query, "request")
	if err != nil {
		return room.Filter{}, err
	}
	archived, err := parseOptionalBool(query, "archived")
	if err != nil {
		return room.Filter{}, err
	}
	hidden, err := parseOptionalBool(query, "hidden")
	if err != nil {
		return room.Filter{}, err
	}
	items, err := parseItems(query)
	if err != nil {
		return room.Filter{}, err
	}
	return room.Filter{Request: request, Archived: archived, Hidden: hidden, Items: items}, nil
}

// parseItems parses the comma-separated item IDs of a filter. It returns nil if there is no filter.
func parseItems(query url.Values) ([]string, error) {
	if !query.Has("item") {
		return nil, nil
	}
	text := query.Get("item")
	items := strings.Split(text, ",")
	if len(items) > maxFilterItems || slices.Contains(items, "") {
		return nil, serve.Invalid("item", "must be 1 to %d item IDs separated by commas, not %.80q",
			maxFilterItems, text)
	}
	return items, nil
}

// parseOptionalBool parses a query parameter that is true or false. It returns nil if the parameter
// is absent or empty.
func parseOptionalBool(query url.Values, name string) (*bool, error) {
	text := query.Get(name)
	if text == "" {
		return nil, nil
	}
	if text != "true" && text != "false" {
		return nil, serve.Invalid(name, "must be true or false, not %q", text)
	}
	value := text == "true"
	return &value, nil
}

func (h handlers) getRoom(w http.ResponseWriter, r *http.Request) error {
	user, roomID, err := userAndRoom(r)
	if err != nil {
		return err
	}
	found, err := h.node.Room(roomID, user)
	if err != nil {
		return err
	}
	found.Reads, err = h.node.ReadPositions(roomID, user)
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, found)
}
