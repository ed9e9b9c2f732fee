package live_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
)

// A remoteStore is a linearizable store with one log.
type remoteStore struct {
	mu          sync.Mutex
	slots       [][]byte
	turnRequest []byte
	stuck       bool   // creates time out, and have no visible effect
	stuckData   []byte // the data of the last create that was stuck
}

func (s *remoteStore) update(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// A remoteEngine reaches a remoteStore with a delay. Like the real engines, it reads all following
// slots in one request, and caches them.
type remoteEngine struct {
	store     *remoteStore
	roundTrip time.Duration
	cached    atomic.Int64 // the number of slots that a request has returned
}

// request simulates a round trip, and calls f at the store halfway through it. The duration varies
// randomly by up to a tenth. Each kind of request passes its own salt, so that requests that start
// at the same virtual time still get different delays.
func (e *remoteEngine) request(salt uint64, f func()) {
	jitter := rand.New(rand.NewPCG(salt, uint64(time.Now().UnixNano()))).Float64()
	oneWay := time.Duration(float64(e.roundTrip) / 2 * (1 + jitter/10))
	time.Sleep(oneWay)
	e.store.update(f)
	time.Sleep(oneWay)
}

func (e *remoteEngine) Linearizable() bool { return true }

var errStuck = errors.New("the commit is waiting for a standby")

func (e *remoteEngine) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	outcome := sharedlog.Taken
	e.request(1, func() {
		switch {
		case e.store.stuck:
			e.store.stuckData = data
			outcome = sharedlog.Unknown
		case int(slot) > len(e.store.slots):
			e.store.slots = append(e.store.slots, data)
			outcome = sharedlog.Created
		case bytes.Equal(e.store.slots[slot-1], data):
			outcome = sharedlog.Created
		default:
			e.cached.Store(int64(len(e.store.slots)))
			live.ReportEnd(ctx, uint64(len(e.store.slots)))
		}
	})
	if outcome == sharedlog.Unknown {
		time.Sleep(3 * time.Second)
		return outcome, errStuck
	}
	return outcome, nil
}

func (e *remoteEngine) Get(ctx context.Context, slot uint64) ([]byte, error) {
	if int64(slot) > e.cached.Load() {
		e.request(2, func() { e.cached.Store(int64(len(e.store.slots))) })
		live.ReportEnd(ctx, uint64(e.cached.Load()))
	}
	if int64(slot) > e.cached.Load() {
		return nil, sharedlog.ErrAbsent
	}
	e.store.mu.Lock()
	defer e.store.mu.Unlock()
	return e.store.slots[slot-1], nil
}

func (e *remoteEngine) SaveTurnRequest(_ context.Context, data []byte) error {
	e.request(3, func() { e.store.turnRequest = data })
	return nil
}

func (e *remoteEngine) LoadTurnRequest(context.Context) (data []byte, err error) {
	e.request(4, func() { data = e.store.turnRequest })
	if data == nil {
		return nil, sharedlog.ErrAbsent
	}
	return data, nil
}

// sendSteadily starts calls at random times with a fixed mean rate for ten seconds, and returns the
// sorted latencies. It does not wait for one call to finish before it starts the next.
func sendSteadily(t *testing.T, perSecond float64,
	call func(ctx context.Context, i int) error) []time.Duration {
	rng := rand.New(rand.NewPCG(1, 2))
	latencies := make([]time.Duration, int(10*perSecond))
	var calls sync.WaitGroup
	for i := range latencies {
		time.Sleep(time.Duration(rng.ExpFloat64() / perSecond * float64(time.Second)))
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			start := time.Now()
			if err := call(ctx, i); err != nil && !t.Failed() {
				t.Errorf("call %d failed: %v", i, err)
			}
			latencies[i] = time.Since(start)
		})
	}
	calls.Wait()
	slices.Sort(latencies)
	return latencies
}

// writeP99 starts one process for each of the given round-trip times to the store. It spreads
// writes evenly over the processes, and returns the 99th percentile of the latency.
func writeP99(t *testing.T, perSecond float64, roundTrips ...time.Duration) (p99 time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		store := &remoteStore{}
		var logs []*live.Log[int, int]
		for _, roundTrip := range roundTrips {
			log, _ := startSum(t, &remoteEngine{store: store, roundTrip: roundTrip}, live.Options{})
			log.PollEvery(250 * time.Millisecond)
			logs = append(logs, log)
		}
		latencies := sendSteadily(t, perSecond, func(ctx context.Context, i int) error {
			_, err := logs[i%len(logs)].Propose(ctx, 1)
			return err
		})
		p99 = latencies[len(latencies)*99/100]
		t.Logf("%v: median %v, p99 %v", roundTrips, latencies[len(latencies)/2], p99)
	})
	return p99
}

func TestWritersTakeTurns(t *testing.T) {
	const ms = time.Millisecond
	for _, perSecond := range []float64{30, 300} {
		t.Run(fmt.Sprint(perSecond), func(t *testing.T) {
			alone := writeP99(t, perSecond, 30*ms)
			// A round trip takes up to 33 ms with its jitter.
			if want := 2 * 33 * ms; alone > want {
				t.Errorf("one process has a p99 of %v, want at most two round trips, %v", alone, want)
			}
			for _, roundTrips := range [][]time.Duration{
				{30 * ms, 30 * ms}, {30 * ms, 30 * ms, 30 * ms}, {2 * ms, 20 * ms}, {2 * ms, 20 * ms, 20 * ms},
			} {
				if p99 := writeP99(t, perSecond, roundTrips...); p99 > 4*alone {
					t.Errorf("round trips %v have a p99 of %v, want at most 4 × %v", roundTrips, p99, alone)
				}
			}
		})
	}
}

// A writer is so busy that a reader never finds an empty slot at the end of the log. Fresh reads
// must still complete.
func TestReadsCompleteBesideBusyWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip = 30 * time.Millisecond
		store := &remoteStore{}
		writer, _ := startSum(t, &remoteEngine{store: store, roundTrip: roundTrip / 3}, live.Options{})
		var acknowledged atomic.Int64
		var writing sync.WaitGroup
		defer writing.Wait()
		writing.Go(func() {
			sendSteadily(t, 500, func(ctx context.Context, _ int) error {
				_, err := writer.Propose(ctx, 1)
				acknowledged.Add(1)
				return err
			})
		})
		time.Sleep(time.Second)
		start := time.Now()
		reader, state := startSum(t, &remoteEngine{store: store, roundTrip: roundTrip}, live.Options{})
		if took := time.Since(start); took > 2*roundTrip {
			t.Errorf("Start took %v, want one round trip", took)
		}
		latencies := sendSteadily(t, 50, func(ctx context.Context, i int) error {
			want := int(acknowledged.Load())
			var got int
			var err error
			if i%2 == 0 {
				got, err = reader.Propose(ctx, 0) // needs no command
			} else {
				err = reader.Fresh(ctx)
				reader.Read(func() { got = state.total })
			}
			if err == nil && got < want {
				return fmt.Errorf("read %d after %d writes were acknowledged", got, want)
			}
			return err
		})
		if longest := slices.Max(latencies); longest > 4*roundTrip {
			t.Errorf("a read took %v, want at most four round trips", longest)
		}
	})
}

func TestReadsCompleteDuringStuckWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &remoteStore{}
		options := live.Options{QueueMax: 10, Logger: slog.New(slog.DiscardHandler)}
		log, _ := startSum(t, &remoteEngine{store: store, roundTrip: 10 * time.Millisecond}, options)
		log.PollEvery(time.Second)
		propose(t, log, 1)
		store.update(func() { store.stuck = true })
		awaitStuckWrite, err := log.Enqueue(1)
		must(t, err)
		synctest.Wait()
		for range options.QueueMax { // reads must be accepted even if the queue of writes is full
			_, err := log.Enqueue(0)
			must(t, err)
		}

		latencies := sendSteadily(t, 10, func(ctx context.Context, _ int) error { return log.Fresh(ctx) })
		if longest := slices.Max(latencies); longest > 300*time.Millisecond {
			t.Errorf("a read took %v, want at most 300 ms", longest)
		}
		time.Sleep(time.Minute)
		if stats := log.Stats(); stats.Behind > 3*time.Second || !errors.Is(stats.Failure, errStuck) {
			t.Errorf("Stats() = %+v, want a current state and the write's failure", stats)
		}

		// The stuck slot becomes visible before it is durable. A fresh read must neither apply that
		// slot nor ignore it, so it has to wait.
		store.update(func() { store.slots = append(store.slots, store.stuckData) })
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := log.Fresh(ctx); err == nil || !strings.Contains(err.Error(), errStuck.Error()) {
			t.Errorf("Fresh() = %v, want a timeout that names the cause", err)
		}

		store.update(func() { store.stuck = false })
		if total, err := awaitStuckWrite(t.Context()); total != 2 || err != nil {
			t.Errorf("the stuck write returned %d, %v; want 2", total, err)
		}
	})
}
