package room

import (
	"maps"
	"slices"
)

// A DeletedAll event deletes all of one user's messages whose IDs are smaller than the event's ID,
// including messages that arrive later. IDs from different shards are not reliably ordered, so with
// a shared store each shard gets its own event, which covers only that shard's rooms. The event
// does not change the message index. Instead, State.isDeleted compares a message's ID with the
// DeletedAll events for its author.

// A deleteAll is the part of a DeletedAll event that stays in memory.
type deleteAll struct {
	eventID ID
	shards  int    // the number of shards, or 0 if the event covers all rooms
	record  uint32 // the record number of the event
}

func newDeleteAll(e *Event, record uint32) deleteAll {
	return deleteAll{eventID: e.ID, shards: max(0, e.Shards), record: record}
}

// coversShardOf reports whether d applies to the shard that id belongs to.
func (d deleteAll) coversShardOf(id ID) bool {
	return d.shards == 0 || id.Shard(d.shards) == d.eventID.Shard(d.shards)
}

// deletedBefore returns the ID below which DeletedAll events have deleted the user's messages in a
// room, or 0 if there are no such events.
func (u *user) deletedBefore(roomID ID) ID {
	var end ID
	for _, d := range u.deleteAlls {
		if d.coversShardOf(roomID) {
			end = max(end, d.eventID)
		}
	}
	return end
}

// These constants limit the work of notifying streams of a DeletedAll event. Streams normally get
// one update for each deleted message. They get a single reset instead if more than
// maxDeletedUpdates messages were deleted, or if finding them requires scanning more than
// maxDeletionsScanned messages.
const (
	maxDeletedUpdates   = 100
	maxDeletionsScanned = 50_000
)

// applyDeletedAll applies a DeletedAll event. It collects the updates before it stores the
// deletion, so that it can skip the messages that were already deleted.
func (s *State) applyDeletedAll(record uint32, e *Event) []Update {
	author := s.ensureUser(e.Target)
	d := newDeleteAll(e, record)
	var ranges []roomRange
	for _, r := range s.roomsByNumber {
		ranges = d.appendRange(ranges, r, author, author.deletedBefore(r.id))
	}
	updates, ok := s.deletedUpdates(ranges, author, s.isDeleted)
	s.storeDeleteAll(author, d)
	if ok {
		return updates
	}
	// There are too many deleted messages to list, so reset the members of the affected rooms.
	affected := make(map[string]struct{})
	for _, part := range ranges {
		for number, member := range part.room.membership.all() {
			if member.on {
				affected[s.userNames[number]] = struct{}{}
			}
		}
	}
	var resets []Update
	for _, name := range slices.Sorted(maps.Keys(affected)) {
		resets = append(resets, resetUpdate(name))
	}
	return resets
}

// storeDeleteAll stores d as the user's latest deletion in d's shard. If that shard already has a
// deletion that is at least as recent, it does nothing.
func (s *State) storeDeleteAll(u *user, d deleteAll) {
	i := slices.IndexFunc(u.deleteAlls, func(other deleteAll) bool {
		return other.shards == d.shards && d.coversShardOf(other.eventID)
	})
	if i >= 0 {
		if d.eventID > u.deleteAlls[i].eventID {
			u.deleteAlls[i] = d
		}
		return
	}
	if u.deleteAlls == nil {
		s.usersWithDeleteAll = append(s.usersWithDeleteAll, u)
	}
	u.deleteAlls = append(u.deleteAlls, d)
}

// A roomRange selects the messages of one room whose IDs are in a range.
type roomRange struct {
	room *room
	idRange
}

// appendRange appends the range of IDs in which the deletion d can affect the author's messages in
// a room. The range starts no earlier than minID. If the range is empty, nothing is appended.
func (d deleteAll) appendRange(ranges []roomRange, r *room, author *user, minID ID) []roomRange {
	posts := r.posts.get(author.number)
	ids := idRange{first: max(posts.first, minID), last: min(posts.last, idBefore(d.eventID))}
	if posts.last == 0 || ids.first > ids.last || !d.coversShardOf(r.id) {
		return ranges
	}
	return append(ranges, roomRange{r, ids})
}

// deletedUpdates returns a "deleted" update for each of the author's messages in the ranges. It
// leaves out duplicates, and messages for which the skip function returns true. ok is false if
// there are too many messages to scan or to list, in which case the streams need a reset instead.
func (s *State) deletedUpdates(
	ranges []roomRange, author *user, skip func(*room, messageInfo) bool,
) (updates []Update, ok bool) {
	scanned := 0
	for _, part := range ranges {
		for m := range s.messagesAfter(part.room, idBefore(part.first)) {
			if m.id > part.last {
				break
			}
			if m.author == author.number && !m.isDuplicate() && !skip(part.room, m) {
				updates = append(updates, s.deletedUpdate(part.room, m))
			}
			scanned++
			if len(updates) > maxDeletedUpdates || scanned > maxDeletionsScanned {
				return nil, false
			}
		}
	}
	return updates, true
}

// replayDeletedAll returns an update for each message that the event deleted in the user's rooms,
// or a reset if there are too many.
func (s *State) replayDeletedAll(name string, e *Event) []Update {
	author := s.users[e.Target]
	if author == nil {
		return nil
	}
	d := newDeleteAll(e, 0)
	var ranges []roomRange
	for _, roomID := range s.RoomIDs(name) {
		ranges = d.appendRange(ranges, s.rooms[roomID], author, 0)
	}
	skipNone := func(*room, messageInfo) bool { return false }
	updates, ok := s.deletedUpdates(ranges, author, skipNone)
	if !ok {
		return []Update{resetUpdate(name)}
	}
	return updates
}

// A ResetUpdate instructs a client to refetch its rooms and messages.
type ResetUpdate struct {
	// Identifies the cause; openapi.yaml lists the values, which must not change.
	Code   string `json:"code"`
	Reason string `json:"reason"` // describes the cause to a person
}

func resetUpdate(name string) Update {
	data := ResetUpdate{Code: "messages-deleted", Reason: "all of a user's messages were deleted"}
	return Update{Name: "reset", OnlyUser: name, Data: data}
}

// DeletedAllIn reports whether any of the given record numbers belongs to a DeletedAll event for a
// user who has posted in the room. The record numbers must be sorted, and the room must exist.
func (s *State) DeletedAllIn(roomID ID, records []uint32) bool {
	inRecords := func(d deleteAll) bool {
		_, found := slices.BinarySearch(records, d.record)
		return found
	}
	for author := range s.rooms[roomID].posts.all() {
		if slices.ContainsFunc(s.usersByNumber[author].deleteAlls, inRecords) {
			return true
		}
	}
	return false
}
