package segment

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	"dongne/full/search/query"
	"dongne/full/search/rank"
)

// maxSteps is the maximum number of postings and documents that a search may visit in one segment.
// Once every checkEvery steps, the search checks this limit, and whether its context is done.
const (
	maxSteps   = 200_000_000
	checkEvery = 1 << 16
)

// ErrTooExpensive means that a search exceeds maxSteps or MaxFacetValues.
var ErrTooExpensive = errors.New(
	"the query needs too much work, or a facet has too many values; narrow the search")

// A search holds the state of one request in one segment.
type search struct {
	*Segment
	*Collector
	ctx          context.Context
	tombstones   *Tombstones
	allWritten   bool  // every version was written at or before the request's position
	hasRanges    bool  // the request has conditions that matchesRanges must check
	minTextScore int64 // the lowest text score with which a document can still become a hit
	steps        int
	err          error
}

// Search adds the segment's matches to c, except for those that have a tombstone. It fails with
// ErrTooExpensive or the context's error.
func (s *Segment) Search(ctx context.Context, c *Collector, tombstones *Tombstones) error {
	if s.Len() == 0 || s.Seq(uint32(s.Len()-1)) > c.request.At {
		return nil
	}
	r := &search{
		Segment:    s,
		Collector:  c,
		ctx:        ctx,
		tombstones: tombstones,
		allWritten: s.Seq(0) <= c.request.At,
	}
	r.hasRanges = c.request.Near != nil ||
		slices.ContainsFunc(c.request.Filter, func(c query.Condition) bool { return c.Values == nil })
	// Counting this many steps makes countSteps check the context before any work is done.
	r.countSteps(checkEvery)
	if c.request.Groups != nil {
		r.countGroupMatches()
		return r.err
	}
	it := r.buildIterator()
	if r.err != nil {
		return r.err
	}
	if c.request.Count || len(c.request.Facets) > 0 {
		r.collectAll(it)
	} else {
		r.collectTop(it)
	}
	return r.err
}

// countSteps records work. It sets r.err if the search has exceeded maxSteps or its context is
// done.
func (r *search) countSteps(steps int) {
	if before := r.steps; before/checkEvery != (before+steps)/checkEvery && r.err == nil {
		r.err = r.ctx.Err()
		if before+steps > maxSteps {
			r.err = ErrTooExpensive
		}
	}
	r.steps += steps
}

// scoreDoc returns a pattern's contribution to the score of doc, given the pattern's term frequency
// in that document.
func (r *search) scoreDoc(pattern int, t termFreq, doc uint32) int64 {
	lengths := r.lengths[doc]
	if t == exactTitleMatch && lengths[rank.Title] < maxCachedTitleWords {
		if cached := r.titleScores[pattern][lengths[rank.Title]]; cached != 0 {
			return cached
		}
	}
	return r.scoreFreq(pattern, t.eighths(), toInts(lengths))
}

// scoreFreq calls rank.Scorer.PatternScore. It caches the most common case, which is one exact
// match in a short title.
func (r *search) scoreFreq(pattern int, eighths, lengths [rank.Fields]int) int64 {
	if eighths != [...]int{exactWeight, 0} || lengths[rank.Title] >= maxCachedTitleWords {
		return r.scorer.PatternScore(pattern, eighths, lengths)
	}
	cached := &r.titleScores[pattern][lengths[rank.Title]]
	if *cached == 0 {
		*cached = r.scorer.PatternScore(pattern, eighths, lengths)
	}
	return *cached
}

// accepts reports whether doc is live at the request's log position, and satisfies the conditions
// that the iterators do not check.
func (r *search) accepts(doc uint32) bool {
	written := r.allWritten || r.Seq(doc) <= r.request.At
	return written && r.tombstones.isLive(doc, r.request.At) && (!r.hasRanges || r.matchesRanges(doc))
}

// collectTop collects the best hits. When sorting by relevance, it skips the documents that cannot
// be among them.
func (r *search) collectTop(it iterator) {
	ranked := r.request.Sort == Relevance
	minScore := int64(0)
	stale := true // minScore must be recomputed
	bound := scoreBound{maxScore: math.MaxInt64}
	for doc := it.doc(); doc != noDoc && r.err == nil; doc = it.seek(doc + 1) {
		if ranked && r.isFull() {
			if stale {
				minScore, stale = r.minCompetitiveScore(r.Seq(doc))
				r.minTextScore = r.scorer.MinTextScore(minScore)
				it.setMinScore(r.minTextScore)
			}
			doc = bound.skipToCompetitive(it, doc, r.minTextScore)
			if doc == noDoc {
				return
			}
		}
		r.countSteps(1)
		value := r.sortValue(it, doc)
		competitive := !ranked || -value >= minScore
		if competitive && r.accepts(doc) {
			collected := r.collect(value, doc)
			stale = stale || collected
		}
	}
}

// A scoreBound is an upper bound for the scores in a range of documents. The range starts at the
// current document, and upTo is its last document.
type scoreBound struct {
	maxScore int64
	upTo     uint32
}

// skipToCompetitive returns the first match at or after doc whose block can reach minScore, or
// noDoc.
func (b *scoreBound) skipToCompetitive(it iterator, doc uint32, minScore int64) uint32 {
	for doc > b.upTo || b.maxScore < minScore {
		if doc > b.upTo {
			b.maxScore, b.upTo = it.blockMaxScore(doc)
		}
		if b.maxScore < minScore {
			if b.upTo == noDoc {
				return noDoc
			}
			doc = it.seek(b.upTo + 1)
			if doc == noDoc {
				return noDoc
			}
		}
	}
	return doc
}

// collectAll visits every match, and computes the total and the facets in addition to the hits.
func (r *search) collectAll(it iterator) {
	matches := newBitset(r.Len())
	count := 0
	for doc := it.doc(); doc != noDoc && r.err == nil; doc = it.seek(doc + 1) {
		r.countSteps(1)
		if r.accepts(doc) {
			matches.add(doc)
			count++
			r.collect(r.sortValue(it, doc), doc)
		}
	}
	r.total += int64(count)
	for _, field := range r.request.Facets {
		r.countFacet(field, matches, count)
	}
}

// sortValue returns the Key.Value of doc, at which the iterator must be positioned.
func (r *search) sortValue(it iterator, doc uint32) int64 {
	switch r.request.Sort {
	case Newest:
		return -r.createdAt(doc)
	case Cheapest:
		if price := r.price(doc); price >= 0 {
			return price
		}
		return math.MaxInt64
	case MostExpensive:
		return -r.price(doc)
	case Nearest:
		return int64(r.distance(doc) * 1000) // meters
	}
	textScore := it.score()
	// Skip the adjustment for age and price if it is off, or if it cannot make the document a hit.
	if r.request.Scoring.Now == 0 || textScore < r.minTextScore {
		return -textScore
	}
	return -r.scorer.Total(textScore, r.createdAt(doc), r.price(doc))
}

// matchesRanges reports whether doc satisfies the conditions on price, creation time and distance.
func (r *search) matchesRanges(doc uint32) bool {
	for i := range r.request.Filter {
		c := &r.request.Filter[i]
		if c.Values != nil {
			continue
		}
		value, known := r.createdAt(doc), true
		if c.Field == "price" {
			value = r.price(doc)
			known = value >= 0
		}
		inRange := known && value >= c.Min && value <= c.Max
		if inRange == c.Not {
			return false
		}
	}
	return r.request.Near == nil || r.distance(doc) <= r.request.Near.Km
}

// distance returns the distance in km from doc to the center of Request.Near. It returns +Inf if
// the document has no location or the request has no circle.
func (r *search) distance(doc uint32) float64 {
	p := point(r.locations.get(doc))
	if p == noPoint || r.request.Near == nil {
		return math.Inf(1)
	}
	lon, lat := p.units()
	return Distance(r.request.Near.Lon, r.request.Near.Lat, float64(lon)/pointUnits, float64(lat)/pointUnits)
}

// Distance returns the distance in km between two points. It uses the haversine formula with the
// Earth's mean radius.
func Distance(lon1, lat1, lon2, lat2 float64) float64 {
	const radius, degree = 6371.0088, math.Pi / 180
	a, b := math.Sin((lat2-lat1)*degree/2), math.Sin((lon2-lon1)*degree/2)
	h := a*a + math.Cos(lat1*degree)*math.Cos(lat2*degree)*b*b
	return 2 * radius * math.Asin(math.Sqrt(min(h, 1)))
}

// countFacet adds the number of matches with each value of field to the facets.
func (r *search) countFacet(field string, matches bitset, count int) {
	terms := r.fields[field]
	if count == 0 || len(terms) == 0 {
		return
	}
	counts := r.facets[field]
	if counts == nil {
		counts = map[string]int64{}
		r.facets[field] = counts
	}
	for _, term := range terms {
		l := r.postingList(term)
		r.countSteps(l.count)
		n := int64(0)
		for doc := range l.all() {
			if matches.has(doc) {
				n++
			}
		}
		if n > 0 {
			value := r.dictionary.term(term)
			// The term is "\x01" + field + "\x01" + value.
			counts[string(value[len(field)+2:])] += n
		}
	}
	if len(counts) > MaxFacetValues {
		r.err = ErrTooExpensive
	}
}

// fieldOf returns the field name in a keyword term, which is "\x01" + field + "\x01" + value.
func fieldOf(term []byte) string {
	field, _, _ := strings.Cut(string(term[1:]), "\x01")
	return field
}
