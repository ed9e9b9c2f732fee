package elle

import (
	"math/bits"
	"slices"
)

// Reads do not reveal the complete version order. They show little about a register, and nothing
// about the unread appends of a list. If the model requires a total order of transactions, more can
// be inferred. Take two versions v and w of a key. If the writer of v precedes the writer of w or a
// reader of w, then v precedes w. Every reader of v must then precede the writer of w. Saturation
// repeats this inference until it finds nothing new (as in Biswas and Enea, "On the Complexity of
// Checking Transactional Consistency", 2019).
//
// Under snapshot isolation, a transaction has two events in the order: its snapshot and its commit.
// A WW or WR edge leads from a commit to a snapshot, and an RW edge leads from a snapshot to a
// commit (as in Zhang et al., "Viper: A Fast Snapshot Isolation Checker", 2023).

const (
	maxRounds = 20 // limits the rounds of inference; no known history needs more
	blockSize = 64 // the bits in a mask of writers
)

// An orderRule describes a model that requires a total order of transactions.
type orderRule struct {
	name      string // the model; a violation is reported as NAME-cycle-exists
	order     Kind   // Process or Realtime if the total order must respect such edges, or else 0
	snapshots bool   // a transaction is allowed to read from a snapshot that precedes its commit
}

// orderRules lists the strongest model first. The columns are the fields name, order and snapshots.
var orderRules = []orderRule{
	{"PL-SS", Realtime, false},
	{"strong-snapshot-isolation", Realtime, true},
	{"strong-session-serializable", Process, false},
	{"strong-session-snapshot-isolation", Process, true},
	{"PL-3", 0, false},
	{"PL-2.99", 0, false},
	{"PL-SI", 0, true},
}

// saturate infers more dependencies, and records an anomaly if they form a cycle. It does nothing
// if a forbidden anomaly has already been found.
func (a *analysis) saturate() {
	if slices.ContainsFunc(a.anomalies, func(found Anomaly) bool { return a.forbidden[found.Type] }) {
		return
	}
	var satisfied []orderRule
	for _, r := range orderRules {
		// There is no need to check r if a rule that is at least as strong has passed.
		impliesRule := func(other orderRule) bool {
			return other.order >= r.order && (r.snapshots || !other.snapshots)
		}
		if !a.forbidden[r.name+"-cycle-exists"] || slices.ContainsFunc(satisfied, impliesRule) {
			continue
		}
		satisfied = append(satisfied, r)
		if !a.Registers && !r.snapshots {
			continue // the unread appends of a list can always be ordered last, so they cause no cycle
		}
		if cycle, found := a.findContradiction(r); found {
			a.addAnomaly(Anomaly{Type: r.name + "-cycle-exists", Cycle: cycle})
			return
		}
	}
}

// findContradiction reports whether saturation proves that no total order satisfies r, and returns
// the cycle that proves it. The cycle is nil if the search for it ran out of steps.
func (a *analysis) findContradiction(r orderRule) (cycle []Step, found bool) {
	originalEdges := len(a.edges)
	defer func() { a.edges = a.edges[:originalEdges] }()
	for _, reg := range a.registers {
		clear(reg.derived)
	}
	for range maxRounds {
		g := a.newEventGraph(r)
		if g.hasCycle(r.order == Realtime) {
			cycle, _ := g.shortestCycle(cycleClass{
				allowedKinds:  WW | WR | RW | Derived,
				requiredKinds: WW | WR | RW,
				rw:            rwAny,
			}, r.order)
			return g.toTxnCycle(cycle), true
		}
		reach := newReachability(g, r.order == Realtime)
		for block := range a.blocks(reach) {
			reach.computeAncestors(block)
			for _, c := range block {
				a.deriveEdges(reach, c)
			}
		}
		if reach.newOrderings == 0 {
			break
		}
	}
	return nil, false
}

// An eventGraph is a dependency graph whose nodes are the snapshots and commits of transactions.
// Without snapshot isolation, a transaction's snapshot and commit are the same node.
type eventGraph struct {
	*graph
	nodesPerTxn int32 // 1 or 2
}

func (g eventGraph) snapshot(at At) int32 { return g.nodesPerTxn * int32(at.Txn) }
func (g eventGraph) commit(at At) int32   { return g.nodesPerTxn*int32(at.Txn) + g.nodesPerTxn - 1 }

func (a *analysis) newEventGraph(r orderRule) eventGraph {
	allowed := WW | WR | RW | Derived | r.order
	edges := make([]edge, 0, len(a.edges)+len(a.txns))
	for _, e := range a.edges {
		if e.kind&^allowed == 0 {
			edges = append(edges, e)
		}
	}
	if !r.snapshots {
		return eventGraph{newGraph(a.txns, edges), 1}
	}
	// Node 2t is the snapshot of transaction t, and node 2t+1 is its commit.
	for i := range edges {
		e := &edges[i]
		e.from, e.to = 2*e.from, 2*e.to
		// An RW edge leads from a snapshot to a commit, and other edges from a commit to a
		// snapshot.
		if e.kind&RW != 0 {
			e.to++
		} else {
			e.from++
		}
	}
	txns := make([]Txn, 0, 2*len(a.txns))
	for _, t := range a.txns {
		// An edge of kind 0 orders each snapshot before its commit.
		edges = append(edges, edge{from: int32(len(txns)), to: int32(len(txns)) + 1})
		txns = append(txns, Txn{Outcome: Unknown, Invoked: t.Invoked},
			Txn{Outcome: t.Outcome, Invoked: t.Invoked, Done: t.Done})
	}
	return eventGraph{newGraph(txns, edges), 2}
}

// toTxnCycle converts a cycle of events to a cycle of transactions. It drops the steps of kind 0,
// which lead from a transaction's snapshot to its own commit.
func (g eventGraph) toTxnCycle(cycle []Step) (steps []Step) {
	for _, s := range cycle {
		if s.Kind != 0 {
			s.From.Txn, s.To.Txn = s.From.Txn/int(g.nodesPerTxn), s.To.Txn/int(g.nodesPerTxn)
			steps = append(steps, s)
		}
	}
	return steps
}

// A chunk is a subset of a register's versions. Their writers have consecutive bits in a block's
// masks.
type chunk struct {
	*register
	versions []int
	firstBit int
}

// blocks yields groups of chunks whose writers fit in one bit mask. If a register has too many
// versions for one block, each of its chunks overlaps the previous one by half.
func (a *analysis) blocks(reach *reachability) func(yield func([]chunk) bool) {
	return func(yield func([]chunk) bool) {
		var block []chunk
		used, size := 0, blockSize/int(reach.nodesPerTxn)
		for _, r := range a.registers {
			versions := r.committedVersions(reach)
			position := func(v int) int32 { return reach.position[reach.commit(r.writers[v])] }
			slices.SortFunc(versions, func(v, w int) int { return int(position(v) - position(w)) })
			for len(versions) > 1 {
				part := versions[:min(len(versions), size)]
				if used+len(part) > size {
					if !yield(block) {
						return
					}
					block, used = nil, 0
				}
				block = append(block, chunk{r, part, used})
				used += len(part)
				if len(part) == len(versions) {
					break
				}
				versions = versions[size/2:]
			}
		}
		if block != nil {
			yield(block)
		}
	}
}

// committedVersions returns the versions whose writers are known to have committed.
func (r *register) committedVersions(reach *reachability) (versions []int) {
	for v, w := range r.writers {
		if w.Txn >= 0 && reach.committed[reach.commit(w)] {
			versions = append(versions, v)
		}
	}
	return versions
}

// deriveEdges infers the order of the chunk's versions from reach.ancestors. For each pair of
// versions whose order was not known before, it adds WW and RW edges.
func (a *analysis) deriveEdges(reach *reachability, c chunk) {
	// Bit j of later[i] is set if version j of the chunk follows version i.
	later := make([]uint64, len(c.versions))
	// Version v precedes version w if v's writer precedes the commit of w's writer. It also
	// precedes w if v's writer commits before the snapshot of a transaction that reads w.
	for j, w := range c.versions {
		earlier := reach.ancestors[reach.commit(c.writers[w])]
		for _, at := range c.readers[w+1] {
			earlier |= reach.ancestors[reach.snapshot(at)] >> reach.commitShift
		}
		for i := range c.versions {
			if i != j && earlier>>(c.firstBit+i)&1 != 0 {
				later[i] |= 1 << j
			}
		}
	}
	for i, v := range c.versions {
		// Visit each set bit of later[i].
		for rest := later[i]; rest != 0; rest &= rest - 1 {
			j := bits.TrailingZeros64(rest)
			w := c.versions[j]
			if slices.Contains(c.derived[v], w) || hasVersionBetween(later, i, j) {
				continue
			}
			c.derived[v] = append(c.derived[v], w)
			reach.newOrderings++
			a.addEdge(WW|Derived, c.writers[v], c.writers[w])
			for _, at := range c.readers[v+1] {
				a.addEdge(RW|Derived, at, c.writers[w])
			}
		}
	}
}

// hasVersionBetween reports whether some version follows i and precedes j. Edges from i to j are
// then redundant.
func hasVersionBetween(later []uint64, i, j int) bool {
	for rest := later[i]; rest != 0; rest &= rest - 1 {
		k := bits.TrailingZeros64(rest)
		if k != j && later[k]>>j&1 != 0 && later[j]>>k&1 == 0 {
			return true
		}
	}
	return false
}
