package suite

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/simulate"

	"github.com/google/go-cmp/cmp"
)

func TestSourcesExist(t *testing.T) {
	for _, c := range All() {
		if _, err := os.Stat(filepath.Join(root, c.source)); err != nil {
			t.Error(err)
		}
	}
}

func TestSeedsThatDropNothingDoNotPass(t *testing.T) {
	r := &Result{Check: All()[0], Dir: t.TempDir()}
	r.vary = func(_ *rand.Rand, s *simulate.Schedule) {
		s.Kinds = []string{"store-partition"} // gossip uses no store
	}
	if err := r.Simulate(t.Context(), 1, 1, func() {}); err != nil {
		t.Fatal(err)
	}
	if r.Verdict() != check.Unknown {
		t.Errorf("the verdict is %v, want unknown: %+v", r.Verdict(), r.Summary())
	}
}

func TestSlowSeedIsUnknownAndPanicIsInvalid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for want, run := range map[check.Verdict]func(){
			check.Unknown: func() { <-t.Context().Done() },
			check.False:   func() { panic("bug") },
		} {
			_, err := playGuarded(t.Context(), func() (simulate.Outcome, error) {
				run()
				return simulate.Outcome{}, nil
			})
			if err == nil || verdictOf(err) != want {
				t.Errorf("playGuarded = %v, want an error with the verdict %v", err, want)
			}
		}
	})
}

// If the real nodes fail to start, the result gets another problem, but keeps the verdict "invalid"
// from the simulated runs.
func TestStartFailureDoesNotHideEarlierProblem(t *testing.T) {
	r := &Result{Check: All()[0], Dir: t.TempDir()}
	r.problems = []problem{{verdict: check.False}}
	if err := r.RunProcesses(t.Context(), filepath.Join(r.Dir, "missing"), func(string) {}); err != nil {
		t.Fatal(err)
	}
	if r.Verdict() != check.False || !strings.Contains(fmt.Sprint(r.Summary()), "failed to start") {
		t.Errorf("Summary() = %+v, want an invalid verdict and \"failed to start\"", r.Summary())
	}
}

// runWith returns a run with the given faults and with messages that never arrived.
func runWith(faults []interpreter.ScriptedFault, lost ...history.Event) *history.Run {
	run := &history.Run{Workload: "broadcast"}
	nemesis := func(at time.Duration, f string, value []byte) {
		op := history.Op{Time: at, Type: history.Info, Process: history.Nemesis, F: f, Value: value}
		run.Ops = append(run.Ops, op, op) // the invocation and the completion
	}
	for _, s := range faults {
		nemesis(s.At, s.F, s.Value)
		nemesis(s.At+s.For, "stop-"+s.Kind, nil)
	}
	for i, e := range lost {
		e.ID = int64(i)
		run.Journal.Events = append(run.Journal.Events, e)
	}
	return run
}

func TestDescribeFaults(t *testing.T) {
	got := describeFaults(runWith(gossipCheck().realFaults))
	got = append(got, describeFaults(runWith(logCheck().realFaults))...)
	want := []string{
		"n4 from n0, n1, n2 and n3 for 4.0 s",
		"n0 and n1 from n2, n3 and n4 for 4.0 s",
		"n0 from n3 and n4 for 4.0 s",
		"n2 from n0 and n1 for 4.0 s",
		"the replies of seq-kv to n0 for 4.0 s",
		"n0 and n1 from seq-kv for 4.0 s",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("describeFaults() mismatch (-want +got):\n%s", diff)
	}
}

func TestWhyInconclusive(t *testing.T) {
	pay := logCheck()
	betweenNodes := history.Event{Time: 2 * time.Second, Src: "n2", Dest: "n0"}
	fromStore := history.Event{Time: 7 * time.Second, Src: store, Dest: "n0"}
	valid, violated := check.Results{Valid: check.True}, check.Results{Valid: check.False}
	tooFewOps := valid
	tooFewOps.Outcomes.OK, valid.Outcomes.OK = minRealOps-1, minRealOps
	violated.Reasons = []string{"causal order was violated"}
	missing := check.Results{Valid: check.False, Reasons: []string{"missing"},
		Broken: []string{"lost", "missing-final"}}
	missingAndViolated := missing
	missingAndViolated.Reasons = []string{"missing", "causal order was violated"}
	timedOut := check.Results{Valid: check.Unknown, Reasons: []string{"a final read timed out"}}
	for _, c := range []struct {
		name             string
		results          check.Results
		lost             []history.Event
		lag              time.Duration
		wantInconclusive bool
	}{
		{"both kinds dropped messages", valid, []history.Event{betweenNodes, fromStore}, time.Second, false},
		{"one kind dropped nothing", valid, []history.Event{betweenNodes}, 0, true},
		{"too little work", tooFewOps, []history.Event{betweenNodes, fromStore}, 0, true},
		{"timed out", timedOut, nil, 0, true},
		{"missing values on an idle machine", missing, nil, 0, false},
		{"missing values on a stalled machine", missing, nil, time.Second, true},
		{"another violation on a stalled machine", violated, nil, time.Second, false},
		{"both on a stalled machine", missingAndViolated, nil, time.Second, false},
	} {
		run := runWith(pay.realFaults, c.lost...)
		run.Lag.Worst = c.lag
		if reason := whyInconclusive(run, c.results, pay.kinds); (reason != "") != c.wantInconclusive {
			t.Errorf("%s: whyInconclusive() = %q, want a reason: %v", c.name, reason, c.wantInconclusive)
		}
	}
}
