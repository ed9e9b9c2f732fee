package serve

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestSemaphoresAdmitInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Semaphores[string]
		var callers sync.WaitGroup
		start := time.Now()
		waits := make([]time.Duration, 6)
		for i, key := range []string{"a", "a", "a", "b", "a", "a"} {
			callers.Go(func() {
				release, err := s.Acquire(t.Context(), key, 2)
				if err != nil {
					t.Error(err)
					return
				}
				waits[i] = time.Since(start) / time.Second
				time.Sleep(time.Second)
				release()
				release() // This must not free another caller's slot.
			})
			synctest.Wait()
		}
		callers.Wait()
		if want := []time.Duration{0, 0, 1, 0, 1, 2}; !slices.Equal(waits, want) {
			t.Errorf("the callers waited for %d seconds, want %d", waits, want)
		}
		if len(s.byKey) != 0 {
			t.Errorf("%d unused keys remain, want none", len(s.byKey))
		}
	})
}

func TestCanceledCallerGetsOnlyAFreeSlot(t *testing.T) {
	var s Semaphores[int]
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for key := range 100 {
		release, err := s.Acquire(ctx, key, 1)
		if err != nil {
			t.Fatalf("Acquire(a free slot) = %v, want nil", err)
		}
		if _, err := s.Acquire(ctx, key, 1); !errors.Is(err, context.Canceled) {
			t.Fatalf("Acquire(a taken slot) = %v, want %v", err, context.Canceled)
		}
		release()
	}
	if len(s.byKey) != 0 {
		t.Errorf("%d unused keys remain, want none", len(s.byKey))
	}
}
