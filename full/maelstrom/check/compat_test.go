package check

import (
	"testing"

	"dongne/full/maelstrom/history"
)

// These histories show where our verdict and upstream's can differ. See parseScript for the
// notation. With Compat, Check must return upstream's verdict, and without it, ours.
//
// Two more differences lie outside the checkers, so packages cluster and interpreter test them.
// Upstream ignores a node's output after a bad line or a late reply, and upstream can choose a
// partition that cuts no link.
func TestCompatSelectsUpstreamVerdict(t *testing.T) {
	for _, c := range []struct {
		name, workload, text string
		findings             []history.Finding
		upstream, ours       Verdict
	}{
		{
			name:     "duplicates in a read",
			workload: "broadcast",
			text:     "n1 broadcast 1\nfinal\nn1 read [1,1]",
			upstream: True,
			ours:     False,
		},
		{
			name:     "a value that was never sent",
			workload: "broadcast",
			text:     "n1 broadcast 1\nfinal\nn1 read [1,9]",
			upstream: True,
			ours:     False,
		},
		{
			name:     "a value that one node lacks",
			workload: "broadcast",
			text:     "n1 broadcast 1\nfinal\nn1 begin read\nn2 begin read\nn1 end read []\nn2 end read [1]",
			upstream: True,
			ours:     False,
		},
		{
			name:     "no successful final read",
			workload: "broadcast",
			text:     "n1 broadcast 1\nn1 read [1]\nn1 broadcast 2\nfinal\nn1 fail read net-timeout",
			upstream: True,
			ours:     Unknown,
		},
		{
			name:     "a node that exits",
			workload: "broadcast",
			text:     "n1 broadcast 1\nfinal\nn1 read [1]",
			findings: []history.Finding{{Node: "n1", Kind: history.Exited, Text: "n1 ended"}},
			upstream: Unknown,
			ours:     False,
		},
		{
			name:     "a bad line",
			workload: "broadcast",
			text:     "n1 broadcast 1\nfinal\nn1 read [1]",
			findings: []history.Finding{{Node: "n1", Kind: history.BadLine, Text: "n1 printed x"}},
			upstream: True,
			ours:     False,
		},
		{
			name:     "ids that cannot be compared",
			workload: "unique-ids",
			text:     "n1 generate 1\nn1 generate \"a\"",
			upstream: Unknown,
			ours:     True,
		},
		{
			name:     "a counter without a final read",
			workload: "g-counter",
			text:     "n1 add 1\nn1 read 1\nfinal\nn1 info read net-timeout",
			upstream: True,
			ours:     Unknown,
		},
		{
			name:     "an impossible sum before the final phase",
			workload: "pn-counter",
			text:     "n1 add 1\nn1 read 7\nfinal\nn1 read 1",
			upstream: True,
			ours:     False,
		},
		{
			name:     "a counter that applies a rejected add",
			workload: "g-counter",
			text:     "n1 add 1\nn1 info add abort 2\nfinal\nn1 read 3",
			upstream: True,
			ours:     False,
		},
		{
			name:     "a set with a rejected element",
			workload: "g-set",
			text:     "n1 add 1\nn1 info add abort 2\nfinal\nn1 read [1,2]",
			upstream: True,
			ours:     False,
		},
		{
			name:     "a register that is always null",
			workload: "lin-kv",
			text:     "n1 write [0,1]\nn1 read [0,null]",
			upstream: True,
			ours:     False,
		},
		{
			name:     "a cas that always misses",
			workload: "lin-kv",
			text:     "n1 write [0,1]\nn1 fail cas precondition-failed [0,[2,3]]\nn1 read [0,1]",
			upstream: False,
			ours:     True,
		},
		{
			name:     "an echo without a reply",
			workload: "echo",
			text:     "n1 echo 1\nn1 info echo net-timeout 2\nn2 begin echo 3",
			upstream: True,
			ours:     False,
		},
		{
			name:     "a rejected echo",
			workload: "echo",
			text:     "n1 echo 1\nn1 fail echo abort 2",
			upstream: False,
			ours:     False,
		},
		{
			name:     "an echo to a node that was killed",
			workload: "echo",
			text:     "n1 echo 1\n" + killed("n1") + "\nn1 info echo net-timeout 2",
			upstream: True,
			ours:     True,
		},
		{name: "no operations", workload: "echo", text: "wait 1", upstream: True, ours: Unknown},
		{
			name:     "one id",
			workload: "unique-ids",
			text:     "n1 generate 1",
			upstream: True,
			ours:     Unknown,
		},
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
