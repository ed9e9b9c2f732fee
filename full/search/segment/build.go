package segment

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"iter"
	"slices"

	"dongne/full/internal/text"
	"dongne/full/search/rank"
)

// Version is a listing as it was after one write.
type Version struct {
	Seq      uint64
	Document Document
}

// builder builds a segment from versions that are added one at a time.
type builder struct {
	words, keywords termCollector
	rowWriter
	out             writer
	folded, keyword []byte
}

// termCollector collects the occurrences of terms.
type termCollector struct {
	dictionary
	occurrences []occurrence
}

// An occurrence is one use of a term in a document. Its position is the number of words that
// precede it in the title. If the position's inBody bit is set, it is the number of words that
// precede it in the body.
type occurrence struct{ term, doc, position uint32 }

// A docPosition has the document number of an occurrence in its upper 32 bits, and the word
// position in its lower 32 bits.
type docPosition uint64

// inBody marks a word position as being in the body instead of the title.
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
	documentBytes := b.out.length()
	b.out.buffer = binary.AppendUvarint(b.out.buffer, uint64(len(b.lengths)))
	b.out.write(b.rows)
	b.writeTerms()
	b.out.finish(documentBytes) // cannot fail, because it writes to memory
	return data.Bytes()
}

// DerivedField is a keyword field that has the value "region" if Document.Derived is set. Code can
// use it in a Request's filter, but query.ParseFilter does not accept it from clients.
const DerivedField = "derived"

// add adds a version, which must be older than all versions that were added before.
func (b *builder) add(v *Version) {
	n, d := uint32(len(b.lengths)), &v.Document
	start := b.out.length()
	b.out.buffer = d.Append(b.out.buffer)
	size := int(b.out.length() - start)
	b.out.flush()
	lengths := [rank.Fields]uint16{b.addText(n, d.Title, 0), b.addText(n, d.Body, inBody)}
	b.addKeyword(n, "", "category", d.Category)
	b.addKeyword(n, "", "region", d.Region)
	if d.Derived {
		b.addKeyword(n, "", DerivedField, "region")
	}
	for _, f := range d.Fields {
		b.addKeyword(n, "fields.", f.Name, f.Term())
	}
	b.rowWriter.add(row{size, v.Seq, lengths, d.Price, d.Created, hashID(d.ID), pointOf(d)})
}

// addText records the words of s as occurrences in document n, and returns the number of words.
// fieldBit is 0 for the title, and inBody for the body.
func (b *builder) addText(n uint32, s string, fieldBit uint32) uint16 {
	if s == "" {
		return 0
	}
	b.folded = text.Fold(b.folded[:0], s)
	count := uint32(0)
	start, end := text.Next(b.folded, 0)
	for start < len(b.folded) && count < rank.MaxLength {
		term := b.words.add(b.folded[start:end])
		b.words.occurrences = append(b.words.occurrences, occurrence{term, n, fieldBit | count})
		count++
		start, end = text.Next(b.folded, end)
	}
	return uint16(count)
}

// addKeyword records that document n has the given value in the field prefix+field. It ignores an
// empty value.
func (b *builder) addKeyword(n uint32, prefix, field, value string) {
	if value != "" {
		// The term is "\x01" + prefix + field + "\x01" + value. It is built in a reused buffer.
		b.keyword = append(append(b.keyword[:0], 1), prefix...)
		b.keyword = append(append(append(b.keyword, field...), 1), value...)
		term := b.keywords.add(b.keyword)
		b.keywords.occurrences = append(b.keywords.occurrences, occurrence{term: term, doc: n})
	}
}

// writeTerms writes the dictionaries, then the posting lists.
func (b *builder) writeTerms() {
	writeDictionaries(&b.out, &b.words.dictionary, &b.keywords.dictionary)
	var w postingsWriter
	for _, t := range []*termCollector{&b.words, &b.keywords} {
		for occurrences := range t.groupByTerm() {
			for len(occurrences) > 0 {
				var p posting
				p, w.positions, occurrences = nextPosting(occurrences, w.positions, t == &b.words)
				w.add(p)
			}
			w.finishTerm(b.lengths)
		}
	}
	w.write(&b.out)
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

// postingsWriter collects the postings of terms, one term at a time.
type postingsWriter struct {
	termInfos, postings, positions []byte

	list  []posting // the postings of the current term
	ends  []uint32  // where the positions of each posting end
	start int       // where the current term's positions start
}

// add adds the next posting of the current term. The caller must first append the posting's word
// positions to w.positions.
func (w *postingsWriter) add(p posting) {
	w.list = append(w.list, p)
	w.ends = append(w.ends, uint32(len(w.positions)-w.start))
}

// finishTerm encodes the postings of the current term, and starts the next term.
func (w *postingsWriter) finishTerm(lengths [][rank.Fields]uint16) {
	start := len(w.postings)
	w.postings = appendList(w.postings, w.list, w.ends, lengths)
	w.termInfos = binary.AppendUvarint(w.termInfos, uint64(len(w.list)))
	w.termInfos = binary.AppendUvarint(w.termInfos, uint64(len(w.postings)-start))
	w.termInfos = binary.AppendUvarint(w.termInfos, uint64(len(w.positions)-w.start))
	w.list, w.ends, w.start = w.list[:0], w.ends[:0], len(w.positions)
}

// write writes three numbers for each term: its number of postings, the size of its postings, and
// the size of its positions. Then it writes all postings, readAhead bytes of padding, and all
// positions.
func (w *postingsWriter) write(out *writer) {
	for _, data := range [][]byte{w.termInfos, w.postings, make([]byte, readAhead), w.positions} {
		out.write(data)
	}
}

// nextPosting builds the posting of the first document in occurrences. If withPositions is set, it
// appends the gaps between the word positions to positions, first for the title and then for the
// body. It returns the posting, the extended positions, and the occurrences of the remaining
// documents.
func nextPosting(
	occurrences []docPosition, positions []byte, withPositions bool,
) (posting, []byte, []docPosition) {
	p := posting{doc: uint32(occurrences[0] >> 32)}
	if !withPositions {
		p.counts[0] = 1
		return p, positions, occurrences[1:]
	}
	last, field := uint32(0), rank.Title
	for len(occurrences) > 0 && uint32(occurrences[0]>>32) == p.doc {
		position := uint32(occurrences[0])
		if position&inBody != 0 && field == rank.Title {
			last, field = 0, rank.Body
		}
		position &^= inBody
		if p.counts[field] < rank.MaxOccurrences {
			positions = binary.AppendUvarint(positions, uint64(position-last))
			p.counts[field]++
			last = position
		}
		occurrences = occurrences[1:]
	}
	return p, positions, occurrences
}

// groupByTerm yields the occurrences of each term, in term order. It uses a counting sort, so a
// term's occurrences stay in document order.
func (t *termCollector) groupByTerm() iter.Seq[[]docPosition] {
	start := make([]uint32, t.len()+1)
	for _, o := range t.occurrences {
		start[o.term+1]++
	}
	for n := range t.len() {
		start[n+1] += start[n]
	}
	sorted, next := make([]docPosition, len(t.occurrences)), slices.Clone(start)
	for _, o := range t.occurrences {
		sorted[next[o.term]] = docPosition(o.doc)<<32 | docPosition(o.position)
		next[o.term]++
	}
	t.occurrences = nil
	return func(yield func([]docPosition) bool) {
		for n := range t.len() {
			if !yield(sorted[start[n]:start[n+1]]) {
				return
			}
		}
	}
}
