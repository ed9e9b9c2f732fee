package room

import (
	"container/heap"
	"math"
	"time"
)

// RecentMessages scans up to limit messages across all of a user's rooms, newest first, and returns
// the ones that the user can see and that are not deleted. It scans only IDs less than beforeID, or
// all messages if beforeID is 0. To continue, call it again and pass the result next as beforeID.
// When no messages remain, next is 0.
func (s *State) RecentMessages(
	name string, beforeID ID, limit int, now time.Time,
) (refs []MessageRef, next ID) {
	u := s.users[name]
	if u == nil {
		return nil, 0
	}
	if beforeID == 0 {
		beforeID = math.MaxUint64
	}
	var cursors cursorHeap
	for _, r := range u.rooms {
		if r.kind == "" || s.isUnlistedRequest(r, u, now) {
			continue
		}
		c := roomCursor{room: r}
		s.fillCursor(&c, beforeID)
		if len(c.loaded) > 0 {
			cursors = append(cursors, c)
		}
	}
	heap.Init(&cursors)
	for range limit {
		if len(cursors) == 0 {
			return refs, 0
		}
		newest := &cursors[0]
		m := newest.message()
		if s.canSee(u, newest.room, m) && !s.isDeleted(newest.room, m) {
			refs = append(refs, s.messageRef(newest.room, m))
		}
		next = m.id
		newest.loaded = newest.loaded[1:]
		if len(newest.loaded) == 0 {
			s.fillCursor(newest, m.id)
		}
		if len(newest.loaded) == 0 {
			heap.Pop(&cursors)
		} else {
			heap.Fix(&cursors, 0)
		}
	}
	if len(cursors) == 0 {
		return refs, 0
	}
	return refs, next
}

// A roomCursor points to the next message in a backward scan of a room.
type roomCursor struct {
	room      *room
	loaded    []messageInfo // the next messages, newest first
	batchSize int           // how many messages were requested last time
}

func (c roomCursor) message() messageInfo { return c.loaded[0] }

// maxCursorBatch limits the messages that a roomCursor loads at a time.
const maxCursorBatch = 64

// fillCursor loads the room's next messages whose IDs are less than the given ID. The first call
// loads one message, because most rooms contribute few messages to a page. Each later call loads
// four times as many, up to maxCursorBatch.
func (s *State) fillCursor(c *roomCursor, before ID) {
	c.batchSize = min(max(1, 4*c.batchSize), maxCursorBatch)
	c.loaded = make([]messageInfo, 0, c.batchSize)
	for m := range s.messagesBefore(c.room, before) {
		c.loaded = append(c.loaded, m)
		if len(c.loaded) == c.batchSize {
			return
		}
	}
}

// A cursorHeap implements heap.Interface, with the cursor of the newest message on top.
type cursorHeap []roomCursor

func (h cursorHeap) Len() int           { return len(h) }
func (h cursorHeap) Less(i, j int) bool { return h[i].message().id > h[j].message().id }
func (h cursorHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *cursorHeap) Push(x any)        { *h = append(*h, x.(roomCursor)) }
func (h *cursorHeap) Pop() any {
	last := len(*h) - 1
	c := (*h)[last]
	*h = (*h)[:last]
	return c
}
