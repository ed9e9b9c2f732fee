package backup

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/store"
)

// A scan reads the data of one service before its files are written to the archive. It verifies the
// logs and snapshots, decides which damaged snapshots to leave out, and counts the data for the
// report.
type scan struct {
	serviceCount
	service  string
	root     string          // the prefix of the names of the service's files
	files    []*capturedFile // the service's files
	warnings io.Writer
}

var snapshotName = regexp.MustCompile(`^\d{20}\.snapshot$`)

// fileLog is the directory of a log in a backup.
type fileLog struct {
	name                string
	segments, snapshots []*capturedFile // oldest first
	floor               *capturedFile   // records where the log starts; nil unless it was trimmed

	contents map[string]*io.SectionReader // all files in the directory, by name
}

// run scans the files. If the service has data in a shared store, run also scans that data. It
// writes the data to the archive at the same time, so that the data is fetched from the store only
// once.
func (s *scan) run(ctx context.Context, shared *store.Source, archive *tar.Writer) error {
	logs := s.fileLogs()
	for _, captured := range s.files {
		if err := s.scanFile(captured, logs, shared); err != nil {
			return err
		}
	}
	for _, log := range logs {
		if err := s.scanFileLog(ctx, log); err != nil {
			return err
		}
	}
	if shared == nil {
		return nil
	}
	return s.writeShared(ctx, shared, archive)
}

// fileLogs returns the service's logs that are stored in files. Every directory that contains a
// segment is such a log.
func (s *scan) fileLogs() []*fileLog {
	return slices.DeleteFunc(s.directories(), func(log *fileLog) bool { return len(log.segments) == 0 })
}

// directories returns each of the service's directories as a possible log.
func (s *scan) directories() (logs []*fileLog) {
	byName := map[string]*fileLog{}
	for _, captured := range s.files {
		dir, base := path.Split(strings.TrimPrefix(captured.name, s.root))
		log := byName[dir]
		if log == nil {
			log = &fileLog{name: strings.TrimSuffix(dir, "/"), contents: map[string]*io.SectionReader{}}
			byName[dir] = log
			logs = append(logs, log)
		}
		if captured.file != nil {
			log.contents[base] = captured.content()
		}
		switch {
		case segmentName.MatchString(base):
			log.segments = append(log.segments, captured)
		case snapshotName.MatchString(base):
			log.snapshots = append(log.snapshots, captured)
		case base == "floor":
			log.floor = captured
		}
	}
	return logs
}

func (l *fileLog) has(captured *capturedFile) bool {
	return captured == l.floor || slices.Contains(l.segments, captured) ||
		slices.Contains(l.snapshots, captured)
}

// scanFile counts a file, or marks it to be left out of the archive. It skips directories, and the
// files of logs, which scanFileLog handles.
func (s *scan) scanFile(captured *capturedFile, logs []*fileLog, shared *store.Source) error {
	name := strings.TrimPrefix(captured.name, s.root)
	inLog := slices.ContainsFunc(logs, func(log *fileLog) bool { return log.has(captured) })
	switch {
	case captured.file == nil || inLog:
	case name == store.MarkerName:
		captured.omit = shared != nil // a restore writes a new marker for the new store
	case shared != nil && path.Base(name) == "snapshot" && isSnapshotFile(captured):
		captured.omit = true // the snapshot might be newer than the log in the backup
	// Chat can rebuild its snapshot, so a damaged one is left out of the backup.
	case s.service == "chat" && name == "snapshot":
		intact, err := endsWithOwnHash(captured)
		if err != nil {
			return err
		}
		if !intact {
			s.warnDamaged(captured.file.Name(), errors.New("it does not match its hash"))
			captured.omit = true
		}
	default:
		s.add(Item{Kind: File, Name: name, Size: captured.size, Body: captured.content()})
	}
	return nil
}

// isSnapshotFile reports whether a file starts like a snapshot of a shared log.
func isSnapshotFile(captured *capturedFile) bool {
	_, err := sharedlog.ReadHead(captured.content())
	return err == nil
}

// endsWithOwnHash verifies chat's snapshot, which ends with the SHA-256 of all preceding bytes.
func endsWithOwnHash(captured *capturedFile) (bool, error) {
	content, sum := captured.content(), sha256.New()
	if _, err := io.CopyN(sum, content, max(0, captured.size-sha256.Size)); err != nil {
		return false, err
	}
	stored, err := io.ReadAll(content)
	return bytes.Equal(stored, sum.Sum(nil)), err
}

func (s *scan) warnDamaged(snapshot string, damage error) {
	fmt.Fprintf(s.warnings, "warning: the snapshot %s is damaged and is not in the backup; no data is "+
		"lost, because %s does not need it (%v)\n", snapshot, s.service, damage)
}

func (s *scan) scanFileLog(ctx context.Context, log *fileLog) error {
	if err := s.scanSnapshotFile(log); err != nil {
		return err
	}
	for _, captured := range log.segments {
		err := filelog.ReadSegment(captured.file, captured.size, func(slot uint64, data []byte) error {
			return errors.Join(ctx.Err(), s.addSlot(log.name, slot, data))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// scanSnapshotFile verifies the newest snapshot of a log that is stored in files. If that snapshot
// is damaged but all slots are still on disk, the backup omits the log's snapshots and its floor
// file. The restored log then looks as if it had never had a snapshot.
func (s *scan) scanSnapshotFile(log *fileLog) error {
	if len(log.snapshots) == 0 {
		return nil
	}
	newest := log.snapshots[len(log.snapshots)-1]
	head, err := sharedlog.ReadHead(newest.content())
	if err == nil {
		err = head.Verify(newest.file, newest.size)
	}
	if err == nil && log.floor != nil {
		s.add(Item{Kind: Snapshot, Name: log.name, Size: newest.size, Body: newest.content()})
	}
	if !errors.Is(err, sharedlog.ErrDamaged) {
		return err
	}
	if path.Base(log.segments[0].name) != firstSegment {
		return errTrimmed(s.service, newest.file.Name(), err)
	}
	s.warnDamaged(newest.file.Name(), err)
	for _, captured := range log.snapshots {
		captured.omit = true
	}
	if log.floor != nil {
		log.floor.omit = true
	}
	return nil
}

func errTrimmed(service, snapshot string, damage error) error {
	return fmt.Errorf("the snapshot %s is damaged and its log was trimmed, so %s could not start from "+
		"this backup. Keep your last backup. If %s still runs, make one change before you stop it, so "+
		"that it writes a new snapshot: %w", snapshot, service, service, damage)
}
