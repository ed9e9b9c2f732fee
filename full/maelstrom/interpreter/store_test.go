package interpreter

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// A store partition drops requests, replies or both, and never a message between nodes.
func TestStorePartitionCutsOnlyServices(t *testing.T) {
	nodes := []string{"n0", "n1", "n2"}
	n := newNemesis(nil, nodes, time.Second, rand.New(rand.NewPCG(1, 1)), false)
	type losses struct{ requests, replies bool }
	seen := map[losses]bool{}
	for range 50 {
		cut := n.startFault(&faultPlan{kind: "store-partition"}).Cut
		if len(cut) == 0 {
			t.Fatal("startFault() returned a store partition that cuts nothing")
		}
		for _, node := range nodes {
			seen[losses{slices.Contains(cut["seq-kv"], node), slices.Contains(cut[node], "seq-kv")}] = true
			if slices.ContainsFunc(cut[node], func(sender string) bool { return slices.Contains(nodes, sender) }) {
				t.Errorf("%s is cut off from another node: %v", node, cut)
			}
		}
	}
	if len(seen) != 4 {
		t.Errorf("nodes lost %+v, want all four combinations", seen)
	}
}
