// Package shrink reduces a failing simulated run to a small run that fails for the same reason. It
// minimizes the faults first, then the operations, and then simplifies their times. Removing any
// one of the remaining faults or operations makes the failure disappear. Start with [Smallest].
//
// The method is delta debugging (Zeller and Hildebrandt, "Simplifying and Isolating
// Failure-Inducing Input", 2002), applied to schedules.
package shrink

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"dongne/internal/sim"
	"dongne/maelstrom/check"
	"dongne/maelstrom/interpreter"
	"dongne/maelstrom/node"
	"dongne/maelstrom/simulate"
)

// A Trial plays a schedule, and says whether it fails as it should.
type Trial func(simulate.Schedule) (simulate.Outcome, bool)

// Fails returns the trial of a program: it must fail for a reason of that class.
func Fails(spec node.Spec, class Class) Trial {
	return func(s simulate.Schedule) (simulate.Outcome, bool) {
		outcome, err := s.Play(spec)
		if err != nil || outcome.Ours != check.False {
			return outcome, false
		}
		return outcome, slices.ContainsFunc(outcome.Reasons, func(reason string) bool { return class.has(reason, s.Nodes) })
	}
}

// A reduction is a schedule on its way down.
type reduction struct {
	trial   Trial
	best    simulate.Schedule
	outcome simulate.Outcome // of best
	steps   int              // trials that failed as they should
}

// Smallest returns the smallest schedule that it finds, and its outcome: without a Run if not even s fails, which must have a script.
func Smallest(s simulate.Schedule, trial Trial) (simulate.Schedule, simulate.Outcome) {
	r := &reduction{trial: trial, best: s}
	if !r.try(func(*simulate.Schedule) {}) {
		return s, r.outcome
	}
	for before := -1; before < r.steps; {
		before = r.steps
		r.faults()
		r.ops()
		r.times()
		r.latencies()
	}
	return r.best, r.outcome
}

// try keeps what change makes of a copy of the best if that still fails.
func (r *reduction) try(change func(*simulate.Schedule)) bool {
	s, script := r.best, *r.best.Script
	script.Faults, script.Ops = slices.Clone(script.Faults), slices.Clone(script.Ops)
	s.Script = &script
	change(&s)
	slices.SortStableFunc(script.Faults, func(a, b interpreter.ScriptedFault) int { return cmp.Compare(a.At, b.At) })
	slices.SortStableFunc(script.Ops, func(a, b interpreter.ScriptedOp) int { return cmp.Compare(a.At, b.At) })
	s.Kinds = nil
	for _, f := range script.Faults {
		if !slices.Contains(s.Kinds, f.Kind) {
			s.Kinds = append(s.Kinds, f.Kind)
		}
	}
	outcome, fails := r.trial(s)
	if fails {
		r.best, r.outcome = s, outcome
		r.steps++
	}
	return fails
}

func (r *reduction) faults() {
	r.oneKind()
	fewest(r.best.Script.Faults, func(some []interpreter.ScriptedFault) bool {
		return r.try(func(s *simulate.Schedule) { s.Script.Faults = some })
	})
	for i := range r.best.Script.Faults {
		r.certain(i)
	}
	for i := 0; i < len(r.best.Script.Faults); i++ {
		for r.join(i) {
		}
	}
	for i, f := range r.best.Script.Faults {
		fewest(f.Nodes, func(some []string) bool {
			return len(some) > 0 && r.hit(i, func(f *interpreter.Fault) { f.Nodes = some })
		})
		if len(f.Cut) > 0 && f.Kind != "store-partition" {
			r.isolate(i)
		}
	}
}

// oneKind leaves out all faults but those of one kind, if that will do.
func (r *reduction) oneKind() {
	for _, kind := range r.best.Kinds {
		if len(r.best.Kinds) > 1 && r.try(func(s *simulate.Schedule) {
			s.Script.Faults = slices.DeleteFunc(s.Script.Faults, func(f interpreter.ScriptedFault) bool { return f.Kind != kind })
		}) {
			return
		}
	}
}

// certain cuts the links on which a loss has dropped something: then it is no longer luck which message is lost, and others can go.
func (r *reduction) certain(i int) {
	f := r.best.Script.Faults[i]
	if f.Kind != "loss" {
		return
	}
	cut := sim.Cut{}
	for _, e := range r.outcome.Journal.Lost() {
		if e.Time >= f.At && (f.For == 0 || e.Time < f.At+f.For) && !slices.Contains(cut[e.Dest], e.Src) {
			cut[e.Dest] = append(cut[e.Dest], e.Src)
		}
	}
	r.hit(i, func(f *interpreter.Fault) {
		f.Kind, f.F, f.Cut, f.Probability, f.Delay = "one-way", "start-one-way", cut, 0, 0
	})
}

// hit lets a fault hit others.
func (r *reduction) hit(i int, change func(*interpreter.Fault)) bool {
	return r.try(func(s *simulate.Schedule) {
		f := &s.Script.Faults[i].Fault
		change(f)
		f.Describe()
	})
}

// isolate makes of a cut one that everybody understands: a single node is on its own.
func (r *reduction) isolate(i int) {
	for _, alone := range r.best.Nodes {
		cut := sim.Cut{}
		for _, node := range r.best.Nodes {
			if node != alone {
				cut[node] = []string{alone}
				cut[alone] = append(cut[alone], node)
			}
		}
		same := func(a, b []string) bool {
			return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
		}
		if maps.EqualFunc(cut, r.best.Script.Faults[i].Cut, same) || r.hit(i, func(f *interpreter.Fault) { f.Cut = cut }) {
			return
		}
	}
}

// join lets a fault go on until the end of the next of its kind, which is then not needed.
func (r *reduction) join(i int) bool {
	faults := r.best.Script.Faults
	next := i + 1 + slices.IndexFunc(faults[i+1:], func(f interpreter.ScriptedFault) bool { return f.Kind == faults[i].Kind })
	if next == i || faults[next].For == 0 {
		return false
	}
	return r.try(func(s *simulate.Schedule) {
		s.Script.Faults[i].For = faults[next].At + faults[next].For - faults[i].At
		s.Script.Faults = slices.Delete(s.Script.Faults, next, next+1)
	})
}

func (r *reduction) ops() {
	fewest(r.best.Script.Ops, func(some []interpreter.ScriptedOp) bool {
		return r.try(func(s *simulate.Schedule) { s.Script.Ops = some })
	})
	fewest(r.best.Script.Last, func(some []int) bool {
		return r.try(func(s *simulate.Schedule) { s.Script.Last = some })
	})
}

// fewest leaves out items, many at once at first, as long as the rest fails. In the end no single one can go.
func fewest[T any](all []T, fails func([]T) bool) {
	for size := len(all); size > 0; {
		left := len(all)
		for at := 0; at < len(all); {
			rest := slices.Concat(all[:at], all[min(at+size, len(all)):])
			if fails(rest) {
				all = rest
			} else {
				at += size
			}
		}
		if size > 1 || len(all) == left {
			size /= 2
		}
	}
}

// grains are the units to which times are rounded, if they can be.
var grains = []time.Duration{time.Second, 100 * time.Millisecond, 10 * time.Millisecond, time.Millisecond}

// spans are what faults take, if they can: the shortest first.
var spans = []time.Duration{100 * time.Millisecond, 200 * time.Millisecond, 500 * time.Millisecond, time.Second, 2 * time.Second,
	3 * time.Second, 4 * time.Second, 5 * time.Second, 7 * time.Second, 10 * time.Second}

const timeLeft = time.Second // after the last operation, for its answer

// times lets the run begin with the first thing that happens, end after the last, gives faults plain lengths, and rounds.
func (r *reduction) times() {
	if first := r.first(); first > 0 {
		r.try(func(s *simulate.Schedule) { shift(s, -first) })
	}
	for i := range r.best.Script.Faults {
		for _, span := range spans {
			old := r.best.Script.Faults[i].For
			if span == old || old > 0 && span > 2*old || r.try(func(s *simulate.Schedule) { s.Script.Faults[i].For = span }) {
				break
			}
		}
	}
	if end := (r.end() + timeLeft).Truncate(time.Second) + time.Second; end < r.best.TimeLimit {
		r.try(func(s *simulate.Schedule) { s.TimeLimit = end })
	}
	for i := range len(times(&r.best)) {
		for _, grain := range grains {
			old := *times(&r.best)[i]
			rounded := old.Round(grain)
			if rounded == old || rounded > 0 && r.try(func(s *simulate.Schedule) { *times(s)[i] = rounded }) {
				break
			}
		}
	}
}

// times returns the times at which something begins, faults first.
func times(s *simulate.Schedule) (all []*time.Duration) {
	for i := range s.Script.Faults {
		all = append(all, &s.Script.Faults[i].At)
	}
	for i := range s.Script.Ops {
		all = append(all, &s.Script.Ops[i].At)
	}
	return all
}

func (r *reduction) first() time.Duration {
	first := r.best.TimeLimit
	for _, at := range times(&r.best) {
		first = min(first, *at)
	}
	return first
}

func (r *reduction) end() (last time.Duration) {
	for _, f := range r.best.Script.Faults {
		last = max(last, f.At+f.For)
	}
	for _, d := range r.best.Script.Ops {
		last = max(last, d.At)
	}
	return last
}

func shift(s *simulate.Schedule, by time.Duration) {
	for _, at := range times(s) {
		*at += by
	}
	s.TimeLimit += by
}
