//go:build system

package etcdlog_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testwait"
)

// Three replicas use two gateways that inject a random fault into every third request. No
// acknowledged request may be lost or duplicated, and no rejected request may appear in the log.
func TestRandomGatewayFaults(t *testing.T) {
	for _, seed := range testsize.Seeds(t, 2, 300) {
		t.Run(fmt.Sprint("DONGNE_SEED=", seed), func(t *testing.T) {
			t.Parallel()
			must(t, runWithRandomFaults(t, seed, func(e live.Engine) live.Engine { return e }))
		})
	}
}

// The same test must catch an engine that reports a guessed outcome instead of Unknown.
func TestRandomGatewayFaultsCatchGuesser(t *testing.T) {
	for _, guess := range []sharedlog.Outcome{sharedlog.NotApplied, sharedlog.Created} {
		t.Run(guess.String(), func(t *testing.T) {
			first := testsize.Seed(t)
			for seed := first; seed < first+20; seed++ {
				guesser := func(e live.Engine) live.Engine {
					return enginetest.Guesser{Engine: e, Guess: guess}
				}
				if runWithRandomFaults(t, seed, guesser) != nil {
					return
				}
			}
			t.Errorf("20 seeds from %d on found no violation, want the mutant to be caught", first)
		})
	}
}

func runWithRandomFaults(t *testing.T, seed uint64, mutant func(live.Engine) live.Engine) error {
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	defer cancel()
	f := newFake()
	endpoints := []string{f.serve(t), f.serve(t)}
	var logs []*live.Log[string, int]
	for range 3 {
		engine := mutant(openWithTimeout(t, endpoints, "p", 100*time.Millisecond))
		options := live.Options{Pause: func(context.Context, int) {}, BatchRequestsMax: 4}
		log, err := live.Open(ctx, engine, &enginetest.Journal{}, options)
		if err != nil {
			return err
		}
		defer log.Close()
		logs = append(logs, log)
	}
	rng := rand.New(rand.NewPCG(seed, 0))
	f.setFaults(func(string) fault { // runs with the fake's lock held
		// Before one in five requests, apply a request that was delayed earlier.
		if n := rng.IntN(5); n == 0 && len(f.delayed) > 0 {
			f.delayed[0]()
			f.delayed = f.delayed[1:]
		}
		if rng.IntN(3) > 0 {
			return noFault
		}
		// Hangs are slow, so skip three out of four hangs that are drawn.
		c := fault(rng.IntN(int(faultCount)))
		isHang := c == hangs || c == hangsThenApplies
		if !isHang || rng.IntN(4) == 0 {
			return c
		}
		return noFault
	})
	var h enginetest.History
	var wg sync.WaitGroup
	var done atomic.Int32
	for caller := range 6 {
		wg.Go(func() {
			for i := range 15 {
				// The history records the error.
				h.Propose(ctx, logs[(caller+i)%len(logs)], fmt.Sprint(caller, " ", i))
				if done.Add(1)%10 == 0 {
					f.saveStaleState()
				}
			}
		})
	}
	wg.Wait()
	f.setFaults(nil)
	for i, log := range logs {
		if err := log.Fresh(ctx); err != nil {
			return fmt.Errorf("log %d: %w", i, err)
		}
		if err := log.Close(); err != nil {
			return fmt.Errorf("log %d: %w", i, err)
		}
	}
	f.applyDelayed(1 << 20) // all of them
	items, tail, err := enginetest.Replay(ctx, open(t, endpoints, "p"))
	if err != nil {
		return err
	}
	t.Logf("seed %d: %d requests, %d slots, %d applied, %d not", seed, f.requests, tail,
		h.Count(sharedlog.Applied), h.Count(sharedlog.NotApplied))
	if h.Count(sharedlog.Applied) == 0 {
		return errors.New("nothing was applied")
	}
	return enginetest.Check(h.Calls(), items)
}
