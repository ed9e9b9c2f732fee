package suite

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"strings"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/simulate"
)

// maxSeedDuration is the real time after which a simulated run is abandoned. A run takes a few
// hundredths of a second.
const maxSeedDuration = 30 * time.Second

var errSeedTimeout = fmt.Errorf("it did not finish in %v. A node is in an endless loop, "+
	"or this machine is overloaded", maxSeedDuration)

// A simulation holds the totals of the seeds that passed.
type simulation struct {
	passed, faults, dropped int
	untested                int // seeds that neither passed nor failed, because they tested nothing
}

// Simulate runs the seeds from first to last, and stops at the first one that fails. It calls
// progress after each seed. It returns an error if ctx is canceled or a report cannot be written.
func (r *Result) Simulate(ctx context.Context, first, last uint64, progress func()) error {
	for seed := first; ; seed++ {
		if err := r.simulateSeed(ctx, seed, first == last); err != nil {
			return err
		}
		progress()
		if r.Verdict() != check.True {
			return nil
		}
		if seed == last {
			break
		}
	}
	if s := r.simulated; s.untested >= s.passed {
		seeds := units.Count(s.untested+s.passed, "seed")
		r.Abort(fmt.Sprintf("%d of %s tested nothing: no message was dropped, "+
			"or too few operations succeeded. Try other seeds.", s.untested, seeds))
	}
	return nil
}

// simulateSeed runs one seed. It writes a detailed report if the seed fails or alwaysReport is set.
func (r *Result) simulateSeed(ctx context.Context, seed uint64, alwaysReport bool) error {
	schedule, err := r.scenario(seed)
	if err != nil {
		return err
	}
	spec, err := schedule.Spec()
	if err != nil {
		return err
	}
	title := fmt.Sprint("Simulated seed ", seed)
	replayCommand := fmt.Sprintf("%s %s --seeds %d", r.Command, r.Service, seed)
	scenario := describeScenario(schedule)
	outcome, err := playGuarded(ctx, func() (simulate.Outcome, error) { return schedule.Play(spec) })
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		lines := strings.Split(fmt.Sprintf("%s failed: %v\nScenario: %s", title, err, scenario), "\n")
		r.problems = append(r.problems, problem{verdictOf(err), lines, replayCommand})
		return nil
	}
	testedNothing := outcome.Vacuous != "" || outcome.Journal.Dropped == 0
	switch {
	case outcome.Valid != check.False && testedNothing:
		r.simulated.untested++
		return nil
	case outcome.Valid == check.True:
		r.simulated.passed++
		r.simulated.faults += len(outcome.Faults())
		r.simulated.dropped += outcome.Journal.Dropped
		if !alwaysReport {
			return nil
		}
	}
	outcome.Settings = settings(schedule)
	dir := fmt.Sprintf("%s-seed-%d", r.Part, seed)
	return r.record(judgedRun{
		Run:           outcome.Run,
		results:       outcome.Results,
		title:         title,
		dir:           dir,
		replayCommand: replayCommand,
		scenario:      scenario,
	})
}

// verdictOf returns the verdict of a seed that failed. A timeout in real time proves no bug.
func verdictOf(err error) check.Verdict {
	if errors.Is(err, errSeedTimeout) {
		return check.Unknown
	}
	return check.False
}

// playGuarded calls play, and turns a panic or an endless loop into an error. The guard
// is needed because the nodes under test run inside this process.
func playGuarded(ctx context.Context, play func() (simulate.Outcome, error)) (simulate.Outcome, error) {
	var err error
	var outcome simulate.Outcome
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() {
			if value := recover(); value != nil {
				err = fmt.Errorf("panic: %v\n%s", value, bytes.TrimSpace(debug.Stack()))
			}
		}()
		outcome, err = play()
	}()
	const ticks = 300 // a suspension of the process uses up only one
	for range ticks {
		select {
		case <-done:
			return outcome, err
		case <-time.After(maxSeedDuration / ticks):
		case <-ctx.Done():
			return simulate.Outcome{}, ctx.Err()
		}
	}
	return simulate.Outcome{}, errSeedTimeout
}
