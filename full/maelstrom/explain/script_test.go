package explain

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
)

// parseScript builds a run from lines that start with a time in milliseconds:
//
//	10 n1 broadcast 2              an operation, with its value, that succeeds 1 ms later
//	10 n1 add! 2                   an operation that is rejected with a definite error
//	10 n1 add? 2                   an operation that times out
//	12 n1>n0 {"type":"gossip"}     a message that arrives 1 ms later
//	12 n1>n0! {"type":"gossip"}    a message that never arrives
//	15 start-partition n0 n1       a partition between two nodes, until stop-partition
//	15 kill n0                     until start; pause lasts until resume
func parseScript(t *testing.T, workload, text string) *history.Run {
	t.Helper()
	run := &history.Run{Workload: workload, Nodes: []string{"n0", "n1", "n2"}}
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		words := strings.SplitN(strings.TrimSpace(line), " ", 4)
		var ms int
		if _, err := fmt.Sscan(words[0], &ms); err != nil {
			t.Fatalf("script line %q must start with a time: %v", line, err)
		}
		at := time.Duration(ms) * time.Millisecond
		switch src, dest, isMessage := strings.Cut(words[1], ">"); {
		case isMessage:
			addMessage(run, at, src, dest, strings.Join(words[2:], " "))
		case slices.Contains(run.Nodes, src):
			addClientOp(run, at, words[1:])
		default:
			addNemesisOp(run, at, words[1], words[2:])
		}
		run.Elapsed = at + time.Millisecond
	}
	slices.SortStableFunc(run.Journal.Events, func(a, b history.Event) int { return int(a.Time - b.Time) })
	return run
}

func addMessage(run *history.Run, at time.Duration, src, dest, body string) {
	dest, lost := strings.CutSuffix(dest, "!")
	e := history.Event{
		Time: at, ID: int64(run.Journal.Servers.Sent), Src: src, Dest: dest, Body: json.RawMessage(body),
	}
	run.Journal.Servers.Sent++
	run.Journal.Events = append(run.Journal.Events, e)
	if !lost {
		e.Time, e.Received = at+time.Millisecond, true
		run.Journal.Events = append(run.Journal.Events, e)
	}
}

func addClientOp(run *history.Run, at time.Duration, words []string) {
	op := history.Op{Time: at, Process: len(run.Ops), F: words[1], Node: words[0]}
	if len(words) > 2 {
		op.Value = json.RawMessage(words[2])
	}
	done := op
	done.Time, done.Type = at+time.Millisecond, history.OK
	if f, rejected := strings.CutSuffix(op.F, "!"); rejected {
		op.F, done.F = f, f
		done.Type, done.Error = history.Info, history.Error{Name: "abort"}
	}
	if f, timedOut := strings.CutSuffix(op.F, "?"); timedOut {
		op.F, done.F = f, f
		done.Type, done.Error = history.Info, history.Error{Name: history.TimedOut}
	}
	run.Ops = append(run.Ops, op, done)
}

func addNemesisOp(run *history.Run, at time.Duration, f string, nodes []string) {
	op := history.Op{Time: at, Type: history.Info, Process: history.Nemesis, F: f, Value: json.RawMessage(`"over"`)}
	if len(nodes) > 0 {
		nodes = strings.Fields(strings.Join(nodes, " "))
		names, _ := json.Marshal(nodes)
		op.Value = fmt.Appendf(nil, `["hit",%s]`, names)
		if f == "start-partition" {
			op.Value = fmt.Appendf(nil, `["isolated",{%q:[%q],%[2]q:[%[1]q]}]`, nodes[0], nodes[1])
		}
	}
	run.Ops = append(run.Ops, op, op)
}

// wantCause checks that the run has exactly one cause, and that the cause has the given ID and
// contains each of the facts in its text. If id is empty, the run must have no cause.
func wantCause(t *testing.T, name string, run *history.Run, m check.Missing, id ID, facts ...string) {
	t.Helper()
	causes := Causes(run, check.Results{Strict: check.False, Missing: []check.Missing{m}})
	if id == "" && len(causes) == 0 {
		return
	}
	if len(causes) != 1 || causes[0].ID != id {
		t.Errorf("%s: causes = %+v, want %q", name, causes, id)
		return
	}
	for _, fact := range facts {
		if !strings.Contains(causes[0].Text, fact) {
			t.Errorf("%s: the cause's text is %q, want it to contain %q", name, causes[0].Text, fact)
		}
	}
}

// missingFromLastRead returns a check.Missing that says that the node's last read lacks the given
// value. For a counter, the value is the deficit of the read.
func missingFromLastRead(run *history.Run, node, value string) check.Missing {
	m := check.Missing{Node: node, Value: json.RawMessage(value), Read: -1}
	for i, op := range run.Ops {
		if op.Type == history.OK && op.Node == node && op.F == "read" {
			m.Read = i
		}
	}
	return m
}
