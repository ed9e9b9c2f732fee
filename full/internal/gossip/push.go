package gossip

import "time"

// This file sends new entries as soon as they are persisted, or in short batches, so that they do
// not wait for a digest. A push only lowers latency. If it is lost, anti-entropy repairs the gap.

// maxPushBytes limits the payload of one push. The remaining entries are sent as a repair.
const maxPushBytes = 256 << 10

// A push is a set of new entries to send now. The zero value sends nothing.
type push struct {
	kind  pushKind
	after Vector // for each origin, send the entries after this sequence number
}

type pushKind uint8

const (
	pushNothing pushKind = iota
	pushDirect           // to all peers, or to the neighbors in a Tree
	pushToHub            // a spoke's upload
	pushAsHub            // a hub's batch
)

// queuePush adds an entry that has just been persisted to the next push, if it needs one.
func (n *Node) queuePush(now time.Duration, e pendingEntry) {
	if !e.push {
		return
	}
	if _, queued := n.unpushed[e.origin]; !queued {
		n.unpushed[e.origin] = n.have[e.origin]
	}
	n.unpushedSince = min(n.unpushedSince, now)
	if e.relay {
		n.relaying = true
	}
}

// nextPushAt returns when the queued entries are due, or never if there are none.
func (n *Node) nextPushAt() time.Duration {
	switch {
	case n.unpushedSince == never:
		return never
	case n.actsAsHub():
		return max(n.unpushedSince, n.batchSentAt+n.profile.HubInterval)
	case n.profile.Topology == Hub && n.profile.Lead > 0:
		return n.nextUploadAt()
	default:
		return n.unpushedSince + n.profile.Delay
	}
}

// dequeuePush empties the queue and returns its entries if they are due.
func (n *Node) dequeuePush(now time.Duration) push {
	if now < n.nextPushAt() {
		return push{}
	}
	due := push{kind: pushDirect, after: n.unpushed}
	switch {
	case n.actsAsHub():
		due.kind = pushAsHub
		n.recordBatchSent(now)
	case n.profile.Topology == Hub:
		due.kind = pushToHub
		n.recordUploadSent(now)
	}
	n.unpushed = Vector{} // due keeps the old map
	n.clearUnpushed()
	return due
}

func (n *Node) clearUnpushed() {
	clear(n.unpushed)
	n.unpushedSince = never
	n.relaying = false
}

// addTo adds the part of the push that p needs to the vector after, which holds the last sequence
// number to skip for each origin. It adds nothing for a direct push to a peer that is in the middle
// of a long repair. That peer still lacks earlier entries and could not accept the new ones, so it
// gets them later, as part of the repair.
func (push push) addTo(after Vector, now time.Duration, p *peer) {
	if push.kind == pushDirect && p.transfer.isCatchingUp(now) {
		return
	}
	for origin, seq := range push.after {
		after[origin] = max(seq, p.have[origin])
	}
}
