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

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/enginetest"
	"dongne/internal/sharedlog/live"
	"dongne/internal/testsize"
	"dongne/internal/testutil/testwait"
)

// Three logs over two gateways that mistreat every third request, in all ways at random: nothing acknowledged is lost,
// nothing doubled, nothing refused appears.
func TestHostileGateway(t *testing.T) {
	for _, seed := range testsize.Seeds(t, 2, 300) {
		t.Run(fmt.Sprint("DONGNE_SEED=", seed), func(t *testing.T) {
			t.Parallel()
			must(t, hostile(t, seed, func(e live.Engine) live.Engine { return e }))
		})
	}
}

// An engine that claims to know is caught.
func TestHostileGatewayCatches(t *testing.T) {
	for _, belief := range []sharedlog.Outcome{sharedlog.NotApplied, sharedlog.Created} {
		t.Run(belief.String(), func(t *testing.T) {
			first := testsize.Seed(t)
			for seed := first; seed < first+20; seed++ {
				believer := func(e live.Engine) live.Engine {
					return enginetest.Guesser{Engine: e, Guess: belief}
				}
				if hostile(t, seed, believer) != nil {
					return
				}
			}
			t.Errorf("20 seeds from %d on find nothing", first)
		})
	}
}

func hostile(t *testing.T, seed uint64, mutant func(live.Engine) live.Engine) error {
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	defer cancel()
	f := newFake()
	endpoints := []string{f.serve(t), f.serve(t)}
	var logs []*live.Log[string, int]
	for range 3 {
		engine := mutant(openWithin(t, endpoints, "p", 100*time.Millisecond))
		options := live.Options{Pause: func(context.Context, int) {}, BatchRequestsMax: 4}
		log, err := live.Open(ctx, engine, &enginetest.Journal{}, options)
		if err != nil {
			return err
		}
		defer log.Close()
		logs = append(logs, log)
	}
	rng := rand.New(rand.NewPCG(seed, 0))
	f.behave(func(string) crime { // under the fake's lock
		if n := rng.IntN(5); n == 0 && len(f.later) > 0 {
			f.later[0]()
			f.later = f.later[1:]
		}
		if rng.IntN(3) > 0 {
			return honest
		}
		if c := crime(rng.IntN(int(crimes))); c != hangs && c != hangsAndLater || rng.IntN(4) == 0 {
			return c
		}
		return honest
	})
	var h enginetest.History
	var wg sync.WaitGroup
	var done atomic.Int32
	for caller := range 6 {
		wg.Go(func() {
			for i := range 15 {
				h.Propose(ctx, logs[(caller+i)%len(logs)], fmt.Sprint(caller, " ", i)) // its error is the history's
				if done.Add(1)%10 == 0 {
					f.remember()
				}
			}
		})
	}
	wg.Wait()
	f.behave(nil)
	for i, log := range logs {
		if err := log.Fresh(ctx); err != nil {
			return fmt.Errorf("log %d: %w", i, err)
		}
		if err := log.Close(); err != nil {
			return fmt.Errorf("log %d: %w", i, err)
		}
	}
	f.release(1 << 20)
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
