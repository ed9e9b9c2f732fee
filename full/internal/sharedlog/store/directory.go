package store

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/disk"
	"dongne/full/internal/serve"
)

const (
	// MarkerName is the file in a data directory that records whose data it holds, and where.
	MarkerName = "store.json"
	// RestoringName is the subdirectory that exists in a data directory until a restore completes.
	RestoringName = ".restoring"

	fileEngine = "file"
)

// directoryMarker is the content of the file MarkerName. It has no server address and no
// credentials.
type directoryMarker struct {
	Service string `json:"service"`
	Engine  string `json:"engine"`
	Table   string `json:"table,omitempty"`
	Prefix  string `json:"prefix,omitempty"`
	ID      string `json:"id,omitempty"`
}

// describeLocation returns a phrase for error messages that says where the data is stored.
func (m *directoryMarker) describeLocation() string {
	place := kindNamed(m.Engine).title
	if m.Table != "" {
		place = fmt.Sprintf("the %s table %q", place, m.Table)
	}
	if m.Prefix != "" {
		place += fmt.Sprintf(" under the prefix %q", m.Prefix)
	}
	return place
}

// storeSetting returns an example of the STORE setting that selects the data, with placeholders for
// the server. It leaves the service's name out of the prefix, so that the example also works for a
// gateway, which passes the same STORE to all services.
func (m *directoryMarker) storeSetting() string {
	if m.Engine == fileEngine {
		return "STORE=file"
	}
	kind := kindNamed(m.Engine)
	setting := fmt.Sprintf("STORE=%s://%s", m.Engine, cmp.Or(m.Table, "HOST:PORT"))
	separator := "/"
	if kind.prefixInQuery {
		setting += "/DATABASE"
		separator = "?" + prefixParameter + "="
	}
	if m.Prefix == kind.prefix+m.Service {
		return setting
	}
	return setting + separator + strings.TrimSuffix(m.Prefix, "/"+m.Service)
}

// Directory describes where a service's data is, according to its data directory.
type Directory struct {
	marker     *directoryMarker // nil if the directory has no marker for the service
	markerName string

	// If there is no marker, the location is inferred from the subdirectories. fileLogs lists the
	// subdirectories that contain a log of package filelog. sharedLogs lists the ones that hold the
	// local snapshot of a shared log, or are named like a shared log. others lists the remaining
	// subdirectories whose names are valid log names.
	fileLogs   []string
	sharedLogs []string
	others     []string
}

// InFiles reports whether the directory holds the service's logs.
func (d *Directory) InFiles() bool {
	if d.marker != nil {
		return d.marker.Engine == fileEngine
	}
	return len(d.fileLogs) > 0
}

// InSharedStore reports whether the service's logs are in a shared store. Both InFiles and
// InSharedStore are true if a version without markers used the directory in both ways.
func (d *Directory) InSharedStore() bool {
	if d.marker != nil {
		return d.marker.Engine != fileEngine
	}
	return len(d.sharedLogs) > 0
}

// ReadDirectory examines the data directory of a service without changing it. It fails if the
// directory belongs to another service or if a restore into it is incomplete.
func ReadDirectory(dir, service string) (*Directory, error) {
	d := &Directory{markerName: MarkerName}
	if dir == "" {
		return d, nil
	}
	if err := CheckRestored(dir); err != nil {
		return nil, err
	}
	if IsMoving(dir) {
		return nil, fmt.Errorf("DATA_DIR: the move of %s is not complete; if it is no longer running, "+
			"run the same move command again", dir)
	}
	names, err := subdirectories(dir)
	if err != nil {
		return nil, err
	}
	d.marker, err = readMarker(filepath.Join(dir, MarkerName))
	if err != nil {
		return nil, err
	}
	owner := builtInOwner(names, service)
	if d.marker != nil {
		owner = d.marker.Service
	} else if !IsBuiltIn(service) {
		owner = "" // a custom service can give its logs any name, so the names prove nothing
	}
	if owner != "" && owner != service {
		// Earlier versions let services with different log names use one directory.
		hasOwnData := slices.ContainsFunc(names, func(name string) bool {
			return indicatesService(service, name) && !indicatesService(owner, name)
		})
		if !hasOwnData {
			return nil, fmt.Errorf("DATA_DIR: %s holds the data of %s, not of %s; "+
				"give each service its own directory", dir, owner, service)
		}
		d.markerName = "store-" + service + ".json"
		d.marker, err = readMarker(filepath.Join(dir, d.markerName))
		if err != nil {
			return nil, err
		}
	}
	if d.marker != nil {
		return d, nil
	}
	return d, d.classifySubdirectories(dir, service, names)
}

// OwnerOf returns the service that uses dir as its data directory, or "" if that is unknown.
func OwnerOf(dir string) (string, error) {
	marker, err := readMarker(filepath.Join(dir, MarkerName))
	if err != nil {
		return "", err
	}
	if marker != nil {
		return marker.Service, nil
	}
	names, err := subdirectories(dir)
	return builtInOwner(names, ""), err
}

// fileLogEntry matches the names of the files that package filelog writes.
var fileLogEntry = regexp.MustCompile(`^(\d{20}\.(log|snapshot)|floor)$`)

// classifySubdirectories fills fileLogs, sharedLogs and others for a directory without a marker.
func (d *Directory) classifySubdirectories(dir, service string, names []string) error {
	for _, name := range names {
		known := usesDirectory(service, name)
		if IsBuiltIn(service) && !known {
			continue
		}
		entries, err := os.ReadDir(filepath.Join(dir, name))
		if err != nil && known {
			return fmt.Errorf("DATA_DIR: %w", err)
		}
		isFileLog, hasSnapshot := false, false
		for _, entry := range entries {
			isFileLog = isFileLog || fileLogEntry.MatchString(entry.Name())
			hasSnapshot = hasSnapshot || entry.Name() == snapshotName
		}
		if isFileLog {
			d.fileLogs = append(d.fileLogs, name)
		}
		// Package filelog always creates the file LOCK in a log's directory. If that file is
		// missing, the directory was used with a shared store.
		neverLocked := !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == "LOCK" })
		switch {
		case hasSnapshot || known && !isFileLog && neverLocked:
			d.sharedLogs = append(d.sharedLogs, name)
		case !isFileLog && checkName(name) == nil:
			d.others = append(d.others, name)
		}
	}
	return nil
}

// subdirectories returns the names of the directories in dir, following symbolic links.
func subdirectories(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("DATA_DIR: %w", err)
	}
	var names []string
	for _, entry := range entries {
		info, err := os.Stat(filepath.Join(dir, entry.Name()))
		if err == nil && info.IsDir() {
			names = append(names, entry.Name())
		}
	}
	return names, nil
}

// readMarker reads a marker file. It returns nil if the file does not exist.
func readMarker(path string) (*directoryMarker, error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("DATA_DIR: %w", err)
	}
	var marker directoryMarker
	err = json.Unmarshal(data, &marker)
	if err != nil || marker.Service == "" || marker.Engine == "" {
		return nil, fmt.Errorf("DATA_DIR: %s is damaged; check that STORE is correct, then delete "+
			"the file, and the next start writes it again", path)
	}
	return &marker, nil
}

// writeMarker creates or replaces a marker file atomically.
func writeMarker(dir, name string, marker *directoryMarker) error {
	data, err := json.MarshalIndent(marker, "", "  ")
	if err != nil {
		return err
	}
	if err := disk.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return disk.Write(filepath.Join(dir, name), uniqueTemp, func(file *os.File) error {
		// The service must be able to read the marker even if root wrote it, as in `pay verify`.
		if err := file.Chmod(0o644); err != nil {
			return err
		}
		_, err := file.Write(append(data, '\n'))
		return err
	})
}

// CheckRestored returns an error if a restore into dir is running or was interrupted. It also
// checks the parent directory, because the gateway restores all services into that directory at
// once.
func CheckRestored(dir string) error {
	for _, target := range []string{filepath.Clean(dir), filepath.Join(dir, "..")} {
		if _, err := os.Stat(filepath.Join(target, RestoringName)); err == nil {
			return fmt.Errorf("DATA_DIR: the restore into %s is not complete; "+
				"if it is no longer running, run the same restore command again", target)
		}
		// Earlier versions restored into a directory next to the target, and then renamed it.
		sibling := target + RestoringName
		if _, err := os.Stat(sibling); err != nil {
			continue
		}
		if entries, _ := os.ReadDir(target); len(entries) == 0 {
			return fmt.Errorf("DATA_DIR: the restore into %s is not complete; "+
				"run the restore again, and then delete %s", target, sibling)
		}
	}
	return nil
}

// CheckUnlocked returns disk.ErrLocked if a process holds a file named LOCK in a service's data
// directory, or in one of its logs. It ignores the deeper locks of history files, because processes
// on a shared store can share those directories. It leaves all other errors to the service.
func CheckUnlocked(dir string) error {
	logLocks, _ := fs.Glob(os.DirFS(dir), "*/LOCK") // the pattern is valid
	for _, name := range slices.Concat([]string{"LOCK"}, logLocks) {
		f, err := os.Open(filepath.Join(dir, name))
		if err != nil {
			continue
		}
		err = disk.TryLockShared(f)
		f.Close()
		if errors.Is(err, disk.ErrLocked) && filepath.Dir(name) != RestoringName {
			return fmt.Errorf("cannot use %s: %w", dir, disk.LockedError(f.Name()))
		}
	}
	return nil
}

// ClaimDirectory checks and marks the data directory of a service that does not have the STORE
// setting.
func ClaimDirectory(ctx context.Context, dir, service string) error {
	s, err := Open(fileEngine, dir, service)
	if err != nil {
		return err
	}
	if err := s.claim(ctx); err != nil {
		return err
	}
	return s.markData(ctx)
}

// CheckMarks fails if serve.MarkData would reject the marks in a service's directory. It writes
// nothing, and does not see the marks in a shared store.
func CheckMarks(ctx context.Context, dir, service string) error {
	s, err := Open(fileEngine, dir, service)
	if err != nil {
		return err
	}
	return serve.MarkData(ctx, dryRun{s}, service)
}

// dryRun is a serve.SettingStore that discards new settings.
type dryRun struct{ *Store }

func (dryRun) Setting(_ context.Context, _, value string) (string, error) { return value, nil }
