package history

import (
	"encoding/binary"
	"fmt"

	"dongne/full/internal/wire"
)

// A stream is an append-only file of records, each followed by its checksum (4 bytes, little
// endian). In a table, a record is a row. In a blob list, it is the blob's length as a uvarint and
// then the blob.
type stream struct {
	checksummer
	rowBytes   int    // 0 for a blob list
	saved      []byte // the records that are in the file
	unsaved    []byte // the later records, which are only in memory
	frozenSize int    // the number of bytes that are saved or are being saved
}

func (s *Store) declareStream(name string, rowBytes int) *stream {
	st := &stream{checksummer: newChecksummer(name, s.salt), rowBytes: rowBytes}
	for _, f := range s.takeFiles(name) {
		st.saved = f.Content
		st.frozenSize = len(f.Content)
	}
	s.streams = append(s.streams, st)
	return st
}

func (st *stream) size() int { return len(st.saved) + len(st.unsaved) }

// endRecord appends the checksum of the record that starts at the given offset.
func (st *stream) endRecord(offset int) {
	record := st.unsaved[offset-len(st.saved):]
	st.unsaved = binary.LittleEndian.AppendUint32(st.unsaved, st.sum(record, offset))
}

func (st *stream) truncate(size int) {
	if size < st.frozenSize {
		panic(fmt.Sprintf("history: cannot truncate the saved part of %s", st.file))
	}
	st.unsaved = st.unsaved[:size-len(st.saved)]
}

// An Extent is a range of bytes in a file. The range is beyond the end of Content if its data has
// not been saved yet. See checkpoint.Prefetch.
type Extent struct {
	Content      []byte // the entire file
	Offset, Size int
}

// A Table is an append-only list of rows of the same size. Rows are numbered from 0.
type Table struct{ stream *stream }

// Table declares a table. Call it once for each name, which must be valid as a file name.
func (s *Store) Table(name string, rowBytes int) *Table {
	return &Table{s.declareStream(name, rowBytes)}
}

// stride returns the size of a row including its checksum.
func (t *Table) stride() int { return t.stream.rowBytes + wire.ChecksumBytes }

// Len returns the number of rows.
func (t *Table) Len() int { return t.stream.size() / t.stride() }

// Append adds a copy of row and returns its number. It panics if the row has the wrong size.
func (t *Table) Append(row []byte) int {
	st := t.stream
	if len(row) != st.rowBytes {
		panic(fmt.Sprintf("history: a row of %s has %d bytes, want %d", st.file, len(row), st.rowBytes))
	}
	offset := st.size()
	st.unsaved = append(st.unsaved, row...)
	st.endRecord(offset)
	return offset / t.stride()
}

// Row returns the row with the given number, which must exist.
func (t *Table) Row(number int) []byte {
	st := t.stream
	offset := number * t.stride()
	if offset < len(st.saved) {
		return st.read(st.saved, offset, st.rowBytes)
	}
	return st.unsaved[offset-len(st.saved):][:st.rowBytes:st.rowBytes]
}

// Locate returns the position of a row in the table's file, without reading the row.
func (t *Table) Locate(number int) Extent {
	return Extent{t.stream.saved, number * t.stride(), t.stride()}
}

// Truncate removes all rows except the first n. It can remove only rows that were appended since
// the caller locked the store, because earlier rows might already have been saved.
func (t *Table) Truncate(n int) { t.stream.truncate(n * t.stride()) }

// Blobs is an append-only list of byte strings.
type Blobs struct{ stream *stream }

// Blobs declares a blob list. Call it once for each name, which must be valid as a file name.
func (s *Store) Blobs(name string) *Blobs { return &Blobs{s.declareStream(name, 0)} }

// Append adds a copy of blob and returns a reference to it, which is never 0.
func (b *Blobs) Append(blob []byte) uint64 {
	st := b.stream
	offset := st.size()
	st.unsaved = wire.AppendString(st.unsaved, blob)
	st.endRecord(offset)
	return uint64(offset) + 1
}

// Get returns the blob for a reference that Append has returned.
func (b *Blobs) Get(ref uint64) []byte {
	st := b.stream
	offset := int(ref - 1)
	if offset < len(st.saved) {
		blob, _ := st.readBlob(st.saved, offset)
		return blob
	}
	record := st.unsaved[offset-len(st.saved):]
	length, prefixBytes := binary.Uvarint(record)
	return record[prefixBytes:][:length:length]
}

// Locate returns the position of a blob of the given size in the list's file, without reading the
// blob. The extent can be a few bytes longer than the blob's record.
func (b *Blobs) Locate(ref uint64, size int) Extent {
	return Extent{b.stream.saved, int(ref - 1), binary.MaxVarintLen32 + size + wire.ChecksumBytes}
}

// readBlob verifies and returns the blob at the given offset in a file's content. It also returns
// the offset of the next blob.
func (c checksummer) readBlob(content []byte, offset int) (blob []byte, next int) {
	length, prefixBytes := binary.Uvarint(content[offset:])
	if prefixBytes <= 0 || length > uint64(len(content)) {
		panic(&DamageError{File: c.file, Offset: offset})
	}
	record := c.read(content, offset, prefixBytes+int(length))
	return record[prefixBytes:], offset + len(record) + wire.ChecksumBytes
}

// Size returns the number of bytes that the blobs occupy.
func (b *Blobs) Size() uint64 { return uint64(b.stream.size()) }

// Truncate removes the blobs that were appended since [Blobs.Size] returned the given size. It can
// remove only blobs that were appended since the caller locked the store, because earlier blobs
// might already have been saved.
func (b *Blobs) Truncate(size uint64) { b.stream.truncate(int(size)) }
