package interpreter

import (
	"fmt"
	"testing"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/network"

	"github.com/google/go-cmp/cmp"
)

// No node replies. A restart ends only the requests to nodes that were killed since the last one.
func TestRestartEndsRequestsToKilledNodes(t *testing.T) {
	kill := func(node string) Fault {
		return Fault{F: "kill", Kind: "kill", Begin: true, Nodes: []string{node}}
	}
	c := newConfig(t, "unique-ids")
	c.Script = &Script{Faults: []ScriptedFault{
		{At: time.Second, For: time.Second, Fault: kill("n0")},
		{At: 3 * time.Second, For: time.Second, Fault: kill("n1")},
	}}
	for _, worker := range []int{0, 0, 1, 2} {
		c.Script.Ops = append(c.Script.Ops, ScriptedOp{Worker: worker, F: "generate"})
	}
	w := runToEnd(t, c, func(network.Message, network.Head) string { return "" })
	var unknown []string
	for _, op := range w.interp.History() {
		if op.Process != history.Nemesis && op.Type == history.Info {
			unknown = append(unknown, fmt.Sprint(op.Node, " ", op.Time))
		}
	}
	if diff := cmp.Diff([]string{"n0 2s", "n1 4s", "n2 5s", "n0 7s"}, unknown); diff != "" {
		t.Errorf("requests with an unknown outcome (-want +got):\n%s", diff)
	}
}
