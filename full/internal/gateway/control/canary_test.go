package control

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"dongne/full/internal/testsize"
)

const candidateURL = "http://127.0.0.1:9001"

// step returns a valid Step for the action.
func step(do Action) Step {
	s := Step{Do: do}
	if do == Stage {
		s.Candidate = candidateURL
	}
	if do == Weigh {
		s.Weight = 5
	}
	return s
}

// The lock holder tries every action in every phase. Another operator then tries the actions that
// require the lock.
func TestPhaseTransitions(t *testing.T) {
	canaries := map[Phase]Canary{
		Idle:   {Phase: Idle, Primary: "http://a"},
		Locked: {Phase: Locked, Primary: "http://a", Holder: "ana"},
		Staged: {Phase: Staged, Primary: "http://a", Holder: "ana", Candidate: "http://b", Release: 1},
		Releasing: {
			Phase: Releasing, Primary: "http://a", Holder: "ana", Candidate: "http://b", Release: 1, Weight: 50,
		},
		All: {Phase: All, Primary: "http://a", Holder: "ana", Candidate: "http://b", Release: 1, Weight: 100},
	}
	// For each action, want maps the phases in which the action is allowed to the resulting phase.
	want := map[Action]map[Phase]Phase{
		Lock:     {Idle: Locked},
		Stage:    {Locked: Staged, Staged: Staged},
		Weigh:    {Staged: Releasing, Releasing: Releasing, All: Releasing},
		Complete: {Releasing: All},
		Unlock:   {Locked: Idle, Staged: Idle, All: Idle},
		Rollback: {Locked: Idle, Staged: Idle, Releasing: Idle, All: Idle},
		Reset:    {Idle: Idle},
	}
	for do, transitions := range want {
		for phase, c := range canaries {
			got, err := c.Next("ana", step(do), 7)
			wantPhase, legal := transitions[phase]
			switch {
			case legal && (err != nil || got.Phase != wantPhase):
				t.Errorf("Next(%s) in phase %s = %+v, %v, want phase %s", do, phase, got, err, wantPhase)
			case !legal && do == Lock && !errors.Is(err, ErrLocked):
				t.Errorf("Next(lock) in phase %s: error = %v, want ErrLocked", phase, err)
			case !legal && do != Lock && !errors.Is(err, ErrStep):
				t.Errorf("Next(%s) in phase %s: error = %v, want ErrStep", do, phase, err)
			}
		}
	}
	for _, do := range []Action{Stage, Weigh, Complete, Unlock} {
		for phase, c := range canaries {
			if _, err := c.Next("bo", step(do), 7); !errors.Is(err, ErrStep) {
				t.Errorf("Next(%s) in phase %s without the lock: error = %v, want ErrStep", do, phase, err)
			}
		}
	}
}

// applySteps performs the steps as the operator ana, and fails the test if one is rejected.
func applySteps(t *testing.T, c Canary, steps ...Step) Canary {
	t.Helper()
	for _, s := range steps {
		var err error
		if c, err = c.Next("ana", s, 7); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

func TestPromoteRollBackAndReset(t *testing.T) {
	release := func(c Canary, to string) Canary {
		stage := Step{Do: Stage, Candidate: to}
		return applySteps(t, c, step(Lock), stage, step(Weigh), step(Complete), step(Unlock))
	}
	first := release(Canary{}, "http://b")
	if diff := cmp.Diff(Canary{Phase: Idle, Primary: "http://b", Released: true}, first); diff != "" {
		t.Errorf("after a release (-want +got):\n%s", diff)
	}
	second := release(first, "http://c")
	wantSecond := Canary{Phase: Idle, Primary: "http://c", Released: true, Previous: "http://b"}
	if diff := cmp.Diff(wantSecond, second); diff != "" {
		t.Errorf("after two releases (-want +got):\n%s", diff)
	}
	rolledBack := applySteps(t, second, Step{Do: Rollback, Reason: "slow"})
	if diff := cmp.Diff(Canary{Phase: Idle, Primary: "http://b", RolledBack: "slow"}, rolledBack); diff != "" {
		t.Errorf("after a rollback (-want +got):\n%s", diff)
	}
	if _, err := rolledBack.Next("ana", step(Rollback), 7); !errors.Is(err, ErrStep) {
		t.Errorf("second rollback: error = %v, want ErrStep, so that it does not go back two releases", err)
	}
	canceled := applySteps(t, second, step(Lock), step(Stage), step(Unlock))
	if diff := cmp.Diff(second, canceled); diff != "" {
		t.Errorf("after a canceled release (-want +got):\n%s", diff)
	}
	for _, steps := range [][]Action{{Lock}, {Lock, Stage}, {Lock, Stage, Weigh}, {Lock, Stage, Weigh, Complete}} {
		c := second
		for _, do := range steps {
			c = applySteps(t, c, step(do))
		}
		c, err := c.Next("bo", step(Rollback), 7)
		want := Canary{Phase: Idle, Primary: "http://c", RolledBack: "by bo"}
		if diff := cmp.Diff(want, c); err != nil || diff != "" {
			t.Errorf("rollback by another operator after %v: error = %v (-want +got):\n%s", steps, err, diff)
		}
	}
	if got := applySteps(t, second, step(Reset)); got != (Canary{Phase: Idle}) {
		t.Errorf("Canary after a reset = %+v, want idle with no other fields", got)
	}
}

func TestInvalidStepsAreRejected(t *testing.T) {
	for _, s := range []Step{
		{}, {Do: "fly"}, {Do: Stage}, {Do: Stage, Candidate: "ftp://a"},
		{Do: Stage, Candidate: "http://u:p@a"}, {Do: Stage, Candidate: "/a"},
		{Do: Stage, Candidate: "http://a?x"},
		{Do: Stage, Candidate: "http://a/" + strings.Repeat("a", maxURLBytes)},
		{Do: Weigh, Weight: -1}, {Do: Weigh, Weight: 100.5}, {Do: Weigh, Weight: math.NaN()},
		{Do: Weigh, Guard: &Guard{MinSamples: -1}}, {Do: Weigh, Guard: &Guard{ErrorPoints: math.NaN()}},
		{Do: Rollback, Reason: strings.Repeat("x", maxReasonBytes+1)}, {Do: Rollback, Reason: "a\nb"},
	} {
		c := Canary{Phase: Staged, Holder: "ana"}
		if got, err := c.Next("ana", s, 1); !errors.Is(err, ErrInvalid) {
			t.Errorf("Next(%+v) = %+v, %v, want ErrInvalid", s, got, err)
		}
	}
}

// A hash assigns each of 10,000 users to a side, so the candidate's share has a binomial
// distribution around the weight. Its standard deviation is at most 0.5 percentage points.
func TestCandidateShareMatchesWeight(t *testing.T) {
	const subjects = 10_000
	salts := testsize.Fewer(40)
	for _, percent := range []float64{0, 0.01, 1, 5, 12.5, 50, 99, 100} {
		offsetSum, squareSum, worstOffset := 0.0, 0.0, 0.0
		for salt := range uint64(salts) {
			r := &Route{
				Canary: Canary{Release: salt + 1}, candidate: upstreamOrNil(candidateURL),
				candidateShare: shareOf(percent),
			}
			count := 0
			for i := range subjects {
				if r.Decide(time.Time{}, fmt.Sprintf("u_%d", i)).Side == SideCandidate {
					count++
				}
			}
			offset := 100*float64(count)/subjects - percent
			offsetSum, squareSum = offsetSum+offset, squareSum+offset*offset
			if salt < 10 {
				worstOffset = max(worstOffset, math.Abs(offset))
			}
		}
		p := percent / 100
		deviation := 100 * math.Sqrt(p*(1-p)/subjects)
		if mean := math.Abs(offsetSum / float64(salts)); mean > 4*deviation/math.Sqrt(float64(salts)) {
			t.Errorf("weight %v %%: the share is off by %.3f points on average, want no bias", percent, mean)
		}
		if got := math.Sqrt(squareSum / float64(salts)); got > 1.5*deviation {
			t.Errorf("weight %v %%: standard deviation %.3f points, want %.3f", percent, got, deviation)
		}
		if worstOffset > 1 {
			t.Errorf("weight %v %%: off by %.2f points, at most 1 is allowed", percent, worstOffset)
		}
	}
}

// findUnstickyKey raises the weight from 0 to 100 for many keys, and calls choose to learn whether
// a key goes to the candidate. It returns a description of the first key that leaves the candidate
// or never reaches it, or "" if there is no such key.
func findUnstickyKey(choose func(salt uint64, percent float64, key string) bool, seed uint64) string {
	rng := rand.New(rand.NewPCG(seed, 1))
	weights := []float64{0, 0.5, 1, 5, 10, 33.33, 50, 99.99, 100}
	for range 2000 {
		key, wasChosen := fmt.Sprintf("u_%d", rng.Uint64()), false
		for _, w := range weights {
			chosen := choose(seed, w, key)
			if wasChosen && !chosen {
				return fmt.Sprintf("seed %d: %s left the candidate at %v %%", seed, key, w)
			}
			wasChosen = chosen
		}
		if !wasChosen {
			return fmt.Sprintf("seed %d: %s is not at the candidate at 100 %%", seed, key)
		}
	}
	return ""
}

func goesToCandidate(salt uint64, percent float64, key string) bool {
	return shareOf(percent).includes(hashKey(salt, key))
}

func TestStickyWhileTheWeightGrows(t *testing.T) {
	if got := findUnstickyKey(goesToCandidate, 3); got != "" {
		t.Error(got)
	}
	// A release with a different salt selects its callers independently.
	inFirst, inBoth := 0, 0
	for i := range 10_000 {
		key := fmt.Sprintf("u_%d", i)
		if goesToCandidate(1, 10, key) {
			inFirst++
			if goesToCandidate(2, 10, key) {
				inBoth++
			}
		}
	}
	if share := float64(inBoth) / float64(inFirst); share < 0.05 || share > 0.15 {
		t.Errorf("%.0f %% of the users chosen with salt 1 are also chosen with salt 2, want 10 %%", 100*share)
	}
}

func TestSwitchValidationAndExpiry(t *testing.T) {
	expiry := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		in, want    Switch
		description string
	}{
		{Switch{Mode: On, Expires: expiry, Body: "x"}, Switch{Mode: On}, "on"},
		{Switch{Mode: Off, Expires: expiry, Status: 4}, Switch{Mode: Off, Expires: expiry},
			"off until 2026-01-01T00:00:00Z"},
		{Switch{Mode: Over}, Switch{Mode: Over}, "over"},
		{Switch{Mode: Over, Upstream: "http://b"}, Switch{Mode: Over, Upstream: "http://b"}, "over to http://b"},
		{Switch{Mode: Redirect, Path: "/photos/", Upstream: "https://cdn", Body: "x"},
			Switch{Mode: Redirect, Path: "/photos/", Upstream: "https://cdn"},
			"redirect /photos/ to https://cdn"},
		{Switch{Mode: Static, Status: 503, ContentType: "text/plain", Body: "later"},
			Switch{Mode: Static, Status: 503, ContentType: "text/plain", Body: "later"},
			"static 503, 5 bytes of text/plain"},
	} {
		got, err := c.in.normalize()
		if diff := cmp.Diff(c.want, got); err != nil || diff != "" || got.describe() != c.description {
			t.Errorf("%+v.normalize(): error = %v (-want +got):\n%s\ndescribe() = %q, want %q",
				c.in, err, diff, got.describe(), c.description)
		}
	}
	for _, bad := range []Switch{
		{}, {Mode: "ON"}, {Mode: Over, Upstream: "b"}, {Mode: Redirect, Path: "photos"},
		{Mode: Static, Status: 199, ContentType: "text/plain"},
		{Mode: Static, Status: 600, ContentType: "text/plain"}, {Mode: Static, Status: 200},
		{Mode: Static, Status: 200, ContentType: "text/plain\r\nX: y"},
		{Mode: Static, Status: 200, ContentType: "a", Body: "\xff"},
		{Mode: Static, Status: 200, ContentType: "a", Body: strings.Repeat("x", MaxBodyBytes+1)},
		{Mode: Off, Expires: time.Date(1, 1, 1, 0, 0, 1, 0, time.UTC)},
	} {
		if got, err := bad.normalize(); !errors.Is(err, ErrInvalid) {
			t.Errorf("%.60v.normalize() = %.60v, %v, want ErrInvalid", bad, got, err)
		}
	}
	s := Switch{Mode: Off, Expires: expiry}
	got := []Mode{s.At(expiry.Add(-1)), s.At(expiry), s.At(expiry.Add(1)), Switch{}.At(expiry)}
	if !slices.Equal(got, []Mode{Off, On, On, On}) {
		t.Errorf("modes before, at and after the expiry, and of the zero Switch = %v, want [off on on on]", got)
	}
}

// The decision for a request depends on the route's canary release, strangler and kill switch.
func TestDecide(t *testing.T) {
	now := time.Unix(1000, 0)
	route := func(c Canary, s Strangler, sw Switch) *Route {
		state := &State{}
		for kind, value := range map[Kind]any{KindCanary: c, KindStrangler: s, KindSwitch: sw} {
			state.Apply(Entry{
				Stamp: Stamp{Wall: 1, Node: "n"}, Route: "r", Kind: kind, Value: mustMarshal(value),
			})
		}
		return (&Table{}).withRoute("r", state, now).Route("r")
	}
	on := Switch{Mode: On}
	canaryAt := func(phase Phase, percent float64) Canary {
		return Canary{
			Phase: phase, Holder: "ana", Primary: "http://p", Candidate: "http://c", Weight: percent, Release: 1,
		}
	}
	for name, c := range map[string]struct {
		route    *Route
		mode     Mode
		side     Side
		upstream string // "" means that Decision.Upstream is nil
		shadow   string // "-" means that the request is not shadowed, and "" that Decision.Shadow is nil
	}{
		// The hosts in the URLs are p for the primary, c for the candidate, f for the fallback, l
		// for the legacy upstream and n for the new one.
		"no settings":   {(&Table{}).Route("r"), On, SideOwn, "", "-"},
		"staged":        {route(canaryAt(Staged, 0), Strangler{}, on), On, SideOwn, "http://p", "-"},
		"canary at 0":   {route(canaryAt(Releasing, 0), Strangler{}, on), On, SideOwn, "http://p", "-"},
		"canary at 100": {route(canaryAt(Releasing, 100), Strangler{}, on), On, SideCandidate, "http://c", "-"},
		"all":           {route(canaryAt(All, 100), Strangler{}, on), On, SideCandidate, "http://c", "-"},
		"off":           {route(canaryAt(All, 100), Strangler{}, Switch{Mode: Off}), Off, SideOwn, "", "-"},
		"off, expired":  {route(Canary{}, Strangler{}, Switch{Mode: Off, Expires: now}), On, SideOwn, "", "-"},
		"over": {
			route(canaryAt(All, 100), Strangler{}, Switch{Mode: Over}),
			Over, SideFallback, "", "-",
		},
		"over to": {
			route(Canary{}, Strangler{}, Switch{Mode: Over, Upstream: "http://f"}),
			Over, SideFallback, "http://f", "-",
		},
		"legacy": {
			route(canaryAt(All, 100), Strangler{Legacy: "http://l", Salt: 1}, on),
			On, SideLegacy, "http://l", "-",
		},
		"legacy, shadowed": {
			route(canaryAt(All, 100), Strangler{Legacy: "http://l", Salt: 1, Shadow: true}, on),
			On, SideLegacy, "http://l", "http://c",
		},
		"migrated to the canary release": {
			route(canaryAt(All, 100), Strangler{Legacy: "http://l", Weight: 100, Salt: 1, Shadow: true}, on),
			On, SideCandidate, "http://c", "http://l",
		},
		"migrated to an explicit upstream": {
			route(canaryAt(All, 100), Strangler{Legacy: "http://l", New: "http://n", Weight: 100, Salt: 1}, on),
			On, SideNew, "http://n", "-",
		},
		"legacy, shadowed by the primary": {
			route(Canary{}, Strangler{Legacy: "http://l", Salt: 1, Shadow: true}, on),
			On, SideLegacy, "http://l", "",
		},
		"unknown mode":  {route(Canary{}, Strangler{}, Switch{Mode: "drain"}), On, SideOwn, "", "-"},
		"unknown phase": {route(canaryAt("paused", 100), Strangler{}, on), On, SideOwn, "", "-"},
	} {
		d := c.route.Decide(now, "u_1")
		upstream, shadow := "", "-"
		if d.Upstream != nil {
			upstream = d.Upstream.String()
		}
		if d.Shadowed {
			shadow = ""
			if d.Shadow != nil {
				shadow = d.Shadow.String()
			}
		}
		if d.Mode != c.mode || d.Side != c.side || upstream != c.upstream || shadow != c.shadow {
			t.Errorf("%s: Decide = mode %s, side %q, upstream %q, shadow %q; want %s, %q, %q, %q",
				name, d.Mode, d.Side, upstream, shadow, c.mode, c.side, c.upstream, c.shadow)
		}
	}
}

func mustMarshal(value any) []byte {
	b, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return b
}

func TestDecideAllocatesNothing(t *testing.T) {
	r := &Route{Canary: Canary{Release: 1}, candidate: upstreamOrNil(candidateURL),
		candidateShare: shareOf(50), outcomes: newOutcomes(1, time.Time{}),
		Strangler: Strangler{Salt: 1, Shadow: true}, legacy: upstreamOrNil("http://l"), newShare: shareOf(50)}
	table := &Table{map[string]*Route{"r": r}}
	got := testing.AllocsPerRun(100, func() {
		table.Route("r").Decide(time.Time{}, "u_01hzx3k5m7").Done(true, time.Millisecond)
	})
	if got != 0 {
		t.Errorf("%v allocations for a decision, want none", got)
	}
}

func TestWeightRoundingAndFormat(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		percent := rapid.Float64Range(0, 100).Draw(t, "percent")
		got := roundWeight(percent)
		if math.Abs(got-percent) > 0.005001 || shareOf(got) != shareOf(percent) || checkWeight(got) != nil {
			t.Errorf("roundWeight(%v) = %v, want a valid weight within 0.005 that has the same share", percent, got)
		}
	})
	got := formatWeight(12.5) + ", " + formatWeight(100) + ", " + formatWeight(0.011)
	if got != "12.5 %, 100 %, 0.01 %" {
		t.Errorf("formatWeight of 12.5, 100 and 0.011 = %s, want 12.5 %%, 100 %%, 0.01 %%", got)
	}
}
