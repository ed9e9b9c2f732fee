package workload

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// Each group of workers shares a key. The workers in the first half of a group only read. The
// others do twice as many cas operations as writes. At most 20 processes use a key.
func TestLinKVOperations(t *testing.T) {
	const nodes, seed = 3, 5
	w := newWorkload(t, "lin-kv", Options{Nodes: nodes, Concurrency: 12})
	rng, kinds, processesByKey := rand.New(rand.NewPCG(seed, 1)), map[string]int{}, map[string][]int{}
	for i := range 12_000 {
		// There are 12 workers in two groups of 6. Each worker gets a new process number every
		// 4,000 operations, so it has three in total.
		worker := Worker{Number: i % 12, Process: i%12 + i/4000*12}
		inv := w.Next(rng, worker)
		key, _ := splitPair(inv.Value)
		kinds[inv.F]++
		if isReader := worker.Number%6 < nodes; (inv.F == "read") != isReader {
			t.Fatalf("Next(worker %d) = %s, want a read: %v", worker.Number, inv.F, isReader)
		}
		if !slices.Contains(processesByKey[string(key)], worker.Process) {
			processesByKey[string(key)] = append(processesByKey[string(key)], worker.Process)
		}
	}
	if kinds["read"] != 6000 || kinds["write"] < 1800 || kinds["write"] > 2200 {
		t.Errorf("seed %d: operations %v, want 6000 reads, and about 2000 writes", seed, kinds)
	}
	// Each group has had 18 processes, so it still uses its first key.
	if len(processesByKey) != 2 || len(processesByKey["0"]) != 18 {
		t.Errorf("seed %d: the processes by key are %v, want 2 keys, with 18 processes on key 0",
			seed, processesByKey)
	}
	next := string(w.Next(rng, Worker{Number: 0, Process: 36}).Value) +
		string(w.Next(rng, Worker{Number: 1, Process: 37}).Value) +
		string(w.Next(rng, Worker{Number: 2, Process: 38}).Value) +
		string(w.Next(rng, Worker{Number: 0, Process: 36}).Value)
	if want := "[0,null][0,null][2,null][2,null]"; next != want {
		t.Errorf("Next for the 19th, 20th, 21st and again the 19th process = %s, want %s", next, want)
	}
}

func TestLinKVNeedsTwoClientsPerNode(t *testing.T) {
	for _, c := range []struct {
		nodes, clients int
		valid          bool
	}{
		{nodes: 5, clients: 10, valid: true},
		{nodes: 5, clients: 20, valid: true},
		{nodes: 1, clients: 2, valid: true},
		{nodes: 5, clients: 5, valid: false},
		{nodes: 5, clients: 15, valid: false},
		{nodes: 0, clients: 0, valid: true}, // the defaults
	} {
		want := fmt.Sprintf("must be a multiple of %d", 2*c.nodes)
		_, err := New("lin-kv", Options{Nodes: c.nodes, Concurrency: c.clients})
		if (err == nil) != c.valid || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("New(lin-kv) with %d nodes and %d clients returned the error %v, want valid = %v",
				c.nodes, c.clients, err, c.valid)
		}
	}
}
