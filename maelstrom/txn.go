package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

const (
	readUncommitted = "read-uncommitted"
	readCommitted   = "read-committed"
)

// registers checks transactions that read and write registers. Each value is written once, so a
// read names the transaction that it depends on. The invariant is that no transaction depends on
// itself, even through other transactions:
//
//	T1  w x=1, r y=2    T1 read from T2, so it is later
//	T2  w y=2, r x=1    T2 read from T1, so it is later too, which is INVALID under read-committed
//
// The anomalies' names are from Atul Adya's thesis "Weak Consistency" (1999). Read-uncommitted
// forbids only G0, a cycle of overwrites. Read-committed also forbids a cycle with reads (G1c), and
// reading a value that was aborted (G1a) or that its own transaction overwrites (G1b). Both allow a
// read to be stale forever.
type registers struct {
	*harness
	txns    []*txn
	writers map[int]*txn // by value
	hasRead bool         // whether any transaction has read a value of another one
}

type txn struct {
	number   int // its index in txns
	endedAt  int // the length of txns when its request ended
	node     string
	ops      []microOp
	outcome  outcome
	exchange pattern // for its request and reply
}

// A microOp is a read or a write. A read has the value 0 unless the node has returned another one.
type microOp struct {
	kind       string // "r" or "w"
	key, value int
}

// encoded returns the operation in the form that messages have.
func (op microOp) encoded() [3]any {
	if op.value == 0 {
		return [3]any{op.kind, op.key, nil}
	}
	return [3]any{op.kind, op.key, op.value}
}

func (t *txn) encoded() (ops [][3]any) {
	for _, op := range t.ops {
		ops = append(ops, op.encoded())
	}
	return ops
}

func (t *txn) String() string { return fmt.Sprintf("%s on %s", encode(t.encoded()), t.node) }

// lastWrite returns the last value that the operations write to a key, or 0.
func lastWrite(ops []microOp, key int) int {
	for _, op := range slices.Backward(ops) {
		if op.kind == "w" && op.key == key {
			return op.value
		}
	}
	return 0
}

// These counts reveal bugs that break no rule.
const (
	remoteReads = "Reads of another node's write"
	blindReads  = "Reads that miss their transaction's write"
)

func newRegisters(h *harness) workload {
	if len(h.nodes) > 1 {
		h.counts[remoteReads] = 0 // A 0 reveals nodes that do not replicate.
	}
	return &registers{harness: h, writers: map[int]*txn{}}
}

func (r *registers) setup(string) {}

func (r *registers) step(client int, node string) {
	r.inPair(client, func(client int) {
		ops := make([]microOp, 1+rand.N(4))
		for i := range ops {
			ops[i] = microOp{kind: pick("r", "w"), key: pickKey(len(r.writers))}
		}
		r.transact(r.call, client, node, ops)
	})
}

// transact gives each write a new value, sends the transaction, and checks the reply.
func (r *registers) transact(send sender, client int, node string, ops []microOp) {
	t := &txn{number: len(r.txns), node: node, ops: ops, outcome: open}
	r.txns = append(r.txns, t)
	for i, op := range ops {
		if op.kind == "w" {
			ops[i].value = firstValue + len(r.writers)
			r.writers[ops[i].value] = t
		}
	}
	reply, result := send(client, node, object{"type": "txn", "txn": t.encoded()})
	t.outcome = result
	t.exchange = r.exchange
	t.endedAt = len(r.txns)
	var returned [][]any
	if result != acknowledged || !r.decode(node, reply, "txn", &returned) {
		return
	}
	for i, op := range ops {
		if op.kind == "r" && i < len(returned) && len(returned[i]) == 3 {
			value, _ := returned[i][2].(float64) // The comparison below rejects any other type.
			ops[i].value = int(value)
		}
	}
	if encode(returned) != encode(t.encoded()) {
		f := invalid("A reply must repeat the request's operations, and a read must have a written value, "+
			"or null if there is none. But %s returned %.200s instead of %s.",
			node, reply["txn"], encode(t.encoded()))
		r.stop(f.show(r.exchange))
	}
	for _, op := range ops {
		writer := r.writers[op.value]
		if writer == nil || writer == t {
			continue
		}
		r.hasRead = true
		if writer.node != node {
			r.counts[remoteReads]++
		}
	}
	r.checkReads(t)
}

// checkReads checks the origin of each value that a transaction has read.
func (r *registers) checkReads(t *txn) {
	for i, op := range t.ops {
		if op.kind != "r" || op.value == 0 {
			continue
		}
		write := microOp{"w", op.key, op.value}
		writer := r.writers[op.value]
		var f *failure
		switch {
		case writer == nil || !slices.Contains(writer.ops, write):
			f = invalid("A value must come from a client, but %v read %d, which no client had written "+
				"to the key %d.", t, op.value, op.key)
		case r.model == readUncommitted: // It has none of the rules below.
		case writer.outcome == rejected:
			f = invalid("A transaction must not read an aborted write (G1a), but %v read %d from %v, "+
				"which was rejected.", t, op.value, writer)
		case writer != t && lastWrite(writer.ops, op.key) != op.value:
			f = invalid("A transaction must not read an intermediate value (G1b), but %v read %d from "+
				"%v, which overwrites it.", t, op.value, writer)
		case slices.Contains(t.ops[i:], write):
			f = invalid("A transaction must run in order, but %v read %d before it wrote it.", t, op.value)
		}
		if f != nil {
			r.stop(f.traceSend(t.node, op.value).traceDelivery(t.node, op.value).blame(t.exchange))
		}
	}
}

func (r *registers) finish() {
	for _, t := range r.txns {
		r.checkReads(t) // A writer may have been rejected after the read.
	}
	dependencies := r.findDependencies()
	for _, t := range r.txns {
		if cycle := findCycle(t, dependencies); cycle != nil {
			r.stop(explainCycle(cycle))
			return
		}
	}
	if r.replyCounts["txn_ok"] > 0 && !r.hasRead {
		r.stop(unknown("The run tested nothing, because no transaction read a value that another " +
			"one had written. Do the nodes store their writes?"))
	}
}

// A dependency shows that one transaction is later than another, because it read or overwrote a
// value of that one.
type dependency struct {
	later, earlier *txn
	value          int
	overwrote      bool
}

// findDependencies returns the dependencies that the model counts, by their later transaction. A
// register shows only its latest value, so an overwrite is known only from a transaction that both
// reads and writes the key.
func (r *registers) findDependencies() map[*txn][]dependency {
	found := map[*txn][]dependency{}
	add := func(d dependency) {
		if d.overwrote || r.model == readCommitted {
			found[d.later] = append(found[d.later], d)
		}
	}
	readsOwnWrites := r.readsOwnWrites()
	for _, t := range r.txns {
		for i, op := range t.ops {
			writer := r.writers[op.value]
			if writer == nil || writer == t || writer.outcome != acknowledged {
				continue
			}
			writesLater := lastWrite(t.ops[i:], op.key) != 0
			add(dependency{later: t, earlier: writer, value: op.value, overwrote: writesLater})
			if own := lastWrite(t.ops[:i], op.key); own != 0 && readsOwnWrites {
				add(dependency{later: writer, earlier: t, value: own, overwrote: true})
			}
		}
	}
	return found
}

// readsOwnWrites reports whether a read seems to return its transaction's own write or a later one.
// Neither model requires that. If it holds, any other value shows that the write was overwritten.
func (r *registers) readsOwnWrites() bool {
	observed := false
	for _, t := range r.txns {
		for i, op := range t.ops {
			if t.outcome != acknowledged || op.kind != "r" || lastWrite(t.ops[:i], op.key) == 0 {
				continue
			}
			writer := r.writers[op.value]
			if writer == nil || writer.endedAt <= t.number {
				r.counts[blindReads]++ // The value is older than the transaction.
			}
			observed = observed || writer == t
		}
	}
	return observed && r.counts[blindReads] == 0
}

// findCycle returns a shortest cycle whose first transaction is start, or nil. Every cycle has a
// first transaction, so the search can skip those that were sent earlier, which are nearly all.
func findCycle(start *txn, dependencies map[*txn][]dependency) []dependency {
	paths := map[*txn][]dependency{} // from start to each transaction
	for queue := []*txn{start}; len(queue) > 0; queue = queue[1:] {
		for _, d := range dependencies[queue[0]] {
			if d.earlier.number < start.number || paths[d.earlier] != nil {
				continue
			}
			paths[d.earlier] = append(slices.Clone(paths[d.later]), d)
			if d.earlier == start {
				return paths[start]
			}
			queue = append(queue, d.earlier)
		}
	}
	return nil
}

func explainCycle(cycle []dependency) *failure {
	anomaly := "G0"
	var lines []string
	for i, d := range cycle {
		verb := "overwrote"
		if !d.overwrote {
			verb = "read"
			anomaly = "G1c"
		}
		next := (i + 1) % len(cycle)
		lines = append(lines, fmt.Sprintf("  T%d %v %s T%d's %d", i+1, d.later, verb, next+1, d.value))
	}
	f := invalid("Transactions must have an order (%s), but each of these is later than another:\n%s",
		anomaly, strings.Join(lines, "\n"))
	for _, d := range cycle {
		f.traceSend(d.earlier.node, d.value).show(d.later.exchange)
	}
	return f
}
