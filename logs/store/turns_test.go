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

	"dongne/internal/bucket"
)

// TestTurns: questions without an end leave room for those that are quickly answered; few of them go on, and the others are refused.
func TestTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const part, longMax, endless = 10 * time.Millisecond, 8, askedMax - 1
		turns := &turns{parts: make(semaphore, 2), long: make(semaphore, longMax), within: turnWithin}
		ask := func(parts int, part time.Duration) (took time.Duration, err error) {
			began := time.Now()
			ctx, share := turns.begin(t.Context())
			defer turns.end(share)
			for ; parts > 0 && ctx.Err() == nil; parts-- {
				if err := turns.do(ctx, share, func() { time.Sleep(part) }); errors.Is(err, ErrAsked) {
					return 0, err
				}
			}
			return time.Since(began), context.Cause(ctx)
		}
		ended := make(chan error, endless)
		for range endless {
			go func() {
				_, err := ask(1000, part)
				ended <- err
			}()
		}
		time.Sleep(time.Second) // all have had what makes a question a long one
		for range 20 {
			if took, err := ask(3, part/10); err != nil || took > 3*(longMax/2+1)*part { // it waits for the long ones that go on, not for all
				t.Errorf("a question that is quickly answered: %v after %v", err, took)
			}
		}
		_, one := turns.begin(t.Context())
		if _, err := ask(1, part); !errors.Is(err, ErrAsked) {
			t.Errorf("one question more than there may be: %v", err)
		}
		turns.end(one)
		refused := 0
		for range endless {
			if err := <-ended; errors.Is(err, ErrAsked) {
				refused++
			} else if err != nil {
				t.Error(err)
			}
		}
		if refused != endless-longMax {
			t.Errorf("of %d questions that take long %d were refused, want all but %d", endless, refused, longMax)
		}
		if left := len(turns.parts) + len(turns.long) + int(turns.asked.Load()); left != 0 {
			t.Errorf("left behind: %d", left)
		}
	})
}

// slow is a bucket that takes its time.
type slow struct {
	bucket.Bucket
	read time.Duration
}

func (b *slow) Get(ctx context.Context, name string, offset, length int64) ([]byte, string, error) {
	time.Sleep(b.read)
	return b.Bucket.Get(ctx, name, offset, length)
}

// TestNobodyStarves: a question that has to read for a while gets its answer beside a stream of others that read more.
func TestNobodyStarves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const splits, others = 30, 10
		b := &slow{}
		s := open(t, t.TempDir(), func(o *Options) { b.Bucket, o.Bucket, o.CacheBytes = o.Bucket, b, 1 })
		s.turns.parts, s.turns.long = make(semaphore, 1), make(semaphore, 2) // whatever the machine has
		for i := range splits {
			line := fmt.Sprintf(`{"time":%d,"user":"u%d"}`, 1766000000+i, i)
			publish(t, s, line, `{"time":1766000000,"user":"us"}`)
		}
		b.read = 10 * time.Millisecond
		ctx, cancel := context.WithCancel(t.Context())
		var group sync.WaitGroup
		for range others {
			group.Go(func() {
				for ctx.Err() == nil {
					s.Aggregate(ctx, Aggregation{Query: parse(t, ""), By: []string{"user"}, Interval: 1e9, Limit: 10})
				}
			})
		}
		time.Sleep(time.Second)
		began := time.Now()
		found, err := s.Search(t.Context(), Search{Query: parse(t, "u1"), Limit: 10})
		if took := time.Since(began); err != nil || len(found.Hits) != 1 || took > 30*time.Second {
			t.Errorf("%d lines after %v, %v", len(found.Hits), took, err)
		}
		cancel()
		group.Wait()
	})
}

// silent is a bucket that stops answering.
type silent struct {
	bucket.Bucket
	now atomic.Bool
}

func (b *silent) Get(ctx context.Context, name string, offset, length int64) ([]byte, string, error) {
	if b.now.Load() {
		<-ctx.Done()
		return nil, "", ctx.Err()
	}
	return b.Bucket.Get(ctx, name, offset, length)
}

// TestSilentBucket: while questions wait for a bucket that does not answer, what is in memory is found, and followed.
func TestSilentBucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		writer := open(t, t.TempDir(), nil)
		for i := range remoteAtATime {
			publish(t, writer, fmt.Sprintf(`{"time":%d}`, 1766000000+i))
		}
		b := &silent{Bucket: writer.options.Bucket}
		s := open(t, t.TempDir(), func(o *Options) { o.Bucket, o.Remote = b, true })
		if splits, err := s.Splits(t.Context()); err != nil || len(splits) < remoteAtATime {
			t.Fatalf("%d splits, %v", len(splits), err)
		}
		b.now.Store(true)
		defer b.now.Store(false)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		go s.Search(ctx, Search{Query: parse(t, ""), Limit: 100})
		synctest.Wait() // all its requests are under way

		heard := make(chan string, 1)
		go s.Tail(t.Context(), parse(t, ""), "", func(hits []Hit, _ string, _ bool) error {
			for _, hit := range hits {
				heard <- string(hit.Line)
			}
			return nil
		})
		synctest.Wait()
		const line = `{"time":1767000000}`
		appendLines(t, s, line)
		began := time.Now()
		found, err := s.Search(t.Context(), Search{Query: parse(t, ""), Limit: 100, From: 1767000000 * 1e9, To: 1767000001 * 1e9})
		if err != nil || len(found.Hits) != 1 || !found.Coverage.Complete {
			t.Errorf("what is in memory: %+v, %v", found, err)
		}
		if got := <-heard; got != line || time.Since(began) > time.Second {
			t.Errorf("followed: %s after %v", got, time.Since(began))
		}
	})
}
