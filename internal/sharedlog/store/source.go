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

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/filelog"
	"dongne/internal/sharedlog/live"
)

const (
	// gossipService has a gossip log in files, and shards in a shared store.
	gossipService = "chat"
	// baseName is the file in a log's directory that holds its base; see Based.
	baseName = "base"
	// maxSlotBytes is the largest slot that every store accepts. A slot that corrects the clock
	// exceeds the batch limit by 8 bytes.
	maxSlotBytes = live.LargeBatchBytes + 8
)

// Source is a service's settings and logs in a form that does not depend on the kind of store.
// OpenSource reads it from files, and Restore.Import writes it to a shared store.
type Source struct {
	Shared   bool // it comes from a shared store
	Settings map[string]string
	Logs     []*SourceLog // without the empty ones

	logs   []*sourceLog
	closes []func() error
	files  []string // that hold the data
	locks  []string // the files that opening the logs has created
}

// A SourceLog is one log of a Source.
type SourceLog struct {
	Name  string
	First uint64 // 1 unless the log was trimmed
	// Read calls each for every slot from First on, in order. Every call yields the same slots.
	Read func(ctx context.Context, each func(slot uint64, data []byte) error) error

	Snapshot *Blob // nil, or an encoded sharedlog.Snapshot of one of the slots
	Base     *Blob // nil, or covers at least the slots before First; see Based
}

// A Blob is data that may be too large for memory.
type Blob struct {
	Size int64
	Copy func(ctx context.Context, to io.Writer) error
}

// A Converter translates the data of a service that has one layout in files and another in a shared
// store. It returns the data in the layout that from does not have.
type Converter func(ctx context.Context, from *Source) (*Source, error)

// sourceLog is one log of a Source. A setting is a log with a single slot.
type sourceLog struct {
	name        string // in the target
	first, last uint64 // last is 0 if the log is empty
	get         func(ctx context.Context, slot uint64) ([]byte, error)
	snapshot    sharedlog.SnapshotFile // nil, or the state after a slot from first to last
	base        sharedlog.SnapshotFile // nil, or covers at least the slots before first
}

// UsesStore reports whether a data directory in files belongs to a service that follows STORE. It
// is for the gateway, which cannot see the variables of its services.
func UsesStore(dir *Directory, service string) bool {
	if service == "geo" || service == "logs" {
		return false
	}
	return dir.marker != nil || IsBuiltIn(service) || slices.Contains(dir.fileLogs, journalName)
}

// OpenSource opens the data that the service has in files in path, which no process may be using.
// It fails unless s can hold an exact copy, and sends no request.
func (s *Store) OpenSource(ctx context.Context, path string) (*Source, error) {
	if s.service == gossipService {
		return nil, errors.New("its files hold a gossip log, which a shared store cannot use. Restore this " +
			"backup into files, move chat's directory out of DATA_DIR, and back up the other services " +
			"again. Chat can keep its files as a separate process (CHAT_URL)")
	}
	names, err := subdirectories(path)
	if err != nil {
		return nil, err
	}
	var dir Directory
	if err := dir.classify(path, s.service, names); err != nil {
		return nil, err
	}
	source := &Source{}
	if err := source.addSettings(filepath.Join(path, settings)); err != nil {
		return nil, err
	}
	for _, name := range dir.fileLogs {
		log := &sourceLog{name: name}
		if name == journalName {
			log.name = s.journalNames()[0]
		}
		if err := source.addLog(ctx, log, filepath.Join(path, name)); err != nil {
			return nil, errors.Join(fmt.Errorf("log %s: %w", name, err), source.Close())
		}
	}
	return source, nil
}

func (s *Source) addSettings(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, entry := range entries {
		if entry.IsDir() || checkName(entry.Name()) != nil {
			continue
		}
		path := filepath.Join(dir, entry.Name())
		value, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		get := func(context.Context, uint64) ([]byte, error) { return value, nil }
		name := settings + "/" + entry.Name()
		s.logs = append(s.logs, &sourceLog{name: name, first: 1, last: 1, get: get})
		s.files = append(s.files, path)
	}
	return nil
}

// addLog opens and verifies the log in dir, with its snapshot and its base.
func (s *Source) addLog(ctx context.Context, log *sourceLog, dir string) error {
	files, _, err := filelog.Open(dir, filelog.Options{})
	if err != nil {
		return err
	}
	s.logs = append(s.logs, log)
	s.closes = append(s.closes, files.Close)
	s.locks = append(s.locks, filepath.Join(dir, "LOCK"))
	if err := s.addSnapshot(ctx, log, files); err != nil {
		return err
	}
	log.first, log.last, log.get = files.First(), files.Tail(), files.Get
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		name := entry.Name()
		path := filepath.Join(dir, name)
		if name == baseName {
			base, err := os.Open(path)
			if err != nil {
				return err
			}
			s.closes = append(s.closes, base.Close)
			log.base = snapshotFile{base}
		}
		if name == baseName || fileLogEntry.MatchString(name) {
			s.files = append(s.files, path)
		}
	}
	return log.checkSlotSizes(ctx)
}

// addSnapshot opens the log's snapshot, and makes its slot readable: a shared store uses a snapshot
// only while the log has that slot. A snapshot that is unusable is left out if the log is complete.
func (s *Source) addSnapshot(ctx context.Context, log *sourceLog, files *filelog.Log) error {
	snapshot, err := files.OpenSnapshot(ctx)
	if errors.Is(err, sharedlog.ErrAbsent) {
		return nil
	}
	if err != nil {
		return err
	}
	s.closes = append(s.closes, snapshot.Close)
	err = checkSnapshot(ctx, snapshot, files)
	if err == nil {
		log.snapshot = snapshot
	} else if errors.Is(err, sharedlog.ErrDamaged) && files.Untrim(1) {
		return nil
	}
	return err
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
			"its files until it has accepted a write, stop it, and create a new backup", head.Slot)
	}
	data, err := files.Get(ctx, head.Slot)
	if err == nil && sharedlog.Sum(data) != head.Hash {
		return fmt.Errorf("%w: the snapshot of slot %d is from another log", sharedlog.ErrDamaged, head.Slot)
	}
	return err
}

func (l *sourceLog) checkSlotSizes(ctx context.Context) error {
	for slot := l.first; slot <= l.last; slot++ {
		data, err := l.get(ctx, slot)
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		if len(data) > maxSlotBytes {
			return fmt.Errorf("slot %d has %d bytes, and the store accepts at most %d. Keep the service "+
				"in files, or start it empty in the store and load its data through its API",
				slot, len(data), maxSlotBytes)
		}
	}
	return nil
}

// LogNames returns the names of the logs in the target, the settings first.
func (s *Source) LogNames() (names []string) {
	for _, log := range s.logs {
		names = append(names, log.name)
	}
	return names
}

// Slots returns the number of slots, including one for each setting.
func (s *Source) Slots() (count int) {
	for _, log := range s.logs {
		count += int(log.last + 1 - log.first)
	}
	return count
}

// Files returns the number of files that hold the settings and logs.
func (s *Source) Files() int { return len(s.files) }

// Close closes the files. It may be called again.
func (s *Source) Close() (err error) {
	for _, closeFile := range s.closes {
		err = errors.Join(err, closeFile())
	}
	s.closes = nil
	return err
}

// Remove closes and deletes the files of the settings and logs. The service's other files stay.
func (s *Source) Remove() error {
	err := s.Close()
	for _, path := range slices.Concat(s.files, s.locks) {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}
