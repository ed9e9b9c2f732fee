package services

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
	"dongne/full/maelstrom/report"
)

// A run proves nothing if a requested fault had no effect, or if no request was acknowledged.
func TestRunWithoutEffectsIsVacuous(t *testing.T) {
	r := run{record: newRecorder(), cluster: &cluster{}, nemesis: &nemesis{}}
	r.workload = &chatWorkload{run: &r, observations: *healthyChat()}
	if results := r.results(); results.Valid != check.True || results.Vacuous != "" {
		t.Errorf("without a nemesis: verdict %v, vacuous: %q; want a valid run", results.Valid, results.Vacuous)
	}
	addEffect := map[string]func(){
		partition: func() { r.cluster.stats.Refused.Add(1) },
		kill:      func() { r.cluster.killed++ },
		pause:     func() { r.cluster.paused++ },
		delay:     func() { r.cluster.stats.DelayedBytes.Add(1) },
		clock:     func() { r.cluster.clockChanges++ },
		restore:   func() { r.nemesis.restoreCount++ },
	}
	for _, kind := range allKinds {
		r.Nemesis = append(r.Nemesis, kind)
		if results := r.results(); results.Valid != check.Unknown ||
			!strings.Contains(results.Vacuous, "no "+kind) {
			t.Errorf("%s had no effect: verdict %v, vacuous: %q; want a vacuous run",
				kind, results.Valid, results.Vacuous)
		}
		addEffect[kind]()
		if results := r.results(); results.Valid != check.True {
			t.Errorf("%s had an effect: verdict %v, vacuous: %q; want a valid run",
				kind, results.Valid, results.Vacuous)
		}
	}
	for _, m := range r.workload.(*chatWorkload).observations.sent {
		m.posted = min(m.posted, maybe)
	}
	if results := r.results(); results.Valid != check.Unknown || results.Vacuous != "no request was acknowledged" {
		t.Errorf("nothing was acknowledged: verdict %v, vacuous: %q; want a vacuous run",
			results.Valid, results.Vacuous)
	}
}

// The command "maelstrom serve" has a page that lists the runs. That page reads the reasons for a
// failure from the stored results, so they must be in the field strict.reasons.
func TestStoredReasons(t *testing.T) {
	r := run{record: newRecorder(), cluster: &cluster{}, nemesis: &nemesis{}}
	observed := healthyChat()
	observed.views[3].rooms[0].Read = "1"
	r.workload = &chatWorkload{run: &r, observations: *observed}
	var stored struct{ Strict struct{ Reasons []string } }
	if err := json.Unmarshal(rawjson.Marshal(r.results().Fields), &stored); err != nil {
		t.Fatal(err)
	}
	want := []string{`n1 and n2 disagree about room A for w0: read is "" on n1, but "1" on n2.`}
	if diff := cmp.Diff(want, stored.Strict.Reasons); diff != "" {
		t.Errorf("stored reasons (-want +got):\n%s", diff)
	}
}

// If a run loses a message, its propagation times are reported as incomplete, because that message
// never arrived.
func TestPropagationOfLostMessage(t *testing.T) {
	r := run{record: newRecorder(), cluster: &cluster{}, nemesis: &nemesis{}}
	chat := &chatWorkload{run: &r, observations: *healthyChat()}
	r.workload = chat
	if _, complete := report.Propagation(r.results()); !complete {
		t.Error("propagation is incomplete in a healthy run")
	}
	chat.observations.editHistories("A", withoutMessage("1"))
	results := r.results()
	if _, complete := report.Propagation(results); complete {
		t.Error("propagation is complete although a message was lost")
	}
	if lost := results.Fields.In("workload").Int("lost-count"); lost != 1 {
		t.Errorf("lost-count = %d, want 1", lost)
	}
}

func TestSummaryDescribesOperationsAndFaults(t *testing.T) {
	r := run{
		Options: Options{Workload: "chat", Concurrency: 2, Readers: 1, Nemesis: []string{partition, kill}},
		cluster: &cluster{killed: 5},
		nemesis: &nemesis{faults: map[string]int{partition: 2}},
	}
	r.cluster.stats.Cut.Add(3)
	r.cluster.stats.Refused.Add(4)
	chat := &chatWorkload{run: &r, observations: *healthyChat()}
	r.workload = chat
	s := r.summary()
	want := []string{
		"2 writers sent 6 messages to 2 rooms: 3 acknowledged, 1 rejected, 2 with an unknown outcome.",
		"They also made 1 edit and 1 deletion, and retried a request 0 times.",
		"1 reader followed the rooms and opened 0 streams.",
		"2 partitions closed or refused 7 connections and dropped 0 bytes.",
		"The harness killed 5 processes with SIGKILL.",
	}
	if diff := cmp.Diff(want, append(s.Operations, s.Faults...)); diff != "" {
		t.Errorf("summary (-want +got):\n%s", diff)
	}
	chat.observations.ordered = false
	if checks := strings.Join(r.summary().Checks, " "); strings.Contains(checks, "order") {
		t.Errorf("the order was not checked, but the summary has %q", checks)
	}
	r.Nemesis, r.cluster.storage = sortedKeys(faultOperations), &storage{}
	if faults := r.summary().Faults; slices.Contains(faults, "") {
		t.Errorf("one of the faults %v has no sentence: %q", r.Nemesis, faults)
	}
}

func TestInvalidOptionsAreRejected(t *testing.T) {
	// Each key is part of the expected error.
	for want, o := range map[string]Options{
		"chat, market, pay":      {Workload: "echo"},
		"available: file, etcd":  {Store: "disk"},
		"only one node":          {Workload: "pay", Store: fileStore},
		"no directory":           {},
		"--node-count must be":   {NodeCount: 17},
		"--shards must be":       {Workload: "pay", Shards: 17},
		"not for chat":           {Shards: 2},
		"--concurrency -1":       {Concurrency: -1},
		"--readers 300":          {Readers: 300},
		"--rate must be":         {Rate: -1},
		"2s, not 3s":             {MinWriteTimeout: 3 * time.Second},
		"negative":               {Interval: -1},
		`nemesis "flood"`:        {Nemesis: []string{"flood"}},
		"needs --store postgres": {Workload: "pay", Nemesis: []string{storeRestart}},
		"lists kill twice":       {Nemesis: []string{kill, kill}},
		"at least two nodes":     {NodeCount: 1, Nemesis: []string{partition}},
	} {
		if _, err := Run(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Run(%+v) = %v, want an error that contains %q", o, err, want)
		}
	}
}

func TestProcessNumberChangesAfterUnknownOutcome(t *testing.T) {
	record := newRecorder()
	p := process{record: record, number: 1, clientCount: 10}
	for _, outcome := range []history.Type{history.OK, history.Info, history.Fail} {
		end, _ := p.begin("send", "text")
		end(outcome, "n1", nil, errors.New("why"))
	}
	var got []int
	for _, op := range record.ops {
		got = append(got, op.Process)
	}
	// Each operation has an invocation and a completion. The number grows by clientCount after the
	// second operation, whose outcome is unknown.
	if diff := cmp.Diff([]int{1, 1, 1, 1, 11, 11}, got); diff != "" {
		t.Errorf("processes (-want +got):\n%s", diff)
	}
	if n := record.unusedProcess(); n != 12 {
		t.Errorf("unusedProcess() = %d, want 12", n)
	}
	op := record.ops[5]
	if op.Type != history.Fail || op.Node != "n1" || op.Error.Text != "why" || string(op.Value) != "null" {
		t.Errorf("the last operation is %+v, want a failure on n1 with the error \"why\" and no value", op)
	}
	text := string(edn.Append(nil, check.Stats(&history.Run{Ops: record.ops})))
	if !strings.HasPrefix(text, "{:count 3, :ok-count 1, :fail-count 1, :info-count 1, :by-f {:send {:count 3,") {
		t.Errorf("Stats() = %s, want 3 sends, one with each outcome", text)
	}
}

func TestQuantiles(t *testing.T) {
	var times []time.Duration
	for i := range 200 {
		times = append(times, time.Duration(i)*time.Millisecond+1234*time.Nanosecond)
	}
	if got := string(edn.Append(nil, quantiles(times))); got != "{0.5 100.0, 0.95 190.0, 0.99 198.0, 1 199.0}" {
		t.Errorf("quantiles(0 to 199 ms) = %s, want 100, 190, 198 and 199", got)
	}
	if b, err := json.Marshal(quantiles(nil)); err != nil || string(b) != "{}" {
		t.Errorf("quantiles(nil) = %s, %v; want {}", b, err)
	}
}
