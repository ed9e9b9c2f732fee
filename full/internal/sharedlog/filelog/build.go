package filelog

import (
	"bufio"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"dongne/full/internal/disk"
)

// A Builder writes a new log quickly, by syncing once per segment instead of once per slot. The
// directory holds a valid log only after Close has succeeded.
type Builder struct {
	dir      string
	id       [16]byte
	nextSlot uint64
	segment  segment
	file     *os.File // the last segment's file, or nil if it is closed
	buffer   *bufio.Writer
	record   []byte
}

// Build starts a log in an empty directory. The log begins at the given slot. If that is not slot
// 1, the earlier slots count as trimmed, and the caller must write a snapshot that covers them.
func Build(dir string, first uint64) (*Builder, error) {
	if err := disk.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	b := &Builder{dir: dir, nextSlot: first, buffer: bufio.NewWriterSize(nil, growBytes)}
	rand.Read(b.id[:])
	if first > 1 {
		floor := (&Log{id: b.id}).encodeFloor(first)
		if err := disk.WriteFile(filepath.Join(dir, floorName), floor, disk.Options{}); err != nil {
			return nil, err
		}
	}
	return b, b.startSegment()
}

func (b *Builder) startSegment() (err error) {
	b.segment = segment{logID: b.id, first: b.nextSlot, end: segmentHeaderBytes}
	var id [16]byte
	rand.Read(id[:])
	b.segment.setID(id)
	path := filepath.Join(b.dir, fileName(b.nextSlot, segmentSuffix))
	b.file, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	b.buffer.Reset(b.file)
	_, err = b.buffer.Write(b.segment.encodeHeader())
	return err
}

// Append adds the next slot.
func (b *Builder) Append(data []byte) error {
	if len(data) == 0 || len(data) > RecordBytesMax {
		return fmt.Errorf("filelog: slot %d has %d bytes, but must have 1 to %d",
			b.nextSlot, len(data), RecordBytesMax)
	}
	if b.nextSlot > b.segment.first && b.segment.end+recordBytes(len(data)) > SegmentBytes {
		if err := b.Close(); err != nil {
			return err
		}
		if err := b.startSegment(); err != nil {
			return err
		}
	}
	b.record = b.segment.appendRecord(b.record[:0], b.nextSlot, data)
	b.segment.end += int64(len(b.record))
	b.nextSlot++
	_, err := b.buffer.Write(b.record)
	return err
}

// WriteSnapshot stores the snapshot of a slot. The given function must write the encoded snapshot.
func (b *Builder) WriteSnapshot(slot uint64, write func(io.Writer) error) error {
	path := filepath.Join(b.dir, fileName(slot, snapshotSuffix))
	return disk.Write(path, disk.Options{}, func(file *os.File) error { return write(file) })
}

// Close makes the slots durable.
func (b *Builder) Close() error {
	if b.file == nil {
		return nil
	}
	err := errors.Join(b.buffer.Flush(), b.file.Sync(), b.file.Close(), disk.SyncDir(b.dir))
	b.file = nil
	return err
}
