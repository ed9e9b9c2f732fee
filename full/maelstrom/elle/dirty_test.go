package elle

import (
	"math/rand/v2"
	"slices"
	"testing"

	"dongne/full/internal/testsize"
)

// A weakStore is a kind of register store that interleaves the micro-operations of transactions.
type weakStore uint8

const (
	direct   weakStore = iota // writes apply immediately, so transactions overwrite each other
	buffered                  // writes apply on commit, and a transaction does not read its own writes
	stale                     // writes apply on commit, a transaction reads its own writes, and other reads can be stale
	numWeakStores
)

// runRandomTxns runs random transactions on the store. It returns the history, and each register's
// writes in the order in which they took effect.
func (store weakStore) runRandomTxns(rng *rand.Rand) (txns []Txn, written [2][]At) {
	value := 0
	for range 3 + rng.IntN(4) {
		t := Txn{Process: len(txns), Invoked: -1}
		for range 1 + rng.IntN(5) {
			value++
			t.Ops = append(t.Ops, Op{Write: rng.IntN(2) == 0, Key: rng.IntN(len(written)), Value: value})
		}
		txns = append(txns, t)
	}
	next := make([]int, len(txns)) // the index of each transaction's next micro-operation
	for now, firstOpen := 0, 0; firstOpen < len(txns); now++ {
		// Advance one of the three oldest unfinished transactions.
		i := firstOpen + rng.IntN(min(3, len(txns)-firstOpen))
		t := &txns[i]
		if t.Invoked < 0 {
			t.Invoked = now
		}
		if next[i] < len(t.Ops) {
			store.execute(rng, txns, &written, At{i, next[i]})
			next[i]++
		} else if t.Done == 0 {
			t.Done = now
			for j, op := range t.Ops {
				if op.Write && store != direct {
					written[op.Key] = append(written[op.Key], At{i, j})
				}
			}
		}
		for firstOpen < len(txns) && txns[firstOpen].Done > 0 {
			firstOpen++
		}
	}
	slices.SortStableFunc(txns, func(a, b Txn) int { return a.Invoked - b.Invoked })
	return txns, written
}

func (store weakStore) execute(rng *rand.Rand, txns []Txn, written *[2][]At, at At) {
	t, op := &txns[at.Txn], &txns[at.Txn].Ops[at.Op]
	seen := written[op.Key]
	switch {
	case op.Write && store == direct:
		written[op.Key] = append(seen, at)
	case op.Write:
	default:
		if store == stale {
			seen = seen[:len(seen)-rng.IntN(len(seen)+1)]
			for i, own := range t.Ops[:at.Op] {
				if own.Write && own.Key == op.Key {
					seen = []At{{at.Txn, i}}
				}
			}
		}
		if len(seen) > 0 {
			last := seen[len(seen)-1]
			op.Found = []int{txns[last.Txn].Ops[last.Op].Value}
		}
	}
}

// hasWriteCycle reports whether the actual order of writes has a cycle among the n transactions.
func hasWriteCycle(written [2][]At, n int) bool {
	before := make([][]bool, n)
	for i := range before {
		before[i] = make([]bool, n)
	}
	for _, writes := range written {
		for i := 1; i < len(writes); i++ {
			from, to := writes[i-1].Txn, writes[i].Txn
			before[from][to] = before[from][to] || from != to
		}
	}
	// Compute the transitive closure (Floyd-Warshall).
	for k := range n {
		for i := range n {
			for j := range n {
				before[i][j] = before[i][j] || before[i][k] && before[k][j]
			}
		}
	}
	for i := range before {
		if before[i][i] {
			return true
		}
	}
	return false
}

// Under read-uncommitted, every dirty write that Check reports is real, and Check finds some of the
// real ones. A store that orders its writes correctly always passes, even if its reads are stale or
// miss the transaction's own writes.
func TestReportedDirtyWritesAreReal(t *testing.T) {
	for store := range numWeakStores {
		dirty, found := 0, 0
		for seed := range uint64(20 * testsize.Number(t, "DONGNE_SEEDS", 25)) {
			txns, written := store.runRandomTxns(rand.New(rand.NewPCG(seed, 1)))
			result, err := Check(txns, Options{Registers: true, Models: []string{"read-uncommitted"}})
			if err != nil {
				t.Fatal(err)
			}
			isDirty := hasWriteCycle(written, len(txns))
			if isDirty {
				dirty++
			}
			if len(result.Bad) > 0 {
				found++
				if !isDirty {
					t.Fatalf("store %d, seed %d: Check found %v, want no anomaly because the writes have no cycle:\n%s",
						store, seed, result.Bad, formatTxns(txns))
				}
			}
		}
		t.Logf("store %d: %d histories with dirty writes, %d found", store, dirty, found)
		if store == direct && found < dirty/20 || store != direct && dirty > 0 {
			t.Errorf("store %d: Check found %d of %d dirty histories, "+
				"want 5%% found for the direct store and none dirty for the others",
				store, found, dirty)
		}
	}
}
