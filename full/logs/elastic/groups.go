package elastic

import (
	"cmp"
	"encoding/json"
	"strings"
	"time"

	"dongne/full/logs/api"
	"dongne/full/logs/split"
	"dongne/full/logs/store"
)

// This file computes aggregations from groups of lines that the aggregations cannot tell apart. The
// store counts such groups from its columns and footers, without reconstructing any line.

// addGrouping extends a store request with the fields and the interval that some aggregations read.
// It reports whether all of them can be computed from the resulting groups.
func addGrouping(q *store.Aggregation, aggregations []*aggregation) bool {
	for _, a := range aggregations {
		var ok bool
		switch a := a.aggregationDefinition.(type) {
		case *terms:
			q.By = append(q.By, split.StoredPrefix+strings.TrimSuffix(a.field, keywordSuffix))
			ok = addGrouping(q, a.subAggregations)
		case *histogram: // the store has one interval, which has a constant length
			ok = q.Interval == 0 && a.interval > 0 && a.zone == time.UTC
			q.Interval, q.Origin = a.interval, a.offset
			ok = ok && addGrouping(q, a.subAggregations)
		case *metric:
			// The store summarizes the numbers of one field, as they are in the lines. The values of
			// the time, of metadata such as _id, and of keyword subfields are derived instead.
			q.Of = cmp.Or(q.Of, a.field)
			ok = q.Of == a.field && a.kind != "cardinality" && a.missing == "" &&
				!isTimeField(a.field) && a.field[0] != '_' && !strings.HasSuffix(a.field, keywordSuffix)
		}
		if !ok {
			return false
		}
	}
	return true
}

// collectGroups adds groups of lines to a bucket, with one document for each group. paths lists the
// fields by which the lines were grouped.
func (b *bucket) collectGroups(groups []store.Group, paths []string, state *aggregationState) {
	var d document
	for _, group := range groups {
		fields := map[string]json.RawMessage{}
		for i, path := range paths {
			// path[1:] is the path without split.StoredPrefix.
			fields[path[1:]] = []byte(cmp.Or(group.By[i], "null"))
		}
		d.load(group.Time, api.AppendJSON(nil, fields))
		d.group = group
		b.collect(&d, []int64{group.Time}, state)
	}
}
