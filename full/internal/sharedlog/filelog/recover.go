package filelog

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog"
)

const (
	segmentSuffix  = ".log"
	snapshotSuffix = ".snapshot"
	tempSuffix     = ".tmp"
	floorName      = "floor"
	floorMagic     = "dongneFL"
	floorBytes     = 32
)

// recoverState loads the directory's floor and segments into l. It also removes temporary files and
// old snapshots.
func (l *Log) recoverState() (Report, error) {
	names, err := l.files.list()
	if err != nil {
		return Report{}, err
	}
	for _, name := range names {
		if strings.HasSuffix(name, tempSuffix) {
			if err := l.files.remove(name); err != nil {
				return Report{}, err
			}
		}
	}
	snapshots := slotsInNames(names, snapshotSuffix)
	if len(snapshots) > 0 {
		l.snapshotSlot = snapshots[len(snapshots)-1]
	}
	cut, err := l.loadSegments(slotsInNames(names, segmentSuffix))
	if err != nil {
		return Report{}, err
	}
	if l.snapshotSlot > l.tail {
		return Report{}, fmt.Errorf("%w: %s covers slot %d, but the last slot in %s is %d, "+
			"and there is no %s",
			sharedlog.ErrAhead, fileName(l.snapshotSlot, snapshotSuffix), l.snapshotSlot,
			l.segments[len(l.segments)-1].name, l.tail, fileName(l.tail+1, segmentSuffix))
	}
	if l.snapshotSlot+1 < l.floor {
		return Report{}, fmt.Errorf(
			"%w: slots below %d were trimmed, but there is no snapshot of slot %d or later (*.snapshot)",
			sharedlog.ErrDamaged, l.floor, l.floor-1)
	}
	for _, slot := range snapshots {
		if slot < l.snapshotSlot {
			if err := l.files.remove(fileName(slot, snapshotSuffix)); err != nil {
				return Report{}, err
			}
		}
	}
	return Report{Segments: len(l.segments), First: l.floor, Tail: l.tail, Cut: cut}, nil
}

// slotsInNames returns the slot numbers of the file names that have the suffix, in ascending order.
func slotsInNames(names []string, suffix string) []uint64 {
	var found []uint64
	for _, name := range names {
		digits, ok := strings.CutSuffix(name, suffix)
		slot, err := strconv.ParseUint(digits, 10, 64)
		if ok && err == nil && fileName(slot, suffix) == name {
			found = append(found, slot)
		}
	}
	slices.Sort(found)
	return found
}

func fileName(slot uint64, suffix string) string { return fmt.Sprintf("%020d%s", slot, suffix) }

// loadSegments opens the segments that start at firstSlots, and verifies that together they contain
// every slot from the floor on.
func (l *Log) loadSegments(firstSlots []uint64) (cut Cut, err error) {
	floorID, err := l.loadFloor()
	if err != nil {
		return Cut{}, err
	}
	if len(firstSlots) == 0 {
		return Cut{}, l.createEmptyLog()
	}
	// Finish an interrupted trim by deleting the segments that are entirely below the floor.
	for len(firstSlots) > 1 && firstSlots[1] <= l.floor {
		if err := l.files.remove(fileName(firstSlots[0], segmentSuffix)); err != nil {
			return Cut{}, err
		}
		firstSlots = firstSlots[1:]
	}
	var content []byte
	for i, first := range firstSlots {
		old := l.isOld(i, len(firstSlots))
		if old {
			err = l.openOldSegment(first, firstSlots[i+1])
		} else {
			content, err = l.loadSegment(first, content)
		}
		if err != nil {
			return Cut{}, err
		}
		s := l.segments[i]
		if floorID != 0 && floorID != binary.LittleEndian.Uint64(l.id[:]) {
			return Cut{}, fmt.Errorf("%w: %s and %s belong to different logs",
				sharedlog.ErrDamaged, floorName, s.name)
		}
		if i+1 < len(firstSlots) && !old {
			if err := s.checkEnd(firstSlots[i+1]); err != nil {
				return Cut{}, err
			}
		}
	}
	if l.floor < l.segments[0].first || l.floor > l.tail+1 {
		return Cut{}, fmt.Errorf("%w: the segments hold slots %d to %d, "+
			`but the log should start at slot %d, so a *.log file or the file "floor" is missing`,
			sharedlog.ErrDamaged, l.segments[0].first, l.tail, l.floor)
	}
	last := l.segments[len(l.segments)-1]
	cut = last.findTornWrite(content)
	if cut.Bytes > 0 && l.stopErr == nil {
		if _, err := last.file.WriteAt(make([]byte, cut.Bytes), cut.Offset); err != nil {
			return Cut{}, fmt.Errorf("truncate %s at byte %d: %w", last.name, cut.Offset, err)
		}
	}
	// The previous process may have died before it synced a record or a file name, which then
	// exists only in the page cache.
	if err := errors.Join(last.file.Sync(), l.files.syncDir()); err != nil {
		return Cut{}, fmt.Errorf("sync %s: %w", last.name, err)
	}
	return cut, nil
}

// loadSegment opens and verifies the segment that starts at the given slot, and returns the
// segment's content. It reuses buffer if that is large enough.
func (l *Log) loadSegment(first uint64, buffer []byte) ([]byte, error) {
	s, err := l.openSegment(first)
	if err != nil {
		return nil, err
	}
	content, err := sharedlog.ReadFile(s.file, buffer)
	if err != nil {
		return nil, err
	}
	if err := l.checkHeader(s, first, content); err != nil {
		return nil, err
	}
	if err := s.scan(content); err != nil {
		return nil, err
	}
	l.tail = s.first + uint64(len(s.entries)) - 1
	return content, nil
}

// openSegment opens the segment with this first slot and adds it to the log.
func (l *Log) openSegment(first uint64) (*segment, error) {
	name := fileName(first, segmentSuffix)
	f, err := l.files.open(name, false)
	if err != nil {
		return nil, err
	}
	s := &segment{name: name, file: f}
	l.segments = append(l.segments, s)
	return s, nil
}

// checkHeader decodes the header of the segment that was opened last. It fails unless the segment
// belongs to this log and starts at the given slot.
func (l *Log) checkHeader(s *segment, first uint64, content []byte) error {
	if err := s.decodeHeader(content); err != nil {
		return err
	}
	if len(l.segments) == 1 {
		l.id = s.logID
	}
	if s.first != first || s.logID != l.id {
		return fmt.Errorf("%w: %s belongs to another log, or does not start at the slot in its name",
			sharedlog.ErrDamaged, s.name)
	}
	return nil
}

// createEmptyLog starts a new log in a directory that has no segments.
func (l *Log) createEmptyLog() error {
	if l.floor > 1 || l.snapshotSlot > 0 {
		return fmt.Errorf("%w: there are no segment files (*.log), but the log should start at "+
			"slot %d and the newest snapshot is at slot %d", sharedlog.ErrAhead, l.floor, l.snapshotSlot)
	}
	if _, err := io.ReadFull(l.random, l.id[:]); err != nil {
		return err
	}
	s, err := l.createSegment(1, 0)
	if err != nil {
		return err
	}
	l.segments = []*segment{s}
	return nil
}

// createSegment durably creates a segment with space for size bytes of records.
func (l *Log) createSegment(first uint64, size int64) (*segment, error) {
	s := &segment{name: fileName(first, segmentSuffix), logID: l.id, first: first, end: segmentHeaderBytes}
	var id [16]byte
	if _, err := io.ReadFull(l.random, id[:]); err != nil {
		return nil, err
	}
	s.setID(id)
	_, err := l.replaceFile(s.name, func(f file) error {
		if _, err := f.WriteAt(s.encodeHeader(), 0); err != nil {
			return err
		}
		s.file = f
		s.size = segmentHeaderBytes
		return s.extend(roundUp(segmentHeaderBytes+max(size, 1), l.grow))
	})
	return s, err
}

// replaceFile atomically creates or replaces a file, and returns the open file. It passes a
// temporary file to the write function, which must fill and sync it. It then renames that file and
// syncs the directory.
func (l *Log) replaceFile(name string, write func(file) error) (file, error) {
	f, err := l.files.open(name+tempSuffix, true)
	if err != nil {
		return nil, err
	}
	err = write(f)
	if err == nil {
		err = l.files.rename(name+tempSuffix, name)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close(), l.files.remove(name+tempSuffix))
	}
	if err := l.files.syncDir(); err != nil {
		// Do not wrap err. If callers could see that the disk is full, they would report that the
		// write had no effect, although the rename may persist.
		return nil, errors.Join(fmt.Errorf("sync directory: %v", err), f.Close())
	}
	return f, nil
}

// maxUnsyncedBytes is how much of a snapshot is written between two syncs. The sync of a new slot
// waits for the disk, so syncing a large snapshot in one step would stall the log's writes.
const maxUnsyncedBytes = 16 << 20

// writeDurably writes the concatenation of parts to an empty file, and syncs it.
func writeDurably(f file, parts [][]byte) error {
	at := int64(0)
	for _, part := range parts {
		for chunk := range slices.Chunk(part, maxUnsyncedBytes) {
			if _, err := f.WriteAt(chunk, at); err != nil {
				return err
			}
			at += int64(len(chunk))
			if len(chunk) < maxUnsyncedBytes {
				break
			}
			if err := f.Sync(); err != nil {
				return err
			}
		}
	}
	return f.Sync()
}

// replaceContent atomically replaces a file with the concatenation of parts.
func (l *Log) replaceContent(name string, parts ...[]byte) error {
	f, err := l.replaceFile(name, func(f file) error { return writeDurably(f, parts) })
	if err != nil {
		return err
	}
	return f.Close()
}

// loadFloor sets l.floor from the floor file, and returns the first 8 bytes of the log ID, which
// are also stored in that file. If there is no floor file, it sets l.floor to 1 and returns 0.
func (l *Log) loadFloor() (id uint64, err error) {
	content, err := l.readFile(floorName)
	if errors.Is(err, fs.ErrNotExist) {
		l.floor = 1
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	wellFormed := len(content) == floorBytes && string(content[:8]) == floorMagic
	if !wellFormed || headerChecksum(content) != binary.LittleEndian.Uint32(content[12:]) {
		return 0, fmt.Errorf("%w: the file %s is invalid", sharedlog.ErrDamaged, floorName)
	}
	if version := binary.LittleEndian.Uint32(content[8:]); version != segmentVersion {
		return 0, fmt.Errorf("%s has format version %d, but this program supports only version %d",
			floorName, version, segmentVersion)
	}
	l.floor = binary.LittleEndian.Uint64(content[24:])
	return binary.LittleEndian.Uint64(content[16:]), nil
}

func (l *Log) readFile(name string) ([]byte, error) {
	f, err := l.files.open(name, false)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return sharedlog.ReadFile(f, nil)
}

// Trim durably raises the floor to the given slot, and deletes the segments that are entirely below
// it. A slot below the floor can never be created again. Trim fails unless a snapshot covers the
// trimmed slots.
func (l *Log) Trim(slot uint64) error {
	l.snapshotMu.Lock()
	defer l.snapshotMu.Unlock()
	if slot <= l.First() {
		return nil
	}
	if l.snapshotDamaged {
		return fmt.Errorf("filelog: trim below slot %d: the snapshot is damaged", slot)
	}
	if slot > l.snapshotSlot+1 {
		return fmt.Errorf("filelog: trim below slot %d: the newest snapshot covers only slot %d",
			slot, l.snapshotSlot)
	}
	if err := l.Failed(); err != nil {
		return err
	}
	if err := l.replaceContent(floorName, l.encodeFloor(slot)); err != nil {
		return fmt.Errorf("filelog: trim: %w", err)
	}
	return l.dropBelow(slot)
}

// Purge frees the disk space of trimmed slots that are still in the last segment, which Trim never
// deletes. It starts a new segment, and deletes the old one if all of its slots are trimmed.
// Otherwise, the old segment stays until a later Trim covers it.
func (l *Log) Purge() error {
	l.snapshotMu.Lock()
	defer l.snapshotMu.Unlock()
	if err := l.rotateBelow(l.First()); err != nil {
		return fmt.Errorf("filelog: purge: %w", err)
	}
	return l.dropBelow(l.First())
}

// dropBelow raises the floor, and deletes the segments below it.
func (l *Log) dropBelow(floor uint64) error {
	for _, s := range l.raiseFloor(floor) {
		if err := errors.Join(s.file.Close(), l.files.remove(s.name)); err != nil {
			return fmt.Errorf("filelog: trim: %w", err)
		}
	}
	return nil
}

func (l *Log) encodeFloor(slot uint64) []byte {
	content := make([]byte, floorBytes)
	copy(content, floorMagic)
	binary.LittleEndian.PutUint32(content[8:], segmentVersion)
	copy(content[16:24], l.id[:8])
	binary.LittleEndian.PutUint64(content[24:], slot)
	binary.LittleEndian.PutUint32(content[12:], headerChecksum(content))
	return content
}

// raiseFloor sets the floor, and removes and returns the segments that are entirely below it. It
// never removes the last segment.
func (l *Log) raiseFloor(floor uint64) (removed []*segment) {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	l.indexMu.Lock()
	defer l.indexMu.Unlock()
	firstKept := 0
	for firstKept+1 < len(l.segments) && l.segments[firstKept+1].first <= floor {
		firstKept++
	}
	removed = l.segments[:firstKept]
	l.segments = slices.Clone(l.segments[firstKept:])
	l.floor = floor
	return removed
}

// SaveSnapshot durably stores the state as of a slot, and deletes older snapshots. It does not
// block Create.
func (l *Log) SaveSnapshot(ctx context.Context, slot uint64, data []byte) error {
	return l.SaveSnapshotParts(ctx, slot, data)
}

// SaveSnapshotParts is like SaveSnapshot, but stores the concatenation of the parts. It implements
// live.PartsStore.
func (l *Log) SaveSnapshotParts(_ context.Context, slot uint64, parts ...[]byte) error {
	l.snapshotMu.Lock()
	defer l.snapshotMu.Unlock()
	if tail := l.Tail(); slot == 0 || slot > tail || slot < l.snapshotSlot {
		return fmt.Errorf("filelog: save a snapshot of slot %d: the log ends at slot %d, "+
			"and the newest snapshot is at slot %d", slot, tail, l.snapshotSlot)
	}
	if err := l.Failed(); err != nil {
		return err
	}
	if err := l.replaceContent(fileName(slot, snapshotSuffix), parts...); err != nil {
		if disk.IsFull(err) {
			err = fmt.Errorf("%w: %w", sharedlog.ErrFull, err)
		}
		return fmt.Errorf("filelog: save a snapshot of slot %d: %w", slot, err)
	}
	old := l.snapshotSlot
	l.snapshotSlot, l.snapshotDamaged = slot, false
	if old > 0 && old < slot {
		if err := l.files.remove(fileName(old, snapshotSuffix)); err != nil {
			return fmt.Errorf("filelog: remove the snapshot of slot %d: %w", old, err)
		}
	}
	return nil
}

// LoadSnapshot returns the newest snapshot, or an error that wraps sharedlog.ErrAbsent.
func (l *Log) LoadSnapshot(ctx context.Context) ([]byte, error) {
	f, err := l.OpenSnapshot(ctx)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return sharedlog.ReadFile(f, nil)
}

// OpenSnapshot opens the newest snapshot's file, or returns an error that wraps
// sharedlog.ErrAbsent. It implements live.FileStore.
func (l *Log) OpenSnapshot(context.Context) (sharedlog.SnapshotFile, error) {
	l.snapshotMu.Lock()
	defer l.snapshotMu.Unlock()
	if l.snapshotSlot == 0 || l.snapshotDamaged {
		return nil, fmt.Errorf("filelog: %w: no snapshot", sharedlog.ErrAbsent)
	}
	f, err := l.files.open(fileName(l.snapshotSlot, snapshotSuffix), false)
	if err != nil {
		return nil, fmt.Errorf("filelog: open snapshot: %w", err)
	}
	return f, nil
}

// SnapshotFile returns the path of the newest snapshot, for use in error messages.
func (l *Log) SnapshotFile() string {
	l.snapshotMu.Lock()
	defer l.snapshotMu.Unlock()
	return filepath.Join(l.dir, fileName(l.snapshotSlot, snapshotSuffix))
}

// AbandonSnapshot marks the newest snapshot as damaged, so that it is no longer loaded. Trim
// deletes only entire segments, so a trimmed log may still have all its slots on disk. In that
// case, those slots become readable again until the next Trim. AbandonSnapshot changes no files. It
// implements live.Recoverer.
func (l *Log) AbandonSnapshot(context.Context) error {
	l.snapshotMu.Lock()
	defer l.snapshotMu.Unlock()
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	l.indexMu.Lock()
	defer l.indexMu.Unlock()
	l.snapshotDamaged = true
	if l.segments[0].first == 1 {
		l.floor = 1
	}
	return nil
}
