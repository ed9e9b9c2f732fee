package store

import (
	"context"
	"errors"
	"fmt"
	"os"

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog"
)

// A guardedEngine is a running service's log in a shared store. It locks the data directory, so
// that a Move cannot start there. It also stops the log after a move, which it detects either by
// reading a sealSlot or because Watch has found the store marked as moved. It returns no
// slot that is in a newer format.
type guardedEngine struct {
	sharedEngine
	store *Store
	lock  *os.File // the data directory, with a shared lock
}

// openGuarded opens a log. The data directory must exist.
func (s *Store) openGuarded(name string) (sharedEngine, error) {
	engine, err := s.openEngine(name)
	if err != nil || s.dir == "" {
		return engine, err
	}
	lock, err := os.Open(s.dir)
	if err != nil {
		return nil, fmt.Errorf("DATA_DIR: %w", err)
	}
	// Ignore errors other than ErrLocked, because some network file systems cannot lock a
	// directory.
	if err := disk.TryLockShared(lock); errors.Is(err, disk.ErrLocked) {
		lock.Close()
		return nil, fmt.Errorf(
			"DATA_DIR: the command move is running in %s; wait until it has finished", s.dir)
	}
	return guardedEngine{sharedEngine: engine, store: s, lock: lock}, nil
}

// Create implements live.Engine.
func (g guardedEngine) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	if moved := g.store.moved.Load(); moved != nil {
		return sharedlog.NotApplied, *moved
	}
	return g.sharedEngine.Create(ctx, slot, data)
}

// Get implements live.Engine.
func (g guardedEngine) Get(ctx context.Context, slot uint64) ([]byte, error) {
	if moved := g.store.moved.Load(); moved != nil {
		return nil, *moved
	}
	data, err := g.sharedEngine.Get(ctx, slot)
	if err != nil {
		return nil, err
	}
	if string(data) != sealSlot {
		if err := g.store.checkWriter(ctx, data); err != nil {
			return nil, err
		}
		return data, nil
	}
	g.store.noticeMove(ctx)
	if moved := g.store.moved.Load(); moved != nil {
		return nil, *moved
	}
	return nil, fmt.Errorf("store: slot %d shows that the data was moved, but not where to", slot)
}

// Close closes the log and releases the lock.
func (g guardedEngine) Close() error {
	g.lock.Close() // the error does not matter: nothing was written, and Close may be called twice
	return g.sharedEngine.Close()
}

// noticeMove stops the open logs if the store is marked as moved, including logs that have no
// sealSlot. If it cannot read the marker, it does nothing, and Watch calls it again later.
func (s *Store) noticeMove(ctx context.Context) {
	marker, _, err := s.readSharedMarker(ctx, s.prefix)
	if err == nil && marker.Moved != "" {
		err = fmt.Errorf("%w: %w", sharedlog.ErrStopped, s.errMoved(marker))
		s.moved.Store(&err)
	}
}

func (s *Store) errMoved(marker sharedMarker) error {
	return fmt.Errorf("STORE: the data of %s was moved from %s to %s; set STORE to the new store. "+
		"If the move was interrupted, run the same move command again", s.service, s.Place(), marker.MovedTo)
}
