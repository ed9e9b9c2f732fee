package store

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog"
)

// location describes a service's data under one prefix of a store.
type location struct {
	prefix     string
	marker     sharedMarker
	markerSlot uint64 // 0 if there is no marker
	found      bool   // the prefix has a marker, or unmarked data from an earlier version
}

// claim verifies that the data directory and the store belong together, and then writes a marker to
// each. It does nothing once it has succeeded.
func (s *Store) claim(ctx context.Context) error {
	s.claimMu.Lock()
	defer s.claimMu.Unlock()
	if s.claimed {
		return nil
	}
	dir, loc, err := s.verifyPairing(ctx)
	if err != nil {
		return err
	}
	id, err := s.backend.mark(ctx, dir, loc)
	if err == nil && dir.marker == nil && s.dir != "" {
		err = writeMarker(s.dir, dir.markerName, s.newDirectoryMarker(id))
		if err != nil {
			err = fmt.Errorf("DATA_DIR: %w", err)
		}
	}
	// A service on a full disk or store still serves reads. A later start writes the markers.
	if err != nil && !disk.IsFull(err) && !errors.Is(err, sharedlog.ErrFull) {
		return err
	}
	s.claimed = true
	return nil
}

func (s *Store) newDirectoryMarker(id string) *directoryMarker {
	return &directoryMarker{
		Service: s.service,
		Engine:  s.kind.engine,
		Table:   s.table,
		Prefix:  s.prefix,
		ID:      id,
	}
}

// Exists reports whether the service has data in this store. It makes the same checks as Await,
// but writes nothing and does not wait.
func (s *Store) Exists(ctx context.Context) (bool, error) {
	s.claimMu.Lock()
	defer s.claimMu.Unlock()
	_, loc, err := s.verifyPairing(ctx)
	if err != nil || !loc.found {
		return false, err
	}
	err = retryRequest(ctx, func() error { return s.checkFormat(ctx) })
	return err == nil, err
}

// verifyPairing checks that the data directory and the store belong together.
func (s *Store) verifyPairing(ctx context.Context) (*Directory, location, error) {
	dir, err := ReadDirectory(s.dir, s.service)
	if err == nil {
		err = s.checkDirectory(dir)
	}
	if err != nil {
		return nil, location{}, err
	}
	loc, err := s.backend.check(ctx, dir)
	return dir, loc, err
}

// checkDirectory rejects a STORE that contradicts the data directory. It sends no request to the
// store.
func (s *Store) checkDirectory(dir *Directory) error {
	selected := s.newDirectoryMarker("")
	recorded := dir.marker
	switch {
	case recorded != nil:
		sameEngine := recorded.Engine == selected.Engine && recorded.Table == selected.Table
		if sameEngine && (!s.Shared() || slices.Contains(s.prefixes(), recorded.Prefix)) {
			return nil
		}
	case s.Shared() && dir.InFiles() && !dir.InSharedStore():
		recorded = &directoryMarker{Engine: fileEngine}
	case !s.Shared() && dir.InSharedStore() && !dir.InFiles():
		return fmt.Errorf("STORE: this setting selects files, but the data of %s is in a shared store (%s has "+
			"no log files); set STORE to the value that %s ran with",
			s.service, filepath.Join(s.dir, dir.sharedLogs[0]), s.service)
	default:
		return nil
	}
	return fmt.Errorf("STORE: this setting selects %s, but the data of %s for DATA_DIR=%s is in %s; set %s to "+
		"use that data. Changing STORE does not move data. To move it, run the command `move` with the "+
		"old STORE (see move -h). To use the other store without this data, first move the files out of "+
		"that directory", selected.describeLocation(), s.service, s.dir, recorded.describeLocation(),
		recorded.storeSetting())
}

// Place describes where the service's data is, without credentials.
func (s *Store) Place() string {
	if !s.Shared() {
		return s.kind.title
	}
	return fmt.Sprintf("%s under the prefix %q", s.where, s.prefix)
}

// checkLocation fails if the data at loc is incomplete, was moved away, or is not the data that the
// data directory was used with.
func (s *Store) checkLocation(dir *Directory, loc location) error {
	place := fmt.Sprintf("%s under the prefix %q", s.where, loc.prefix)
	const advice = "set STORE to the servers and prefix that it ran with, or restore a backup. " +
		"To use this store as it is, first move the files out of that directory"
	switch {
	case loc.marker.Restoring != "":
		return fmt.Errorf("STORE: the restore or move of %s into %s is not complete; if it is no "+
			"longer running, run the same command again", s.service, place)
	case loc.marker.Moved != "" && !s.isMoveSource:
		return s.errMoved(loc.marker)
	case loc.markerSlot > 0 && dir.marker != nil && dir.marker.ID != loc.marker.ID:
		return fmt.Errorf("STORE: %s holds data with ID %s, but %s with DATA_DIR=%s last used ID %s; %s",
			place, loc.marker.ID, s.service, s.dir, dir.marker.ID, advice)
	case loc.found || !dir.InSharedStore():
		return nil
	case dir.marker != nil || IsBuiltIn(s.service) || dir.InFiles():
		return fmt.Errorf("STORE: %s has no data of %s, but DATA_DIR=%s was used with a shared store "+
			"before; %s", place, s.service, s.dir, advice)
	case s.installation:
		// In versions without markers, an empty journal left no trace in the store, so finding no
		// data does not prove that STORE is wrong. Services that the gateway starts often have an
		// empty journal. It is safe to let them continue, because the gateway starts auth first,
		// and auth would have detected a wrong STORE.
		return nil
	}
	return fmt.Errorf("STORE: %s has no data of %s, but DATA_DIR=%s was used with a shared store "+
		"before; set STORE to the servers and prefix that it ran with. If %s has never stored "+
		"anything, delete %s", place, s.service, s.dir, s.service, filepath.Join(s.dir, dir.sharedLogs[0]))
}

// prefixes returns the prefixes under which the service's data may be, in order of precedence.
func (s *Store) prefixes() []string {
	if !s.hasPrefix {
		return []string{s.configuredPrefix}
	}
	return []string{s.configuredPrefix, s.configuredPrefix + "/" + s.service}
}

// locateData finds the service's data. If STORE has the prefix P, existing data may be under P or
// under P/service, and stays there. A new service uses P/service if P names an installation (see
// ForInstallation), and otherwise P.
func (s *Store) locateData(ctx context.Context, dir *Directory) (location, error) {
	if dir.marker != nil {
		return s.probePrefix(ctx, dir.marker.Prefix, dir)
	}
	prefixes := s.prefixes()
	for _, prefix := range prefixes {
		loc, err := s.probePrefix(ctx, prefix, dir)
		if err != nil || loc.found {
			return loc, err
		}
	}
	if s.installation {
		return location{prefix: prefixes[len(prefixes)-1]}, nil
	}
	return location{prefix: prefixes[0]}, nil
}

// probePrefix looks for the service's marker under a prefix, and then for data without a marker.
func (s *Store) probePrefix(ctx context.Context, prefix string, dir *Directory) (location, error) {
	marker, slot, err := s.readSharedMarker(ctx, prefix)
	loc := location{prefix: prefix, marker: marker, markerSlot: slot, found: slot > 0}
	if err != nil || loc.found {
		return loc, err
	}
	logs := []string{builtIn[s.service].firstLog}
	if !IsBuiltIn(s.service) {
		logs = slices.Concat([]string{journalName + "-" + s.service, journalName}, dir.sharedLogs, dir.others)
	}
	for _, log := range logs {
		loc.found, err = s.hasLog(ctx, prefix, log)
		if err != nil || loc.found {
			break
		}
	}
	return loc, err
}

// hasLog reports whether a log has slots and belongs to this service. A log whose owner is unknown
// counts as belonging to this service.
func (s *Store) hasLog(ctx context.Context, prefix, log string) (bool, error) {
	first, err := s.readSlot(ctx, prefix, log, 1)
	if err != nil || first == nil {
		return false, err
	}
	owner, err := s.ownerOf(ctx, prefix, log)
	if owner == "" && log == journalName {
		// Earlier versions used this log name only under the default prefix, which ends with the
		// name of the service.
		owner = path.Base(prefix)
	}
	return owner == "" || owner == s.service, err
}

// JournalName returns the name of the log that package journal uses for this service. It
// retries failed requests until ctx ends.
func (s *Store) JournalName(ctx context.Context) (string, error) {
	if err := s.claim(ctx); err != nil || !s.Shared() {
		return journalName, err
	}
	names := s.journalNames()
	for _, name := range names {
		var found bool
		err := s.retryUntilReachable(ctx, func() (err error) {
			found, err = s.hasLog(ctx, s.prefix, name)
			return err
		})
		if err != nil || found {
			return name, err
		}
	}
	return names[0], nil
}

// journalNames returns the names that the service's journal may have in a shared store. A new
// journal gets the first name, which depends on whether STORE has a prefix. An existing journal may
// have the other name, because different values of STORE can select the same keys, and a backup may
// be restored under another prefix.
func (s *Store) journalNames() []string {
	names := []string{journalName, journalName + "-" + s.service}
	if s.hasPrefix {
		slices.Reverse(names)
	}
	return names
}
