package store

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"

	"dongne/full/internal/sharedlog"
)

// A Restore appends slots in batches of about this size.
const (
	maxAppendSlots = 2000
	maxAppendBytes = 2 << 20
)

// errDiverged means that the slots of an interrupted restore are not the start of the source's log.
var errDiverged = errors.New("the log in the target is not a part of the source")

// writeSharedLog writes a log to a shared store, and opens the copy.
func (r *Restore) writeSharedLog(ctx context.Context, log *SourceLog) (*Source, error) {
	s := r.store
	err := r.writeSlots(ctx, log)
	if errors.Is(err, errDiverged) {
		err = r.clearSlots(ctx, log.Name)
		if err == nil {
			err = r.writeSlots(ctx, log)
		}
	}
	if err == nil {
		err = r.writeBlobs(ctx, log)
	}
	if err != nil {
		return nil, err
	}
	copied := &Source{Settings: map[string]string{}}
	bounds, err := s.boundsOf(ctx, log.Name)
	if err != nil || bounds.Empty() {
		return copied, err
	}
	return copied, copied.AddStored(ctx, s.service, s.storedLog(log.Name, bounds))
}

func (s *Store) boundsOf(ctx context.Context, log string) (sharedlog.Bounds, error) {
	bounds, err := s.remote.bulk().Bounds(ctx, []string{s.prefix + "/" + log})
	if err != nil {
		return sharedlog.Bounds{}, err
	}
	return bounds[0], nil
}

// writeSlots appends the slots that the target lacks. If the target already has slots, only its
// last slot is compared with the source. That is enough, because each slot contains the hash of the
// previous one.
func (r *Restore) writeSlots(ctx context.Context, log *SourceLog) error {
	s := r.store
	present, err := s.boundsOf(ctx, log.Name)
	switch {
	case err != nil:
		return err
	case present.Last == 0:
		present = sharedlog.Bounds{First: log.First, Last: log.First - 1} // an empty range
	case present.First != log.First:
		return errDiverged
	}
	var batch [][]byte
	batchBytes := 0
	bounds := present     // the target's bounds, including the flushed batches
	last := log.First - 1 // the last slot that was read from the source
	flush := func() error {
		err := r.appendSlots(ctx, log.Name, bounds, batch)
		bounds.Last += uint64(len(batch))
		batch, batchBytes = nil, 0
		return err
	}
	err = log.Read(ctx, func(slot uint64, data []byte) error {
		last = slot
		if slot < present.Last {
			return nil
		}
		if slot == present.Last {
			return s.compareSlot(ctx, log.Name, slot, data)
		}
		batch = append(batch, bytes.Clone(data))
		batchBytes += len(data)
		if len(batch) < maxAppendSlots && batchBytes < maxAppendBytes {
			return nil
		}
		return flush()
	})
	if err != nil {
		return err
	}
	if last < present.Last {
		return errDiverged
	}
	if checkName(log.Name) == nil { // skip settings, whose log names have a slash and are invalid
		r.Totals.Resumed += int(present.Last + 1 - present.First)
	}
	return flush()
}

func (s *Store) compareSlot(ctx context.Context, log string, slot uint64, want []byte) error {
	stored, err := s.readSlot(ctx, s.prefix, log, slot)
	if err == nil && !bytes.Equal(stored, want) {
		return errDiverged
	}
	return err
}

// appendSlots appends slots to a log that has the given bounds. After a failed request, it reads
// the bounds again and retries with the slots that were not written.
func (r *Restore) appendSlots(
	ctx context.Context, log string, bounds sharedlog.Bounds, slots [][]byte,
) error {
	s := r.store
	if len(slots) == 0 {
		return nil
	}
	if err := r.checkNotTakenOver(ctx); err != nil {
		return err
	}
	failed := false
	return retryRequest(ctx, func() error {
		if failed {
			current, err := s.boundsOf(ctx, log)
			if err != nil {
				return err
			}
			written := min(max(current.Last, bounds.Last)-bounds.Last, uint64(len(slots)))
			bounds.Last += written
			slots = slots[written:]
		}
		err := s.remote.bulk().Append(ctx, s.prefix+"/"+log, bounds, slots)
		failed = err != nil
		return err
	})
}

// checkNotTakenOver fails if another restore has taken over.
func (r *Restore) checkNotTakenOver(ctx context.Context) error {
	s := r.store
	var next []byte
	err := retryRequest(ctx, func() (err error) {
		next, err = s.readSlot(ctx, s.prefix, MarkerLog(s.service), r.markerSlot+1)
		return err
	})
	if next != nil {
		return s.errTakenOver()
	}
	return err
}

// writeBlobs uploads the snapshot and the base of a log to the shared store.
func (r *Restore) writeBlobs(ctx context.Context, log *SourceLog) error {
	if log.Snapshot != nil {
		content := log.Snapshot.Open(ctx)
		defer content.Close()
		set := r.store.snapshotSet(log.Name, snapshotsName)
		if err := set.Save(ctx, content, log.Snapshot.Size); err != nil {
			return err
		}
	}
	if log.Base == nil {
		return nil
	}
	// A base is valid only while the log has the slot that it is saved under. That is normally the
	// last slot that the base covers, but a file store trims that slot too. Save the base under the
	// first remaining slot instead.
	bases := r.store.snapshotSet(log.Name, baseName)
	hashed := log.Base.Open(ctx)
	defer hashed.Close()
	head, err := headAt(ctx, bases.Log(), log.First, hashed)
	if err != nil {
		return err
	}
	content := log.Base.Open(ctx)
	defer content.Close()
	encoded := head.Encode()
	size := int64(len(encoded)) + log.Base.Size
	return bases.Save(ctx, io.MultiReader(bytes.NewReader(encoded), content), size)
}

// clearStale deletes the snapshots and bases of a log that an interrupted restore has left behind.
// It also deletes the log's slots, unless the source has that log.
func (r *Restore) clearStale(ctx context.Context, log string) error {
	for _, kind := range []string{snapshotsName, baseName} {
		set := r.store.snapshotSet(log, kind)
		if err := set.Clear(ctx); err != nil {
			return err
		}
	}
	if slices.Contains(r.logNames(), log) {
		return nil
	}
	return r.clearSlots(ctx, log)
}

// clearSlots deletes the slots that this restore or an interrupted one has written to a shared store.
func (r *Restore) clearSlots(ctx context.Context, log string) error {
	s := r.store
	if !s.Shared() {
		return nil // each attempt has a new staging directory
	}
	if err := r.checkNotTakenOver(ctx); err != nil {
		return err
	}
	return s.remote.bulk().Clear(ctx, s.prefix+"/"+log)
}
