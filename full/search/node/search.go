package node

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"dongne/full/internal/limit"
	"dongne/full/internal/text"
	"dongne/full/search/interpret"
	"dongne/full/search/query"
	"dongne/full/search/rank"
	"dongne/full/search/segment"
)

// Search searches the listings as of one log position. It queries one replica of each shard that
// may have matches, and reports the shards that did not respond.
func (n *Node) Search(ctx context.Context, s Search) (SearchResult, error) {
	if err := n.fatalError(); err != nil {
		return SearchResult{}, err
	}
	ctx, cancel := n.withTimeout(ctx, searchTimeout)
	defer cancel()
	s.Limit = max(s.Limit, 1)
	q := &shardRequest{
		Q: s.Q, Match: s.Match, Filter: s.Filter, Regions: s.Regions, Near: s.Near,
		Sort: s.Sort, Count: s.Count, Facets: s.Facets,
		Limit: s.Limit + 1, // the extra hit shows whether there is a next page
	}
	if err := n.setStart(ctx, &s, q); err != nil {
		return SearchResult{}, err
	}
	// Check the query's syntax. All match modes find the same errors, and text.Whole is the
	// fastest.
	typed, err := query.Parse(s.Q, text.Whole)
	if err != nil {
		return SearchResult{}, err
	}
	filter, err := query.ParseFilter(s.Filter, n.config.Now().Location())
	if err != nil {
		return SearchResult{}, err
	}
	if filter.HasTimeCondition() {
		// Convert dates to absolute times, because other nodes may be in other time zones.
		q.Filter = filter.String()
	}
	q.filter, err = query.ParseFilter(q.Filter, time.UTC)
	if err != nil {
		return SearchResult{}, err
	}
	// The age and the price of a listing affect its score only in text searches that are sorted by
	// relevance. Later pages get the scoring parameters from the cursor.
	if q.After == nil && q.Sort == segment.Relevance && q.Match != text.Whole && typed.Root != nil {
		q.Scoring.Now = n.config.Now().UnixMilli()
		q.Scoring.IgnorePrice = s.IgnorePrice
	}
	results, err := n.runInterpreted(ctx, q)
	if err != nil {
		return SearchResult{}, err
	}
	return FillPage(&s, results, func(r queryResult) (SearchResult, error) { return n.finishPage(ctx, &s, r) })
}

// finishPage returns a page of results. It fails if too few shards responded.
func (n *Node) finishPage(ctx context.Context, s *Search, r queryResult) (_ SearchResult, err error) {
	q, result := r.request, r.result
	targets, coverage := r.targets, r.coverage
	if len(result.Missing) < len(targets) {
		result.Hits = result.Hits[:min(len(result.Hits), s.Limit+1)]
		if result, err = n.resolveGroups(ctx, q, result, targets); err != nil {
			return SearchResult{}, err
		}
	}
	if result.Busy && len(result.Missing) == len(targets) {
		return SearchResult{}, ErrBusy
	}
	n.fillCoverage(&coverage, targets, result.Missing, ctx.Err() != nil)
	// A later page that is both empty and incomplete is an error. Otherwise a client that follows
	// the cursors would get empty pages for as long as a shard is down.
	stuck := s.Cursor != "" && len(result.Hits) == 0
	if !coverage.Complete && (coverage.Answered == 0 || stuck || s.RequireComplete) {
		return SearchResult{}, fmt.Errorf("%w: %d of %d responded",
			ErrIncomplete, coverage.Answered, coverage.ShardsTotal)
	}
	return n.buildPage(s, q, result, coverage), nil
}

// Document returns the current version of a listing, or ErrUnknown. It sees all writes that this
// node has acknowledged, regardless of their shard.
func (n *Node) Document(ctx context.Context, id string) (segment.Document, error) {
	ctx, cancel := n.withTimeout(ctx, searchTimeout)
	defer cancel()
	targets, _ := n.targetShards(&Search{})
	for position := n.position.Load(); ; {
		result, err := n.fanOut(ctx,
			&shardRequest{ID: id, At: position, Limit: 1, query: &query.Query{}}, targets, nil)
		err = errors.Join(err, n.fatalError())
		switch {
		case err != nil:
			return segment.Document{}, err
		case len(result.Hits) > 0:
			return result.Hits[0].Document, nil
		case len(result.Missing) > 0:
			return segment.Document{}, fmt.Errorf("%w: %d of %d responded",
				ErrIncomplete, len(targets)-len(result.Missing), len(targets))
		case result.LeftAt <= position:
			return segment.Document{}, ErrUnknown
		}
		// The listing left a shard after this position. It may have moved to a shard that had not
		// yet applied the move, so look again at the position of the move.
		position = result.LeftAt
	}
}

// setStart sets the log position that q reads, and the hit after which q starts. Both come from the
// cursor if there is one. Otherwise q starts at the first hit, and reads a recent position.
func (n *Node) setStart(ctx context.Context, s *Search, q *shardRequest) (err error) {
	c := cursor{First: true}
	if s.Cursor != "" {
		c, err = n.readCursor(s)
	}
	switch {
	case err != nil:
	case c.First:
		q.At, err = n.choosePosition(ctx, s.MinPosition)
	case c.At < n.earliest.Load():
		err = ErrForgotten
	default:
		q.At, q.After = c.At, &c.After
		q.Scoring, q.reading = c.Scoring, c.Reading
		q.Q = cmp.Or(c.Q, s.Q)
		q.Repeats = c.Repeats
	}
	return err
}

// buildPage converts the results of the shards to a page.
func (n *Node) buildPage(s *Search, q *shardRequest, result *shardResult, coverage Coverage) SearchResult {
	found := SearchResult{
		Items:     []Item{},
		Total:     -1,
		Facets:    result.Facets,
		Coverage:  coverage,
		Corrected: q.reading.Corrected && len(result.Hits) > 0,
		Places:    q.reading.Places,
	}
	if s.Count {
		found.Total = result.Total
	}
	if len(result.Hits) > s.Limit || !coverage.Complete { // the shards that did not respond may have more
		next := cursor{First: true, Search: s.fingerprint()}
		result.Hits = result.Hits[:min(len(result.Hits), s.Limit)]
		// This key sorts before every hit. It is used if s.Limit is 0, which means that the matches
		// have filled the page and the next page starts with the first guess. See FillPage.
		after := segment.Key{Value: math.MinInt64}
		if len(result.Hits) > 0 {
			after = result.Hits[len(result.Hits)-1].Key
		}
		if len(result.Hits) > 0 || s.Limit == 0 {
			next = cursor{At: q.At, After: after, Scoring: q.Scoring, Repeats: q.Repeats,
				Search: next.Search, Reading: q.reading}
		}
		if q.Q != s.Q {
			next.Q = q.Q
		}
		found.Next = n.writeCursor(&next)
	}
	var scorer *rank.Scorer
	if s.Explain {
		scorer = rank.New(q.Scoring)
	}
	lacks := interpret.Query{Match: q.Match, Reading: q.reading}.CompileLacks()
	for _, h := range result.Hits {
		item := NewItem(h.Document, s, q.query)
		item.Lacks, item.MoreBySeller = lacks(&h.Document), result.GroupMatches[h.CollapseKey].Count
		item.Guess = q.reading.Guess
		if q.Sort == segment.Relevance {
			// The sort key is the negated score.
			item.Score = float64(-h.Value) / rank.Unit
		}
		if scorer != nil {
			d := &h.Document
			_, score, parts := scorer.Explain(q.query, rank.Document{
				Title:   d.Title,
				Body:    d.Body,
				Created: d.Created,
				Price:   d.Price,
			})
			item.Score, item.Explanation = float64(score)/rank.Unit, parts
		}
		found.Items = append(found.Items, item)
	}
	return found
}

const (
	maxFlatKm   = 300  // the largest radius for which the Earth is treated as flat
	boxSlack    = 1.01 // covers the error of that approximation
	kmPerDegree = 111  // a lower bound for one degree of latitude
)

// targetShards returns the shards that may have matches.
func (n *Node) targetShards(s *Search) ([]shardTarget, Coverage) {
	t, regions := n.activeTable(), s.Regions
	searchAll := regions == nil
	if searchAll && s.Near != nil && s.Near.Km <= maxFlatKm {
		// Search only the regions that may overlap the circle. If there are none, no shard is needed.
		searchAll = false
		n.log.Read(func() {
			for _, e := range n.state.Extents {
				if e.overlaps(s.Near) {
					regions = append(regions, e.Region)
				}
			}
		})
	}
	needed := make([]bool, len(t.Table.Shards))
	for _, r := range regions {
		needed[t.Table.Shard(r)] = true
	}
	var targets []shardTarget
	for i, key := range t.keys {
		if needed[i] || searchAll {
			targets = append(targets, shardTarget{key: key, nodes: t.Table.Shards[i].Nodes})
		}
	}
	return targets, Coverage{Regions: len(regions), ShardsTotal: len(targets), Table: t.Table.Version}
}

// overlaps reports whether the box and the circle may overlap.
func (e *extent) overlaps(p *segment.Near) bool {
	km := p.Km * boxSlack
	// A cheap test that excludes most boxes.
	if latDegrees := km / kmPerDegree; e.South > p.Lat+latDegrees || e.North < p.Lat-latDegrees {
		return false
	}
	nearestLon := min(max(p.Lon, e.West), e.East)
	nearestLat := min(max(p.Lat, e.South), e.North)
	return segment.Distance(p.Lon, p.Lat, nearestLon, nearestLat) <= km
}

// fillCoverage records in c how many shards and listings were searched.
func (n *Node) fillCoverage(c *Coverage, targets []shardTarget, missing []string, timedOut bool) {
	c.Answered = c.ShardsTotal - len(missing)
	c.Complete = len(missing) == 0
	if timedOut {
		c.TimedOut = len(missing)
	} else {
		c.Failed = len(missing)
	}
	c.DocShare = 1
	if !c.Complete {
		c.DocShare = n.words.searchedShare(keysOf(targets), missing)
	}
}

// cursor identifies the start of the next page.
type cursor struct {
	First   bool `json:",omitempty"` // no hits were returned yet, so the next page starts over
	At      uint64
	After   segment.Key
	Scoring rank.Scoring
	Q       string `json:",omitempty"` // set if the query was rewritten
	Repeats bool   `json:",omitempty"` // see shardRequest
	Search  digest // identifies the search parameters
	interpret.Reading
}

// fingerprint returns a digest of the parameters that determine the hits and their order.
func (s *Search) fingerprint() digest {
	c := *s
	c.Limit, c.Cursor, c.MinPosition = 0, "", ""
	c.Highlight, c.Explain, c.Count, c.RequireComplete = false, false, false, false
	c.Facets = nil
	data, _ := json.Marshal(&c) // fails only for NaN and infinity, which match nothing
	sum := sha256.Sum256(data)
	return digest(sum[:16])
}

// signatureBytes is the length of the signature at the start of a cursor.
const signatureBytes = 16

func (n *Node) signCursor(data []byte) []byte {
	mac := hmac.New(sha256.New, n.deriveKey("cursor"))
	mac.Write(data)
	return mac.Sum(nil)[:signatureBytes]
}

func (n *Node) writeCursor(c *cursor) string {
	data := mustMarshal(c)
	return base64.RawURLEncoding.EncodeToString(append(n.signCursor(data), data...))
}

func (n *Node) readCursor(s *Search) (c cursor, err error) {
	data, err := base64.RawURLEncoding.Strict().DecodeString(s.Cursor)
	if err != nil || len(data) < signatureBytes {
		return cursor{}, ErrCursor
	}
	signature, payload := data[:signatureBytes], data[signatureBytes:]
	authentic := hmac.Equal(signature, n.signCursor(payload))
	if !authentic || json.Unmarshal(payload, &c) != nil || c.Search != s.fingerprint() {
		return cursor{}, ErrCursor
	}
	return c, nil
}

// viewThrottle chooses the log positions that searches read. The first search at a new position
// makes the index build a small segment from the recent writes. To limit that work, the position
// advances at most 20 times per second, with a burst of 20.
type viewThrottle struct {
	mu      sync.Mutex
	current uint64
	budget  limit.Bucket
}

var viewRate = limit.Rate{Interval: time.Second / 20, Burst: 20}

// choosePosition returns the log position for a new search. The result is at least minPosition.
// That argument is either empty or a position that a write returned, in base 36.
func (n *Node) choosePosition(ctx context.Context, minPosition string) (uint64, error) {
	want := uint64(0)
	if minPosition != "" {
		var err error
		want, err = strconv.ParseUint(minPosition, 36, 64)
		// If the log is not shared, no write can be ahead of this node's position.
		if err != nil || !n.log.Shared() && want > n.position.Load() {
			return 0, fmt.Errorf("%w: %.20q", ErrPosition, minPosition)
		}
		if err := n.awaitPosition(ctx, want); err != nil {
			return 0, fmt.Errorf("%w: this node has not reached min_position yet", ErrIncomplete)
		}
	}
	v := &n.views
	v.mu.Lock()
	defer v.mu.Unlock()
	position := n.position.Load()
	if position == v.current {
		return position, nil
	}
	allowed := v.budget.Take(viewRate, n.config.Now())
	if allowed || v.current < want {
		v.current = position
	}
	return v.current, nil
}

// Shards returns the shard tables and the state of each shard.
func (n *Node) Shards(context.Context) (Shards, error) {
	var t *table
	var states []TableState
	n.log.Read(func() {
		t = n.state.active()
		for _, liveTable := range n.state.Tables {
			states = append(states, TableState{
				Version: liveTable.Table.Version,
				State:   liveTable.State,
				Shards:  len(liveTable.keys),
				Ready:   append([]string{}, liveTable.Ready...),
			})
		}
	})
	s := Shards{Table: t.Table, Shards: make([]Shard, len(t.keys)), Tables: states}
	totalDocuments := n.words.documents()
	for i, key := range t.keys {
		status := &s.Shards[i]
		status.State, status.Documents = "elsewhere", n.words.documentsOf(key)
		if totalDocuments > 0 {
			status.Load = float64(status.Documents) * float64(len(t.keys)) / float64(totalDocuments)
		}
		if local := n.acquireShard(key); local != nil {
			status.State = "live"
			status.Bytes = local.index.Stats().DiskBytes
			status.Searches = local.searches.Load()
			local.indexMu.RUnlock()
		} else if slices.Contains(t.Table.Shards[i].Nodes, n.config.Name) {
			status.State = "building"
		}
	}
	return s, nil
}
