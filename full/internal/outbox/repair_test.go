package outbox

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/webhook/webhooktest"

	"github.com/google/go-cmp/cmp"
)

// rejectOnly returns a handler that accepts every event except the given one.
func rejectOnly(rejectedID string) func(http.ResponseWriter, *http.Request, string) {
	return func(w http.ResponseWriter, _ *http.Request, id string) {
		if id == rejectedID {
			w.WriteHeader(http.StatusUnprocessableEntity)
		}
	}
}

// The test skips an event that the endpoint rejects. It does so once while the event is still being
// retried, and once after the endpoint was disabled. All other events must arrive once and in
// order, and the skipped event must not be sent again.
func TestSkipUnblocksLaterEvents(t *testing.T) {
	for _, beforeSkip := range []time.Duration{time.Minute, 5 * 24 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			source, r := newFakeOutbox(), newReceiver(rejectOnly("e00007"))
			h := open(t, configFor(exclusive{enginetest.NewMemory()}, source, r))
			e := create(t, h, "k", "http://a.example/")
			want := source.add(50, "t")
			advance(beforeSkip)
			requestsBefore := len(r.requests())
			if got := h.List()[0]; got.FailingEventID != want[7] || got.LastEventID != want[6] {
				t.Fatalf("List() after %v = %+v, want event 6 delivered and event 7 failing", beforeSkip, got)
			}
			wantStuck(t, h, "1")
			// The second call has the same idempotency key, and must change nothing.
			for range 2 {
				wantErr(t, "Skip", h.Skip(t.Context(), "bob", "s", e.ID, want[7]), nil)
			}
			advance(time.Minute)
			wantStuck(t, h, "0")
			arrivals := r.requests()
			if diff := cmp.Diff(append(want[:7:7], want[8:]...), acceptedIDs(arrivals)); diff != "" {
				t.Errorf("accepted (-want +got):\n%s", diff)
			}
			if n := len(arrivals) - requestsBefore; n != 42 { // the events 8 to 49
				t.Errorf("%d requests after Skip, want 42", n)
			}
			if got := h.List()[0]; got.Status != StatusEnabled || got.FailingEventID != "" ||
				got.LastEventID != want[49] {
				t.Errorf("List() after Skip = %+v, want enabled with all events delivered", got)
			}
		})
	}
}

// Any process can make a manual attempt with Resend or Test, even if it does not hold the lease.
// The request is signed and is sent immediately, even to a disabled endpoint.
func TestResendAndTestLeaveDeliveryStateUnchanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, engine := newFakeOutbox(), enginetest.NewMemory()
		r := newReceiver(alwaysRespond(http.StatusGone))
		leader, other := open(t, configFor(engine, source, r)), open(t, configFor(engine, source, r))
		e := create(t, leader, "k", "http://a.example/", "a.*")
		ids := append(source.add(1, "a.x"), source.add(1, "b.x")...)
		advance(5 * time.Second)
		before := other.List()
		if before[0].DisabledReason != "responded with status 410 Gone" {
			t.Fatalf("List() = %+v, want disabled by status 410", before)
		}
		r.respond = func(w http.ResponseWriter, _ *http.Request, _ string) { time.Sleep(70 * time.Millisecond) }
		resent, err := other.Resend(t.Context(), e.ID, ids[1])
		if err != nil || resent.EventID != ids[1] || resent.Status != 200 || resent.DurationMS != 70 ||
			resent.Error != "" {
			t.Errorf("Resend = %+v, %v; want status 200 after 70 ms", resent, err)
		}
		r.respond = alwaysRespond(500)
		tested, err := other.Test(t.Context(), e.ID)
		if err != nil || !strings.HasPrefix(tested.EventID, "test-") || tested.Status != 500 ||
			tested.Error != "responded with status 500" {
			t.Errorf("Test = %+v, %v; want a test event with status 500", tested, err)
		}
		arrivals := r.requests()
		last := arrivals[len(arrivals)-1]
		err = webhooktest.Verify(e.Secret, last.Header, []byte(last.Body))
		if err != nil || !strings.Contains(last.Body, `"type":"dongne.webhook.test"`) {
			t.Errorf("test event %s: Verify = %v; want a valid signature and the test type", last.Body, err)
		}
		advance(5 * time.Second)
		if diff := cmp.Diff(before, leader.List()); diff != "" || len(arrivals) != 3 {
			t.Errorf("%d requests, want 3; List (-before +after):\n%s", len(arrivals), diff)
		}
		for _, h := range []*Hooks{leader, other} {
			attempts, err := h.Attempts(e.ID)
			if err != nil || len(attempts) != 3 || attempts[0] != tested || attempts[1] != resent ||
				attempts[2].EventID != ids[0] || attempts[2].Status != 410 {
				t.Errorf("Attempts = %+v, %v; want the test, the resend and the 410, in that order",
					attempts, err)
			}
		}
	})
}

func TestUnknownEndpointOrEventIsRejected(t *testing.T) {
	source := newFakeOutbox()
	h := open(t, Config{Engine: openFile(t, t.TempDir()), Source: source})
	e := create(t, h, "k", "https://a.example/")
	_, err := h.Resend(t.Context(), "wh_", source.add(1, "t")[0])
	wantErr(t, "Resend to an unknown endpoint", err, ErrUnknown)
	_, err = h.Resend(t.Context(), e.ID, "nothing")
	wantErr(t, "Resend of an unknown event", err, ErrNoEvent)
	_, err = h.Test(t.Context(), "wh_")
	wantErr(t, "Test of an unknown endpoint", err, ErrUnknown)
	_, err = h.Attempts("wh_")
	wantErr(t, "Attempts of an unknown endpoint", err, ErrUnknown)
}

func TestAttemptsSurviveRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, r, engine := newFakeOutbox(), newReceiver(rejectOnly("e00120")), exclusive{enginetest.NewMemory()}
		config := configFor(engine, source, r)
		h := open(t, config)
		e := create(t, h, "k", "http://a.example/")
		ids := source.add(130, "t")
		advance(time.Second)
		want, err := h.Attempts(e.ID)
		if err != nil || len(want) != MaxAttempts || want[0].EventID != ids[120] ||
			want[0].Error != "responded with status 422" || want[99].EventID != ids[21] {
			t.Errorf("Attempts returned %d attempts, %v: %+v; want events 120 (status 422) down to 21",
				len(want), err, want)
		}
		wantErr(t, "Close", h.Close(), nil)
		got, err := open(t, config).Attempts(e.ID)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("Attempts after a restart: %v (-want +got):\n%s", err, diff)
		}
	})
}

// A failure is saved without waiting for flushInterval, so Skip works as soon as List shows the
// failure.
func TestFailingEventCanBeSkippedImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, r := newFakeOutbox(), newReceiver(rejectOnly("e00002"))
		h := open(t, configFor(enginetest.NewMemory(), source, r))
		e := create(t, h, "k", "http://a.example/")
		source.add(1, "t")
		advance(100 * time.Millisecond) // progress is normally saved once a second
		source.add(4, "t")
		synctest.Wait()
		wantErr(t, "Skip", h.Skip(t.Context(), "ann", "s", e.ID, h.List()[0].FailingEventID), nil)
	})
}

func wantStuck(t *testing.T, h *Hooks, count string) {
	t.Helper()
	var metrics strings.Builder
	h.Metrics(&metrics)
	if want := "webhook_endpoints_stuck " + count; !strings.Contains(metrics.String(), want) {
		t.Errorf("Metrics() lacks %q:\n%s", want, &metrics)
	}
}
