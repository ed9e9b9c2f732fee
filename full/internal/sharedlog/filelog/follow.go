package filelog

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wire"
)

// Follower finds the end of the records in a segment while this process or another one appends to
// it. It never writes.
type Follower struct {
	segment  segment
	nextSlot uint64
	buffer   []byte
}

// Follow reads the header of a segment file and returns a Follower for it.
func Follow(file *os.File) (*Follower, error) {
	f := &Follower{
		segment: segment{name: file.Name(), file: diskFile{file}, end: segmentHeaderBytes},
		buffer:  make([]byte, 64<<10),
	}
	n, err := file.ReadAt(f.buffer[:segmentHeaderBytes], 0)
	if err == nil || errors.Is(err, io.EOF) {
		err = f.segment.decodeHeader(f.buffer[:n])
	}
	f.nextSlot = f.segment.first
	return f, err
}

// End returns the offset after the last complete record. The result clean reports whether the bytes
// at that offset are zeros. Nonzero bytes belong to a record that is still being written, to an
// interrupted write, or to a damaged record.
func (f *Follower) End() (end int64, clean bool, err error) {
	s := &f.segment
	for {
		var head [recordHeaderBytes]byte
		if _, err := s.file.ReadAt(head[:], s.end); err != nil && !errors.Is(err, io.EOF) {
			return 0, false, err
		}
		if head == [recordHeaderBytes]byte{} {
			return s.end, true, nil
		}
		complete, err := f.isRecordComplete(head[:])
		if err != nil || !complete {
			return s.end, false, err
		}
		s.end += recordBytes(int(binary.LittleEndian.Uint32(head[:])))
		f.nextSlot++
	}
}

// isRecordComplete reports whether the record that starts at f.segment.end holds the next slot and
// matches its checksum. The caller has already read the record's header into head.
func (f *Follower) isRecordComplete(head []byte) (bool, error) {
	s, length := &f.segment, int64(binary.LittleEndian.Uint32(head))
	if length == 0 || length > RecordBytesMax || binary.LittleEndian.Uint64(head[8:]) != f.nextSlot {
		return false, nil
	}
	sum := s.recordChecksum(head)
	for at, end := s.end+recordHeaderBytes, s.end+recordHeaderBytes+length; at < end; {
		part := f.buffer[:min(int64(len(f.buffer)), end-at)]
		if n, err := s.file.ReadAt(part, at); n < len(part) {
			if errors.Is(err, io.EOF) {
				err = nil
			}
			return false, err
		}
		sum = crc32.Update(sum, wire.Castagnoli, part)
		at += int64(len(part))
	}
	return sum == binary.LittleEndian.Uint32(head[4:]), nil
}

// Check returns an error that wraps sharedlog.ErrDamaged if a valid record follows the end. That is
// possible even at a clean end, because a damaged sector can read as zeros. Open makes the same
// check. Check reads the entire segment into memory.
func (f *Follower) Check() error {
	content, err := sharedlog.ReadFile(f.segment.file, nil)
	if err != nil {
		return err
	}
	// Find the end after the read. Otherwise, records that the writer finished in between would
	// seem to follow an invalid one.
	if _, _, err := f.End(); err != nil {
		return err
	}
	f.segment.size = int64(len(content))
	return f.segment.checkNoLaterRecord(content, f.nextSlot)
}

// ReadSegment calls visit for each record of a segment. It stops at a header of zeros or at the
// given end offset. The data is valid only during the call. The error wraps sharedlog.ErrDamaged if
// a record is invalid.
func ReadSegment(file *os.File, end int64, visit func(slot uint64, data []byte) error) error {
	f, err := Follow(file)
	if err != nil {
		return err
	}
	section := io.NewSectionReader(file, segmentHeaderBytes, end-segmentHeaderBytes)
	records := bufio.NewReaderSize(section, 1<<16)
	var record []byte
	for at, next := int64(segmentHeaderBytes), f.nextSlot; at+recordHeaderBytes <= end; next++ {
		head, err := records.Peek(recordHeaderBytes)
		if err != nil {
			return fmt.Errorf("read %s: %w", file.Name(), err)
		}
		if [recordHeaderBytes]byte(head) == [recordHeaderBytes]byte{} {
			return nil
		}
		size := min(recordBytes(int(binary.LittleEndian.Uint32(head))), end-at)
		record = slices.Grow(record[:0], int(size))[:size]
		if _, err := io.ReadFull(records, record); err != nil {
			return fmt.Errorf("read %s: %w", file.Name(), err)
		}
		slot, data, ok := f.segment.parseRecord(record)
		if !ok || slot != next {
			return fmt.Errorf("%w: %s at byte %d holds no valid record",
				sharedlog.ErrDamaged, file.Name(), at)
		}
		if err := visit(slot, data); err != nil {
			return err
		}
		at += size
	}
	return nil
}
