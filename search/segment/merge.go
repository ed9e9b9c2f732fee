package segment

import (
	"encoding/binary"
	"io"

	"dongne/search/rank"
)

// Dropped is the new number of a version that a merge leaves out.
const Dropped = noDoc

// Merge writes a segment of what others have, the newest first, as Build would of the same versions. moved is the new number of each version of
// each part: they go up by one, but for those that are left out, which have None. After an error, bad is the number of the part that cannot be
// read; -1: it is about what was to be written.
func Merge(to io.Writer, parts []*Segment, docMap [][]uint32) (badPart int, err error) {
	out := &writer{to: to}
	kept, postings, positions := 0, 0, 0
	for i, p := range parts {
		n, err := p.writeDocuments(out, docMap[i])
		if err != nil {
			return i, err
		}
		kept, postings, positions = kept+n, postings+len(p.postings), positions+len(p.positions)
	}
	documentBytes := out.length()
	out.buffer = binary.AppendUvarint(out.buffer, uint64(kept))
	c := rowWriter{lengths: make([][rank.Fields]uint16, 0, kept)}
	for i, p := range parts {
		p.writeRows(out, &c, docMap[i])
	}
	words, keywords := mergeTerms(parts, docMap, true), mergeTerms(parts, docMap, false)
	writeDictionaries(out, &words.dictionary, &keywords.dictionary)
	l := postingsWriter{postings: make([]byte, 0, postings+postings/8), positions: make([]byte, 0, positions)}
	for _, u := range []*termUnion{words, keywords} {
		for i, entry := range u.order {
			source := u.sources[uint32(entry)]
			l.addKept(parts[source.part].postingList(source.term), docMap[source.part])
			if i+1 == len(u.order) || u.order[i+1]>>32 != entry>>32 {
				l.finishTerm(c.lengths)
			}
		}
	}
	l.write(out)
	return -1, out.finish(documentBytes)
}

// writeDocuments copies the documents that are not left out, and returns how many these are.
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

func (s *Segment) writeRows(out *writer, c *rowWriter, docMap []uint32) {
	for n, to := range docMap {
		if n := uint32(n); to != noDoc {
			start, end := s.documentRange(n)
			c.add(row{int(end - start), s.Seq(n), s.lengths[n], s.price(n), s.createdAt(n), s.ids.hashes[n], point(s.locations.get(n))})
			out.write(c.rows)
			c.rows = c.rows[:0]
		}
	}
}

// termUnion is the terms of several segments.
type termUnion struct {
	dictionary
	sources []termSource
	order   []uint64 // ascending: the number of a term, and a place in from
}

// termSource is where a term is listed.
type termSource struct{ part, term uint32 }

// mergeTerms puts the words or the keywords together that stand in what is not left out.
func mergeTerms(parts []*Segment, docMap [][]uint32, words bool) *termUnion {
	u, maxTerms := &termUnion{}, 0
	for _, p := range parts {
		first, end := p.termRange(words)
		maxTerms += int(end - first)
	}
	u.sources, u.order = make([]termSource, 0, maxTerms), make([]uint64, 0, maxTerms)
	for i, p := range parts {
		first, end := p.termRange(words)
		for term := first; term < end; term++ {
			if p.postingList(term).hasKeptDoc(docMap[i]) {
				u.order = append(u.order, uint64(u.add(p.term(term)))<<32|uint64(len(u.sources)))
				u.sources = append(u.sources, termSource{uint32(i), term})
			}
		}
	}
	u.order = sortByUpperHalf(u.order)
	return u
}

// termRange returns where the numbers of the words, or of the keywords, begin and end.
func (s *Segment) termRange(words bool) (first, end uint32) {
	if words {
		return 0, uint32(s.words)
	}
	return uint32(s.words), uint32(s.dictionary.len())
}

// hasKeptDoc: not all documents are left out.
func (l postingList) hasKeptDoc(docMap []uint32) bool {
	for doc := range l.all() {
		if docMap[doc] != noDoc {
			return true
		}
	}
	return false
}

// addKept adds the postings of a list that are not left out.
func (l *postingsWriter) addKept(from postingList, docMap []uint32) {
	positions := from.positions
	for doc, counts := range from.all() {
		size := 0
		for remaining := int(counts[rank.Title]) + int(counts[rank.Body]); remaining > 0 && size < len(positions); size++ { // keywords have none
			if positions[size] < 0x80 {
				remaining--
			}
		}
		if to := docMap[doc]; to != noDoc {
			l.positions = append(l.positions, positions[:size]...)
			l.add(posting{to, counts})
		}
		positions = positions[size:]
	}
}
