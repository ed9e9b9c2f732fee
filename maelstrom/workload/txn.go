package workload

import (
	"cmp"
	"fmt"
	"math/rand/v2"
)

// What transactions are like unless the options say otherwise.
const (
	defaultTxnKeys      = 10
	defaultMaxTxnLength = 4
	defaultMaxTxnWrites = 16
)

// txn is the workload txn-list-append, or txn-rw-register. Transactions have 1 to maxLength micro-operations, as many reads as writes,
// on a few keys at a time, each of which is twice as likely as the one before. The values that are written to a key are 1, 2, 3 and
// so on, so that a read tells who wrote it; after maxWrites of them another key takes its place. That is Elle's generator.
type txn struct {
	write                string // the name of that micro-operation
	maxLength, maxWrites int
	keys                 []int // in use
	written              []int // by place in keys: how many values
	nextKey              int   // key
}

func newTxn(name string, o Options) *txn {
	keys := cmp.Or(o.Keys, defaultTxnKeys)
	t := &txn{write: "append", maxLength: cmp.Or(o.TxnLengthMax, defaultMaxTxnLength), maxWrites: cmp.Or(o.WritesMax, defaultMaxTxnWrites),
		written: make([]int, keys), nextKey: keys}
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

func (t *txn) Next(rng *rand.Rand, _ Worker) Invocation {
	value := []byte("[")
	for range 1 + rng.IntN(t.maxLength) {
		value = append(t.appendRandomOp(rng, value), ',')
	}
	value[len(value)-1] = ']'
	return Invocation{"txn", value}
}

// appendRandomOp appends a micro-operation.
func (t *txn) appendRandomOp(rng *rand.Rand, b []byte) []byte {
	for {
		read, slot := rng.IntN(2) == 0, t.randomSlot(rng)
		switch {
		case read:
			return fmt.Appendf(b, `["r",%d,null]`, t.keys[slot])
		case t.written[slot] < t.maxWrites:
			t.written[slot]++
			return fmt.Appendf(b, `[%q,%d,%d]`, t.write, t.keys[slot], t.written[slot])
		}
		t.keys[slot], t.written[slot] = t.nextKey, 0
		t.nextKey++
	}
}

// randomSlot returns a place in keys: the last with a probability of about a half, the one before with a quarter.
func (t *txn) randomSlot(rng *rand.Rand) int {
	for {
		for slot := len(t.keys) - 1; slot >= 0; slot-- {
			if rng.IntN(2) == 0 {
				return slot
			}
		}
	}
}
