package backup

import (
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

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/filelog"
	"dongne/internal/sharedlog/snapshots"
	"dongne/internal/sharedlog/store"
)

// scan reads the data of one service before it is written to the archive. It verifies the logs and
// snapshots, decides which damaged snapshots to leave out, and counts.
type scan struct {
	tally
	service  string
	root     string  // starts the names of the service's files
	held     []*held // the service's files
	warnings io.Writer

	damagedShared []string // names of shared snapshots
}

var snapshotName = regexp.MustCompile(`^\d{20}\.snapshot$`)

// fileLog is the directory of a log in a backup.
type fileLog struct {
	name                string
	segments, snapshots []*held // oldest first
	floor               *held   // nil unless the log was trimmed
}

func (s *scan) run(ctx context.Context, shared *store.Copy) error {
	logs := s.fileLogs()
	for _, h := range s.held {
		if err := s.scanFile(h, logs, shared); err != nil {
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
	for _, log := range shared.Logs {
		if err := s.scanSharedLog(ctx, shared, log); err != nil {
			return err
		}
	}
	return nil
}

// fileLogs returns the directories that have segments.
func (s *scan) fileLogs() (logs []*fileLog) {
	byName := map[string]*fileLog{}
	for _, h := range s.held {
		dir, base := path.Split(strings.TrimPrefix(h.name, s.root))
		log := byName[dir]
		if log == nil {
			log = &fileLog{name: strings.TrimSuffix(dir, "/")}
			byName[dir] = log
			logs = append(logs, log)
		}
		switch {
		case segmentName.MatchString(base):
			log.segments = append(log.segments, h)
		case snapshotName.MatchString(base):
			log.snapshots = append(log.snapshots, h)
		case base == "floor":
			log.floor = h
		}
	}
	return slices.DeleteFunc(logs, func(log *fileLog) bool { return len(log.segments) == 0 })
}

func (l *fileLog) has(h *held) bool {
	return h == l.floor || slices.Contains(l.segments, h) || slices.Contains(l.snapshots, h)
}

// scanFile handles a file that is not part of a log.
func (s *scan) scanFile(h *held, logs []*fileLog, shared *store.Copy) error {
	name := strings.TrimPrefix(h.name, s.root)
	switch {
	case h.file == nil || slices.ContainsFunc(logs, func(log *fileLog) bool { return log.has(h) }):
	case name == store.MarkerName:
		h.omit = shared != nil // a restore writes it, with the new prefix
	case shared != nil && path.Base(name) == "snapshot" && slices.Contains(shared.Logs, path.Dir(name)):
		h.omit = true // it may be newer than the revision of the backup
	case s.service == "chat" && name == "snapshot":
		intact, err := endsWithOwnHash(h)
		if err != nil {
			return err
		}
		if !intact {
			s.warnDamaged(h.file.Name(), errors.New("it does not match its hash"))
			h.omit = true
		}
	default:
		s.add(Item{Kind: File, Name: name, Size: h.bytes, Body: h.content()})
	}
	return nil
}

// endsWithOwnHash verifies chat's snapshot, which ends with the SHA-256 of all bytes before that.
func endsWithOwnHash(h *held) (bool, error) {
	content, sum := h.content(), sha256.New()
	if _, err := io.CopyN(sum, content, max(0, h.bytes-sha256.Size)); err != nil {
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
	for _, h := range log.segments {
		err := filelog.ReadSegment(h.file, h.bytes, func(slot uint64, data []byte) error {
			return errors.Join(ctx.Err(), s.addSlot(log.name, slot, data))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// scanSnapshotFile verifies the snapshot of a log in files. If it is damaged and all slots are still
// on disk, the backup gets the log as if it had never had a snapshot.
func (s *scan) scanSnapshotFile(log *fileLog) error {
	if len(log.snapshots) == 0 {
		return nil
	}
	newest := log.snapshots[len(log.snapshots)-1]
	head, err := sharedlog.ReadHead(newest.content())
	if err == nil {
		err = head.Verify(newest.file, newest.bytes)
	}
	if err == nil && log.floor != nil {
		s.add(Item{Kind: Snapshot, Name: log.name, Size: newest.bytes, Body: newest.content()})
	}
	if !errors.Is(err, sharedlog.ErrDamaged) {
		return err
	}
	if path.Base(log.segments[0].name) != firstSegment {
		return errTrimmed(s.service, newest.file.Name(), err)
	}
	s.warnDamaged(newest.file.Name(), err)
	for _, h := range log.snapshots {
		h.omit = true
	}
	if log.floor != nil {
		log.floor.omit = true
	}
	return nil
}

func errTrimmed(service, snapshot string, damage error) error {
	return fmt.Errorf("the snapshot %s is damaged and its log was trimmed, so %s could not start from "+
		"this backup. Keep your last backup; if %s is running, it may still write a new snapshot: %w",
		snapshot, service, service, damage)
}

func (s *scan) scanSharedLog(ctx context.Context, shared *store.Copy, log string) error {
	if strings.HasPrefix(log, "settings/") {
		return shared.Slots(ctx, log, func(_ uint64, value []byte) error {
			s.add(itemOf(File, log, 0, value))
			return nil
		})
	}
	trimmed, err := shared.Trimmed(ctx, log)
	if err != nil {
		return err
	}
	for _, kind := range []string{"base", "snapshots"} {
		if err := s.scanSharedSnapshots(ctx, shared.Snapshots(log, kind), log, kind, trimmed); err != nil {
			return err
		}
	}
	return shared.Slots(ctx, log, func(slot uint64, data []byte) error { return s.addSlot(log, slot, data) })
}

// scanSharedSnapshots verifies the snapshots or the bases of a log. A trimmed log needs an intact one.
func (s *scan) scanSharedSnapshots(ctx context.Context, set *snapshots.Set, log, kind string, trimmed bool) error {
	damage := map[string]error{}
	set.Damaged = func(name string, err error) { damage[name] = err }
	intact, err := set.Verify(ctx)
	if err != nil {
		return err
	}
	for name, err := range damage {
		description := fmt.Sprintf("%s/%s/%s in etcd", log, kind, name)
		if trimmed && len(intact) == 0 {
			return errTrimmed(s.service, description, err)
		}
		s.warnDamaged(description, err)
		s.damagedShared = append(s.damagedShared, name)
	}
	if !trimmed || len(intact) == 0 {
		return nil
	}
	newest := intact[0]
	state, writer := io.Pipe()
	defer state.Close()
	go func() { writer.CloseWithError(set.Read(ctx, newest, writer)) }()
	if kind == "base" {
		s.add(Item{Kind: File, Name: log + "/base", Size: newest.StateBytes, Body: state})
		return nil
	}
	head := newest.Encode()
	body := io.MultiReader(bytes.NewReader(head), state)
	s.add(Item{Kind: Snapshot, Name: log, Size: int64(len(head)) + newest.StateBytes, Body: body})
	return nil
}

// omitsKey reports whether a key in etcd is part of a damaged snapshot.
func (s *scan) omitsKey(key string) bool {
	return slices.ContainsFunc(s.damagedShared, func(name string) bool {
		return strings.HasSuffix(key, "/head/"+name) || strings.Contains(key, "/state/"+name+"/")
	})
}
