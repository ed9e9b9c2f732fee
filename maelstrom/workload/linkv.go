package workload

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"

	"dongne/maelstrom/raw"
)

const (
	linKVValues    = 5  // that are written: 0 to 4
	linKVProcesses = 20 // that use a key, until another takes its place: so many operations of unknown end are the most that it has
	linKVNodes     = 5  // unless Options say how many there are
)

// linKV has keys that are read, written and compared and set. Each key belongs to a group of workers, two for each node: the
// first half reads, the others write once and compare and set twice of three times, as in Jepsen's test of a linearizable
// register. Upstream numbers the readers through all groups, so that none but the first has any; here each has them.
//
// The value of an operation is the key and what is asked or answered: [3,null], a read that is ok [3,1], a write [3,1], a cas
// [3,[1,4]].
type linKV struct {
	nodes  int
	groups []linKVGroup
	keys   int // so many were used
}

type linKVGroup struct {
	key       int
	processes []int // that have used it
}

func newLinKV(o Options) (Workload, error) {
	w := &linKV{nodes: cmp.Or(o.Nodes, linKVNodes)}
	size := 2 * w.nodes
	workers := cmp.Or(o.Concurrency, size)
	if workers%size != 0 {
		return Workload{}, fmt.Errorf("lin-kv needs two clients per node for each key, so the number of clients "+
			"must be a multiple of %d, not %d; use --concurrency 2n", size, workers)
	}
	return Workload{Next: w.Next, Request: requestLinKV, Idempotent: "read", Reusable: true}, nil
}

func (w *linKV) Next(rng *rand.Rand, worker Worker) Invocation {
	group, member := worker.Number/(2*w.nodes), worker.Number%(2*w.nodes)
	key := w.keyFor(group, worker.Process)
	switch {
	case member < w.nodes:
		return Invocation{"read", fmt.Appendf(nil, "[%d,null]", key)}
	case rng.IntN(3) == 0:
		return Invocation{"write", fmt.Appendf(nil, "[%d,%d]", key, rng.IntN(linKVValues))}
	}
	return Invocation{"cas", fmt.Appendf(nil, "[%d,[%d,%d]]", key, rng.IntN(linKVValues), rng.IntN(linKVValues))}
}

// keyFor returns the group's key for the process, a new one if enough others have used the old.
func (w *linKV) keyFor(group, process int) int {
	for len(w.groups) <= group {
		w.groups = append(w.groups, w.newGroup())
	}
	g := &w.groups[group]
	if !slices.Contains(g.processes, process) {
		if len(g.processes) == linKVProcesses {
			*g = w.newGroup()
		}
		g.processes = append(g.processes, process)
	}
	return g.key
}

func (w *linKV) newGroup() linKVGroup {
	w.keys++
	return linKVGroup{key: w.keys - 1}
}

func requestLinKV(inv Invocation) Exchange {
	key, value := splitPair(inv.Value)
	request, reply := body{"type": inv.F, "key": key}, Shape{Type: inv.F + "_ok"}
	switch inv.F {
	case "read":
		reply.Member, reply.Key = "value", key
	case "write":
		request["value"] = value
	case "cas":
		request["from"], request["to"] = splitPair(value)
	}
	return Exchange{request, reply}
}

// splitPair returns the two elements of an array that this package wrote.
func splitPair(array json.RawMessage) (first, second json.RawMessage) {
	pair := raw.Unmarshal[[2]json.RawMessage](array)
	return pair[0], pair[1]
}
