package elastic

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/text"
	"dongne/full/search/interpret"
	"dongne/full/search/node"
	"dongne/full/search/query"
	"dongne/full/search/segment"
)

// positionBase is the numeric base in which a write's position is formatted for clients.
const positionBase = 36

// Search returns a page of listings. It fails with node.ErrIncomplete if shards are missing and
// the page would be empty or s.RequireComplete is set.
func (e *Engine) Search(ctx context.Context, s node.Search) (node.SearchResult, error) {
	if s.Explain {
		return node.SearchResult{}, fmt.Errorf("%w: explain is not available with ENGINE", errors.ErrUnsupported)
	}
	// Parse the query to check its syntax. Every match mode finds the same errors, and text.Whole
	// is the fastest.
	parsed, err := query.Parse(s.Q, text.Whole)
	if err != nil {
		return node.SearchResult{}, err
	}
	filter, err := query.ParseFilter(s.Filter, time.Local)
	if err != nil {
		return node.SearchResult{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, e.timeout)
	defer cancel()
	current, err := e.snapshotAt(ctx, s.MinPosition)
	if err != nil {
		return node.SearchResult{}, err
	}

	s.Limit = max(s.Limit, 1)
	q := interpret.Query{
		Text:    s.Q,
		Match:   s.Match,
		Regions: s.Regions,
		Limit:   s.Limit + 1, // the extra hit shows that there is another page
		Count:   s.Count,
		Facets:  s.Facets,
	}
	if s.Sort == segment.Relevance && s.Match != text.Whole && parsed.Root != nil {
		q.Scoring.Now, q.Scoring.IgnorePrice = time.Now().UnixMilli(), s.IgnorePrice
	}
	p := pager{engine: e, snapshot: current, search: &s, filter: filter}
	p.maxForms = maxPhraseForms / max(len(parsed.Patterns), 1)
	readPage := interpret.FirstPage[*searchResponse]
	if s.Cursor != "" {
		c, err := p.decodeCursor(s.Cursor)
		if err != nil {
			return node.SearchResult{}, err
		}
		q.Text, q.Scoring, q.Reading = c.Text, c.Scoring, c.Reading
		p.after = c.After
		readPage = interpret.NextPage[*searchResponse]
	}
	results, err := readPage(current.index, q, func(q interpret.Query) (result, error) {
		return p.run(ctx, q)
	})
	if err != nil {
		return node.SearchResult{}, err
	}
	return node.FillPage(&s, results, p.buildPage)
}

// Suggest returns words that start with the last word of q, most frequent first.
func (e *Engine) Suggest(ctx context.Context, q string, limit int) ([]segment.Facet, error) {
	parsed, err := query.Parse(q, text.Prefix)
	if err != nil || len(parsed.Patterns) == 0 {
		return nil, err
	}
	current, err := e.snapshotAt(ctx, "")
	if err != nil {
		return nil, err
	}
	return current.words.Suggest(parsed.Patterns[len(parsed.Patterns)-1], limit), nil
}

// snapshotAt returns the snapshot for a search. If position is not empty, the snapshot includes the
// write that returned that position.
func (e *Engine) snapshotAt(ctx context.Context, position string) (*snapshot, error) {
	if position != "" {
		if _, err := strconv.ParseUint(position, positionBase, 64); err != nil {
			return nil, fmt.Errorf("%w: %.20q", node.ErrPosition, position)
		}
		if err := e.sync(ctx); err != nil {
			return nil, err
		}
	} else if e.syncedWrites.Load() < e.writes.Load() && e.snapshot.Load().isSmall() {
		// Syncing a small index is cheap, so show this process's own writes immediately. Ignore an
		// error: the search itself then reports the cause or returns partial results.
		_ = e.sync(ctx)
	}
	return e.snapshot.Load(), nil
}

type result = interpret.Result[*searchResponse]

// pager produces one page of a search.
type pager struct {
	engine   *Engine
	snapshot *snapshot
	search   *node.Search
	filter   query.Filter
	maxForms int               // the same for matches and guesses, so that they do not overlap
	after    []json.RawMessage // the sort values of the previous page's last hit
}

// run sends one rewritten query to the cluster.
func (p *pager) run(ctx context.Context, q interpret.Query) (result, error) {
	s := p.search
	ranked := s.Sort == segment.Relevance && !q.CountOnly
	clause, err := translateQuery(q, p.snapshot.words, p.maxForms, ranked)
	if err != nil {
		return result{}, err
	}
	required, excluded := translateFilter(p.filter, q.Regions, s.Near)
	body := object{
		"query":            object{"bool": object{"must": clause, "filter": required, "must_not": excluded}},
		"sort":             translateSort(s.Sort, s.Near),
		"size":             q.Limit,
		"track_total_hits": q.Count,
		"timeout":          p.engine.shardTimeout(),
		"_source":          object{"excludes": derivedFields},
	}
	if p.after != nil && !q.FromStart {
		body["search_after"] = p.after
	}
	aggregations := object{}
	for i, attribute := range q.Facets {
		aggregations[strconv.Itoa(i)] = translateFacet(attribute)
	}
	if len(aggregations) > 0 {
		body["aggs"] = aggregations
	}
	response, err := p.engine.search(ctx, p.engine.index, nil, body)
	if err != nil {
		return result{}, err
	}
	if q.CountOnly && !response.complete() {
		return result{}, errShardsUnavailable
	}
	facets, err := readFacets(response, q.Facets)
	return result{
		Page:    response,
		Hits:    len(response.Hits.Hits),
		Total:   response.Hits.Total.Value,
		Facets:  facets,
		Partial: !response.complete(),
	}, err
}

// readFacets returns the count of each value of the given attributes. It fails with
// segment.ErrTooExpensive if the cluster omitted some values or returned inexact counts.
func readFacets(r *searchResponse, attributes []string) (map[string][]segment.Facet, error) {
	facets := map[string][]segment.Facet{}
	for i, attribute := range attributes {
		values := r.Aggregations[strconv.Itoa(i)]
		if values.OtherCount != 0 || values.ErrorBound != 0 {
			return nil, segment.ErrTooExpensive
		}
		_, prefix := locateAttribute(attribute)
		counts := map[string]int64{}
		for _, bucket := range values.Buckets {
			var value string
			if err := json.Unmarshal(bucket.Key, &value); err != nil {
				return nil, fmt.Errorf("decode a value of %s: %w", attribute, err)
			}
			counts[strings.TrimPrefix(value, prefix)] = bucket.Count
		}
		facets[attribute] = segment.SortedFacets(counts)
	}
	return facets, nil
}

// buildPage converts the result of one query to a page of listings, with a cursor if more can
// follow.
func (p *pager) buildPage(r result) (node.SearchResult, error) {
	s, q, hits := p.search, r.Query, r.Page.Hits.Hits
	coverage := readCoverage(r.Page, len(q.Regions))
	if !coverage.Complete && (len(hits) == 0 || s.RequireComplete) {
		return node.SearchResult{}, fmt.Errorf("%w: %d of %d responded",
			node.ErrIncomplete, coverage.Answered, coverage.ShardsTotal)
	}
	found := node.SearchResult{
		Items:     []node.Item{},
		Total:     -1,
		Facets:    r.Facets,
		Coverage:  coverage,
		Corrected: q.Corrected && len(hits) > 0,
		Places:    q.Places,
	}
	if s.Count {
		found.Total = r.Total
	}
	if len(hits) > s.Limit || !coverage.Complete { // the missing shards may have more
		hits = hits[:min(len(hits), s.Limit)]
		c := cursor{Text: q.Text, Scoring: q.Scoring, Reading: q.Reading}
		// If no hit remains, the actual matches have already filled the page. The next page then
		// starts at the first guess, which is a similar listing that does not match the query.
		if len(hits) > 0 {
			c.After = hits[len(hits)-1].Sort
		}
		next, err := p.encodeCursor(c)
		if err != nil {
			return node.SearchResult{}, err
		}
		found.Next = next
	}
	lacks := q.CompileLacks()
	for _, h := range hits {
		item := node.NewItem(h.Source.document(), s, q.Parsed)
		item.Score, item.Lacks, item.Guess = h.Score, lacks(&item.Document), q.Guess
		found.Items = append(found.Items, item)
	}
	return found, nil
}

// readCoverage reports which shards responded. The cluster reports only whether a timeout occurred,
// so readCoverage assumes that one shard timed out.
func readCoverage(r *searchResponse, regionCount int) node.Coverage {
	c := node.Coverage{
		Regions:     regionCount,
		ShardsTotal: r.Shards.Total,
		Failed:      max(r.Shards.Failed, r.Shards.Total-r.Shards.Successful),
		Complete:    r.complete(),
		Table:       tableVersion,
	}
	if r.TimedOut && c.Failed < c.ShardsTotal {
		c.TimedOut = 1
	}
	c.Answered = c.ShardsTotal - c.Failed - c.TimedOut
	c.DocShare = float64(c.Answered) / float64(max(c.ShardsTotal, 1)) // shards have about equal sizes
	return c
}
