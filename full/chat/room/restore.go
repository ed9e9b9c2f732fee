package room

import (
	"dongne/full/internal/history"
	"dongne/full/internal/wire"
)

// These are the smallest encoded sizes of list items. wire.Reader.Count takes such a size, so that
// it can reject a corrupt count before anything is allocated for it.
const (
	idBytes        = 8
	minNumberBytes = 1 // also the minimum for a time, a string or a list
	minToggleBytes = 2*minNumberBytes + idBytes
	minRoomBytes   = 34
)

// Restore rebuilds a state from an encoded Snapshot and from h, the history that was saved together
// with that snapshot. It returns an error if the snapshot is malformed.
func Restore(h *history.Store, snapshot []byte) (*State, error) {
	d := decoder{Reader: wire.NewReader(snapshot), state: New(h)}
	d.state.newestMillis = d.Varint()
	d.readUserNames()
	d.readRooms()
	d.readBlocks()
	d.readSentRequests()
	d.readDeleteAlls()
	d.readSilences()
	return d.state, d.Close()
}

// A decoder reads an encoded snapshot into a state. The documentation of Snapshot describes the
// format. The decoder's methods do not return errors, because the Reader records the first error
// and returns it from Close.
type decoder struct {
	*wire.Reader
	state *State
}

func (d *decoder) readID() ID { return ID(d.Uint64()) }

// readUser reads a user number and returns the user. If the number is invalid, it records an error
// and returns a placeholder, so that callers need no check.
func (d *decoder) readUser() *user {
	number := d.Uvarint()
	if number < uint64(len(d.state.usersByNumber)) {
		return d.state.usersByNumber[number]
	}
	d.Failf("unknown user number %d", number)
	return &user{}
}

func (d *decoder) readToggle() toggle { return toggle{on: d.Byte() == 1, eventID: d.readID()} }

// readKind reads a room's kind without allocating a string for each room.
func (d *decoder) readKind() RoomKind {
	b := d.Bytes()
	for _, kind := range []RoomKind{Direct, Group, Channel} {
		if string(b) == string(kind) {
			return kind
		}
	}
	return RoomKind(b)
}

func (d *decoder) readUserNames() {
	n := d.Count(minNumberBytes)
	d.state.userNames = make([]string, 0, n)
	d.state.users = make(map[string]*user, n)
	d.state.usersByNumber = make([]*user, 0, n)
	for range n {
		d.state.ensureUser(d.Text())
	}
	if len(d.state.userNames) != n {
		d.Failf("duplicate user name")
	}
}

func (d *decoder) readBlocks() {
	// The argument of Count is the smallest encoded size of one list item.
	for range d.Count(2 * minNumberBytes) {
		blocker := d.readUser()
		for range d.Count(minToggleBytes) {
			target := d.readUser()
			block := d.readToggle()
			if d.Err() == nil {
				d.state.setBlock(blocker, target, block)
			}
		}
	}
}

func (d *decoder) readRooms() {
	n := d.Count(minRoomBytes)
	d.state.rooms = make(map[ID]*room, n)
	d.state.roomsByNumber = make([]*room, 0, n)
	for range n {
		d.readRoom()
	}
}

func (d *decoder) readRoom() {
	r := d.state.mutableRoom(d.readID())
	r.creationID = d.readID()
	r.createdAt = Time(d.Varint())
	r.nameEventID = d.readID()
	r.kind = d.readKind()
	r.creator = d.Text()
	r.name = d.Text()
	// A byte of 1 means that an optional part follows: first the item, and then the data.
	if d.Byte() == 1 {
		r.item = &Item{ID: d.Text(), Title: d.Text(), Image: d.Text()}
	}
	if d.Byte() == 1 {
		r.dataEventID = d.readID()
		r.data = d.Text()
	}
	r.newest = messageInfo{id: d.readID(), author: d.Uint32(), record: d.Uint32(), flags: d.Byte()}
	r.highestID = r.newest.id + ID(d.Uvarint())
	d.readUserMaps(r)
	if d.Err() != nil {
		return
	}
	if r.kind == Channel {
		d.state.channels.add(r.id)
	}
	for number := range r.posts.all() {
		d.state.usersByNumber[number].hasPosted = true
	}
	for number, member := range r.membership.all() {
		if member.on {
			r.memberCount++
			u := d.state.usersByNumber[number]
			u.rooms = append(u.rooms, r)
		}
	}
}

func (d *decoder) readUserMaps(r *room) {
	r.membership = readUserMap(d, d.readToggle)
	r.posts = readUserMap(d, func() idRange {
		first := d.readID()
		return idRange{first: first, last: first + ID(d.Uvarint())}
	})
	r.reads = readUserMap(d, func() readState {
		return readState{position: d.readID(), allReadUpTo: d.readID()}
	})
	r.late = readUserMap(d, func() []ID {
		late := make([]ID, d.Count(idBytes))
		for i := range late {
			late[i] = d.readID()
		}
		return late
	})
	r.requests = readUserMap(d, func() chatRequest {
		return chatRequest{sender: d.readUser().number, requestedAt: d.readID(), acceptedAt: d.readID()}
	})
	r.settings = readUserMap(d, func() memberSettings {
		return memberSettings{Settings: settingsFromBits(d.Uvarint()), eventID: d.readID()}
	})
}

func readUserMap[V any](d *decoder, readValue func() V) userMap[V] {
	m := make(userMap[V], d.Count(2*minNumberBytes))
	for i := range m {
		m[i].number = uint32(d.UvarintBelow(len(d.state.usersByNumber)))
		m[i].value = readValue()
	}
	return m
}

func (d *decoder) readSentRequests() {
	for range d.Count(2 * minNumberBytes) {
		u := d.readUser()
		u.sentRequests = make([]sentRequests, d.Count(idBytes+minNumberBytes))
		for i := range u.sentRequests {
			u.sentRequests[i] = sentRequests{eventID: d.readID(), count: int(d.Uvarint())}
		}
		d.state.usersWithRequests = append(d.state.usersWithRequests, u)
	}
}

func (d *decoder) readDeleteAlls() {
	for range d.Count(2 * minNumberBytes) {
		u := d.readUser()
		u.deleteAlls = make([]deleteAll, d.Count(idBytes+2*minNumberBytes))
		for i := range u.deleteAlls {
			u.deleteAlls[i] = deleteAll{
				eventID: d.readID(),
				shards:  int(d.Uvarint()),
				record:  uint32(d.Uvarint()),
			}
		}
		d.state.usersWithDeleteAll = append(d.state.usersWithDeleteAll, u)
	}
}

func (d *decoder) readSilences() {
	for range d.Count(idBytes + 2*minNumberBytes) {
		u := d.readUser()
		d.state.silences[u.number] = silence{eventID: d.readID(), until: Time(d.Varint())}
	}
}
