package workload

import (
	"cmp"
	"fmt"
	"math/rand/v2"
)

// What transactions are like unless the options say otherwise.
const (
	txnKeys      = 10
	txnLengthMax = 4
	txnWritesMax = 16
)

// txn is the workload txn-list-append, or txn-rw-register. Transactions have 1 to lengthMax micro-operations, as many reads as writes,
// on a few keys at a time, each of which is twice as likely as the one before. The values that are written to a key are 1, 2, 3 and
// so on, so that a read tells who wrote it; after writesMax of them another key takes its place. That is Elle's generator.
type txn struct {
	write                string // the name of that micro-operation
	lengthMax, writesMax int
	keys                 []int // in use
	written              []int // by place in keys: how many values
	next                 int   // key
}

func newTxn(name string, o Options) *txn {
	keys := cmp.Or(o.Keys, txnKeys)
	t := &txn{write: "append", lengthMax: cmp.Or(o.TxnLengthMax, txnLengthMax), writesMax: cmp.Or(o.WritesMax, txnWritesMax),
		written: make([]int, keys), next: keys}
	if name == "txn-rw-register" {
		t.write = "w"
	}
	for i := range keys {
		t.keys = append(t.keys, i)
	}
	return t
}

func (t *txn) workload() Workload {
	request := func(inv Invocation) Exchange {
		return Exchange{body{"type": "txn", "txn": inv.Value}, Shape{Type: "txn_ok", Member: "txn", Array: true}}
	}
	return Workload{Next: t.Next, Request: request, Reusable: true}
}

func (t *txn) Next(r *rand.Rand, _ Worker) Invocation {
	value := []byte("[")
	for range 1 + r.IntN(t.lengthMax) {
		value = append(t.op(r, value), ',')
	}
	value[len(value)-1] = ']'
	return Invocation{"txn", value}
}

// op appends a micro-operation.
func (t *txn) op(r *rand.Rand, b []byte) []byte {
	for {
		read, at := r.IntN(2) == 0, t.draw(r)
		switch {
		case read:
			return fmt.Appendf(b, `["r",%d,null]`, t.keys[at])
		case t.written[at] < t.writesMax:
			t.written[at]++
			return fmt.Appendf(b, `[%q,%d,%d]`, t.write, t.keys[at], t.written[at])
		}
		t.keys[at], t.written[at] = t.next, 0
		t.next++
	}
}

// draw returns a place in keys: the last with a probability of about a half, the one before with a quarter.
func (t *txn) draw(r *rand.Rand) int {
	for {
		for at := len(t.keys) - 1; at >= 0; at-- {
			if r.IntN(2) == 0 {
				return at
			}
		}
	}
}
