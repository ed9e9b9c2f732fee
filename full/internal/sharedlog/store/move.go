package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"dongne/full/internal/disk"
)

// A Move takes a stopped service from one store to another. Call Begin, Copy, Fence, Seal, Commit and
// Finish, in that order, and then Close. An interrupted move is planned and run again from the start.
//
//	step     afterwards, the service can start on
//	Begin    the source; the target is marked as incomplete
//	Copy     the source
//	Fence    neither, if the source is shared, because it is marked as moved
//	Seal     the same; processes that still run on a shared source cannot write (seal.go)
//	Commit   neither; the data directory has a record of the remaining steps (movedir.go)
//	Finish   the target
type Move struct {
	// Restore writes the target. It is nil if the data is already there.
	Restore  *Restore
	Warnings []string

	from, to    *Store
	dir         string
	lock        *os.File // the data directory, with an exclusive lock
	label       string
	source      *Source
	fenced      bool        // this attempt has marked the source as moved
	wasFenced   bool        // the source was already marked as moved, so it may be sealed
	movedBefore bool        // the source is marked as moved by an earlier, completed move
	record      *moveRecord // nil if nothing remains to be done
}

// moveLabelPrefix distinguishes the label of a move from the label of a restore.
const moveLabelPrefix = "move-"

// ErrNoData is returned by PlanMove if the service has no data in the store.
var ErrNoData = errors.New("found no data")

// PlanMove locks a service's data directory and verifies that the service's data can be moved. The
// arguments from and to are values of STORE, in the form that Open accepts. PlanMove changes
// neither store. convert may be nil.
func PlanMove(ctx context.Context, from, to, dir, service string, convert Converter) (*Move, error) {
	m := &Move{dir: dir}
	var err error
	m.from, err = Open(from, dir, service)
	if err != nil {
		return nil, fmt.Errorf("STORE: %w", err)
	}
	m.from.isMoveSource = true
	m.to, err = Open(to, dir, service)
	if err != nil {
		return nil, err
	}
	if err := m.plan(ctx, convert); err != nil {
		m.Close()
		return nil, err
	}
	return m, nil
}

func (m *Move) plan(ctx context.Context, convert Converter) error {
	if err := m.lockDirectory(); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if IsMoving(m.dir) {
		return m.planRemainingSteps(ctx)
	}
	dir, loc, err := m.from.verifyPairing(ctx)
	if err != nil {
		if m.isAlreadyOnTarget(ctx) {
			return nil
		}
		return err
	}
	if !loc.found {
		return ErrNoData
	}
	if dir.InFiles() && dir.InSharedStore() {
		return fmt.Errorf("DATA_DIR: %s was used both with files and with a shared store; start %s once "+
			"with this version, so that it records which of them it uses", m.dir, m.from.service)
	}
	saved, _ := os.ReadFile(m.stagePath(labelName)) // the first attempt has none
	m.label = cmp.Or(string(saved), moveLabelPrefix+rand.Text())
	m.wasFenced = loc.marker.Moved != ""
	m.record = &moveRecord{MarkerName: dir.markerName, Label: m.label}
	if m.wasFenced && loc.marker.Moved != m.label {
		switched, err := m.planSwitch(ctx, dir, loc.marker)
		if switched || err != nil {
			return err
		}
	}
	if err := m.openSource(ctx); err != nil {
		return err
	}
	m.to.dir = m.stagePath(stagedName)
	m.Restore, err = m.to.PlanRestore(ctx, m.label, m.source, convert)
	if err != nil {
		return err
	}
	m.Warnings = append(m.Warnings, m.Restore.Warnings...)
	return nil
}

// isAlreadyOnTarget reports whether a move has already switched the data directory to the target.
// The directory's marker names no server, so it also matches an old backup that was restored into
// the target. A shared target therefore counts only if a move wrote it.
func (m *Move) isAlreadyOnTarget(ctx context.Context) bool {
	dir, loc, err := m.to.verifyPairing(ctx)
	if err != nil || !loc.found || dir.marker == nil || m.from.checkDirectory(dir) == nil {
		return false
	}
	return !m.to.Shared() || strings.HasPrefix(loc.marker.Restored, moveLabelPrefix)
}

func (m *Move) lockDirectory() error {
	lock, err := os.Open(m.dir)
	if err != nil {
		return err
	}
	m.lock = lock
	// Ignore errors other than ErrLocked, because some network file systems cannot lock a
	// directory.
	if err := disk.TryLockFile(lock); errors.Is(err, disk.ErrLocked) {
		return m.errRunning(err)
	}
	return nil
}

func (m *Move) errRunning(cause error) error {
	return fmt.Errorf("%s or another move is running in %s; stop it first: %w", m.from.service, m.dir, cause)
}

// planSwitch handles a source that another move has already marked as moved. If that move had the
// same target, dir belongs to another process of the service. The directory then only needs to be
// switched to the target, and planSwitch returns true.
//
// If that move had a different target, planSwitch returns false so that the old data is copied once
// more. This is allowed only if dir has no marker.
func (m *Move) planSwitch(ctx context.Context, dir *Directory, source sharedMarker) (bool, error) {
	if m.to.Shared() {
		loc, err := m.to.locateData(ctx, &Directory{})
		if err != nil {
			return false, err
		}
		m.to.prefix = loc.prefix
		if loc.marker.Restored == source.Moved {
			m.record.Marker = m.to.newDirectoryMarker(loc.marker.ID)
			if dir.marker != nil && *dir.marker == *m.record.Marker {
				m.record = nil
			}
			return true, nil
		}
	}
	if dir.marker != nil {
		return false, fmt.Errorf("the data of %s was already moved from %s to %s. To copy the old data once "+
			"more, without the writes since then, give it an empty data directory",
			m.from.service, m.from.Place(), source.MovedTo)
	}
	m.movedBefore = true
	m.Warnings = append(m.Warnings, fmt.Sprintf("%s was moved to %s before; this copy lacks the writes "+
		"since then", m.from.service, source.MovedTo))
	return false, nil
}

// planRemainingSteps resumes a move that was interrupted after Commit.
func (m *Move) planRemainingSteps(ctx context.Context) (err error) {
	m.record, err = readMoveRecord(m.stagePath(recordName))
	if err != nil {
		return err
	}
	want := m.record.Marker
	matches := m.to.checkDirectory(&Directory{marker: want}) == nil
	if matches && m.to.Shared() {
		m.to.prefix = want.Prefix
		marker, _, err := m.to.readSharedMarker(ctx, want.Prefix)
		if err != nil {
			return err
		}
		incomplete := marker.Restoring != ""
		matches = marker.ID == want.ID && (!incomplete || marker.Restoring == m.record.Attempt)
	}
	if !matches {
		return fmt.Errorf("an interrupted move has already copied %s to %s; run it again with that target",
			m.to.service, want.describeLocation())
	}
	return nil
}

func (m *Move) openSource(ctx context.Context) (err error) {
	if m.from.Shared() {
		sources, err := OpenShared(ctx, []*Store{m.from})
		if err == nil {
			m.source = sources[0]
		}
		return err
	}
	m.source, err = OpenFiles(ctx, m.dir, m.from.service)
	if errors.Is(err, disk.ErrLocked) {
		return m.errRunning(err)
	}
	return err
}

// Target describes where the data is after the move.
func (m *Move) Target() string { return m.to.Place() }

// Retired returns the directory that has the old files after Finish, or "" if there are none.
func (m *Move) Retired() string {
	if m.record == nil || len(m.record.Retire) == 0 {
		return ""
	}
	return filepath.Join(m.dir, m.record.RetiredName)
}

// Begin marks the target as incomplete.
func (m *Move) Begin(ctx context.Context) error {
	if m.Restore == nil {
		return nil
	}
	if err := m.createStage(); err != nil {
		return err
	}
	return m.Restore.Begin(ctx)
}

// Copy writes and verifies the target. It fails if the source has changed in the meantime.
func (m *Move) Copy(ctx context.Context) error {
	if m.Restore == nil {
		return nil
	}
	if err := m.Restore.Copy(ctx); err != nil {
		return err
	}
	return m.checkUnchanged(ctx)
}

// checkUnchanged fails if a process has written to a shared source. A source in files needs no
// check, because the move holds its locks.
func (m *Move) checkUnchanged(ctx context.Context) error {
	if !m.from.Shared() {
		return nil
	}
	cuts, err := cutLogs(ctx, []*Store{m.from})
	if err == nil && !maps.Equal(cuts[0].lastSlots(), m.source.lastSlots) {
		return m.errSourceGrew()
	}
	return err
}

func (m *Move) errSourceGrew() error {
	return fmt.Errorf("%s is running, because its logs in %s grew during the copy; stop all of its "+
		"processes", m.from.service, m.from.Place())
}

func (m *Move) warnUnfenced(cause error) {
	m.Warnings = append(m.Warnings, fmt.Sprintf("cannot mark %s as moved, so make sure that no "+
		"process of %s runs on it: %v", m.from.Place(), m.from.service, cause))
}

// Fence marks a shared source as moved, so that no process starts on it, and verifies that it has
// not changed. If it fails, call Unfence.
func (m *Move) Fence(ctx context.Context) error {
	if m.Restore == nil || !m.from.Shared() {
		return nil
	}
	if !m.movedBefore {
		err := m.markSource(ctx, m.label, m.Target())
		if rejectsWrites(err) {
			m.warnUnfenced(err)
		} else if err != nil {
			return err
		}
	}
	return m.checkUnchanged(ctx)
}

// Unfence removes the mark that Fence wrote, so that processes can start on the source again. It
// does nothing if an earlier attempt had already marked the source, because that attempt may also
// have sealed it. Unfence must not be called after Seal.
func (m *Move) Unfence(ctx context.Context) error {
	if !m.fenced || m.wasFenced {
		return nil
	}
	return m.markSource(ctx, "", "") // empty values remove the mark
}

// markSource records in the source's marker that the data was moved. label identifies the move, and
// target describes the new store. If both are empty, markSource removes that mark.
func (m *Move) markSource(ctx context.Context, label, target string) error {
	marker, slot, err := m.from.readSharedMarker(ctx, m.from.prefix)
	if err != nil {
		return err
	}
	marker.ID = cmp.Or(marker.ID, m.source.ID, rand.Text())
	marker.Moved = label
	marker.MovedTo = target
	err = m.from.appendMarker(ctx, slot, marker)
	if err == nil {
		m.fenced = label != ""
	}
	return err
}

// Commit records in the data directory that the service continues on the target.
func (m *Move) Commit() error {
	if m.record == nil || IsMoving(m.dir) {
		return nil
	}
	if r := m.Restore; r != nil {
		m.record.Marker = m.to.newDirectoryMarker(r.id)
		m.record.Attempt = r.attempt
		m.record.Slot = r.markerSlot
	} else if err := m.createStage(); err != nil {
		return err
	}
	return m.writeRecord()
}

// Finish marks the target as complete, and switches the data directory to it.
func (m *Move) Finish(ctx context.Context) error {
	if m.record == nil {
		return nil
	}
	if m.record.Attempt != "" {
		complete := sharedMarker{ID: m.record.Marker.ID, Restored: m.record.Label}
		if err := m.to.appendMarker(ctx, m.record.Slot, complete); err != nil {
			return err
		}
	}
	return m.switchDirectory()
}

// Close releases the locks.
func (m *Move) Close() {
	if m.source != nil {
		m.source.Close() // it was only read
	}
	if m.lock != nil {
		m.lock.Close()
	}
}
