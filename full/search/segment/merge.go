package segment

import (
	"encoding/binary"
	"io"

	"dongne/full/search/rank"
)

// Dropped takes the place of a version's new number if the merge omits that version.
const Dropped = noDoc

// Merge combines parts, which must be ordered newest first, and writes the segment that Build would
// create from the same versions. docMap[i][n] is the new number of version n of parts[i], or
// Dropped. The new numbers must be consecutive.
//
// On error, badPart is the index of the part that could not be read, or -1 if writing failed.
func Merge(to io.Writer, parts []*Segment, docMap [][]uint32) (badPart int, err error) {
	out := &writer{to: to}
	kept, postings, positions := 0, 0, 0
	for i, p := range parts {
		n, err := p.writeDocuments(out, docMap[i])
		if err != nil {
			return i, err
		}
		kept += n
		postings += len(p.postings)
		positions += len(p.positions)
	}
	documentBytes := out.length()
	out.buffer = binary.AppendUvarint(out.buffer, uint64(kept))
	rows := rowWriter{lengths: make([][rank.Fields]uint16, 0, kept)}
	for i, p := range parts {
		p.writeRows(out, &rows, docMap[i])
	}
	words := mergeTerms(parts, docMap, true)
	keywords := mergeTerms(parts, docMap, false)
	writeDictionaries(out, &words.dictionary, &keywords.dictionary)
	w := postingsWriter{postings: make([]byte, 0, postings+postings/8), positions: make([]byte, 0, positions)}
	for _, u := range []*termUnion{words, keywords} {
		for i, entry := range u.order {
			source := u.sources[uint32(entry)]
			w.addKept(parts[source.part].postingList(source.term), docMap[source.part])
			// The term is complete unless the next entry has the same term number.
			if i+1 == len(u.order) || u.order[i+1]>>32 != entry>>32 {
				w.finishTerm(rows.lengths)
			}
		}
	}
	w.write(out)
	return -1, out.finish(documentBytes)
}

// writeDocuments copies the documents that docMap keeps, and returns their number.
func (s *Segment) writeDocuments(out *writer, docMap []uint32) (kept int, err error) {
	d := documentReader{Segment: s}
	for n, to := range docMap {
		if to == noDoc {
			continue
		}
		document, err := d.read(uint32(n), bufferBytes)
		if err != nil {
			return kept, err
		}
		out.write(document)
		kept++
	}
	return kept, nil
}

// writeRows writes the rows of the versions that docMap keeps.
func (s *Segment) writeRows(out *writer, rows *rowWriter, docMap []uint32) {
	for i, newNumber := range docMap {
		if newNumber != noDoc {
			n := uint32(i)
			start, end := s.documentRange(n)
			rows.add(row{
				size: int(end - start), seq: s.Seq(n), lengths: s.lengths[n],
				price: s.price(n), created: s.createdAt(n),
				idHash: s.ids.hashes[n], location: point(s.locations.get(n)),
			})
			out.write(rows.rows)
			rows.rows = rows.rows[:0]
		}
	}
}

// A termUnion holds the combined terms of several segments.
type termUnion struct {
	dictionary
	sources []termSource
	// order is sorted. Each entry has a merged term number in its upper 32 bits, and an index into
	// sources in its lower 32 bits.
	order []uint64
}

// A termSource identifies a term in one of the merged segments.
type termSource struct{ part, term uint32 }

// mergeTerms collects the terms that occur in at least one kept document. It collects the words if
// wantWords is true, and otherwise the keywords.
func mergeTerms(parts []*Segment, docMap [][]uint32, wantWords bool) *termUnion {
	u, maxTerms := &termUnion{}, 0
	for _, p := range parts {
		first, end := p.termRange(wantWords)
		maxTerms += int(end - first)
	}
	u.sources, u.order = make([]termSource, 0, maxTerms), make([]uint64, 0, maxTerms)
	for i, p := range parts {
		first, end := p.termRange(wantWords)
		for term := first; term < end; term++ {
			if p.postingList(term).hasKeptDoc(docMap[i]) {
				merged := u.add(p.term(term))
				u.order = append(u.order, uint64(merged)<<32|uint64(len(u.sources)))
				u.sources = append(u.sources, termSource{uint32(i), term})
			}
		}
	}
	u.order = sortByUpperHalf(u.order)
	return u
}

// termRange returns the range of term numbers of the words, or of the keywords if wantWords is
// false.
func (s *Segment) termRange(wantWords bool) (first, end uint32) {
	if wantWords {
		return 0, uint32(s.words)
	}
	return uint32(s.words), uint32(s.dictionary.len())
}

// hasKeptDoc reports whether docMap keeps any document of the list.
func (l postingList) hasKeptDoc(docMap []uint32) bool {
	for doc := range l.all() {
		if docMap[doc] != noDoc {
			return true
		}
	}
	return false
}

// addKept adds postings from the given list to the current term. It adds only those whose documents
// docMap keeps, and gives the documents their new numbers.
func (w *postingsWriter) addKept(from postingList, docMap []uint32) {
	positions := from.positions
	for doc, counts := range from.all() {
		// Measure the size of the posting's positions in bytes. Each position is a uvarint, whose
		// last byte is below 0x80. Keywords have no positions.
		size := 0
		remaining := int(counts[rank.Title]) + int(counts[rank.Body])
		for ; remaining > 0 && size < len(positions); size++ {
			if positions[size] < 0x80 {
				remaining--
			}
		}
		if to := docMap[doc]; to != noDoc {
			w.positions = append(w.positions, positions[:size]...)
			w.add(posting{to, counts})
		}
		positions = positions[size:]
	}
}
