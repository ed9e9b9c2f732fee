package node

import (
	"cmp"
	"errors"
	"math/rand/v2"

	"dongne/full/chat/room"
	"dongne/full/internal/sse"
)

// A resumePoint describes what a new stream must be sent before its live updates.
type resumePoint struct {
	cursor                         // the client's position
	fresh        bool              // the client did not send a position
	missed       []uint32          // numbers of the records to replay
	reset        *room.ResetUpdate // why the missed records cannot be replayed, or nil
	nodePosition string            // the node's position when the stream was subscribed
}

// checkCursor returns the reason why a client cannot resume from a cursor, or nil. Call it inside
// n.guard.
func (n *Node) checkCursor(at cursor) *room.ResetUpdate {
	switch {
	case n.journal.contradicts(at):
		return &room.ResetUpdate{
			Code:   "history-diverged",
			Reason: "this node was restored from a backup, and its history differs from the client's",
		}
	case !n.canCatchUp(at.seen):
		return &room.ResetUpdate{
			Code:   "history-unknown",
			Reason: "the position belongs to a history that this node does not have",
		}
	case !n.journal.have.Covers(at.seen):
		return &room.ResetUpdate{
			Code:   "node-behind",
			Reason: "this node has not yet received all events that the client saw on another node",
		}
	case n.journal.countAfter(at.seen) > maxBacklogScan:
		return &room.ResetUpdate{
			Code:   "position-too-old",
			Reason: "too many events have been stored since the client's position",
		}
	}
	return nil
}

// buildPreamble returns the first data of a stream: the reconnection delay, the missed updates or a
// reset event, the users who are online, and the stream's position. It fails if the history
// cannot be read.
func (n *Node) buildPreamble(user string, from resumePoint, isEventSource bool) ([][]byte, error) {
	resuming := !from.fresh && from.reset == nil
	head := sse.AppendRetry(nil, minRetryDelay+rand.N(retryJitter))
	if resuming {
		// Repeat the client's position. According to the HTML standard, an EventSource forgets its
		// last event ID if the first event on a new connection has no ID, and presence events have
		// none. See
		// https://html.spec.whatwg.org/multipage/server-sent-events.html#event-stream-interpretation.
		head = sse.AppendID(head, cmp.Or(from.String(), emptyCursor))
	}
	missed, err := n.replay(user, from)
	if err != nil {
		return nil, err
	}
	var tail []byte
	if from.reset != nil {
		tail = sse.Append(tail, "", "reset", encodeJSON(from.reset))
	}
	n.mu.RLock()
	defer n.mu.RUnlock()
	for _, other := range n.state.PresencePeers(user, maxPresencePeers) {
		if n.presence.isOnline(other) {
			tail = appendPresence(tail, other, true)
		}
	}
	// A resumed stream also moves past other users' records, even if it stays open only briefly.
	if isEventSource { // other clients may take an unknown event for a message
		tail = sse.AppendReady(tail, from.nodePosition)
	} else if !resuming || from.nodePosition != cmp.Or(from.String(), emptyCursor) {
		tail = sse.AppendID(tail, from.nodePosition)
	}
	return [][]byte{head, missed, tail}, nil
}

// replay returns the encoded updates for the records that a client missed. The updates reflect the
// current state, so they never contain the text of a deleted message. The result may be shared with
// other streams and must not be modified.
func (n *Node) replay(user string, from resumePoint) ([]byte, error) {
	if len(from.missed) == 0 {
		return nil, nil
	}
	var at position
	err := n.view(func() error {
		at = n.journal.positionAt(from.seen)
		return nil
	})
	if err != nil {
		return nil, err
	}
	buffer := n.journal.cache.buffers.Get().(*[]byte)
	defer n.journal.cache.buffers.Put(buffer)
	b := (*buffer)[:0]
	var id []byte
	for _, number := range from.missed {
		e, err := n.cachedEvent(number)
		if errors.Is(err, room.ErrCorrupt) {
			continue // a corrupt entry has no effect, and n.corruptEntries already counts it
		}
		if err != nil {
			return nil, err
		}
		err = n.view(func() error {
			r := n.journal.record(number)
			at.set(n.journal.origins[r.origin].origin, uint64(r.seq), r.checksum)
			id = at.appendText(id[:0])
			b = n.appendReplay(b, user, number, e, string(id))
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	*buffer = b
	return n.journal.cache.intern(b), nil
}

// appendReplay appends the updates that a user receives for one missed event. number is the event's
// record number, and id is the position after it. Call it inside n.view.
func (n *Node) appendReplay(b []byte, user string, number uint32, e *room.Event, id string) []byte {
	updates := n.state.Replay(user, e)
	for i := range updates {
		u := &updates[i]
		data, err := n.encodeReplayData(number, u)
		if err != nil {
			n.logStreamError(err)
			continue
		}
		b = sse.Append(b, idIfLast(updates, i, id), sseEventName(u), data)
	}
	return b
}
