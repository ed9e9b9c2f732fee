package outbox

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/webhook"
)

// wantRetriesForThreeDays checks that the attempts span webhook.Schedule without a long pause.
func wantRetriesForThreeDays(t *testing.T, arrivals []arrival) {
	t.Helper()
	last := len(arrivals) - 1
	span := arrivals[last].At.Sub(arrivals[0].At)
	if span < 60*time.Hour || span > 91*time.Hour {
		t.Errorf("gave up after %v, want 75h35m with a jitter of 20%%", span)
	}
	if most := int(span/webhook.RetryInterval) + len(webhook.Schedule); last > most {
		t.Errorf("%d retries, want at most %d", last, most)
	}
	for i := range last {
		if gap := arrivals[i+1].At.Sub(arrivals[i].At); gap > webhook.RetryInterval {
			t.Fatalf("the pause after attempt %d is %v, want at most 30s", i+1, gap)
		}
	}
}

// Release 0.4.0 gives up at the tenth stored failure, so extra attempts must not raise that count.
func TestDeliveryResumesWithinAMinute(t *testing.T) {
	for outage, wantStored := range map[time.Duration]int{
		10 * time.Second: 0, time.Minute: 2, 10 * time.Minute: 3, 5 * time.Hour: 5,
	} {
		synctest.Test(t, func(t *testing.T) {
			back := time.Now().Add(outage)
			r := newReceiver(func(w http.ResponseWriter, req *http.Request, _ string) {
				if time.Now().Before(back) {
					<-req.Context().Done()
					w.WriteHeader(http.StatusBadGateway)
				}
			})
			source := newFakeOutbox()
			h := open(t, configFor(enginetest.NewMemory(), source, r))
			create(t, h, "k", "http://a.example/")
			want := source.add(3, "t")
			advance(outage)
			if got := h.endpoints()[0].Progress.Failures; got != wantStored {
				t.Errorf("%d stored failures after %v, want %d", got, outage, wantStored)
			}
			advance(time.Minute)
			r.wantDelivered(t, want)
		})
	}
}

func TestExtraAttemptsRespectRetryAfterAndGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		r := newReceiver(func(w http.ResponseWriter, _ *http.Request, _ string) {
			switch elapsed := time.Since(start); {
			case elapsed < 10*time.Second:
				w.WriteHeader(http.StatusInternalServerError)
			case elapsed < time.Minute:
				w.Header().Set("Retry-After", "120")
				w.WriteHeader(http.StatusTooManyRequests)
			default:
				w.WriteHeader(http.StatusGone)
			}
		})
		source := newFakeOutbox()
		h := open(t, configFor(enginetest.NewMemory(), source, r))
		create(t, h, "k", "http://a.example/")
		source.add(1, "t")
		advance(2 * time.Minute)
		got := h.List()[0]
		if pause := got.NextAttemptAt.Sub(got.LastFailure.At); pause != 2*time.Minute {
			t.Errorf("the next attempt is %v after the last, want 2m", pause)
		}
		advance(time.Minute)
		if n, status := len(r.requests()), h.List()[0].Status; n != 4 || status != StatusDisabled {
			t.Errorf("%s after %d requests, want disabled after 4", status, n)
		}
	})
}
