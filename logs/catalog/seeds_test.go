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

	"dongne/internal/bucket"
	"dongne/internal/testsize"
)

const (
	seedsMax     = 250 // bounds what DONGNE_SEEDS wants: a seed takes a tenth of a second
	slots        = 40  // of each writer's journal
	queryTimeMax = 12 * time.Minute
	writeTimeMax = 48 * time.Hour
)

// actor is a process that uses the bucket, with luck of its own.
type actor struct {
	*world
	*Catalog
	chance *rand.Rand
}

func (w *world) actor(seed, n uint64) *actor {
	time.Sleep(time.Duration(n) * time.Millisecond) // two at the same moment would draw in any order
	a := &actor{world: w, chance: rand.New(rand.NewPCG(seed, n))}
	a.open()
	return a
}

// open is a restart.
func (a *actor) open() {
	for {
		c, err := Open(context.Background(), a.world, Options{Random: a.chance.Uint64})
		if err == nil {
			a.Catalog = c
			return
		}
		a.sleep(time.Minute)
	}
}

func (a *actor) sleep(most time.Duration) { time.Sleep(time.Duration(a.chance.Int64N(int64(most)))) }

// split is a file of rows.
func split(rows ...string) New { return New{Data: []byte(strings.Join(rows, ""))} }

// cut returns the next slots of a journal to publish, and their rows in two splits.
func (a *actor) cut(name string, after uint64) (upto uint64, splits []New) {
	upto = min(after+1+a.chance.Uint64N(4), slots)
	var rows []string
	for slot := after + 1; slot <= upto; slot++ {
		rows = append(rows, fmt.Sprintf("%s:%d ", name, slot))
	}
	half := a.chance.IntN(len(rows))
	return upto, []New{split(rows[:half]...), split(rows[half:]...)}
}

// publish is Publish by a process that now and then dies early.
func (a *actor) publish(name string, after, upto uint64, splits []New) (err error, died bool) {
	life := 10 * time.Hour
	if a.chance.IntN(3) == 0 {
		life = time.Duration(a.chance.Int64N(int64(200 * time.Millisecond)))
	}
	ctx, cancel := context.WithTimeout(context.Background(), life)
	defer cancel()
	err = a.Publish(ctx, name, after, upto, splits)
	return err, err != nil && ctx.Err() != nil
}

// write publishes a journal. It cuts anew whenever something failed, so that it has to be told what became of the cut before.
func (a *actor) write(name string) {
	began := time.Now()
	for after := uint64(0); after < slots && !a.broken(); a.sleep(3 * time.Minute) {
		upto, splits := a.cut(name, after)
		err, died := a.publish(name, after, upto, splits)
		if died {
			a.open()
		}
		if err == nil {
			after = upto
		} else if died || errors.Is(err, ErrNotNext) {
			after = a.Manifest().Published[name]
		}
		if time.Since(began) > writeTimeMax {
			a.problem("writer %s got no further than %d in %v", name, after, writeTimeMax)
		}
	}
}

// resume publishes a journal as the store does, and must never be told ErrNotNext.
func (a *actor) resume(name string) {
	for after := uint64(0); after < slots && !a.broken(); {
		upto, splits := a.cut(name, after)
		err, died := a.publish(name, after, upto, splits)
		for err != nil && !died {
			if errors.Is(err, ErrNotNext) {
				a.problem("after Resume: %v", err)
				return
			}
			a.sleep(3 * time.Minute)
			err, died = a.publish(name, after, upto, splits)
		}
		if !died {
			after = upto
			a.sleep(3 * time.Minute)
			continue
		}
		a.open() // at once, while the last request may still be on its way
		if after = a.Manifest().Published[name]; a.careless {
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

// merge replaces random splits by one that holds all their rows.
func (a *actor) merge(done <-chan struct{}) {
	for !closed(done) && !a.broken() {
		a.sleep(5 * time.Minute)
		m, err := a.Refresh(context.Background())
		if err != nil || len(m.Splits) < 2 {
			continue
		}
		var old, rows []string
		for _, i := range a.chance.Perm(len(m.Splits))[:2+a.chance.IntN(min(3, len(m.Splits)-1))] {
			data, err := a.read(m.Splits[i].ID)
			if err != nil {
				break
			}
			old, rows = append(old, m.Splits[i].ID), append(rows, string(data))
		}
		if all := strings.Join(rows, ""); len(strings.Fields(all)) > 2*slots { // they would double for ever
			a.problem("more rows than were written in one split")
		} else if len(old) > 1 {
			a.Replace(context.Background(), old, []New{split(all)})
		}
	}
}

// search reads all splits of one manifest, slowly.
func (a *actor) search(done <-chan struct{}) {
	for !closed(done) {
		a.sleep(time.Minute)
		began := time.Now()
		m, err := a.Refresh(context.Background())
		if err != nil {
			continue
		}
		for _, s := range m.Splits {
			if a.sleep(time.Minute); time.Since(began) > queryTimeMax {
				break
			}
			if _, err := a.read(s.ID); errors.Is(err, bucket.ErrAbsent) {
				a.problem("a query found %s deleted after %v", s.ID, time.Since(began))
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

func closed(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

// live runs two writers, two mergers, two collectors and a searcher until all is published, waits until the last late request has
// come, and returns what was wrong.
func live(seed uint64, w *world, collect func(*actor) error) {
	w.chance, w.objects = rand.New(rand.NewPCG(seed, 0)), map[string]object{}
	done := make(chan struct{})
	var writers, others sync.WaitGroup
	start := func(group *sync.WaitGroup, n uint64, act func(*actor)) {
		group.Go(func() { act(w.actor(seed, n)) })
	}
	start(&writers, 1, func(a *actor) { a.write("a") })
	start(&writers, 2, func(a *actor) { a.resume("b") })
	start(&others, 3, func(a *actor) { a.merge(done) })
	start(&others, 4, func(a *actor) { a.merge(done) })
	start(&others, 5, func(a *actor) { a.search(done) })
	for n := range uint64(2) {
		start(&others, 6+n, func(a *actor) {
			for !closed(done) {
				a.sleep(10 * time.Minute)
				collect(a)
			}
		})
	}
	writers.Wait()
	close(done)
	others.Wait()
	w.late.Wait()
	w.mu.Lock()
	w.rate = 0
	w.mu.Unlock()
	last := w.actor(seed, 9)
	for range 4 {
		time.Sleep(graceDefault)
		if err := collect(last); err != nil {
			w.problem("Collect without faults: %v", err)
		}
	}
	w.total()
}

// total compares what is left with what was written.
func (w *world) total() {
	m := w.current
	var rows, want []string
	for _, s := range m.Splits {
		rows = append(rows, strings.Fields(w.objects[splitsPrefix+s.ID].data)...)
	}
	for slot := 1; slot <= slots; slot++ {
		want = append(want, fmt.Sprint("a:", slot), fmt.Sprint("b:", slot))
	}
	slices.Sort(rows)
	slices.Sort(want)
	if !slices.Equal(rows, want) {
		w.problems = append(w.problems, fmt.Sprintf("%d rows, want %d: %v", len(rows), len(want), rows))
	}
	if extra := len(w.objects) - 1 - len(m.Splits); extra != 0 {
		w.problems = append(w.problems, fmt.Sprintf("%d files that nobody needs were left", extra))
	}
}

func collect(a *actor) error {
	_, err := a.Collect(context.Background())
	return err
}

// TestSeeds lets all actors work on one bucket while 5 to 30 % of the requests fail.
func TestSeeds(t *testing.T) {
	for _, seed := range testsize.Seeds(t, 2, seedsMax) {
		synctest.Test(t, func(t *testing.T) {
			w := &world{rate: 0.05 * float64(1+seed%6)}
			live(seed, w, collect)
			if len(w.problems) > 0 {
				t.Errorf("DONGNE_SEED=%d: %s", seed, w.problems[:min(len(w.problems), 5)])
			}
			t.Logf("seed %d: %d swaps, %d writes", seed, w.current.Version, w.writes)
		})
	}
}

// A run must be replayable.
func TestSeedsReplay(t *testing.T) {
	for seed := range uint64(testsize.Fewer(5)) {
		var traces [2]string
		for i := range traces {
			synctest.Test(t, func(t *testing.T) {
				w := &world{rate: 0.1}
				live(seed, w, collect)
				traces[i] = w.trace.String()
			})
		}
		if traces[0] != traces[1] {
			t.Errorf("seed %d went another way the second time", seed)
		}
	}
}
