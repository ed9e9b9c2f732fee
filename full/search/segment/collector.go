package segment

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"dongne/full/search/rank"
)

// A Collector gathers the results of one request from any number of segments, which may belong to
// different shards. It is not safe for concurrent use.
type Collector struct {
	request *Request
	scorer  *rank.Scorer
	// titleScores caches the score of one exact title match, by pattern and title length. An entry
	// is 0 until it is computed.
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
		request:      r,
		scorer:       rank.New(r.Scoring),
		titleScores:  make([][maxCachedTitleWords]int64, len(r.Query.Patterns)),
		facets:       map[string]map[string]int64{},
		groupMatches: map[uint64]GroupMatches{},
	}, nil
}

// At returns the log position at which the request is evaluated.
func (c *Collector) At() uint64 { return c.request.At }

func (c *Collector) isFull() bool { return len(c.hits) >= c.request.Limit }

// minCompetitiveScore returns the lowest score with which a document that was written at the log
// position seq would enter the full heap. A tie goes to the newer write, so a document that is
// older than the worst hit needs one more point than a newer one.
//
// The result mayRise is true if the document is newer than the worst hit. The search visits older
// documents later, so the caller must then call minCompetitiveScore again for the next document.
func (c *Collector) minCompetitiveScore(seq uint64) (score int64, mayRise bool) {
	if len(c.hits) == 0 {
		return math.MaxInt64, false
	}
	worst := c.hits[0]
	if seq > worst.Seq {
		return -worst.Value, true
	}
	return -worst.Value + 1, false
}

// collect adds a document to the hits if it is among the best so far, and reports whether it did.
// It keeps at most one hit per collapse key.
func (r *search) collect(value int64, doc uint32) bool {
	c, key := r.Collector, Key{value, r.Seq(doc)}
	if c.request.After != nil && !c.request.After.before(key) {
		return false
	}
	if c.isFull() && (len(c.hits) == 0 || !key.before(c.hits[0].Key)) {
		return false
	}
	h := hit{key, r.Segment, doc, r.collapseKeyOf(doc)}
	if h.collapseKey != 0 {
		if slices.Contains(c.request.SkipGroups, h.collapseKey) {
			return false
		}
		sameGroup := func(other hit) bool { return other.collapseKey == h.collapseKey }
		if i := slices.IndexFunc(c.hits, sameGroup); i >= 0 {
			if !key.before(c.hits[i].Key) {
				return false
			}
			return c.replace(i, h)
		}
	}
	if c.isFull() {
		return c.replace(0, h)
	}
	c.hits = append(c.hits, h)
	// Sift the new hit up.
	for i := len(c.hits) - 1; i > 0; {
		parent := (i - 1) / 2
		if !c.hits[parent].before(c.hits[i].Key) {
			break
		}
		c.hits[parent], c.hits[i] = c.hits[i], c.hits[parent]
		i = parent
	}
	return true
}

// replace overwrites hit i with the better hit h, and sifts h down the heap. It always returns
// true, so that collect can return its result directly.
func (c *Collector) replace(i int, h hit) bool {
	c.hits[i] = h
	for {
		worst := i
		for child := 2*i + 1; child <= 2*i+2 && child < len(c.hits); child++ {
			if c.hits[worst].before(c.hits[child].Key) {
				worst = child
			}
		}
		if worst == i {
			return true
		}
		c.hits[i], c.hits[worst] = c.hits[worst], c.hits[i]
		i = worst
	}
}

// Hits returns the best hits in order, with their documents. It fails if a document cannot be read.
func (c *Collector) Hits() ([]Hit, error) {
	slices.SortFunc(c.hits, func(a, b hit) int { return a.Compare(b.Key) })
	hits := make([]Hit, len(c.hits))
	var reader documentReader
	for i, h := range c.hits {
		reader = documentReader{Segment: h.segment, buffer: reader.buffer}
		v, err := reader.version(h.doc)
		if err != nil {
			return nil, err
		}
		hits[i] = Hit{h.Key, v.Document, h.collapseKey}
	}
	return hits, nil
}

// GroupMatches returns the other matches of each group in Request.Groups, by collapse key.
func (c *Collector) GroupMatches() map[uint64]GroupMatches { return c.groupMatches }

// Total returns the number of matches. It is valid only if the request has Count or Facets.
func (c *Collector) Total() int64 { return c.total }

// Facets returns the values of each requested facet field, ordered by descending count and then by
// value.
func (c *Collector) Facets() map[string][]Facet {
	facets := make(map[string][]Facet, len(c.request.Facets))
	for _, field := range c.request.Facets {
		facets[field] = SortedFacets(c.facets[field])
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
