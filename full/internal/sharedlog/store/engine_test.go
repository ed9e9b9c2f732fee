//go:build system

package store_test

import (
	"context"
	"fmt"
	"testing"

	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
)

// TestEngine runs the engine suite on logs whose snapshots are shared through the store.
func TestEngine(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		storeURL := newCluster()
		n := 0
		enginetest.Run(t, func(t *testing.T) func(*testing.T) live.Engine {
			n++
			prefix := fmt.Sprint("/place", n)
			return func(t *testing.T) live.Engine {
				s := open(t, storeURL(prefix), t.TempDir()) // each process starts with its own empty disk
				log, _ := openLog(t, s, "log")
				return eagerSharingLog{log.(sharedLog), s}
			}
		})
	})
}

// eagerSharingLog shares each snapshot as soon as it is saved and due.
type eagerSharingLog struct {
	sharedLog
	store *store.Store
}

func (s eagerSharingLog) SaveSnapshot(ctx context.Context, slot uint64, data []byte) error {
	err := s.sharedLog.SaveSnapshot(ctx, slot, data)
	s.store.ShareSnapshots(ctx, discard)
	return err
}
