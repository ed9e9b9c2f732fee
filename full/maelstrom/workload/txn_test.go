package workload

import (
	"encoding/json"
	"math/rand/v2"
	"testing"
)

// Transactions have 1 to 4 micro-operations, half of which are writes. The values of each key count
// from 1 to at most 16, and the last active key gets about half of the operations.
func TestTxnOperations(t *testing.T) {
	for _, name := range []string{"txn-list-append", "txn-rw-register"} {
		w := newTxn(name, Options{})
		rng := rand.New(rand.NewPCG(1, 1))
		lengths, written, writes, total := map[int]int{}, map[int]int{}, 0, 0
		onLastKey := 0
		for range 10_000 {
			// Each micro-operation is [function, key, value].
			var ops [][3]any
			if err := json.Unmarshal(w.Next(rng, Worker{}).Value, &ops); err != nil {
				t.Fatal(err)
			}
			lengths[len(ops)]++
			for _, op := range ops {
				key := int(op[1].(float64))
				if key == w.keys[len(w.keys)-1] {
					onLastKey++
				}
				total++
				if op[0] == "r" {
					continue
				}
				writes++
				written[key]++
				if op[0] != w.write || int(op[2].(float64)) != written[key] || written[key] > defaultMaxTxnWrites {
					t.Fatalf("%s: Next generated %v, want a write of %d, which must be at most %d",
						name, op, written[key], defaultMaxTxnWrites)
				}
			}
		}
		if len(lengths) != defaultMaxTxnLength || lengths[1] < 2300 || lengths[4] < 2300 {
			t.Errorf("%s: the counts by transaction length are %v, want about the same for 1 to 4",
				name, lengths)
		}
		aboutHalf := func(n int) bool { return n >= total*45/100 && n <= total*55/100 }
		if !aboutHalf(writes) || !aboutHalf(onLastKey) {
			t.Errorf("%s: %d of %d micro-operations write and %d use the last key, want about half each",
				name, writes, total, onLastKey)
		}
	}
}
