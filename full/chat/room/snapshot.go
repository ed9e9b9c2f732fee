package room

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"dongne/full/internal/wire"
)

// A Snapshot is a copy of the in-memory part of a State at one moment. It is valid only together
// with the state's history at that moment. The state is copied a few rooms at a time, and events
// can be applied between these steps. To keep the snapshot consistent, a room that is about to
// change is copied before the change.
//
// The format uses the encoding of package wire. An ID takes 8 bytes, little endian. A number is an
// unsigned varint, and a time is a signed varint. In the layout below, "user" is a user number, and
// "at" is the ID of the event that set a value. [x] is a list, which is a count followed by that
// many x.
//
//	newest time, in Unix milliseconds
//	user names:     [name]
//	rooms:          [room]
//	blocks:         [user, [blocked user, on, at]]
//	chat requests:  [sender, [at, count]]
//	delete-alls:    [user, [at, shards, record]]
//	silences:       [user, at, end time]
//
// A room is encoded as follows:
//
//	ID, ID of the Created event, creation time, "at" of the name, kind, creator, name
//	whether it has an item, and if so: item ID, title, image
//	whether it ever had data, and if so: at, JSON object
//	the newest message's ID and its value in the message index
//	highest ID minus that ID
//	members:         [user, on, at]
//	posts:           [user, first ID, last ID minus the first]
//	read positions:  [user, position, allReadUpTo]
//	late messages:   [user, [message ID]]
//	chat requests:   [user, sender, requested at, accepted at]
//	settings:        [user, settings as bits, at]
//
// Rooms are in the order in which they first appeared, so two states that applied the same events in
// the same order have equal snapshots.
type Snapshot struct {
	state        *State // nil once all rooms are copied
	newestMillis int64
	userNames    []string // shared with the state, which only appends to it
	trailer      []byte   // the encoded sections that follow the rooms
	rooms        [][]byte // encoded; nil until the room is copied
	nextRoom     int      // the number of the room at which Copy continues
	buffer       []byte   // reused to encode each room
}

// Format identifies the encoding of a snapshot and of the indexes. Increase it when either encoding
// changes or a kind of event is added, so that nodes rebuild their state from the log.
const Format = 3

// Snapshot starts a snapshot of the current state. Call the result's Copy method until Copy returns
// false. Do not start another snapshot before then.
func (s *State) Snapshot() *Snapshot {
	snap := &Snapshot{
		state:        s,
		newestMillis: s.newestMillis,
		userNames:    s.userNames,
		rooms:        make([][]byte, len(s.roomsByNumber)),
	}
	snap.trailer = appendList(nil, s.usersWithBlocks, s.appendBlocks)
	snap.trailer = appendList(snap.trailer, s.usersWithRequests, appendSentRequests)
	snap.trailer = appendList(snap.trailer, s.usersWithDeleteAll, appendDeleteAlls)
	snap.trailer = appendMap(snap.trailer, s.silences, appendSilence)
	s.snapshot = snap
	return snap
}

// Copy copies rooms until it has produced about maxBytes bytes, and reports whether any rooms
// remain. The caller must have exclusive access to the state during the call.
func (snap *Snapshot) Copy(maxBytes int) (more bool) {
	for size := 0; snap.nextRoom < len(snap.rooms) && size < maxBytes; {
		snap.copyRoom(snap.state.roomsByNumber[snap.nextRoom])
		size += len(snap.rooms[snap.nextRoom])
		snap.nextRoom++
	}
	if snap.nextRoom < len(snap.rooms) {
		return true
	}
	snap.state.snapshot = nil
	snap.state = nil
	return false
}

// copyRoom copies a room, unless it is newer than the snapshot or has already been copied.
func (snap *Snapshot) copyRoom(r *room) {
	if r.number >= len(snap.rooms) || snap.rooms[r.number] != nil {
		return
	}
	snap.buffer = r.appendBinary(snap.buffer[:0])
	snap.rooms[r.number] = slices.Clone(snap.buffer)
}

// AppendBinary appends the encoded snapshot to b. Call it after Copy has returned false. It does
// not access the state, so it needs no lock.
func (snap *Snapshot) AppendBinary(b []byte) []byte {
	b = binary.AppendVarint(b, snap.newestMillis)
	b = appendList(b, snap.userNames, wire.AppendString)
	b = appendNumber(b, len(snap.rooms))
	parts := append([][]byte{b}, snap.rooms...)
	return slices.Concat(append(parts, snap.trailer)...)
}

func (s *State) appendBlocks(b []byte, u *user) []byte {
	b = appendNumber(b, u.number)
	return appendMap(b, u.blocks, func(b []byte, other string, block toggle) []byte {
		b = appendNumber(b, s.users[other].number)
		return appendToggle(b, block)
	})
}

func appendSentRequests(b []byte, u *user) []byte {
	b = appendNumber(b, u.number)
	return appendList(b, u.sentRequests, func(b []byte, sent sentRequests) []byte {
		b = appendID(b, sent.eventID)
		return appendNumber(b, sent.count)
	})
}

func appendDeleteAlls(b []byte, u *user) []byte {
	b = appendNumber(b, u.number)
	return appendList(b, u.deleteAlls, func(b []byte, d deleteAll) []byte {
		b = appendID(b, d.eventID)
		b = appendNumber(b, d.shards)
		return appendNumber(b, d.record)
	})
}

func appendSilence(b []byte, userNumber uint32, s silence) []byte {
	b = appendNumber(b, userNumber)
	b = appendID(b, s.eventID)
	return binary.AppendVarint(b, int64(s.until))
}

func (r *room) appendBinary(b []byte) []byte {
	b = appendID(b, r.id)
	b = appendID(b, r.creationID)
	b = binary.AppendVarint(b, int64(r.createdAt))
	b = appendID(b, r.nameEventID)
	b = wire.AppendString(b, string(r.kind))
	b = wire.AppendString(b, r.creator)
	b = wire.AppendString(b, r.name)
	b = wire.AppendBool(b, r.item != nil)
	if r.item != nil {
		b = wire.AppendString(b, r.item.ID)
		b = wire.AppendString(b, r.item.Title)
		b = wire.AppendString(b, r.item.Image)
	}
	b = wire.AppendBool(b, r.dataEventID != 0)
	if r.dataEventID != 0 {
		b = appendID(b, r.dataEventID)
		b = wire.AppendString(b, r.data)
	}
	b = appendID(b, r.newest.id)
	b = r.newest.appendValue(b)
	b = binary.AppendUvarint(b, uint64(r.highestID-r.newest.id))
	return r.appendUserMaps(b)
}

func (r *room) appendUserMaps(b []byte) []byte {
	b = appendUserMap(b, r.membership, appendToggle)
	b = appendUserMap(b, r.posts, func(b []byte, posts idRange) []byte {
		b = appendID(b, posts.first)
		return binary.AppendUvarint(b, uint64(posts.last-posts.first))
	})
	b = appendUserMap(b, r.reads, func(b []byte, read readState) []byte {
		b = appendID(b, read.position)
		return appendID(b, read.allReadUpTo)
	})
	b = appendUserMap(b, r.late, func(b []byte, late []ID) []byte {
		return appendList(b, late, appendID)
	})
	b = appendUserMap(b, r.requests, func(b []byte, request chatRequest) []byte {
		b = appendNumber(b, request.sender)
		b = appendID(b, request.requestedAt)
		return appendID(b, request.acceptedAt)
	})
	return appendUserMap(b, r.settings, func(b []byte, s memberSettings) []byte {
		b = binary.AppendUvarint(b, s.bits())
		return appendID(b, s.eventID)
	})
}

func appendUserMap[V any](b []byte, m userMap[V], appendValue func([]byte, V) []byte) []byte {
	b = appendNumber(b, len(m))
	for _, e := range m {
		b = appendNumber(b, e.number)
		b = appendValue(b, e.value)
	}
	return b
}

func appendID(b []byte, id ID) []byte { return binary.LittleEndian.AppendUint64(b, uint64(id)) }

func appendToggle(b []byte, t toggle) []byte {
	b = wire.AppendBool(b, t.on)
	return appendID(b, t.eventID)
}

func appendNumber[T int | uint32](b []byte, n T) []byte {
	return binary.AppendUvarint(b, uint64(n))
}

// appendList appends the length of a list and its items.
func appendList[T any](b []byte, list []T, appendItem func([]byte, T) []byte) []byte {
	b = appendNumber(b, len(list))
	for _, item := range list {
		b = appendItem(b, item)
	}
	return b
}

// appendMap appends the size of a map and its entries, sorted by key.
func appendMap[K cmp.Ordered, V any](
	b []byte, m map[K]V, appendEntry func([]byte, K, V) []byte,
) []byte {
	b = appendNumber(b, len(m))
	for _, k := range slices.Sorted(maps.Keys(m)) {
		b = appendEntry(b, k, m[k])
	}
	return b
}
