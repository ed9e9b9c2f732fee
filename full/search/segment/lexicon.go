package segment

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

	"dongne/full/internal/text"
	"dongne/full/internal/wire"
	"dongne/full/search/query"
	"dongne/full/search/rank"
)

// A Lexicon holds the words of a collection and the number of documents that contain each. It is
// immutable.
type Lexicon struct {
	*dictionary         // can also have a segment's keywords, after the words
	counts      []int64 // indexed by word; 0 if all documents with the word were deleted
	documents   int64
	words       [rank.Fields]int64

	mu          sync.Mutex
	frequencies map[patternKey]int64 // caches the results of Frequency; guarded by mu
}

const maxCachedFrequencies = 10_000

// len returns the number of words, excluding keywords.
func (l *Lexicon) len() int { return len(l.counts) }

func (l *Lexicon) add(word []byte, count int64) {
	if n := l.dictionary.add(word); int(n) < len(l.counts) {
		l.counts[n] += count
	} else {
		l.counts = append(l.counts, count)
	}
}

// MergeLexicons returns the combined lexicon of collections that have no documents in common.
func MergeLexicons(parts []*Lexicon) *Lexicon {
	if len(parts) == 1 {
		return parts[0]
	}
	l, words := &Lexicon{dictionary: &dictionary{}}, 0
	for _, p := range parts {
		words = max(words, p.len())
	}
	l.dictionary.grow(2 * words)
	for _, p := range parts {
		l.documents += p.documents
		for f := range l.words {
			l.words[f] += p.words[f]
		}
		for n, count := range p.counts {
			if count > 0 {
				l.add(p.term(uint32(n)), count)
			}
		}
	}
	return l
}

// Prepare builds the index for partial matches. Otherwise the first query that needs the index
// builds it.
func (l *Lexicon) Prepare() { l.prepare(l.len()) }

// Documents returns the number of documents in the collection.
func (l *Lexicon) Documents() int64 { return l.documents }

// Scoring returns the collection statistics that are needed to score q.
func (l *Lexicon) Scoring(q *query.Query) rank.Scoring {
	s := rank.Scoring{Documents: l.documents, Words: l.words, Frequencies: make([]int64, len(q.Patterns))}
	for i, p := range q.Patterns {
		s.Frequencies[i] = l.Frequency(p)
	}
	return s
}

// Frequency returns how many documents match a pattern. A document with two different matching
// words counts twice.
func (l *Lexicon) Frequency(p *text.Pattern) (sum int64) {
	key := patternKey{p.Word, p.Mode}
	l.mu.Lock()
	sum, ok := l.frequencies[key]
	l.mu.Unlock()
	if ok {
		return sum
	}
	for _, match := range l.appendMatches(nil, p, l.len()) {
		sum += l.counts[match.term]
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.frequencies == nil || len(l.frequencies) >= maxCachedFrequencies {
		l.frequencies = map[patternKey]int64{} // a full cache is emptied completely
	}
	l.frequencies[key] = sum
	return sum
}

// Suggest returns up to limit words that match p with their document counts, the most frequent
// first.
func (l *Lexicon) Suggest(p *text.Pattern, limit int) []Facet {
	found := slices.DeleteFunc(l.appendMatches(nil, p, l.len()), func(a wordMatch) bool {
		return l.counts[a.term] == 0
	})
	slices.SortFunc(found, func(a, b wordMatch) int {
		return cmp.Or(cmp.Compare(l.counts[b.term], l.counts[a.term]),
			slices.Compare(l.term(a.term), l.term(b.term)))
	})
	words := make([]Facet, min(limit, len(found)))
	for i := range words {
		words[i] = Facet{string(l.term(found[i].term)), l.counts[found[i].term]}
	}
	return words
}

// Encode returns the lexicon's binary form, which consists of:
//
//   - the number of documents, of title words, of body words and of distinct words (uvarints)
//   - the length and the document count of each word (uvarints)
//   - the text of all words
//   - a CRC-32C of the above
func (l *Lexicon) Encode() []byte {
	var out []byte
	for _, n := range []int64{l.documents, l.words[rank.Title], l.words[rank.Body], int64(l.len())} {
		out = binary.AppendUvarint(out, uint64(n))
	}
	end := 0
	for n, count := range l.counts {
		out = binary.AppendUvarint(out, uint64(len(l.term(uint32(n)))))
		out = binary.AppendUvarint(out, uint64(count))
		end = int(l.ends[n])
	}
	out = append(out, l.text[:end]...)
	return wire.AppendChecksum(out, 0)
}

// DecodeLexicon decodes the result of Encode. Its errors wrap ErrDamaged.
func DecodeLexicon(data []byte) (*Lexicon, error) {
	body, ok := wire.CutChecksum(data)
	if !ok {
		return nil, fmt.Errorf("%w: checksum mismatch in a lexicon", ErrDamaged)
	}
	r := wire.NewReader(body)
	l := &Lexicon{dictionary: &dictionary{}, documents: int64(r.Uvarint())}
	l.words = [...]int64{int64(r.Uvarint()), int64(r.Uvarint())}
	n := r.Count(1)
	l.ends, l.counts = make([]uint32, n), make([]int64, n)
	end := uint32(0)
	for i := range n {
		end += uint32(r.Uvarint())
		l.ends[i], l.counts[i] = end, int64(r.Uvarint())
	}
	l.text = r.Next(int(end))
	if r.Close() != nil {
		return nil, fmt.Errorf("%w: cannot decode a lexicon", ErrDamaged)
	}
	l.grow(2 * n)
	return l, nil
}
