package gossip

import "time"

// This file implements anti-entropy, the idea behind the package: a node sends its version vector,
// and receives the entries that it is missing.
//
// A simple broadcast node sends everything that it has to a peer from time to time. That repairs
// any loss, but the messages grow forever. Here each node numbers its own entries 1, 2, 3, so a
// version vector such as {a:7, b:2} describes everything that a node has:
//
//	a has {a:7, b:2}                                b has {a:4, b:3}
//
//	1. scheduleDigest  ---- vector {a:7, b:2} --->  2. compareVectors: a lacks b3; b lacks a5 to a7
//	5. acceptEntries   <--- entry b3 -------------  4. buildMessage
//	2. compareVectors  <--- ask, {a:4, b:3} ------  3. requestMissing
//	4. buildMessage    ---- entries a5, a6, a7 -->  5. acceptEntries
//
// Any of these messages may be lost. The next digest reveals the same difference, and the exchange
// starts again, so the nodes converge after a partition heals.
//
// Node.Ready runs steps 1, 3 and 4, and Node.Receive runs steps 2 and 5. The first three steps only
// set flags on a peer, so that step 4 can put everything that is due into a single message. Some
// calls below are marked with a file name, such as pacing.go. They are optimizations that the named
// file explains, and you can skip them on a first reading.

// scheduleDigest is step 1. Once per tick, it picks the next peer in turn to receive our vector.
func (n *Node) scheduleDigest(now time.Duration) {
	if now < n.nextTickAt {
		return
	}
	n.nextTickAt = now + n.tickInterval()
	if n.isHubActive(now) || n.source.isActive(now) { // hub.go, pacing.go
		return
	}
	p := n.nextPeer()
	if p.transfer.isCatchingUp(now) { // pacing.go
		return
	}
	p.vectorDue = true
	if n.needsConfirmation(p) { // incarnation.go
		p.askDue = true
	}
}

// compareVectors is step 2. After p has sent its vector, it schedules a repair if p lacks entries
// that we have, and a request if p has entries that we lack.
func (n *Node) compareVectors(now time.Duration, p *peer, m Message) {
	// The peer might have sent a digest while one of our pushes was still on its way. We therefore
	// compare a digest with the entries that we had a moment ago. If the message is an ask or an
	// answer, we compare its vector with everything that we have.
	expected := n.settled
	if m.Ask || m.Answer {
		expected = n.have
	}
	if !p.have.Covers(expected) {
		n.scheduleRepair(now, p, m.Answer) // sets p.repairDue, unless a repair is in flight
	}
	if !n.accepted.Covers(p.have) && p.requestAt == never {
		p.requestAt = now + n.profile.Pull // the entries may be in flight, so wait a moment
	}
}

// requestMissing is step 3. Once p.requestAt has passed, it asks p for the entries that we still
// lack.
func (n *Node) requestMissing(now time.Duration, p *peer) {
	if now < p.requestAt {
		return
	}
	p.requestAt = never
	if n.accepted.Covers(p.have) {
		return
	}
	if allowedAt := n.nextRequestAt(); now < allowedAt { // pacing.go
		p.requestAt = allowedAt
		return
	}
	n.lastRequestAt = now
	p.askDue = true
}

// buildMessage is step 4. It returns one message with everything that is due for p, or false if
// there is nothing to send.
func (n *Node) buildMessage(now time.Duration, p *peer, push push) (Message, bool) {
	m := n.newMessage(p, push)
	m.Ask = p.askDue
	if n.isReplyDue(p) {
		m.Answer = p.reply.isAnswer
		p.reply = pendingReply{}
		p.vectorDue = true
	}
	n.addEntries(now, p, push, &m)
	n.addVector(now, p, &m)
	hasContent := len(m.Entries) > 0 || m.Vector != nil || m.HasHash
	p.repairDue, p.vectorDue, p.askDue = false, false, false
	return m, hasContent
}

// addEntries adds the entries of the push to m. If a repair is due, it adds the entries that p's
// vector lacks, as many as fit.
func (n *Node) addEntries(now time.Duration, p *peer, push push, m *Message) {
	after := Vector{}         // for each origin to send, the last sequence number to skip
	push.addTo(after, now, p) // push.go
	repair := p.repairDue
	if repair {
		for origin := range n.have {
			after[origin] = p.have[origin]
		}
	}
	entries, more := n.readEntries(after, n.byteLimit(p, repair))
	m.Entries = entries
	if more {
		m.Ask = true // p's answer tells us where to continue
	}
	if repair || more {
		p.transfer.recordSent(now, entries, more) // pacing.go
	}
}

// addVector adds our vector to m if it is needed. A digest carries only the vector's hash when p
// probably has the same vector, which keeps the messages of an idle cluster small.
func (n *Node) addVector(now time.Duration, p *peer, m *Message) {
	switch {
	case m.needsVector():
		m.Vector = n.have.Clone()
	case !p.vectorDue:
		// m has only entries, or is empty.
	case len(m.Entries) == 0 && (p.have.Equal(n.have) || n.source.isActive(now)):
		m.Hash = n.have.Hash()
		m.HasHash = true
	default:
		m.Vector = n.have.Clone()
	}
}

// acceptEntries is step 5. It accepts and returns the entries of m that come next in their logs.
// It ignores duplicates, and holds back an entry that arrived too early.
func (n *Node) acceptEntries(m Message) []Entry {
	var accepted []Entry
	for _, e := range m.Entries {
		switch {
		case n.canAccept(e):
			n.accept(e, n.forwardingFor(m.Relay))
			accepted = append(accepted, e)
		case !n.hasAccepted(e):
			n.holdBack(e, m.Relay) // causal.go
		}
	}
	return accepted
}
