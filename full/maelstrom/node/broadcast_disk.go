package node

import (
	"fmt"
	"slices"
	"time"

	"dongne/full/internal/gossip"
)

// A writeQueue holds the entries that gossip has accepted until they are on disk. Each entry is one
// record.
type writeQueue struct {
	hasDisk bool
	pending []pendingWrite // oldest first
	started int            // how many of the pending entries the driver is already writing
}

// A pendingWrite is an entry, and the reply to send once it is on disk.
type pendingWrite struct {
	entry   gossip.Entry
	request Request // zero for an entry from a peer
	reply   Body
}

// persist queues entries for the disk. Without a disk, they count as persisted immediately.
func (b *broadcast) persist(now time.Duration, r Request, reply Body, entries ...gossip.Entry) {
	for _, e := range entries {
		b.writes.pending = append(b.writes.pending, pendingWrite{e, r, reply})
	}
	if !b.writes.hasDisk {
		b.Persisted(now, len(entries))
	}
}

// WriteFailed implements DiskWriter. As in the chat service, the node rejects the requests whose
// entries were not written, and keeps running.
func (b *broadcast) WriteFailed() {
	for _, w := range b.writes.pending {
		b.Reply(w.request, ErrorBody(CodeUnavailable, "the disk is full"))
	}
	b.writes.remove(len(b.writes.pending))
	b.gossip.Discard()
}

// takeRecords returns the records of the entries that were queued since the last call.
func (q *writeQueue) takeRecords() [][]byte {
	var records [][]byte
	for _, w := range q.pending[q.started:] {
		records = append(records, w.entry.AppendBinary(nil))
	}
	q.started = len(q.pending)
	return records
}

func (q *writeQueue) oldest(count int) []pendingWrite { return q.pending[:count] }

// remove drops the oldest count entries.
func (q *writeQueue) remove(count int) {
	q.pending = slices.Delete(q.pending, 0, count)
	q.started -= min(count, q.started)
}

// restore delivers the entries that this node wrote before it was restarted, and returns their
// version vector. It fails if a record is damaged or out of order.
func (b *broadcast) restore(records [][]byte) (gossip.Vector, error) {
	restored := gossip.Vector{}
	for i, record := range records {
		e, err := gossip.ParseEntry(record)
		if err != nil {
			return nil, fmt.Errorf("node: record %d on disk is damaged: %w", i, err)
		}
		if next := restored[e.Origin] + 1; e.Seq != next {
			return nil, fmt.Errorf("node: record %d on disk has entry %d of %s, but entry %d is next",
				i, e.Seq, e.Origin, next)
		}
		restored[e.Origin] = e.Seq
		b.deliver(e)
	}
	return restored, nil
}
