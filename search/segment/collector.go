package segment

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"dongne/search/rank"
)

// A Collector gathers the results of one request from any number of segments, which may belong to
// different shards. It is not safe for concurrent use.
type Collector struct {
	request *Request
	scorer  *rank.Scorer
	// Caches the score of one exact title match, by pattern and title length; 0 if not computed
	// yet.
	titleScores  [][maxCachedTitleWords]int64
	hits         []hit // a heap with the worst hit at the root
	total        int64
	facets       map[string]map[string]int64
	groupMatches map[uint64]GroupMatches

	phraseBuffers [2][2 * rank.MaxOccurrences]uint32 // scratch space that all phrases share
}

const maxCachedTitleWords = 64

type hit struct {
	Key
	segment     *Segment
	doc         uint32
	collapseKey uint64
}

// before reports whether k sorts before o in the results.
func (k Key) before(o Key) bool { return k.Value < o.Value || k.Value == o.Value && k.Seq > o.Seq }

// Compare returns -1 if k sorts before o in the results, 1 if it sorts after o, and 0 if they are
// equal.
func (k Key) Compare(o Key) int {
	return cmp.Or(cmp.Compare(k.Value, o.Value), cmp.Compare(o.Seq, k.Seq))
}

// NewCollector returns an empty collector for r. It fails unless r.Scoring has one frequency for
// each pattern.
func NewCollector(r *Request) (*Collector, error) {
	if len(r.Scoring.Frequencies) != len(r.Query.Patterns) {
		return nil, fmt.Errorf("segment: got %d frequencies for %d patterns",
			len(r.Scoring.Frequencies), len(r.Query.Patterns))
	}
	return &Collector{
		request: r, scorer: rank.New(r.Scoring), titleScores: make([][maxCachedTitleWords]int64, len(r.Query.Patterns)),
		facets: map[string]map[string]int64{}, groupMatches: map[uint64]GroupMatches{},
	}, nil
}

// At returns the log position at which the request is evaluated.
func (f *Collector) At() uint64 { return f.request.At }

func (f *Collector) isFull() bool { return len(f.hits) >= f.request.Limit }

// minCompetitiveScore returns the lowest score with which a document written at seq would enter the
// full heap. Ties go to the newer write, so mayRise reports that older documents may need a higher
// score.
func (f *Collector) minCompetitiveScore(seq uint64) (score int64, mayRise bool) {
	if len(f.hits) == 0 {
		return math.MaxInt64, false
	}
	worst := f.hits[0]
	if seq > worst.Seq {
		return -worst.Value, true
	}
	return -worst.Value + 1, false
}

// collect adds a document to the hits if it is among the best so far, and reports whether it did.
// It keeps at most one hit per collapse key.
func (r *search) collect(value int64, doc uint32) bool {
	f, key := r.Collector, Key{value, r.Seq(doc)}
	if f.request.After != nil && !f.request.After.before(key) {
		return false
	}
	if f.isFull() && (len(f.hits) == 0 || !key.before(f.hits[0].Key)) {
		return false
	}
	h := hit{key, r.Segment, doc, r.collapseKeyOf(doc)}
	if h.collapseKey != 0 {
		if slices.Contains(f.request.SkipGroups, h.collapseKey) {
			return false
		}
		if at := slices.IndexFunc(f.hits, func(other hit) bool { return other.collapseKey == h.collapseKey }); at >= 0 {
			return key.before(f.hits[at].Key) && f.replace(at, h)
		}
	}
	if f.isFull() {
		return f.replace(0, h)
	}
	f.hits = append(f.hits, h)
	// Sift the new hit up.
	for at := len(f.hits) - 1; at > 0; {
		parent := (at - 1) / 2
		if !f.hits[parent].before(f.hits[at].Key) {
			break
		}
		f.hits[parent], f.hits[at] = f.hits[at], f.hits[parent]
		at = parent
	}
	return true
}

// replace overwrites the hit at the given index with the better hit h, and sifts h down the heap.
// It always returns true.
func (f *Collector) replace(at int, h hit) bool {
	f.hits[at] = h
	for {
		worst := at
		for child := 2*at + 1; child <= 2*at+2 && child < len(f.hits); child++ {
			if f.hits[worst].before(f.hits[child].Key) {
				worst = child
			}
		}
		if worst == at {
			return true
		}
		f.hits[at], f.hits[worst] = f.hits[worst], f.hits[at]
		at = worst
	}
}

// Hits returns the best hits in order, with their documents. It fails if a document cannot be read.
func (f *Collector) Hits() ([]Hit, error) {
	slices.SortFunc(f.hits, func(a, b hit) int { return a.Compare(b.Key) })
	hits := make([]Hit, len(f.hits))
	for i, h := range f.hits {
		v, err := h.segment.Version(h.doc)
		if err != nil {
			return nil, err
		}
		hits[i] = Hit{h.Key, v.Document, h.collapseKey}
	}
	return hits, nil
}

// GroupMatches returns the other matches of each group in Request.Groups, by collapse key.
func (f *Collector) GroupMatches() map[uint64]GroupMatches { return f.groupMatches }

// Total returns the number of matches. It is valid only if the request has Count or Facets.
func (f *Collector) Total() int64 { return f.total }

// Facets returns the values of each requested facet field, ordered by descending count and then by
// value.
func (f *Collector) Facets() map[string][]Facet {
	facets := make(map[string][]Facet, len(f.request.Facets))
	for _, field := range f.request.Facets {
		facets[field] = SortedFacets(f.facets[field])
	}
	return facets
}

// SortedFacets returns values with their counts, the most frequent first and then by value.
func SortedFacets(counts map[string]int64) []Facet {
	facets := make([]Facet, 0, len(counts))
	for value, count := range counts {
		facets = append(facets, Facet{value, count})
	}
	slices.SortFunc(facets, func(a, b Facet) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Value, b.Value))
	})
	return facets
}
