package live_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
)

// slowList is a list whose snapshots take a while.
type slowList struct {
	list
	delay time.Duration
}

func (m *slowList) Snapshot() ([]byte, bool) {
	time.Sleep(m.delay)
	return m.list.Snapshot()
}

type exclusive struct{ *fakeEngine }

func (exclusive) Exclusive() bool { return true }

func startSlow(t *testing.T, e live.Engine, m *slowList) (*live.Log[string, int], *bytes.Buffer) {
	var output bytes.Buffer
	options := live.Options{QueueMax: 8, Logger: slog.New(slog.NewTextHandler(&output, nil))}
	log, err := live.Start(t.Context(), e, m, options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close() })
	return log, &output
}

func TestFreshDuringSnapshot(t *testing.T) {
	for _, engine := range []live.Engine{exclusive{newFakeEngine()}, linearizable{newFakeEngine()}} {
		synctest.Test(t, func(t *testing.T) {
			log, _ := startSlow(t, engine, &slowList{delay: time.Minute})
			for _, item := range []string{"a", "b"} {
				go log.Snapshot(t.Context())
				synctest.Wait()
				awaitWrite, _ := log.Enqueue(item)
				start := time.Now()
				for range 20 { // more than the queue holds
					err := log.Fresh(t.Context())
					if err != nil || time.Since(start) > time.Second {
						t.Errorf("%T: Fresh() = %v after %v, want no wait", engine, err, time.Since(start))
					}
				}
				if _, err := awaitWrite(t.Context()); err != nil {
					t.Errorf("%T: the waiting write failed: %v", engine, err)
				}
			}
			log.Close()
			if err := log.Fresh(t.Context()); !errors.Is(err, sharedlog.ErrClosed) {
				t.Errorf("%T: Fresh() = %v after Close, want ErrClosed", engine, err)
			}
		})
	}
}

func TestSnapshotDoesNotHideStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		engine := exclusive{newFakeEngine()}
		engine.beforeCreate = func(uint64) (bool, sharedlog.Outcome, error) {
			return true, sharedlog.NotApplied, sharedlog.ErrStopped
		}
		log, _ := startSlow(t, engine, &slowList{delay: time.Minute})
		log.Propose(t.Context(), "a")
		go log.Snapshot(t.Context())
		time.Sleep(time.Second)
		if err := log.Fresh(t.Context()); !errors.Is(err, sharedlog.ErrStopped) {
			t.Errorf("Fresh() = %v, want ErrStopped", err)
		}
	})
}

// TestSnapshotsKeepReadsFresh lets two processes read, write and save snapshots at random times.
func TestSnapshotsKeepReadsFresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := context.Background()
		random := rand.New(rand.NewPCG(1, 2))
		engine := linearizable{newFakeEngine()}
		var acknowledged atomic.Int64
		var clients sync.WaitGroup
		for process := range 2 {
			m := &slowList{delay: time.Second}
			log, _ := startSlow(t, engine, m)
			for i := range 300 {
				delay := time.Duration(random.Int64N(int64(5 * time.Minute)))
				clients.Go(func() {
					time.Sleep(delay)
					want := int(acknowledged.Load())
					var err error
					switch i % 3 {
					case 0:
						_, err = log.Snapshot(ctx)
					case 1:
						_, err = log.Propose(ctx, fmt.Sprint(process, i))
						acknowledged.Add(1)
					default:
						err = log.Fresh(ctx)
						if got := len(m.all()); got < want {
							t.Errorf("a read saw %d items, want at least %d", got, want)
						}
					}
					if err != nil {
						t.Error(err)
					}
				})
			}
		}
		clients.Wait()
	})
}

func TestSlowSnapshotWarning(t *testing.T) {
	for delay, want := range map[time.Duration]bool{time.Second: false, 2 * time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			log, output := startSlow(t, newFakeEngine(), &slowList{delay: delay})
			log.Snapshot(t.Context())
			if strings.Contains(output.String(), "blocked writes") != want {
				t.Errorf("a snapshot of %v logged %q, want a warning: %t", delay, output, want)
			}
		})
	}
}
