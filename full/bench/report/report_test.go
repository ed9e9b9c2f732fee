package report

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestTableShowsMediansSkipsAndFailures(t *testing.T) {
	var out strings.Builder
	broken := errors.New("out of order")
	r := &Report{Out: &out}
	rows := []Row{{Name: "ours"}, {Name: "peer", SkipReason: "skipped: run apt-get install peer"}, {Name: "other"}}
	measured := 0
	results := r.Compare(t.Context(), 3, rows, func(_ context.Context, i int, _ string) (Figures, error) {
		if rows[i].Name == "other" {
			return nil, broken
		}
		measured++
		return Figures{"n": float64(1000 * measured)}, nil
	})
	results.Table("title", Integer("figure").Of("n").WithRange(), Millis("unknown"))
	// The row "ours" measures 1,000, 2,000 and 3,000, and has no figure for the column "unknown".
	for _, want := range []string{"title; medians of 3 rounds\n", "ours    2,000   (1,000..3,000)  -\n",
		"  peer: skipped: run apt-get install peer\n", "  other: failed: out of order\n"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the table does not contain %q:\n%s", want, &out)
		}
	}

	if !errors.Is(r.Failed, broken) {
		t.Errorf("Failed = %v, want %v", r.Failed, broken)
	}
}

// compareWithBudget runs Compare for up to maxRounds rounds, within the given budget. roundSeconds
// lists how long each system takes in each round. compareWithBudget returns the number of completed
// rounds for each system, the results and the printed output.
func compareWithBudget(t *testing.T, budgetSeconds int, maxRounds int,
	roundSeconds map[string][]int) (counts map[string]int, results Results, printed string) {
	rows := Rows(slices.Sorted(maps.Keys(roundSeconds))...)
	ctx, cancel := context.WithTimeout(t.Context(), time.Duration(budgetSeconds)*time.Second)
	defer cancel()
	var out strings.Builder
	r, calls := &Report{Out: &out}, map[string]int{}
	results = r.Compare(ctx, maxRounds, rows, func(ctx context.Context, i int, _ string) (Figures, error) {
		name := rows[i].Name
		calls[name]++
		select {
		case <-time.After(time.Duration(roundSeconds[name][calls[name]-1]) * time.Second):
			return Figures{}, nil
		case <-ctx.Done():
			return nil, errors.New("a connection was closed")
		}
	})
	counts = map[string]int{}
	for _, row := range results.Rows {
		if row.SkipReason == "" {
			counts[row.Name] = len(row.Rounds)
		}
	}
	if r.Finish() != nil {
		t.Errorf("Failed = %v, want nil because running out of time is not a failure", r.Failed)
	}
	return counts, results, out.String()
}

func TestCompareRunsOnlyRoundsThatFitTheBudget(t *testing.T) {
	const longerThanBudget = 1000
	// Each case has a budget of 100 seconds, and at most 3 rounds.
	for name, test := range map[string]struct {
		roundSeconds map[string][]int
		wantRounds   map[string]int
		wantSkipped  string // the system that runs out of time, if any
	}{
		"all rounds fit": {
			roundSeconds: map[string][]int{"a": {1, 1, 1}, "b": {2, 2, 2}},
			wantRounds:   map[string]int{"a": 3, "b": 3},
		},
		"no third round": {
			roundSeconds: map[string][]int{"a": {20, 20}, "b": {20, 20}},
			wantRounds:   map[string]int{"a": 2, "b": 2},
		},
		"an incomplete round is discarded": {
			roundSeconds: map[string][]int{"a": {1, 1}, "b": {1, longerThanBudget}},
			wantRounds:   map[string]int{"a": 1, "b": 1},
		},
		"a hanging system leaves time for the others": {
			roundSeconds: map[string][]int{"a": {longerThanBudget}, "b": {1, 1, 1}},
			wantRounds:   map[string]int{"b": 3},
			wantSkipped:  "a",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				got, results, printed := compareWithBudget(t, 100, 3, test.roundSeconds)
				if diff := cmp.Diff(test.wantRounds, got); diff != "" {
					t.Errorf("results (-want +got):\n%s", diff)
				}
				if elapsed := time.Since(start); elapsed > 100*time.Second {
					t.Errorf("Compare took %v, want at most 100 s", elapsed)
				}
				if results.rounds != slices.Max(slices.Collect(maps.Values(test.wantRounds))) {
					t.Errorf("Compare reported %d rounds, want the maximum of %v", results.rounds, test.wantRounds)
				}
				listsSkipped := strings.Contains(printed, "not measured within the time limit (increase -budget):")
				if listsSkipped != (test.wantSkipped != "") || !strings.Contains(printed, test.wantSkipped) {
					t.Errorf("Finish printed %q, want it to list %q as not measured", printed, test.wantSkipped)
				}
				if test.wantSkipped != "" && results.Row(test.wantSkipped).SkipReason != outOfTimeReason {
					t.Errorf("SkipReason of %s = %q, want %q",
						test.wantSkipped, results.Row(test.wantSkipped).SkipReason, outOfTimeReason)
				}
			})
		})
	}
}

func TestPartsShareTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Second)
		defer cancel()
		var out strings.Builder
		r, shares, broken := &Report{Out: &out}, map[string]time.Duration{}, errors.New("broken")
		part := func(name string, weight int, run func(ctx context.Context) error) {
			r.Part(name, weight, func(ctx context.Context) error {
				shares[name] = TimeLeft(ctx)
				return run(ctx)
			})
		}
		quick := func(context.Context) error { return nil }
		endless := func(ctx context.Context) error { <-ctx.Done(); return errors.New("a connection was closed") }
		part("quick", 1, quick)
		part("other", 9, quick)
		part("endless", 1, endless)
		part("failing", 1, func(context.Context) error { return broken })
		part("last", 1, func(ctx context.Context) error {
			r.Step("opening accounts")
			return endless(ctx)
		})
		r.Run(ctx, Options{Only: "quick,endless,failing,last"})
		// The part "other" is not selected, and the four other parts have equal weights. Each gets
		// an equal share of the time that remains when it starts. Only "endless" and "last" use up
		// their time.
		want := map[string]time.Duration{
			"quick": 25 * time.Second, "endless": 100 * time.Second / 3,
			"failing": 100 * time.Second / 3, "last": 200 * time.Second / 3,
		}
		nearlyEqual := cmp.Comparer(func(a, b time.Duration) bool { return (a - b).Abs() < time.Microsecond })
		if diff := cmp.Diff(want, shares, nearlyEqual); diff != "" {
			t.Errorf("shares (-want +got):\n%s", diff)
		}

		if got := r.Failed.Error(); got != "failing: broken" {
			t.Errorf("Failed = %q, want %q", got, "failing: broken")
		}
		if !strings.Contains(out.String(), "\n  endless\n  last: opening accounts\n") {
			t.Errorf("Run printed %q, want the parts endless and last listed as not measured", &out)
		}
	})
}

func TestRunWithBudgetGivesUpOnlyIfRunHangs(t *testing.T) {
	for name, test := range map[string]struct {
		run             func(ctx context.Context)
		wantGiveUpAfter time.Duration // 0 if giveUp must not be called
	}{
		"done early":           {func(context.Context) {}, 0},
		"ends with its budget": {func(ctx context.Context) { <-ctx.Done() }, 0},
		"slow cleanup": {func(ctx context.Context) {
			<-ctx.Done()
			time.Sleep(cleanupTime - time.Second)
		}, 0},
		"hangs": {func(context.Context) { time.Sleep(time.Hour) }, time.Minute + cleanupTime},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start, gaveUp := time.Now(), time.Duration(0)
				err := runWithBudget(t.Context(), time.Minute, func(ctx context.Context, _ *Report) error {
					test.run(ctx)
					return nil
				}, func() { gaveUp = time.Since(start) })
				synctest.Wait()
				if err != nil || gaveUp != test.wantGiveUpAfter {
					t.Errorf("runWithBudget = %v and gave up after %v; want nil and %v",
						err, gaveUp, test.wantGiveUpAfter)
				}
			})
		})
	}
}

func TestValidateRejectsInvalidOptions(t *testing.T) {
	valid := Options{Budget: time.Minute, Seconds: 1, Rounds: 1, parts: []string{"a", "b"}}
	// Each key is the expected error, or empty if the options are valid.
	for want, change := range map[string]func(o *Options){
		"": func(*Options) {},
		`-only: unknown part "c"; available: a, b`:             func(o *Options) { o.Only = "a,c" },
		"-budget, -seconds and -rounds must be greater than 0": func(o *Options) { o.Rounds = 0 },
	} {
		o, got := valid, ""
		change(&o)
		if err := o.validate(); err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("validate(%+v) = %q, want %q", o, got, want)
		}
	}
}

func TestGoalPrintsVerdict(t *testing.T) {
	zero := 0.0
	for _, test := range []struct {
		sign      string
		got, want float64
		text      string
	}{
		{"≥", 3.4, 3, "x: 3.40 (goal ≥ 3.00: met)"},
		{"≥", 2.9, 3, "x: 2.90 (goal ≥ 3.00: missed)"},
		{"≤", 0.2, 0.25, "x: 0.20 (goal ≤ 0.25: met)"},
		{"≤", 0.3, 0.25, "x: 0.30 (goal ≤ 0.25: missed)"},
		{"≥", 1 / zero, 3, "x: not measured (goal ≥ 3.00)"},    // infinity
		{"≤", zero / zero, 3, "x: not measured (goal ≤ 3.00)"}, // NaN
	} {
		var out strings.Builder
		r := Report{Out: &out}
		r.Goal("x", test.sign, test.got, test.want)
		r.Finish()
		if out.String() != test.text+"\n" {
			t.Errorf("Goal(%q, %v, %v) printed %q, want %q", test.sign, test.got, test.want, &out, test.text)
		}
	}
}

func TestFormatCountMedianAndLatency(t *testing.T) {
	for n, want := range map[float64]string{
		0: "0", 999: "999", 1000: "1,000", 1234567: "1,234,567", -1000: "-1,000", -100: "-100",
	} {
		if got := FormatCount(n); got != want {
			t.Errorf("FormatCount(%v) = %q, want %q", n, got, want)
		}
	}
	if got := Median([]float64{1, 2, 3, 10}); got != 2.5 {
		t.Errorf("Median(1, 2, 3, 10) = %v, want 2.5", got)
	}
	if got := Median[float64](nil); got != 0 {
		t.Errorf("Median(nil) = %v, want 0", got)
	}
	elapsed := make([]time.Duration, 200)
	for i := range elapsed {
		elapsed[i] = time.Duration(2*(199-i)) * time.Millisecond
	}
	if got, want := Latency(elapsed), (Figures{"p50": 199, "p99": 396}); !maps.Equal(got, want) {
		t.Errorf("Latency(0, 2 to 398 ms) = %v, want %v", got, want)
	}
}
