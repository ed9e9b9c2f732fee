package notify

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

// wantTexts checks the texts of the notifications that were sent since the last call. The expected
// texts of the pushes come first, and those of the webhook events follow. The when argument
// describes the moment for the failure message.
func (c *cluster) wantTexts(when string, want ...string) {
	c.t.Helper()
	pushes, hooks := c.network.takeRequests()
	var got []string
	for _, p := range pushes {
		var content payload
		testcheck.NoError(c.t, json.Unmarshal([]byte(p.Text), &content))
		got = append(got, content.Text)
	}
	for _, body := range hooks {
		var e struct{ Data unseenData }
		testcheck.NoError(c.t, json.Unmarshal([]byte(body), &e))
		got = append(got, e.Data.Text)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		c.t.Errorf("notifications %s (-want +got):\n%s", when, diff)
	}
}

// unavailable is the response of a push service that fails temporarily.
func unavailable(_ string, w http.ResponseWriter) { w.WriteHeader(http.StatusServiceUnavailable) }

func TestEveryPushAttemptReadsTheMessage(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.network.respondToPush = unavailable
		c.subscribe(c.open("n1"), "junho", 1)
		id := c.chat.post("junho")
		advance(DefaultDelay - time.Second)
		c.chat.edit(id, "first edit")
		advance(2 * time.Second)
		c.wantTexts("at the first attempt", "first edit")
		c.chat.edit(id, "second edit")
		advance(pushRetryDelays[0])
		c.wantTexts("at the second attempt", "second edit")
		c.chat.edit(id, "") // deletes the message
		advance(time.Hour)
		c.wantTexts("after the deletion")
	})
}

func TestEveryWebhookAttemptReadsTheMessage(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		n := c.open("n1")
		hook, _, err := n.Webhooks().Create(t.Context(), "admin", "k", "http://ops.example/", nil)
		testcheck.NoError(t, err)
		requests := 0
		c.network.respondToHook = func(w http.ResponseWriter) {
			requests++
			switch requests {
			case 1: // the attempt for the first message
				c.chat.edit("m0001", "") // deletes the message
				w.WriteHeader(http.StatusServiceUnavailable)
			case 2: // the attempt for the second message, while the third is already due
				c.chat.edit("m0003", "edited")
			}
		}
		c.chat.setLagging(true)
		for range 3 {
			c.chat.post("junho")
		}
		advance(time.Minute)
		c.wantTexts("while the messages cannot be read")
		c.chat.setLagging(false)
		advance(time.Hour)
		c.wantTexts("afterwards", "text 1", "text 2", "edited")
		if _, err := n.Webhooks().Resend(t.Context(), hook.ID, "m0001"); err == nil {
			t.Error("Resend of a deleted message's event succeeded, want an error")
		}
	})
}

// A logout removes the subscription of that session's browser and no other, even if it happened
// while chat was down.
func TestLogoutRemovesSubscription(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		n := c.open("n1")
		id := c.subscribeInSession(n, "junho", "laptop", 1)
		c.subscribeInSession(n, "junho", "phone", 2)
		testcheck.NoError(t, n.Close())
		c.auth.ended.Store("laptop", true)
		n = c.open("n1")
		c.chat.post("junho")
		advance(time.Minute)
		if pushes, _ := c.network.takeRequests(); len(pushes) != 1 || pushes[0].Path != "/browser/2" {
			t.Errorf("pushes %+v, want one for the phone", pushes)
		}
		if err := n.Unsubscribe(t.Context(), "junho", id); !errors.Is(err, ErrUnknown) {
			t.Errorf("Unsubscribe after the logout = %v, want %v", err, ErrUnknown)
		}
		c.subscribeInSession(n, "junho", "laptop again", 1)
		c.chat.post("junho")
		advance(time.Minute)
		c.wantTexts("after a new login", "text 2", "text 2")
	})
}

func TestRetryStopsWithTheSubscription(t *testing.T) {
	for name, change := range map[string]func(*cluster, *Notifier){
		"logout":       func(c *cluster, _ *Notifier) { c.auth.ended.Store("s_junho", true) },
		"another user": func(c *cluster, n *Notifier) { c.subscribe(n, "sora", 1) },
	} {
		simulate(t, func(t *testing.T, c *cluster) {
			c.network.respondToPush = unavailable
			n := c.open("n1")
			c.subscribe(n, "junho", 1)
			c.chat.post("junho")
			advance(DefaultDelay + time.Second)
			c.wantTexts("before "+name, "text 1")
			change(c, n)
			advance(time.Hour)
			c.wantTexts("after " + name)
		})
	}
}

// If a new session registers a browser while the old session is being checked, the end of the old
// session does not remove the subscription.
func TestLoginDuringSessionCheck(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		n := c.open("n1")
		c.subscribeInSession(n, "junho", "old", 1)
		c.auth.ended.Store("old", true)
		c.auth.beforeResponse = func() { c.subscribeInSession(n, "junho", "new", 1) }
		c.chat.post("junho")
		advance(time.Minute)
		c.chat.post("junho")
		advance(time.Minute)
		c.wantTexts("in the new session", "text 2")
	})
}

func TestPushWhenSessionCheckFails(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.subscribe(c.open("n1"), "junho", 1)
		c.auth.status.Store(http.StatusServiceUnavailable)
		c.chat.post("junho")
		advance(2 * time.Minute)
		c.wantTexts("while auth is down")
		c.auth.status.Store(http.StatusOK)
		advance(time.Hour)
		c.wantTexts("when auth is back", "text 1")
		c.auth.status.Store(http.StatusNotFound)
		c.chat.post("junho")
		advance(time.Minute)
		c.wantTexts("with an auth that lacks the route", "New message")
	})
}

// The test data was written by release 0.2.0. In it, junho has subscribed browser 1 and received
// one push. That version stored no session with a subscription, so pushes to the browser contain
// nothing private until it is registered again.
func TestOldSubscriptionGetsNoPrivateData(t *testing.T) {
	const key = "BIjNhcmfvsEL8epXGe4p1GQ8qrEEYFctzDHMu4XicCCzeMiZiX85j8HB98VAYaodwjok9gPSQLpsEC8NJ30iEz4"
	dir := servetest.Stored(t, "testdata/69627d4.tar.gz")
	simulate(t, func(t *testing.T, c *cluster) {
		n := c.openFiles(dir)
		browsers, events := n.browsers("junho"), n.progress().Events
		if n.Key() != key || len(browsers) != 1 || len(events) != 1 {
			t.Fatalf("stored data has key %s, browsers %+v, events %+v; "+
				"want the known key, one browser and one event", n.Key(), browsers, events)
		}
		advance(time.Minute)

		at := time.Now().UTC().Format(time.RFC3339)
		c.chat.post("junho")
		advance(time.Minute)
		want := `{"room":"","message":"","from":"","text":"New message","at":"` + at + `"}`
		pushes, _ := c.network.takeRequests()
		if len(pushes) != 1 || pushes[0].Text != want {
			t.Errorf("pushes %+v, want %s", pushes, want)
		}

		if _, err := n.Subscribe(t.Context(), "junho", "s1", browsers[0].Subscription); err != nil {
			t.Fatal(err)
		}
		c.chat.post("junho")
		advance(time.Minute)
		c.wantTexts("after subscribing again", "text 2")
	})
}

// A snapshot written by release 0.2.0 has subscriptions without a session, and events with a text.
// The next snapshot must not contain those texts.
func TestOldSnapshotLosesTexts(t *testing.T) {
	const browsers = `"browsers":{"junho":[{"endpoint":"https://push.example/1","keys":{"p256dh":"p","auth":"a"}}]}`
	const event = `{"id":"m1","room":"r1","from":"minji",%s"at":1,"users":["junho"]}`
	const snapshot = `{"told":1,"events":[` + event + `],"recipients":1,` + browsers + `}`
	var r registry
	testcheck.NoError(t, r.Restore(fmt.Appendf(nil, snapshot, `"text":"hello",`)))
	if diff := cmp.Diff(fmt.Sprintf(snapshot, ""), snapshotJSON(t, &r)); diff != "" {
		t.Errorf("the next snapshot (-want +got):\n%s", diff)
	}
}

// lineCounter counts the log lines that contain a text.
type lineCounter struct {
	text  string
	count atomic.Int32
}

func (l *lineCounter) Write(line []byte) (int, error) {
	if strings.Contains(string(line), l.text) {
		l.count.Add(1)
	}
	return len(line), nil
}

func TestRejectionIsExplained(t *testing.T) {
	const defaultContact = "mailto:webmaster@localhost"
	// Each case counts the log lines that contain a text, after the push service has rejected two
	// pushes. The warning about the contact is logged once, and the reason once per push.
	for _, test := range []struct {
		contact, text string
		lines         int32
	}{
		{defaultContact, "PUSH_CONTACT", 1},
		{"mailto:ops@dongne.example", "PUSH_CONTACT", 0},
		{defaultContact, "reason=BadJwtToken", 2},
	} {
		simulate(t, func(t *testing.T, c *cluster) {
			log := &lineCounter{text: test.text}
			c.contact, c.logger = test.contact, slog.New(slog.NewTextHandler(log, nil))
			c.network.respondToPush = func(_ string, w http.ResponseWriter) {
				http.Error(w, "BadJwtToken", http.StatusForbidden)
			}
			c.subscribe(c.open("n1"), "junho", 1)
			c.chat.post("junho")
			c.chat.post("junho")
			advance(time.Minute)
			if got := log.count.Load(); got != test.lines {
				t.Errorf("with contact %s, %d log lines contain %q, want %d",
					test.contact, got, test.text, test.lines)
			}
		})
	}
}
