package check

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/history"
)

// commitScript returns a valid kafka run whose journal has these requests about key 9:
//
//	2 n1 commit 5     at 2 s, n1 acknowledges a commit of offset 5
//	2 n1 ignore 5     it does not reply
//	3 n2 list {"9":5} at 3 s, n2 returns these committed offsets
func commitScript(text string) *history.Run {
	run := kafkaScript("n1 send 9 17 0\nfinal\nn1 poll 9 0=17\nn2 poll 9 0=17")
	run.Elapsed = time.Minute
	for id, line := range strings.Split(strings.TrimSpace(text), "\n") {
		var at time.Duration
		var node, action, value string
		fmt.Sscan(line, &at, &node, &action, &value)
		send := func(src, dest, format string, args ...any) {
			event := history.Event{Time: at * time.Second, Src: src, Dest: dest,
				Body: fmt.Appendf(nil, format, args...)}
			run.Journal.Events = append(run.Journal.Events, event)
		}
		if action == "list" {
			send("c1", node, `{"type":"list_committed_offsets","keys":["9"],"msg_id":%d}`, id)
			send(node, "c1", `{"type":"list_committed_offsets_ok","offsets":%s,"in_reply_to":%d}`, value, id)
			continue
		}
		send("c1", node, `{"type":"commit_offsets","offsets":{"9":%s},"msg_id":%d}`, value, id)
		if action == "commit" {
			send(node, "c1", `{"type":"commit_offsets_ok","in_reply_to":%d}`, id)
		}
	}
	return run
}

// See commitScript for the notation. Most cases start with n1 acknowledging a commit of offset 5 at
// 1 s, and differ in what the nodes list afterward. A case that has a rule and the verdict True
// expects only a note.
func TestCommittedOffsets(t *testing.T) {
	const commit, lost, notShared = "1 n1 commit 5\n", "commits-lost", "commits-not-shared"
	// lists returns enough identical listings to count as evidence. In each, the node returns the
	// given offsets at the given second.
	lists := func(at int, node, offsets string) string {
		return strings.Repeat(fmt.Sprintf("%d %s list %s\n", at, node, offsets), minMissedCommits)
	}
	listsOnN1 := lists(2, "n1", `{"9":5}`)
	partitionFault := history.Fault{Name: "partition", From: 0, To: 20 * time.Second}
	killFault := history.Fault{
		Name: "kill", From: 2 * time.Second, To: 3 * time.Second, Value: []byte(`["killed",["n1"]]`),
	}
	for _, c := range []struct {
		name, text string
		fault      history.Fault
		want       Verdict
		rule       string // the rule that is violated or noted, if any
	}{
		{name: "kept", text: commit + lists(12, "n1", `{"9":5}`) + lists(12, "n2", `{"9":5}`), want: True},
		{name: "discarded", text: commit + lists(12, "n1", "{}"), want: False, rule: lost},
		{name: "-1 without a commit", text: `1 n1 list {"9":-1}`, want: True},
		{name: "0 without a commit", text: `1 n1 list {"9":0}`, want: True},
		{name: "before the commit", text: "0 n1 list {\"9\":1}\n" + commit, want: False, rule: "bad-reply"},
		{name: "too high", text: commit + `2 n1 list {"9":7}`, want: False, rule: "bad-reply"},
		{name: "applied without a reply", text: "1 n2 ignore 5\n" + listsOnN1, want: True},
		{name: "always -1", text: commit + lists(12, "n1", `{"9":-1}`), want: False, rule: lost},
		{name: "always 0", text: commit + lists(12, "n1", `{"9":0}`), want: False, rule: lost},
		{name: "discarded in a short run", text: commit + lists(5, "n1", "{}"), want: True, rule: lost},
		{name: "listed only on other nodes", text: commit + lists(12, "n2", "{}"), want: True, rule: lost},
		{name: "lost in a kill", text: commit + lists(30, "n1", "{}"), fault: killFault, want: True, rule: lost},
		{name: "during a partition", text: commit + lists(12, "n1", "{}"), fault: partitionFault, want: True},
		{name: "listed too soon", text: commit + lists(1, "n1", "{}"), want: True},
		{name: "listed once", text: commit + "12 n1 list {}", want: True},
		{name: "applied late", text: commit + lists(12, "n1", "{}") + lists(13, "n1", `{"9":5}`), want: True},
		{name: "not acknowledged", text: "1 n1 ignore 5\n" + lists(12, "n1", "{}"), want: True},
		{name: "offset 0", text: "1 n1 commit 0\n" + lists(12, "n1", `{"9":0}`), want: True},
		{name: "per node", text: commit + listsOnN1 + lists(3, "n2", "{}"), want: True, rule: notShared},
		{name: "per node, as next offset",
			text: commit + lists(2, "n1", `{"9":6}`) + lists(3, "n2", "{}"), want: True,
			rule: notShared},
		{name: "another node's commit, one above its own", want: True,
			text: "1 n2 commit 4\n" + commit + lists(2, "n2", `{"9":5}`) +
				"2 n1 commit 8\n" + lists(4, "n2", `{"9":5}`)},
		{name: "shared, and the last commit wins", want: True,
			text: "1 n2 commit 4\n" + commit + "1 n1 commit 8\n1 n1 commit 2\n" + lists(3, "n2", `{"9":2}`)},
		{name: "per node, with the same commit on both", want: True, rule: notShared,
			text: commit + "1 n2 commit 5\n1 n1 commit 8\n" + lists(3, "n2", `{"9":5}`)},
		{
			name: "shared late",
			text: commit + listsOnN1 + lists(3, "n2", "{}") + lists(30, "n2", `{"9":5}`),
			want: True,
		},
		{
			name: "per node in a partition", text: commit + listsOnN1 + lists(3, "n2", "{}"),
			fault: partitionFault, want: True,
		},
	} {
		ops, j := newOperations(commitScript(c.text), Options{}), &judge{}
		if c.fault.Name != "" {
			ops.faults = []history.Fault{c.fault}
		}
		checkCommits(ops, j)
		if j.verdict() != c.want || !slices.Equal(j.brokenRules(), strings.Fields(c.rule)) {
			t.Errorf("%s: checkCommits = %v with reasons %q and notes %q; want %v and rule %q", c.name, j.verdict(),
				j.reasons(), j.notes, c.want, c.rule)
		}
	}

	run := commitScript(commit + lists(12, "n1", "{}"))
	wantVerdict(t, run, Options{}, False,
		"n1 acknowledged a commit of offset 5 for key 9 at 1 s, but n1 returned no offset for that key at 12 s.")
	run.Journal.Truncated = true
	wantVerdict(t, run, Options{}, False, "never returned a committed offset above 0 in the first 12 s")
	compat := Check(run, Options{Compat: true})
	if compat.Valid != True {
		t.Errorf("the verdict with Compat is %v, want true", compat.Valid)
	}
	wantNote(t, compat, "upstream does not check committed offsets")
}

func TestClientCrashesAreExplained(t *testing.T) {
	const good = "n1 send 9 17 0\nfinal\nn1 poll 9 0=17"
	wantNoNote(t, Check(kafkaScript(good), Options{}))
	wantNote(t, Check(kafkaScript("n1/2 lose crash\n"+good), Options{}),
		"the unknown outcomes include 1 client restart.")
}
