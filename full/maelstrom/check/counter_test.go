package check

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"

	"pgregory.net/rapid"
)

// The results match those of upstream's counter checker. The first cases come from upstream's own
// tests (test/maelstrom/workload/pn_counter_test.clj). See parseScript for the notation. The field
// "acceptable" lists the allowed sums as inclusive ranges, each written as [low high].
func TestUpstreamCounter(t *testing.T) {
	const errorsFormat = `[{:index 7, :time 41000000, :type :ok, :process 0, :f :read, :value %d, :final? true, :node "n1"}]`
	for _, c := range []struct {
		name, text string
		want       Verdict
		fields     map[string]string
	}{
		{
			name:   "empty",
			text:   "wait 1",
			want:   True,
			fields: map[string]string{"acceptable": "[[0 0]]", "errors": "nil", "final-reads": "[]"},
		},
		{
			name: "definite",
			text: "n1 add 2\nn1 add 3\nfinal\nn1 read 5\nn1 read 4",
			want: False,
			fields: map[string]string{
				"acceptable": "[[5 5]]", "final-reads": "[5 4]", "errors": fmt.Sprintf(errorsFormat, 4),
			},
		},
		{
			name: "indefinite",
			text: "n1 add 10\nn1 info add net-timeout 5\nn1 info add net-timeout -1\n" +
				"n1 info add net-timeout -1\nfinal\nn1 read 11\nn1 read 15",
			want:   False,
			fields: map[string]string{"acceptable": "[[8 10] [13 15]]", "final-reads": "[11 15]"},
		},
		{
			name:   "adjacent ranges are merged",
			text:   "n1 add 1\nn1 info add net-timeout 1\nn1 info add net-timeout 2\nfinal\nn1 read 2",
			want:   True,
			fields: map[string]string{"acceptable": "[[1 4]]"},
		},
		{
			name:   "not final",
			text:   "n1 add 1\nn1 read 100\nfinal\nn1 read 1",
			want:   True,
			fields: map[string]string{"errors": "nil", "final-reads": "[1]"},
		},
		{
			name:   "no final read",
			text:   "n1 add 1\nn1 read 0",
			want:   True,
			fields: map[string]string{"errors": "nil", "final-reads": "[]"},
		},
		{
			name:   "final read failed",
			text:   "n1 add 1\nn1 read 1\nfinal\nn1 info read net-timeout",
			want:   True,
			fields: map[string]string{"final-reads": "[]"},
		},
		{
			name:   "rejected add",
			text:   "n1 add 1\nn1 info add abort 2\nfinal\nn1 read 3",
			want:   True,
			fields: map[string]string{"acceptable": "[[1 1] [3 3]]"},
		},
	} {
		for _, workload := range []string{"pn-counter", "g-counter"} {
			result := Check(parseScript(workload, c.text), Options{}).Fields.Get("workload").(edn.Map)
			if got := ednText(result.Get("valid?")); got != ednText(c.want.EDN()) {
				t.Errorf("%s of %s: valid? %s, want %v", c.name, workload, got, c.want)
			}
			wantFields(t, result, c.fields)
		}
	}
}

// Each case has a history that violates one of our rules, and a valid history that differs as
// little as possible. See parseScript for the notation.
func TestCounterRules(t *testing.T) {
	fresh := Options{Fresh: true}
	for _, c := range []struct {
		name, workload string
		options        Options
		bad, reason    string
		want           Verdict
		good           string
	}{
		{
			name:     "wrong sum",
			workload: "g-counter",
			bad:      "n1 add 2\nn2 add 3\nfinal\nn1 read 5\nn2 read 4",
			reason:   "n2's final read at 0.041 s returned 4, but the acknowledged adds sum to 5.",
			want:     False,
			good:     "n1 add 2\nn2 add 3\nfinal\nn1 read 5\nn2 read 5",
		},
		{
			name:     "wrong sum, some unknown",
			workload: "pn-counter",
			bad:      "n1 add 2\nn1 info add net-timeout -4\nfinal\nn1 read -1",
			reason: "returned -1, but the acknowledged adds sum to 2 (with the adds whose outcome " +
				"is unknown, the sum can be -2 or 2)",
			want: False,
			good: "n1 add 2\nn1 info add net-timeout -4\nfinal\nn1 read -2",
		},
		{
			name:     "a rejected add is applied",
			workload: "pn-counter",
			bad:      "n1 add 2\nn1 info add abort 4\nfinal\nn1 read 6",
			reason:   "sum to 2 (adds that were rejected with a definite error must not be counted)",
			want:     False,
			good:     "n1 add 2\nn1 info add crash 4\nfinal\nn1 read 6",
		},
		{
			name:     "disagreement",
			workload: "g-counter",
			bad:      "n1 add 2\nn1 info add net-timeout 4\nfinal\nn1 read 2\nn2 read 6",
			reason:   "the final reads disagree: n1 returned 2 at 0.031 s, but n2 returned 6 at 0.041 s",
			want:     False,
			good:     "n1 add 2\nn1 info add net-timeout 4\nfinal\nn1 read 6\nn2 read 6",
		},
		{
			name:     "sum too high",
			workload: "g-counter",
			bad:      "n1 add 2\nn1 begin add 4\nn2 read 7\nn1 end add 4\nfinal\nn1 read 6\nn2 read 6",
			reason: "n2's read at 0.021 s returned 7, " +
				"but the adds sent until then can only sum to between 0 and 6",
			want: False,
			good: "n1 add 2\nn1 begin add 4\nn2 read 6\nn1 end add 4\nfinal\nn1 read 6\nn2 read 6",
		},
		{
			name:     "a read includes a future add",
			workload: "g-counter",
			bad:      "n1 add 2\nn2 read 6\nn1 add 4\nfinal\nn1 read 6\nn2 read 6",
			reason:   "returned 6, but the adds sent until then",
			want:     False,
			good:     "n1 add 2\nn2 begin read\nn1 add 4\nn2 end read 6\nfinal\nn1 read 6\nn2 read 6",
		},
		{
			name:     "sum too low",
			workload: "pn-counter",
			bad:      "n1 add 3\nn1 add -2\nn2 read -3\nfinal\nn1 read 1\nn2 read 1",
			reason:   "returned -3, but the adds sent until then can only sum to between -2 and 3",
			want:     False,
			good:     "n1 add 3\nn1 add -2\nn2 read -2\nfinal\nn1 read 1\nn2 read 1",
		},
		{
			name:     "backwards",
			workload: "g-counter",
			bad:      "n1 add 3\nn2 read 3\nn2 read 0\nfinal\nn1 read 3\nn2 read 3",
			reason: "counter decreased: n2 returned 3 at 0.011 s and then 0 at 0.021 s to the same " +
				"client (process 1)",
			want: False,
			good: "n1 add 3\nn2 read 3\nn3 read 0\nfinal\nn1 read 3\nn2 read 3\nn3 read 3",
		},
		{
			name:     "stale",
			workload: "g-counter",
			options:  fresh,
			bad:      "n1 add 1\nn1 add 3\nwait 100\nn2 read 1\nfinal\nn1 read 4\nn2 read 4",
			reason: "n2's read at 0.131 s is stale: it returned 1, " +
				"as if it missed the add of 3 that n1 acknowledged at 0.011 s, 0.119 s earlier",
			want: False,
			good: "n1 add 1\nn1 add 3\nwait 100\nn2 read 4\nfinal\nn1 read 4\nn2 read 4",
		},
		{
			name:     "staler than allowed",
			workload: "pn-counter",
			options:  Options{Fresh: true, Staleness: 100 * time.Millisecond},
			bad:      "n1 add -3\nwait 100\nn2 read 0\nfinal\nn1 read -3\nn2 read -3",
			reason:   "by more than the allowed 0.1 s",
			want:     False,
			good:     "n1 add -3\nwait 80\nn2 read 0\nfinal\nn1 read -3\nn2 read -3",
		},
		{
			name:     "final read timed out",
			workload: "g-counter",
			bad:      "n1 add 1\nfinal\nn1 read 1\nn3 info read net-timeout",
			reason:   "the final state of n3 is unknown: its final read timed out",
			want:     Unknown,
			good:     "n1 add 1\nfinal\nn1 read 1\nn3 read 1",
		},
		{
			name:     "final read rejected",
			workload: "g-counter",
			bad:      "n1 add 1\nfinal\nn1 read 1\nn3 info read crash",
			reason:   "n3's final read failed at 0.031 s (crash), although no fault had occurred",
			want:     False,
			good:     "n1 add 1\nfinal\nn1 read 1\nn3 read 1",
		},
		{
			name:     "final read rejected after a fault",
			workload: "g-counter",
			bad:      "nemesis kill [\"killed\",[\"n3\"]]\nn1 add 1\nfinal\nn1 read 1\nn3 info read crash",
			reason:   "the final state of n3 is unknown: its final read failed",
			want:     Unknown,
			good:     "n1 add 1\nfinal\nn1 read 1\nn3 read 1",
		},
		{
			name:     "no final read",
			workload: "g-counter",
			bad:      "n1 add 1\nn1 read 1",
			reason:   "the run had no final read",
			want:     Unknown,
			good:     "n1 add 1\nfinal\nn1 read 1",
		},
		{
			name:     "no successful final read",
			workload: "pn-counter",
			bad:      "n1 add 1\nn1 read 1\nfinal\nn1 info read net-timeout",
			reason:   "its final read timed out",
			want:     Unknown,
			good:     "n1 add 1\nn1 read 1\nfinal\nn1 read 1",
		},
		{
			name:     "nothing acknowledged",
			workload: "g-counter",
			options:  Options{FaultsRequested: true},
			bad:      partition + "\nfinal\nn1 read 0",
			reason:   "no add was acknowledged",
			want:     Unknown,
			good:     partition + "\nn1 add 1\nfinal\nn1 read 1",
		},
		{
			name:     "nothing added",
			workload: "g-counter",
			bad:      "n1 add 0\nfinal\nn1 read 0",
			reason:   "had a delta of 0",
			want:     Unknown,
			good:     "n1 add 0\nn1 add 1\nfinal\nn1 read 1",
		},
		{
			name:     "a read returns a string",
			workload: "g-counter",
			bad:      "n1 add 1\nn1 read \"1\"\nfinal\nn1 read 1",
			reason:   `n1's read at 0.011 s did not return an integer: it returned "1"`,
			want:     False,
			good:     "n1 add 1\nn1 read 1\nfinal\nn1 read 1",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			wantVerdict(t, parseScript(c.workload, c.bad), c.options, c.want, c.reason)
			wantVerdict(t, parseScript(c.workload, c.good), c.options, True, "")
		})
	}
	// Without Options.Fresh, a stale read only gets a note.
	run := parseScript("g-counter", "n1 add 1\nwait 100\nn2 read 0\nn2 read 1\nfinal\nn1 read 1\nn2 read 1")
	stale := wantVerdict(t, run, Options{}, True, "")
	wantNote(t, stale, "The stalest was n2's read at 0.121 s, which was at least 0.119 s out of date")
	wantFields(t, stale.Fields.Get("workload"), map[string]string{
		"read-count": "4", "stale-count": "1", "worst-stale-ms": "119",
	})
	// Unlike a g-counter, a pn-counter may appear to decrease.
	run = parseScript("pn-counter", "n1 add 3\nn2 read 3\nn2 read 0\nfinal\nn1 read 3\nn2 read 3")
	backwards := wantVerdict(t, run, Options{}, True, "")
	wantNote(t, backwards, "1 of 4 reads returned a stale value")
}

// If an add was lost, a read that lacks it must not get the note about stale reads.
func TestLostAddIsNotStale(t *testing.T) {
	for _, end := range []string{"\nfinal\nn1 read 0", ""} {
		wantNoNote(t, Check(parseScript("g-counter", "n1 add 1\nwait 100\nn1 read 0"+end), Options{}))
	}
}

func TestStaleByLessThanAMillisecond(t *testing.T) {
	run := parseScript("g-counter", "n1 add 1\nn2 read 0\nfinal\nn1 read 1\nn2 read 1")
	// Invoke n2's read one nanosecond after the add was acknowledged.
	run.Ops[2].Time = run.Ops[1].Time + 1
	got := notes(Check(run, Options{}))
	if !strings.Contains(got, "1 of 3 reads") || strings.Contains(got, " 0 s") {
		t.Errorf("notes = %s, want one stale read without an age", got)
	}
}

// The summary follows upstream's rules with Compat, and our rules without it. Only upstream treats
// the outcome of a rejected add as unknown.
func TestCounterSummary(t *testing.T) {
	run := parseScript("g-counter", "n1 add 1\nn1 info add abort 2\nn1 info add net-timeout 10\nfinal\nn1 read 3")
	for _, c := range []struct {
		compat   bool
		valid    Verdict
		expected string
		outcomes Outcomes
	}{
		{compat: false, valid: False, expected: "1 or 11", outcomes: Outcomes{OK: 2, Failed: 1, Unknown: 1}},
		{compat: true, valid: True, expected: "1, 3, 11 or 13", outcomes: Outcomes{OK: 2, Unknown: 2}},
	} {
		r := Check(run, Options{Compat: c.compat})
		if r.Valid != c.valid || r.Outcomes != c.outcomes || r.Counter.Expected != c.expected ||
			!slices.Equal(r.Counter.FinalReads, []int64{3}) {
			t.Errorf("Check: Valid = %v, Outcomes = %+v, Counter = %+v; want %+v and a final read of 3",
				r.Valid, r.Outcomes, r.Counter, c)
		}
	}
}

// unionShifted yields exactly the subset sums of the deltas, and limits the number of intervals.
func TestIntervalsHoldSubsetSums(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		v := intervals{{0, 0}}
		sums := map[int64]bool{0: true}
		for _, delta := range rapid.SliceOfN(rapid.Int64Range(-30, 30), 0, 8).Draw(t, "deltas") {
			v = v.unionShifted(delta)
			next := map[int64]bool{}
			for sum := range sums {
				next[sum], next[sum+delta] = true, true
			}
			sums = next
		}
		for n := int64(-300); n <= 300; n++ {
			if v.contains(n) != sums[n] {
				t.Fatalf("contains(%d) = %v for %v, want %v", n, v.contains(n), v, sums[n])
			}
		}
	})
	// The subset sums of these powers of 4 would need far more than maxIntervals ranges.
	sparse := intervals{{0, 0}}
	for i := range 20 {
		sparse = sparse.unionShifted(1 << (2 * i))
	}
	if len(sparse) > maxIntervals || !sparse.contains(1<<38) {
		t.Errorf("got %d intervals, want at most %d; contains(2^38) = %v, want true",
			len(sparse), maxIntervals, sparse.contains(1<<38))
	}
}

// A linearizable counter satisfies every rule, and the run becomes invalid if one final read is too
// high.
func TestLinearizableCounterIsValid(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 1))
		growOnly := seed%2 == 0
		run := linearizableCounterRun(rng, growOnly)
		if results := Check(run, Options{Fresh: true}); results.Strict != True || results.Upstream != True {
			t.Fatalf("seed %d: Check: Strict = %v, Upstream = %v, want both true; reasons: %q",
				seed, results.Strict, results.Upstream, results.Reasons)
		}
		i := slices.IndexFunc(run.Ops, func(op history.Op) bool {
			return op.F == "read" && op.Type == history.OK && op.Final
		})
		run.Ops[i].Value = fmt.Append(nil, parseDelta(run.Ops[i].Value)+1000)
		if results := Check(run, Options{}); results.Strict != False || results.Upstream != False {
			t.Fatalf("seed %d, one final read too high: Check: Strict = %v, Upstream = %v, want both false",
				seed, results.Strict, results.Upstream)
		}
	}
}

// linearizableCounterRun returns a run in which three clients share one variable. Some adds are
// lost, and end with an unknown outcome.
func linearizableCounterRun(rng *rand.Rand, growOnly bool) *history.Run {
	run := &history.Run{Workload: "pn-counter", Nodes: []string{"n0", "n1", "n2"}}
	if growOnly {
		run.Workload = "g-counter"
	}
	sum := int64(0)
	record := func(op history.Op, t history.Type) {
		op.Index, op.Type, op.Time = len(run.Ops), t, time.Duration(len(run.Ops))*time.Millisecond
		run.Ops = append(run.Ops, op)
		run.Elapsed = op.Time
	}
	type client struct {
		op   history.Op
		step int // 0 if idle, 1 once invoked, 2 once applied
	}
	clients := []*client{{}, {}, {}}
	// advance moves client i one step further. It invokes, applies or completes an operation.
	advance := func(i int, final bool) {
		c := clients[i]
		c.step++
		switch c.step {
		case 1:
			c.op = history.Op{Process: i, F: "read", Node: run.Nodes[i], Final: final}
			if !final && rng.IntN(2) == 0 {
				delta := rng.IntN(10) - 5
				if growOnly {
					delta = 1 + rng.IntN(4)
				}
				c.op.F, c.op.Value = "add", json.RawMessage(strconv.Itoa(delta))
			}
			record(c.op, history.Invoke)
		case 2:
			if c.op.F == "read" {
				c.op.Value = fmt.Append(nil, sum)
				return
			}
			if lost := rng.IntN(10) == 0; lost && !final {
				record(c.op, history.Info)
				c.step = 0
				return
			}
			sum += parseDelta(c.op.Value)
		case 3:
			c.step = 0
			record(c.op, history.OK)
		}
	}
	record(history.Op{Process: 0, F: "add", Value: json.RawMessage("7"), Node: "n0"}, history.Invoke)
	sum += 7
	record(history.Op{Process: 0, F: "add", Value: json.RawMessage("7"), Node: "n0"}, history.OK)
	for range 150 {
		advance(rng.IntN(3), false)
	}
	// Finish the open operations, and then run a final read on each client.
	for i, c := range clients {
		for c.step > 0 {
			advance(i, true)
		}
	}
	for i, c := range clients {
		advance(i, true)
		for c.step > 0 {
			advance(i, true)
		}
	}
	return run
}

func TestStalenessIncludesFinalReads(t *testing.T) {
	run := parseScript("g-counter", "n1 add 3\nfinal\nn1 read 3\nn2 read 0")
	r := Check(run, Options{Fresh: true})
	wantFields(t, r.Fields.Get("workload"), map[string]string{"stale-count": "1"})
	if len(r.Reasons) != 1 {
		t.Errorf("reasons = %q, want only the wrong final read", r.Reasons)
	}
}
