package report

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
)

// failedOp returns an operation on n1 that ends with an error.
func failedOp(name, text string) []history.Op {
	ops := operation(0, "add", 0, 1, history.Fail)
	ops[1].Error = history.Error{Name: name, Text: text}
	return ops
}

func TestErrorRepliesAreGroupedAndEscaped(t *testing.T) {
	run := &history.Run{Workload: "g-counter"}
	add := func(ops []history.Op) { run.Ops = append(run.Ops, ops...) }
	add(failedOp("crash", "<b>\x1b[2J\nEverything looks good!"))
	for i := range 302 {
		add(failedOp("temporarily-unavailable", fmt.Sprintf("slot %d is chained to %xf0", i, i)))
	}
	add(failedOp(history.TimedOut, ""))
	add(failedOp("abort", ""))
	add(failedOp("unknown", strings.Repeat("é", 5000)))
	run.Ops[len(run.Ops)-1].CustomCode = 1001
	for _, text := range []string{"a", "b", "c"} {
		add(failedOp("abort", text))
	}
	want := []string{
		"302 × error 11 (temporarily-unavailable): slot 0 is chained to 0f0 (numbers vary)",
		"1 × error 13 (crash): <b>\uFFFD[2J Everything looks good!",
		"1 × error 14 (abort)",
		"1 × error 1001: " + strings.Repeat("é", maxErrorTextChars-1) + "…",
		"1 × error 14 (abort): a",
		"2 × other errors (see history.txt)",
	}
	if diff := cmp.Diff(want, ErrorReplies(run)); diff != "" {
		t.Errorf("groups mismatch (-want +got):\n%s", diff)
	}
	page := writeReport(t, run, check.Results{Valid: check.True, Strict: check.True}, Options{})["index.html"]
	want = append(want, "1 request got no reply in time from n1")
	if diff := cmp.Diff(want, texts(selectElements(parseElements(t, "index.html", page), "li", ""))); diff != "" {
		t.Errorf("list items in the report of a valid run (-want +got):\n%s", diff)
	}
}

func TestEvidenceOfTimeout(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "node-logs", "n1.log")
	writeFixture(t, path, "Exception: CAS\a failed!\n"+strings.Repeat(`Sent {"src":"n1"}`+"\n", 5000))
	want := []string{
		"  n1 did not reply to every request. Its log shows:",
		"    | stderr: Exception: CAS\uFFFD failed!",
		"    Full log: " + path,
	}
	if diff := cmp.Diff(want, Evidence(dir, &history.Run{Ops: failedOp(history.TimedOut, "")})); diff != "" {
		t.Errorf("evidence mismatch (-want +got):\n%s", diff)
	}
}

// Go reports a deadlock at the exit of a node that is only waiting, but that is not the cause of a
// timeout. A deadlock during the run, and an exception that is printed at the exit, can be.
func TestEvidenceOmitsOnlyTheDeadlockAtTheExit(t *testing.T) {
	const (
		deadlock = "fatal error: all goroutines are asleep - deadlock!"
		stacks   = "\n\ngoroutine 1 [sync.WaitGroup.Wait]:\nmain.main()\n\t/node/main.go:9 +0x1d\n"
		waiting  = "(The node was still waiting at the end. The full log shows where.)"
	)
	exited := history.Finding{Node: "n1", Kind: history.Exited, Tail: []string{"stderr: " + deadlock}}
	for name, tc := range map[string]struct {
		log      string
		findings []history.Finding
		want     []string
	}{
		"deadlock at the exit": {
			log:  "asking n2\n" + deadlock + stacks,
			want: []string{"stderr: asking n2", waiting},
		},
		"no other output": {log: deadlock + stacks, want: []string{waiting}},
		"deadlock during the run": {
			log:      deadlock + stacks,
			findings: []history.Finding{exited},
			want:     []string{"stderr: " + deadlock},
		},
		"another fatal error": {
			log:  "fatal error: concurrent map writes\n",
			want: []string{"stderr: fatal error: concurrent map writes"},
		},
		"Python exception at the exit": {
			log: "Traceback (most recent call last):\n  File \"node.py\", line 7\nKeyError: 'echo'\n",
			want: []string{"stderr: Traceback (most recent call last):",
				`stderr:   File "node.py", line 7`, "stderr: KeyError: 'echo'"},
		},
	} {
		dir := t.TempDir()
		writeFixture(t, logPath(dir, "n1"), tc.log)
		run := &history.Run{Ops: failedOp(history.TimedOut, ""), Findings: tc.findings}
		var quoted []string
		for _, line := range Evidence(dir, run) {
			if text, ok := strings.CutPrefix(line, "    | "); ok {
				quoted = append(quoted, text)
			}
		}
		if diff := cmp.Diff(tc.want, quoted); diff != "" {
			t.Errorf("%s: evidence mismatch (-want +got):\n%s", name, diff)
		}
	}
}

func TestEvidenceStaysInNodeLogs(t *testing.T) {
	dir := t.TempDir()
	writeFixture(t, filepath.Join(dir, "other.log"), "not a node's log\n")
	ops := failedOp(history.TimedOut, "")
	ops[1].Node = "../other"
	if lines := Evidence(dir, &history.Run{Ops: ops}); len(lines) > 0 {
		t.Errorf("Evidence = %q, want none", lines)
	}
}

func TestEvidenceQuotesRepeatedFindingOnce(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "node-logs", "n1.log")
	writeFixture(t, path, "started\n")
	bad := history.Finding{Node: "n1", Kind: history.BadReply, Line: `{"message":[]}`}
	want := []string{"  n1 at 0.0 s:", "    | " + bad.Line, "    Full log: " + path}
	run := &history.Run{Findings: []history.Finding{bad, bad, bad}}
	if diff := cmp.Diff(want, Evidence(dir, run)); diff != "" {
		t.Errorf("evidence mismatch (-want +got):\n%s", diff)
	}
}

func TestOtherVerdict(t *testing.T) {
	withFinding := func(kind history.Kind) *history.Run {
		return &history.Run{Findings: []history.Finding{{Kind: kind}}}
	}
	withFault := func(f string) *history.Run {
		op := history.Op{Type: history.Info, Process: history.Nemesis, F: f}
		return &history.Run{Ops: []history.Op{op, op}}
	}
	for name, c := range map[string]struct {
		run  *history.Run
		want bool
	}{
		"a bad reply":       {withFinding(history.BadReply), true},
		"a partition":       {withFault("start-partition"), true},
		"a bad line":        {withFinding(history.BadLine), false},
		"a bad address":     {withFinding(history.BadAddress), false},
		"a late reply":      {withFinding(history.LateReply), false},
		"an exit":           {withFinding(history.Exited), false},
		"a store partition": {withFault("start-store-partition"), false},
	} {
		got := OtherVerdict(c.run, check.Results{Upstream: check.True})
		if (got != "") != c.want {
			t.Errorf("OtherVerdict after %s = %q, want a sentence: %v", name, got, c.want)
		}
	}
}

func TestEvidenceOmitsBankTimeoutsDuringFaults(t *testing.T) {
	dir := t.TempDir()
	writeFixture(t, filepath.Join(dir, "node-logs", "n1.log"), "retrying\n")
	for _, c := range []struct {
		workload string
		faultAt  time.Duration
		wantLog  bool
	}{{"bank", 0, false}, {"bank", time.Minute, true}, {"broadcast", 0, true}} {
		fault := history.Op{Time: c.faultAt, Type: history.Info, Process: history.Nemesis, F: "start-partition"}
		ops := append(failedOp(history.TimedOut, ""), fault, fault)
		got := Evidence(dir, &history.Run{Workload: c.workload, Ops: ops, Elapsed: time.Hour})
		if (len(got) > 0) != c.wantLog {
			t.Errorf("Evidence(%+v) = %q", c, got)
		}
	}
}
