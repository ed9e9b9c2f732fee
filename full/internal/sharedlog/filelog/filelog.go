// Package filelog stores a shared log in a directory. It is the engine for a single process.
//
// [Open] returns a [Log], which stores slots and snapshots. [Follow] finds the end of a segment that
// is still being written. [Salvage] reads the intact slots of a damaged log, and a [Repair] gets the
// others from a backup. Start reading at [Log.Create] in filelog.go. recover.go opens and trims a
// log, and segment.go has the record format.
//
// # Files
//
//	LOCK                             locked with flock by the process that has the log open
//	00000000000000000001.log         a segment, named after its first slot in 20 decimal digits
//	00000000000000004711.snapshot    the state as of that slot; see sharedlog.Snapshot
//	floor                            the first remaining slot, once the log has been trimmed
//	*.tmp                            an unfinished file, which Open removes
//
// All integers are little endian. CRC-32C uses the Castagnoli polynomial, as in hash/crc32. The
// tables below list offsets and sizes in bytes.
//
// A segment starts with a header of 64 bytes:
//
//	 0  8   magic "dongneSG"
//	 8  4   version, 1
//	12  4   CRC-32C of bytes 0 to 11 and 16 to 63
//	16  16  log ID, which is random and the same in all segments
//	32  16  segment ID, which is random
//	48  8   first slot
//	56  8   zero
//
// The header is followed by one record for each slot, without gaps. Each record starts at a multiple
// of 8 bytes:
//
//	 0  4   length of the payload, at least 1
//	 4  4   CRC-32C of the segment ID, bytes 0 to 3, bytes 8 to 15 and the payload
//	 8  8   slot
//	16  …   payload, padded with zeros to a multiple of 8
//
// The rest of the segment is zeros, which are written and synced in advance. An append therefore
// changes no metadata, and one fdatasync makes it durable. A record may share its first sector with
// the previous record, so the log relies on the disk to preserve bytes that are rewritten unchanged.
// The checksum covers the segment ID and the slot, so leftover data from another position or a
// reused file is never mistaken for a record.
//
// The floor file has 32 bytes:
//
//	 0  8   magic "dongneFL"
//	 8  4   version, 1
//	12  4   CRC-32C of the other bytes
//	16  8   the first 8 bytes of the log ID
//	24  8   floor
//
// # Recovery
//
// Open reads and verifies every record, unless Options.Lazy is set. The log ends in the last
// segment, at the first position that lacks a valid record of the expected slot. Any bytes there
// are from an interrupted write that was never acknowledged. Open overwrites them with zeros and
// lists them in its [Report]. A last record that was corrupted after it was acknowledged looks like
// an interrupted write, so Open discards it too.
//
// If a valid record of the expected slot or a later one follows that position, or if an earlier
// segment is incomplete, the log is damaged. Open then fails, and reports the file and the offset.
//
// # Write failures
//
// If the disk is full, a write fails and leaves nothing behind. After any other failed write or
// sync, the content of the disk is unknown. Another sync would prove nothing, because the kernel may
// have dropped the pages. The log therefore rejects all writes until it is reopened, but still
// serves reads. It does the same if another process has replaced, moved or deleted the last segment.
package filelog

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"sync"

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog"
)

const (
	// SegmentBytes is the default size at which a new segment is started.
	SegmentBytes = 32 << 20
	// RecordBytesMax is the largest payload of a slot.
	RecordBytesMax = 64 << 20
	// maxSegmentBytes keeps the offsets of records within 32 bits.
	maxSegmentBytes = 1 << 30
	// MaxFileBytes is an upper bound for the size of a segment file.
	MaxFileBytes = maxSegmentBytes + growBytes
	// growBytes is how much of a segment is zeroed at a time.
	growBytes = 1 << 20
)

// Options configures Open. Zero fields select the defaults.
type Options struct {
	SegmentBytes int64     // size at which a new segment starts; 32 MiB by default, at most 1 GiB
	Rand         io.Reader // source of log and segment IDs; crypto/rand by default

	// Lazy is for a log that is never trimmed and is read in order. Open then verifies only the
	// newest segments, and indexes only those in memory. As a result, startup time and memory use
	// stay constant as the log grows. An older segment is verified when it is read. Log.Bytes does
	// not count the older segments.
	Lazy bool

	// ReadOnly rejects all writes, and leaves an interrupted write in its file. Those bytes can be
	// the only sign of a damaged end, so the next Open must still report them.
	ReadOnly bool

	// NoRepair is for a log that the command restore -repair leaves out. Errors about damage then
	// do not recommend that command.
	NoRepair bool

	files fileSystem // replaces the real directory in tests
	grow  int64      // replaces growBytes in tests
}

// Report describes the log that Open found.
type Report struct {
	Segments int    // number of segment files
	First    uint64 // the lowest slot that is not trimmed
	Tail     uint64 // the last slot, or First-1 if the log is empty
	Cut      Cut
}

// Cut describes the bytes that Open discarded because they came from an interrupted write, which
// was never acknowledged.
type Cut struct {
	File   string
	Offset int64 // position of the first discarded byte
	Bytes  int64 // length up to the last nonzero byte, or 0 if nothing was discarded
}

// String returns the report as a one-line message.
func (r Report) String() string {
	s := fmt.Sprintf("slots %d to %d in %d segments", r.First, r.Tail, r.Segments)
	if r.Tail < r.First {
		s = "no slots"
	}
	if r.Cut.Bytes > 0 {
		s += fmt.Sprintf("; discarded %d bytes of an unfinished write from %s at byte %d",
			r.Cut.Bytes, r.Cut.File, r.Cut.Offset)
	}
	return s
}

// Log is an open log. It is safe for concurrent use, and reads never wait for disk writes. It uses
// 8 bytes of memory per slot and one open file per segment.
type Log struct {
	dir          string
	files        fileSystem
	lock         io.Closer
	random       io.Reader
	segmentBytes int64
	grow         int64
	id           [16]byte
	lazy         bool
	noRepair     bool
	oldIndex     oldSegmentIndex

	// snapshotMu serializes snapshots and trims without blocking Create. It is locked before
	// writeMu.
	snapshotMu      sync.Mutex
	snapshotSlot    uint64 // slot of the newest snapshot, or 0; guarded by snapshotMu
	snapshotDamaged bool   // set by AbandonSnapshot; guarded by snapshotMu

	writeMu sync.Mutex
	stopErr error  // the error that stopped all writes; guarded by writeMu
	buffer  []byte // holds the record that is being written; guarded by writeMu

	// indexMu guards the fields below. Readers hold it only for lookups. A change requires both
	// writeMu and indexMu.
	indexMu  sync.RWMutex
	segments []*segment // sorted by first slot; never empty
	floor    uint64
	tail     uint64
}

// Open opens the log in dir and verifies every record. It creates dir if necessary. It fails if
// another process has the log open, if the log is damaged (sharedlog.ErrDamaged), or if the log
// ends before its snapshot (sharedlog.ErrAhead).
func Open(dir string, options Options) (*Log, Report, error) {
	l := &Log{
		dir:          dir,
		files:        options.files,
		random:       cmp.Or(options.Rand, rand.Reader),
		segmentBytes: cmp.Or(options.SegmentBytes, SegmentBytes),
		grow:         cmp.Or(options.grow, growBytes),
		lazy:         options.Lazy,
		noRepair:     options.NoRepair,
	}
	if options.ReadOnly {
		l.stopWrites("write", errors.New("the log is read-only"))
	}
	report, err := l.open()
	if err != nil {
		l.Close()
		return nil, Report{}, l.adviseRepair(fmt.Errorf("filelog: open %s: %w", dir, err))
	}
	return l, report, nil
}

func (l *Log) adviseRepair(err error) error {
	if l.noRepair {
		return err
	}
	return AdviseRepair(err)
}

func (l *Log) open() (report Report, err error) {
	if l.segmentBytes < 0 || l.segmentBytes > maxSegmentBytes {
		return report, fmt.Errorf("SegmentBytes is %d, but must be between 0 and %d",
			l.segmentBytes, maxSegmentBytes)
	}
	if l.files == nil {
		l.files, err = openDir(l.dir)
	}
	if err == nil {
		l.lock, err = l.files.lock("LOCK")
	}
	if err != nil {
		return report, err
	}
	return l.recoverState()
}

// Exclusive returns true, because the lock keeps other processes out.
func (l *Log) Exclusive() bool { return true }

// First returns the lowest readable slot, which is 1 unless the log was trimmed.
func (l *Log) First() uint64 {
	l.indexMu.RLock()
	defer l.indexMu.RUnlock()
	return l.floor
}

// FirstOnDisk returns the lowest slot that is still in a segment file, even if it has been trimmed.
func (l *Log) FirstOnDisk() uint64 {
	l.indexMu.RLock()
	defer l.indexMu.RUnlock()
	return l.segments[0].first
}

// Tail returns the last slot, or First()-1 if the log is empty.
func (l *Log) Tail() uint64 {
	l.indexMu.RLock()
	defer l.indexMu.RUnlock()
	return l.tail
}

// Bytes returns the size on disk of the records from the floor up to and including the given slot.
func (l *Log) Bytes(slot uint64) (sum int64) {
	l.indexMu.RLock()
	defer l.indexMu.RUnlock()
	for _, s := range l.segments {
		from, to := max(l.floor, s.first), min(slot+1, s.first+uint64(len(s.entries)))
		if from < to {
			last := s.entries[to-1-s.first]
			start := int64(s.entries[from-s.first].offset)
			end := int64(last.offset) + recordBytes(int(last.length))
			sum += end - start
		}
	}
	return sum
}

// Create appends a slot and makes it durable. The outcome is Created for the slot after the tail,
// Taken for any earlier slot (even a trimmed one), and NotApplied for any later slot.
//
// If the disk is full, the outcome is NotApplied and the error wraps sharedlog.ErrFull. After any
// other failed write or sync, every Create fails with sharedlog.ErrStopped and the original error.
func (l *Log) Create(_ context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	switch {
	case slot <= l.tail:
		return sharedlog.Taken, nil
	case slot > l.tail+1:
		return sharedlog.NotApplied, fmt.Errorf("filelog: create slot %d: the next slot is %d",
			slot, l.tail+1)
	case len(data) == 0 || len(data) > RecordBytesMax:
		return sharedlog.NotApplied, fmt.Errorf("filelog: create slot %d: the data has %d bytes, "+
			"but must have 1 to %d", slot, len(data), RecordBytesMax)
	}
	if err := l.checkWritable(); err != nil {
		return sharedlog.Unknown, err
	}
	s, err := l.reserveSpace(recordBytes(len(data)))
	if err != nil {
		return sharedlog.NotApplied, err
	}
	if outcome, err := l.writeRecord(s, slot, data); err != nil {
		return outcome, err
	}
	l.indexMu.Lock()
	s.entries = append(s.entries, entry{offset: uint32(s.end), length: uint32(len(data))})
	l.tail = slot
	l.indexMu.Unlock()
	s.end += recordBytes(len(data))
	return sharedlog.Created, nil
}

// reserveSpace returns a segment that has at least size zeroed bytes after its last record. It
// extends the last segment or starts a new one if necessary. A failure leaves all records
// unchanged.
func (l *Log) reserveSpace(size int64) (*segment, error) {
	s := l.segments[len(l.segments)-1]
	if len(s.entries) > 0 && s.end+size > l.segmentBytes {
		return l.addSegment(size)
	}
	if s.end+size <= s.size {
		return s, nil
	}
	if err := s.extend(roundUp(s.end+size, l.grow)); err != nil {
		return nil, l.handleWriteError("extend "+s.name, err)
	}
	return s, nil
}

// Rotate starts a new segment, unless the last segment is empty. Trim can delete only entire
// segments, and never the last one. After Rotate, a Trim can therefore free the disk space of every
// slot written so far.
func (l *Log) Rotate() error { return l.rotateBelow(math.MaxUint64) }

// rotateBelow starts a new segment if the last one holds a slot below the given one.
func (l *Log) rotateBelow(slot uint64) error {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	last := l.segments[len(l.segments)-1]
	err := l.checkWritable()
	if err != nil || len(last.entries) == 0 || last.first >= slot {
		return err
	}
	_, err = l.addSegment(0)
	return err
}

// addSegment starts a new last segment with space for size bytes. The caller holds writeMu.
func (l *Log) addSegment(size int64) (*segment, error) {
	next, err := l.createSegment(l.tail+1, size)
	if err != nil {
		return nil, l.handleWriteError("create a segment", err)
	}
	l.indexMu.Lock()
	defer l.indexMu.Unlock()
	l.segments = append(l.segments, next)
	for i, s := range l.segments {
		if l.isOld(i, len(l.segments)) {
			s.entries = nil
		}
	}
	return next, nil
}

// writeRecord writes a record at the end of s and syncs it.
func (l *Log) writeRecord(s *segment, slot uint64, data []byte) (sharedlog.Outcome, error) {
	l.buffer = s.appendRecord(l.buffer[:0], slot, data)
	if n, err := s.file.WriteAt(l.buffer, s.end); err != nil {
		return l.undoWrite(s, n, l.handleWriteError("write "+s.name, err))
	}
	if err := s.file.Sync(); err != nil {
		return sharedlog.Unknown, l.stopWrites("sync "+s.name, err)
	}
	if cap(l.buffer) > growBytes {
		l.buffer = nil
	}
	return sharedlog.Created, nil
}

// undoWrite erases the n bytes that a failed write left at the end of s, by overwriting them with
// zeros. A write can fail halfway even in a range that was zeroed in advance, because a
// copy-on-write file system can run out of space there. The partial record must be erased, because
// it would be a valid record if its missing bytes happen to be all zeros.
func (l *Log) undoWrite(s *segment, n int, cause error) (sharedlog.Outcome, error) {
	if l.stopErr != nil {
		return sharedlog.Unknown, cause
	}
	if n == 0 {
		return sharedlog.NotApplied, cause
	}
	if _, err := s.file.WriteAt(make([]byte, n), s.end); err != nil {
		return sharedlog.Unknown, errors.Join(cause, l.handleWriteError("undo a write to "+s.name, err))
	}
	if err := s.file.Sync(); err != nil {
		return sharedlog.Unknown, errors.Join(cause, l.stopWrites("sync "+s.name, err))
	}
	return sharedlog.NotApplied, cause
}

// handleWriteError returns an error that wraps sharedlog.ErrFull if the disk is full. Any other
// error stops all writes.
func (l *Log) handleWriteError(operation string, err error) error {
	if disk.IsFull(err) {
		return fmt.Errorf("filelog: %s: %w: %w", operation, sharedlog.ErrFull, err)
	}
	return l.stopWrites(operation, err)
}

// stopWrites makes the log reject all further writes, and returns the first error that stopped
// them. The caller holds writeMu.
func (l *Log) stopWrites(operation string, err error) error {
	if l.stopErr == nil {
		l.stopErr = fmt.Errorf("filelog: %w: %s: %w", sharedlog.ErrStopped, operation, err)
	}
	return l.stopErr
}

// checkWritable returns the error that stopped all writes, or nil. It stops them if the last segment
// has lost its name, as after sed -i, because no Open would find a slot in that file. The caller
// holds writeMu.
func (l *Log) checkWritable() error {
	last := l.segments[len(l.segments)-1]
	if err := l.files.checkName(last.name, last.file); err != nil {
		return l.stopWrites("write", err)
	}
	return l.stopErr
}

// Failed returns the error that prevents all writes, or nil.
func (l *Log) Failed() error {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	return l.checkWritable()
}

// Get returns the bytes of a slot, verified against their checksum, or an error that wraps
// sharedlog.ErrAbsent, sharedlog.ErrTrimmed or sharedlog.ErrDamaged.
func (l *Log) Get(_ context.Context, slot uint64) ([]byte, error) {
	s, e, err := l.locateSlot(slot)
	if err != nil {
		return nil, err
	}
	record := make([]byte, recordHeaderBytes+int(e.length))
	if _, err := s.file.ReadAt(record, int64(e.offset)); err != nil {
		return nil, fmt.Errorf("filelog: read slot %d: %w", slot, err)
	}
	recordSlot, payload, ok := s.parseRecord(record)
	if !ok || recordSlot != slot {
		return nil, l.adviseRepair(fmt.Errorf("filelog: %w: slot %d in %s at byte %d",
			sharedlog.ErrDamaged, slot, s.name, e.offset))
	}
	return payload, nil
}

// ReadAt returns length bytes of a slot, starting at offset, with a single read. Use it to read one
// command of a batch, for example. It cannot verify the checksum, which covers the complete slot.
// That checksum was computed when the slot was written, or verified when the log was opened.
func (l *Log) ReadAt(slot uint64, offset, length int) ([]byte, error) {
	s, e, err := l.locateSlot(slot)
	if err != nil {
		return nil, err
	}
	if offset < 0 || length < 0 || offset+length < offset || offset+length > int(e.length) {
		return nil, fmt.Errorf("filelog: read slot %d: bytes %d to %d are outside its %d bytes",
			slot, offset, offset+length, e.length)
	}
	part := make([]byte, length)
	if _, err := s.file.ReadAt(part, int64(e.offset)+recordHeaderBytes+int64(offset)); err != nil {
		return nil, fmt.Errorf("filelog: read slot %d: %w", slot, err)
	}
	return part, nil
}

// locateSlot returns the segment and the position of a slot.
func (l *Log) locateSlot(slot uint64) (*segment, entry, error) {
	l.indexMu.RLock()
	i, err := l.findSegment(slot)
	if err != nil {
		l.indexMu.RUnlock()
		return nil, entry{}, err
	}
	s := l.segments[i]
	if s.entries != nil {
		e := s.entries[slot-s.first]
		l.indexMu.RUnlock()
		return s, e, nil
	}
	// This is an old segment of a lazy log, which has no index in memory.
	nextFirst := l.segments[i+1].first
	l.indexMu.RUnlock() // appends must not wait while an old segment is read
	e, err := l.oldIndex.find(s, nextFirst, slot)
	return s, e, l.adviseRepair(err)
}

// findSegment returns the index of the segment that contains a slot. The caller holds indexMu.
func (l *Log) findSegment(slot uint64) (int, error) {
	if slot < l.floor {
		return 0, fmt.Errorf("filelog: slot %d: %w: the log starts at slot %d",
			slot, sharedlog.ErrTrimmed, l.floor)
	}
	if slot > l.tail {
		return 0, fmt.Errorf("filelog: slot %d: %w: the log ends at slot %d",
			slot, sharedlog.ErrAbsent, l.tail)
	}
	i, found := slices.BinarySearchFunc(l.segments, slot, func(s *segment, slot uint64) int {
		return cmp.Compare(s.first, slot)
	})
	if !found {
		i--
	}
	return i, nil
}

// Close closes the files and releases the lock. Later calls of Create fail with
// sharedlog.ErrStopped.
func (l *Log) Close() error {
	l.snapshotMu.Lock()
	defer l.snapshotMu.Unlock()
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	var errs []error
	for _, s := range l.segments {
		if err := s.file.Close(); !errors.Is(err, os.ErrClosed) { // Close may be called again
			errs = append(errs, err)
		}
	}
	if l.lock != nil {
		errs = append(errs, l.lock.Close())
		l.lock = nil
	}
	l.stopWrites("write", sharedlog.ErrClosed)
	return errors.Join(errs...)
}
