package check

import (
	"testing"

	"dongne/maelstrom/history"
)

// These are the histories that upstream misjudges, in the notation of parseScript. With Compat, the
// verdict is upstream's, and without it, ours. Two more differences are not in the checkers, so
// packages cluster and interpreter test them: upstream ignores a node's output after a bad line or
// a late reply, and its partitions may cut no link.
func TestCompatSelectsUpstreamVerdict(t *testing.T) {
	for _, c := range []struct {
		name, workload, text string
		findings             []history.Finding
		upstream, ours       Verdict
	}{
		{"duplicates in a read", "broadcast", "n1 broadcast 1\nfinal\nn1 read [1,1]", nil, True, False},
		{"a value that was never sent", "broadcast", "n1 broadcast 1\nfinal\nn1 read [1,9]", nil, True, False},
		{"a value that one node lacks", "broadcast",
			"n1 broadcast 1\nfinal\nn1 begin read\nn2 begin read\nn1 end read []\nn2 end read [1]",
			nil, True, False},
		{"no successful final read", "broadcast",
			"n1 broadcast 1\nn1 read [1]\nn1 broadcast 2\nfinal\nn1 fail read net-timeout", nil, True, Unknown},
		{"a node that exits", "broadcast", "n1 broadcast 1\nfinal\nn1 read [1]",
			[]history.Finding{{Node: "n1", Kind: history.Exited, Text: "n1 ended"}}, Unknown, False},
		{"a bad line", "broadcast", "n1 broadcast 1\nfinal\nn1 read [1]",
			[]history.Finding{{Node: "n1", Kind: history.BadLine, Text: "n1 printed x"}}, True, False},
		{"ids that cannot be compared", "unique-ids", "n1 generate 1\nn1 generate \"a\"", nil, Unknown, True},
		{"a counter without a final read", "g-counter",
			"n1 add 1\nn1 read 1\nfinal\nn1 info read net-timeout", nil, True, Unknown},
		{"an impossible sum before the final phase", "pn-counter",
			"n1 add 1\nn1 read 7\nfinal\nn1 read 1", nil, True, False},
		{"a counter that applies a rejected add", "g-counter",
			"n1 add 1\nn1 info add abort 2\nfinal\nn1 read 3", nil, True, False},
		{"a set with a rejected element", "g-set",
			"n1 add 1\nn1 info add abort 2\nfinal\nn1 read [1,2]", nil, True, False},
		{"a register that is always null", "lin-kv", "n1 write [0,1]\nn1 read [0,null]", nil, True, False},
		{"a cas that always misses", "lin-kv",
			"n1 write [0,1]\nn1 fail cas precondition-failed [0,[2,3]]\nn1 read [0,1]", nil, False, True},
		{"an echo without a reply", "echo", "n1 echo 1\nn1 info echo net-timeout 2\nn2 begin echo 3",
			nil, True, False},
		{"a rejected echo", "echo", "n1 echo 1\nn1 fail echo abort 2", nil, False, False},
		{"an echo to a node that was killed", "echo",
			"n1 echo 1\n" + killed("n1") + "\nn1 info echo net-timeout 2", nil, True, True},
		{"no operations", "echo", "wait 1", nil, True, Unknown},
		{"one id", "unique-ids", "n1 generate 1", nil, True, Unknown},
	} {
		run := parseScript(c.workload, c.text)
		run.Findings = c.findings
		ours, compat := Check(run, Options{}), Check(run, Options{Compat: true})
		if ours.Valid != c.ours || compat.Valid != c.upstream {
			t.Errorf("%s: Check = %v, and %v with Compat; want %v and %v",
				c.name, ours.Valid, compat.Valid, c.ours, c.upstream)
		}
		if ours.Upstream != compat.Upstream || ours.Strict != compat.Strict {
			t.Errorf("%s: Strict, Upstream = %v, %v with Compat, want %v, %v as without it",
				c.name, compat.Strict, compat.Upstream, ours.Strict, ours.Upstream)
		}
	}
}
