package node

import (
	"context"
	"math"
	"sync"
	"time"

	"dongne/auth/realm"
	"dongne/internal/sharedlog"
)

// feed is what those who follow the revocations share: one proof each second, however many they are, that nothing is
// missing here.
type feed struct {
	mu     sync.Mutex
	proven time.Time     // when the newest proof was asked for; guarded by mu
	alive  chan struct{} // closed at the next; guarded by mu
	more   chan struct{} // closed at the next revocation; guarded by mu
	seq    uint64        // of the newest revocation; guarded by mu
}

// announceRevocations wakes the feed's followers if a slot added revocations, or if a snapshot was
// restored (b is nil). It runs on the log's goroutine, so it reads the state without the lock.
func (n *Node) announceRevocations(b *sharedlog.Batch) {
	_, seq, _ := n.state.Revocations(math.MaxUint64)
	n.feed.mu.Lock()
	defer n.feed.mu.Unlock()
	if b == nil || seq != n.feed.seq {
		close(n.feed.more)
		n.feed.seq, n.feed.more = seq, make(chan struct{})
	}
}

// prove makes sure that memory holds what was acknowledged anywhere, and wakes those who follow.
func (n *Node) prove(ctx context.Context) {
	asked := n.config.Now()
	if err := n.Fresh(ctx); err != nil {
		return // they learn it by the silence
	}
	n.feed.mu.Lock()
	defer n.feed.mu.Unlock()
	n.feed.proven = asked
	close(n.feed.alive)
	n.feed.alive = make(chan struct{})
}

// News is what whoever knows the revocations up to some sequence number has to learn.
type News struct {
	Items []realm.Revocation // in order; not to be changed
	Seq   uint64             // of the newest ever: the next question is after it
	Reset bool               // what was known is of no use any more: Items are all that there are
	// Complete: no revocation that was acknowledged anywhere, up to a second and a half ago, is missing.
	Complete bool
	More     <-chan struct{} // closes when there are more
	Alive    <-chan struct{} // closes when it was made sure again that nothing is missing
}

// News returns the revocations after a sequence number.
func (n *Node) News(after uint64) (news News) {
	n.feed.mu.Lock()
	age := n.config.Now().Sub(n.feed.proven)
	news.Complete = !n.store.Shared() || 0 <= age && age <= provenMax
	news.Alive, news.More = n.feed.alive, n.feed.more // before the read, so that nothing is missed
	n.feed.mu.Unlock()
	n.Read(func(s *realm.State) { news.Items, news.Seq, news.Reset = s.Revocations(after) })
	return news
}
