package node

import (
	"context"
	"math"
	"sync"
	"time"

	"dongne/auth/realm"
	"dongne/internal/sharedlog"
	"dongne/internal/wait"
)

// feed is what those who follow the revocations share: one proof each second, however many they are, that nothing is
// missing here.
type feed struct {
	mu          sync.Mutex
	confirmedAt time.Time     // when the newest proof was asked for; guarded by mu
	alive       chan struct{} // closed at the next; guarded by mu
	more        chan struct{} // closed at the next revocation; guarded by mu
	seq         uint64        // of the newest revocation; guarded by mu

	audited      chan struct{}       // closed at the next audit event; guarded by mu
	auditedUntil realm.AuditPosition // guarded by mu
}

func newFeed() feed {
	return feed{alive: make(chan struct{}), more: make(chan struct{}), audited: make(chan struct{})}
}

// wakeSubscribers wakes the followers if a slot added revocations or audit events, or if a snapshot was
// restored (b is nil). It runs on the log's goroutine, so it reads the state without the lock.
// It also makes the logout sender check its queues.
func (n *Node) wakeSubscribers(b *sharedlog.Batch) {
	wait.Wake(n.logouts.wake)
	_, seq, _ := n.state.Revocations(math.MaxUint64)
	n.feed.mu.Lock()
	defer n.feed.mu.Unlock()
	if b == nil || seq != n.feed.seq {
		close(n.feed.more)
		n.feed.seq, n.feed.more = seq, make(chan struct{})
	}
	if position := n.state.AuditPosition(); position != n.feed.auditedUntil {
		close(n.feed.audited)
		n.feed.auditedUntil, n.feed.audited = position, make(chan struct{})
	}
}

// confirmComplete makes sure that memory holds what was acknowledged anywhere, and wakes those who follow.
func (n *Node) confirmComplete(ctx context.Context) {
	start := n.config.Now()
	if err := n.CatchUp(ctx); err != nil {
		return // they learn it by the silence
	}
	n.feed.mu.Lock()
	defer n.feed.mu.Unlock()
	n.feed.confirmedAt = start
	close(n.feed.alive)
	n.feed.alive = make(chan struct{})
}

// RevocationDelta is what whoever knows the revocations up to some sequence number has to learn.
type RevocationDelta struct {
	Items []realm.Revocation // in order; not to be changed
	Seq   uint64             // of the newest ever: the next question is after it
	Reset bool               // what was known is of no use any more: Items are all that there are
	// Complete: no revocation that was acknowledged anywhere, up to a second and a half ago, is missing.
	Complete bool
	More     <-chan struct{} // closes when there are more
	Alive    <-chan struct{} // closes when it was made sure again that nothing is missing
}

// RevocationsAfter returns the revocations after a sequence number.
func (n *Node) RevocationsAfter(after uint64) (delta RevocationDelta) {
	n.feed.mu.Lock()
	age := n.config.Now().Sub(n.feed.confirmedAt)
	delta.Complete = !n.store.Shared() || 0 <= age && age <= maxConfirmationAge
	delta.Alive, delta.More = n.feed.alive, n.feed.more // before the read, so that nothing is missed
	n.feed.mu.Unlock()
	n.Read(func(s *realm.State) { delta.Items, delta.Seq, delta.Reset = s.Revocations(after) })
	return delta
}

// StatusDelta has the changes of account status after a position in the audit trail.
type StatusDelta struct {
	Events   []realm.Event       // see realm.State.StatusEvents
	Position realm.AuditPosition // the end of the audit trail
	Reset    bool                // the position was unknown, so changes may have been missed
	More     <-chan struct{}     // closes when there may be more
	Alive    <-chan struct{}     // as in News
}

// StatusDelta returns the changes of account status after a position.
func (n *Node) StatusChangesAfter(after realm.AuditPosition) (delta StatusDelta) {
	n.feed.mu.Lock()
	delta.Alive, delta.More = n.feed.alive, n.feed.audited // before the read, so that nothing is missed
	n.feed.mu.Unlock()
	n.Read(func(s *realm.State) {
		events, known := s.StatusEvents(after)
		delta.Events, delta.Position, delta.Reset = events, s.AuditPosition(), !known
	})
	return delta
}
