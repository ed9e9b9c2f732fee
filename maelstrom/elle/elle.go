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
// are exact. For registers, and for snapshot isolation with values that were never read, the
// problem is NP-complete. Every reported anomaly is then real, but about 2 in 1,000 invalid
// histories may pass.
//
// Weaker models are checked only against the order that reads reveal. For example, a dirty write
// (G0) of registers is found only if one of the transactions reads between its own writes. No
// checker can detect it otherwise: a later read returns either the last value or an older one, and
// read uncommitted allows both.
package elle

import (
	"fmt"
	"slices"
)

// A Txn is a transaction, and how it ended.
type Txn struct {
	Ops     []Op // with what was found if it is OK; otherwise as it was asked for
	Outcome Outcome
	Process int // does one transaction after the other
	Invoked int // its place in the history, as Done
	Done    int // when it was known to be OK
}

// An Op is a micro-operation of a transaction.
type Op struct {
	Write bool // of a register, or an append to a list; otherwise it is a read
	Key   int
	Value int   // that is written; no other transaction writes it to the key
	Found []int // by a read: a list, or of a register one value or none
}

// An Outcome is what is known of a transaction.
type Outcome uint8

// Of a transaction it is known that it happened, that it did not, or nothing.
const (
	OK Outcome = iota
	Failed
	Unknown
)

// Options of Check.
type Options struct {
	Registers bool     // a write replaces what was there; otherwise it appends to a list
	Models    []string // of consistency, that the transactions should keep; none: DefaultModel
}

// DefaultModel is the strongest.
const DefaultModel = "strict-serializable"

// A Result is what was found.
type Result struct {
	Anomalies []Anomaly // the worst first; of each type the first few
	Bad       []string  // the types of those that the models forbid, the worst first
	Not       []string  // the weakest models that the anomalies rule out
	AlsoNot   []string  // all others that they do
	Reads     int       // of what another transaction wrote
	Empty     bool      // no transaction has to do with any other
}

// An Anomaly is something that some models forbid.
type Anomaly struct {
	Type  string
	At    []At   // the micro-operations that show it, unless it is a cycle
	Value int    // that nobody wrote, or that was read twice
	Cycle []Step // each leads to the next, and the last to the first
}

// At is the place of a micro-operation.
type At struct{ Txn, Op int }

// A Step says that a transaction came before another.
type Step struct {
	Kind     Kind
	From, To At // for Process and Realtime without micro-operations: Op is -1
}

// Check looks for anomalies in transactions, sorted by Invoked. Its time is about linear in the number of micro-operations and
// of values read. An error means that there can be no verdict.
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
	a := &analysis{Options: o, txns: txns, forbidden: forbidden, keys: map[int]*keyOps{}, writes: map[version]write{}, nullList: []int{}}
	a.indexOps()
	return a, nil
}

// analysis is one Check.
type analysis struct {
	Options
	txns              []Txn
	forbidden         map[string]bool // types of anomalies
	keys              map[int]*keyOps
	orderedKeys       []*keyOps // the keys, by their first use
	writes            map[version]write
	duplicateWriteErr error // a value was written twice to a key
	nullList          []int // what a read of null counts as
	registers         []*register
	readsOwnWrites    bool // of registers: transactions find what they have written themselves
	edges             []edge
	hasSelfEdge       bool // there would be an edge from a transaction to itself
	anomalies         []Anomaly
}

// keyOps is all that concerns one key.
type keyOps struct {
	name   int
	writes []At // all, by their transactions' invocation
	reads  []At // of transactions that are OK
}

type version struct{ key, value int }

// write is who wrote a version: the key's write of that number.
type write struct {
	At
	number int
}

const maxExamples = 3 // of one type of anomaly

// addAnomaly keeps an anomaly, unless there are enough like it, or one of the same transaction.
func (a *analysis) addAnomaly(anomaly Anomaly) {
	sameType := 0
	for _, other := range a.anomalies {
		if other.Type != anomaly.Type {
			continue
		}
		if sameType++; sameType == maxExamples || len(anomaly.At) > 0 && other.At[0].Txn == anomaly.At[0].Txn {
			return
		}
	}
	a.anomalies = append(a.anomalies, anomaly)
}

func (a *analysis) op(at At) *Op { return &a.txns[at.Txn].Ops[at.Op] }

// mayHaveCommitted says that the transaction happened, for all that is known.
func (a *analysis) mayHaveCommitted(at At) bool { return a.txns[at.Txn].Outcome != Failed }

func (a *analysis) indexOps() {
	for t := range a.txns {
		txn := &a.txns[t]
		for i := range txn.Ops {
			op, at := &txn.Ops[i], At{t, i}
			k := a.keys[op.Key]
			if k == nil {
				k = &keyOps{name: op.Key}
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
				a.duplicateWriteErr = fmt.Errorf("elle: %d was written to key %d twice, so reads cannot identify its writer",
					op.Value, op.Key)
			}
			k.writes = append(k.writes, at)
		}
	}
}

// addEdge adds that a transaction came before another.
func (a *analysis) addEdge(kind Kind, from, to At) {
	if from.Txn == to.Txn {
		a.hasSelfEdge = true
		return
	}
	a.edges = append(a.edges, edge{int32(from.Txn), int32(to.Txn), int32(from.Op), int32(to.Op), kind})
}

// addProcessEdges adds the order of each process's transactions, where models care for it and not for time, which implies it.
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

// needsRealtime says that a transaction must see what had ended before it began.
func (a *analysis) needsRealtime() bool { return a.forbidden["G0-realtime"] }

func (a *analysis) result() Result {
	r := Result{Anomalies: a.anomalies, Empty: len(a.edges) == 0 && !(a.needsRealtime() && a.hasRealtimeEdge())}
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
		if e.kind == WR { // never to itself
			r.Reads++
		}
	}
	return r
}

// hasRealtimeEdge says whether a transaction ended before another began.
func (a *analysis) hasRealtimeEdge() bool {
	return slices.ContainsFunc(a.txns, func(t Txn) bool { return t.Outcome == OK && t.Done < a.txns[len(a.txns)-1].Invoked })
}
