package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog"
)

const (
	// lostWritesDirName is the subdirectory of the data directory that has a record for each shared
	// log. A record has the number and the hash of the newest slot that was read or written,
	// encoded as a sharedlog.Snapshot without a state. Backups skip the directory, as they skip
	// local snapshots.
	lostWritesDirName = "lost-writes"
	// recordDelay is the time from a new slot until the record is saved.
	recordDelay = time.Second
)

// A lostWritesError matches sharedlog.ErrAhead, but has its own text. The text of ErrAhead speaks
// of a snapshot, which would be misleading here.
type lostWritesError struct{}

func (lostWritesError) Error() string { return "the store has lost writes" }
func (lostWritesError) Unwrap() error { return sharedlog.ErrAhead }

func (s *Store) recordPath(log string) string { return filepath.Join(s.dir, lostWritesDirName, log) }

// readRecord returns the record of a log. If the record is missing or unreadable, it returns a
// record for slot 0 together with the error.
func (s *Store) readRecord(log string) (*sharedlog.Snapshot, error) {
	data, err := os.ReadFile(s.recordPath(log))
	if err != nil {
		return &sharedlog.Snapshot{}, err
	}
	record, err := sharedlog.DecodeSnapshot(data)
	return cmp.Or(record, &sharedlog.Snapshot{}), err
}

// checkLosses fails if the store lacks a slot that the data directory has a record of.
func (s *Store) checkLosses(ctx context.Context) error {
	if s.dir == "" {
		return nil
	}
	entries, err := os.ReadDir(s.recordPath(""))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("DATA_DIR: %w", err)
	}
	for _, entry := range entries {
		log := entry.Name()
		if checkName(log) != nil {
			continue
		}
		record, err := s.readRecord(log)
		if err != nil {
			return fmt.Errorf("DATA_DIR: cannot read %s; delete it if you are sure that the store "+
				"has lost no writes: %w", s.recordPath(log), err)
		}
		if err := retryRequest(ctx, func() error { return s.checkRecord(ctx, log, record) }); err != nil {
			return err
		}
	}
	return nil
}

// checkRecord fails with a lostWritesError unless the log has the recorded slot, or has trimmed it.
func (s *Store) checkRecord(ctx context.Context, log string, record *sharedlog.Snapshot) error {
	data, err := s.readSlot(ctx, s.prefix, log, record.Slot)
	trimmed := data != nil && len(data) == 0
	if err != nil || trimmed || sharedlog.Sum(data) == record.Hash {
		return err
	}
	return fmt.Errorf("STORE: %w: slot %d of %s/%s is missing or different in %s, but %s records that "+
		"it was there. After a failover, do not rewind the old primary yet: run `backup` with STORE set "+
		`to it to save the lost writes. "After the store lost data" in docs/operate-stores.md explains `+
		"how to list them and how to continue",
		lostWritesError{}, record.Slot, s.prefix, log, s.where, s.recordPath(log))
}

// A recorder wraps an engine, and saves the record of its log in the background. An engine detects
// lost writes by checking the newest slot that it has seen, but it forgets that slot when the
// process exits. The record lets the next start make the same check.
type recorder struct {
	sharedEngine
	store *Store
	log   string

	mu    sync.Mutex  // guards the next three fields, and is not held during I/O
	slot  uint64      // the newest slot that was read or created
	data  []byte      // its content
	timer *time.Timer // nil unless the slot is waiting to be saved

	saveMu         sync.Mutex     // guards the next two fields
	knownHash      sharedlog.Hash // hash in the record that this process last verified or saved
	lastSaveFailed bool
}

func (s *Store) newRecorder(log string, engine sharedEngine) *recorder {
	record, _ := s.readRecord(log) // checkLosses has verified it
	return &recorder{sharedEngine: engine, store: s, log: log, knownHash: record.Hash}
}

// Create implements live.Engine.
func (r *recorder) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	outcome, err := r.sharedEngine.Create(ctx, slot, data)
	if outcome == sharedlog.Created {
		r.noteSlot(slot, data)
	} else if errors.Is(err, sharedlog.ErrAhead) {
		r.flush()
	}
	return outcome, err
}

// Get implements live.Engine.
func (r *recorder) Get(ctx context.Context, slot uint64) ([]byte, error) {
	data, err := r.sharedEngine.Get(ctx, slot)
	if err == nil {
		r.noteSlot(slot, data)
	} else if errors.Is(err, sharedlog.ErrAhead) {
		r.flush()
	}
	return data, err
}

// Close saves the record and closes the log.
func (r *recorder) Close() error {
	r.flush()
	return r.sharedEngine.Close()
}

// noteSlot schedules a save of the record if this slot is the newest so far.
func (r *recorder) noteSlot(slot uint64, data []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slot <= r.slot {
		return
	}
	r.slot, r.data = slot, data
	if r.timer == nil {
		r.timer = time.AfterFunc(recordDelay, r.flush)
	}
}

// flush saves the newest slot now. A failure is only logged, because a service on a shared store
// keeps working while its disk is full. The next flush tries again.
func (r *recorder) flush() {
	r.saveMu.Lock()
	defer r.saveMu.Unlock()
	r.mu.Lock()
	slot, data, timer := r.slot, r.data, r.timer
	r.timer = nil
	r.mu.Unlock()
	if timer != nil {
		timer.Stop()
	} else if !r.lastSaveFailed {
		return
	}
	err := r.save(slot, sharedlog.Sum(data))
	if err != nil && !r.lastSaveFailed {
		r.store.logger.Warn("cannot record the newest slot, so a restart may not detect lost writes",
			"log", r.log, "error", err)
	}
	r.lastSaveFailed = err != nil
}

// save writes the record, unless the existing record is for the same slot or a newer one. Several
// processes may share a data directory. If another process wrote the existing record, and the store
// has lost the slot in it, save keeps that record as evidence and fails.
func (r *recorder) save(slot uint64, hash sharedlog.Hash) error {
	old, _ := r.store.readRecord(r.log) // an unreadable record is replaced
	if old.Slot >= slot {
		return nil
	}
	if old.Slot > 0 && old.Hash != r.knownHash {
		err := r.store.checkRecord(context.Background(), r.log, old)
		if errors.Is(err, sharedlog.ErrAhead) {
			return err
		}
	}
	if err := disk.MarkCache(r.store.recordPath("")); err != nil {
		return err
	}
	r.knownHash = hash
	record := sharedlog.Snapshot{Position: sharedlog.Position{Slot: slot}, Hash: hash}
	options := disk.Options{Unique: true, Perm: 0o644} // a backup may run as another user
	return disk.WriteFile(r.store.recordPath(r.log), record.Encode(), options)
}
