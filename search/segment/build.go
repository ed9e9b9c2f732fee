package segment

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"iter"
	"slices"

	"dongne/internal/text"
	"dongne/search/rank"
)

// Version is a listing as it was after one write.
type Version struct {
	Seq      uint64
	Document Document
}

// builder builds a segment from versions that are added one at a time.
type builder struct {
	words, keywords terms
	columns
	out             writer
	folded, keyword []byte
}

// terms collects the occurrences of terms.
type terms struct {
	dictionary
	found []occurrence
}

type occurrence struct{ term, doc, word uint32 } // word is the position in the title or, with inBody, in the body

// place has the document of an occurrence in its upper half, and the word position in its lower
// half.
type place uint64

const inBody = 1 << 31

// Build returns an encoded segment. The versions may be in any order, and several may belong to the
// same listing. Each must have a different Seq.
func Build(versions []Version) []byte {
	order := make([]*Version, len(versions))
	for i := range versions {
		order[i] = &versions[i]
	}
	slices.SortFunc(order, func(a, b *Version) int { return cmp.Compare(b.Seq, a.Seq) })
	var data bytes.Buffer
	b := &builder{out: writer{to: &data}}
	for _, v := range order {
		b.add(v)
	}
	documents := b.out.length()
	b.out.buffer = binary.AppendUvarint(b.out.buffer, uint64(len(b.lengths)))
	b.out.write(b.rows)
	b.writeTerms()
	b.out.end(documents) // cannot fail, because it writes to memory
	return data.Bytes()
}

// DerivedField has the value "region" in listings that are Derived. The conditions of a Request can
// use it, but a typed filter cannot.
const DerivedField = "derived"

// add adds a version, which must be older than all earlier ones.
func (b *builder) add(v *Version) {
	n, d, start := uint32(len(b.lengths)), &v.Document, b.out.length()
	b.out.buffer = d.Append(b.out.buffer)
	size := int(b.out.length() - start)
	b.out.flush()
	lengths := [rank.Fields]uint16{b.text(n, d.Title, 0), b.text(n, d.Body, inBody)}
	b.key(n, "", "category", d.Category)
	b.key(n, "", "region", d.Region)
	if d.Derived {
		b.key(n, "", DerivedField, "region")
	}
	for _, f := range d.Fields {
		b.key(n, "fields.", f.Name, f.Term())
	}
	b.columns.add(row{size, v.Seq, lengths, d.Price, d.Created, sumOf(d.ID), pointOf(d)})
}

// text records the words of a field, and returns their number.
func (b *builder) text(n uint32, s string, field uint32) uint16 {
	if s == "" {
		return 0
	}
	b.folded = text.Fold(b.folded[:0], s)
	count := uint32(0)
	for start, end := text.Next(b.folded, 0); start < len(b.folded) && count < rank.LengthMax; start, end = text.Next(b.folded, end) {
		b.words.found = append(b.words.found, occurrence{b.words.add(b.folded[start:end]), n, field | count})
		count++
	}
	return uint16(count)
}

func (b *builder) key(n uint32, group, field, value string) {
	if value != "" {
		b.keyword = append(append(b.keyword[:0], 1), group...)
		b.keyword = append(append(append(b.keyword, field...), 1), value...)
		b.keywords.found = append(b.keywords.found, occurrence{b.keywords.add(b.keyword), n, 0})
	}
}

// writeTerms writes the dictionaries, then the lists.
func (b *builder) writeTerms() {
	writeDictionaries(&b.out, &b.words.dictionary, &b.keywords.dictionary)
	var l lists
	for _, t := range []*terms{&b.words, &b.keywords} {
		for found := range t.grouped() {
			for len(found) > 0 {
				var p posting
				p, l.positions, found = next(found, l.positions, t == &b.words)
				l.add(p)
			}
			l.end(b.lengths)
		}
	}
	l.write(&b.out)
}

// writeDictionaries writes the number of words and of keywords. Then, for each dictionary, it
// writes the lengths of its terms and their text.
func writeDictionaries(out *writer, words, keywords *dictionary) {
	out.buffer = binary.AppendUvarint(out.buffer, uint64(words.len()))
	out.buffer = binary.AppendUvarint(out.buffer, uint64(keywords.len()))
	for _, d := range []*dictionary{words, keywords} {
		for n := range d.len() {
			out.buffer = binary.AppendUvarint(out.buffer, uint64(len(d.term(uint32(n)))))
			out.flush()
		}
		out.write(d.text)
	}
}

// lists collects the postings of terms, one term at a time.
type lists struct {
	heads, postings, positions []byte

	list  []posting // the postings of the current term
	ends  []uint32  // where the positions of each posting end
	start int       // where the current term's positions start
}

// add adds the next posting of the current term. Its positions must already be appended.
func (l *lists) add(p posting) {
	l.list, l.ends = append(l.list, p), append(l.ends, uint32(len(l.positions)-l.start))
}

// end finishes the current term.
func (l *lists) end(lengths [][rank.Fields]uint16) {
	start := len(l.postings)
	l.postings = appendList(l.postings, l.list, l.ends, lengths)
	l.heads = binary.AppendUvarint(l.heads, uint64(len(l.list)))
	l.heads = binary.AppendUvarint(l.heads, uint64(len(l.postings)-start))
	l.heads = binary.AppendUvarint(l.heads, uint64(len(l.positions)-l.start))
	l.list, l.ends, l.start = l.list[:0], l.ends[:0], len(l.positions)
}

// write writes each term's number of postings, and the sizes of its postings and positions. Then it
// writes all postings and all positions.
func (l *lists) write(out *writer) {
	for _, data := range [][]byte{l.heads, l.postings, make([]byte, readAhead), l.positions} {
		out.write(data)
	}
}

// next removes the first document's occurrences from found, and returns its posting. It appends the
// gaps between the occurrences to positions, first for the title and then for the body.
func next(found []place, positions []byte, placed bool) (posting, []byte, []place) {
	p := posting{doc: uint32(found[0] >> 32)}
	if !placed {
		p.counts[0] = 1
		return p, positions, found[1:]
	}
	last, field := uint32(0), rank.Title
	for len(found) > 0 && uint32(found[0]>>32) == p.doc {
		word := uint32(found[0])
		if word&inBody != 0 && field == rank.Title {
			last, field = 0, rank.Body
		}
		if word &^= inBody; p.counts[field] < rank.OccurrencesMax {
			positions = binary.AppendUvarint(positions, uint64(word-last))
			p.counts[field]++
			last = word
		}
		found = found[1:]
	}
	return p, positions, found
}

// grouped yields the places of each term in term order. A term's places are in document order.
func (t *terms) grouped() iter.Seq[[]place] {
	start := make([]uint32, t.len()+1)
	for _, o := range t.found {
		start[o.term+1]++
	}
	for n := range t.len() {
		start[n+1] += start[n]
	}
	sorted, next := make([]place, len(t.found)), slices.Clone(start)
	for _, o := range t.found {
		sorted[next[o.term]] = place(o.doc)<<32 | place(o.word)
		next[o.term]++
	}
	t.found = nil
	return func(yield func([]place) bool) {
		for n := range t.len() {
			if !yield(sorted[start[n]:start[n+1]]) {
				return
			}
		}
	}
}
