package store

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"path"
	"slices"
)

// Restore writes a service's data into a shared store. From Begin until Complete, the service's marker keeps
// every process from starting on that data. A later Restore may take over in between; the earlier
// one can then write nothing more.
type Restore struct {
	store *Store
	label string
	id    string
	logs  []string
	stale []string // the logs that an interrupted restore has left
	slot  uint64   // the last one of the marker
	done  bool
}

// PlanRestore verifies that logs can be restored without overwriting anything except an incomplete
// restore. It writes nothing. marker is the value of the marker key that Copy.Keys returned, or nil.
// label identifies the restore across attempts: the plan does nothing if that restore is complete.
func (s *Store) PlanRestore(ctx context.Context, label string, marker []byte, logs []string) (*Restore, error) {
	var saved sharedMarker
	if marker != nil {
		if err := json.Unmarshal(marker, &saved); err != nil {
			return nil, fmt.Errorf("the marker of %s in the backup is invalid: %w", s.service, err)
		}
	}
	at, err := s.locate(ctx, &Directory{})
	if err != nil {
		return nil, err
	}
	s.prefix = at.prefix
	r := &Restore{store: s, label: label, id: cmp.Or(saved.ID, rand.Text()), logs: logs, slot: at.markerSlot}
	if at.marker.Restored == label {
		r.id, r.done = at.marker.ID, true
		return r, nil
	}
	if at.found && at.marker.Restoring == "" {
		advice := "use another prefix"
		if path.Base(s.prefix) == s.service { // any other prefix may have the keys of other services
			advice += fmt.Sprintf(", or stop %s and delete its keys (etcdctl del --prefix %s/)", s.service, s.prefix)
		}
		return nil, fmt.Errorf("STORE: %s already has data of %s under the prefix %q, and nothing is "+
			"overwritten; %s", s.where, s.service, s.prefix, advice)
	}
	existing, err := s.listLogs(ctx, 0)
	if err == nil && at.found {
		r.stale, err = s.claimedLogs(ctx, existing)
	}
	if err != nil {
		return nil, err
	}
	for _, log := range logs {
		if slices.Contains(existing, log) && !slices.Contains(r.stale, log) {
			return nil, fmt.Errorf("STORE: %s already has keys under %s/%s, and nothing is overwritten; "+
				"use another prefix, such as %q", s.where, s.prefix, log, s.prefix+"/"+s.service)
		}
	}
	return r, nil
}

// claimedLogs returns the logs whose recorded owner is this service.
func (s *Store) claimedLogs(ctx context.Context, logs []string) (claimed []string, err error) {
	for _, log := range logs {
		owner, err := s.readSlot(ctx, s.prefix, ownerLog(log), 1)
		if err != nil {
			return nil, err
		}
		if string(owner) == s.service {
			claimed = append(claimed, log)
		}
	}
	return claimed, nil
}

// Begin marks the data as incomplete, and deletes what an interrupted restore has left.
func (r *Restore) Begin(ctx context.Context) error {
	if r.done {
		return nil
	}
	s := r.store
	if err := r.appendMarker(ctx, sharedMarker{Restoring: rand.Text()}); err != nil {
		return err
	}
	writer, err := r.writer()
	if err != nil {
		return err
	}
	for _, log := range r.stale {
		// The owner goes last, so that the next attempt still recognizes the log.
		for _, part := range []string{"base", "floor", "slot", "snapshots", "owner"} {
			if err := writer.Delete(ctx, s.prefix+"/"+log+"/"+part); err != nil {
				return err
			}
		}
	}
	for _, log := range r.logs {
		if err := s.claimLog(ctx, log); err != nil {
			return err
		}
	}
	return nil
}

// Paste writes keys, which have no prefix. next returns false after the last one.
func (r *Restore) Paste(ctx context.Context, next func() (Pair, bool, error)) error {
	if r.done {
		return nil
	}
	writer, err := r.writer()
	if err != nil {
		return err
	}
	return writer.Paste(ctx, r.store.prefix, next)
}

// MarkDirectory records in a data directory that it belongs to the restored data.
func (r *Restore) MarkDirectory(dir string) error {
	return writeMarker(dir, MarkerName, r.store.directoryMarker(r.id))
}

// Complete marks the data as complete.
func (r *Restore) Complete(ctx context.Context) error {
	if r.done {
		return nil
	}
	return r.appendMarker(ctx, sharedMarker{Restored: r.label})
}

// Prefix returns the prefix under which the data is restored.
func (r *Restore) Prefix() string { return r.store.prefix }

func (r *Restore) writer() (keyWriter, error) {
	return r.store.keys().writerUntil(r.Prefix()+"/"+MarkerLog(r.store.service), r.slot+1)
}

func (r *Restore) appendMarker(ctx context.Context, marker sharedMarker) error {
	s := r.store
	marker.Service, marker.ID = s.service, r.id
	value := marker.encode()
	stands, err := s.createSlot(ctx, MarkerLog(s.service), r.slot+1, value)
	if err != nil {
		return err
	}
	if !bytes.Equal(stands, value) {
		return fmt.Errorf("STORE: %s or another restore has started to use the prefix %q during this restore",
			s.service, s.prefix)
	}
	r.slot++
	return nil
}
