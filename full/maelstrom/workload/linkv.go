package workload

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"

	"dongne/full/maelstrom/rawjson"
)

const (
	linKVValues    = 5  // the values range from 0 to 4
	linKVProcesses = 20 // the most processes per key; this limits the unknown outcomes per key
	linKVNodes     = 5  // the default number of nodes
)

// A linKV generates reads, writes and compare-and-set (cas) operations, as in Jepsen's linearizable
// register test. The workers are divided into groups, and each group uses its own key. A group has
// two workers per node. The workers in the first half of a group only read. The others write one
// third of the time, and otherwise do a cas. Upstream Maelstrom picks the readers by their number
// among all workers, so only its first group has readers. Here every group has readers.
//
// An operation's value is a pair of the key and an argument or result: [3,null] for a read, [3,1]
// for a successful read or a write, and [3,[1,4]] for a cas.
type linKV struct {
	nodes  int
	groups []linKVGroup
	keys   int // the number of keys used so far
}

type linKVGroup struct {
	key       int
	processes []int // the processes that have used the key
}

func newLinKV(o Options) (Workload, error) {
	w := &linKV{nodes: cmp.Or(o.Nodes, linKVNodes)}
	size := 2 * w.nodes
	workers := cmp.Or(o.Concurrency, size)
	if workers%size != 0 {
		return Workload{}, fmt.Errorf(
			"lin-kv needs two clients per node for each key, so the number of clients "+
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
	from, to := rng.IntN(linKVValues), rng.IntN(linKVValues)
	return Invocation{"cas", fmt.Appendf(nil, "[%d,[%d,%d]]", key, from, to)}
}

// keyFor returns the group's current key. It switches to a new key if the given process is new to
// the key, and linKVProcesses other processes have already used it.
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
	pair := rawjson.Unmarshal[[2]json.RawMessage](array)
	return pair[0], pair[1]
}
