package elle

import (
	"math/bits"
	"slices"
)

// Reads do not show the order of all versions: of a register they show little, and of a list nothing of what nobody has read yet. But
// where all transactions have one order, more follows: if one that wrote v came before one that wrote w, or before one that read w,
// then v came before w, and who read v came before who wrote w. That is repeated until nothing new follows (as in Biswas and Enea,
// "On the Complexity of Checking Transactional Consistency", 2019).
//
// Under snapshot isolation a transaction has two places in the order: that of its snapshot, and that of its commit. Who is replaced, or
// read, must commit before the other's snapshot; who reads what the other replaces must have its snapshot before the other's commit
// (as in Zhang et al., "Viper: A Fast Snapshot Isolation Checker", 2023).

const (
	maxRounds = 20 // of following what follows; more were never needed
	blockSize = 64 // bits of the writers that are followed at once
)

// A orderRule wants an order of all transactions.
type orderRule struct {
	name      string // of the anomaly if there is none, less -cycle-exists
	order     Kind   // that it must keep: of processes, or of time, or 0
	snapshots bool   // a transaction may read from an earlier place than that at which it writes
}

// orderRules has the strongest first.
var orderRules = []orderRule{
	{"PL-SS", Realtime, false},
	{"strong-snapshot-isolation", Realtime, true},
	{"strong-session-serializable", Process, false},
	{"strong-session-snapshot-isolation", Process, true},
	{"PL-3", 0, false},
	{"PL-2.99", 0, false},
	{"PL-SI", 0, true},
}

// saturate looks for a contradiction in all that follows from the order of transactions, where none was found before.
func (a *analysis) saturate() {
	if slices.ContainsFunc(a.anomalies, func(found Anomaly) bool { return a.forbidden[found.Type] }) {
		return
	}
	var satisfied []orderRule
	for _, r := range orderRules {
		impliesRule := func(other orderRule) bool { return other.order >= r.order && (r.snapshots || !other.snapshots) }
		if !a.forbidden[r.name+"-cycle-exists"] || slices.ContainsFunc(satisfied, impliesRule) {
			continue
		}
		satisfied = append(satisfied, r)
		if !a.Registers && !r.snapshots {
			continue // what nobody has read of a list can come last, in any order
		}
		if cycle, found := a.findContradiction(r); found {
			a.addAnomaly(Anomaly{Type: r.name + "-cycle-exists", Cycle: cycle})
			return
		}
	}
}

// findContradiction returns a cycle, unless there may be such an order. Without one, it was too long to find.
func (a *analysis) findContradiction(r orderRule) (cycle []Step, found bool) {
	originalEdges := len(a.edges)
	defer func() { a.edges = a.edges[:originalEdges] }()
	for _, reg := range a.registers {
		clear(reg.derived)
	}
	for range maxRounds {
		g := a.newEventGraph(r)
		if g.hasCycle(r.order == Realtime) {
			cycle, _ := g.shortestCycle(cycleClass{allowedKinds: WW | WR | RW | Derived, requiredKinds: WW | WR | RW, rw: rwAny}, r.order)
			return g.toTxnCycle(cycle), true
		}
		f := newReachability(g, r.order == Realtime)
		for block := range a.blocks(f) {
			f.computeAncestors(block)
			for _, c := range block {
				a.deriveEdges(f, c)
			}
		}
		if f.newOrderings == 0 {
			break
		}
	}
	return nil, false
}

// eventGraph is a graph of the places that transactions have in an order.
type eventGraph struct {
	*graph
	nodesPerTxn int32 // how many a transaction has: 1, or 2
}

func (p eventGraph) snapshot(at At) int32 { return p.nodesPerTxn * int32(at.Txn) }
func (p eventGraph) commit(at At) int32   { return p.nodesPerTxn*int32(at.Txn) + p.nodesPerTxn - 1 }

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
	for i := range edges {
		e := &edges[i]
		e.from, e.to = 2*e.from, 2*e.to
		if e.kind&RW != 0 {
			e.to++
		} else {
			e.from++
		}
	}
	txns := make([]Txn, 0, 2*len(a.txns))
	for _, t := range a.txns {
		edges = append(edges, edge{from: int32(len(txns)), to: int32(len(txns)) + 1})
		txns = append(txns, Txn{Outcome: Unknown, Invoked: t.Invoked}, Txn{Outcome: t.Outcome, Invoked: t.Invoked, Done: t.Done})
	}
	return eventGraph{newGraph(txns, edges), 2}
}

// toTxnCycle returns a cycle of places as one of transactions.
func (p eventGraph) toTxnCycle(cycle []Step) (steps []Step) {
	for _, s := range cycle {
		if s.Kind != 0 {
			s.From.Txn, s.To.Txn = s.From.Txn/int(p.nodesPerTxn), s.To.Txn/int(p.nodesPerTxn)
			steps = append(steps, s)
		}
	}
	return steps
}

// chunk is some of a register's versions, and their writers' bits.
type chunk struct {
	*register
	versions []int
	firstBit int // of the first
}

// blocks puts versions together that can be followed at once. Of a register with too many, each block has half of the one before.
func (a *analysis) blocks(f *reachability) func(yield func([]chunk) bool) {
	return func(yield func([]chunk) bool) {
		var block []chunk
		used, size := 0, blockSize/int(f.nodesPerTxn)
		for _, r := range a.registers {
			versions := r.committedVersions(f)
			slices.SortFunc(versions, func(v, w int) int {
				return int(f.position[f.commit(r.writers[v])] - f.position[f.commit(r.writers[w])])
			})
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

// committedVersions returns the versions that there were for certain.
func (r *register) committedVersions(f *reachability) (versions []int) {
	for v, w := range r.writers {
		if w.Txn >= 0 && f.committed[f.commit(w)] {
			versions = append(versions, v)
		}
	}
	return versions
}

// deriveEdges adds what follows for some versions of a register.
func (a *analysis) deriveEdges(f *reachability, c chunk) {
	later := make([]uint64, len(c.versions)) // by version: which come later
	for j, w := range c.versions {
		earlier := f.ancestors[f.commit(c.writers[w])]
		for _, at := range c.readers[w+1] {
			earlier |= f.ancestors[f.snapshot(at)] >> f.commitShift
		}
		for i := range c.versions {
			if i != j && earlier>>(c.firstBit+i)&1 != 0 {
				later[i] |= 1 << j
			}
		}
	}
	for i, v := range c.versions {
		for rest := later[i]; rest != 0; rest &= rest - 1 {
			j := bits.TrailingZeros64(rest)
			w := c.versions[j]
			if slices.Contains(c.derived[v], w) || hasVersionBetween(later, i, j) {
				continue
			}
			c.derived[v] = append(c.derived[v], w)
			f.newOrderings++
			a.addEdge(WW|Derived, c.writers[v], c.writers[w])
			for _, at := range c.readers[v+1] {
				a.addEdge(RW|Derived, at, c.writers[w])
			}
		}
	}
}

// hasVersionBetween says whether a version comes later than i and earlier than j, so that what follows for i and j follows from it.
func hasVersionBetween(later []uint64, i, j int) bool {
	for rest := later[i]; rest != 0; rest &= rest - 1 {
		k := bits.TrailingZeros64(rest)
		if k != j && later[k]>>j&1 != 0 && later[j]>>k&1 == 0 {
			return true
		}
	}
	return false
}
