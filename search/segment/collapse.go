package segment

import (
	"encoding/binary"
	"slices"

	"dongne/search/rank"
)

// An offer is the documents of one seller whose titles have the same words in the same order, however often that was written. It is known by a number,
// the same in every segment; 0: the document names no seller.
//
// That number is the sum of what stands in the index, so no document is read for it.

// SellerField is the attribute that names who sells.
const SellerField = "seller"

// CollapseGroup is an offer of which a hit is known.
type CollapseGroup struct {
	Number uint64
	Seller string
	Seq    uint64 // of the hit
}

// GroupMatches is what a request finds of an offer besides the hit.
type GroupMatches struct {
	Count int64 // of the matches
	First Key   // of them
}

// Merge is what two collections have of an offer.
func (o GroupMatches) Merge(p GroupMatches) GroupMatches {
	if o.Count == 0 || p.Count > 0 && p.First.before(o.First) {
		o.First = p.First
	}
	o.Count += p.Count
	return o
}

// collapseKeys returns the offer of each version; nil: none names a seller.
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

// addWordToKeys adds a word to the offers whose titles have it, for each place where it stands.
func (s *Segment) addWordToKeys(keys []uint64, word uint32) {
	l, text := s.postingList(word), s.term(word)
	positions := l.positions
	for doc, counts := range l.all() {
		position := uint64(0)
		for i := range int(counts[rank.Title]) + int(counts[rank.Body]) {
			gap, size := binary.Uvarint(positions)
			positions = positions[size:]
			if position += gap; i < int(counts[rank.Title]) && keys[doc] != 0 {
				keys[doc] += hashAtPosition(text, position+1)
			}
		}
	}
}

// hashAtPosition returns a number for a text at a place: FNV-1a, then the last step of SplitMix64, so that sums of such numbers seldom are the same.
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

// collapseKeyOf returns the offer of a document if the request wants each once.
func (r *search) collapseKeyOf(doc uint32) uint64 {
	if !r.request.Collapse {
		return 0
	}
	if keys := r.collapseKeys(); keys != nil {
		return keys[doc]
	}
	return 0
}

// countGroupMatches counts the other documents of the offers of which the request asks. Most have none: then the question is not even read.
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
	w.first.openMerged(r, &others, -1)
	it := newAnd([]iterator{w, r.buildIterator()})
	for doc := it.doc(); doc != noDoc && r.err == nil; doc = it.seek(doc + 1) {
		r.countSteps(1)
		if r.accepts(doc) {
			r.groupMatches[keys[doc]] = r.groupMatches[keys[doc]].Merge(GroupMatches{1, Key{r.sortValue(it, doc), r.Seq(doc)}})
		}
	}
}
