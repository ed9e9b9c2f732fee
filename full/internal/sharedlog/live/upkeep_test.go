package live_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/live"

	"github.com/google/go-cmp/cmp"
)

func startSum(t *testing.T, e live.Engine, o live.Options) (*live.Log[int, int], *sum) {
	t.Helper()
	m := &sum{}
	log, err := live.Start(t.Context(), e, m, o)
	must(t, err)
	t.Cleanup(func() { log.Close() })
	return log, m
}

// addOnes writes n slots, each of which adds 1 to the sum. It lets the background work finish after
// each slot.
func addOnes(t *testing.T, log *live.Log[int, int], n int) {
	t.Helper()
	for range n {
		propose(t, log, 1)
		synctest.Wait()
	}
}

func TestPollEveryAndRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		engine := enginetest.NewMemory()
		writer, _ := startSum(t, engine, live.Options{})
		var slots []uint64
		reader, m := startSum(t, engine.Another(), live.Options{
			OnChange: func(b *sharedlog.Batch) { slots = append(slots, b.Slot) },
		})
		reader.PollEvery(time.Second)
		start := time.Now()
		addOnes(t, writer, 2)
		for total := 0; total < 2; {
			changed := reader.Changed()
			reader.Read(func() { total = m.total })
			if total < 2 {
				<-changed
			}
		}
		synctest.Wait()
		if time.Since(start) != time.Second || !cmp.Equal(slots, []uint64{1, 2}) {
			t.Errorf("slots %v after %v, want 1 and 2 after a second", slots, time.Since(start))
		}
	})
}

func TestSnapshotsAfterSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		var saved []uint64
		for range 2 { // the second Open fails unless Close has closed the engine
			engine, _, err := filelog.Open(dir, filelog.Options{})
			must(t, err)
			log, _ := startSum(t, engine, live.Options{})
			log.KeepSnapshots(live.Snapshots{Slots: 3, Trim: true, Saved: func(slot uint64) error {
				saved = append(saved, slot, engine.First())
				return nil
			}})
			addOnes(t, log, 5)
			must(t, errors.Join(log.Close(), log.Close(), engine.Close()))
		}
		// saved has two numbers for each snapshot: its slot, and the floor after the trim.
		if diff := cmp.Diff([]uint64{3, 3, 6, 6, 9, 9}, saved); diff != "" {
			t.Errorf("snapshots and floors (-want +got):\n%s", diff)
		}
	})
}

func TestSnapshotsOnTicksAndAtClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines strings.Builder
		engine := enginetest.NewMemory()
		log, _ := startSum(t, engine, live.Options{Logger: slog.New(slog.NewTextHandler(&lines, nil))})
		var checks []string
		log.KeepSnapshots(live.Snapshots{
			Every: time.Minute,
			Due: func(slots uint64, closing bool) bool {
				checks = append(checks, fmt.Sprint(slots, closing))
				return slots > 0
			},
			Saved: func(slot uint64) error { return fmt.Errorf("cannot handle slot %d", slot) },
		})
		addOnes(t, log, 2)
		time.Sleep(2*time.Minute + time.Second)
		addOnes(t, log, 1)
		log.Close()
		// Each entry has the arguments of one call of Due: the number of new slots, and closing.
		if diff := cmp.Diff([]string{"2 false", "0 false", "1 true"}, checks); diff != "" {
			t.Errorf("calls of Due (-want +got):\n%s", diff)
		}
		if !strings.Contains(lines.String(), "cannot handle slot 3") {
			t.Errorf("logged %q, want the error of Saved", &lines)
		}
		restored := false
		_, m := startSum(t, engine, live.Options{OnChange: func(b *sharedlog.Batch) { restored = b == nil }})
		if m.total != 3 || !restored {
			t.Errorf("total %d, restored %v, want 3 from the snapshot", m.total, restored)
		}
	})
}

type closeRecorder struct {
	live.Engine
	closed bool
}

func (c *closeRecorder) Close() error {
	c.closed = true
	return nil
}

func TestFailedStartClosesTheEngine(t *testing.T) {
	engine := &closeRecorder{Engine: enginetest.NewMemory()}
	engine.Create(t.Context(), 1, []byte("not a batch"))
	_, err := live.Start(t.Context(), engine, &sum{}, live.Options{})
	if !errors.Is(err, sharedlog.ErrDamaged) || !engine.closed {
		t.Errorf("Start() = %v, engine closed: %v; want ErrDamaged and true", err, engine.closed)
	}
}

func TestProblem(t *testing.T) {
	stopped := live.Failure{Err: sharedlog.ErrStopped, Status: 503, Code: "stopped"}
	other := live.Failure{Status: 503, Code: "other"}
	for _, c := range []struct {
		err             error
		serviceFailures []live.Failure
		want            string // the status and the code, or "" if no Failure matches
	}{
		{sharedlog.ErrFull, nil, "507 disk-full"},
		{sharedlog.ErrTooLarge, nil, "413 too-large"},
		{sharedlog.ErrStopped, nil, "503 log-stopped"},
		{sharedlog.ErrClosed, nil, "503 closing"},
		{sharedlog.ErrBusy, []live.Failure{stopped}, "503 busy"},
		{sharedlog.ErrStopped, []live.Failure{stopped, other}, "503 stopped"},
		{&sharedlog.Error{Err: sharedlog.ErrFull}, []live.Failure{other}, "503 other"},
		{context.Canceled, []live.Failure{other}, ""},
		{nil, []live.Failure{other}, ""},
	} {
		got := ""
		if p, ok := live.Problem(c.err, c.serviceFailures...); ok {
			got = fmt.Sprint(p.Status(), " ", p.Code())
		}
		if got != c.want {
			t.Errorf("Problem(%v, %v) = %q, want %q", c.err, c.serviceFailures, got, c.want)
		}
	}
}
