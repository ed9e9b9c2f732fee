package catalog

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/bucket"
	"dongne/full/internal/testsize"
)

const (
	maxSeeds     = 250 // caps DONGNE_SEEDS, because each seed takes about 0.1 s
	journalSlots = 40  // in each writer's journal
	maxQueryTime = 12 * time.Minute
	maxWriteTime = 48 * time.Hour
)

// actor is a simulated process that uses the bucket. It has its own random source.
type actor struct {
	*world
	*Catalog
	rng *rand.Rand
}

func (w *world) newActor(seed, n uint64) *actor {
	// Start each actor at a different time. Otherwise they would use the world's random source in
	// an unpredictable order.
	time.Sleep(time.Duration(n) * time.Millisecond)
	a := &actor{world: w, rng: rand.New(rand.NewPCG(seed, n))}
	a.restart()
	return a
}

// restart opens a new Catalog, and retries until that succeeds.
func (a *actor) restart() {
	for {
		c, err := Open(context.Background(), a.world, Options{Random: a.rng.Uint64})
		if err == nil {
			a.Catalog = c
			return
		}
		a.sleepUpTo(time.Minute)
	}
}

func (a *actor) sleepUpTo(limit time.Duration) { time.Sleep(time.Duration(a.rng.Int64N(int64(limit)))) }

// splitOf returns a split whose file contains the rows.
func splitOf(rows ...string) PendingSplit { return PendingSplit{Data: []byte(strings.Join(rows, ""))} }

// nextSplits chooses the next slots of a journal to publish, and returns their rows in two splits.
// Each slot has one row, such as "a:7 " for slot 7 of writer a.
func (a *actor) nextSplits(name string, after uint64) (upto uint64, splits []PendingSplit) {
	upto = min(after+1+a.rng.Uint64N(4), journalSlots)
	var rows []string
	for slot := after + 1; slot <= upto; slot++ {
		rows = append(rows, fmt.Sprintf("%s:%d ", name, slot))
	}
	half := a.rng.IntN(len(rows))
	return upto, []PendingSplit{splitOf(rows[:half]...), splitOf(rows[half:]...)}
}

// publishOrCrash calls Publish, and sometimes simulates a crash by canceling it.
func (a *actor) publishOrCrash(name string, after, upto uint64, splits []PendingSplit) (err error, crashed bool) {
	lifetime := 10 * time.Hour
	if a.rng.IntN(3) == 0 {
		lifetime = time.Duration(a.rng.Int64N(int64(200 * time.Millisecond)))
	}
	ctx, cancel := context.WithTimeout(context.Background(), lifetime)
	defer cancel()
	err = a.Publish(ctx, name, after, upto, splits)
	return err, err != nil && ctx.Err() != nil
}

// writeWithoutResume publishes a journal. It builds new splits after every failure, so it relies on
// ErrOutOfSequence to learn whether the failed call took effect.
func (a *actor) writeWithoutResume(name string) {
	start := time.Now()
	for after := uint64(0); after < journalSlots && !a.hasProblems(); a.sleepUpTo(3 * time.Minute) {
		upto, splits := a.nextSplits(name, after)
		err, crashed := a.publishOrCrash(name, after, upto, splits)
		if crashed {
			a.restart()
		}
		if err == nil {
			after = upto
		} else if crashed || errors.Is(err, ErrOutOfSequence) {
			after = a.Manifest().Published[name]
		}
		if time.Since(start) > maxWriteTime {
			a.reportProblem("writer %s published only up to slot %d in %v", name, after, maxWriteTime)
		}
	}
}

// writeWithResume publishes a journal as package store does: it retries a failed call unchanged,
// and calls Resume after a crash. It must never get ErrOutOfSequence.
func (a *actor) writeWithResume(name string) {
	for after := uint64(0); after < journalSlots && !a.hasProblems(); {
		upto, splits := a.nextSplits(name, after)
		err, crashed := a.publishOrCrash(name, after, upto, splits)
		for err != nil && !crashed {
			if errors.Is(err, ErrOutOfSequence) {
				a.reportProblem("after Resume: %v", err)
				return
			}
			a.sleepUpTo(3 * time.Minute)
			err, crashed = a.publishOrCrash(name, after, upto, splits)
		}
		if !crashed {
			after = upto
			a.sleepUpTo(3 * time.Minute)
			continue
		}
		a.restart() // immediately, while the last request may still be in flight
		after = a.Manifest().Published[name]
		if a.skipResume {
			continue
		}
		for {
			var err error
			if after, err = a.Resume(context.Background(), name); err == nil {
				break
			}
		}
	}
}

// merge repeatedly replaces random splits with one that contains all their rows.
func (a *actor) merge(done <-chan struct{}) {
	for !isClosed(done) && !a.hasProblems() {
		a.sleepUpTo(5 * time.Minute)
		m, err := a.Refresh(context.Background())
		if err != nil || len(m.Splits) < 2 {
			continue
		}
		var old, rows []string
		order := a.rng.Perm(len(m.Splits))
		count := 2 + a.rng.IntN(min(3, len(m.Splits)-1))
		for _, i := range order[:count] {
			data, err := a.read(m.Splits[i].ID)
			if err != nil {
				break
			}
			old, rows = append(old, m.Splits[i].ID), append(rows, string(data))
		}
		// If a bug duplicates rows, each merge could double them, so stop early.
		if all := strings.Join(rows, ""); len(strings.Fields(all)) > 2*journalSlots {
			a.reportProblem("more rows than were written in one split")
		} else if len(old) > 1 {
			a.Replace(context.Background(), old, []PendingSplit{splitOf(all)})
		}
	}
}

// search repeatedly reads all splits of one manifest, slowly.
func (a *actor) search(done <-chan struct{}) {
	for !isClosed(done) {
		a.sleepUpTo(time.Minute)
		start := time.Now()
		m, err := a.Refresh(context.Background())
		if err != nil {
			continue
		}
		for _, s := range m.Splits {
			a.sleepUpTo(time.Minute)
			if time.Since(start) > maxQueryTime {
				break
			}
			if _, err := a.read(s.ID); errors.Is(err, bucket.ErrAbsent) {
				a.reportProblem("a query found %s deleted after %v", s.ID, time.Since(start))
			}
		}
	}
}

func (a *actor) read(id string) (data []byte, err error) {
	for range 5 {
		if data, err = a.Read(context.Background(), id, 0, -1); err == nil || errors.Is(err, bucket.ErrAbsent) {
			break
		}
	}
	return data, err
}

func isClosed(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

// simulate runs two writers, two mergers, two collectors and a searcher until everything is
// published and all delayed requests have arrived. It records violations in w.problems.
func simulate(seed uint64, w *world, collect func(*actor) error) {
	w.rng, w.objects = rand.New(rand.NewPCG(seed, 0)), map[string]object{}
	done := make(chan struct{})
	var writers, others sync.WaitGroup
	start := func(group *sync.WaitGroup, n uint64, act func(*actor)) {
		group.Go(func() { act(w.newActor(seed, n)) })
	}
	start(&writers, 1, func(a *actor) { a.writeWithoutResume("a") })
	start(&writers, 2, func(a *actor) { a.writeWithResume("b") })
	start(&others, 3, func(a *actor) { a.merge(done) })
	start(&others, 4, func(a *actor) { a.merge(done) })
	start(&others, 5, func(a *actor) { a.search(done) })
	for n := range uint64(2) {
		start(&others, 6+n, func(a *actor) {
			for !isClosed(done) {
				a.sleepUpTo(10 * time.Minute)
				collect(a)
			}
		})
	}
	writers.Wait()
	close(done)
	others.Wait()
	w.late.Wait()
	w.mu.Lock()
	w.failureRate = 0
	w.mu.Unlock()
	last := w.newActor(seed, 9)
	for range 4 {
		time.Sleep(defaultGrace)
		if err := collect(last); err != nil {
			w.reportProblem("Collect without faults: %v", err)
		}
	}
	w.checkFinalState()
}

// checkFinalState checks that the splits contain every written row once, and that no other files
// remain.
func (w *world) checkFinalState() {
	m := w.current
	var rows, want []string
	for _, s := range m.Splits {
		rows = append(rows, strings.Fields(w.objects[splitsPrefix+s.ID].data)...)
	}
	for slot := 1; slot <= journalSlots; slot++ {
		want = append(want, fmt.Sprint("a:", slot), fmt.Sprint("b:", slot))
	}
	slices.Sort(rows)
	slices.Sort(want)
	if !slices.Equal(rows, want) {
		w.problems = append(w.problems, fmt.Sprintf("%d rows, want %d: %v", len(rows), len(want), rows))
	}
	if extra := len(w.objects) - 1 - len(m.Splits); extra != 0 { // 1 is the manifest
		w.problems = append(w.problems, fmt.Sprintf("%d unused files were left", extra))
	}
}

func collect(a *actor) error {
	_, err := a.Collect(context.Background())
	return err
}

// All simulated processes work on one bucket while 5 to 30% of the requests fail, depending on the
// seed.
func TestSimulationKeepsEveryRowOnce(t *testing.T) {
	for _, seed := range testsize.Seeds(t, 2, maxSeeds) {
		synctest.Test(t, func(t *testing.T) {
			w := &world{failureRate: 0.05 * float64(1+seed%6)}
			simulate(seed, w, collect)
			if len(w.problems) > 0 {
				t.Errorf("DONGNE_SEED=%d: %s", seed, w.problems[:min(len(w.problems), 5)])
			}
			t.Logf("seed %d: %d swaps, %d writes", seed, w.current.Version, w.writes)
		})
	}
}

func TestSimulationIsDeterministic(t *testing.T) {
	for seed := range uint64(testsize.Fewer(5)) {
		var traces [2]string
		for i := range traces {
			synctest.Test(t, func(t *testing.T) {
				w := &world{failureRate: 0.1}
				simulate(seed, w, collect)
				traces[i] = w.trace.String()
			})
		}
		if traces[0] != traces[1] {
			t.Errorf("seed %d produced two different traces, want identical ones", seed)
		}
	}
}
