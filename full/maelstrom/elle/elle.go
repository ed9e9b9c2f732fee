// Package elle checks whether a history of transactions satisfies a consistency model. Start with
// [Check].
//
// It uses the method of Elle (Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from
// Experimental Observations", VLDB 2020). Every value is written only once, so a read identifies
// the transaction that wrote the value. This gives a graph of dependencies between transactions. A
// cycle in the graph is an anomaly, and the kinds of its edges determine which anomaly it is (Adya,
// "Weak Consistency", 1999).
//
// # Limitations
//
// For lists, reads reveal the order of all relevant versions, so the verdicts on serializability
// are exact. The problem is NP-complete in two cases: for registers, and for snapshot isolation if
// some values were never read. In these cases every reported anomaly is real, but the checker
// misses about 2 in 1,000 invalid histories.
//
// Weaker models are checked only against the order that reads reveal. For example, a dirty write
// (G0) of registers is found only if one of the transactions reads between its own writes. No
// checker can detect the dirty write without such a read. A later read returns either the last
// value or an older one, and the model "read uncommitted" allows both.
package elle

import (
	"fmt"
	"slices"
)

// A Txn is a transaction and its outcome.
type Txn struct {
	Ops     []Op // includes the results of reads only if Outcome is OK
	Outcome Outcome
	Process int // a process runs one transaction at a time
	Invoked int // the position of the invocation in the history
	Done    int // the position of the completion, if Outcome is OK
}

// An Op is a micro-operation, which is one read or write within a transaction.
type Op struct {
	Write bool // a write to a register or an append to a list; false for a read
	Key   int
	Value int   // the written value, which must be unique for the key
	Found []int // the result of a read; for a register it has at most one value
}

// An Outcome says whether a transaction committed.
type Outcome uint8

// OK means that the transaction committed, and Failed means that it aborted. Unknown means that
// either could have happened.
const (
	OK Outcome = iota
	Failed
	Unknown
)

// Options configures Check.
type Options struct {
	Registers bool     // the keys are registers, which a write overwrites, instead of lists
	Models    []string // the consistency models to check; the default is DefaultModel
}

// DefaultModel is the strongest consistency model.
const DefaultModel = "strict-serializable"

// A Result lists the anomalies in a history and the models that they rule out.
type Result struct {
	Anomalies []Anomaly // the first few of each type, most severe first
	Bad       []string  // the types of anomalies that the models forbid, most severe first
	Not       []string  // the weakest models that the anomalies rule out
	AlsoNot   []string  // the other models that they rule out
	Reads     int       // the number of reads that observed another transaction's write
	Empty     bool      // the dependency graph has no edges
}

// An Anomaly is a pattern in a history that some consistency models forbid.
type Anomaly struct {
	Type  string
	At    []At   // the micro-operations that show it, unless it is a cycle
	Value int    // the value of a garbage-read or duplicate-elements anomaly
	Cycle []Step // each step leads to the next, and the last one to the first
}

// At identifies a micro-operation by the index of its transaction and its index in that
// transaction.
type At struct{ Txn, Op int }

// A Step is an edge of the dependency graph. The transaction of From precedes the transaction of
// To.
type Step struct {
	Kind     Kind
	From, To At // Op is -1 for Process and Realtime steps
}

// Check searches for anomalies in txns, which must be sorted by Invoked. It takes time roughly
// linear in the number of micro-operations and values read. It fails if a model is unknown or if a
// value was written to a key twice.
func Check(txns []Txn, o Options) (Result, error) {
	a, err := newAnalysis(txns, o)
	if err == nil {
		err = a.duplicateWriteErr
	}
	if err != nil {
		return Result{}, err
	}
	a.checkReads()
	a.checkLostUpdates()
	a.readsOwnWrites = o.Registers && a.observesOwnWrites()
	for _, k := range a.orderedKeys {
		if o.Registers {
			a.addRegisterEdges(k)
		} else {
			a.addListEdges(k)
		}
	}
	a.addProcessEdges()
	a.findCycles()
	a.saturate()
	return a.result(), nil
}

func newAnalysis(txns []Txn, o Options) (*analysis, error) {
	if len(o.Models) == 0 {
		o.Models = []string{DefaultModel}
	}
	forbidden, err := Forbidden(o.Models...)
	if err != nil {
		return nil, err
	}
	a := &analysis{
		Options:   o,
		txns:      txns,
		forbidden: forbidden,
		keys:      map[int]*keyOps{},
		writes:    map[version]write{},
		nullList:  []int{},
	}
	a.indexOps()
	return a, nil
}

// An analysis is the state of one call to Check or Upstream.
type analysis struct {
	Options
	txns              []Txn
	forbidden         map[string]bool // the types of anomalies that the models forbid
	keys              map[int]*keyOps
	orderedKeys       []*keyOps // in order of first use
	writes            map[version]write
	duplicateWriteErr error // set if a value was written to a key twice
	nullList          []int // what a read of null counts as: [] for Check, and nil for Upstream
	registers         []*register
	readsOwnWrites    bool // for registers, the result of observesOwnWrites
	edges             []edge
	hasSelfEdge       bool // an edge from a transaction to itself was dropped
	anomalies         []Anomaly
}

// A keyOps lists the micro-operations on one key.
type keyOps struct {
	key    int
	writes []At // in order of invocation
	reads  []At // only from committed transactions
}

type version struct{ key, value int }

// A write identifies the micro-operation that wrote a version. Its number is the index of that
// micro-operation in keyOps.writes.
type write struct {
	At
	number int
}

const maxExamples = 3 // per type of anomaly

// addAnomaly records an anomaly. It skips the anomaly if maxExamples of the same type are already
// recorded, or if one of the same type is recorded for the same transaction.
func (a *analysis) addAnomaly(anomaly Anomaly) {
	sameType := 0
	for _, other := range a.anomalies {
		if other.Type != anomaly.Type {
			continue
		}
		sameType++
		if sameType == maxExamples || len(anomaly.At) > 0 && other.At[0].Txn == anomaly.At[0].Txn {
			return
		}
	}
	a.anomalies = append(a.anomalies, anomaly)
}

func (a *analysis) op(at At) *Op { return &a.txns[at.Txn].Ops[at.Op] }

// mayHaveCommitted reports whether the transaction's outcome is OK or Unknown.
func (a *analysis) mayHaveCommitted(at At) bool { return a.txns[at.Txn].Outcome != Failed }

// indexOps groups the micro-operations by key, and records the writer of each version.
func (a *analysis) indexOps() {
	for t := range a.txns {
		txn := &a.txns[t]
		for i := range txn.Ops {
			op, at := &txn.Ops[i], At{t, i}
			k := a.keys[op.Key]
			if k == nil {
				k = &keyOps{key: op.Key}
				a.keys[op.Key] = k
				a.orderedKeys = append(a.orderedKeys, k)
			}
			if !op.Write {
				if txn.Outcome == OK {
					k.reads = append(k.reads, at)
				}
				continue
			}
			v := version{op.Key, op.Value}
			if _, twice := a.writes[v]; !twice {
				a.writes[v] = write{at, len(k.writes)}
			} else if a.duplicateWriteErr == nil {
				a.duplicateWriteErr = fmt.Errorf(
					"elle: %d was written to key %d twice, so reads cannot identify its writer",
					op.Value, op.Key)
			}
			k.writes = append(k.writes, at)
		}
	}
}

// addEdge adds a dependency between two transactions. It drops an edge from a transaction to
// itself.
func (a *analysis) addEdge(kind Kind, from, to At) {
	if from.Txn == to.Txn {
		a.hasSelfEdge = true
		return
	}
	a.edges = append(a.edges, edge{int32(from.Txn), int32(to.Txn), int32(from.Op), int32(to.Op), kind})
}

// addProcessEdges orders the committed transactions of each process, if the models require process
// order. It does nothing if the models require real-time order, because real-time order implies
// process order.
func (a *analysis) addProcessEdges() {
	if a.needsRealtime() || !a.forbidden["G0-process"] {
		return
	}
	last := map[int]int{}
	for t := range a.txns {
		txn := &a.txns[t]
		if txn.Outcome != OK {
			continue
		}
		if previous, ok := last[txn.Process]; ok {
			a.addEdge(Process, At{previous, -1}, At{t, -1})
		}
		last[txn.Process] = t
	}
}

// needsRealtime reports whether the models require real-time order. In that order, a transaction T
// follows every transaction that completed before T was invoked.
func (a *analysis) needsRealtime() bool { return a.forbidden["G0-realtime"] }

func (a *analysis) result() Result {
	r := Result{
		Anomalies: a.anomalies,
		Empty:     len(a.edges) == 0 && !(a.needsRealtime() && a.hasRealtimeEdge()),
	}
	slices.SortStableFunc(r.Anomalies, func(x, y Anomaly) int { return severity(x.Type) - severity(y.Type) })
	var types []string
	for _, anomaly := range r.Anomalies {
		if slices.Contains(types, anomaly.Type) {
			continue
		}
		types = append(types, anomaly.Type)
		if a.forbidden[anomaly.Type] {
			r.Bad = append(r.Bad, anomaly.Type)
		}
	}
	if len(types) > 0 {
		r.Not, r.AlsoNot = RuledOut(types...)
	}
	for _, e := range a.edges {
		if e.kind == WR { // self-edges were dropped, so this read saw another transaction's write
			r.Reads++
		}
	}
	return r
}

// hasRealtimeEdge reports whether any transaction committed before another was invoked.
func (a *analysis) hasRealtimeEdge() bool {
	return slices.ContainsFunc(a.txns, func(t Txn) bool {
		return t.Outcome == OK && t.Done < a.txns[len(a.txns)-1].Invoked
	})
}
