package store

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/snapshots"
	"dongne/full/internal/wait"
)

// sharedMarker is a slot of a service's marker log in a shared store. The last slot of that log is
// the current marker.
type sharedMarker struct {
	Service   string `json:"service"`
	ID        string `json:"id,omitempty"`        // random; identifies the data, also after a restore
	Restoring string `json:"restoring,omitempty"` // random; set while a restore is incomplete
	Restored  string `json:"restored,omitempty"`  // the label of the restore that completed
	Moved     string `json:"moved,omitempty"`     // the label of the move that took the data elsewhere
	MovedTo   string `json:"moved_to,omitempty"`  // the target of that move, for messages
}

func (m sharedMarker) encode() []byte {
	data, err := json.Marshal(m)
	if err != nil {
		panic("store: " + err.Error()) // strings always encode
	}
	return data
}

// MarkerLog returns the name of the log that holds a service's marker in a shared store.
func MarkerLog(service string) string { return settingsName + "/service-" + service }

// EncodeMarker returns the marker that a backup stores. The marker describes complete data with the
// given ID.
func EncodeMarker(service, id string) []byte { return sharedMarker{Service: service, ID: id}.encode() }

// MarkerID returns the ID in the result of EncodeMarker.
func MarkerID(data []byte) (string, error) {
	var marker sharedMarker
	err := json.Unmarshal(data, &marker)
	return marker.ID, err
}

// ownerLog returns the name of a second log that records which service owns the given log. Slot 1
// of that second log holds the name of the service.
func ownerLog(log string) string { return log + "/owner" }

// errRequest wraps the failure of a request to the shared store, which may succeed later.
var errRequest = errors.New("request failed")

// readSlot reads a slot of a log in the shared store. It returns nil if the slot does not exist,
// and an empty slice if it was trimmed.
func (s *Store) readSlot(ctx context.Context, prefix, name string, slot uint64) ([]byte, error) {
	log, err := s.remote.engineAt(prefix + "/" + name)
	if err != nil {
		return nil, err
	}
	data, err := log.Get(ctx, slot)
	switch {
	case err == nil:
		return data, nil
	case errors.Is(err, sharedlog.ErrAbsent):
		return nil, nil
	case errors.Is(err, sharedlog.ErrTrimmed):
		return []byte{}, nil
	}
	return nil, s.requestError(err)
}

func (s *Store) requestError(err error) error {
	if errors.Is(err, sharedlog.ErrRefused) || errors.Is(err, sharedlog.ErrDamaged) {
		return fmt.Errorf("store: %s: %w", s.where, err)
	}
	return fmt.Errorf("store: %s: %w: %w", s.where, errRequest, err)
}

// createSlot writes a slot unless it exists, and returns its content.
func (s *Store) createSlot(ctx context.Context, name string, slot uint64, value []byte) ([]byte, error) {
	log, err := s.openEngine(name)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	for {
		outcome, err := log.Create(ctx, slot, value)
		switch outcome {
		case sharedlog.Created:
			return value, nil
		case sharedlog.Taken:
			var data []byte
			data, err = log.Get(ctx, slot)
			if err == nil {
				return data, nil
			}
		case sharedlog.NotApplied:
			return nil, s.requestError(err)
		}
		if wait.Sleep(ctx, retryPause) != nil {
			return nil, errors.Join(ctx.Err(), err)
		}
	}
}

// readSharedMarker returns the service's current marker under a prefix, and the number of the slot
// that holds the marker. The number is 0 if there is no marker.
func (s *Store) readSharedMarker(ctx context.Context, prefix string) (sharedMarker, uint64, error) {
	var marker sharedMarker
	for slot := uint64(0); ; slot++ {
		data, err := s.readSlot(ctx, prefix, MarkerLog(s.service), slot+1)
		if err != nil || data == nil {
			return marker, slot, err
		}
		marker = sharedMarker{}
		if err := json.Unmarshal(data, &marker); err != nil {
			return marker, 0, fmt.Errorf("STORE: the marker %s/%s in %s is damaged: %w",
				prefix, MarkerLog(s.service), s.where, err)
		}
	}
}

// ownerOf returns the service that a log belongs to, or "" if that is not recorded.
func (s *Store) ownerOf(ctx context.Context, prefix, log string) (string, error) {
	owner, err := s.readSlot(ctx, prefix, ownerLog(log), 1)
	if err != nil || owner != nil || log != ShardsLog || !IsBuiltIn(s.service) {
		return string(owner), err
	}
	// Chat and pay both use ShardsLog. If no owner is recorded, the value in ShardsLog shows which
	// of the two wrote it (see LegacyOwner).
	shards, err := s.readSlot(ctx, prefix, ShardsLog, 1)
	return LegacyOwner(ShardsLog, string(shards)), err
}

// claimLog records that a log belongs to this service, and fails if it belongs to another.
func (s *Store) claimLog(ctx context.Context, log string) error {
	owner, err := s.createSlot(ctx, ownerLog(log), 1, []byte(s.service))
	if errors.Is(err, sharedlog.ErrFull) {
		owner, err = s.readSlot(ctx, s.prefix, ownerLog(log), 1) // a full store still serves reads
	}
	if err != nil {
		return err
	}
	if err := s.checkOwner(log, string(owner)); err != nil {
		return err
	}
	return s.addToIndex(ctx, log)
}

// logIndex returns the index of the service's logs and settings. The index has one object for each
// log or setting, with the same name. Copying the data needs this index, because a store cannot
// list its logs.
func (s *Store) logIndex() snapshots.Objects {
	return s.remote.objectsAt(s.prefix + "/" + MarkerLog(s.service) + "/logs")
}

func (s *Store) addToIndex(ctx context.Context, log string) error {
	_, err := s.logIndex().Get(ctx, log)
	if errors.Is(err, sharedlog.ErrAbsent) {
		err = s.logIndex().Put(ctx, log, []byte(s.service))
	}
	if err != nil && !errors.Is(err, sharedlog.ErrFull) {
		return s.requestError(err)
	}
	return nil
}

// appendMarker writes a marker to the slot after lastSlot. It fails if another process wrote that
// slot first.
func (s *Store) appendMarker(ctx context.Context, lastSlot uint64, marker sharedMarker) error {
	marker.Service = s.service
	value := marker.encode()
	stored, err := s.createSlot(ctx, MarkerLog(s.service), lastSlot+1, value)
	if err == nil && !bytes.Equal(stored, value) {
		return s.errTakenOver()
	}
	return err
}

func (s *Store) errTakenOver() error {
	return fmt.Errorf("%s, or another restore or move, has started to use %s", s.service, s.Place())
}

func (s *Store) checkOwner(log, owner string) error {
	if owner == "" || owner == s.service {
		return nil
	}
	return fmt.Errorf("STORE: %s/%s in %s belongs to %s, so %s cannot use the prefix %q; "+
		"use the prefix %q", s.prefix, log, s.where, owner, s.service, s.prefix, s.prefix+"/"+s.service)
}
