package store

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/bucket"
)

// Short queries must stay fast while many long ones run. A few long queries continue, and the
// others are rejected.
func TestLongQueriesDoNotBlockShortOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stepTime, longSlots, longQueries = 10 * time.Millisecond, 8, maxRunningQueries - 1
		scheduler := &queryScheduler{
			steps: make(semaphore, 2), longSlots: make(semaphore, longSlots), slotTimeout: longSlotTimeout,
		}
		runQuery := func(steps int, stepTime time.Duration) (elapsed time.Duration, err error) {
			start := time.Now()
			ctx, usage := scheduler.beginQuery(t.Context())
			defer scheduler.endQuery(usage)
			for ; steps > 0 && ctx.Err() == nil; steps-- {
				err := scheduler.runStep(ctx, usage, func() { time.Sleep(stepTime) })
				if errors.Is(err, ErrTooManyQueries) {
					return 0, err
				}
			}
			return time.Since(start), context.Cause(ctx)
		}
		results := make(chan error, longQueries)
		for range longQueries {
			go func() {
				_, err := runQuery(1000, stepTime)
				results <- err
			}()
		}
		time.Sleep(time.Second) // now they all count as long queries
		for range 20 {
			// A short query waits only for the steps of the long queries that have a slot. Two
			// steps run at a time, so each of its 3 steps waits for at most longSlots/2+1 step
			// times.
			if elapsed, err := runQuery(3, stepTime/10); err != nil || elapsed > 3*(longSlots/2+1)*stepTime {
				t.Errorf("a short query returned %v after %v, want a quick success", err, elapsed)
			}
		}
		// This query takes the last free place, so the next one must be rejected.
		_, lastAdmitted := scheduler.beginQuery(t.Context())
		if _, err := runQuery(1, stepTime); !errors.Is(err, ErrTooManyQueries) {
			t.Errorf("a query above maxRunningQueries returned %v, want ErrTooManyQueries", err)
		}
		scheduler.endQuery(lastAdmitted)
		rejected := 0
		for range longQueries {
			if err := <-results; errors.Is(err, ErrTooManyQueries) {
				rejected++
			} else if err != nil {
				t.Error(err)
			}
		}
		if rejected != longQueries-longSlots {
			t.Errorf("of %d long queries, %d were rejected, want all but %d",
				longQueries, rejected, longSlots)
		}
		heldSlots := len(scheduler.steps) + len(scheduler.longSlots) + int(scheduler.running.Load())
		if heldSlots != 0 {
			t.Errorf("%d slots are still held after all queries ended, want 0", heldSlots)
		}
	})
}

// slowBucket delays every read.
type slowBucket struct {
	bucket.Bucket
	readDelay time.Duration
}

func (b *slowBucket) Get(ctx context.Context, name string, offset, length int64) ([]byte, string, error) {
	time.Sleep(b.readDelay)
	return b.Bucket.Get(ctx, name, offset, length)
}

// A search that needs many reads must finish while larger aggregations run continuously.
func TestLongSearchIsNotStarved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const splits, aggregators = 30, 10
		b := &slowBucket{}
		s := open(t, t.TempDir(), func(o *Options) {
			b.Bucket = o.Bucket
			o.Bucket = b
			o.CacheBytes = 1 // so that every query reads from the bucket
		})
		// Use fixed limits, so that the test does not depend on the number of CPUs.
		s.memoryScheduler.steps, s.memoryScheduler.longSlots = make(semaphore, 1), make(semaphore, 2)
		for i := range splits {
			line := fmt.Sprintf(`{"time":%d,"user":"u%d"}`, 1766000000+i, i)
			publish(t, s, line, `{"time":1766000000,"user":"us"}`)
		}
		b.readDelay = 10 * time.Millisecond
		ctx, cancel := context.WithCancel(t.Context())
		var group sync.WaitGroup
		for range aggregators {
			group.Go(func() {
				for ctx.Err() == nil {
					s.Aggregate(ctx, Aggregation{
						Query: parse(t, ""), By: []string{"user"}, Interval: 1e9, Limit: 10,
					})
				}
			})
		}
		time.Sleep(time.Second)
		start := time.Now()
		found, err := s.Search(t.Context(), Search{Query: parse(t, "u1"), Limit: 10})
		if elapsed := time.Since(start); err != nil || len(found.Hits) != 1 || elapsed > 30*time.Second {
			t.Errorf("Search() = %d lines after %v, %v, want 1 line within 30s",
				len(found.Hits), elapsed, err)
		}
		cancel()
		group.Wait()
	})
}

// hangingBucket blocks every read while hanging is set.
type hangingBucket struct {
	bucket.Bucket
	hanging atomic.Bool
}

func (b *hangingBucket) Get(ctx context.Context, name string, offset, length int64) ([]byte, string, error) {
	if b.hanging.Load() {
		<-ctx.Done()
		return nil, "", ctx.Err()
	}
	return b.Bucket.Get(ctx, name, offset, length)
}

// Search and Tail must work on lines in memory while other queries wait for an unresponsive bucket.
func TestHangingBucketDoesNotBlockMemoryQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		writer := open(t, t.TempDir(), nil)
		for i := range remoteConcurrency {
			publish(t, writer, fmt.Sprintf(`{"time":%d}`, 1766000000+i))
		}
		b := &hangingBucket{Bucket: writer.options.Bucket}
		s := open(t, t.TempDir(), func(o *Options) { o.Bucket, o.Remote = b, true })
		if splits, err := s.Splits(t.Context()); err != nil || len(splits) < remoteConcurrency {
			t.Fatalf("Splits() = %d splits, %v, want at least remoteConcurrency", len(splits), err)
		}
		b.hanging.Store(true)
		defer b.hanging.Store(false)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		go s.Search(ctx, Search{Query: parse(t, ""), Limit: 100})
		synctest.Wait() // wait until all of the search's reads are blocked

		tailed := make(chan string, 1)
		go s.Tail(t.Context(), parse(t, ""), "", func(hits []Hit, _ string, _ bool) error {
			for _, hit := range hits {
				tailed <- string(hit.Line)
			}
			return nil
		})
		synctest.Wait()
		const line = `{"time":1767000000}`
		appendLines(t, s, line)
		start := time.Now()
		found, err := s.Search(t.Context(), Search{
			Query: parse(t, ""), Limit: 100, From: 1767000000 * 1e9, To: 1767000001 * 1e9,
		})
		if err != nil || len(found.Hits) != 1 || !found.Coverage.Complete {
			t.Errorf("Search() of memory = %+v, %v, want one hit and complete coverage", found, err)
		}
		if got := <-tailed; got != line || time.Since(start) > time.Second {
			t.Errorf("Tail() emitted %s after %v, want the new line within 1s", got, time.Since(start))
		}
	})
}
