package filelog_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
)

func open(t *testing.T, dir string, options filelog.Options) (*filelog.Log, filelog.Report) {
	t.Helper()
	log, report, err := filelog.Open(dir, options)
	must(t, err)
	t.Cleanup(func() { log.Close() })
	return log, report
}

func TestSlotsSurviveReopenOnDisk(t *testing.T) {
	dir, slots := filepath.Join(t.TempDir(), "a", "b"), testsize.Fewer(4000)
	for round := range 3 {
		log, report := open(t, dir, filelog.Options{SegmentBytes: 1 << 16})
		want := uint64(round * slots)
		hasAllSlots := log.First() == 1 && log.Tail() == want && report.Tail == want
		if !hasAllSlots || report.Cut.Bytes != 0 {
			t.Fatalf("round %d: tail %d, report %v; want %d", round, log.Tail(), report, want)
		}
		for range slots {
			slot := log.Tail() + 1
			enginetest.MustCreate(t, log, slot, slotData(slot))
		}
		outcome, err := log.Create(t.Context(), log.Tail()+2, []byte("gap"))
		if outcome != sharedlog.NotApplied || err == nil {
			t.Fatalf("Create beyond the next slot = %v, %v; want not_applied and an error", outcome, err)
		}
		for slot := uint64(1); slot <= log.Tail(); slot++ {
			if data, err := log.Get(t.Context(), slot); err != nil || !bytes.Equal(data, slotData(slot)) {
				t.Fatalf("Get(%d) did not return the written data: %v", slot, err)
			}
		}
		if _, err := log.Get(t.Context(), log.Tail()+1); !errors.Is(err, sharedlog.ErrAbsent) {
			t.Fatalf("Get beyond the tail = %v, want ErrAbsent", err)
		}
		must(t, log.Close())
		if _, err := log.Create(t.Context(), log.Tail()+1, []byte("x")); !errors.Is(err, sharedlog.ErrClosed) {
			t.Fatalf("Create after Close = %v, want ErrClosed", err)
		}
	}
}

// slotData returns pseudorandom content whose length and bytes depend only on the slot.
// Open would not find a slot in a file that has lost its name. The directory may now have another
// version of the log, so a new segment, a snapshot or a trim must not change it either.
func TestWritesStopIfTheLastSegmentLosesItsName(t *testing.T) {
	writes := map[string]func(*filelog.Log) error{
		"Create": func(log *filelog.Log) error {
			_, err := log.Create(t.Context(), 3, slotData(3))
			return err
		},
		"Rotate":       (*filelog.Log).Rotate,
		"SaveSnapshot": func(log *filelog.Log) error { return log.SaveSnapshot(t.Context(), 2, []byte("2")) },
		"Trim":         func(log *filelog.Log) error { return log.Trim(2) },
	}
	for name, write := range writes {
		for _, isReplaced := range []bool{false, true} {
			dir := filepath.Join(t.TempDir(), "log")
			log, _ := open(t, dir, filelog.Options{})
			enginetest.MustCreate(t, log, 1, slotData(1))
			enginetest.MustCreate(t, log, 2, slotData(2))
			must(t, log.SaveSnapshot(t.Context(), 1, []byte("1")))
			must(t, os.Rename(dir, dir+"-old"))
			if isReplaced {
				must(t, os.CopyFS(dir, os.DirFS(dir+"-old")))
			}
			err := write(log)
			segment := filepath.Join(dir, "00000000000000000001.log")
			if !errors.Is(err, sharedlog.ErrStopped) || !strings.Contains(err.Error(), segment) {
				t.Errorf("%s() = %v, want ErrStopped and %s", name, err, segment)
			}

			must(t, log.Close())
			if _, report := open(t, dir+"-old", filelog.Options{}); report.Tail != 2 {
				t.Errorf("after %s, the old directory has %v, want two slots", name, report)
			}
		}
	}
}

func slotData(slot uint64) []byte {
	rng := rand.New(rand.NewPCG(slot, 7))
	data := make([]byte, 8+rng.IntN(700))
	for i := range data {
		data[i] = byte(rng.Uint32())
	}
	binary.LittleEndian.PutUint64(data, slot)
	return data
}

func TestReadAtWhileWriting(t *testing.T) {
	log, _ := open(t, t.TempDir(), filelog.Options{SegmentBytes: 1 << 16})
	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	for reader := range 4 {
		wg.Go(func() {
			rng := rand.New(rand.NewPCG(uint64(reader), 8))
			for reads := 0; ctx.Err() == nil || reads < 100; reads++ {
				runtime.Gosched() // without this, the writer waits 10 ms for each turn on a single CPU
				tail := log.Tail()
				if tail == 0 {
					continue
				}
				slot := 1 + rng.Uint64N(tail)
				want := slotData(slot)
				from := rng.IntN(len(want) + 1)
				length := rng.IntN(len(want) - from + 1)
				got, err := log.ReadAt(slot, from, length)
				if err != nil || !bytes.Equal(got, want[from:from+length]) {
					t.Errorf("ReadAt(%d, %d, %d) did not return the written bytes: %v", slot, from, length, err)
					return
				}
			}
		})
	}
	last := uint64(testsize.Fewer(1600))
	for slot := uint64(1); slot <= last; slot++ {
		if outcome, err := log.Create(t.Context(), slot, slotData(slot)); outcome != sharedlog.Created {
			t.Errorf("Create(%d) = %v, %v; want created", slot, outcome, err)
			break
		}
	}
	stop()
	wg.Wait()
	size := len(slotData(1))
	// Each pair is an offset and a length. The last offset is the largest int, so that the sum
	// overflows.
	for _, bad := range [][2]int{{-1, 1}, {0, -1}, {0, size + 1}, {size, 1}, {int(^uint(0) >> 1), 1}} {
		if _, err := log.ReadAt(1, bad[0], bad[1]); err == nil {
			t.Errorf("ReadAt(1, %d, %d) of %d bytes succeeded", bad[0], bad[1], size)
		}
	}
	if _, err := log.ReadAt(last+1, 0, 0); !errors.Is(err, sharedlog.ErrAbsent) {
		t.Errorf("ReadAt beyond the tail = %v, want ErrAbsent", err)
	}
}

var must = testcheck.NoError
