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

	"dongne/internal/testutil/testnet"
)

// A fixture simulates a service with a feed, and the stored data of a service that follows it. The
// follower ignores events that start with "-".
type fixture struct {
	t        *testing.T
	follower Follower

	mu     sync.Mutex
	events []string
	oldest int // a request for an earlier position gets a reset event
	status int // if not 0, the status of every response
	// While frozen is set, open streams stall permanently but stay open.
	frozen   bool
	requests int
	log      bytes.Buffer

	position string
	applied  []string
	writes   int
	storeErr error // returned by Handle and Resync
}

func withFixture(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		var network testnet.Network
		w := &fixture{t: t}
		listener := network.Listen()
		server := &http.Server{Handler: w}
		go server.Serve(listener)
		defer server.Close()
		w.follower = Follower{
			URL:    "http://" + listener.Addr().String(),
			Client: &http.Client{Transport: &http.Transport{DialContext: network.Dial}},
			Log:    slog.New(slog.NewTextHandler(w, nil)),
			Position: func(context.Context) (position string, err error) {
				w.locked(func() { position = w.position })
				return position, nil
			},
			Save: func(_ context.Context, step Step) error { return w.store(step, "") },
			Handle: func(_ context.Context, data []byte, step Step) error {
				if data[0] == '-' {
					return ErrIgnored
				}
				return w.store(step, string(data))
			},
			Resync: func(_ context.Context, guard Step) error { return w.store(guard, "resync") },
		}
		test(w)
	})
}

func (w *fixture) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// Write collects the follower's log.
func (w *fixture) Write(p []byte) (n int, err error) {
	w.locked(func() { n, err = w.log.Write(p) })
	return n, err
}

// store applies a step and records its effect, as the following service's log would.
func (w *fixture) store(step Step, effect string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if effect != "" && w.storeErr != nil {
		return w.storeErr
	}
	w.writes++
	if err := step.Apply(&w.position); err != nil {
		return err
	}
	if effect != "" {
		w.applied = append(w.applied, effect)
	}
	return nil
}

// ServeHTTP serves the feed. An event's ID is the number of events up to and including it.
func (w *fixture) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.requests++
	if w.status != 0 {
		out.WriteHeader(w.status)
		return
	}
	sent, err := strconv.Atoi(r.Header.Get("Last-Event-ID"))
	if err == nil && sent < w.oldest {
		fmt.Fprint(out, "event: reset\ndata: {}\n\n")
	}
	if err != nil || sent < w.oldest {
		sent = len(w.events)
	}
	fmt.Fprintf(out, "id: %d\n\n", sent)
	stalled := false
	for r.Context().Err() == nil && w.status == 0 {
		stalled = stalled || w.frozen
		for ; !stalled && sent < len(w.events); sent++ {
			fmt.Fprintf(out, "id: %d\ndata: %s\n\n", sent+1, w.events[sent])
		}
		if !stalled {
			fmt.Fprint(out, ": alive\n\n")
			out.(http.Flusher).Flush()
		}
		w.mu.Unlock()
		time.Sleep(250 * time.Millisecond)
		w.mu.Lock()
	}
}

// start runs a follower, which stands for one process of the following service, and waits until it
// has connected.
func (w *fixture) start() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { w.follower.Run(ctx) })
	stop = func() {
		cancel()
		running.Wait()
		time.Sleep(time.Second) // lets the server's handler notice that the stream has closed
	}
	w.t.Cleanup(stop)
	time.Sleep(time.Second)
	return stop
}

func (w *fixture) publish(events ...string) {
	w.locked(func() { w.events = append(w.events, events...) })
	time.Sleep(3 * time.Second)
}

func (w *fixture) wantApplied(applied ...string) {
	w.t.Helper()
	w.locked(func() {
		if diff := cmp.Diff(applied, w.applied); diff != "" {
			w.t.Errorf("applied (-want +got):\n%s", diff)
		}
	})
}

func (w *fixture) wantWarnings(n int) {
	w.t.Helper()
	w.locked(func() {
		if got := strings.Count(w.log.String(), "WARN"); got != n {
			w.t.Errorf("%d warnings, want %d:\n%s", got, n, &w.log)
		}
	})
}

func TestResumesAfterRestart(t *testing.T) {
	withFixture(t, func(w *fixture) {
		w.publish("before the first start")
		stop := w.start()
		w.publish("a", "-b")
		stop()
		w.publish("c")
		w.start()
		w.wantApplied("resync", "a", "c")
	})
}

func TestSeveralProcessesApplyEachEventOnce(t *testing.T) {
	withFixture(t, func(w *fixture) {
		stop := w.start()
		w.start()
		w.start()
		w.publish("a", "b", "-c", "d")
		stop()
		w.publish("e", "f")
		w.wantApplied("resync", "a", "b", "d", "e", "f")
		w.wantWarnings(0)
	})
}

func TestResyncIsRepeatedUntilItFinishes(t *testing.T) {
	withFixture(t, func(w *fixture) {
		stop := w.start()
		stop()
		w.publish("forgotten")
		w.locked(func() { w.oldest, w.storeErr = 1, errors.New("disk full") })
		stop = w.start()
		stop()
		w.publish("during the resync")
		w.locked(func() { w.storeErr = nil })
		w.start()
		w.wantApplied("resync", "resync", "during the resync")
	})
}

func TestFailedEventIsRetriedAndLoggedOnce(t *testing.T) {
	withFixture(t, func(w *fixture) {
		w.start()
		w.locked(func() { w.storeErr = errors.New("disk full") })
		w.publish("a", "b")
		w.wantWarnings(0)
		time.Sleep(5 * time.Minute)
		w.wantWarnings(1)
		w.locked(func() { w.storeErr = nil })
		w.publish() // only waits for the retry
		w.wantApplied("resync", "a", "b")
	})
}

func TestIgnoredEventsAreStoredRarely(t *testing.T) {
	withFixture(t, func(w *fixture) {
		w.start()
		w.locked(func() { w.writes = 0 })
		for range 50 {
			w.publish("-x")
		}
		w.locked(func() {
			if w.writes != 2 || w.position == "0" {
				t.Errorf("%d writes in 150 s, and the position is %s; want 2 writes that advance the position", w.writes, w.position)
			}
		})
	})
}

func TestReconnectsAfterSilence(t *testing.T) {
	withFixture(t, func(w *fixture) {
		w.start()
		w.locked(func() { w.frozen = true })
		w.publish("a")
		w.locked(func() { w.frozen = false })
		w.wantApplied("resync")
		time.Sleep(silenceTimeout)
		w.wantApplied("resync", "a")
	})
}

func TestRejectedRequestIsLoggedAndRetriedSlowly(t *testing.T) {
	withFixture(t, func(w *fixture) {
		w.status = http.StatusForbidden
		w.start()
		w.wantWarnings(1)
		time.Sleep(2 * rejectedDelay)
		w.locked(func() {
			if w.requests != 3 {
				t.Errorf("%d requests, want 3", w.requests)
			}
			w.status = 0
		})
		time.Sleep(rejectedDelay)
		w.wantApplied("resync")
	})
}
