package gossip

import (
	"slices"
	"time"
)

// A peer is this node's view of another node, and the work that is due for it.
type peer struct {
	name string
	have Vector // the entries that the peer is known to have persisted

	// These fields determine the contents of the next message to the peer.
	vectorDue bool // our vector
	repairDue bool // the entries that it lacks
	askDue    bool // a request for its vector, and for the entries that we lack
	reply     pendingReply
	requestAt time.Duration // when to ask, if we still lack entries by then; never if we lack none

	isNeighbor bool     // the peer gets our pushes in the Tree topology
	transfer   transfer // the repair that we are sending to the peer

	// These fields detect a failed hub; see suspicion.go.
	heardAt     time.Duration
	suspectedAt time.Duration // never if the peer is not suspected

	// These fields track the peer's restarts; see incarnation.go.
	incarnation uint64   // identifies its current process; 0 until its first message
	retired     []uint64 // its earlier incarnations, whose delayed messages are rejected
	confirmed   bool     // it has sent its vector since it heard from this process
}

// A pendingReply records that we have to send our vector to a peer. The reply waits until the
// entries that we had accepted are persisted. Otherwise the vector would omit them, and the peer
// would send them again.
type pendingReply struct {
	wanted         bool
	isAnswer       bool   // the reply sets Message.Answer
	afterPersisted uint64 // the value of Node.persistedCount to wait for
}

// addPeers creates a peer for each name but our own. It panics if a name is invalid.
func (n *Node) addPeers(names []string) {
	n.names = append(slices.Clone(names), n.self)
	slices.Sort(n.names)
	n.names = slices.Compact(n.names)
	self := slices.Index(n.names, n.self)
	for i, name := range n.names {
		if err := ValidName(name); err != nil {
			panic(err.Error())
		}
		if i == self {
			continue
		}
		p := &peer{
			name:        name,
			have:        Vector{},
			requestAt:   never,
			isNeighbor:  areTreeNeighbors(self, i),
			transfer:    newTransfer(n.profile),
			heardAt:     longAgo,
			suspectedAt: never,
		}
		n.peers = append(n.peers, p)
		n.byName[name] = p
	}
}

// nextPeer returns the peers in turn, in an order that was chosen randomly at the start.
func (n *Node) nextPeer() *peer {
	next := n.digestOrder[0]
	n.digestOrder = append(n.digestOrder[1:], next)
	return n.peers[next]
}

// recordVector updates p.have from the vector or hash in m. If the hash differs from our own,
// recordVector schedules a reply, so that p can compare the full vectors. It schedules no reply
// while we are receiving a long repair. In that state our reply would contain only a hash too, and
// two such nodes would never stop replying to each other.
func (n *Node) recordVector(now time.Duration, p *peer, m Message) {
	// Keep the size bounded if the peer sends ever more origins.
	if len(p.have)+len(m.Vector) > 2*maxOrigins {
		p.have = Vector{}
	}
	p.have.Merge(m.Vector)
	if !m.HasHash {
		return
	}
	if m.Hash == n.have.Hash() {
		p.have.Merge(n.have)
	} else if !n.source.isActive(now) {
		n.scheduleReply(p)
	}
}

// recordEntries updates p.have from the entries in m, because a peer has the entries that it sends.
func (n *Node) recordEntries(p *peer, m Message) {
	for _, e := range m.Entries {
		if _, known := n.accepted[e.Origin]; known {
			p.have.raise(e.Origin, e.Seq)
		}
	}
}

// replyIfAsked schedules a reply if m asks for one. It also replies to an upload if we have nothing
// to relay, because we then send no batch that would acknowledge the upload. hasNew is true if m
// had entries that we lacked.
func (n *Node) replyIfAsked(now time.Duration, p *peer, m Message, hasNew bool) {
	if m.Ask || m.Relay && !n.hasEntriesToRelay() {
		n.scheduleReply(p)
	}
	// An answer makes p send the next part of its repair. We do not want that if this part had only
	// duplicates, or if another peer is already sending us the same entries.
	wantsMore := len(m.Entries) == 0 || hasNew && !n.source.isOtherThan(now, p)
	if m.Ask && wantsMore {
		p.reply.isAnswer = true
	}
}

func (n *Node) scheduleReply(p *peer) {
	p.reply.wanted = true
	p.reply.afterPersisted = n.acceptedCount
}

func (n *Node) isReplyDue(p *peer) bool {
	return p.reply.wanted && n.persistedCount >= p.reply.afterPersisted
}

// PeerVector returns the entries that the named peer is known to have. It returns false if the peer
// is unknown, or has not sent its vector since either node started.
func (n *Node) PeerVector(name string) (Vector, bool) {
	p := n.byName[name]
	if p == nil || !p.confirmed {
		return nil, false
	}
	return p.have.Clone(), true
}

// Stable returns the entries that this node and all its peers are known to have persisted.
func (n *Node) Stable() Vector {
	stable := n.have.Clone()
	for _, p := range n.peers {
		for origin, seq := range stable {
			if p.have[origin] == 0 || seq == 0 {
				delete(stable, origin)
			} else {
				stable[origin] = min(seq, p.have[origin])
			}
		}
	}
	return stable
}
