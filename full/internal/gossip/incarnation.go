package gossip

import (
	"slices"
	"time"
)

// This file makes sure that a sequence number never identifies two different entries.
//
// After a restart, a node cannot tell whether its storage is complete or an old backup. The node
// therefore continues its log only after every peer has confirmed that the peer has no later
// entries of that log. If the node must append before then, it starts a new log under a new
// incarnation number.

// maxRetired is how many earlier processes of a peer are remembered, to reject their messages.
const maxRetired = 4

// restoreOwnLog finds our newest log in storage, and asks all peers to confirm it.
func (n *Node) restoreOwnLog() {
	for _, origin := range n.have.Origins() { // sorted, so the newest comes last
		if origin.Node == n.self {
			n.unconfirmed = origin
			n.newestRestored = origin.Incarnation
		}
	}
	n.resumeLogIfConfirmed() // a node without peers does not have to wait
	for _, p := range n.peers {
		p.askDue = n.needsConfirmation(p)
	}
}

// needsConfirmation reports whether our restored log is still waiting for p's vector.
func (n *Node) needsConfirmation(p *peer) bool { return !n.unconfirmed.isZero() && !p.confirmed }

// AwaitingConfirmation reports whether the node is still waiting for its peers to confirm that its
// restored log is complete. An Append during that time starts a new log, which adds an origin to
// every vector permanently.
func (n *Node) AwaitingConfirmation() bool { return !n.unconfirmed.isZero() && n.own.isZero() }

// recordConfirmation marks p as confirmed if m shows which entries p has. For that, m must contain
// p's vector, or a hash that matches our own vector. Also, p must have sent m after it had heard
// from this process, because an older message might be outdated.
func (n *Node) recordConfirmation(p *peer, m Message) {
	hasVector := m.Vector != nil || m.HasHash && m.Hash == n.have.Hash()
	if hasVector && m.Heard == n.incarnation {
		p.confirmed = true
	}
	if p.confirmed {
		n.resumeLogIfConfirmed()
	}
}

// resumeLogIfConfirmed lets Append continue the restored log once all peers have confirmed it.
func (n *Node) resumeLogIfConfirmed() {
	if !n.AwaitingConfirmation() {
		return
	}
	for _, p := range n.peers {
		if !p.confirmed {
			return
		}
	}
	n.own = n.unconfirmed
	n.unconfirmed = Origin{}
	n.upload = upload{sentAt: never, ackedSeq: n.have[n.own]}
}

// startNewLog makes Append write to a new, empty origin.
func (n *Node) startNewLog() {
	for n.own.isZero() || n.accepted[n.own] > 0 {
		n.own = Origin{n.self, n.incarnation + n.startedLogs}
		n.startedLogs++
	}
	n.unconfirmed = Origin{}
	n.upload = upload{sentAt: never}
	clear(n.listedDeps)
}

// heardIncarnation returns the value of Message.Heard for a message to p. That is normally p's
// incarnation. Echoing it proves that we read our vector after p's current process had started, so
// p can use the vector to confirm its restored log. The result is 0 while we have accepted entries
// from p's log that are not persisted yet. Our vector omits those entries, so p must not treat it
// as a confirmation.
func (n *Node) heardIncarnation(p *peer) uint64 {
	for _, e := range n.pending {
		if e.origin.Node == p.name {
			return 0
		}
	}
	return p.incarnation
}

// detectRollback checks whether m's sender has more of our own log than we do, which means that our
// storage is an old copy. We then fetch that log like any other, and Append starts a new one.
func (n *Node) detectRollback(m Message) {
	inCurrentLog := false // the missing entries are in the log that we append to, or plan to
	inNewerLog := false   // they are in our newest restored log, or in a later one
	check := func(origin Origin, seq uint64) {
		if origin.Node != n.self || seq <= n.have[origin] {
			return
		}
		if origin == n.own || origin == n.unconfirmed {
			inCurrentLog = true
		}
		if n.newestRestored > 0 && origin.Incarnation >= n.newestRestored {
			inNewerLog = true
		}
	}
	for origin, seq := range m.Vector {
		check(origin, seq)
	}
	for _, e := range m.Entries {
		check(e.Origin, e.Seq)
	}
	if inCurrentLog {
		n.own = Origin{}
		n.unconfirmed = Origin{}
	}
	if inCurrentLog || inNewerLog && n.stats.Rollbacks == 0 {
		n.stats.Rollbacks++
	}
}

// isRetired reports whether sender is the incarnation of an earlier process of p. Messages can
// arrive out of order, so the process that we consider current might actually be the old one. If
// that process has been silent for maxWaitTicks, isRetired therefore returns false, which lets a
// retired incarnation become current again.
func (n *Node) isRetired(now time.Duration, p *peer, sender uint64) bool {
	return slices.Contains(p.retired, sender) && now < p.heardAt+maxWaitTicks*n.profile.Tick
}

// detectRestart resets what we know about p if m comes from a new process, which may have lost
// entries. It also drops p's held entries, because the new process may reuse their numbers.
func (n *Node) detectRestart(p *peer, m Message) {
	if m.Sender == p.incarnation {
		return
	}
	if p.incarnation != 0 {
		p.retired = slices.DeleteFunc(p.retired, func(old uint64) bool { return old == m.Sender })
		p.retired = append(p.retired, p.incarnation)
		p.retired = p.retired[max(0, len(p.retired)-maxRetired):]
		n.held.deleteFunc(func(e Entry) bool { return e.Origin.Node == p.name })
	}
	p.incarnation = m.Sender
	p.have = Vector{}
	p.confirmed = false
	p.transfer = newTransfer(n.profile)
}
