package segment

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"dongne/search/rank"
)

// Collector gathers what a request finds in any number of segments, of one shard or of several. It is for one goroutine.
type Collector struct {
	request      *Request
	scorer       *rank.Scorer
	titleScores  [][maxCachedTitleWords]int64 // by pattern and words of the title, what one exact occurrence there adds; 0: not known yet
	hits         []hit                        // a heap: that which comes last in the order is first
	total        int64
	facets       map[string]map[string]int64
	groupMatches map[uint64]GroupMatches

	phraseBuffers [2][2 * rank.OccurrencesMax]uint32 // scratch space that all phrases share
}

const maxCachedTitleWords = 64 // words of a title

type hit struct {
	Key
	segment     *Segment
	doc         uint32
	collapseKey uint64
}

// before: the order of hits.
func (k Key) before(o Key) bool { return k.Value < o.Value || k.Value == o.Value && k.Seq > o.Seq }

// Compare returns -1 when k comes before o in the order of hits.
func (k Key) Compare(o Key) int {
	return cmp.Or(cmp.Compare(k.Value, o.Value), cmp.Compare(o.Seq, k.Seq))
}

// NewCollector begins to gather. The request's scoring must have a frequency for each pattern.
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

// At returns the position at which the documents are seen.
func (f *Collector) At() uint64 { return f.request.At }

func (f *Collector) isFull() bool { return len(f.hits) >= f.request.Limit }

// minCompetitiveScore is the least score with which a document of this write is still among the best. It may differ for older writes unless settled.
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

// collect takes a document if it is among the best so far, and says whether it did.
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

// replace puts a better hit in the place of one, and from there where it belongs.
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

// Hits returns the best, in order, with their documents.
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

// GroupMatches returns what was found of the offers of which the request asks, by number.
func (f *Collector) GroupMatches() map[uint64]GroupMatches { return f.groupMatches }

// Total returns how many documents matched, if the request counts.
func (f *Collector) Total() int64 { return f.total }

// Facets returns the values of each field that was asked for, most frequent first, then by value.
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
