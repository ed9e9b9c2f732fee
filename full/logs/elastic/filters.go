package elastic

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
)

// filters implements the filters aggregation, which has a bucket for each condition. It also
// implements the filter and missing aggregations, which have one condition.
type filters struct {
	kind            string
	conditions      []*condition
	names           []string // parallel to conditions; nil if the filters were given as an array
	subAggregations []*aggregation
}

func (p *parser) parseFilters(
	kind string, raw json.RawMessage, subAggregations []*aggregation,
) (*filters, error) {
	f := &filters{kind: kind, subAggregations: subAggregations}
	switch kind {
	case "filter":
		c, err := p.parseQuery(raw, 0)
		f.conditions = []*condition{c}
		return f, err
	case "missing":
		var options struct{ Field string }
		err := cmp.Or(decode(raw, &options, kind), p.useField(kind, options.Field))
		if err != nil {
			return nil, err
		}
		isMissing := func(d *document) bool {
			return !isTimeField(options.Field) && len(d.appendFieldValues(nil, options.Field)) == 0
		}
		f.conditions = []*condition{{matches: isMissing}}
		return f, nil
	}
	var options struct{ Filters json.RawMessage }
	if err := decode(raw, &options, kind); err != nil {
		return nil, err
	}
	queries, err := decodeList(options.Filters, kind)
	if isObject(options.Filters) {
		var byName map[string]json.RawMessage
		err = decode(options.Filters, &byName, kind)
		f.names = slices.Sorted(maps.Keys(byName))
		queries = nil
		for _, name := range f.names {
			queries = append(queries, byName[name])
		}
	}
	if err := cmp.Or(err, p.countAggregations(len(queries))); err != nil {
		return nil, err
	}
	if len(queries) == 0 {
		return nil, parseError("filters: at least one filter is required")
	}
	for _, raw := range queries {
		c, err := p.parseQuery(raw, 0)
		if err != nil {
			return nil, err
		}
		f.conditions = append(f.conditions, c)
	}
	return f, nil
}

func (f *filters) newCollector() collector {
	return &filtersCollector{f, make([]*bucket, len(f.conditions))}
}

type filtersCollector struct {
	*filters
	buckets []*bucket // parallel to conditions; each is nil until it is needed
}

func (c *filtersCollector) typeName() string { return c.kind }

func (c *filtersCollector) bucket(i int, state *aggregationState) *bucket {
	if c.buckets[i] == nil {
		c.buckets[i] = state.newBucket(c.subAggregations, 0)
	}
	return c.buckets[i]
}

func (c *filtersCollector) collect(d *document, times []int64, state *aggregationState) {
	for i, condition := range c.conditions {
		c.bucket(i, state).collect(d, condition.matchingTimes(d, times), state)
	}
}

func (c *filtersCollector) result(state *aggregationState) map[string]any {
	var results []map[string]any
	for i := range c.buckets {
		results = append(results, c.bucket(i, state).result(state))
	}
	if c.kind != "filters" {
		return results[0]
	}
	if c.names == nil {
		return map[string]any{"buckets": results}
	}
	byName := map[string]any{}
	for i, name := range c.names {
		byName[name] = results[i]
	}
	return map[string]any{"buckets": byName}
}
