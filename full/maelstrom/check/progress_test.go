package check

import (
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/history"
)

// addsAfterPartition returns a run with a partition from 0 s to 1 s. At the given start time, node
// n1 receives a series of adds. The string outcomes has one word for each add: "ok", "rejected" or
// "timeout".
func addsAfterPartition(outcomes string, start time.Duration) *history.Run {
	run := &history.Run{Workload: "g-counter", Nodes: []string{"n1"}, Simulated: true}
	record := func(op history.Op) {
		op.Index = len(run.Ops)
		run.Ops = append(run.Ops, op)
		run.Elapsed = op.Time
	}
	fault := history.Op{Type: history.Info, Process: history.Nemesis, F: "start-partition"}
	fault.Value = []byte(`["isolated",{"n1":["n2"]}]`)
	// A nemesis operation has two entries, its invocation and its completion.
	record(fault)
	record(fault)
	fault.F, fault.Time = "stop-partition", time.Second
	record(fault)
	record(fault)
	for i, outcome := range strings.Fields(outcomes) {
		op := history.Op{Type: history.Invoke, Process: i, Node: "n1", F: "add", Value: []byte("1"), Time: start}
		record(op)
		switch outcome {
		case "ok":
			op.Type = history.OK
		case "rejected":
			op.Type, op.Error.Name = history.Fail, "temporarily-unavailable"
		case "timeout":
			op.Type, op.Error.Name = history.Info, timedOut
		}
		record(op)
	}
	return run
}

// A case without a reason must be valid. Any other case must be invalid in a simulation, and
// unknown with real processes.
func TestProgress(t *testing.T) {
	const settled = time.Second + settleTime
	for _, c := range []struct {
		outcomes string
		start    time.Duration
		reason   string
	}{
		{outcomes: "ok rejected", start: settled},
		{outcomes: "rejected rejected", start: settled, reason: "none of 2 writes on n1 succeeded"},
		{outcomes: "rejected ok rejected", start: settled, reason: "2 of 3 writes on n1 failed"},
		{outcomes: "ok timeout", start: settled, reason: "timed out at 3 s, although no fault was active"},
		{outcomes: "rejected timeout", start: settled - 1}, // too soon after the partition
	} {
		for simulated, want := range map[bool]Verdict{true: False, false: Unknown} {
			run := addsAfterPartition(c.outcomes, c.start)
			run.Simulated = simulated
			j := &judge{}
			checkProgress(newOperations(run, Options{}), j)
			if c.reason == "" {
				want = True
			}
			if got := strings.Join(j.reasons(), " "); j.verdict() != want || !strings.Contains(got, c.reason) {
				t.Errorf("checkProgress(%q, simulated %v) = %v %q, want %v %q",
					c.outcomes, simulated, j.verdict(), got, want, c.reason)
			}
		}
	}
}
