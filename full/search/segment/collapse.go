package segment

import (
	"encoding/binary"
	"slices"

	"dongne/full/search/rank"
)

// Duplicate listings are collapsed into one hit. A collapse group consists of the documents of one
// seller whose titles have the same words in the same order. Its collapse key is a number that is
// the same in every segment. The key is 0 for a document without a seller.
//
// The key is the sum of a hash of the seller and a hash of each word in the title. The seller and
// the words are all in the index, so computing the key does not require reading any document.

// SellerField is the attribute that identifies the seller.
const SellerField = "seller"

// A CollapseGroup identifies a group of duplicates, and the hit that represents it.
type CollapseGroup struct {
	// Number is the collapse key.
	Number uint64
	Seller string
	Seq    uint64 // the log position of the hit
}

// GroupMatches describes the matches in a collapse group, excluding the hit that represents the
// group.
type GroupMatches struct {
	Count int64 // the number of matches
	First Key   // the sort key of the best match
}

// Merge combines the matches of one group from two disjoint collections.
func (m GroupMatches) Merge(other GroupMatches) GroupMatches {
	if m.Count == 0 || other.Count > 0 && other.First.before(m.First) {
		m.First = other.First
	}
	m.Count += other.Count
	return m
}

// collapseKeys returns the collapse key of each version, or nil if no version has a seller.
func (s *Segment) collapseKeys() []uint64 {
	s.collapse.Do(func() {
		sellers := s.fields["fields."+SellerField]
		if len(sellers) == 0 {
			return
		}
		s.collapse.keys = make([]uint64, s.Len())
		for _, seller := range sellers {
			l := s.postingList(seller)
			for doc := range l.all() {
				if s.lengths[doc][rank.Title] > 0 {
					s.collapse.keys[doc] = hashAtPosition(s.term(seller), 0)
				}
			}
		}
		for word := range uint32(s.words) {
			s.addWordToKeys(s.collapse.keys, word)
		}
	})
	return s.collapse.keys
}

// addWordToKeys adds one hash to a document's collapse key for each occurrence of the given word in
// the document's title. It skips the documents whose key is 0.
func (s *Segment) addWordToKeys(keys []uint64, word uint32) {
	l, text := s.postingList(word), s.term(word)
	positions := l.positions
	for doc, counts := range l.all() {
		position := uint64(0)
		for i := range int(counts[rank.Title]) + int(counts[rank.Body]) {
			gap, size := binary.Uvarint(positions)
			positions = positions[size:]
			position += gap
			if i < int(counts[rank.Title]) && keys[doc] != 0 {
				keys[doc] += hashAtPosition(text, position+1)
			}
		}
	}
}

// hashAtPosition hashes a term together with its position. It applies FNV-1a and then the finalizer
// of SplitMix64, so that sums of these hashes rarely collide.
func hashAtPosition(text []byte, position uint64) uint64 {
	sum := uint64(14695981039346656037)
	for _, b := range text {
		sum = (sum ^ uint64(b)) * 1099511628211
	}
	sum += position * 0x9e3779b97f4a7c15
	sum = (sum ^ sum>>30) * 0xbf58476d1ce4e5b9
	sum = (sum ^ sum>>27) * 0x94d049bb133111eb
	return sum ^ sum>>31
}

// collapseKeyOf returns the collapse key of doc, or 0 if the request does not collapse duplicates.
func (r *search) collapseKeyOf(doc uint32) uint64 {
	if !r.request.Collapse {
		return 0
	}
	if keys := r.collapseKeys(); keys != nil {
		return keys[doc]
	}
	return 0
}

// countGroupMatches counts the matches in each of the request's Groups, apart from the hit that
// represents the group. Usually the groups have no other documents in this segment, and then the
// query is not evaluated at all.
func (r *search) countGroupMatches() {
	keys, others := r.collapseKeys(), mergedPostings{}
	for _, group := range r.request.Groups {
		seller, ok := r.dictionary.find(keywordTerm("fields."+SellerField, group.Seller))
		if !ok {
			continue
		}
		l := r.postingList(seller)
		r.countSteps(l.count)
		for doc := range l.all() {
			if keys[doc] == group.Number && r.Seq(doc) != group.Seq {
				others.docs = append(others.docs, doc)
			}
		}
	}
	if len(others.docs) == 0 {
		return
	}
	slices.Sort(others.docs)
	w := &wordIterator{}
	w.first.openMerged(r, &others, unscored)
	it := newAnd([]iterator{w, r.buildIterator()})
	for doc := it.doc(); doc != noDoc && r.err == nil; doc = it.seek(doc + 1) {
		r.countSteps(1)
		if r.accepts(doc) {
			match := GroupMatches{Count: 1, First: Key{r.sortValue(it, doc), r.Seq(doc)}}
			r.groupMatches[keys[doc]] = r.groupMatches[keys[doc]].Merge(match)
		}
	}
}
