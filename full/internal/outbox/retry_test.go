package outbox

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/webhook"
)

// alwaysRespond returns a handler that responds to every event with status.
func alwaysRespond(status int) func(http.ResponseWriter, *http.Request, string) {
	return func(w http.ResponseWriter, _ *http.Request, _ string) { w.WriteHeader(status) }
}

// advance moves the fake clock forward and waits until all goroutines are idle.
func advance(d time.Duration) {
	synctest.Sleep(d)
}

// An endpoint that keeps failing is retried for about three days, and is then disabled.
// When it is enabled again, it receives all events in order.
func TestEndpointIsDisabledAfterAllRetriesAndResumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, r := newFakeOutbox(), newReceiver(alwaysRespond(500))
		config := configFor(exclusive{enginetest.NewMemory()}, source, r)
		h := open(t, config)
		e := create(t, h, "k", "http://a.example/")
		want := source.add(40, "t")
		advance(5 * 24 * time.Hour)
		arrivals := r.requests()
		wantRetriesForThreeDays(t, arrivals)
		for i := range 3 {
			if arrivals[i].Header.Get("webhook-timestamp") == arrivals[i+1].Header.Get("webhook-timestamp") ||
				arrivals[i].ID != arrivals[i+1].ID {
				t.Errorf("attempts %d and %d: %+v, %+v; want the same event at another time",
					i, i+1, arrivals[i], arrivals[i+1])
			}
		}
		got := h.List()[0]
		if got.Status != StatusDisabled || got.DisabledReason != "10 scheduled attempts in a row failed" ||
			!got.NextAttemptAt.IsZero() ||
			got.LastFailure.Status != 500 || got.LastFailure.Error != "responded with status 500" {
			t.Errorf("List() = %+v with the last failure %+v; want disabled after 10 responses with status 500",
				got, got.LastFailure)
		}
		r.respond = nil
		testcheck.NoError(t, h.Enable(t.Context(), "ann", e.ID))
		advance(time.Minute)
		r.wantDelivered(t, want)
		if got := h.List()[0]; got.Status != StatusEnabled || got.Failures != 0 || got.LastEventID != want[39] {
			t.Errorf("List() after Enable = %+v, want enabled, no failures and the last event delivered", got)
		}
	})
}

// A restart changes neither the pauses nor the time until the endpoint is disabled.
func TestRetriesSurviveRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, r, engine := newFakeOutbox(), newReceiver(alwaysRespond(503)), exclusive{enginetest.NewMemory()}
		config := configFor(engine, source, r)
		h := open(t, config)
		create(t, h, "k", "http://a.example/")
		source.add(1, "t")
		for range 10 {
			advance(12 * time.Hour)
			kill(h)
			h = open(t, config)
		}
		wantRetriesForThreeDays(t, r.requests())
		if got := h.List()[0]; got.Status != StatusDisabled {
			t.Errorf("List() after five days = %+v, want disabled", got)
		}
	})
}

func TestGoneEndpointOrTrimmedOutboxDisablesImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, gone, healthy := newFakeOutbox(), newReceiver(alwaysRespond(http.StatusGone)), newReceiver(nil)
		transport := inProcessTransport{"gone.example": gone, "fine.example": healthy}
		h := open(t, Config{
			Engine: enginetest.NewMemory(), Source: source, AllowPrivate: true, Transport: transport,
		})
		create(t, h, "k1", "http://gone.example/")
		create(t, h, "k2", "http://fine.example/")
		source.add(5, "t")
		advance(0)
		for i, want := range []string{"responded with status 410 Gone", ""} {
			if got := h.List()[i]; got.DisabledReason != want {
				t.Errorf("%s is disabled for %q, want %q", got.URL, got.DisabledReason, want)
			}
		}
		// Make the source fail, so that the healthy endpoint receives nothing. Then add five
		// events, trim four of them away, and let the source recover.
		source.update(func() { source.failing = true })
		advance(time.Minute)
		source.update(func() {
			source.failing = false
			source.events = append(source.events, source.events...)
			source.trimmed = 9
		})
		advance(time.Minute)
		if n := len(gone.requests()); n != 1 {
			t.Errorf("the endpoint that responded with 410 received %d requests, want 1", n)
		}
		if got := h.List()[1]; got.Status != StatusDisabled || got.Failures != 0 {
			t.Errorf("List() after the next event was trimmed = %+v, want disabled with no failures", got)
		}
	})
}

// An endpoint that never responds has only one request in flight at a time, and does not delay
// other endpoints. The request times out after 15 seconds. A request that Close cancels does not
// count as a failure.
func TestHangingEndpointDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hung := func(_ http.ResponseWriter, req *http.Request, _ string) { <-req.Context().Done() }
		source, slow, quick := newFakeOutbox(), newReceiver(hung), newReceiver(nil)
		transport := inProcessTransport{"slow.example": slow, "quick.example": quick}
		engine := enginetest.NewMemory()
		h := open(t, Config{Engine: engine, Source: source, AllowPrivate: true, Transport: transport})
		create(t, h, "k1", "http://slow.example/")
		create(t, h, "k2", "http://quick.example/")
		want := source.add(100, "t")
		advance(0)
		quick.wantDelivered(t, want)
		advance(webhook.AttemptTimeout + time.Second)
		got := h.List()[0]
		if got.Failures != 1 || got.LastFailure.Error != "no response within 15s" || got.LastFailure.Status != 0 {
			t.Errorf("slow endpoint = %+v with the last failure %+v; want one timeout", got, got.LastFailure)
		}
		advance(10 * time.Second) // the second attempt is in flight
		if n := len(slow.requests()); n != 1 {
			t.Errorf("%d requests finished, want 1", n)
		}
		h.Close()
		reopened := open(t, Config{Engine: engine, Source: source, AllowPrivate: true, Transport: transport})
		if got := reopened.List()[0]; got.Failures != 1 {
			t.Errorf("List() after Close = %+v, want still 1 failure", got)
		}
	})
}

// Saving progress uses about one slot per second regardless of the event rate, and none while idle.
func TestProgressIsSavedOncePerSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, r, engine := newFakeOutbox(), newReceiver(nil), enginetest.NewMemory()
		config := configFor(exclusive{engine}, source, r)
		h := open(t, config)
		create(t, h, "k", "http://a.example/")
		advance(time.Hour)
		if n := countSlots(t, engine); n != 2 { // the registration and the lease
			t.Errorf("%d slots after an idle hour, want 2", n)
		}
		for range 600 { // a minute of ten events a second
			source.add(1, "t")
			advance(100 * time.Millisecond)
		}
		if n := countSlots(t, engine) - 2; n < 50 || n > 65 {
			t.Errorf("%d slots in a minute, want about 60", n)
		}
		if n := len(r.requests()); n != 600 {
			t.Errorf("%d requests, want 600", n)
		}
	})
}

// Only one process delivers events. If the lease holder calls Close, another process takes over
// promptly. If the holder crashes, another process takes over when the lease expires.
func TestAnotherProcessTakesOverTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, r, engine := newFakeOutbox(), newReceiver(nil), enginetest.NewMemory()
		first := open(t, configFor(engine, source, r))
		create(t, first, "k", "http://a.example/")
		advance(time.Second)
		second, third := open(t, configFor(engine, source, r)), open(t, configFor(engine, source, r))
		countHolders := func() (n int) {
			for _, h := range []*Hooks{first, second, third} {
				if h.holdsLease() {
					n++
				}
			}
			return n
		}
		want := source.add(10, "t")
		advance(5 * time.Second)
		if got := third.List()[0]; !first.holdsLease() || countHolders() != 1 || got.LastEventID != want[9] {
			t.Errorf("the first process holds the lease: %v, holders: %d, third.List() = %+v; "+
				"want true, 1, and the last event delivered",
				first.holdsLease(), countHolders(), got)
		}
		testcheck.NoError(t, first.Close())
		want = append(want, source.add(10, "t")...)
		advance(2 * pollInterval)
		if n := len(r.requests()); countHolders() != 1 || n != 20 {
			t.Errorf("after Close: %d lease holders and %d requests, want 1 and 20", countHolders(), n)
		}
		holder, standby := second, third
		if third.holdsLease() {
			holder, standby = third, second
		}
		kill(holder)
		want = append(want, source.add(10, "t")...)
		advance(leaseTTL + 2*pollInterval)
		if !standby.holdsLease() {
			t.Error("the remaining process did not take over the lease")
		}
		r.wantDelivered(t, want)
	})
}

// The lease holder has a slow clock and is cut off from the log, so it continues to deliver after
// its lease has expired. No event may be lost. Once that process can read the log again, it must
// stop delivering, and its progress must be discarded.
func TestPartitionedHolderOnlyCausesDuplicates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, r, engine := newFakeOutbox(), newReceiver(nil), enginetest.NewMemory()
		var logAccess gate
		partitioned := engine.Another()
		partitioned.OnCreate, partitioned.OnGet = logAccess.pass, logAccess.pass
		start := time.Now()
		slowClockConfig := configFor(partitioned, source, r)
		slowClockConfig.Now = func() time.Time { return start.Add(time.Since(start) / 10) }
		oldHolder := open(t, slowClockConfig)
		create(t, oldHolder, "k", "http://a.example/")
		want := source.add(10, "t")
		advance(30 * time.Second) // until oldHolder has saved its progress
		// Closing the gate blocks oldHolder's reads and writes of the log.
		healPartition := logAccess.close()
		newHolder := open(t, configFor(engine, source, r))
		advance(2 * leaseTTL)
		want = append(want, source.add(10, "t")...)
		advance(writeTimeout / 2) // oldHolder is now blocked saving its progress
		if !oldHolder.holdsLease() || !newHolder.holdsLease() {
			t.Fatalf("holdsLease() = %v for the old holder and %v for the new one, want both true",
				oldHolder.holdsLease(), newHolder.holdsLease())
		}
		// The first ten events were delivered once. Both holders have delivered the next ten.
		const minRequests = 10 + 2*10
		if n := len(r.requests()); n < minRequests {
			t.Errorf("%d requests, want at least %d", n, minRequests)
		}
		healPartition()
		advance(time.Minute)
		if oldHolder.holdsLease() || !newHolder.holdsLease() || oldHolder.discardedReports.Load() == 0 {
			t.Errorf("after the partition: holdsLease() = %v for the old holder and %v for the new one, "+
				"%d reports discarded; want false, true and some",
				oldHolder.holdsLease(), newHolder.holdsLease(), oldHolder.discardedReports.Load())
		}
		want = append(want, source.add(10, "t")...)
		advance(time.Minute)
		r.wantDelivered(t, want)
		if n := len(r.requests()); n > 50 {
			t.Errorf("%d requests for 30 events, want at most 50", n)
		}
	})
}

type transportWrapper func(http.RoundTripper) http.RoundTripper

// lockedRand is a random source that is safe for concurrent use.
type lockedRand struct {
	mu  sync.Mutex
	rng *rand.Rand
}

func newLockedRand(seed, stream uint64) *lockedRand {
	return &lockedRand{rng: rand.New(rand.NewPCG(seed, stream))}
}

func (d *lockedRand) intN(n int) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.rng.IntN(n)
}

// runRandomFaults runs one random scenario with two endpoints and two processes. The endpoints fail
// and hang, the processes crash and restart, and responses from the shared log are lost. It returns
// the events that each endpoint should receive, and the endpoints' receivers. The wrap function can
// replace the transport with a mutant.
func runRandomFaults(t *testing.T, seed uint64, wrap transportWrapper) (want [2][]string, receivers [2]*receiver) {
	rng := rand.New(rand.NewPCG(seed, 7))
	source, log, transport := newFakeOutbox(), enginetest.NewMemory(), inProcessTransport{}
	var healed atomic.Bool
	for i := range receivers {
		faults := newLockedRand(seed, uint64(i))
		receivers[i] = newReceiver(func(w http.ResponseWriter, req *http.Request, _ string) {
			// Of ten requests, about seven succeed, one hangs, and two fail.
			switch n := faults.intN(10); {
			case healed.Load() || n < 7:
				w.WriteHeader(http.StatusNoContent)
			case n == 7:
				<-req.Context().Done() // the sender has given up, so it never sees this status
				w.WriteHeader(http.StatusBadGateway)
			default:
				w.WriteHeader(http.StatusInternalServerError)
			}
		})
		transport[fmt.Sprint(i, ".example")] = receivers[i]
	}
	start := func(n uint64) *Hooks {
		var opened atomic.Bool // no faults during Open, which does not retry
		engine, faults := log.Another(), newLockedRand(seed, 100+n)
		maybeFail := func(uint64) error {
			if opened.Load() && !healed.Load() && faults.intN(8) == 0 {
				return errors.New("no response")
			}
			return nil
		}
		engine.OnCreate, engine.OnCreated, engine.OnGet = maybeFail, maybeFail, maybeFail
		config := Config{Engine: engine, Source: source, AllowPrivate: true, Transport: wrap(transport)}
		config.Rand = rand.New(rand.NewPCG(seed, n))
		h, err := Open(t.Context(), config)
		testcheck.NoError(t, err)
		opened.Store(true)
		return h
	}
	processes := []*Hooks{start(0), start(1)}
	ids := []string{
		create(t, processes[0], "k0", "http://0.example/").ID,
		create(t, processes[0], "k1", "http://1.example/", "b.*").ID,
	}
	// Events alternate between the types a.x and b.x. Endpoint 1 subscribes only to b.x.
	for step := range uint64(30) {
		added := source.add(1+rng.IntN(8), []string{"a.x", "b.x"}[step%2])
		want[0] = append(want[0], added...)
		if step%2 == 1 {
			want[1] = append(want[1], added...)
		}
		advance(time.Duration(rng.Int64N(int64(6 * time.Minute))))
		// In one of three steps, stop a random process and start a new one.
		if i := rng.IntN(6); i < len(processes) {
			if rng.IntN(2) == 0 {
				kill(processes[i])
			} else {
				processes[i].Close() // may fail to save its progress, which is allowed
			}
			processes[i] = start(2 + step)
		}
	}
	healed.Store(true)
	for i, id := range ids {
		if err := processes[i].Enable(t.Context(), "ann", id); err != nil {
			t.Error(err)
		}
	}
	advance(10 * time.Minute)
	for _, h := range processes {
		h.Close()
	}
	return want, receivers
}

// findViolations runs a random scenario and returns its violations of the delivery guarantees.
func findViolations(t *testing.T, seed uint64, wrap transportWrapper) (problems []string) {
	synctest.Test(t, func(t *testing.T) {
		want, receivers := runRandomFaults(t, seed, wrap)
		for i, r := range receivers {
			problems = append(problems, checkArrivals(want[i], r.requests())...)
		}
	})
	return problems
}

func TestGuaranteesHoldUnderRandomFaults(t *testing.T) {
	unchanged := func(r http.RoundTripper) http.RoundTripper { return r }
	for _, seed := range testsize.Seeds(t, 1, 500) {
		if problems := findViolations(t, seed, unchanged); problems != nil {
			t.Errorf("seed %d: violations %q, want none", seed, problems)
		}
	}
}
