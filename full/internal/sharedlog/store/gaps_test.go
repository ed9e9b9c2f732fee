package store_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
)

// deleteSlotObjects implements engine.deleteSlots for etcd and DynamoDB, where slots can be deleted
// as if they were objects.
func deleteSlotObjects(t *testing.T, where, path string, first, last uint64) {
	from, to := fmt.Sprintf("slot/%020d", first), fmt.Sprintf("slot/%020d~", last)
	must(t, open(t, where, "").ObjectsAt(path).Delete(t.Context(), from, to))
}

// A gapStore is a shared store for the service pay, in which a test can delete slots.
type gapStore struct {
	*store.Store
	where       string
	deleteSlots func(log string, first, last uint64)
}

func eachGapStore(t *testing.T, test func(t *testing.T, newStore func(*testing.T) gapStore)) {
	for _, e := range engines {
		if e.start == nil {
			continue
		}
		t.Run(e.name, func(t *testing.T) {
			e.run(t, func(t *testing.T, newCluster func() storeURLFunc) {
				test(t, func(t *testing.T) gapStore { return e.openGapStore(t, newCluster()("")) })
			})
		})
	}
}

func (e engine) openGapStore(t *testing.T, where string) gapStore {
	s := open(t, where, "")
	deleteSlots := func(log string, first, last uint64) {
		e.deleteSlots(t, where, s.Path(log), first, last)
	}
	return gapStore{Store: s, where: where, deleteSlots: deleteSlots}
}

// fill creates a log with count slots. The content of each slot is its own number.
func (g gapStore) fill(t *testing.T, name string, count int) {
	log, _ := openLog(t, open(t, g.where, t.TempDir()), name)
	must(t, log.Close())
	var slots [][]byte
	for i := range count {
		slots = append(slots, fmt.Append(nil, i+1))
	}
	must(t, g.Append(t.Context(), name, slots))
}

func TestGapsInSharedStores(t *testing.T) {
	for _, e := range engines {
		if e.start != nil {
			t.Run(e.name, func(t *testing.T) { enginetest.RunGaps(t, e.withDamageable) })
		}
	}
}

func (e engine) withDamageable(t *testing.T, test func(*testing.T, enginetest.Damageable)) {
	e.run(t, func(t *testing.T, newCluster func() storeURLFunc) {
		g, dir := e.openGapStore(t, newCluster()("")), t.TempDir()
		test(t, enginetest.Damageable{
			Open: func() (live.Engine, error) {
				log, _, err := open(t, g.where, dir).Log(t.Context(), "shard-0")
				return log, err
			},
			Delete: func(first, last uint64) { g.deleteSlots("shard-0", first, last) },
		})
	})
}

func TestGapsInFiles(t *testing.T) {
	const segmentSlots = 10
	enginetest.RunGaps(t, func(t *testing.T, test func(*testing.T, enginetest.Damageable)) {
		dir := t.TempDir()
		// A segment has a header of 64 bytes, and each of these small slots takes 24 bytes.
		options := filelog.Options{Lazy: true, SegmentBytes: 64 + segmentSlots*24}
		test(t, enginetest.Damageable{
			Open: func() (live.Engine, error) {
				log, _, err := filelog.Open(dir, options)
				return log, err
			},
			Delete: func(first, last uint64) {
				for slot := first; slot < last; slot += segmentSlots {
					must(t, os.Remove(filepath.Join(dir, fmt.Sprintf("%020d.log", slot))))
				}
			},
		})
	})
}

func TestGapStopsEveryCommand(t *testing.T) {
	eachGapStore(t, func(t *testing.T, newStore func(*testing.T) gapStore) {
		g := newStore(t)
		g.fill(t, "shard-0", 20)
		g.fill(t, "webhooks", 100)
		g.deleteSlots("webhooks", 1, 1)
		g.deleteSlots("webhooks", 7, 70)
		g.deleteSlots("webhooks", 99, 99)
		const want = "webhooks lacks slot 1, slots 7 to 70, slot 99. "
		dir := t.TempDir()
		wantRejected(t, g.where, dir, "pay", want)
		_, existsErr := open(t, g.where, dir).Exists(t.Context())
		_, backupErr := store.OpenShared(t.Context(), []*store.Store{open(t, g.where, dir)})
		_, moveErr := store.PlanMove(t.Context(), g.where, "file", dir, "pay", nil)
		for name, err := range map[string]error{"Exists": existsErr, "OpenShared": backupErr, "PlanMove": moveErr} {
			if !errors.Is(err, sharedlog.ErrDamaged) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s() = %v, want %q", name, err, want)
			}
		}
	})
}

func TestSearchForGapsIsLimited(t *testing.T) {
	eachGapStore(t, func(t *testing.T, newStore func(*testing.T) gapStore) {
		g := newStore(t)
		g.fill(t, "shard-0", 200)
		for slot := uint64(2); slot < 200; slot += 2 {
			g.deleteSlots("shard-0", slot, slot)
		}
		wantRejected(t, g.where, t.TempDir(), "pay", "lacks slot 2, slot 4, ")
		wantRejected(t, g.where, t.TempDir(), "pay", ", and possibly more. ")
	})
}

// The check for gaps must not report damage if another process trims or writes the log during the
// check, or if a request fails once.
func TestNoFalseGaps(t *testing.T) {
	eachGapStore(t, func(t *testing.T, newStore func(*testing.T) gapStore) {
		for name, test := range map[string]struct {
			slots     int
			interfere func(other sharedLog) error
		}{
			"trim": {20, func(other sharedLog) error { return other.Trim(t.Context(), 15) }},
			"first writes": {0, func(other sharedLog) error {
				enginetest.MustCreate(t, other, 1, []byte("1"))
				enginetest.MustCreate(t, other, 2, []byte("2"))
				return nil
			}},
			"outage": {20, func(sharedLog) error { return errors.New("connection reset") }},
		} {
			g := newStore(t)
			g.fill(t, "webhooks", test.slots)
			other, _ := openLog(t, open(t, g.where, t.TempDir()), "webhooks")
			called := false
			g.BeforeCount(func(path string) error {
				if called || path != g.Path("webhooks") {
					return nil
				}
				called = true
				return test.interfere(other.(sharedLog))
			})
			if _, err := g.Exists(t.Context()); err != nil || !called {
				t.Errorf("%s during the check: Exists() = %v and hook called = %v, want nil and true",
					name, err, called)
			}
			must(t, other.Close())
		}
	})
}
