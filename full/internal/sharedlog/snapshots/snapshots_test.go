package snapshots_test

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/snapshots"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
)

// memObjects implements snapshots.Objects in memory.
type memObjects struct {
	mu     sync.Mutex
	all    map[string][]byte
	before func(operation, name string) error // if set, runs before each operation and can fail it
}

func (o *memObjects) do(operation, name string, f func()) error {
	if o.before != nil {
		if err := o.before(operation, name); err != nil {
			return err
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
	return nil
}

func (o *memObjects) Put(_ context.Context, name string, data []byte) error {
	return o.do("put", name, func() { o.all[name] = bytes.Clone(data) })
}

func (o *memObjects) Get(_ context.Context, name string) (data []byte, err error) {
	err = o.do("get", name, func() { data = o.all[name] })
	if data == nil && err == nil {
		err = sharedlog.ErrAbsent
	}
	return data, err
}

func (o *memObjects) names(from, to string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(o.all)), func(name string) bool {
		return name < from || name >= to
	})
}

func (o *memObjects) Names(_ context.Context, from, to string) (names []string, err error) {
	err = o.do("list", from, func() { names = o.names(from, to) })
	return names, err
}

func (o *memObjects) Delete(_ context.Context, from, to string) error {
	return o.do("delete", from, func() {
		for _, name := range o.names(from, to) {
			delete(o.all, name)
		}
	})
}

func newSet(log *enginetest.Memory) (*snapshots.Set, *memObjects) {
	o := &memObjects{all: map[string][]byte{}}
	return &snapshots.Set{Objects: o, Log: func() snapshots.Log { return log }}, o
}

// writeLog returns a log with the given number of slots.
func writeLog(t *testing.T, slots int) *enginetest.Memory {
	t.Helper()
	log := enginetest.NewMemory()
	for slot := uint64(1); slot <= uint64(slots); slot++ {
		if _, err := log.Create(t.Context(), slot, fmt.Append(nil, "slot ", slot)); err != nil {
			t.Fatal(err)
		}
	}
	return log
}

// snapshotAt returns an encoded snapshot that matches a log from writeLog. The snapshot of slot n
// has the time n minutes.
func snapshotAt(slot uint64, state []byte) []byte {
	snapshot := &sharedlog.Snapshot{
		Position: sharedlog.Position{Slot: slot, Time: int64(slot) * int64(time.Minute)},
		Hash:     sharedlog.Sum(fmt.Append(nil, "slot ", slot)),
		State:    state,
	}
	return snapshot.Encode()
}

func save(t *testing.T, s *snapshots.Set, data []byte) {
	t.Helper()
	testcheck.NoError(t, s.Save(t.Context(), bytes.NewReader(data), int64(len(data))))
}

// Objects that the first release stored must remain readable.
func TestLoadsFirstStoredFormat(t *testing.T) {
	s, o := newSet(writeLog(t, 3))
	for name, data := range map[string]string{
		"state/00000000000000000003-9483e3ccfe8a8f83/00000": "04c0311100000082c02a56733001f43f1feb8275c1ba605db02e5817ac0bd605eb827579000000ffff",
		"head/00000000000000000003-9483e3ccfe8a8f83": "3c000000000000002900000000000000645353310000000003000000000000000008d6e82900000072ef2d3b468fc2b0747986897ecf8122" +
			"437ef3fbb2b949c3a948f592ad3572cb2884edb992bda1223f86db894fe783f2ae7709dd1d81c6cc6c05c5fa5537edcb46b47756558b957a011d9e1951e8a2df5cd020743b2ddc76c04e781a113863bc",
	} {
		data, err := hex.DecodeString(data)
		testcheck.NoError(t, err)
		o.all[name] = data
	}
	want := snapshotAt(3, bytes.Repeat([]byte("state "), 10))
	if got, err := s.Load(t.Context()); err != nil || !bytes.Equal(got, want) {
		t.Errorf("Load() = %q, %v; want %q", got, err, want)
	}
}

// Load returns the bytes that were saved, for states of various sizes.
func TestLoad(t *testing.T) {
	s, _ := newSet(writeLog(t, 5))
	if _, err := s.Load(t.Context()); !errors.Is(err, sharedlog.ErrAbsent) {
		t.Errorf("Load() without a snapshot = %v, want ErrAbsent", err)
	}
	for i, size := range []int{0, 1, 256 << 10, 256<<10 + 1, 3 << 18} {
		data := snapshotAt(uint64(i+1), bytes.Repeat([]byte{byte(i)}, size))
		save(t, s, data)
		if got, err := s.Load(t.Context()); err != nil || !bytes.Equal(got, data) {
			t.Errorf("state of %d bytes: Load() = %d bytes, want the %d saved bytes; error: %v",
				size, len(got), len(data), err)
		}
	}
}

// If the newest snapshot is damaged or incomplete, Load returns the previous one. Load also skips a
// snapshot that does not match the log. Such a snapshot can exist if the store was restored from a
// backup while a process was saving the snapshot.
func TestLoadFallsBackToOlderSnapshot(t *testing.T) {
	old := snapshotAt(3, []byte("old"))
	for name, damage := range map[string]func(o *memObjects, name string){
		"damaged": func(o *memObjects, name string) { o.all[name][len(o.all[name])-1] ^= 1 },
		"short":   func(o *memObjects, name string) { o.all[name] = o.all[name][1:] },
		"missing": func(o *memObjects, name string) { delete(o.all, name) },
	} {
		for _, kind := range []string{"head/", "state/"} {
			s, o := newSet(writeLog(t, 5))
			save(t, s, old)
			save(t, s, snapshotAt(5, []byte("new")))
			// Damage the first object of this kind that belongs to the snapshot of slot 5.
			damage(o, o.names(kind+"00000000000000000005", "~")[0])
			if got, err := s.Load(t.Context()); err != nil || !bytes.Equal(got, old) {
				t.Errorf("%s %s: Load() = %q, %v; want the old snapshot", name, kind, got, err)
			}
		}
	}
	s, o := newSet(writeLog(t, 9))
	save(t, s, old)
	save(t, s, snapshotAt(9, []byte("new")))
	// The first log ends before slot 9, and the second has different data in that slot.
	for _, log := range []*enginetest.Memory{writeLog(t, 5), withDifferentSlot9(t, writeLog(t, 8))} {
		restored := &snapshots.Set{Objects: o, Log: func() snapshots.Log { return log }}
		if got, err := restored.Load(t.Context()); err != nil || !bytes.Equal(got, old) {
			t.Errorf("Load() after a restore = %q, %v; want the old snapshot", got, err)
		}
		if oldest, err := restored.Prune(t.Context(), time.Minute); oldest != nil || err != nil {
			t.Errorf("Prune() after a restore = %+v, %v; want nil", oldest, err)
		}
		data := snapshotAt(9, []byte("newer"))
		if err := restored.Save(t.Context(), bytes.NewReader(data), int64(len(data))); err == nil {
			t.Error("Save() of another log's snapshot succeeded, want an error")
		}
	}
}

func withDifferentSlot9(t *testing.T, log *enginetest.Memory) *enginetest.Memory {
	t.Helper()
	if _, err := log.Create(t.Context(), 9, []byte("other")); err != nil {
		t.Fatal(err)
	}
	return log
}

// If any byte of the snapshot is damaged, Save fails and stores no head.
func TestSaveRejectsDamagedSnapshot(t *testing.T) {
	data := snapshotAt(1, []byte("state"))
	for i := range data {
		s, o := newSet(writeLog(t, 1))
		data[i] ^= 1
		err := s.Save(t.Context(), bytes.NewReader(data), int64(len(data)))
		data[i] ^= 1
		if !errors.Is(err, sharedlog.ErrDamaged) || len(o.names("head", "state")) > 0 {
			t.Fatalf("Save() with byte %d damaged = %v, want ErrDamaged and no stored head", i, err)
		}
	}
}

func pruneAndTrim(ctx context.Context, s *snapshots.Set, retention time.Duration) error {
	oldest, err := s.Prune(ctx, retention)
	if err == nil && oldest != nil {
		_, err = s.Trim(ctx, oldest)
	}
	return err
}

// Several processes save, prune and trim concurrently, and some of them are killed at a random
// point. They must never trim a slot that no loadable snapshot covers.
func TestConcurrentTrimsLoseNoData(t *testing.T) {
	for seed := range uint64(testsize.Fewer(80)) {
		rng := rand.New(rand.NewPCG(seed, 0))
		const slots = 30
		log := writeLog(t, slots)
		s, o := newSet(log)
		stepsUntilKill := make([]int, 3)
		for i := range stepsUntilKill {
			stepsUntilKill[i] = rng.IntN(40)
		}
		// The test acts as a scheduler, so that only one process runs at a time. Before each
		// operation on an object, process i sends i on the channel yields. It then receives from
		// turns[i], where true means that it continues, and false that it is killed. A process that
		// has finished sends -1 on yields.
		turns := make([]chan bool, len(stepsUntilKill))
		var done sync.WaitGroup
		yields := make(chan int)
		for i := range turns {
			turns[i] = make(chan bool)
			processRNG := rand.New(rand.NewPCG(seed, uint64(i)))
			scheduled := &memObjects{all: o.all, before: func(string, string) error {
				yields <- i
				if !<-turns[i] {
					return errors.New("killed")
				}
				return nil
			}}
			done.Go(func() {
				p := &snapshots.Set{Objects: scheduled, Log: s.Log}
				for slot := uint64(1 + processRNG.IntN(5)); slot <= slots; slot += uint64(3 + processRNG.IntN(9)) {
					data := snapshotAt(slot, fmt.Append(nil, "state ", slot))
					err := p.Save(t.Context(), bytes.NewReader(data), int64(len(data)))
					if err == nil {
						err = pruneAndTrim(t.Context(), p, time.Duration(processRNG.IntN(5))*time.Minute)
					}
					if err != nil && err.Error() == "killed" {
						break
					}
				}
				yields <- -1
			})
		}
		checkSnapshotCoversTrim := func() {
			floor := uint64(1)
			for ; ; floor++ {
				if _, err := log.Get(t.Context(), floor); err == nil {
					break
				}
			}
			data, err := s.Load(t.Context())
			if floor == 1 && errors.Is(err, sharedlog.ErrAbsent) {
				return
			}
			if err != nil {
				t.Fatalf("seed %d: the log starts at slot %d, but Load() = %v", seed, floor, err)
			}
			if got, err := sharedlog.DecodeSnapshot(data); err != nil || got.Slot < floor {
				t.Fatalf("seed %d: the log starts at slot %d, but the snapshot is %+v, %v; "+
					"want that slot or a later one", seed, floor, got, err)
			}
		}
		// Wait until all running processes have yielded, check the store, and let a random one
		// continue.
		var waiting []int
		for running := len(turns); running > 0; {
			for len(waiting) < running {
				if i := <-yields; i < 0 {
					running--
				} else {
					waiting = append(waiting, i)
				}
			}
			if running == 0 {
				break
			}
			checkSnapshotCoversTrim()
			k := rng.IntN(len(waiting))
			i := waiting[k]
			waiting = slices.Delete(waiting, k, k+1)
			stepsUntilKill[i]--
			// When its steps are used up, a process is killed with a probability of one half.
			killed := stepsUntilKill[i] == 0 && rng.IntN(2) != 0
			turns[i] <- !killed
		}
		done.Wait()
	}
}
