package feed

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testutil/testnet"
)

// A fixture simulates two services: one that serves a feed, and one that follows it. The follower
// ignores events that start with "-".
type fixture struct {
	t        *testing.T
	follower Follower

	mu             sync.Mutex
	events         []string
	oldestPosition int // a request for an earlier position gets a reset event
	forcedStatus   int // if not 0, the status of every response
	// While frozen is set, open streams stall permanently but stay open.
	frozen   bool
	requests int
	log      bytes.Buffer

	// The remaining fields are the follower's stored data.
	position string
	applied  []string // the data of each handled event, and "resync" for each call of Resync
	writes   int      // the number of attempts to store a step
	storeErr error    // returned by Handle and Resync
}

func withFixture(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		var network testnet.Network
		fx := &fixture{t: t}
		listener := network.Listen()
		server := &http.Server{Handler: fx}
		go server.Serve(listener)
		defer server.Close()
		fx.follower = Follower{
			URL:    "http://" + listener.Addr().String(),
			Client: &http.Client{Transport: &http.Transport{DialContext: network.Dial}},
			Log:    slog.New(slog.NewTextHandler(fx, nil)),
			Position: func(context.Context) (position string, err error) {
				fx.locked(func() { position = fx.position })
				return position, nil
			},
			Save: func(_ context.Context, step Step) error { return fx.store(step, "") },
			Handle: func(_ context.Context, data []byte, step Step) error {
				if data[0] == '-' {
					return ErrIgnored
				}
				return fx.store(step, string(data))
			},
			Resync: func(_ context.Context, guard Step) error { return fx.store(guard, "resync") },
		}
		test(fx)
	})
}

func (fx *fixture) locked(f func()) {
	fx.mu.Lock()
	defer fx.mu.Unlock()
	f()
}

// Write collects the follower's log.
func (fx *fixture) Write(p []byte) (n int, err error) {
	fx.locked(func() { n, err = fx.log.Write(p) })
	return n, err
}

// store applies a step and records its effect, as the log of a real follower would. An empty effect
// means that the step only moves the position.
func (fx *fixture) store(step Step, effect string) error {
	fx.mu.Lock()
	defer fx.mu.Unlock()
	if effect != "" && fx.storeErr != nil {
		return fx.storeErr
	}
	fx.writes++
	if err := step.Apply(&fx.position); err != nil {
		return err
	}
	if effect != "" {
		fx.applied = append(fx.applied, effect)
	}
	return nil
}

// ServeHTTP serves the feed. An event's ID is the number of events up to and including it.
func (fx *fixture) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	fx.mu.Lock()
	defer fx.mu.Unlock()
	fx.requests++
	if fx.forcedStatus != 0 {
		out.WriteHeader(fx.forcedStatus)
		return
	}
	// Without a Last-Event-ID, Atoi fails, and the stream starts after the newest event.
	sent, err := strconv.Atoi(r.Header.Get("Last-Event-ID"))
	if err == nil && sent < fx.oldestPosition {
		fmt.Fprint(out, "event: reset\ndata: {}\n\n")
	}
	if err != nil || sent < fx.oldestPosition {
		sent = len(fx.events)
	}
	fmt.Fprintf(out, "id: %d\n\n", sent)
	stalled := false
	for r.Context().Err() == nil && fx.forcedStatus == 0 {
		stalled = stalled || fx.frozen
		for ; !stalled && sent < len(fx.events); sent++ {
			fmt.Fprintf(out, "id: %d\ndata: %s\n\n", sent+1, fx.events[sent])
		}
		if !stalled {
			fmt.Fprint(out, ": alive\n\n")
			out.(http.Flusher).Flush()
		}
		fx.mu.Unlock()
		time.Sleep(250 * time.Millisecond)
		fx.mu.Lock()
	}
}

// start runs a Follower, which stands for one process of the service that follows the feed. It
// waits until the Follower has connected.
func (fx *fixture) start() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { fx.follower.Run(ctx) })
	stop = func() {
		cancel()
		running.Wait()
		time.Sleep(time.Second) // lets the server's handler notice that the stream has closed
	}
	fx.t.Cleanup(stop)
	time.Sleep(time.Second)
	return stop
}

// publish adds events to the feed, and waits 3 seconds so that the followers can receive them.
func (fx *fixture) publish(events ...string) {
	fx.locked(func() { fx.events = append(fx.events, events...) })
	time.Sleep(3 * time.Second)
}

func (fx *fixture) wantApplied(applied ...string) {
	fx.t.Helper()
	fx.locked(func() {
		if diff := cmp.Diff(applied, fx.applied); diff != "" {
			fx.t.Errorf("applied (-want +got):\n%s", diff)
		}
	})
}

func (fx *fixture) wantWarnings(n int) {
	fx.t.Helper()
	fx.locked(func() {
		if got := strings.Count(fx.log.String(), "WARN"); got != n {
			fx.t.Errorf("the log has %d warnings, want %d:\n%s", got, n, &fx.log)
		}
	})
}

func TestResumesAfterRestart(t *testing.T) {
	withFixture(t, func(fx *fixture) {
		fx.publish("before the first start")
		stop := fx.start()
		fx.publish("a", "-b")
		stop()
		fx.publish("c")
		fx.start()
		fx.wantApplied("resync", "a", "c")
	})
}

func TestSeveralProcessesApplyEachEventOnce(t *testing.T) {
	withFixture(t, func(fx *fixture) {
		stop := fx.start()
		fx.start()
		fx.start()
		fx.publish("a", "b", "-c", "d")
		stop()
		fx.publish("e", "f")
		fx.wantApplied("resync", "a", "b", "d", "e", "f")
		fx.wantWarnings(0)
	})
}

func TestResyncIsRepeatedUntilItFinishes(t *testing.T) {
	withFixture(t, func(fx *fixture) {
		stop := fx.start()
		stop()
		fx.publish("forgotten")
		// The feed drops the event "forgotten", so the follower must resynchronize. Its first
		// attempts fail, because it cannot store anything.
		fx.locked(func() { fx.oldestPosition, fx.storeErr = 1, errors.New("disk full") })
		stop = fx.start()
		stop()
		fx.publish("during the resync")
		fx.locked(func() { fx.storeErr = nil })
		fx.start()
		fx.wantApplied("resync", "resync", "during the resync")
	})
}

func TestFailedEventIsRetriedAndLoggedOnce(t *testing.T) {
	withFixture(t, func(fx *fixture) {
		fx.start()
		fx.locked(func() { fx.storeErr = errors.New("disk full") })
		fx.publish("a", "b")
		fx.wantWarnings(0)
		time.Sleep(5 * time.Minute)
		fx.wantWarnings(1)
		fx.locked(func() { fx.storeErr = nil })
		fx.publish() // only waits for the retry
		fx.wantApplied("resync", "a", "b")
	})
}

func TestIgnoredEventsAreStoredRarely(t *testing.T) {
	withFixture(t, func(fx *fixture) {
		fx.start()
		fx.locked(func() { fx.writes = 0 })
		// Publishing 50 events takes 150 seconds, which is two full saveIntervals.
		for range 50 {
			fx.publish("-x")
		}
		fx.locked(func() {
			if fx.writes != 2 || fx.position == "0" {
				t.Errorf("the follower made %d writes in 150 s, and its position is %s; "+
					"want 2 writes that advance the position", fx.writes, fx.position)
			}
		})
	})
}

func TestReconnectsAfterSilence(t *testing.T) {
	withFixture(t, func(fx *fixture) {
		fx.start()
		fx.locked(func() { fx.frozen = true })
		fx.publish("a")
		fx.locked(func() { fx.frozen = false })
		fx.wantApplied("resync")
		time.Sleep(silenceTimeout)
		fx.wantApplied("resync", "a")
	})
}

func TestRejectedRequestIsLoggedAndRetriedSlowly(t *testing.T) {
	withFixture(t, func(fx *fixture) {
		fx.forcedStatus = http.StatusForbidden
		fx.start()
		fx.wantWarnings(1)
		time.Sleep(2 * rejectedDelay)
		fx.locked(func() {
			if fx.requests != 3 {
				t.Errorf("the feed got %d requests, want 3: the first one, and one after each rejectedDelay", fx.requests)
			}
			fx.forcedStatus = 0
		})
		time.Sleep(rejectedDelay)
		fx.wantApplied("resync")
	})
}
