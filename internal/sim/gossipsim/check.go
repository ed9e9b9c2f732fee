package gossipsim

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"dongne/internal/gossip"
)

// A checker verifies the invariants of a run. It keeps its own records, and does not rely on the
// state that the nodes report.
type checker struct {
	ops         []operation
	byPosition  map[position]uint64 // the operation that has used each sequence number, on any node
	pending     []uint64            // operations that reads still have to check
	steadyNodes uint64              // bit i is set if node i is never killed or paused in this run
	origins     map[gossip.Origin]bool
	violations  []string
	quiet       bool // the final period has begun, in which nodes must send only digests
}

type position struct {
	origin gossip.Origin
	seq    uint64
}

// An operation is one append. Its ID is its index in checker.ops, and is also the entry's payload.
type operation struct {
	at           time.Duration
	entry        gossip.Entry
	causes       gossip.Vector // the entries that the appending node had accepted earlier
	acceptedBy   uint64        // bit i is set if node i has accepted it
	propagatedAt time.Duration // when the last steady node accepted it
	lastAbsent   time.Duration // the time of the last read that missed the entry, or -1
	lastPresent  time.Duration // the time of the last read that saw the entry, or -1
}

const maxViolations = 8 // per run

func newChecker() checker {
	return checker{byPosition: map[position]uint64{}, origins: map[gossip.Origin]bool{}}
}

func (c *checker) reportViolation(format string, args ...any) {
	if len(c.violations) < maxViolations {
		c.violations = append(c.violations, fmt.Sprintf(format, args...))
	}
}

func payload(id uint64) []byte { return binary.BigEndian.AppendUint64(nil, id) }

func (c *checker) newOperation(now time.Duration) uint64 {
	c.ops = append(c.ops, operation{at: now, lastAbsent: -1, lastPresent: -1})
	id := uint64(len(c.ops) - 1)
	c.pending = append(c.pending, id)
	return id
}

func (c *checker) recordAppend(id uint64, e gossip.Entry, seen gossip.Vector) {
	c.ops[id].entry, c.ops[id].causes = e, seen.Clone()
	c.origins[e.Origin] = true
}

// operationOf returns the operation ID in e's payload, and reports whether that operation appended
// an entry with e's origin and sequence number.
func (c *checker) operationOf(e gossip.Entry) (uint64, bool) {
	if len(e.Data) != 8 {
		return 0, false
	}
	id := binary.BigEndian.Uint64(e.Data)
	if id >= uint64(len(c.ops)) {
		return 0, false
	}
	original := c.ops[id].entry
	return id, original.Origin == e.Origin && original.Seq == e.Seq
}

func (c *checker) recordAccept(now time.Duration, node int, e gossip.Entry) {
	if id, ok := c.operationOf(e); ok {
		op := &c.ops[id]
		wasPropagated := op.acceptedBy&c.steadyNodes == c.steadyNodes
		isNewForNode := op.acceptedBy&(1<<node) == 0
		if !wasPropagated && isNewForNode {
			op.propagatedAt = now
		}
		op.acceptedBy |= 1 << node
	}
}

// recordRead records a client's read of a node's entries. Like Jepsen's set-full checker, it tracks
// when each entry was last seen and last missed.
func (c *checker) recordRead(now time.Duration, node int) {
	c.pending = slices.DeleteFunc(c.pending, func(id uint64) bool {
		return c.isPropagated(id) && c.ops[id].lastPresent >= 0
	})
	for _, id := range c.pending {
		if c.ops[id].acceptedBy&(1<<node) != 0 {
			c.ops[id].lastPresent = now
		} else {
			c.ops[id].lastAbsent = now
		}
	}
}

// isPropagated reports whether every steady node has accepted the operation's entry.
func (c *checker) isPropagated(id uint64) bool {
	return c.ops[id].acceptedBy&c.steadyNodes == c.steadyNodes
}

// latencies returns two sorted lists. propagation has the time that each entry took to reach all
// steady nodes. stable has the estimates of that time that Jepsen would derive from the reads.
func (c *checker) latencies() (propagation, stable []time.Duration) {
	for id, op := range c.ops {
		if c.isPropagated(uint64(id)) {
			propagation = append(propagation, op.propagatedAt-op.at)
		}
		if op.lastPresent > op.lastAbsent {
			stable = append(stable, max(0, op.lastAbsent+1-op.at).Truncate(time.Millisecond))
		}
	}
	slices.Sort(propagation)
	slices.Sort(stable)
	return propagation, stable
}

// checkWrite checks an entry that is about to become durable and visible to the application. It
// returns false if the entry cannot be stored.
func (c *checker) checkWrite(h *host, e gossip.Entry) bool {
	id, ok := c.operationOf(e)
	switch {
	case !ok:
		c.reportViolation("%s: %s:%d was never appended with this content", h.name, e.Origin, e.Seq)
		return false
	case e.Seq <= h.durable[e.Origin]:
		c.reportViolation("%s: %s:%d delivered twice", h.name, e.Origin, e.Seq)
		return false
	case e.Seq > h.durable[e.Origin]+1:
		c.reportViolation("%s: %s:%d delivered after :%d", h.name, e.Origin, e.Seq, h.durable[e.Origin])
		return false
	}
	if causes := c.ops[id].causes; !h.durable.Covers(causes) {
		c.reportViolation("%s: %s:%d delivered before its causes: has %q, needs %q",
			h.name, e.Origin, e.Seq, h.durable, causes)
	}
	c.checkReuse(e, id)
	return true
}

// checkReuse records that operation id uses e's sequence number, and reports a violation if another
// operation has used it.
func (c *checker) checkReuse(e gossip.Entry, id uint64) {
	at := position{e.Origin, e.Seq}
	if earlier, ok := c.byPosition[at]; ok && earlier != id {
		c.reportViolation("%s:%d used twice: for operations %d and %d", e.Origin, e.Seq, earlier, id)
	}
	c.byPosition[at] = id
}

// releaseLost allows sequence numbers to be used again if a disk has lost their entries and no
// other node has a copy. If a message in flight brings such an entry back, its number is recorded
// as used again.
func (c *checker) releaseLost(hosts []*host, lost []gossip.Entry) {
	for _, e := range lost {
		if !slices.ContainsFunc(hosts, func(h *host) bool { return h.hasEntry(e) }) {
			delete(c.byPosition, position{e.Origin, e.Seq})
		}
	}
}

func (h *host) hasEntry(e gossip.Entry) bool {
	if h.up {
		return h.seen[e.Origin] >= e.Seq
	}
	return h.durable[e.Origin] >= e.Seq
}

// checkSend checks a message that is about to be sent.
func (c *checker) checkSend(h *host, e gossip.Envelope) {
	if !h.durable.Covers(e.Message.Vector) {
		c.reportViolation("%s advertised %q, but only %q is durable", h.name, e.Message.Vector, h.durable)
	}
	for _, entry := range e.Message.Entries {
		if h.durable[entry.Origin] < entry.Seq {
			c.reportViolation("%s sent %s:%d before it was durable", h.name, entry.Origin, entry.Seq)
		}
		if id, ok := c.operationOf(entry); ok {
			c.checkReuse(entry, id)
		}
	}
	if c.quiet && len(e.Message.Entries) > 0 {
		c.reportViolation("%s sent %d entries to %s after all nodes converged",
			h.name, len(e.Message.Entries), e.To)
	}
}

// checkBounds checks that a node's memory use is bounded.
func (c *checker) checkBounds(h *host) {
	if s := h.core.Stats(); s.HeldNow > maxHeldEntries || s.Origins > len(c.origins) {
		c.reportViolation("%s holds back %d entries and tracks %d of %d origins",
			h.name, s.HeldNow, s.Origins, len(c.origins))
	}
}

// maxHeldEntries is how many entries a node may buffer because they arrived early.
const maxHeldEntries = 512

// checkConverged checks that every node has every entry that is durable on any node. No entry that
// reached a surviving disk may be lost.
func (c *checker) checkConverged(hosts []*host) {
	union := gossip.Vector{}
	for _, h := range hosts {
		union.Merge(h.durable)
	}
	for _, h := range hosts {
		if !h.durable.Equal(union) {
			c.reportViolation("%s has %q, but the cluster has %q", h.name, h.durable, union)
		}
		if have := h.core.Have(); !have.Equal(h.durable) {
			c.reportViolation("%s reports %q, but has stored %q", h.name, have, h.durable)
		}
	}
}

// checkRollbacks checks rollback detection after the nodes have converged. A node that got its own
// lost entries back from its peers must have detected the rollback, provided that part of its log
// survived for comparison. A node whose disk is intact must not report a rollback.
func (c *checker) checkRollbacks(hosts []*host) {
	for _, h := range hosts {
		noticed := h.core.Stats().Rollbacks > 0
		if !h.mayHaveLost && noticed {
			c.reportViolation("%s detected a rollback that did not happen", h.name)
		}
		if !noticed && slices.ContainsFunc(h.lost, h.hasRecovered) {
			c.reportViolation("%s was rolled back but did not detect it", h.name)
		}
	}
}

// hasRecovered reports whether the host has received a lost entry again. It considers only entries
// that the host itself appended, and only if their incarnation is at least restoredIncarnation. It
// returns false if the host found none of its own entries on disk at startup.
func (h *host) hasRecovered(lost gossip.Entry) bool {
	if lost.Origin.Node != h.name || lost.Origin.Incarnation < h.restoredIncarnation ||
		h.restoredIncarnation == 0 {
		return false
	}
	return slices.ContainsFunc(h.log, func(e gossip.Entry) bool {
		return string(e.Data) == string(lost.Data)
	})
}

// checkQuiet checks that the nodes sent at most maxSent messages during the quiet period, and that
// they can trim all entries.
func (c *checker) checkQuiet(hosts []*host, sent, maxSent uint64) {
	if sent > maxSent {
		c.reportViolation("the idle nodes sent %d messages, want at most %d digests", sent, maxSent)
	}
	for _, h := range hosts {
		h.store.Trim(h.core.Stable())
		if left := h.store.Len(); left > 0 {
			c.reportViolation("%s cannot trim %d entries that all nodes have", h.name, left)
		}
	}
}
