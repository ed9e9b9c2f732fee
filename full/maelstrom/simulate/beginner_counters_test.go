//go:build system

package simulate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/node"
)

// The test runs two counters that beginners often write. Their only flaw is that seq-kv can give
// them stale values, so a stale final read is the only failure that the checker is allowed to
// report.
func TestBeginnerCountersFailOnlyByStaleReads(t *testing.T) {
	for _, c := range []struct {
		name        string
		spec        node.Spec
		alwaysValid bool
	}{
		{name: "one key per node, read repeatedly", spec: keyPerNodeCounter(8), alwaysValid: true},
		{
			name:        "one shared key, read with a no-op cas, on lin-kv",
			spec:        casLoopCounter("lin-kv"),
			alwaysValid: true,
		},
		{name: "the same on seq-kv", spec: casLoopCounter("seq-kv"), alwaysValid: false},
	} {
		failures := 0
		for seed := uint64(1); seed <= 3; seed++ {
			s := schedule("g-counter", seed)
			// Messages stay in order, as between processes on one machine.
			s.Latency, s.LatencyDistribution = 5*time.Millisecond, network.Constant
			results := playWith(t, s, c.spec)
			if results.Strict != check.True {
				failures++
			}
			isOtherFailure := func(reason string) bool { return !strings.Contains(reason, "final read at ") }
			if slices.ContainsFunc(results.Reasons, isOtherFailure) {
				t.Errorf("%s, seed %d: got the reasons %q, want only stale final reads",
					c.name, seed, results.Reasons)
			}
		}
		if (failures == 0) != c.alwaysValid {
			t.Errorf("%s: %d of 3 runs failed, want failures: %v", c.name, failures, !c.alwaysValid)
		}
	}
}

// keyPerNodeCounter returns a counter in which each node stores its own sum in a separate key. A
// read fetches all keys the given number of times, and adds up the last round.
func keyPerNodeCounter(rounds int) node.Spec {
	return node.Spec{Name: "own keys", New: func(s node.Start) (node.Program, error) {
		ownSum := 0.0
		return serviceClientSpec("seq-kv", func(request, response jsonObject) (query, reply jsonObject) {
			switch {
			case request["type"] == "add" && response == nil:
				ownSum += request["delta"].(float64)
				return jsonObject{"type": "write", "key": s.ID, "value": ownSum}, nil
			case request["type"] == "add":
				return nil, jsonObject{"type": "add_ok"}
			}
			reads, _ := request["reads"].(int) // the request map also stores the read's progress
			sum, _ := request["sum"].(float64)
			if value, ok := response["value"].(float64); ok {
				sum += value
			}
			if reads == rounds*len(s.Nodes) {
				return nil, jsonObject{"type": "read_ok", "value": sum}
			}
			if reads%len(s.Nodes) == 0 {
				sum = 0 // start the next round
			}
			request["reads"], request["sum"] = reads+1, sum
			return jsonObject{"type": "read", "key": s.Nodes[reads%len(s.Nodes)]}, nil
		}).New(s)
	}}
}

// casLoopCounter returns a counter that reads the sum and then updates it with a compare-and-set
// (cas). It repeats both steps until the cas succeeds. A client's read does the same with a delta
// of 0.
func casLoopCounter(store string) node.Spec {
	return serviceClientSpec(store, func(request, response jsonObject) (query, reply jsonObject) {
		delta, _ := request["delta"].(float64)
		// request["read"] holds the value that was read, and is set only while a cas is pending.
		casFailed := response["type"] == "error" && request["read"] != nil
		switch {
		case response == nil || casFailed:
			delete(request, "read")
			return jsonObject{"type": "read", "key": "sum"}, nil
		case response["type"] == "cas_ok":
			if request["type"] == "add" {
				return nil, jsonObject{"type": "add_ok"}
			}
			return nil, jsonObject{"type": "read_ok", "value": request["read"]}
		}
		value, _ := response["value"].(float64) // 0 if the key does not exist yet
		request["read"] = value
		return jsonObject{
			"type": "cas", "key": "sum", "from": value, "to": value + delta, "create_if_not_exists": true,
		}, nil
	})
}
