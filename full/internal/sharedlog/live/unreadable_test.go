package live_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
)

// oldList is a list that cannot decode the item "new".
type oldList struct{ list }

func (m *oldList) Apply(b *sharedlog.Batch) []int {
	for _, c := range b.Commands {
		if string(c.Data) == "new" {
			b.Unreadable = errors.New("unknown item")
			return nil
		}
	}
	return m.list.Apply(b)
}

func TestUnreadableSlotEndsTheService(t *testing.T) {
	const want = `log "items": cannot read slot 2: unknown item; if a newer version wrote it`
	engine := newFakeEngine()
	newer := open(t, engine, &list{}, live.Options{})
	options := live.Options{Name: "items"}

	err := serve.Abortable(t.Context(), func(ctx context.Context) error {
		older, err := live.Open(ctx, engine, &oldList{}, options)
		if err != nil {
			return err
		}
		for _, item := range []string{"old", "new", "later"} {
			if _, err := newer.Propose(ctx, item); err != nil {
				t.Fatal(err)
			}
		}
		older.Poll()
		<-ctx.Done()

		_, err = older.Propose(t.Context(), "rejected")
		wantError(t, "Propose", err, sharedlog.NotApplied, sharedlog.ErrStopped)
		if _, err := older.Snapshot(t.Context()); err == nil {
			t.Error("the stopped log took a snapshot")
		}
		if got := older.Stats().Slots; got != 1 {
			t.Errorf("the log is at slot %d, want 1", got)
		}
		older.Close() // the service fails even if it ignores this error
		return nil
	})
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Abortable() of the running service = %v, want %s", err, want)
	}

	_, err = live.Open(t.Context(), engine, &oldList{}, options)
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Open() = %v, want %s", err, want)
	}
}

func TestNewerBatchFormatIsUnreadable(t *testing.T) {
	engine := newFakeEngine()
	engine.slots[1] = []byte("dSL3") // the magic number of a future batch format
	_, err := live.Open(t.Context(), engine, &list{}, live.Options{})
	if !sharedlog.IsUnreadable(err) {
		t.Errorf("Open() = %v, want an UnreadableError", err)
	}
}
