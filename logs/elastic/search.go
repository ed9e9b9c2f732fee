package elastic

import (
	"context"
	"math"
	"sync"

	"dongne/logs/query"
	"dongne/logs/store"
)

// run runs a search. If it succeeds, the caller must release the result.
func (h *handlers) run(ctx context.Context, s *search) (*result, error) {
	r := &result{search: s}
	err := h.checkTypes(ctx, s)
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

// release returns the memory of a result's hits to the shared limit.
func (h *handlers) release(r *result) { h.heldBytes.Add(-r.heldBytes) }

// storeQuery returns the store's arguments for the candidates in a span.
func storeQuery(candidates *query.Node, within span) (q *query.Query, from, to int64) {
	if within.isEmpty() {
		return &query.Query{Root: query.Negate(everyLine())}, 0, 1
	}
	return &query.Query{Root: candidates}, within.from, within.to
}

// checkTypes fails if, in the search's time range, a field has only values of the wrong types.
func (h *handlers) checkTypes(ctx context.Context, s *search) error {
	hasLine := func(candidates *query.Node) (bool, error) {
		q, from, to := storeQuery(candidates, s.condition.span)
		found, err := h.engine.Search(ctx, store.Search{Query: q, From: from, To: to, Limit: 1})
		return len(found.Hits) > 0, err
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
			return check.failure()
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
	for s.size > 0 && len(r.hits) < s.from+s.size { // the store shortens pages of long lines
		q.Limit = s.from + s.size - len(r.hits)
		found, err := h.engine.Search(ctx, q)
		if err != nil {
			return err
		}
		bytes := store.LineBytes(found.Hits)
		r.heldBytes += bytes
		if h.heldBytes.Add(bytes) > maxHeldBytes {
			return store.ErrAsked
		}
		r.hits = append(r.hits, found.Hits...)
		r.addCoverage(found.Coverage)
		q.Cursor = found.Next
		if q.Cursor == "" || !found.Coverage.Complete {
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
	fill := h.scanDocuments
	if s.condition.exact && needsOnlyCounts(s.aggregations) {
		fill = h.countLines
	}
	coverage, err := fill(ctx, s.condition, root, state)
	if err != nil {
		return err
	}
	r.addCoverage(coverage)
	r.total = root.count
	r.Aggregations = root.addResults(map[string]any{}, state)
	return state.err
}

// scanDocuments adds every matching document to a bucket. The workers decode and test lines in
// parallel, and share the buckets, so memory does not grow with the number of workers.
func (h *handlers) scanDocuments(
	ctx context.Context, c *condition, root *bucket, state *aggregationState,
) (store.Coverage, error) {
	var mu sync.Mutex
	newVisitor := func() func(int64, []byte) error {
		d := new(document)
		return func(time int64, raw []byte) error {
			d.load(time, raw)
			if !c.matches(d) {
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			root.collect(d, state)
			return state.err
		}
	}
	q, from, to := storeQuery(c.candidates, c.span)
	return h.engine.Scan(ctx, store.Scan{Query: q, From: from, To: to}, newVisitor)
}

// needsOnlyCounts reports whether countLines can compute the aggregations. That is the case without
// any, and for one date_histogram of equal intervals with nothing in it.
func needsOnlyCounts(aggregations []*aggregation) bool {
	if len(aggregations) != 1 {
		return len(aggregations) == 0
	}
	h, ok := aggregations[0].definition.(*histogram)
	return ok && h.unit == 0 && len(h.subs) == 0
}

// countLines is the fast form of scanDocuments for an exact condition. The store counts the lines
// without reading them.
func (h *handlers) countLines(
	ctx context.Context, c *condition, root *bucket, state *aggregationState,
) (store.Coverage, error) {
	q := store.Aggregation{Limit: math.MaxInt}
	q.Query, q.From, q.To = storeQuery(c.candidates, c.span)
	if len(root.collectors) == 0 {
		counted, err := h.engine.Aggregate(ctx, q)
		root.count = counted.Total
		return counted.Coverage, err
	}
	histogram := root.collectors[0].(*histogramCollector)
	q.Interval, q.Origin = histogram.interval, histogram.origin
	counted, err := h.engine.Aggregate(ctx, q)
	root.count = counted.Total
	for _, group := range counted.Groups {
		histogram.bucketAt(group.Time, state).count = group.Count
	}
	return counted.Coverage, err
}
