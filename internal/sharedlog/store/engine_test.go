//go:build system

package store_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"dongne/internal/etcd/etcdtest"
	"dongne/internal/serve/servetest"
	"dongne/internal/sharedlog/enginetest"
	"dongne/internal/sharedlog/live"
	"dongne/internal/sharedlog/store"
)

// TestEngine runs the engine suite on logs whose snapshots are shared through the store.
func TestEngine(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() cluster) {
		at := newCluster()
		n := 0
		enginetest.Run(t, func(t *testing.T) func(*testing.T) live.Engine {
			n++
			prefix := fmt.Sprint("/place", n)
			return func(t *testing.T) live.Engine {
				s := open(t, at(prefix), t.TempDir()) // each process has a disk of its own, which is empty at first
				log, _ := openLog(t, s, "log")
				return sharing{log.(sharedLog), s}
			}
		})
	})
}

// sharing shares every snapshot at once.
type sharing struct {
	sharedLog
	store *store.Store
}

func (s sharing) SaveSnapshot(ctx context.Context, slot uint64, data []byte) error {
	err := s.sharedLog.SaveSnapshot(ctx, slot, data)
	s.store.Tend(ctx, discard)
	return err
}

// Nobody listens: the setting is not taken for set. Somebody listens and is silent: the caller decides how long.
func TestSettingWithoutEtcd(t *testing.T) {
	if v, err := open(t, "etcd://"+servetest.Nobody(t), t.TempDir()).Setting(t.Context(), "shards", "1"); err == nil {
		t.Errorf("it is %q", v)
	}
	c := etcdtest.Start(t, 1)
	must(t, c.Pause(0))
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	s := open(t, "etcd://"+c.Endpoints()[0], t.TempDir())
	if v, err := s.Setting(ctx, "shards", "1"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("it is %q, %v", v, err)
	}
}
