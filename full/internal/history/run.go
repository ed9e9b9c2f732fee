package history

import (
	"cmp"
	"encoding/binary"
	"io"
	"math/bits"

	"dongne/full/internal/wire"
)

// A run is an immutable file with some of the entries of an index. It consists of buckets and then
// rows. Integers are little endian. The numbers in parentheses are sizes in bytes:
//
//	bucket   number of its first row (5), number of rows (5), Bloom filter (50), checksum (4)
//	row      hash of the group (8), item (8), value, checksum (4)
//
// Rows are sorted by hash and then by item. The buckets divide the range of hashes into equal parts,
// so a lookup computes its bucket and then searches only that bucket's rows. Both sections are in
// hash order, so a run of any size can be written with a fixed amount of memory.
type run struct {
	File
	checksummer
}

const (
	bucketBytes     = 64
	rowNumberBytes  = 5
	filterOffset    = 2 * rowNumberBytes
	filterBytes     = bucketBytes - filterOffset - wire.ChecksumBytes
	groupsPerBucket = 32 // on average, which gives the filter 12.5 bits per group
	filterProbes    = 6
	keyBytes        = 16

	writeChunkBytes = 256 << 10
)

func newRun(f File, salt uint32) *run {
	return &run{File: f, checksummer: newChecksummer(f.Name(), salt)}
}

// A row is a row of a run, without its checksum.
type row []byte

func (r row) hash() uint64  { return binary.LittleEndian.Uint64(r) }
func (r row) item() uint64  { return binary.LittleEndian.Uint64(r[8:]) }
func (r row) value() []byte { return r[keyBytes:] }

// compare orders the row's key relative to another key.
func (r row) compare(hash, item uint64) int {
	if r.hash() != hash {
		return cmp.Compare(r.hash(), hash)
	}
	return cmp.Compare(r.item(), item)
}

func (r *run) row(number int) row {
	offset := r.Buckets*bucketBytes + number*(r.RowBytes+wire.ChecksumBytes)
	return r.read(r.Content, offset, r.RowBytes)
}

func (r *run) bucket(number int) []byte {
	return r.read(r.Content, number*bucketBytes, bucketBytes-wire.ChecksumBytes)
}

// bucketOf returns the number of the bucket that a hash belongs to.
func bucketOf(hash uint64, buckets int) int {
	number, _ := bits.Mul64(hash, uint64(buckets))
	return int(number)
}

// filterBit returns the position of one of the Bloom filter bits that a hash sets in its bucket.
// The argument probe selects which of these bits.
//
// All hashes in a bucket have the same high bits. filterBit therefore first multiplies the hash by
// a constant, which mixes the low bits into the high ones. Each probe then takes a different 10
// bits of the product, and scales them to the size of the filter.
func filterBit(hash uint64, probe int) (byteOffset uint64, mask byte) {
	tenBits := hash * 0x9e3779b97f4a7c15 >> (4 + 10*probe) & 1023
	bit := tenBits * filterBytes * 8 >> 10
	return filterOffset + bit/8, 1 << (bit % 8)
}

// candidates returns the range of rows in which to search for the group with the given hash. The
// range is empty if the Bloom filter shows that the run does not have the group.
func (r *run) candidates(hash uint64) (start, end int) {
	bucket := r.bucket(bucketOf(hash, r.Buckets))
	for probe := range filterProbes {
		offset, mask := filterBit(hash, probe)
		if bucket[offset]&mask == 0 {
			return 0, 0
		}
	}
	start = rowNumber(bucket)
	return start, start + rowNumber(bucket[rowNumberBytes:])
}

// rowNumber decodes a row number or a row count, which is a little-endian integer of 5 bytes.
func rowNumber(b []byte) int { return int(binary.LittleEndian.Uint32(b)) | int(b[4])<<32 }

func putRowNumber(b []byte, number int) {
	binary.LittleEndian.PutUint32(b, uint32(number))
	b[4] = byte(number >> 32)
}

// search looks for a key in the rows from start up to, but not including, end. It returns the
// position at which the key is or would be, and reports whether the key is there.
func (r *run) search(start, end int, hash, item uint64) (int, bool) {
	for start < end {
		middle := start + (end-start)/2
		switch r.row(middle).compare(hash, item) {
		case 0:
			return middle, true
		case -1:
			start = middle + 1
		default:
			end = middle
		}
	}
	return start, false
}

// mergeRuns writes the rows of two runs to w. If both runs have the same key, it keeps the row of
// the newer run.
func mergeRuns(w *runWriter, older, newer *run) {
	i := 0 // the next row of older
	olderRow := older.rowOrNil(i)
	for j := 0; j < newer.Rows && w.err() == nil; j++ {
		newerRow := newer.row(j)
		for olderRow != nil {
			order := olderRow.compare(newerRow.hash(), newerRow.item())
			if order > 0 {
				break
			}
			if order < 0 {
				w.addRow(olderRow)
			}
			i++
			olderRow = older.rowOrNil(i)
		}
		w.addRow(newerRow)
	}
	for ; i < older.Rows && w.err() == nil; i++ {
		w.addRow(older.row(i))
	}
}

func (r *run) rowOrNil(number int) row {
	if number == r.Rows {
		return nil
	}
	return r.row(number)
}

// A runWriter writes a run. Entries must be added in order.
type runWriter struct {
	run           *run
	buckets, rows section

	bucket       [bucketBytes - wire.ChecksumBytes]byte // the bucket that is being filled
	bucketNumber int
	bucketStart  int // the number of the bucket's first row
	lastHash     uint64
}

// newRunWriter returns a writer for r. The caller must have set r.Buckets. The writer updates
// r.Rows and r.Groups as entries are added.
func newRunWriter(r *run, file io.WriterAt) *runWriter {
	return &runWriter{
		run:     r,
		buckets: section{checksummer: r.checksummer, file: file},
		rows:    section{checksummer: r.checksummer, file: file, offset: r.Buckets * bucketBytes},
	}
}

func (w *runWriter) addRow(r row) { w.add(r.hash(), r.item(), r.value()) }

func (w *runWriter) add(hash, item uint64, value []byte) {
	if w.run.Rows == 0 || hash != w.lastHash {
		w.startGroup(hash)
	}
	w.rows.chunk = binary.LittleEndian.AppendUint64(w.rows.chunk, hash)
	w.rows.chunk = binary.LittleEndian.AppendUint64(w.rows.chunk, item)
	w.rows.chunk = append(w.rows.chunk, value...)
	w.rows.endRecord(w.run.RowBytes)
	w.run.Rows++
}

func (w *runWriter) startGroup(hash uint64) {
	w.endBucketsBefore(bucketOf(hash, w.run.Buckets))
	for probe := range filterProbes {
		offset, mask := filterBit(hash, probe)
		w.bucket[offset] |= mask
	}
	w.lastHash = hash
	w.run.Groups++
}

// endBucketsBefore writes all remaining buckets that precede the bucket with the given number.
func (w *runWriter) endBucketsBefore(number int) {
	for ; w.bucketNumber < number; w.bucketNumber++ {
		putRowNumber(w.bucket[:], w.bucketStart)
		putRowNumber(w.bucket[rowNumberBytes:], w.run.Rows-w.bucketStart)
		w.buckets.chunk = append(w.buckets.chunk, w.bucket[:]...)
		w.buckets.endRecord(len(w.bucket))
		clear(w.bucket[:])
		w.bucketStart = w.run.Rows
	}
}

// finish writes the rest of the run and returns its size.
func (w *runWriter) finish() (int, error) {
	w.endBucketsBefore(w.run.Buckets)
	w.buckets.flush()
	w.rows.flush()
	return w.rows.offset, w.err()
}

func (w *runWriter) err() error { return cmp.Or(w.buckets.err, w.rows.err) }

// A section buffers the writes to one part of a run's file: either the buckets or the rows. It
// writes nothing after its first error.
type section struct {
	checksummer
	file   io.WriterAt
	offset int // the offset in the file at which chunk will be written
	chunk  []byte
	err    error
}

// endRecord appends a checksum for the record that consists of the last size bytes of s.chunk.
func (s *section) endRecord(size int) {
	start := len(s.chunk) - size
	s.chunk = binary.LittleEndian.AppendUint32(s.chunk, s.sum(s.chunk[start:], s.offset+start))
	if len(s.chunk) >= writeChunkBytes {
		s.flush()
	}
}

func (s *section) flush() {
	if s.err == nil {
		_, s.err = s.file.WriteAt(s.chunk, int64(s.offset))
	}
	s.offset += len(s.chunk)
	s.chunk = s.chunk[:0]
}
