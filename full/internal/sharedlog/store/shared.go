package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"path/filepath"
)

// shared implements backend for every kind of store that several processes use.
type shared struct{ *Store }

// check implements backend. It also sets the prefix, and rejects logs that have gaps or have lost
// writes. Every start and every command that reads the store calls check before writing anything.
func (s shared) check(ctx context.Context, dir *Directory) (location, error) {
	loc, err := s.findData(ctx, dir)
	if err != nil {
		return loc, err
	}
	if !s.gapsChecked {
		if err := retryRequest(ctx, func() error { return s.checkGaps(ctx) }); err != nil {
			return loc, s.requestError(err)
		}
		s.gapsChecked = true
	}
	return loc, s.checkLosses(ctx)
}

// findData sets the prefix, and fails if the data there does not belong to dir and to the service.
func (s shared) findData(ctx context.Context, dir *Directory) (location, error) {
	loc, err := s.locateData(ctx, dir)
	if err != nil {
		return loc, err
	}
	s.prefix = loc.prefix
	if err := s.checkLocation(dir, loc); err != nil || loc.found || !IsBuiltIn(s.service) {
		return loc, err
	}
	log := builtIn[s.service].firstLog
	owner, err := s.ownerOf(ctx, loc.prefix, log)
	return loc, cmp.Or(err, s.checkOwner(log, owner))
}

// mark creates the marker in the shared store if there is none, and returns the data's ID.
func (s shared) mark(ctx context.Context, dir *Directory, loc location) (string, error) {
	if loc.markerSlot > 0 {
		return loc.marker.ID, nil
	}
	marker := sharedMarker{Service: s.service, ID: rand.Text()}
	if dir.marker != nil {
		marker.ID = dir.marker.ID // the store was restored from a backup that predates its marker
	}
	if _, err := s.createSlot(ctx, MarkerLog(s.service), 1, marker.encode()); err != nil {
		return "", err
	}
	// Another process, or a restore, may have created the marker first.
	loc, err := s.probePrefix(ctx, s.prefix, dir)
	if err != nil {
		return "", err
	}
	return loc.marker.ID, s.checkLocation(dir, loc)
}

func (s shared) openLog(ctx context.Context, name string, trim Option) (Log, string, error) {
	if err := s.claimLog(ctx, name); err != nil {
		return nil, "", err
	}
	local, err := openLocalSnapshot(filepath.Join(s.dir, name))
	if err != nil {
		return nil, "", fmt.Errorf("store: snapshots of log %s: %w", name, err)
	}
	log, err := s.openGuarded(name)
	if err != nil {
		return nil, "", err
	}
	if s.dir != "" && !s.Offline {
		log = s.newRecorder(name, log)
	}
	return s.newSharedLog(name, log, local, trim), fmt.Sprintf("%s/%s in %s", s.prefix, name, s.where), nil
}

func (s shared) setting(ctx context.Context, name, value string) (string, error) {
	log := settingsName + "/" + name
	if err := s.claimLog(ctx, log); err != nil {
		return "", err
	}
	stored, err := s.createSlot(ctx, log, 1, []byte(value))
	return string(stored), err
}

// openEngine returns the engine of a log under the service's prefix. It sends no request.
func (s *Store) openEngine(name string) (sharedEngine, error) {
	return s.remote.engineAt(s.prefix + "/" + name)
}
