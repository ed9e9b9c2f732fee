package store

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/testutil/testcheck"
)

// memoryBackend is a shared store with one log, which supports only Create, Get and Close.
type memoryBackend struct {
	sharedBackend
	*enginetest.Memory
}

func (m memoryBackend) engineAt(string) (sharedEngine, error) { return m, nil }
func (m memoryBackend) Close() error                          { return nil }
func (m memoryBackend) Linearizable() bool                    { return true }

// storeWith returns a store whose log has a slot for each word.
func storeWith(t *testing.T, dir, words string) (*Store, memoryBackend) {
	log := memoryBackend{Memory: enginetest.NewMemory()}
	for i, data := range strings.Fields(words) {
		enginetest.MustCreate(t, log, uint64(i+1), []byte(data))
	}
	return &Store{dir: dir, remote: log, logger: slog.New(slog.DiscardHandler)}, log
}

// wantCheckLosses runs checkLosses on the records in dir, with a store whose log has a slot for
// each word. want is the expected error, or nil if no write was lost.
func wantCheckLosses(t *testing.T, dir, words string, want error) {
	t.Helper()
	s, _ := storeWith(t, dir, words)
	if err := s.checkLosses(t.Context()); !errors.Is(err, want) {
		t.Errorf("checkLosses() on the slots %q = %v, want %v", words, err, want)
	}
}

// A recorder saves the newest slot that it has read or written. It does so after a delay, when it
// is closed, and as soon as the engine reports a loss.
func TestNewestSlotIsRecorded(t *testing.T) {
	ctx := context.Background()
	uses := map[string]func(r *recorder, slot uint64){
		"read":  func(r *recorder, slot uint64) { r.Get(ctx, slot) },
		"write": func(r *recorder, slot uint64) { r.Create(ctx, slot, []byte("b")) },
	}
	for name, use := range uses {
		for _, event := range []string{"delay", "close", "loss"} {
			t.Run(name+" and "+event, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					dir := t.TempDir()
					s, log := storeWith(t, dir, "a b")
					r := s.newRecorder("log", log)
					use(r, 2)
					r.Get(ctx, 1) // an older slot does not replace the newest
					// The record is not saved yet, because requests do not wait for the disk.
					wantCheckLosses(t, dir, "a", nil)
					switch event {
					case "delay":
						synctest.Sleep(recordDelay)
					case "close":
						testcheck.NoError(t, r.Close())
					case "loss":
						log.OnGet = func(uint64) error { return sharedlog.ErrAhead }
						log.OnCreate = log.OnGet
						use(r, 3)
					}
					// The record now has slot 2 with the content "b". A log that has grown is
					// accepted, but a log that lacks this slot or has other content there is not.
					wantCheckLosses(t, dir, "a b c", nil)
					wantCheckLosses(t, dir, "a", sharedlog.ErrAhead)
					wantCheckLosses(t, dir, "a x y", sharedlog.ErrAhead)
					if !disk.IsCache(s.recordPath("")) {
						t.Error("a backup would include the record")
					}
				})
			})
		}
	}
}

func TestRecorderTiming(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, log := storeWith(t, t.TempDir(), "")
		r := s.newRecorder("log", log)
		const slots, slotsPerDelay = 25, 10
		for slot := uint64(1); slot <= slots; slot++ {
			enginetest.MustCreate(t, r, slot, []byte{byte(slot)})
			synctest.Sleep(recordDelay / slotsPerDelay)
			want := slot - slot%slotsPerDelay
			if record, _ := s.readRecord("log"); record.Slot != want {
				t.Errorf("after slot %d, the record has slot %d, want %d", slot, record.Slot, want)
			}
		}
		synctest.Sleep(recordDelay)
		r.Get(t.Context(), slots+1) // polling for a missing slot must not start the timer
		if record, _ := s.readRecord("log"); record.Slot != slots || r.timer != nil {
			t.Errorf("when idle, the record has slot %d and the timer is %v, want %d and nil",
				record.Slot, r.timer, slots)
		}
		testcheck.NoError(t, log.Trim(t.Context(), slots+1))
		testcheck.NoError(t, s.checkLosses(t.Context()))
	})
}

func TestRecordersShareDirectory(t *testing.T) {
	dir := t.TempDir()
	open := func(words string) *recorder {
		s, log := storeWith(t, dir, words)
		return s.newRecorder("log", log)
	}
	// Four processes share the directory. Each of them sees the slots that its argument lists.
	ahead, lagging, current, forked := open("a b"), open("a b"), open("a b c"), open("a x y z")
	readAndFlush := func(r *recorder, slot uint64) {
		r.Get(t.Context(), slot)
		r.flush()
	}
	readAndFlush(ahead, 2)
	readAndFlush(lagging, 1)
	wantCheckLosses(t, dir, "a", sharedlog.ErrAhead)
	readAndFlush(current, 3)
	wantCheckLosses(t, dir, "a b", sharedlog.ErrAhead)
	readAndFlush(forked, 4) // this process sees other slots, and must not replace the record
	wantCheckLosses(t, dir, "a x y z", sharedlog.ErrAhead)
}

func TestRecordCannotBeSaved(t *testing.T) {
	s, log := storeWith(t, t.TempDir(), "")
	var logged bytes.Buffer
	s.logger = slog.New(slog.NewTextHandler(&logged, nil))
	// A file where the directory belongs makes every save fail.
	testcheck.NoError(t, os.WriteFile(s.recordPath(""), nil, 0o600))
	r := s.newRecorder("log", log)
	for slot := uint64(1); slot <= 3; slot++ {
		enginetest.MustCreate(t, r, slot, []byte("a"))
		r.flush()
	}
	if count := strings.Count(logged.String(), "cannot record"); count != 1 {
		t.Errorf("logged %q, want one warning", &logged)
	}
	testcheck.NoError(t, os.Remove(s.recordPath("")))
	testcheck.NoError(t, r.Close())
	wantCheckLosses(t, s.dir, "a a", sharedlog.ErrAhead)

	testcheck.NoError(t, os.WriteFile(s.recordPath("log"), []byte("garbage"), 0o600))
	wantCheckLosses(t, s.dir, "a a a", sharedlog.ErrDamaged)
}
