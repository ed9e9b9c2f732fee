package check

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/history"
)

// Check adds a note about the harness's own lag in only two cases: the lag can explain a timeout,
// or it can distort the latencies for which a Gossip Glomers challenge sets a target.
func TestLagIsNotedOnlyIfItMatters(t *testing.T) {
	const ms = time.Millisecond
	const good = "n1 broadcast 1\nfinal\nn1 read [1]"
	const timeout = "n1 fail read net-timeout\n" + good
	for name, c := range map[string]struct {
		worst     time.Duration
		late      int // the number of late messages out of 1,000
		challenge bool
		ops, note string
	}{
		"a stall without timeouts": {worst: 2000 * ms, ops: good},
		"late messages":            {worst: 34 * ms, late: 500, ops: good},
		"a timeout and little lag": {worst: 34 * ms, late: 500, ops: timeout},
		"a timeout and a stall": {worst: 510 * ms, ops: timeout,
			note: "The harness itself was up to 0.51 s late, and 1 request timed out after 5 s"},
		"few late messages in a challenge": {worst: 800 * ms, late: 100, challenge: true, ops: good},
		"late messages in a challenge": {worst: 30 * ms, late: 101, challenge: true, ops: good,
			note: "up to 0.03 s late, and 101 of 1000 messages between nodes arrived more than 0.01 s late"},
	} {
		t.Run(name, func(t *testing.T) {
			run := parseScript("broadcast", c.ops)
			run.Lag = history.Lag{Worst: c.worst, Messages: c.late, Allowed: 10 * ms, Timeout: 5 * time.Second}
			run.Journal.Servers.Received = 1000
			if c.challenge {
				for len(run.Nodes) < 25 {
					run.Nodes = append(run.Nodes, fmt.Sprint("m", len(run.Nodes)))
				}
				run.Settings = []history.Setting{
					{Name: "rate", Value: "100 operations/s"}, {Name: "latency", Value: "100ms, constant"},
				}
			}
			if r := Check(run, Options{}); c.note != "" {
				wantNote(t, r, c.note)
			} else if strings.Contains(notes(r), "too slow") {
				t.Errorf("notes are %s, want none about lag", notes(r))
			}
		})
	}
}

// The harness's lag can make a counter's reads exceed the limit of --staleness, but it cannot make
// stale reads look fresh. The lag therefore gets a note only if the run failed.
func TestLagNoteWithStalenessLimit(t *testing.T) {
	const stale, fresh = "n1 add 1\nn1 add 2\nn2 read 0\nfinal\nn1 read 3", "n1 add 1\nfinal\nn1 read 1"
	for _, c := range []struct {
		ops             string
		limit, worstLag time.Duration
		noted           bool
	}{
		{ops: stale, limit: time.Microsecond, worstLag: time.Microsecond, noted: true},
		{ops: stale, limit: time.Microsecond, worstLag: time.Nanosecond, noted: false},
		{ops: stale, limit: 0, worstLag: time.Second, noted: false},
		{ops: fresh, limit: time.Microsecond, worstLag: time.Second, noted: false},
	} {
		run := parseScript("g-counter", c.ops)
		run.Lag.Worst = c.worstLag
		got := notes(Check(run, Options{Fresh: true, Staleness: c.limit}))
		if strings.Contains(got, "too slow") != c.noted {
			t.Errorf("%+v: notes = %s, want a note about lag: %v", c, got, c.noted)
		}
	}
}

func TestInterruptedRunIsUnknown(t *testing.T) {
	run := parseScript("unique-ids", "n1 generate 1")
	run.Interrupted = true
	r := wantVerdict(t, run, Options{PlannedOps: 1000}, Unknown, "the run was interrupted after ")
	if r.Upstream != Unknown {
		t.Errorf("Check: Upstream = %v, want unknown", r.Upstream)
	}
	wantNoNote(t, r)
}
