package elastic

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

const (
	maxAggregations     = 50 // in one search, including nested aggregations and their filters
	maxAggregationDepth = 10

	maxResponseBuckets = 65_535 // OpenSearch's default for search.max_buckets
	// maxAggregationBytes limits the memory for the buckets and values of one search. The memory is
	// estimated with the next two constants.
	maxAggregationBytes = 64 << 20
	bucketBytes         = 100 // the estimated size of a bucket, and of each collector in it
	entryBytes          = 32  // the estimated size of a map entry, without the text of its key
)

// An aggregation is a named aggregation of a request.
type aggregation struct {
	name string
	aggregationDefinition
}

// An aggregationDefinition is the parsed form of an aggregation.
type aggregationDefinition interface {
	// newCollector returns the aggregation's initial state for one parent bucket.
	newCollector() collector
}

// A collector computes an aggregation of the documents in one bucket.
type collector interface {
	// collect adds a document once for each element of times, which is not empty. The store
	// combines lines that differ only in their time into one document with several times.
	collect(d *document, times []int64, state *aggregationState)
	result(*aggregationState) map[string]any
	// typeName returns the prefix that the aggregation's name gets in the response if the request
	// has the parameter typed_keys.
	typeName() string
}

// aggregationState is shared by all collectors of a search, and enforces their limits.
type aggregationState struct {
	typedKeys       bool
	bytes           int
	responseBuckets int
	err             error // Once err is set, collectors stop adding buckets.
}

// reserve adds to the estimated memory of the search, and sets s.err if the total exceeds
// maxAggregationBytes.
func (s *aggregationState) reserve(bytes int) {
	s.bytes += bytes
	if s.bytes > maxAggregationBytes && s.err == nil {
		s.err = badRequest("too_many_buckets_exception", "the aggregations need more than %d MiB; "+
			"use a shorter time range, or fields with fewer values", maxAggregationBytes>>20)
	}
}

// A bucket counts documents, and passes them to the aggregations that are nested in it.
type bucket struct {
	count        int64
	aggregations []*aggregation
	collectors   []collector // parallel to aggregations
}

// newBucket returns an empty bucket with a collector for each nested aggregation. It reserves
// memory for the bucket, plus keyBytes for the bucket's key.
func (s *aggregationState) newBucket(aggregations []*aggregation, keyBytes int) *bucket {
	s.reserve(keyBytes + bucketBytes*(1+len(aggregations)))
	b := &bucket{aggregations: aggregations}
	for _, a := range aggregations {
		b.collectors = append(b.collectors, a.newCollector())
	}
	return b
}

func (b *bucket) collect(d *document, times []int64, state *aggregationState) {
	b.count += max(int64(len(times)), d.group.Count)
	for _, c := range b.collectors {
		if state.err == nil && len(times) > 0 {
			c.collect(d, times, state)
		}
	}
}

// result returns the bucket as a JSON object, without its key.
func (b *bucket) result(state *aggregationState) map[string]any {
	state.responseBuckets++
	if state.responseBuckets > maxResponseBuckets && state.err == nil {
		state.err = badRequest("too_many_buckets_exception",
			"Trying to create too many buckets. Must be less than or equal to: [%d]", maxResponseBuckets)
	}
	return b.addResults(map[string]any{"doc_count": b.count}, state)
}

// addResults adds the results of the nested aggregations to a JSON object, and returns the object.
func (b *bucket) addResults(object map[string]any, state *aggregationState) map[string]any {
	for i, a := range b.aggregations {
		if state.err != nil {
			break
		}
		name := a.name
		if state.typedKeys {
			name = b.collectors[i].typeName() + "#" + name
		}
		object[name] = b.collectors[i].result(state)
	}
	return object
}

// parseAggregations parses an object of aggregations, and returns them sorted by name.
func (p *parser) parseAggregations(raw json.RawMessage, depth int) ([]*aggregation, error) {
	if len(raw) == 0 {
		return nil, nil
	}
	if depth == maxAggregationDepth {
		return nil, parseError(
			"aggs: aggregations are nested more than %d levels deep", maxAggregationDepth)
	}
	var byName map[string]map[string]json.RawMessage
	if err := decode(raw, &byName, "aggs"); err != nil {
		return nil, err
	}
	if err := p.countAggregations(len(byName)); err != nil {
		return nil, err
	}
	var aggregations []*aggregation
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		members := byName[name]
		nested := firstPresent(members["aggs"], members["aggregations"])
		subAggregations, err := p.parseAggregations(nested, depth+1)
		if err != nil {
			return nil, err
		}
		delete(members, "aggs")
		delete(members, "aggregations")
		kinds := slices.Collect(maps.Keys(members))
		if len(kinds) != 1 {
			return nil, parseError(
				"aggs: [%s]: want exactly one aggregation type, not %d", name, len(kinds))
		}
		d, err := p.parseDefinition(kinds[0], members[kinds[0]], subAggregations)
		if err != nil {
			return nil, err
		}
		aggregations = append(aggregations, &aggregation{name, d})
	}
	return aggregations, nil
}

func (p *parser) countAggregations(n int) error {
	p.aggregations += n
	if p.aggregations > maxAggregations {
		return parseError("aggs: a request may have at most %d aggregations", maxAggregations)
	}
	return nil
}

func (p *parser) parseDefinition(
	kind string, raw json.RawMessage, subAggregations []*aggregation,
) (aggregationDefinition, error) {
	switch kind {
	case "terms":
		return p.parseTermsAggregation(raw, subAggregations)
	case "date_histogram":
		return p.parseHistogram(raw, subAggregations)
	case "filter", "filters", "missing":
		return p.parseFilters(kind, raw, subAggregations)
	case "avg", "cardinality", "max", "min", "percentiles", "stats", "sum", "value_count":
		if len(subAggregations) > 0 {
			return nil, badRequest("aggregation_initialization_exception",
				"an aggregation of type [%s] cannot accept sub-aggregations", kind)
		}
		return p.parseMetric(kind, raw)
	}
	return nil, parseError("aggs: [%s] is not supported", kind)
}

// useField records that an aggregation of the given kind reads the named field. It fails if the
// name is empty or contains *. Only a value_count aggregation may read the field _id.
func (p *parser) useField(kind, name string) error {
	if name == "" {
		return parseError("%s: a field is required", kind)
	}
	if name == "_id" && kind != "value_count" || strings.Contains(name, "*") {
		return parseError("%s: the field [%s] is not supported", kind, name)
	}
	if !isTimeField(name) {
		p.fieldNames = append(p.fieldNames, name)
	}
	return nil
}

// parseMinDocCount parses min_doc_count, which Grafana may send as a string.
func parseMinDocCount(text json.Number) (int64, error) {
	n, err := text.Int64()
	if err != nil {
		return 0, illegalArgument("[min_doc_count] must be an integer. Found [%s]", text)
	}
	return n, nil
}
