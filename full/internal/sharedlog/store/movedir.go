package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"dongne/full/internal/disk"
)

// A Move keeps its state in a subdirectory of the service's data directory:
//
//	.move/label    random; stays the same when an interrupted move is run again
//	.move/files/   the new logs and settings, if the target is files
//	.move/record   a moveRecord; no service starts while it exists
const (
	moveStageName = ".move"
	labelName     = "label"
	stagedName    = "files"
	recordName    = "record"

	// retiredPrefix starts the name of the subdirectory that has the files from before a move.
	retiredPrefix = "before-move-"
	// ReplacedPrefix does the same for the files from before restore -replace.
	ReplacedPrefix = "before-restore-"
)

// A moveRecord lists the steps of a Move that remain after Commit. Each of them can be repeated.
type moveRecord struct {
	Label   string `json:"label"`
	Attempt string `json:"attempt,omitempty"` // the value of sharedMarker.Restoring in the target
	Slot    uint64 `json:"slot,omitempty"`    // the slot of the target's current marker

	Retire      []string         `json:"retire"` // entries of the data directory to move into RetiredName
	RetiredName string           `json:"retired_name"`
	Marker      *directoryMarker `json:"marker"`
	MarkerName  string           `json:"marker_name"`
}

// IsMoving reports whether a move in a data directory has been committed but is not complete.
func IsMoving(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, moveStageName, recordName))
	return err == nil
}

// IsMoveDirectory reports whether a subdirectory of a service's data directory holds the state of a
// move, or the files from before a move or a restore. A service does not use these.
func IsMoveDirectory(name string) bool {
	return name == moveStageName || strings.HasPrefix(name, retiredPrefix) ||
		strings.HasPrefix(name, ReplacedPrefix)
}

func (m *Move) stagePath(name string) string { return filepath.Join(m.dir, moveStageName, name) }

// createStage creates the directory .move, and deletes the staged files of an interrupted move.
func (m *Move) createStage() error {
	if err := os.RemoveAll(m.stagePath(stagedName)); err != nil {
		return err
	}
	// The service must be able to see the record, even if root runs the move.
	if err := disk.MkdirAll(m.stagePath(stagedName), 0o755); err != nil {
		return err
	}
	if m.lock == nil {
		if err := m.lockDirectory(); err != nil {
			return err
		}
	}
	return disk.WriteFile(m.stagePath(labelName), []byte(m.label), uniqueTemp)
}

func readMoveRecord(path string) (*moveRecord, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var record moveRecord
	if err := json.Unmarshal(data, &record); err != nil || record.Marker == nil {
		return nil, fmt.Errorf("DATA_DIR: %s is damaged", path)
	}
	return &record, nil
}

func (m *Move) writeRecord() (err error) {
	record := m.record
	record.Retire, err = StoreEntries(m.dir, m.from.service, m.source)
	if err != nil {
		return err
	}
	if exists(filepath.Join(m.dir, record.MarkerName)) {
		record.Retire = append(record.Retire, record.MarkerName)
	}
	name := retiredPrefix + time.Now().UTC().Format("20060102-150405")
	record.RetiredName = name
	for n := 2; exists(filepath.Join(m.dir, record.RetiredName)); n++ {
		record.RetiredName = fmt.Sprintf("%s-%d", name, n)
	}
	if err := ChownToOwnerOf(m.dir, m.stagePath(stagedName)); err != nil {
		return err
	}
	data, err := json.Marshal(record)
	if err != nil {
		return err
	}
	return disk.WriteFile(m.stagePath(recordName), data, uniqueTemp)
}

// StoreEntries returns the entries of a service's data directory that hold its settings and logs, or
// data that is derived from them and depends on the store. source may be nil.
func StoreEntries(dir, service string, source *Source) (names []string, err error) {
	var logs []string
	if source != nil && !source.Shared {
		logs, err = fileLogNames(dir, service) // includes the empty ones
		if err != nil {
			return nil, err
		}
	}
	if source != nil {
		for _, log := range source.Logs {
			logs = append(logs, log.Name)
		}
	}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, entry := range entries {
		name := entry.Name()
		isLog := slices.Contains(logs, name) || usesDirectory(service, name)
		isSettings := name == settingsName && source != nil && len(source.Settings) > 0
		isHistory := keepsHistory(service) && (name == "history" || name == snapshotName)
		if isLog || isSettings || isHistory || name == lostWritesDirName {
			names = append(names, name)
		}
	}
	return names, nil
}

// ChownToOwnerOf makes the owner of dir the owner of all files in the given tree. It does nothing
// unless this process runs as the root user.
func ChownToOwnerOf(dir, tree string) error {
	info, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 {
		return err
	}
	owner := info.Sys().(*syscall.Stat_t)
	return filepath.WalkDir(tree, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}

// switchDirectory moves the old files into the Retired directory, and puts the new files and the
// new marker in their place.
func (m *Move) switchDirectory() error {
	retired := m.Retired()
	if retired != "" {
		if err := disk.MkdirAll(retired, 0o755); err != nil {
			return err
		}
		if err := renameEntries(m.record.Retire, m.dir, retired); err != nil {
			return err
		}
	}
	staged, err := subdirectories(m.stagePath(stagedName))
	if err != nil {
		return err
	}
	for _, name := range staged {
		from := filepath.Join(m.stagePath(stagedName), name)
		if err := os.Rename(from, filepath.Join(m.dir, name)); err != nil {
			return err
		}
	}
	if err := writeMarker(m.dir, m.record.MarkerName, m.record.Marker); err != nil {
		return err
	}
	// Remove the label first, so that a later move never reuses it.
	if err := os.RemoveAll(m.stagePath(labelName)); err != nil {
		return err
	}
	if err := os.RemoveAll(m.stagePath("")); err != nil {
		return err
	}
	return disk.SyncDir(m.dir)
}

// renameEntries moves the named entries from one directory to another. It skips the entries that
// already exist in the destination.
func renameEntries(names []string, from, to string) error {
	for _, name := range names {
		if exists(filepath.Join(to, name)) {
			continue
		}
		if err := os.Rename(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	return errors.Join(disk.SyncDir(to), disk.SyncDir(from))
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
