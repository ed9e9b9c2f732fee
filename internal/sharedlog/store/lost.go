package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"dongne/internal/disk"
	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/live"
)

// lostName is the subdirectory with a file for each log that has lost slots. The file is a
// sharedlog.Snapshot without a state. Backups skip the directory, as they skip local snapshots.
const lostName = "lost-writes"

// A lossRecorder keeps a restart from hiding that a shared log has lost slots. The engine detects a
// loss by the newest slot that it has seen, but forgets that slot when the process ends, and a local
// snapshot may be older or missing. So the recorder saves the slot's number and hash at the loss.
type lossRecorder struct {
	sharedEngine
	path string

	mu   sync.Mutex
	slot uint64 // the newest slot that was read or created
	data []byte
}

// checkLoss fails if a loss was recorded, and the log still lacks that slot. Otherwise it deletes the
// record, which would not match the log after a move that renumbers its slots.
func (r *lossRecorder) checkLoss(ctx context.Context) error {
	data, err := os.ReadFile(r.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var lost *sharedlog.Snapshot
	if err == nil {
		lost, err = sharedlog.DecodeSnapshot(data)
	}
	if err == nil {
		err = live.CheckSnapshot(ctx, r.sharedEngine, lost, "delete "+filepath.Dir(r.path))
	}
	if err != nil {
		return fmt.Errorf("STORE: %s records that the store has lost writes: %w", r.path, err)
	}
	return os.RemoveAll(r.path) // another process may have deleted it
}

// checkLosses calls checkLoss for each log that has a record, so that a move does not hide a loss.
func (s *Store) checkLosses(ctx context.Context) error {
	if !s.Shared() {
		return nil
	}
	dir := filepath.Join(s.dir, lostName)
	records, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("DATA_DIR: %w", err)
	}
	for _, record := range records {
		if checkName(record.Name()) != nil {
			continue
		}
		log, err := s.inStore(record.Name())
		if err != nil {
			return err
		}
		recorder := &lossRecorder{sharedEngine: log, path: filepath.Join(dir, record.Name())}
		if err := errors.Join(recorder.checkLoss(ctx), log.Close()); err != nil {
			return err
		}
	}
	return nil
}

// Create implements live.Engine.
func (r *lossRecorder) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	outcome, err := r.sharedEngine.Create(ctx, slot, data)
	if outcome == sharedlog.Created {
		r.remember(slot, data)
	}
	return outcome, r.recordLoss(err)
}

// Get implements live.Engine.
func (r *lossRecorder) Get(ctx context.Context, slot uint64) ([]byte, error) {
	data, err := r.sharedEngine.Get(ctx, slot)
	if err == nil {
		r.remember(slot, data)
	}
	return data, r.recordLoss(err)
}

func (r *lossRecorder) remember(slot uint64, data []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slot > r.slot {
		r.slot, r.data = slot, data
	}
}

// recordLoss saves the newest slot if err reports a loss. It returns err, with any error of its own.
func (r *lossRecorder) recordLoss(err error) error {
	if !errors.Is(err, sharedlog.ErrAhead) {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	lost := sharedlog.Snapshot{Position: sharedlog.Position{Slot: r.slot}, Hash: sharedlog.Sum(r.data)}
	saveErr := disk.MarkCache(filepath.Dir(r.path))
	if saveErr == nil {
		saveErr = disk.WriteFile(r.path, lost.Encode(), unique)
	}
	if saveErr != nil {
		return fmt.Errorf("%w; a restart may hide the loss, because it was not recorded: %v", err, saveErr)
	}
	return err
}
