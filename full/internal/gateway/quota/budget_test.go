package quota

import (
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"
)

// The test compares a Budget with a model that remembers the time of every request and retry. It
// alternates between quiet phases, outages, and pauses that are longer than the window.
func TestBudgetMatchesModel(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	b, now := Budget{Start: epoch}, epoch
	var requests, retries []time.Time
	var rejected uint64
	expired := func(at time.Time) bool { return now.Truncate(time.Second).Sub(at) > 9*time.Second }
	for phase := range 300 {
		now = now.Add(time.Duration(rng.IntN(4)*rng.IntN(5000)) * time.Millisecond)
		requests, retries = slices.DeleteFunc(requests, expired), slices.DeleteFunc(retries, expired)
		for range rng.IntN(100) {
			b.Request(now)
			requests = append(requests, now)
		}
		for range rng.IntN(40) {
			want := float64(len(retries)+1) <= float64(len(requests))/5+30
			if got := b.Retry(now); got != want {
				t.Fatalf("phase %d: Retry = %v after %d requests and %d retries, want %v",
					phase, got, len(requests), len(retries), want)
			}
			if want {
				retries = append(retries, now)
			} else {
				rejected++
			}
		}
	}
	if got := b.Rejected(); got != rejected || got == 0 {
		t.Errorf("Rejected() = %d, want %d and more than 0", got, rejected)
	}
}

func TestBudgetIsConcurrent(t *testing.T) {
	b := Budget{Start: epoch}
	for _, call := range []func(){func() { b.Request(epoch) }, func() { b.Retry(epoch) }} {
		var wg sync.WaitGroup
		for range 4 {
			wg.Go(func() {
				for range 1000 {
					call()
				}
			})
		}
		wg.Wait()
	}
	if got, want := b.Rejected(), uint64(4000-4000*retryPercent/100-baseRetries); got != want {
		t.Errorf("Rejected() = %d, want %d", got, want)
	}
	if got := testing.AllocsPerRun(100, func() { b.Request(epoch); b.Retry(epoch) }); got != 0 {
		t.Errorf("a Budget allocates %v times, want 0", got)
	}
}
