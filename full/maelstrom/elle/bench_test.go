package elle

import (
	"math/rand/v2"
	"slices"
	"sort"
	"testing"
)

// serialHistory returns n transactions that take effect one after another, although up to 20
// overlap in time. As in the workloads, a transaction has up to 4 micro-operations and a key gets
// 16 writes. Every fourth transaction is read-only. Its j-th micro-operation reads the state as it
// was lag(j) transactions earlier.
func serialHistory(n int, registers bool, lag func(j int) int) []Txn {
	rng := rand.New(rand.NewPCG(1, 1))
	values := []int{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16}
	writers, keys := map[int][]int{}, []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}
	txns := make([]Txn, n)
	for i := range txns {
		txns[i] = Txn{Process: i % 20, Invoked: 2 * i, Done: 2*i + 1 + 2*rng.IntN(19)}
		for j := range 1 + rng.IntN(4) {
			// Each active key is half as likely as the previous one.
			slot := 0
			for slot < len(keys)-1 && rng.IntN(2) == 0 {
				slot++
			}
			op := Op{Write: i%4 > 0 && rng.IntN(3) > 0, Key: keys[slot]}
			if op.Write {
				writers[op.Key] = append(writers[op.Key], i)
				op.Value = len(writers[op.Key])
				if op.Value == len(values) { // the key is full, so replace it
					keys[slot] = slices.Max(keys) + 1
				}
			} else {
				before := i + 1
				if i%4 == 0 {
					before -= lag(j)
				}
				op.Found = values[:sort.SearchInts(writers[op.Key], before)]
				if registers {
					op.Found = op.Found[max(0, len(op.Found)-1):]
				}
			}
			txns[i].Ops = append(txns[i].Ops, op)
		}
	}
	return txns
}

func BenchmarkCheck(b *testing.B) {
	for _, registers := range []bool{false, true} {
		fresh := serialHistory(100_000, registers, func(int) int { return 0 })
		// The reads in this history use old but consistent snapshots.
		stale := serialHistory(100_000, registers, func(int) int { return 5000 })
		// Here each read of a transaction uses a different snapshot.
		skewed := serialHistory(100_000, registers, func(j int) int { return 10 * j })
		for _, model := range []string{"strict-serializable", "serializable", "snapshot-isolation"} {
			name := map[bool]string{false: "lists-", true: "registers-"}[registers] + model
			// The last argument says whether the history is valid under the model.
			benchmark(b, name, fresh, registers, model, true)
			benchmark(b, name+"-stale", stale, registers, model, model != DefaultModel)
			benchmark(b, name+"-skewed", skewed, registers, model, false)
		}
	}
}

func benchmark(b *testing.B, name string, txns []Txn, registers bool, model string, wantValid bool) {
	b.Run(name, func(b *testing.B) {
		for b.Loop() {
			r, err := Check(txns, Options{Registers: registers, Models: []string{model}})
			if err != nil || (len(r.Bad) == 0) != wantValid {
				b.Fatalf("Check = %v, %v, want valid = %v", r.Bad, err, wantValid)
			}
		}
	})
}
