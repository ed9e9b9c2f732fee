package gossip

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

// never is the time of an event that is not scheduled. longAgo is the time of an event that has not
// happened yet, and is earlier than every real time.
const (
	never   = time.Duration(math.MaxInt64)
	longAgo = -never
)

// Config configures a Node.
type Config struct {
	Self  string
	Peers []string // the other nodes; Self and duplicates are ignored
	// Incarnation must be positive, and different at every start of the process. The wall clock in
	// milliseconds works.
	Incarnation uint64
	Restored    Vector // the entries that are already in Storage
	Storage     Storage
	Profile     Profile
	Rand        *rand.Rand // picks the time of the first tick, and the order of peers
}

// A Node is one member of a cluster. It is not safe for concurrent use.
type Node struct {
	self        string
	incarnation uint64 // of this process
	profile     Profile
	storage     Storage
	rand        *rand.Rand
	stats       Stats

	peers  []*peer // sorted by name
	byName map[string]*peer
	names  []string // the sorted names of all nodes, including this one

	have     Vector         // the persisted entries; no others are sent or listed in a digest
	accepted Vector         // the persisted and the pending entries
	pending  []pendingEntry // accepted but not yet persisted, in order
	// These fields count the entries that this process has accepted and persisted. Discard sets
	// persistedCount to acceptedCount.
	acceptedCount, persistedCount uint64

	// These fields schedule digests and requests; see antientropy.go.
	nextTickAt    time.Duration
	digestOrder   []int // indexes into peers; the first gets the next digest
	lastRequestAt time.Duration

	// These fields are the queue of entries to push; see push.go.
	unpushed      Vector        // for each origin, the last entry that needs no push
	unpushedSince time.Duration // when the oldest unpushed entry was queued, or never

	// These fields are for the Hub topology; see hub.go.
	relaying     bool          // unpushed includes entries that a spoke asked us to forward
	batchSentAt  time.Duration // when we last sent a batch as the hub
	batchHeardAt time.Duration // when we last received a hub's batch
	upload       upload

	// These fields keep entries in causal order; see causal.go.
	held       heldEntries
	listedDeps Vector // the dependencies that our log's earlier entries already list

	// These fields limit how much anti-entropy sends; see pacing.go.
	settled      Vector // a copy of the have vector that is at least Profile.Settle old
	settling     Vector // the copy that replaces settled at nextSettleAt
	nextSettleAt time.Duration
	source       source

	// These fields prevent the reuse of sequence numbers; see incarnation.go.
	own            Origin // the log that Append continues; if zero, Append starts a new one
	unconfirmed    Origin // our restored log, until all peers have confirmed that it is complete
	startedLogs    uint64 // how many incarnations this process has tried
	newestRestored uint64 // our highest incarnation in Config.Restored, or 0
}

// A pendingEntry is an accepted entry that waits for Persisted.
type pendingEntry struct {
	origin Origin
	seq    uint64
	forwarding
}

// New returns a node. It panics if the configuration is invalid, which is a bug in the driver.
func New(c Config) *Node {
	if err := ValidName(c.Self); err != nil {
		panic(err.Error())
	}
	if c.Incarnation == 0 || c.Storage == nil || c.Rand == nil || c.Profile.Tick <= 0 {
		panic("gossip: a Config needs Incarnation, Storage, Rand and Profile.Tick")
	}
	n := &Node{
		self:          c.Self,
		incarnation:   c.Incarnation,
		profile:       c.Profile.withDefaults(),
		storage:       c.Storage,
		rand:          c.Rand,
		byName:        map[string]*peer{},
		have:          c.Restored.Clone(),
		accepted:      c.Restored.Clone(),
		lastRequestAt: longAgo,
		unpushed:      Vector{},
		unpushedSince: never,
		batchSentAt:   longAgo,
		batchHeardAt:  longAgo,
		upload:        upload{sentAt: never},
		listedDeps:    Vector{},
		settled:       Vector{},
		settling:      Vector{},
	}
	n.addPeers(c.Peers)
	n.digestOrder = n.rand.Perm(len(n.peers))
	n.restoreOwnLog()
	return n
}

// Append accepts a new entry in this node's own log. The entry is not sent until the driver has
// stored it and called Persisted. The caller must not modify data afterwards. Append panics if data
// exceeds MaxDataBytes.
func (n *Node) Append(now time.Duration, data []byte) Entry {
	if len(data) > MaxDataBytes {
		panic(fmt.Sprintf("gossip: cannot append %d bytes; the limit is %d", len(data), MaxDataBytes))
	}
	n.advanceSettled(now)
	if n.own.isZero() {
		n.startNewLog()
	}
	e := Entry{Origin: n.own, Seq: n.accepted[n.own] + 1, Deps: n.newDeps(), Data: data}
	n.listedDeps.Merge(e.Deps)
	n.accept(e, forwarding{push: true})
	return e
}

// Receive handles a message from a peer, and returns the entries that the node accepted as a
// result. It returns each entry once, and never before the entries that it depends on. The driver
// writes them to Storage in this order, and then calls Persisted.
func (n *Node) Receive(now time.Duration, from string, m Message) []Entry {
	n.advanceSettled(now)
	p := n.byName[from]
	if p == nil || m.Sender == 0 || n.isRetired(now, p, m.Sender) {
		return nil
	}
	n.detectRestart(p, m)
	n.recordHeard(now, p, m)
	n.detectRollback(m)
	n.recordVector(now, p, m)

	hasNew := slices.ContainsFunc(m.Entries, func(e Entry) bool { return !n.hasAccepted(e) })
	accepted := n.acceptEntries(m)
	n.recordEntries(p, m)
	accepted = n.releaseHeld(accepted)

	n.source.update(now, p, m, hasNew, n.profile)
	n.recordConfirmation(p, m)
	n.replyIfAsked(now, p, m, hasNew)
	n.recordUploadAck(now, p)
	p.transfer.recordAck(now, p.have, m.Answer, n.profile)
	if m.Vector != nil {
		n.compareVectors(now, p, m)
	}
	return accepted
}

// accept adds e, which must be the next entry of its origin, to the pending entries.
func (n *Node) accept(e Entry, f forwarding) {
	if e.Seq != n.accepted[e.Origin]+1 {
		panic(fmt.Sprintf("gossip: accepting %s:%d after %d", e.Origin, e.Seq, n.accepted[e.Origin]))
	}
	n.accepted[e.Origin] = e.Seq
	n.pending = append(n.pending, pendingEntry{e.Origin, e.Seq, f})
	n.acceptedCount++
}

func (n *Node) hasAccepted(e Entry) bool { return e.Seq <= n.accepted[e.Origin] }

// Persisted tells the node that the oldest count pending entries are now durable in Storage, so the
// node may send them. Entries are pending in the order in which Append and Receive returned them.
// Persisted panics if fewer than count entries are pending.
func (n *Node) Persisted(now time.Duration, count int) {
	n.advanceSettled(now)
	if count > len(n.pending) {
		panic(fmt.Sprintf("gossip: %d entries persisted, but only %d pending", count, len(n.pending)))
	}
	for _, e := range n.pending[:count] {
		n.queuePush(now, e)
		n.have[e.origin] = e.seq
	}
	n.pending = slices.Delete(n.pending, 0, count)
	n.persistedCount += uint64(count)
}

// Discard drops all entries that were accepted but not persisted, for example because the disk is
// full. The node reuses the sequence numbers of its own dropped entries, and requests the other
// dropped entries from its peers again. The driver must make sure that none of the entries is in
// Storage after a restart.
func (n *Node) Discard() {
	n.accepted = n.have.Clone()
	n.pending = n.pending[:0]
	n.persistedCount = n.acceptedCount
	clear(n.listedDeps)
}

// Ready returns the messages to send now, at most one for each peer.
func (n *Node) Ready(now time.Duration) []Envelope {
	if len(n.peers) == 0 {
		n.clearUnpushed()
		return nil
	}
	n.advanceSettled(now)
	n.scheduleDigest(now)
	n.expireSuspicions(now)
	n.checkUploadTimeout(now)
	push := n.dequeuePush(now)
	var out []Envelope
	for _, p := range n.peers {
		n.requestMissing(now, p)
		m, ok := n.buildMessage(now, p, n.pushFor(p, push))
		if ok {
			out = append(out, Envelope{p.name, m})
		}
	}
	return out
}

// Wake returns the latest time at which the driver must call Ready again.
func (n *Node) Wake() time.Duration {
	if len(n.peers) == 0 {
		return never
	}
	wake := min(n.nextTickAt, n.nextPushAt(), n.uploadDeadline())
	for _, p := range n.peers {
		if p.repairDue || p.vectorDue || p.askDue || n.isReplyDue(p) {
			return 0
		}
		wake = min(wake, p.requestAt)
	}
	return wake
}

// Have returns the vector of the entries that this node has persisted.
func (n *Node) Have() Vector { return n.have.Clone() }

// Stats has a node's counters since New.
type Stats struct {
	Rollbacks uint64 // times that a peer had more of our own log, because our storage is an old copy
}

// Stats returns the current counters.
func (n *Node) Stats() Stats { return n.stats }
