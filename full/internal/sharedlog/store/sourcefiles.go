package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
)

// UsesStore reports whether a service whose data is in files supports the STORE setting. It decides
// from the service's name and data directory, because its caller, the gateway, cannot see which
// variables a service declares.
func UsesStore(dir *Directory, service string) bool {
	if service == "geo" || service == "logs" {
		return false
	}
	return dir.marker != nil || IsBuiltIn(service) || slices.Contains(dir.fileLogs, journalName)
}

// OpenFiles opens the data that a service has in files in dir. It holds the locks of the
// logs until the Source is closed. The error wraps disk.ErrLocked if the service is running.
func OpenFiles(ctx context.Context, dir, service string) (*Source, error) {
	names, err := fileLogNames(dir, service)
	if err != nil {
		return nil, err
	}
	source := &Source{}
	source.Settings, err = readSettings(filepath.Join(dir, settingsName))
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		log, err := source.openFileLog(ctx, service, filepath.Join(dir, name))
		if err != nil {
			return nil, errors.Join(fmt.Errorf("log %s: %w", name, err), source.Close())
		}
		if log != nil {
			source.Logs = append(source.Logs, log)
		}
	}
	return source, nil
}

// fileLogNames returns the subdirectories of dir that hold a log of the service.
func fileLogNames(dir, service string) (logs []string, err error) {
	names, err := subdirectories(dir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		// Earlier versions let services with different log names use one directory.
		foreign := IsBuiltIn(service) && (LegacyOwner(name, "") != "" || name == journalName)
		if !usesDirectory(service, name) && (foreign || checkName(name) != nil) {
			continue
		}
		entries, err := os.ReadDir(filepath.Join(dir, name))
		if err != nil {
			return nil, fmt.Errorf("DATA_DIR: %w", err)
		}
		isLog := slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
			return fileLogEntry.MatchString(e.Name())
		})
		if isLog {
			logs = append(logs, name)
		}
	}
	return logs, nil
}

func readSettings(dir string) (map[string]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	values := map[string]string{}
	for _, entry := range entries {
		if entry.IsDir() || checkName(entry.Name()) != nil {
			continue
		}
		value, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			return nil, err
		}
		values[entry.Name()] = string(value)
	}
	return values, nil
}

// openFileLog opens the log in dir with its snapshot and its base. It returns nil for an empty log.
func (s *Source) openFileLog(ctx context.Context, service, dir string) (*SourceLog, error) {
	files, _, err := filelog.Open(dir, filelog.Options{Lazy: true})
	if err != nil {
		return nil, err
	}
	s.closers = append(s.closers, files)
	if files.Tail() == 0 {
		return nil, nil
	}
	log := &SourceLog{Name: filepath.Base(dir), First: files.First()}
	if !needsNoSnapshot(service, log) {
		log.Snapshot, err = s.openSnapshot(ctx, files)
		if err != nil {
			return nil, err
		}
	}
	bounds := sharedlog.Bounds{First: files.First(), Last: files.Tail()}
	log.First = bounds.First
	log.Read = readRange(bounds, files.Get)
	base, err := os.Open(filepath.Join(dir, baseName))
	if errors.Is(err, fs.ErrNotExist) {
		return log, nil
	}
	if err != nil {
		return nil, err
	}
	s.closers = append(s.closers, base)
	log.Base, err = fileBlob(snapshotFile{base})
	return log, err
}

// readRange returns a SourceLog.Read that calls get for each slot.
func readRange(
	bounds sharedlog.Bounds, get func(context.Context, uint64) ([]byte, error),
) func(context.Context, func(uint64, []byte) error) error {
	return func(ctx context.Context, visit func(uint64, []byte) error) error {
		for slot := bounds.First; slot <= bounds.Last; slot++ {
			if err := ctx.Err(); err != nil {
				return err
			}
			data, err := get(ctx, slot)
			if err != nil {
				return err
			}
			if err := visit(slot, data); err != nil {
				return err
			}
		}
		return nil
	}
}

func fileBlob(file sharedlog.SnapshotFile) (*Blob, error) {
	size, err := file.Size()
	copyTo := func(_ context.Context, to io.Writer) error {
		_, err := io.Copy(to, io.NewSectionReader(file, 0, size))
		return err
	}
	return &Blob{Size: size, Copy: copyTo}, err
}

// openSnapshot opens the log's snapshot. If the snapshot's slot was trimmed, openSnapshot makes
// that slot readable again, because a shared store uses a snapshot only while the log has the slot.
// If the snapshot is damaged but the log still has all slots from 1 on, it returns nil and adds a
// warning.
func (s *Source) openSnapshot(ctx context.Context, files *filelog.Log) (*Blob, error) {
	snapshot, err := files.OpenSnapshot(ctx)
	if errors.Is(err, sharedlog.ErrAbsent) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	s.closers = append(s.closers, snapshot)
	err = checkSnapshot(ctx, snapshot, files)
	if errors.Is(err, sharedlog.ErrDamaged) && files.Untrim(1) {
		s.warnDamaged(files.SnapshotFile(), err)
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return fileBlob(snapshot)
}

func (s *Source) warnDamaged(snapshot string, damage error) {
	s.Warnings = append(s.Warnings, fmt.Sprintf("the snapshot %s is damaged and is not copied; no data "+
		"is lost, because the service does not need it (%v)", snapshot, damage))
}

func checkSnapshot(ctx context.Context, snapshot sharedlog.SnapshotFile, files *filelog.Log) error {
	size, err := snapshot.Size()
	if err != nil {
		return err
	}
	head, err := sharedlog.ReadHead(snapshot)
	if err != nil {
		return err
	}
	if err := head.Verify(snapshot, size); err != nil {
		return err
	}
	if !files.Untrim(head.Slot) {
		return fmt.Errorf("the log no longer has slot %d, which its snapshot refers to. Run the service on "+
			"these files until it has written a new snapshot, stop it, and use the command move", head.Slot)
	}
	data, err := files.Get(ctx, head.Slot)
	if err == nil && sharedlog.Sum(data) != head.Hash {
		return fmt.Errorf("%w: the snapshot of slot %d is from another log", sharedlog.ErrDamaged, head.Slot)
	}
	return err
}
