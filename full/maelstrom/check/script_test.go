package check

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/history"
)

// parseScript builds a run from a script. Each line takes 10 ms:
//
//	n1 broadcast 7                  an operation that succeeds after 1 ms
//	n1/2 read [7]                   another client of n1; [7] is the reply's value
//	n1 begin read                   only the invocation
//	n1 end read [7]                 its ok completion
//	n1 fail read net-timeout        a failure with this error, and an optional value
//	n1 info add crash 2             an unknown outcome with this error and value
//	nemesis kill ["killed",["n1"]]  an operation of the nemesis
//	final                           starts the final phase
//	wait 300                        advances the time by 300 ms
//
// The run's nodes are the given ones and those that the script names.
func parseScript(workload, text string, nodes ...string) *history.Run {
	s := runBuilder{run: &history.Run{Workload: workload, Nodes: nodes}, processes: map[string]int{}}
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		s.addLine(strings.TrimSpace(line))
		s.now += 10 * time.Millisecond
	}
	s.run.Elapsed = s.now
	slices.Sort(s.run.Nodes)
	return s.run
}

// A runBuilder appends the operations of a script to a run.
type runBuilder struct {
	run       *history.Run
	now       time.Duration
	processes map[string]int
	final     bool
}

func (s *runBuilder) addLine(line string) {
	words := strings.SplitN(line, " ", 4)
	for len(words) < 4 {
		words = append(words, "")
	}
	actor, verb, f, value := words[0], words[1], words[2], words[3]
	switch {
	case actor == "final":
		s.final = true
		return
	case actor == "wait":
		var ms int
		fmt.Sscan(verb, &ms)
		s.now += time.Duration(ms) * time.Millisecond
		return
	}
	switch verb {
	case "begin":
		s.addOp(actor, history.Invoke, f, value, "")
	case "end":
		s.addOp(actor, history.OK, f, value, "")
	case "fail":
		name, value, hasValue := strings.Cut(value, " ")
		if !hasValue {
			value = requestValue(f, "0")
		}
		s.addOp(actor, history.Invoke, f, value, "")
		s.addOp(actor, history.Fail, f, value, name)
	case "info":
		name, value, _ := strings.Cut(value, " ")
		s.addOp(actor, history.Invoke, f, value, "")
		s.addOp(actor, history.Info, f, value, name)
	default:
		f, value = verb, strings.TrimSpace(f+" "+value)
		s.addOp(actor, history.Invoke, f, requestValue(f, value), "")
		s.addOp(actor, history.OK, f, value, "")
	}
}

// requestValue returns the value of the invocation of an operation whose completion has the given
// value.
func requestValue(f, value string) string {
	if slices.Contains([]string{"broadcast", "echo", "add", "write", "cas"}, f) {
		return value
	}
	return ""
}

// addOp appends an entry to the history. actor is "nemesis", or a node's name with an optional
// suffix that selects a client, such as "n1/2".
func (s *runBuilder) addOp(actor string, t history.Type, f, value, errorName string) {
	op := history.Op{Index: len(s.run.Ops), Time: s.now, Type: t, Process: history.Nemesis, F: f, Final: s.final}
	if t != history.Invoke {
		op.Time += time.Millisecond
	}
	if value != "" {
		op.Value = json.RawMessage(value)
	}
	if errorName != "" {
		op.Error = history.Error{Name: errorName}
	}
	if actor == "nemesis" {
		op.Type, op.Final = history.Info, false
	} else {
		if _, known := s.processes[actor]; !known {
			s.processes[actor] = len(s.processes)
		}
		op.Process = s.processes[actor]
		op.Node, _, _ = strings.Cut(actor, "/")
		if !slices.Contains(s.run.Nodes, op.Node) {
			s.run.Nodes = append(s.run.Nodes, op.Node)
		}
	}
	s.run.Ops = append(s.run.Ops, op)
}

// wantVerdict checks the verdict of run. If want is True, there must be no reasons. Otherwise, some
// reason must contain wantReason.
func wantVerdict(t *testing.T, run *history.Run, o Options, want Verdict, wantReason string) Results {
	t.Helper()
	r := Check(run, o)
	if r.Strict != want || r.Valid != want {
		t.Errorf("Check: Valid = %v and Strict = %v, want %v; reasons: %q",
			r.Valid, r.Strict, want, r.Reasons)
	}
	if want == True && (len(r.Reasons) > 0 || r.Vacuous != "") {
		t.Errorf("Check: Reasons = %q and Vacuous = %q, want both empty for a valid run",
			r.Reasons, r.Vacuous)
	}
	matches := func(reason string) bool { return strings.Contains(reason, wantReason) }
	if want != True && !slices.ContainsFunc(r.Reasons, matches) {
		t.Errorf("Check: Reasons = %q, want one that contains %q", r.Reasons, wantReason)
	}
	return r
}
