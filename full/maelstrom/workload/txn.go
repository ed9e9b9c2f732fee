package workload

import (
	"cmp"
	"fmt"
	"math/rand/v2"
)

// The defaults for the corresponding Options.
const (
	defaultTxnKeys      = 10
	defaultMaxTxnLength = 4
	defaultMaxTxnWrites = 16
)

// A txn generates the workloads txn-list-append and txn-rw-register, like the generator of Jepsen's
// checker Elle. A transaction has 1 to maxLength micro-operations, each of which is a read or a
// write with equal probability. A few keys are active at a time, and each is twice as likely to be
// picked as the key before it. The values that are written to a key are 1, 2, 3 and so on, so the
// result of a read identifies the transaction that wrote it. Once a key has received maxWrites
// values, a new key replaces it.
type txn struct {
	write                string // the name of the write micro-operation, "append" or "w"
	maxLength, maxWrites int
	keys                 []int // the active keys
	written              []int // the number of values written to each key in keys
	nextKey              int
}

func newTxn(name string, o Options) *txn {
	keys := cmp.Or(o.Keys, defaultTxnKeys)
	t := &txn{
		write:     "append",
		maxLength: cmp.Or(o.MaxTxnLength, defaultMaxTxnLength),
		maxWrites: cmp.Or(o.MaxWritesPerKey, defaultMaxTxnWrites),
		written:   make([]int, keys),
		nextKey:   keys,
	}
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
		reply := Shape{Type: "txn_ok", Member: "txn", Array: true}
		return Exchange{body{"type": "txn", "txn": inv.Value}, reply}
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

// appendRandomOp appends a micro-operation as JSON.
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

// randomSlot returns an index in t.keys. The last has a probability of about 1/2, the one before it
// 1/4, and so on.
func (t *txn) randomSlot(rng *rand.Rand) int {
	for {
		for slot := len(t.keys) - 1; slot >= 0; slot-- {
			if rng.IntN(2) == 0 {
				return slot
			}
		}
	}
}
