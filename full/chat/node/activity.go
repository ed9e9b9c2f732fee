package node

import (
	"bytes"
	"context"
	"slices"

	"dongne/full/chat/room"
)

// activityBytesPerLock is how many bytes of old entries are indexed each time Node.mu is held.
const activityBytesPerLock = 128 << 10

// An activity index tells the scan for a backlog where it can stop. If the last event in a user's
// rooms is record 7, then only DeletedAll events can concern that user from record 8 on.
//
// The index covers all records from start on. Checkpoints do not store it, so it starts at the
// checkpoint's end, and grows backward when a client resumes from an older position.
type activity struct {
	start      uint32
	roomEnds   map[room.ID]uint32  // the record number after the room's last event
	userEnds   map[string]uint32   // the same for the user's blocks and changes of membership
	deleteAlls map[uint16][]uint32 // sorted record numbers of DeletedAll events, by origin
}

func newActivity(start int) *activity {
	return &activity{
		start:      uint32(start),
		roomEnds:   make(map[room.ID]uint32),
		userEnds:   make(map[string]uint32),
		deleteAlls: make(map[uint16][]uint32),
	}
}

// add indexes a record and its event. Records can be added in any order.
func (a *activity) add(r record, e *room.Event) {
	end := r.number + 1
	a.roomEnds[r.room] = max(a.roomEnds[r.room], end)
	for _, p := range e.Reads {
		a.roomEnds[p.Room] = max(a.roomEnds[p.Room], end)
	}
	if e.Target != "" {
		a.userEnds[e.By] = max(a.userEnds[e.By], end)
		a.userEnds[e.Target] = max(a.userEnds[e.Target], end)
	}
	if e.Kind == room.DeletedAll {
		i, _ := slices.BinarySearch(a.deleteAlls[r.origin], r.number)
		a.deleteAlls[r.origin] = slices.Insert(a.deleteAlls[r.origin], i, r.number)
	}
}

// deleteAllsFrom returns the numbers of the DeletedAll records in r's origin, from r on.
func (a *activity) deleteAllsFrom(r record) []uint32 {
	i, _ := slices.BinarySearch(a.deleteAlls[r.origin], r.number)
	return a.deleteAlls[r.origin][i:]
}

// quietFrom returns the record number from which a backlog needs only the DeletedAll events. The
// caller must hold n.mu.
func (n *Node) quietFrom(b *backlog) uint32 {
	end := max(n.activity.start, n.activity.userEnds[b.user])
	if b.onlyRoom != 0 {
		return max(end, n.activity.roomEnds[b.onlyRoom])
	}
	for _, id := range n.state.RoomIDs(b.user) {
		end = max(end, n.activity.roomEnds[id])
	}
	return end
}

// extendActivity indexes the records back to the given number, in short steps that concurrent
// callers share. It fails if ctx is done or the history is damaged. The caller must not hold n.mu.
func (n *Node) extendActivity(ctx context.Context, start uint32) (err error) {
	a := n.activity
	for done := false; !done && err == nil; {
		if err := n.scans.acquire(ctx); err != nil {
			return err
		}
		n.mu.Lock()
		err = n.guard(func() error {
			for size := uint32(0); a.start > start && size < activityBytesPerLock; a.start-- {
				r := n.journal.record(a.start - 1)
				size += r.commandBytes
				var e room.Event
				// The record of a message has all that the index needs.
				if data := n.journal.event(r); bytes.Index(data, postedKindJSON) != eventJSONOffset {
					e, _ = room.DecodeEvent(data) // a corrupt entry concerns no user
				}
				a.add(r, &e)
			}
			done = a.start <= start
			return ctx.Err()
		})
		n.mu.Unlock()
		n.scans.release()
	}
	return err
}
