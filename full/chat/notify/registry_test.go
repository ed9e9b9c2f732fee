package notify

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"dongne/full/chat/webpush"
	"dongne/full/internal/outbox"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func snapshotJSON(t interface{ Fatalf(string, ...any) }, r *registry) string {
	state, ok := r.Snapshot()
	if !ok {
		t.Fatalf("Snapshot() failed")
	}
	return string(state)
}

// Restoring a snapshot from any slot and applying the remaining slots gives the same state as a
// full replay.
func TestSnapshotAndTailEqualReplay(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := &registry{}
		var log []*sharedlog.Batch
		states := []string{snapshotJSON(t, r)}
		for range rapid.IntRange(1, 40).Draw(t, "commands") {
			s := webpush.Subscription{
				Endpoint: "https://push.example/" + rapid.StringMatching("[a-m]").Draw(t, "browser"),
			}
			s.Keys.Auth = rapid.SampledFrom([]string{"x", "y"}).Draw(t, "auth")
			kinds := []string{"begin", "subscribe", "subscribe", "unsubscribe", "gone", "logout", "tell"}
			c := command{
				Kind:         rapid.SampledFrom(kinds).Draw(t, "kind"),
				User:         rapid.SampledFrom([]string{"junho", "sora"}).Draw(t, "user"),
				Session:      rapid.SampledFrom([]string{"", "s1", "s2"}).Draw(t, "session"),
				ID:           subscriptionID(s),
				Subscription: &s,
				Key:          []byte{1},
				From:         r.Position,
				To:           fmt.Sprint(len(log)),
				Events:       []event{{ID: fmt.Sprint(len(log)), Users: []string{"junho"}}},
			}
			if p := r.Prepare(sharedlog.Position{}, []command{c})[0]; !p.Done {
				b := &sharedlog.Batch{Commands: []sharedlog.Command{{Data: p.Commands[0]}}}
				r.Apply(b)
				log, states = append(log, b), append(states, snapshotJSON(t, r))
			}
		}
		for slot, state := range states {
			restored := &registry{}
			if err := restored.Restore([]byte(state)); err != nil {
				t.Fatal(err)
			}
			for _, b := range log[slot:] {
				restored.Apply(b)
			}
			diff := cmp.Diff(snapshotJSON(t, r), snapshotJSON(t, restored))
			usersDiffer := len(r.users) > 0 && !cmp.Equal(r.users, restored.users)
			if diff != "" || usersDiffer {
				t.Fatalf("snapshot after %d of %d slots, and the rest (-replay +snapshot):\n%s",
					slot, len(log), diff)
			}
		}
	})
}

// Only the first decision from a position takes effect. The latest events are retained for
// webhooks, and a webhook whose cursor is older gets ErrGone.
func TestFirstDecisionWinsAndOldEventsExpire(t *testing.T) {
	chat := newFakeChat()
	n := &Notifier{config: Config{Chat: chat}}
	var err error
	n.log, err = live.Start(t.Context(), enginetest.NewMemory(), &n.registry, live.Options{})
	testcheck.NoError(t, err)
	defer n.log.Close()
	source := webhookSource{n}
	decide := func(from, to string, events ...event) error {
		return n.propose(t.Context(), command{Kind: "tell", By: "n1", From: from, To: to, Events: events})
	}
	testcheck.NoError(t, n.propose(t.Context(), command{Kind: "begin", Key: []byte{1}, To: "0"}))
	testcheck.NoError(t, n.propose(t.Context(), command{Kind: "begin", Key: []byte{2}, To: "9"}))
	if p := n.progress(); p.Key[0] != 1 || p.Position != "0" {
		t.Errorf("after a second begin command: %+v, want the first command's key and position", p)
	}
	if err := errors.Join(decide("0", "1", event{ID: "m1"}), decide("1", "2")); err != nil {
		t.Error(err)
	}
	if err := decide("1", "3", event{ID: "m1"}); !errors.Is(err, errAlreadyHandled) {
		t.Errorf("a second decision from the same position = %v, want %v", err, errAlreadyHandled)
	}
	// Add the events m2 to m7. Only four events of this size fit into maxRecipients, so m1 to m3
	// are dropped.
	manyUsers := make([]string, maxRecipients/4)
	chat.edit("m1", "text")
	for i := range 6 {
		id := fmt.Sprint("m", i+2)
		chat.edit(id, "text")
		err := decide(fmt.Sprint(i+2), fmt.Sprint(i+3), event{ID: id, Users: manyUsers})
		if err != nil {
			t.Error(err)
		}
	}
	if p := n.progress(); len(p.Events) != 4 || p.Recipients != maxRecipients || source.End() != "7" {
		t.Errorf("retained %d events with %d users, End() = %s; want 4 events, maxRecipients users and 7",
			len(p.Events), p.Recipients, source.End())
	}
	if _, _, err := source.Events("2", 10); !errors.Is(err, outbox.ErrGone) {
		t.Errorf("Events(2) for a dropped event = %v, want ErrGone", err)
	}
	events, next, err := source.Events("3", 3)
	if err != nil || len(events) != 1 || events[0].ID != "m4" || next != "4" {
		t.Errorf("Events(3) = %d events, %s, %v; want only m4 and the cursor 4", len(events), next, err)
	}
	if _, err := source.Find("m1"); !errors.Is(err, outbox.ErrNoEvent) {
		t.Errorf("Find(m1) for a dropped event = %v, want ErrNoEvent", err)
	}
	if e, err := source.Find("m7"); err != nil || e.Type != UnseenType {
		t.Errorf("Find(m7) = %+v, %v; want an event of UnseenType", e, err)
	}
}

// trimmable is an in-memory engine that behaves like a log in files: it has a single writer and can
// be trimmed. Unlike files, it needs no fsync.
type trimmable struct{ *enginetest.Memory }

func (trimmable) Exclusive() bool          { return true }
func (e trimmable) Trim(slot uint64) error { return e.Memory.Trim(context.Background(), slot) }

// After thousands of slots the log is trimmed, and reopens to the same state from its snapshot.
func TestLogIsTrimmed(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		config := c.config("n1")
		config.Log = trimmable{c.log}
		n, err := Open(t.Context(), config)
		testcheck.NoError(t, err)
		for session := range snapshotSlots {
			c.subscribeInSession(n, "junho", fmt.Sprint("s", session), 0)
		}
		synctest.Wait()
		testcheck.NoError(t, n.Close())
		if _, err := c.log.Get(t.Context(), 1); !errors.Is(err, sharedlog.ErrTrimmed) {
			t.Errorf("Get of the first slot: %v, want ErrTrimmed", err)
		}
		before, after := snapshotJSON(t, &n.registry), snapshotJSON(t, &c.open("n1").registry)
		if diff := cmp.Diff(before, after); diff != "" {
			t.Errorf("the registry after a restart (-want +got):\n%s", diff)
		}
	})
}
