package node

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// TestSlowSearchesDoNotBlockFastOnes runs instant searches while the limiter is full of searches
// that never finish. It also checks that those endless searches are rejected or time out, and then
// release their places in the pools.
func TestSlowSearchesDoNotBlockFastOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), searchTimeout)
		defer cancel()
		l, endlessCount := newSearchLimiter(1), 4*runtime.GOMAXPROCS(0)
		results := make(chan error, endlessCount)
		for range endlessCount {
			go func() {
				results <- l.run(ctx, func(ctx context.Context) error {
					<-ctx.Done()
					return ctx.Err()
				})
			}()
		}
		synctest.Wait()
		for range 20 {
			start := time.Now()
			err := l.run(ctx, func(context.Context) error { return nil })
			if err != nil || time.Since(start) > 2*maxLightDuration {
				t.Errorf("run of an instant search = %v after %v, want nil within 2*maxLightDuration",
					err, time.Since(start))
			}
		}
		busy := 0
		for range endlessCount {
			if err := <-results; errors.Is(err, ErrBusy) {
				busy++
			} else if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("run of an endless search = %v, want ErrBusy or DeadlineExceeded", err)
			}
		}
		if want := endlessCount - cap(l.heavy); busy != want {
			t.Errorf("%d endless searches were rejected, want %d", busy, want)
		}
		if len(l.light)+len(l.heavy) > 0 || l.waiting.Load() != 0 {
			t.Errorf("%d light, %d heavy and %d waiting searches remain, want none",
				len(l.light), len(l.heavy), l.waiting.Load())
		}
	})
}
