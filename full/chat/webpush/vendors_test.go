package webpush_test

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"dongne/full/chat/webpush"
	"dongne/full/chat/webpush/webpushtest"
)

func TestTokenChangesOncePerHour(t *testing.T) {
	received := make(chan string, 1)
	service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		received <- r.Header.Get("Authorization")
	}))
	defer service.Close()
	c, s := newClient(t, true), webpushtest.NewBrowser(1).Subscription(service.URL)
	tokens := map[string]bool{}
	for minute := 0; minute < 180; minute += 20 {
		now := time.Date(2026, 7, 1, 12, minute, 0, 0, time.UTC)
		if o := c.Send(t.Context(), s, webpush.Message{}, now); !o.Delivered() {
			t.Fatalf("Send = %+v, want delivered", o)
		}
		tokens[<-received] = true
	}
	if len(tokens) != 3 {
		t.Errorf("%d tokens in three hours, want 3", len(tokens))
	}
}

func TestReasonIsReadFromMicrosoftsHeader(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-WNS-Error-Description", "Throttled: "+r.URL.RawQuery)
		w.WriteHeader(http.StatusNotAcceptable)
	}))
	defer service.Close()
	s := webpushtest.NewBrowser(1).Subscription(service.URL + "/w/?token=secret")
	o := newClient(t, true).Send(t.Context(), s, webpush.Message{}, time.Now())
	if want := "Throttled: [redacted]"; o.Reason != want {
		t.Errorf("Reason = %q, want %q", o.Reason, want)
	}
}
