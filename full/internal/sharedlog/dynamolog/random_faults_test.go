package dynamolog_test

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/testsize"
)

// Three replicas use a DynamoDB that injects a random fault into every third request, and has
// occasional outages. No acknowledged request may be lost or duplicated, and no rejected request
// may appear in the log. Time is virtual.
func TestRandomFaults(t *testing.T) {
	for _, seed := range testsize.Seeds(t, 2, math.MaxInt) {
		t.Run(fmt.Sprint("DONGNE_SEED=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if err := runWithRandomFaults(t, seed, func(e live.Engine) live.Engine { return e }); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func runWithRandomFaults(t *testing.T, seed uint64, wrapEngine func(live.Engine) live.Engine) error {
	f := newFake()
	var logs []*live.Log[string, int]
	for range 3 {
		engine := wrapEngine(f.log(t))
		log, err := live.Open(t.Context(), engine, &enginetest.Journal{}, live.Options{BatchRequestsMax: 4})
		if err != nil {
			return err
		}
		defer log.Close()
		logs = append(logs, log)
	}
	rng := rand.New(rand.NewPCG(seed, 0))
	var outageEnd time.Time          // most outages last longer than the timeout of a Create
	f.setFaults(func(string) fault { // runs with the fake's lock held
		if rng.IntN(5) == 0 {
			f.applyDelayedLocked(1)
		}
		if rng.IntN(60) == 0 {
			outageEnd = time.Now().Add(time.Duration(rng.IntN(10)) * time.Second)
		}
		if time.Now().Before(outageEnd) {
			return []fault{throttles, fails, appliesLater, losesReply, hangs, hangsThenApplies}[rng.IntN(6)]
		}
		if rng.IntN(3) > 0 {
			return noFault
		}
		return fault(rng.IntN(int(faultCount)))
	})
	var h enginetest.History
	var wg sync.WaitGroup
	for caller := range 6 {
		wg.Go(func() {
			for i := range 15 {
				size := 0
				if i%5 == 4 {
					size = 40 << 10 // large enough to be stored as a separate part
				}
				// The history records the error.
				h.Propose(t.Context(), logs[(caller+i)%len(logs)],
					fmt.Sprint(caller, " ", i, strings.Repeat(".", size)))
			}
		})
	}
	wg.Wait()
	f.setFaults(nil)
	f.applyDelayed(1 << 20) // all of them
	for i, log := range logs {
		if err := log.Fresh(t.Context()); err != nil {
			return fmt.Errorf("log %d: %w", i, err)
		}
		if err := log.Close(); err != nil {
			return fmt.Errorf("log %d: %w", i, err)
		}
	}
	items, tail, err := enginetest.Replay(t.Context(), f.log(t))
	if err != nil {
		return err
	}
	t.Logf("%d requests, %d slots, %d applied, %d not, %d unknown",
		f.requestCount(), tail, h.Count(sharedlog.Applied), h.Count(sharedlog.NotApplied),
		h.Count(sharedlog.Unknown))
	if h.Count(sharedlog.Applied) == 0 {
		return errors.New("nothing was applied")
	}
	return enginetest.Check(h.Calls(), items)
}
