package gossip

import "time"

// This file limits how much anti-entropy sends. A node that is far behind should receive each
// missing entry about once, from one peer, at a rate that the link can carry.

// The window is the payload limit of a repair message. It starts at initialWindowBytes, and varies
// between minWindowBytes and Profile.MessageBytes.
const (
	initialWindowBytes = 64 << 10
	minWindowBytes     = 8 << 10
)

// Durations in multiples of Profile.Tick.
const (
	fastAckTicks   = 8  // the window grows if a repair is acknowledged within this time
	minSourceTicks = 3  // the shortest wait for a source's next message
	maxWaitTicks   = 16 // the longest wait for a source's next message, or for an acknowledgement
)

// tickInterval returns the time until the next tick. The first interval is random, so that nodes
// that start together do not send their digests together.
func (n *Node) tickInterval() time.Duration {
	if n.nextTickAt > 0 {
		return n.profile.Tick
	}
	return 1 + time.Duration(n.rand.Int64N(int64(n.profile.Tick)))
}

// advanceSettled maintains n.settled, the entries whose pushes have had time to arrive.
func (n *Node) advanceSettled(now time.Duration) {
	if now < n.nextSettleAt {
		return
	}
	n.settled = n.settling
	n.settling = n.have.Clone()
	n.nextSettleAt = now + n.profile.Settle
}

// nextRequestAt returns the earliest time for another request. Only one peer is asked at a time,
// because several would all send the same entries.
func (n *Node) nextRequestAt() time.Duration {
	return max(n.lastRequestAt+n.profile.Settle, n.source.activeUntil)
}

// byteLimit returns the payload limit for the next message to p.
func (n *Node) byteLimit(p *peer, isRepair bool) int {
	if isRepair {
		return p.transfer.windowBytes
	}
	return min(maxPushBytes, n.profile.MessageBytes)
}

// A transfer is the sending side of a repair. It has one message in flight at a time, and the
// peer's vector acknowledges it.
//
// A message that is not acknowledged in time may be lost, or just slow. The sender therefore probes
// with a small Ask before it resends. The probe rarely overtakes the message, so if the peer's
// answer still lacks the entries, they were lost.
type transfer struct {
	inFlight    Vector // the entries of the unacknowledged message; nil if there is none
	hasMore     bool   // more entries follow that message
	sentAt      time.Duration
	probeAt     time.Duration // the earliest time for the next probe
	probed      bool
	timeout     time.Duration // how long to wait after a message or a probe
	windowBytes int           // the payload limit of the next message
}

func newTransfer(profile Profile) transfer {
	return transfer{
		timeout:     profile.Settle,
		windowBytes: min(initialWindowBytes, profile.MessageBytes),
	}
}

// scheduleRepair schedules a repair for p, which lacks entries. If a repair is already in flight,
// it waits, probes or resends. isAnswer reports whether p's vector came in an answer to our Ask.
func (n *Node) scheduleRepair(now time.Duration, p *peer, isAnswer bool) {
	t := &p.transfer
	switch {
	case t.inFlight == nil:
		p.repairDue = true
	case isAnswer && t.probed:
		// The message was lost, perhaps because it was too large for the driver's timeout.
		t.inFlight = nil
		t.windowBytes = max(t.windowBytes/2, min(minWindowBytes, n.profile.MessageBytes))
		p.repairDue = true
	case now >= t.probeAt:
		t.timeout = min(2*t.timeout, maxWaitTicks*n.profile.Tick)
		t.probeAt = now + t.timeout
		t.probed = true
		p.askDue = true
	}
}

// recordSent records that the entries of a repair are in flight.
func (t *transfer) recordSent(now time.Duration, entries []Entry, hasMore bool) {
	if len(entries) == 0 {
		return
	}
	t.inFlight = Vector{}
	for _, e := range entries {
		t.inFlight.raise(e.Origin, e.Seq)
	}
	t.hasMore = hasMore
	t.sentAt = now
	t.probeAt = now + t.timeout
	t.probed = false
}

// recordAck completes the message in flight if peerHas covers it, and adapts the timeout and the
// window to the round-trip time.
func (t *transfer) recordAck(now time.Duration, peerHas Vector, isAnswer bool, profile Profile) {
	if t.inFlight == nil || !peerHas.Covers(t.inFlight) {
		return
	}
	t.inFlight = nil
	if !isAnswer || !t.hasMore {
		return // the peer did not reply immediately, so the round-trip time is unknown
	}
	roundTrip := now - t.sentAt
	t.timeout = max(profile.Settle, 2*roundTrip)
	if roundTrip <= fastAckTicks*profile.Tick {
		t.windowBytes = min(2*t.windowBytes, profile.MessageBytes)
	}
}

// isCatchingUp reports whether the peer is in the middle of a repair that takes several messages.
// It needs no digests then, because it answers each of those messages.
func (t *transfer) isCatchingUp(now time.Duration) bool {
	return t.inFlight != nil && t.hasMore && now < t.probeAt
}

// A source tracks the peer that is sending us a long repair, which takes several messages. While a
// source is active, our digests carry only a hash, because any other peer that saw our vector would
// send the same entries.
type source struct {
	peer        *peer
	heardAt     time.Duration // when its last message with entries arrived
	activeUntil time.Duration
}

func (s *source) isActive(now time.Duration) bool { return now < s.activeUntil }

// isOtherThan reports whether a peer other than p is the active source.
func (s *source) isOtherThan(now time.Duration, p *peer) bool {
	return s.isActive(now) && p != s.peer
}

// update records a message with entries, and ignores it if another peer is the active source. If m
// announces more entries, its sender becomes or stays the active source. Otherwise, the source
// stops being active. hasNew is true if m had entries that we lacked.
func (s *source) update(now time.Duration, from *peer, m Message, hasNew bool, profile Profile) {
	if len(m.Entries) == 0 || s.isOtherThan(now, from) {
		return
	}
	if !s.isActive(now) && !hasNew {
		return
	}
	wait := minSourceTicks * profile.Tick
	if from == s.peer { // its next message may be twice as large, and take longer
		wait = min(max(wait, 3*(now-s.heardAt)), maxWaitTicks*profile.Tick)
	}
	s.peer = from
	s.heardAt = now
	s.activeUntil = now
	if m.Ask { // more entries follow
		s.activeUntil += wait
	}
}
