package elastic

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"dongne/full/logs/line"
	"dongne/full/logs/query"
	"dongne/full/logs/split"
	"dongne/full/logs/store"
)

// runSearch runs a search. If it succeeds, the caller must release the result.
func (h *handlers) runSearch(ctx context.Context, s *search) (*result, error) {
	r := &result{search: s}
	err := h.checkTypes(ctx, r)
	if err == nil {
		err = h.findHits(ctx, r)
	}
	if err == nil && (s.trackTotal || len(s.aggregations) > 0) {
		err = h.aggregate(ctx, r)
	}
	if err != nil {
		h.release(r)
		return nil, err
	}
	r.Took = h.now().Sub(s.start).Milliseconds()
	return r, nil
}

// release releases the memory that was reserved for a result's hits.
func (h *handlers) release(r *result) { h.heldBytes.Add(-r.heldBytes) }

// storeQuery returns the arguments for a store request that selects the given candidates within a
// time span. For an empty span, it returns a query that matches nothing, with the arbitrary range
// [0, 1).
func storeQuery(candidates *query.Node, within timeSpan) (q *query.Query, from, to int64) {
	if within.isEmpty() {
		return &query.Query{Root: query.Negate(query.EveryLine())}, 0, 1
	}
	return &query.Query{Root: candidates}, within.from, within.to
}

// checkTypes fails if, in the search's time range, a field has only values of the wrong types.
func (h *handlers) checkTypes(ctx context.Context, r *result) error {
	s := r.search
	hasLine := func(candidates *query.Node) (bool, error) {
		q, from, to := storeQuery(candidates, s.condition.span)
		found, err := h.engine.Search(ctx, store.Search{Query: q, From: from, To: to, Limit: 1})
		return len(found.Hits) > 0, cmp.Or(err, r.checkCoverage(found.Coverage))
	}
	for _, check := range s.typeChecks {
		passes, err := hasLine(check.selectLines(true))
		if err != nil {
			return err
		}
		if passes {
			continue
		}
		fails, err := hasLine(check.selectLines(false))
		if err != nil {
			return err
		}
		if fails {
			return check.toError()
		}
	}
	return nil
}

// findHits adds the requested page of hits to a result.
func (h *handlers) findHits(ctx context.Context, r *result) error {
	s := r.search
	q := store.Search{Ascending: s.ascending, Accept: acceptLine(s.condition)}
	within := s.condition.span
	if s.after != nil {
		q.Cursor = s.after.cursor
		if q.Cursor == "" {
			within = within.intersect(s.after.span)
		}
	}
	q.Query, q.From, q.To = storeQuery(s.condition.candidates, within)
	// The store returns fewer hits than requested if the lines are long, so it may take several
	// requests to fill the page.
	for s.size > 0 && len(r.hits) < s.from+s.size {
		q.Limit = s.from + s.size - len(r.hits)
		found, err := h.engine.Search(ctx, q)
		if err := cmp.Or(err, r.checkCoverage(found.Coverage)); err != nil {
			return err
		}
		bytes := store.LineBytes(found.Hits)
		r.heldBytes += bytes
		if h.heldBytes.Add(bytes) > maxHeldBytes {
			return store.ErrTooManyQueries
		}
		r.hits = append(r.hits, found.Hits...)
		q.Cursor = found.Next
		if q.Cursor == "" {
			break
		}
	}
	r.hits = r.hits[min(s.from, len(r.hits)):]
	return nil
}

// acceptLine returns a function that tests a candidate, and is safe for concurrent use. It returns
// nil if every candidate matches.
func acceptLine(c *condition) func(time int64, raw []byte) bool {
	if c.exact {
		return nil
	}
	documents := sync.Pool{New: func() any { return new(document) }}
	return func(time int64, raw []byte) bool {
		d := documents.Get().(*document)
		defer documents.Put(d)
		d.load(time, raw)
		return c.matches(d)
	}
}

// aggregate adds the total and the aggregations to a result.
func (h *handlers) aggregate(ctx context.Context, r *result) error {
	s := r.search
	state := &aggregationState{typedKeys: s.typedKeys}
	root := state.newBucket(s.aggregations, 0)
	if err := h.fillBucket(ctx, r, s.condition, root, state); err != nil {
		return err
	}
	r.total = root.count
	r.Aggregations = root.addResults(map[string]any{}, state)
	return state.err
}

// fillBucket adds the lines that match a condition to a bucket. If that condition is exact, and the
// bucket's only aggregations are filters with exact conditions, the store counts the lines without
// reading them. Each filter then becomes a separate query, which can use the index. Other
// aggregations are computed from groups of lines if possible (groups.go), and otherwise by a scan.
func (h *handlers) fillBucket(
	ctx context.Context, r *result, c *condition, b *bucket, state *aggregationState,
) error {
	needsGroups := slices.ContainsFunc(b.collectors, needsLines)
	q := store.Aggregation{Lossless: needsGroups, Limit: split.MaxGroups}
	if !c.exact || needsGroups && !addGrouping(&q, b.aggregations) {
		return h.scanIntoBucket(ctx, r, c, b, state)
	}
	q.Query, q.From, q.To = storeQuery(c.candidates, c.span)
	counted, err := h.engine.Aggregate(ctx, q)
	if errors.Is(err, store.ErrLimitExceeded) {
		return h.scanIntoBucket(ctx, r, c, b, state)
	}
	if err := cmp.Or(err, r.checkCoverage(counted.Coverage)); err != nil {
		return err
	}
	if needsGroups {
		b.collectGroups(counted.Groups, q.By, state)
		return nil
	}
	b.count = counted.Total
	for _, collector := range b.collectors {
		f := collector.(*filtersCollector)
		for i, filter := range f.conditions {
			if err := h.fillBucket(ctx, r, allOf(c, filter), f.bucket(i, state), state); err != nil {
				return err
			}
		}
	}
	return nil
}

// needsLines reports whether a collector needs documents. All collectors do, except for filters
// whose conditions are all exact.
func needsLines(c collector) bool {
	f, ok := c.(*filtersCollector)
	return !ok || slices.ContainsFunc(f.conditions, func(c *condition) bool { return !c.exact })
}

// scanIntoBucket decodes the lines that match a condition, and adds them to a bucket.
func (h *handlers) scanIntoBucket(
	ctx context.Context, r *result, c *condition, b *bucket, state *aggregationState,
) error {
	// The workers decode and test lines in parallel. They share the buckets, so that memory does not
	// grow with the number of workers.
	var mu sync.Mutex
	newVisitor := func() func([]int64, []byte) error {
		d := new(document)
		return func(times []int64, raw []byte) error {
			d.load(times[0], raw)
			if !c.exact {
				times = c.matchingTimes(d, times)
			}
			mu.Lock()
			defer mu.Unlock()
			b.collect(d, times, state)
			return state.err
		}
	}
	q, from, to := storeQuery(c.candidates, c.span)
	scan := store.Scan{Query: q, From: from, To: to, Needed: r.search.neededValues}
	coverage, err := h.engine.ScanValues(ctx, scan, newVisitor)
	return cmp.Or(err, r.checkCoverage(coverage))
}

// neededValues reports for each value of a line whether the search's conditions or aggregations
// read it. The store blanks the other values, so most lines become identical and are decoded only
// once. The line's detected level is never needed.
func (s *search) neededValues(raw []byte) (needed []bool, needsLevel bool) {
	cells, _ := line.Scan(raw, nil) // the store accepts only valid lines
	needed = make([]bool, len(cells))
	for i, path := range line.Paths(raw, cells) {
		needed[i] = path == indexField || slices.ContainsFunc(s.scannedFields, func(name string) bool {
			return matchGlob(name, path) || matchGlob(name, path+keywordSuffix)
		})
	}
	return needed, false
}
