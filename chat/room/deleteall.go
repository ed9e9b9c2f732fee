package room

import (
	"maps"
	"slices"
)

// A DeletedAll event deletes every message by one user that has a smaller ID than the event,
// including messages that arrive later. IDs from different shards are not reliably ordered, so with
// a shared store each shard gets its own event, which covers only that shard's rooms. The event does not
// change the message index. Instead, State.isDeleted compares a message with its author's events.

// A deleteAll is the part of a DeletedAll event that stays in memory.
type deleteAll struct {
	at     ID
	shards int // the number of shards, or 0 if the event covers all rooms
	record uint32
}

func newDeleteAll(e *Event, record uint32) deleteAll {
	return deleteAll{at: e.ID, shards: max(0, e.Shards), record: record}
}

// coversShardOf reports whether d applies to the shard that id belongs to.
func (d deleteAll) coversShardOf(id ID) bool {
	return d.shards == 0 || id.Shard(d.shards) == d.at.Shard(d.shards)
}

// deletedBefore returns the ID below which DeletedAll events have deleted the user's messages in a
// room, or 0 if there are no such events.
func (u *user) deletedBefore(roomID ID) ID {
	var end ID
	for _, d := range u.deleteAlls {
		if d.coversShardOf(roomID) {
			end = max(end, d.at)
		}
	}
	return end
}

// maxDeletedUpdates is the most deletions that are sent to streams individually. If an event
// deletes more messages, the streams get a reset instead.
const maxDeletedUpdates = 100

func (s *State) applyDeletedAll(record uint32, e *Event) []Update {
	author := s.ensureUser(e.Target)
	d := newDeleteAll(e, record)
	var updates []Update
	affected := make(map[string]struct{})
	for _, r := range s.roomsByNumber {
		// Beyond maxDeletedUpdates, it only matters whether a room is affected at all.
		deleted := s.previewDeletions(r, author, d, max(1, maxDeletedUpdates+1-len(updates)))
		if len(deleted) == 0 {
			continue
		}
		updates = append(updates, deleted...)
		for number, member := range r.membership.all() {
			if member.on {
				affected[s.userNames[number]] = struct{}{}
			}
		}
	}
	s.storeDeleteAll(author, d)
	if len(updates) <= maxDeletedUpdates {
		return updates
	}
	var resets []Update
	for _, name := range slices.Sorted(maps.Keys(affected)) {
		resets = append(resets, resetUpdate(name))
	}
	return resets
}

// storeDeleteAll stores d as the user's latest deletion in its shard, unless the stored one is
// at least as recent.
func (s *State) storeDeleteAll(u *user, d deleteAll) {
	i := slices.IndexFunc(u.deleteAlls, func(other deleteAll) bool {
		return other.shards == d.shards && d.coversShardOf(other.at)
	})
	if i >= 0 {
		if d.at > u.deleteAlls[i].at {
			u.deleteAlls[i] = d
		}
		return
	}
	if u.deleteAlls == nil {
		s.usersWithDeleteAll = append(s.usersWithDeleteAll, u)
	}
	u.deleteAlls = append(u.deleteAlls, d)
}

// previewDeletions returns updates for up to limit messages in one room that d is about to delete.
func (s *State) previewDeletions(r *room, author *user, d deleteAll, limit int) []Update {
	if !d.coversShardOf(r.id) {
		return nil
	}
	var updates []Update
	for m := range s.messagesBy(r, author, author.deletedBefore(r.id), d.at) {
		if m.isDuplicate() || s.isDeleted(r, m) {
			continue
		}
		updates = append(updates, s.deletedUpdate(r, m))
		if len(updates) == limit {
			break
		}
	}
	return updates
}

// replayDeletedAll returns an update for each message that the event deleted in the user's rooms,
// or a reset if there are too many.
func (s *State) replayDeletedAll(name string, e *Event) []Update {
	author := s.users[e.Target]
	if author == nil {
		return nil
	}
	d := newDeleteAll(e, 0)
	var updates []Update
	for _, roomID := range s.RoomIDs(name) {
		if !d.coversShardOf(roomID) {
			continue
		}
		r := s.rooms[roomID]
		for m := range s.messagesBy(r, author, 0, d.at) {
			if m.isDuplicate() {
				continue
			}
			updates = append(updates, s.deletedUpdate(r, m))
			if len(updates) > maxDeletedUpdates {
				return []Update{resetUpdate(name)}
			}
		}
	}
	return updates
}

// A ResetUpdate instructs a client to refetch its rooms and messages.
type ResetUpdate struct {
	Reason string `json:"reason"`
}

func resetUpdate(name string) Update {
	data := ResetUpdate{Reason: "all of a user's messages were deleted"}
	return Update{Name: "reset", OnlyUser: name, Data: data}
}

// DeletedAllIn reports whether any of the records is a DeletedAll event for a user who has posted
// in the room. The records must be sorted, and the room must exist.
func (s *State) DeletedAllIn(roomID ID, records []uint32) bool {
	inRecords := func(d deleteAll) bool {
		_, found := slices.BinarySearch(records, d.record)
		return found
	}
	for _, u := range s.usersWithDeleteAll {
		if slices.ContainsFunc(u.deleteAlls, inRecords) && s.rooms[roomID].posts.has(u.number) {
			return true
		}
	}
	return false
}
