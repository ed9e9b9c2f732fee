package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"dongne/full/chat/room"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wait"
)

const (
	readFlushInterval = 200 * time.Millisecond
	maxReadsPerEvent  = 256
	maxQueuedReads    = 100_000
)

// A readQueue collects read positions for a short time, so that scrolling through a room writes one
// log entry instead of a hundred.
type readQueue struct {
	wake chan struct{} // receives a signal when a position is queued

	mu       sync.Mutex
	furthest map[room.ReadPosition]queuedRead // the key has only User and Room set
}

// A queuedRead is a user's furthest read position in a room, together with the node's state at the
// time when the position was queued.
type queuedRead struct {
	message      room.ID
	lateArrivals int    // see room.State.LateArrivals
	position     string // the node's stream position
}

// MarkRead records that a user has read a room up to a message. The position is written in the
// background, so a nil error means that it is valid, not that it is durable. MarkRead also fails if
// too many positions are queued.
func (n *Node) MarkRead(p room.ReadPosition) error {
	return n.view(func() error {
		advances, err := n.state.CheckRead(p)
		if err != nil || !advances {
			return err
		}
		return n.queueRead(p)
	})
}

// queueRead adds a position to the queue, and fails if the queue is full. The caller must hold n.mu
// for reading.
func (n *Node) queueRead(p room.ReadPosition) error {
	n.reads.mu.Lock()
	defer n.reads.mu.Unlock()
	if n.reads.furthest == nil {
		n.reads.furthest = make(map[room.ReadPosition]queuedRead)
	}
	key := room.ReadPosition{User: p.User, Room: p.Room}
	queued, ok := n.reads.furthest[key]
	if !ok && len(n.reads.furthest) >= maxQueuedReads {
		return notApplied(sharedlog.ErrBusy)
	}
	n.reads.furthest[key] = queuedRead{
		message:      max(queued.message, p.Message),
		lateArrivals: n.state.LateArrivals(p.Room),
		position:     n.position.text,
	}
	wait.Wake(n.reads.wake)
	return nil
}

// flushReads writes the queued positions to the log.
func (n *Node) flushReads(ctx context.Context) {
	n.reads.mu.Lock()
	queued := n.reads.furthest
	n.reads.furthest = nil
	n.reads.mu.Unlock()
	var writes sync.WaitGroup
	for key, positions := range n.groupReads(queued) {
		writes.Go(func() {
			for chunk := range slices.Chunk(positions, maxReadsPerEvent) {
				n.writeReads(ctx, room.Event{Kind: room.Read, Reads: chunk, Seen: key.seen})
			}
		})
	}
	writes.Wait()
}

// A readGroup identifies the read positions that can be stored in the same event.
type readGroup struct {
	shard int
	seen  string // the vector of the entries that the readers could have seen
}

// groupReads groups queued positions by shard and version vector.
//
// Most positions use the node's current vector, so they can share an event. The exception is a room
// in which a delayed message has arrived since the position was queued. That message can have an ID
// below the position, although the user has not read it. To keep it unread, the position uses the
// vector from the time when it was queued.
func (n *Node) groupReads(queued map[room.ReadPosition]queuedRead) map[readGroup][]room.ReadPosition {
	n.mu.RLock()
	defer n.mu.RUnlock()
	current := n.log.seenVector()
	shards := max(1, n.log.shardCount())
	groups := make(map[readGroup][]room.ReadPosition)
	for p, read := range queued {
		key := readGroup{shard: p.Room.Shard(shards), seen: current}
		if current != "" && n.state.LateArrivals(p.Room) != read.lateArrivals {
			earlier, _ := parseCursor(read.position) // cannot fail, because this node formatted it
			key.seen = earlier.seen.String()
		}
		p.Message = read.message
		groups[key] = append(groups[key], p)
	}
	return groups
}

// writeReads writes a Read event. If the store is unavailable, it queues the positions again, which
// is safe because writing a position twice has no effect. It logs any other failure.
func (n *Node) writeReads(ctx context.Context, e room.Event) {
	_, err := n.Write(ctx, e, "")
	if errors.Is(err, ErrStoreUnavailable) {
		err = n.requeueReads(e.Reads)
	}
	if err != nil {
		n.config.Logger.Warn("cannot save read positions", "count", len(e.Reads), "err", err)
	}
}

// requeueReads adds positions to the queue again, and stops at the first one that does not fit.
func (n *Node) requeueReads(positions []room.ReadPosition) error {
	n.mu.RLock()
	defer n.mu.RUnlock()
	for _, p := range positions {
		if err := n.queueRead(p); err != nil {
			return err
		}
	}
	return nil
}
