package room

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
)

// RoomKind determines who can join a room and who can post in it.
type RoomKind string

// The kinds of rooms.
const (
	Direct  RoomKind = "direct"  // always has the same two users
	Group   RoomKind = "group"   // any member can post and add members
	Channel RoomKind = "channel" // any user can join, and only the owner can post
)

func (k RoomKind) isValid() bool { return k == Direct || k == Group || k == Channel }

// CreateBody is the body of a request to create a room. The caller always becomes a member.
type CreateBody struct {
	Kind    RoomKind        `json:"kind"`
	Name    string          `json:"name"`
	Members []string        `json:"members"`
	Item    *Item           `json:"item"`
	Data    json.RawMessage `json:"data"`
}

// Fill implements Body. It puts the caller first in e.Members and drops repeated names.
func (b CreateBody) Fill(e *Event) error {
	if !b.Kind.isValid() {
		return invalidf("kind must be direct, group or channel, not %q", b.Kind)
	}
	if b.Item != nil {
		if b.Kind != Direct {
			return invalidf("only a direct room can have an item")
		}
		if err := b.Item.check(); err != nil {
			return err
		}
	}
	data, err := normalizeData(b.Data)
	if err != nil {
		return err
	}
	e.RoomKind = b.Kind
	e.Name = b.Name
	e.Item = b.Item
	e.Data = data
	e.Members = []string{e.By}
	added := map[string]bool{e.By: true}
	for i, name := range b.Members {
		if err := CheckReference(fmt.Sprintf("members[%d]", i), name); err != nil {
			return err
		}
		if !added[name] {
			added[name] = true
			e.Members = append(e.Members, name)
		}
	}
	return nil
}

// RenameBody is the body of a request to change a room's name, its data, or both.
type RenameBody struct {
	Name *string         `json:"name"`
	Data json.RawMessage `json:"data"`
}

// Fill implements Body. If the body has only data, it changes e.Kind to DataChanged.
func (b RenameBody) Fill(e *Event) error {
	data, err := normalizeData(b.Data)
	if err != nil {
		return err
	}
	e.Data = data
	switch {
	case b.Name != nil:
		e.Name = *b.Name
	case e.Data != nil:
		e.Kind = DataChanged
	default:
		return missingField("name or data")
	}
	return nil
}

func (s *State) checkCreated(e *Event) (unchanged bool, err error) {
	if len(e.Members) > MaxMembers {
		return false, invalidf("the room would have %d members, but the limit is %d",
			len(e.Members), MaxMembers)
	}
	if err := checkText("name", e.Name, MaxNameBytes); err != nil {
		return false, err
	}
	e.Room = e.ID
	if e.RoomKind == Direct {
		alreadyMember, err := s.checkDirect(e)
		if alreadyMember || err != nil {
			return alreadyMember, err
		}
	}
	e.Requests = s.nonContacts(e.By, e.Members)
	for _, name := range e.Members {
		if err := e.checkNotGone(name); err != nil {
			return false, err
		}
		if s.IsBlocking(name, e.By) {
			return false, fmt.Errorf("%w: %q", ErrBlocked, name)
		}
		if err := s.checkRoomLimits(name, e.By, slices.Contains(e.Requests, name)); err != nil {
			return false, err
		}
	}
	return false, nil
}

// checkDirect validates a request to create a direct room and sets e.Room to the derived ID. It
// reports whether the room exists and the caller is already a member.
func (s *State) checkDirect(e *Event) (alreadyMember bool, err error) {
	if len(e.Members) != 2 || e.Name != "" {
		return false, invalidf("a direct room must have exactly one other member and no name")
	}
	e.Room = e.directRoomID()
	r := s.rooms[e.Room]
	if r == nil {
		return false, nil
	}
	pair := s.directPair(r)
	if len(pair) != 2 || !slices.Contains(pair, e.Members[0]) || !slices.Contains(pair, e.Members[1]) {
		return false, fmt.Errorf("%w: a different direct room already has the same ID", ErrForbidden)
	}
	if s.isMember(r, e.By) {
		return true, nil
	}
	// The caller had left the room. They rejoin it, and nothing else changes.
	e.Members = []string{e.By}
	e.Data = nil
	return false, nil
}

// checkRoomChange validates a Renamed or DataChanged event.
func (s *State) checkRoomChange(e *Event) (unchanged bool, err error) {
	r, err := s.roomToModerate(e)
	switch {
	case err != nil:
		return false, err
	case r.kind == Direct && e.Kind == Renamed:
		return false, fmt.Errorf("%w: a direct room cannot have a name", ErrForbidden)
	case e.Admin:
		// Neither ownership nor a block stops an administrator.
	case r.kind == Channel && s.owner(r) != e.By:
		return false, fmt.Errorf("%w: only the owner can change a channel's name or data", ErrForbidden)
	case r.kind != Channel && s.isBlockedIn(r, e.By):
		// A message can be hidden from a member who blocks its author, but a room's name and data
		// are the same for all members. A change by a blocked user is therefore rejected.
		return false, ErrBlocked
	}
	sameName := e.Kind == DataChanged || r.name == e.Name
	sameData := len(e.Data) == 0 || string(e.Data) == cmp.Or(r.data, emptyData)
	return sameName && sameData, checkText("name", e.Name, MaxNameBytes)
}

func (s *State) applyCreated(_ uint32, e *Event) []Update {
	r := s.mutableRoom(e.Room)
	isNew := r.kind == ""
	// Both sides of a network partition can create the same direct room. The earlier event wins.
	if isNew || e.ID < r.creationID {
		r.kind = e.RoomKind
		r.creator = e.By
		r.creationID = e.ID
		r.createdAt = e.createdAt()
		r.item = e.Item
	}
	if isNew && r.kind == Channel {
		s.channels.add(r.id)
	}
	r.setData(e)
	if e.ID > r.nameEventID {
		r.name, r.nameEventID = e.Name, e.ID
	}
	var updates []Update
	for _, name := range e.Members {
		for _, update := range s.setMember(r, name, true, e.ID) {
			if isNew {
				// Clear the payload, so that this update only subscribes the member's streams to
				// the room. A single update that announces the new room follows below.
				update.Name, update.Data = "", nil
			}
			updates = append(updates, update)
		}
	}
	if isNew {
		updates = append(updates, s.roomUpdate(r))
	}
	return append(updates, s.applyChatRequests(r, e)...)
}

func (s *State) applyRenamed(_ uint32, e *Event) []Update {
	r := s.mutableRoom(e.Room)
	dataChanged := r.setData(e)
	if e.ID < r.nameEventID && !dataChanged {
		return nil
	}
	if e.ID >= r.nameEventID {
		r.name, r.nameEventID = e.Name, e.ID
	}
	return []Update{s.roomUpdate(r)}
}

func (s *State) replayRoom(name string, e *Event) []Update {
	return append([]Update{s.roomUpdate(s.rooms[e.Room])}, s.replayChatRequest(name, e)...)
}

// A RoomUpdate announces a new room, or a change to a room's name, owner or data.
type RoomUpdate struct {
	Room  ID              `json:"room"`
	Kind  RoomKind        `json:"kind,omitempty"`
	Name  string          `json:"name,omitempty"`
	Item  *Item           `json:"item,omitempty"`
	Data  json.RawMessage `json:"data,omitempty"`
	Owner string          `json:"owner,omitempty"` // set only if the owner is not the creator
}

func (s *State) roomUpdate(r *room) Update {
	data := RoomUpdate{Room: r.id, Kind: r.kind, Name: r.name, Item: r.item, Data: r.rawData()}
	if owner := s.owner(r); owner != r.creator {
		data.Owner = owner
	}
	return Update{Name: "room", Room: r.id, Data: data}
}
