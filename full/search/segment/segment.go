// Package segment stores listings in immutable, indexed files and searches them. A Document is a
// listing. Build creates a segment, Merge combines several, and Open returns a Segment. A search is
// described by a Request and gathers its results in a Collector. Start reading at Segment, then
// search.go.
//
// # File format
//
// A file holds versions of listings, newest first. They are numbered from 0, and posting lists
// refer to these numbers. All integers are little-endian. Uvarint and varint are as in
// encoding/binary. The sections are:
//
//	documents   each version, as encoded by Document.Append
//	columns     the number of versions (uvarint), then a row for each version
//	terms       the words and the keywords; see builder.writeTerms.
//	            A keyword is the byte 1, a field name, the byte 1, and a value.
//	checksums   a CRC-32C of each 1024-byte page of the sections above
//	footer      "dongneSI" (8 bytes), the version 1 (4), the length covered by the checksums (8),
//	            the length of the documents (8), and a CRC-32C of the checksums and the footer (4)
//
// A row of the columns section has these values:
//
//	uvarint    length of the encoded document
//	uvarint    the previous version's Seq (0 for the first) minus this version's Seq, modulo 2^64
//	uvarint    number of words in the title
//	uvarint    number of words in the body
//	uvarint    price + 1
//	varint     creation time minus the previous version's creation time
//	4 bytes    FNV-1a hash of the ID
//	1 byte     whether coordinates follow
//	2 × int32  longitude and latitude in units of 1e-7 degrees, if present
//
// Documents are read from the file on demand. Everything else is held in memory.
package segment

import (
	"fmt"
	"io"
	"sync"
)

// readAhead is the number of padding bytes after packed numbers. The padding allows any of the
// numbers to be read with one 8-byte load.
const readAhead = 8

// A Segment is an open segment file. It is immutable and safe for concurrent use.
type Segment struct {
	pages *pageReader
	docValues
	ids       idIndex
	termInfos []termInfo // indexed by term, with one extra entry that marks the end
	postings  []byte
	positions []byte

	*dictionary
	words       int                 // the number of terms that are words; the remaining terms are keywords
	fields      map[string][]uint32 // the keyword terms of each field
	bitmaps     bitmapCache
	shortTitles struct {
		sync.Once
		byLength *[titleLengthCap + 1]bitset
	}
	collapse struct {
		sync.Once
		keys []uint64 // see collapseKeys
	}
	expansions expansionCache
}

// A termInfo has a term's number of postings, and the offsets of its postings and positions.
type termInfo struct{ count, postings, positions uint32 }

// Open loads a segment's index into memory. The file must stay open for as long as the segment is
// used. If the file is corrupt, the error wraps ErrDamaged.
func Open(from io.ReaderAt, size int64) (*Segment, error) {
	p, err := openPages(from, size)
	if err != nil {
		return nil, err
	}
	s := &Segment{pages: p, dictionary: &dictionary{}, fields: map[string][]uint32{}}
	r := &decoder{pages: p, next: p.documentBytes}
	rows, idHashes := readRows(r)
	s.docValues, s.ids = rows, newIDIndex(idHashes)
	s.readTerms(r)
	if r.err != nil {
		return nil, r.err
	}
	// The last document must end exactly where the documents section does.
	last := s.Len() - 1
	if r.invalid || last >= 0 && int64(s.docValues.ends.get(uint32(last))) != p.documentBytes {
		return nil, fmt.Errorf("%w: invalid index at byte %d", ErrDamaged, p.documentBytes)
	}
	return s, nil
}

// Prepare builds the index for partial matches and the collapse keys. Otherwise the first query
// builds them, which takes too long for a large segment.
func (s *Segment) Prepare() {
	s.prepare(s.words)
	s.collapseKeys()
}

// readTerms decodes the terms section, which builder.writeTerms wrote.
func (s *Segment) readTerms(r *decoder) {
	words, keywords := r.count(), r.count()
	s.words = words
	s.dictionary.ends = make([]uint32, 0, words+keywords)
	end := uint32(0)
	for _, n := range []int{words, keywords} {
		start := end
		for range n {
			end += uint32(r.uvarint())
			s.dictionary.ends = append(s.dictionary.ends, end)
		}
		s.dictionary.text = r.appendBytes(s.dictionary.text, int(end-start))
	}
	if r.invalid {
		return
	}
	s.dictionary.grow(2 * (words + keywords))
	for n := words; n < words+keywords; n++ {
		field := fieldOf(s.term(uint32(n)))
		s.fields[field] = append(s.fields[field], uint32(n))
	}
	s.termInfos = make([]termInfo, words+keywords+1)
	var offsets termInfo
	for i := range s.termInfos {
		s.termInfos[i] = offsets
		if i < words+keywords {
			s.termInfos[i].count = uint32(r.uvarint())
			offsets.postings += uint32(r.uvarint())
			offsets.positions += uint32(r.uvarint())
		}
	}
	s.postings = r.appendBytes(nil, int(offsets.postings)+readAhead)
	s.positions = r.appendBytes(nil, int(offsets.positions))
}

func (s *Segment) postingList(term uint32) postingList {
	info, next := s.termInfos[term], s.termInfos[term+1]
	return postingList{
		s.postings[info.postings : next.postings+readAhead],
		s.positions[info.positions:next.positions],
		int(info.count),
		term,
	}
}

// Len returns the number of versions, including deleted ones.
func (s *Segment) Len() int { return len(s.lengths) }

// Seq returns the log position at which version n was written.
func (s *Segment) Seq(n uint32) uint64 { return s.seqs.get(n) }

// Version reads version n from the file. It fails if the file is damaged.
func (s *Segment) Version(n uint32) (Version, error) {
	return (&documentReader{Segment: s}).version(n)
}

// Versions reads all versions from the file, in order. It fails if the file is damaged.
func (s *Segment) Versions() ([]Version, error) {
	d := documentReader{Segment: s}
	versions := make([]Version, s.Len())
	for n := range uint32(s.Len()) {
		_, err := d.read(n, bufferBytes) // so that version finds the document in the buffer
		if err == nil {
			versions[n], err = d.version(n)
		}
		if err != nil {
			return nil, err
		}
	}
	return versions, nil
}

// A documentReader reads encoded documents through a buffer, which makes sequential reads cheap.
type documentReader struct {
	*Segment
	buffer, data []byte
	from         uint32 // the offset of data in the file
}

// read returns the encoded document n. If it has to read from the file, it reads at least
// prefetchBytes.
func (d *documentReader) read(n, prefetchBytes uint32) ([]byte, error) {
	start, end := d.documentRange(n)
	if start < d.from || end > d.from+uint32(len(d.data)) {
		var err error
		readEnd := max(int64(end), int64(start)+int64(prefetchBytes))
		d.buffer, d.data, err = d.pages.read(d.buffer, int64(start), min(readEnd, d.pages.documentBytes))
		if err != nil {
			return nil, err
		}
		d.from = start
	}
	return d.data[start-d.from : end-d.from], nil
}

func (d *documentReader) version(n uint32) (Version, error) {
	data, err := d.read(n, 0)
	if err != nil {
		return Version{}, err
	}
	document, err := Decode(data)
	if err != nil {
		return Version{}, fmt.Errorf("%w: document %d: %w", ErrDamaged, n, err)
	}
	return Version{d.Seq(n), document}, nil
}
