package node

import (
	"context"
	"math"
	"sync"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wait"
)

// A feed wakes the subscribers that wait for revocations and audit events. Once per second, it also
// sends them a confirmation, which means that the node has caught up with the log and has missed no
// revocation.
type feed struct {
	mu               sync.Mutex
	confirmedAt      time.Time     // when the latest confirmation started; guarded by mu
	nextConfirmation chan struct{} // closed at the next confirmation; guarded by mu
	nextRevocation   chan struct{} // closed at the next revocation; guarded by mu
	seq              uint64        // sequence number of the newest revocation; guarded by mu

	nextAuditEvent chan struct{}       // closed at the next audit event; guarded by mu
	auditPosition  realm.AuditPosition // the position after the newest audit event; guarded by mu
}

func newFeed() feed {
	return feed{
		nextConfirmation: make(chan struct{}),
		nextRevocation:   make(chan struct{}),
		nextAuditEvent:   make(chan struct{}),
	}
}

// wakeSubscribers is called whenever the state has changed. The batch holds the commands that were
// applied, or is nil if a snapshot was restored. wakeSubscribers wakes the subscribers if there may
// be new revocations or audit events, and makes the logout sender check its queues. It runs on the
// log's goroutine, so it can read the state without calling Read.
func (n *Node) wakeSubscribers(batch *sharedlog.Batch) {
	wait.Wake(n.logouts.wake)
	_, seq, _ := n.state.Revocations(math.MaxUint64) // only the newest sequence number is needed
	n.feed.mu.Lock()
	defer n.feed.mu.Unlock()
	if batch == nil || seq != n.feed.seq {
		close(n.feed.nextRevocation)
		n.feed.seq, n.feed.nextRevocation = seq, make(chan struct{})
	}
	if position := n.state.AuditPosition(); position != n.feed.auditPosition {
		close(n.feed.nextAuditEvent)
		n.feed.auditPosition, n.feed.nextAuditEvent = position, make(chan struct{})
	}
}

// confirmComplete catches up with the writes of all processes, and then signals to the subscribers
// that no revocation is missing.
func (n *Node) confirmComplete(ctx context.Context) {
	start := n.config.Now()
	if err := n.CatchUp(ctx); err != nil {
		return // subscribers notice that the confirmation is missing
	}
	n.feed.mu.Lock()
	defer n.feed.mu.Unlock()
	n.feed.confirmedAt = start
	close(n.feed.nextConfirmation)
	n.feed.nextConfirmation = make(chan struct{})
}

// A RevocationDelta lists the revocations after a sequence number.
type RevocationDelta struct {
	Items []realm.Revocation // in order; do not modify
	Seq   uint64             // the newest sequence number, to pass to the next call
	Reset bool               // if true, Items is the full list, and replaces the caller's copy
	// Complete is true if the list has every revocation that any process acknowledged more than 1.5
	// seconds ago.
	Complete bool
	More     <-chan struct{} // closed at the next revocation
	Alive    <-chan struct{} // closed at the next confirmation that the list is complete
}

// RevocationsAfter returns the revocations after a sequence number.
func (n *Node) RevocationsAfter(after uint64) (delta RevocationDelta) {
	n.feed.mu.Lock()
	age := n.config.Now().Sub(n.feed.confirmedAt)
	delta.Complete = !n.store.Shared() || 0 <= age && age <= maxConfirmationAge
	// Get the channels before reading the state, so that no change in between is missed.
	delta.Alive, delta.More = n.feed.nextConfirmation, n.feed.nextRevocation
	n.feed.mu.Unlock()
	n.Read(func(s *realm.State) { delta.Items, delta.Seq, delta.Reset = s.Revocations(after) })
	return delta
}

// A StatusDelta lists the changes of account status after a position in the audit log.
type StatusDelta struct {
	Events   []realm.Event       // see realm.State.StatusEvents
	Position realm.AuditPosition // the end of the audit trail
	Reset    bool                // the position was unknown, so changes may have been missed
	More     <-chan struct{}     // closed when there may be more changes
	Alive    <-chan struct{}     // closed at the next confirmation that the node has caught up
}

// StatusChangesAfter returns the changes of account status after a position.
func (n *Node) StatusChangesAfter(after realm.AuditPosition) (delta StatusDelta) {
	n.feed.mu.Lock()
	// Get the channels before reading the state, so that no change in between is missed.
	delta.Alive, delta.More = n.feed.nextConfirmation, n.feed.nextAuditEvent
	n.feed.mu.Unlock()
	n.Read(func(s *realm.State) {
		events, known := s.StatusEvents(after)
		delta.Events, delta.Position, delta.Reset = events, s.AuditPosition(), !known
	})
	return delta
}
