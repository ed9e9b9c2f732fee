package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/snapshots"
	"dongne/full/internal/sharedlog/store"

	"github.com/google/go-cmp/cmp"
)

// process simulates one of several processes that share a store.
type process struct {
	*live.Log[string, int]
	journal enginetest.Journal
	store   *store.Store
	engine  store.Log
}

// clock is a fake clock that all processes share.
type clock struct{ nanoseconds atomic.Int64 }

func (c *clock) now() time.Time { return time.Unix(0, c.nanoseconds.Load()) }

func newClock() *clock {
	var c clock
	c.nanoseconds.Store(time.Date(2026, 12, 22, 0, 0, 0, 0, time.UTC).UnixNano())
	return &c
}

func startProcess(t *testing.T, s *store.Store, name string, c *clock, options ...store.Option) *process {
	t.Helper()
	p := &process{store: s}
	var err error
	p.engine, _, err = s.Log(t.Context(), name, options...)
	must(t, err)
	p.Log, err = live.Start(t.Context(), p.engine, &p.journal, live.Options{Now: c.now})
	must(t, err)
	t.Cleanup(func() { must(t, p.Close()) })
	return p
}

// write appends n items and saves a snapshot.
func (p *process) write(t *testing.T, n int) {
	t.Helper()
	for range n {
		_, err := p.Propose(t.Context(), fmt.Sprint("item ", len(p.journal.Items())))
		must(t, err)
	}
	_, err := p.Snapshot(t.Context())
	must(t, err)
}

// eachSharedStore runs a test with each kind of shared store. newStore opens that store as a new
// process with an empty data directory.
func eachSharedStore(t *testing.T, test func(t *testing.T, newStore func() *store.Store)) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		where := newCluster()("")
		test(t, func() *store.Store { return open(t, where, t.TempDir()) })
	})
}

// A new process and a lagging one both continue from another process's snapshot. If the log was
// opened with Trim, the slots that two shared snapshots cover are deleted. Any other log retains
// all slots.
func TestProcessesStartFromSharedSnapshot(t *testing.T) {
	eachSharedStore(t, func(t *testing.T, newStore func() *store.Store) {
		for name, options := range map[string][]store.Option{"kept": nil, "trimmed": {store.Trim}} {
			now := newClock()
			logged := &bytes.Buffer{}
			logger := slog.New(slog.NewTextHandler(logged, nil))
			a := startProcess(t, newStore(), name, now, options...)
			lagging := startProcess(t, newStore(), name, now, options...)
			for round := range 4 {
				a.write(t, 5)
				a.store.ShareSnapshots(t.Context(), logger)
				if round != 1 { // without this pause, the next snapshot is too early to be shared
					now.nanoseconds.Add(int64(10 * time.Minute))
				}
			}
			trimmed := options != nil
			sharedCount := strings.Count(logged.String(), "snapshot shared")
			loggedTrim := strings.Contains(logged.String(), "trimmed_below=5")
			if sharedCount != 3 || loggedTrim != trimmed {
				t.Errorf("with trimmed = %v, want 3 shared snapshots and a trim only if set; "+
					"the log has:\n%s", trimmed, logged)
			}
			if _, err := enginetest.Get(t, a.engine, 1); errors.Is(err, sharedlog.ErrTrimmed) != trimmed {
				t.Errorf("with trimmed = %v, Get(1) = %v; want ErrTrimmed only if set", trimmed, err)
			}
			// Run the maintenance of the engine under test, after which the subtest is named.
			for _, e := range engines {
				if e.name == path.Base(t.Name()) && e.maintain != nil {
					e.maintain(t, a.store)
				}
			}
			b := startProcess(t, newStore(), name, now)
			processes := map[string]*process{"new": b, "lagging": lagging}
			for label, p := range processes {
				must(t, p.Fresh(t.Context()))
				if d := cmp.Diff(a.journal.Items(), p.journal.Items()); d != "" {
					t.Errorf("%s process (-want +got)\n%s", label, d)
				}
			}
			if bytes := b.Stats().Bytes; bytes > a.Stats().Bytes/2 {
				t.Errorf("a new process read %d of %d bytes of slots, want at most half", bytes, a.Stats().Bytes)
			}
		}
	})
}

// After a snapshot is rejected, a trimmed log starts from the previous one.
func TestRejectSnapshot(t *testing.T) {
	eachSharedStore(t, func(t *testing.T, newStore func() *store.Store) {
		now := newClock()
		writer := startProcess(t, newStore(), "log", now, store.Trim)
		for range 2 {
			writer.write(t, 5)
			writer.store.ShareSnapshots(t.Context(), slog.New(slog.DiscardHandler))
			now.nanoseconds.Add(int64(10 * time.Minute))
		}
		s := newStore()
		if err := s.RejectSnapshot(t.Context(), "log"); !errors.Is(err, sharedlog.ErrAbsent) {
			t.Errorf("RejectSnapshot() without a snapshot = %v, want ErrAbsent", err)
		}
		// The first start uses the newest snapshot, and has no slots to replay. The second start
		// must use the previous snapshot and replay the slots after it.
		for _, wantReplay := range []bool{false, true} {
			p := startProcess(t, s, "log", now)
			if d := cmp.Diff(writer.journal.Items(), p.journal.Items()); d != "" {
				t.Errorf("items (-want +got)\n%s", d)
			}
			if replayed := p.Stats().Bytes > 0; replayed != wantReplay {
				t.Errorf("replayed slots: %v, want %v", replayed, wantReplay)
			}
			must(t, p.Close())
			must(t, s.RejectSnapshot(t.Context(), "log"))
		}
	})
}

// Whether a snapshot is due depends on the slots and the time since the last one, and on the size
// of the state.
func TestSnapshotIsDue(t *testing.T) {
	headAt := func(slot uint64, minutes int) *sharedlog.Head {
		return &sharedlog.Head{
			Snapshot: sharedlog.Snapshot{
				Position: sharedlog.Position{Slot: slot, Time: int64(minutes) * int64(time.Minute)},
			},
		}
	}
	for _, c := range []struct {
		slots   uint64
		minutes int
		bytes   int64
		want    bool
	}{
		{slots: 20_000, minutes: 10, want: true},
		{slots: 19_999, minutes: 10, want: false},
		{slots: 20_000, minutes: 9, want: false},
		{slots: 0, minutes: 10, want: false},
		{slots: 100_000, minutes: 60, bytes: 100_000 * 256, want: true},
		{slots: 99_999, minutes: 60, bytes: 100_000 * 256, want: false},
	} {
		local := headAt(5+c.slots, 5+c.minutes)
		got := store.Due(local, &snapshots.Stored{Head: headAt(5, 5), StateBytes: c.bytes})
		if got != c.want {
			t.Errorf("Due() after %d slots and %d minutes with %d bytes = %v, want %v",
				c.slots, c.minutes, c.bytes, got, c.want)
		}
	}
}

// readBackup returns the slots and the snapshot of a source's only log.
func readBackup(t *testing.T, source *store.Source) (slots []byte, snapshot *sharedlog.Snapshot) {
	t.Helper()
	log := source.Logs[0]
	must(t, log.Read(t.Context(), func(_ uint64, data []byte) error {
		slots = append(slots, data...)
		return nil
	}))
	var encoded bytes.Buffer
	must(t, log.Snapshot.Copy(t.Context(), &encoded))
	snapshot, err := sharedlog.DecodeSnapshot(encoded.Bytes())
	must(t, err)
	return slots, snapshot
}

func openBackup(t *testing.T, s *store.Store) *store.Source {
	t.Helper()
	sources, err := store.OpenShared(t.Context(), []*store.Store{s})
	must(t, err)
	return sources[0]
}

func TestNothingIsReplayedAfterClose(t *testing.T) {
	eachSharedStore(t, func(t *testing.T, newStore func() *store.Store) {
		now := newClock()
		policy := live.Snapshots{Trim: true, Due: func(_ uint64, closing bool) bool { return closing }}
		first := newStore()
		// The second process has no local snapshot, and the third has an outdated one.
		for i, s := range []*store.Store{first, newStore(), first, newStore()} {
			p := startProcess(t, s, "log", now, store.Trim)
			if items, read := len(p.journal.Items()), p.Stats().Bytes; items != i || read > 0 {
				t.Errorf("%d items after a replay of %d bytes, want %d without one", items, read, i)
			}
			p.KeepSnapshots(policy)
			_, err := p.Propose(t.Context(), "item")
			must(t, err)
			must(t, p.Close())
		}
		if _, snapshot := readBackup(t, openBackup(t, newStore())); snapshot.Slot != 4 {
			t.Errorf("the backup has the snapshot of slot %d, want 4", snapshot.Slot)
		}

		// If the newer snapshots are damaged, the local one is still good enough.
		objects := first.ObjectsAt(first.Path("log/snapshots"))
		must(t, objects.Delete(t.Context(), "state/", "state/:"))
		if items := startProcess(t, first, "log", now, store.Trim).journal.Items(); len(items) != 4 {
			t.Errorf("items %q, want 4", items)
		}
	})
}

func TestBackupSurvivesTrimming(t *testing.T) {
	eachSharedStore(t, func(t *testing.T, newStore func() *store.Store) {
		now := newClock()
		p := startProcess(t, newStore(), "log", now, store.Trim)
		writeAndShare := func() {
			now.nanoseconds.Add(int64(10 * time.Minute))
			p.write(t, 2)
			p.store.ShareSnapshots(t.Context(), discard)
		}
		writeAndShare()
		backup := openBackup(t, newStore())
		writeAndShare()
		writeAndShare()
		slots, snapshot := readBackup(t, backup)
		if !bytes.Contains(slots, []byte("item 0")) || snapshot.Slot != 2 {
			t.Errorf("slots %q and the snapshot of slot %d, want the first two", slots, snapshot.Slot)
		}
	})
}
