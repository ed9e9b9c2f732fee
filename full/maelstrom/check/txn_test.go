package check

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/workload"
)

// txnScript builds a run of sequential transactions. Each line has a client, a request and a reply,
// separated by spaces. A line without a reply is a transaction that never completes.
func txnScript(workloadName string, lines ...string) *history.Run {
	var text strings.Builder
	for _, line := range lines {
		words := strings.Split(line, " ")
		fmt.Fprintf(&text, "%s begin txn %s\n", words[0], words[1])
		if len(words) > 2 {
			fmt.Fprintf(&text, "%s end txn %s\n", words[0], words[2])
		}
	}
	return parseScript(workloadName, text.String())
}

// See txnScript for the notation. A transaction is a list of micro-operations, each of the form
// [kind, key, value]. The kind is "r" (read), "w" (write) or "append". A read has the value null in
// the request, and its result in the reply.
func TestTxnVerdicts(t *testing.T) {
	const lists, registers = "txn-list-append", "txn-rw-register"
	appendOne, read := `n1 [["append",1,1]] [["append",1,1]]`, `n2 [["r",1,null]] [["r",1,[1]]]`
	writeOne, writeTwo := `n1 [["w",1,1]] [["w",1,1]]`, `n1 [["w",1,2]] [["w",1,2]]`
	for _, c := range []struct {
		name, workload string
		models         []string
		lines          []string
		ours, upstream Verdict
		reason         string
	}{
		{
			name:     "valid lists",
			workload: lists,
			lines:    []string{appendOne, read},
			ours:     True,
			upstream: True,
		},
		{
			name:     "a stale read",
			workload: lists,
			lines:    []string{appendOne, read, `n2 [["r",1,null]] [["r",1,null]]`},
			ours:     False,
			upstream: False,
			reason:   "T2 finished before T1 started",
		},
		{
			name:     "a stale read is serializable",
			workload: lists,
			models:   []string{"serializable"},
			lines:    []string{appendOne, read, `n2 [["r",1,null]] [["r",1,[]]]`},
			ours:     True,
			upstream: True,
		},
		{
			name:     "an append with an unknown outcome",
			workload: lists,
			lines:    []string{`n1 [["append",1,1]]`, read},
			ours:     True,
			upstream: True,
		},
		{
			name:     "a value that was never written",
			workload: lists,
			lines:    []string{appendOne, read, `n1 [["r",2,null]] [["r",2,[7]]]`},
			ours:     False,
			upstream: Unknown,
			reason:   "but no transaction wrote",
		},
		{
			name:     "a reply that does not match the request",
			workload: lists,
			lines:    []string{appendOne, read, `n1 [["r",1,null]] [["append",1,9]]`},
			ours:     False,
			upstream: True,
			reason:   "does not match",
		},
		{
			name:     "a reply that is not a transaction",
			workload: lists,
			lines:    []string{appendOne, read, `n1 [["r",1,null]] [["r",1]]`},
			ours:     False,
			upstream: Unknown,
			reason:   "does not match the transaction",
		},
		{
			name:     "an unknown model",
			workload: lists,
			models:   []string{"eventual"},
			lines:    []string{appendOne, read},
			ours:     Unknown,
			upstream: Unknown,
			reason:   "unknown consistency model",
		},
		{
			name:     "a model that forbids nothing",
			workload: lists,
			models:   []string{"linearizable"},
			lines:    []string{appendOne, read},
			ours:     Unknown,
			upstream: True,
			reason:   "knows no anomaly that",
		},
		{
			name:     "a register write in a list workload",
			workload: lists,
			lines:    []string{appendOne, read, writeOne},
			ours:     Unknown,
			upstream: Unknown,
			reason:   `the operation at 0.04 s is not a txn-list-append transaction: txn [["w",1,1]]`,
		},
		{
			name:     "no reads",
			workload: lists,
			lines:    []string{appendOne},
			ours:     Unknown,
			upstream: Unknown,
			reason:   "no transaction read",
		},
		{
			name:     "valid registers",
			workload: registers,
			lines:    []string{writeOne, writeTwo, `n2 [["r",1,null]] [["r",1,2]]`},
			ours:     True,
			upstream: True,
		},
		{
			name:     "a register value that was never written",
			workload: registers,
			lines:    []string{writeOne, `n2 [["r",1,null]] [["r",1,9]]`},
			ours:     False,
			upstream: True,
			reason:   "but no transaction wrote",
		},
		{
			name:     "a stale read of a register",
			workload: registers,
			lines:    []string{writeOne, writeTwo, `n2 [["r",1,null]] [["r",1,1]]`},
			ours:     False,
			upstream: True,
			reason:   "T2 finished before T1 started",
		},
		{
			name:     "an intermediate read of a register",
			workload: registers,
			models:   []string{"read-uncommitted"},
			lines: []string{`n1 [["w",1,1],["w",1,2]] [["w",1,1],["w",1,2]]`,
				`n2 [["r",1,null]] [["r",1,1]]`},
			ours:     True,
			upstream: False,
		},
		{
			name:     "keys and values that are not integers",
			workload: registers,
			lines: []string{`n1 [["w","<x>",{"a":1}]] [["w","<x>",{"a":1}]]`, `n1 [["w","<x>","b"]] [["w","<x>","b"]]`,
				`n2 [["r","<x>",null]] [["r","<x>",{"a":1}]]`},
			ours:     False,
			upstream: True,
			reason:   `read {"a":1} from key "<x>", so it missed the "b"`,
		},
		{
			name:     "a string that was never written",
			workload: registers,
			lines:    []string{writeOne, `n2 [["r",1,null]] [["r",1,"1"]]`},
			ours:     False,
			upstream: Unknown,
			reason:   `read "1" from key 1, but no transaction wrote "1"`,
		},
		{
			name:     "one transaction on registers",
			workload: registers,
			lines:    []string{writeOne},
			ours:     Unknown,
			upstream: False,
			reason:   "no transaction read",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := wantVerdict(t, txnScript(c.workload, c.lines...), Options{Models: c.models}, c.ours, c.reason)
			if r.Upstream != c.upstream {
				t.Errorf("Check: Upstream = %v, want %v", r.Upstream, c.upstream)
			}
			for _, e := range r.Attachments {
				if strings.HasSuffix(e.Name, ".svg") && strings.Contains(string(e.Content), "<x>") {
					t.Errorf("attachment %s contains the key <x>, want it escaped", e.Name)
				}
			}
		})
	}
}

// Nodes that never read each other's writes get a note, unless the run had too few reads or too
// little fault-free time to show replication.
func TestMissingReplicationIsNoted(t *testing.T) {
	const write = "n1 begin txn [[\"w\",1,1]]\nn1 end txn [[\"w\",1,1]]\n"
	read := func(node, value string) string {
		return fmt.Sprintf("%s begin txn [[\"r\",1,null]]\n%[1]s end txn [[\"r\",1,%s]]\n", node, value)
	}
	start, misses := write+read("n1", "1"), strings.Repeat(read("n2", "null"), minMissedReads)
	// Each case has a script, and whether the run must get the note.
	for name, c := range map[string]struct {
		text string
		want bool
	}{
		"never":                {start + "wait 1000\n" + misses, true},
		"after a partition":    {partition + "\n" + start + heal + "\nwait 1000\n" + misses, true},
		"eventually":           {start + "wait 1000\n" + misses + read("n2", "1"), false},
		"too few reads":        {start + "wait 1000\n" + read("n2", "null"), false},
		"too little time":      {start + misses, false},
		"during a partition":   {partition + "\n" + start + "wait 1000\n" + misses + heal, false},
		"just after healing":   {partition + "\n" + start + "wait 1000\n" + heal + "\n" + misses, false},
		"only the node itself": {start + "wait 1000\n" + strings.Repeat(read("n1", "1"), minMissedReads), false},
	} {
		for _, compat := range []bool{false, true} {
			run := parseScript("txn-rw-register", c.text, "n1", "n2")
			r := wantVerdict(t, run, Options{Models: []string{"read-committed"}, Compat: compat}, True, "")
			if r.Breaks("not-replicated") != c.want || strings.Contains(notes(r), "do not replicate") != c.want {
				t.Errorf("%s: notes %s, want one about replication: %v", name, notes(r), c.want)
			}
		}
	}
}

// serialTxnRun returns a run in which 20 clients execute n transactions serially.
func serialTxnRun(workloadName string, n int) *history.Run {
	w, err := workload.New(workloadName, workload.Options{})
	if err != nil {
		panic(err)
	}
	rng, state := rand.New(rand.NewPCG(1, 1)), map[any][]any{}
	run := &history.Run{Workload: workloadName, Nodes: []string{"n1"}, Elapsed: time.Duration(n) * time.Millisecond}
	for i := range n {
		inv := w.Next(rng, workload.Worker{})
		var ops [][3]any
		json.Unmarshal(inv.Value, &ops)
		for j := range ops {
			switch op := &ops[j]; {
			case op[0] != "r":
				state[op[1]] = append(state[op[1]], op[2])
			case workloadName == "txn-list-append":
				op[2] = state[op[1]]
			case len(state[op[1]]) > 0:
				op[2] = state[op[1]][len(state[op[1]])-1]
			}
		}
		reply, _ := json.Marshal(ops)
		op := history.Op{
			Process: i % 20, F: "txn", Value: inv.Value, Node: "n1", Time: time.Duration(i) * time.Millisecond,
		}
		run.Ops = append(run.Ops, op)
		op.Type, op.Value = history.OK, reply
		run.Ops = append(run.Ops, op)
	}
	return run
}

func TestMissedOwnWritesAreNoted(t *testing.T) {
	lines := []string{
		`n1 [["w",1,1],["r",1,null]] [["w",1,1],["r",1,1]]`,
		`n1 [["r",1,null],["w",1,2]] [["r",1,1],["w",1,2]]`,
		`n2 [["w",2,1],["r",2,null]]`,
	}
	options := Options{Models: []string{"read-committed"}}
	r := wantVerdict(t, txnScript("txn-rw-register", lines...), options, True, "")
	if strings.Contains(notes(r), "own writes") {
		t.Errorf("notes are %s, want none about own writes", notes(r))
	}
	const lost = `[["w",3,1],["r",3,null],["r",3,null]]`
	lines = append(lines, "n1 "+lost+" "+lost)
	r = wantVerdict(t, txnScript("txn-rw-register", lines...), options, True, "")
	wantNote(t, r, "1 of 4 transactions did not read their own writes")
}

// Package elle keeps only three of these five anomalies.
func TestExamplesOfAnomaliesAreNotCounted(t *testing.T) {
	var lines []string
	for key := range 5 {
		lines = append(lines, fmt.Sprintf(`n1 [["r",%d,null]] [["r",%[1]d,987]]`, key))
	}
	options := Options{Models: []string{"read-committed"}}
	r := wantVerdict(t, txnScript("txn-rw-register", lines...), options, False, "987")
	if reasons := strings.Join(r.Reasons, " "); strings.Contains(reasons, "(This ") {
		t.Errorf("the reasons are %q, want no count", reasons)
	}
}

func TestSerialTransactionsAreValid(t *testing.T) {
	for _, workloadName := range []string{"txn-list-append", "txn-rw-register"} {
		run := serialTxnRun(workloadName, 3000)
		if r := wantVerdict(t, run, Options{}, True, ""); r.Upstream != True {
			t.Errorf("%s: upstream %v, want true: %v", workloadName, r.Upstream, r.Fields.Get("workload"))
		}
		first, second := &run.Ops[2001], &run.Ops[2003] // two consecutive completions
		first.Value, second.Value = second.Value, first.Value
		wantVerdict(t, run, Options{}, False, "does not match")
	}
}

func BenchmarkTxn(b *testing.B) {
	for _, workloadName := range []string{"txn-list-append", "txn-rw-register"} {
		run := serialTxnRun(workloadName, 100_000)
		b.Run(workloadName, func(b *testing.B) {
			for b.Loop() {
				if r := Check(run, Options{}); r.Strict != True {
					b.Fatalf("Check = %v with reasons %q, want true", r.Strict, r.Reasons)
				}
			}
		})
	}
}
