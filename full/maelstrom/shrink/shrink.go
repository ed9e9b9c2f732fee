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

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/sim"
	"dongne/full/maelstrom/simulate"
)

// A Trial simulates a schedule, and reports whether it reproduces the failure.
type Trial func(simulate.Schedule) (simulate.Outcome, bool)

// Fails returns a Trial that runs the given program, and requires a failure of the given class.
func Fails(spec node.Spec, class Class) Trial {
	return func(s simulate.Schedule) (simulate.Outcome, bool) {
		outcome, err := s.Play(spec)
		if err != nil || outcome.Strict != check.False {
			return outcome, false
		}
		return outcome, slices.ContainsFunc(outcome.Reasons, func(reason string) bool {
			return class.matches(reason, s.Nodes)
		})
	}
}

// A shrinker holds the smallest failing schedule found so far.
type shrinker struct {
	trial        Trial
	best         simulate.Schedule
	outcome      simulate.Outcome // the outcome of best
	improvements int              // number of trials that reproduced the failure
}

// Smallest shrinks s, which must have a Script. It returns the smallest failing schedule that it
// finds, and that schedule's outcome. If s itself does not fail, Smallest returns s and an outcome
// whose Run is nil.
func Smallest(s simulate.Schedule, trial Trial) (simulate.Schedule, simulate.Outcome) {
	r := &shrinker{trial: trial, best: s}
	// Try the schedule without any change, to confirm that it fails.
	if !r.try(func(*simulate.Schedule) {}) {
		return s, r.outcome
	}
	// Repeat until a whole round finds no improvement.
	for before := -1; before < r.improvements; {
		before = r.improvements
		r.shrinkFaults()
		r.shrinkOps()
		r.simplifyTimes()
		r.simplifyLatencies()
	}
	return r.best, r.outcome
}

// try applies change to a copy of the best schedule. If the copy still fails, it becomes the best
// schedule, and try returns true.
func (r *shrinker) try(change func(*simulate.Schedule)) bool {
	s, script := r.best, *r.best.Script
	script.Faults, script.Ops = slices.Clone(script.Faults), slices.Clone(script.Ops)
	s.Script = &script
	change(&s)
	slices.SortStableFunc(script.Faults, func(a, b interpreter.ScriptedFault) int {
		return cmp.Compare(a.At, b.At)
	})
	slices.SortStableFunc(script.Ops, func(a, b interpreter.ScriptedOp) int {
		return cmp.Compare(a.At, b.At)
	})
	s.Kinds = nil
	for _, f := range script.Faults {
		if !slices.Contains(s.Kinds, f.Kind) {
			s.Kinds = append(s.Kinds, f.Kind)
		}
	}
	outcome, fails := r.trial(s)
	if fails {
		r.best, r.outcome = s, outcome
		r.improvements++
	}
	return fails
}

// shrinkFaults removes and merges faults, and makes the remaining ones affect fewer nodes.
func (r *shrinker) shrinkFaults() {
	r.keepOneFaultKind()
	minimize(r.best.Script.Faults, func(subset []interpreter.ScriptedFault) bool {
		return r.try(func(s *simulate.Schedule) { s.Script.Faults = subset })
	})
	for i := range r.best.Script.Faults {
		r.replaceLossWithCut(i)
	}
	for i := 0; i < len(r.best.Script.Faults); i++ {
		for r.mergeWithNext(i) { // repeat until no further fault can be merged
		}
	}
	for i, f := range r.best.Script.Faults {
		minimize(f.Nodes, func(subset []string) bool {
			return len(subset) > 0 && r.tryChangeFault(i, func(f *interpreter.Fault) { f.Nodes = subset })
		})
		if len(f.Cut) > 0 && f.Kind != "store-partition" {
			r.simplifyCut(i)
		}
	}
}

// keepOneFaultKind looks for a single kind of fault that is enough to make the run fail. If it
// finds one, it removes the faults of all other kinds.
func (r *shrinker) keepOneFaultKind() {
	if len(r.best.Kinds) <= 1 {
		return
	}
	for _, kind := range r.best.Kinds {
		isOtherKind := func(f interpreter.ScriptedFault) bool { return f.Kind != kind }
		stillFails := r.try(func(s *simulate.Schedule) {
			s.Script.Faults = slices.DeleteFunc(s.Script.Faults, isOtherKind)
		})
		if stillFails {
			return
		}
	}
}

// replaceLossWithCut tries to replace fault i with a one-way cut, if that fault is random message
// loss. The cut covers the links that lost messages during the fault. Removing an operation changes
// which messages are lost at random, but does not affect a cut. So more operations can be removed
// afterward.
func (r *shrinker) replaceLossWithCut(i int) {
	f := r.best.Script.Faults[i]
	if f.Kind != "loss" {
		return
	}
	cut := sim.Cut{}
	for _, e := range r.outcome.Journal.Lost() {
		duringFault := e.Time >= f.At && (f.For == 0 || e.Time < f.At+f.For)
		if duringFault && !slices.Contains(cut[e.Dest], e.Src) {
			cut[e.Dest] = append(cut[e.Dest], e.Src)
		}
	}
	r.tryChangeFault(i, func(f *interpreter.Fault) {
		f.Kind, f.F = "one-way", "start-one-way"
		f.Cut = cut
		f.Probability, f.Delay = 0, 0
	})
}

// tryChangeFault is like try, but changes only fault i.
func (r *shrinker) tryChangeFault(i int, change func(*interpreter.Fault)) bool {
	return r.try(func(s *simulate.Schedule) {
		f := &s.Script.Faults[i].Fault
		change(f)
		f.Describe()
	})
}

// simplifyCut tries to replace the cut of fault i with the simplest kind, which isolates a single
// node.
func (r *shrinker) simplifyCut(i int) {
	for _, isolated := range r.best.Nodes {
		cut := sim.Cut{}
		for _, node := range r.best.Nodes {
			if node != isolated {
				cut[node] = []string{isolated}
				cut[isolated] = append(cut[isolated], node)
			}
		}
		same := func(a, b []string) bool {
			return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
		}
		if maps.EqualFunc(cut, r.best.Script.Faults[i].Cut, same) {
			return // it is already that simple
		}
		if r.tryChangeFault(i, func(f *interpreter.Fault) { f.Cut = cut }) {
			return
		}
	}
}

// mergeWithNext tries to extend fault i to the end of the next fault of the same kind, and to
// remove that next fault. It reports whether the merge was kept.
func (r *shrinker) mergeWithNext(i int) bool {
	faults := r.best.Script.Faults
	next := i + 1 + slices.IndexFunc(faults[i+1:], func(f interpreter.ScriptedFault) bool {
		return f.Kind == faults[i].Kind
	})
	// If there is no later fault of this kind, IndexFunc returns -1, so next equals i. If the next
	// fault has For == 0, it has no end time to which fault i could be extended.
	if next == i || faults[next].For == 0 {
		return false
	}
	return r.try(func(s *simulate.Schedule) {
		s.Script.Faults[i].For = faults[next].At + faults[next].For - faults[i].At
		s.Script.Faults = slices.Delete(s.Script.Faults, next, next+1)
	})
}

func (r *shrinker) shrinkOps() {
	minimize(r.best.Script.Ops, func(subset []interpreter.ScriptedOp) bool {
		return r.try(func(s *simulate.Schedule) { s.Script.Ops = subset })
	})
	minimize(r.best.Script.FinalWorkers, func(subset []int) bool {
		return r.try(func(s *simulate.Schedule) { s.Script.FinalWorkers = subset })
	})
}

// minimize removes chunks of items as long as stillFails returns true for the remaining items. It
// starts with one large chunk and halves the chunk size, until no single item can be removed.
// minimize has no result, so stillFails itself must save each subset for which it returns true.
func minimize[T any](items []T, stillFails func([]T) bool) {
	for size := len(items); size > 0; {
		countBefore := len(items)
		for start := 0; start < len(items); {
			rest := slices.Concat(items[:start], items[min(start+size, len(items)):])
			if stillFails(rest) {
				items = rest
			} else {
				start += size
			}
		}
		// Stay at size 1 for as long as a pass removes something.
		if size > 1 || len(items) == countBefore {
			size /= 2
		}
	}
}

// roundingUnits are the units to which start times are rounded, coarsest first.
var roundingUnits = []time.Duration{
	time.Second, 100 * time.Millisecond, 10 * time.Millisecond, time.Millisecond,
}

// faultDurations are the round durations that are tried for each fault, shortest first.
var faultDurations = []time.Duration{
	100 * time.Millisecond, 200 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2 * time.Second, 3 * time.Second, 4 * time.Second, 5 * time.Second,
	7 * time.Second, 10 * time.Second,
}

const replyMargin = time.Second // time for the reply to the last operation

// simplifyTimes removes idle time from the start and the end of the run. It also rounds the
// duration of each fault, and the start time of each fault and operation.
func (r *shrinker) simplifyTimes() {
	if first := r.firstEventTime(); first > 0 {
		r.try(func(s *simulate.Schedule) { shiftTimes(s, -first) })
	}
	for i := range r.best.Script.Faults {
		for _, duration := range faultDurations {
			old := r.best.Script.Faults[i].For
			tooLong := old > 0 && duration > 2*old
			if duration == old || tooLong {
				break
			}
			if r.try(func(s *simulate.Schedule) { s.Script.Faults[i].For = duration }) {
				break
			}
		}
	}
	end := (r.lastEventTime() + replyMargin).Truncate(time.Second) + time.Second
	if end < r.best.TimeLimit {
		r.try(func(s *simulate.Schedule) { s.TimeLimit = end })
	}
	for i := range len(startTimes(&r.best)) {
		for _, unit := range roundingUnits {
			old := *startTimes(&r.best)[i]
			rounded := old.Round(unit)
			if rounded == old {
				break
			}
			if rounded <= 0 {
				continue
			}
			if r.try(func(s *simulate.Schedule) { *startTimes(s)[i] = rounded }) {
				break
			}
		}
	}
}

// startTimes returns pointers to the start times of all faults, followed by those of all
// operations.
func startTimes(s *simulate.Schedule) (times []*time.Duration) {
	for i := range s.Script.Faults {
		times = append(times, &s.Script.Faults[i].At)
	}
	for i := range s.Script.Ops {
		times = append(times, &s.Script.Ops[i].At)
	}
	return times
}

func (r *shrinker) firstEventTime() time.Duration {
	first := r.best.TimeLimit
	for _, at := range startTimes(&r.best) {
		first = min(first, *at)
	}
	return first
}

func (r *shrinker) lastEventTime() (last time.Duration) {
	for _, f := range r.best.Script.Faults {
		last = max(last, f.At+f.For)
	}
	for _, op := range r.best.Script.Ops {
		last = max(last, op.At)
	}
	return last
}

func shiftTimes(s *simulate.Schedule, by time.Duration) {
	for _, at := range startTimes(s) {
		*at += by
	}
	s.TimeLimit += by
}
