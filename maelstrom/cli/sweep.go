package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"
	"time"

	"dongne/maelstrom/check"
	"dongne/maelstrom/explain"
	"dongne/maelstrom/report"
	"dongne/maelstrom/simulate"
)

const (
	failuresShown = 5 // of many seeds
	liveEvery     = 200 * time.Millisecond
)

// sweep is many seeds, and what came of them.
type sweep struct {
	*simulation
	out      io.Writer
	terminal bool
	began    time.Time

	mu                   sync.Mutex // guards out and all below
	next                 uint64     // seed
	runs                 map[check.Verdict]int
	vacuous              int // of the unknown ones: nothing was put to the test
	operations, messages int
	dropped              int
	simulated            time.Duration
	hash                 uint64 // the sum of all traces': their order does not matter
	failed               int
	err                  error
}

// sweep runs many seeds, several at once.
func (s *simulation) sweep(ctx context.Context, w world) (int, error) {
	t := &sweep{simulation: s, out: w.stdout, terminal: isTerminal(w.stdout), began: time.Now(), next: s.first, runs: map[check.Verdict]int{}}
	stop := make(chan struct{})
	var live, workers sync.WaitGroup
	live.Go(func() { t.live(stop) })
	for range s.jobs {
		workers.Go(func() {
			for seed, more := t.take(ctx); more; seed, more = t.take(ctx) {
				t.try(seed)
			}
		})
	}
	workers.Wait()
	close(stop)
	live.Wait()
	if err := errors.Join(t.err, ctx.Err()); err != nil {
		return 0, err
	}
	return t.conclude(), nil
}

// take returns the next seed, if there is one.
func (t *sweep) take(ctx context.Context) (seed uint64, more bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.next > t.last || t.next < t.first || t.err != nil || ctx.Err() != nil {
		return 0, false
	}
	t.next++
	return t.next - 1, true
}

// live shows how far the sweep is: on a terminal all the time, elsewhere now and then.
func (t *sweep) live(stop <-chan struct{}) {
	every := plainEvery
	if t.terminal {
		every = liveEvery
	}
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-stop:
			return
		case <-tick.C:
			t.mu.Lock()
			if t.terminal {
				fmt.Fprint(t.out, eraseLine, t.progress())
			} else {
				fmt.Fprintln(t.out, t.progress())
			}
			t.mu.Unlock()
		}
	}
}

func (t *sweep) total() int { return t.runs[check.True] + t.runs[check.False] + t.runs[check.Unknown] }

func (t *sweep) progress() string {
	wall := time.Since(t.began).Seconds()
	return fmt.Sprintf("%d of %d seeds, %d failed; %.0f seeds/s, %.0f simulated s/s", t.total(), t.last-t.first+1, t.runs[check.False],
		float64(t.total())/wall, t.simulated.Seconds()/wall)
}

// try runs a seed; one that fails gets a report, and a line that replays it.
func (t *sweep) try(seed uint64) {
	plan, o := t.of(seed)
	outcome, err := t.play(plan, &o)
	if err != nil {
		err = fmt.Errorf("seed %d: %w; replay: %s", seed, err, o.replay(true))
	}
	var lines []string
	if err == nil && t.count(outcome) {
		lines, err = t.failure(plan, &o, outcome)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.err = errors.Join(t.err, err)
	if t.terminal && lines != nil {
		io.WriteString(t.out, eraseLine)
	}
	for _, line := range lines {
		fmt.Fprintln(t.out, line)
	}
}

// count adds a run to the sums, and says whether it is to be reported.
func (t *sweep) count(outcome simulate.Outcome) (reported bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.runs[outcome.Valid]++
	t.operations += len(outcome.Ops) / 2
	t.messages += outcome.Journal.Servers.Sent
	t.dropped += outcome.Journal.Dropped
	t.simulated += outcome.Elapsed
	t.hash += outcome.Hash
	switch {
	case outcome.Valid == check.True:
		return false
	case outcome.Valid == check.Unknown && outcome.Vacuous != "":
		t.vacuous++ // as when all nodes were down most of the time
		return false
	}
	t.failed++
	return t.failed <= failuresShown
}

// failure writes the report of a seed, and returns what to say of it.
func (t *sweep) failure(plan simulate.Schedule, o *options, outcome simulate.Outcome) (lines []string, err error) {
	line := func(text string) { lines = append(lines, text) }
	replay, why := o.replay(true), explain.Missing(outcome.Run, outcome.Missing)
	dir, err := report.Create(t.store, t.workload, time.Now())
	if err == nil {
		err = report.Write(dir, outcome.Run, outcome.Results, report.Options{Replay: replay, Why: why})
	}
	line(fmt.Sprintf("seed %d: %s", plan.Seed, verdictInWords(outcome.Results)))
	lines = append(lines, causes(why)...)
	for _, reason := range outcome.Reasons {
		line("  - " + reason)
	}
	line("  replay: " + replay)
	line("  report: " + filepath.Join(dir, "index.html"))
	if err == nil && t.shrink {
		err = t.reduce(line, dir, plan, outcome)
	} else if err == nil {
		line("  make it smaller: " + replay + " --shrink")
	}
	return lines, err
}

// conclude prints the figures, and returns the exit code.
func (t *sweep) conclude() int {
	if t.terminal {
		io.WriteString(t.out, eraseLine)
	}
	wall := time.Since(t.began)
	fmt.Fprintf(t.out, "%s, %s: %d seeds: %d valid, %d invalid, %d unknown, %d that tested nothing; %d operations, %d messages between nodes, %d of them lost\n",
		t.workload, faultsInWords(t.nemesis), t.total(), t.runs[check.True], t.runs[check.False], t.runs[check.Unknown]-t.vacuous, t.vacuous,
		t.operations, t.messages, t.dropped)
	fmt.Fprintf(t.out, "%.1f s of wall time for %.0f s of virtual time: %.0f seeds a minute, %.0f simulated seconds a second; traces %016x\n",
		wall.Seconds(), t.simulated.Seconds(), float64(t.total())/wall.Minutes(), t.simulated.Seconds()/wall.Seconds(), t.hash)
	switch {
	case t.runs[check.False] > 0:
		return exitInvalid
	case t.runs[check.Unknown] > t.vacuous || t.runs[check.True] == 0:
		return exitUnknown
	}
	return exitValid
}
