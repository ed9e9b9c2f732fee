package node

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"dongne/full/internal/text"
	"dongne/full/internal/wait"
	"dongne/full/search/interpret"
	"dongne/full/search/query"
	"dongne/full/search/rank"
	"dongne/full/search/segment"
)

// A shardRequest is a search of specific shards. Nodes send it to each other as JSON.
type shardRequest struct {
	Q       string // the rewritten query
	Match   text.Mode
	Filter  string // has absolute times, because nodes may be in different time zones
	Regions []string
	Near    *segment.Near
	Sort    segment.Sort
	Scoring rank.Scoring
	Limit   int
	After   *segment.Key
	Count   bool
	Facets  []string
	At      uint64
	// Repeats turns off collapsing, so that all of a seller's listings with the same title are
	// returned.
	Repeats    bool                    `json:",omitempty"`
	SkipGroups []uint64                `json:"Except,omitempty"` // see segment.Request
	Groups     []segment.CollapseGroup `json:"Others,omitempty"`
	ID         string                  // if set, the current version of this listing is looked up
	Shards     []string                // the keys of the shards to search

	query   *query.Query
	filter  query.Filter
	reading interpret.Reading
}

// parse parses the query and the filter. It returns the errors of package query.
func (q *shardRequest) parse() (err error) {
	if q.query, err = query.ParseReworded(q.Q, q.Match); err != nil {
		return err
	}
	q.filter, err = query.ParseFilter(q.Filter, time.UTC)
	return err
}

func (q *shardRequest) segmentRequest() *segment.Request {
	isRankedText := q.Scoring.Now != 0 // Node.Search sets Now only for ranked text searches
	return &segment.Request{
		Query: q.query, Filter: q.filter, Regions: q.Regions, Near: q.Near,
		Sort: q.Sort, Scoring: q.Scoring, Limit: q.Limit, After: q.After,
		Count: q.Count, Facets: q.Facets, At: q.At,
		Collapse: isRankedText && !q.Repeats, SkipGroups: q.SkipGroups, Groups: q.Groups,
	}
}

// A shardResult has the combined results of one or more shards.
type shardResult struct {
	Hits         []segment.Hit
	Total        int64
	Facets       map[string][]segment.Facet
	GroupMatches map[uint64]segment.GroupMatches `json:"Others,omitempty"`
	// LeftAt is set by a lookup by ID. It is the last position at which the listing was deleted
	// from one of the shards, or moved out of it.
	LeftAt  uint64   `json:"Left,omitempty"`
	Missing []string // the keys of the shards that did not respond
	Busy    bool     // a shard is missing because its node had too many searches
}

// merge adds the results of other shards.
func (r *shardResult) merge(q *shardRequest, other *shardResult) {
	r.Hits = append(r.Hits, other.Hits...)
	slices.SortFunc(r.Hits, func(a, b segment.Hit) int { return a.Compare(b.Key) })
	r.Hits = collapseHits(r.Hits)
	r.Hits = r.Hits[:min(len(r.Hits), q.Limit)]
	for key, more := range other.GroupMatches {
		if r.GroupMatches == nil {
			r.GroupMatches = map[uint64]segment.GroupMatches{}
		}
		r.GroupMatches[key] = r.GroupMatches[key].Merge(more)
	}
	r.Total += other.Total
	r.LeftAt = max(r.LeftAt, other.LeftAt)
	r.Missing = append(r.Missing, other.Missing...)
	r.Busy = r.Busy || other.Busy
	for _, field := range q.Facets {
		counts := map[string]int64{}
		for _, v := range slices.Concat(r.Facets[field], other.Facets[field]) {
			counts[v.Value] += v.Count
		}
		if r.Facets == nil {
			r.Facets = map[string][]segment.Facet{}
		}
		r.Facets[field] = segment.SortedFacets(counts)
	}
}

// searchLocal runs a request on this node's shards. It reports a shard as missing if the shard is
// on another node, is not ready or is damaged. It fails only if the request is at fault.
func (n *Node) searchLocal(ctx context.Context, q *shardRequest) (*shardResult, error) {
	if n.awaitPosition(ctx, q.At) != nil {
		return &shardResult{Missing: q.Shards}, nil
	}
	result, shards := &shardResult{}, []*localShard{}
	for _, key := range q.Shards {
		if local := n.acquireShard(key); local != nil {
			local.searches.Add(1)
			defer local.indexMu.RUnlock()
			shards = append(shards, local)
		}
	}
	err := n.limiter.run(ctx, func(ctx context.Context) error {
		// Retry without the damaged shards until the search succeeds.
		for {
			err := result.collect(ctx, q, shards)
			if !errors.Is(err, segment.ErrDamaged) {
				return err
			}
			intact := slices.DeleteFunc(slices.Clone(shards), func(local *localShard) bool {
				return local.checkDamaged(ctx)
			})
			if len(intact) == len(shards) {
				return err
			}
			wait.Wake(n.maintenanceDue)
			shards = intact
		}
	})
	if ctx.Err() != nil || errors.Is(err, ErrBusy) {
		return &shardResult{Missing: q.Shards, Busy: ctx.Err() == nil}, nil
	}
	result.Missing = slices.DeleteFunc(slices.Clone(q.Shards), func(key string) bool {
		return slices.ContainsFunc(shards, func(local *localShard) bool { return local.key == key })
	})
	return result, err
}

func (r *shardResult) collect(ctx context.Context, q *shardRequest, shards []*localShard) error {
	if q.ID != "" {
		return r.lookUp(q.ID, shards)
	}
	collector, err := segment.NewCollector(q.segmentRequest())
	if err != nil {
		return err
	}
	start := time.Now()
	for _, local := range shards {
		if err := local.index.Search(ctx, collector); err != nil {
			return err
		}
		// Pause during a long search. The Go runtime polls the network promptly only when a
		// processor is idle, so new requests would otherwise have to wait.
		if time.Since(start) > searchTimeSlice {
			time.Sleep(searchPause)
			start = time.Now()
		}
	}
	r.Hits, err = collector.Hits()
	r.Total, r.Facets, r.GroupMatches = collector.Total(), collector.Facets(), collector.GroupMatches()
	return err
}

func (r *shardResult) lookUp(id string, shards []*localShard) error {
	for _, local := range shards {
		v, leftAt, err := local.index.Document(id)
		if err != nil {
			return err
		}
		r.LeftAt = max(r.LeftAt, leftAt)
		if v != nil {
			r.Hits = []segment.Hit{{Key: segment.Key{Seq: v.Seq}, Document: v.Document}}
		}
	}
	return nil
}

// acquireShard returns the local shard with the given key, or nil if that shard is absent or not up
// to date. It read-locks the shard, so the caller must call indexMu.RUnlock.
func (n *Node) acquireShard(key string) *localShard {
	for _, local := range n.shards() {
		if local.key != key || !local.live.Load() || local.damaged.Load() || !local.indexMu.TryRLock() {
			continue
		}
		if local.index != nil {
			return local
		}
		local.indexMu.RUnlock()
	}
	return nil
}

// checkDamaged reports whether the shard is damaged. If so, it marks the shard to be rebuilt.
func (s *localShard) checkDamaged(ctx context.Context) bool {
	if len(s.index.Damaged()) > 0 || len(s.index.Verify(ctx)) > 0 {
		s.damaged.Store(true)
	}
	return s.damaged.Load()
}

// awaitPosition waits until the local shards have applied the log up to a position.
func (n *Node) awaitPosition(ctx context.Context, position uint64) error {
	if n.position.Load() >= position {
		return nil
	}
	if n.log.Shared() {
		n.log.Poll()
	}
	return n.await(ctx, func() bool { return n.position.Load() >= position })
}

const (
	searchTimeSlice   = 500 * time.Microsecond // a search pauses after running this long
	searchPause       = 100 * time.Microsecond
	maxQueuedSearches = 256 // the number of searches that may wait for their turn
	maxQueueWait      = 500 * time.Millisecond
	// A search that runs longer than this is restarted in the heavy pool.
	maxLightDuration   = 50 * time.Millisecond
	recentSearchWindow = time.Second
)

// searchLimiter limits the number of concurrent searches, because too many would only slow each
// other down. A search starts in the light pool. If it is slow, it restarts in the smaller heavy
// pool, so that it does not block fast searches.
type searchLimiter struct {
	light, heavy chan struct{}
	waiting      atomic.Int64
	lastStart    atomic.Int64 // when the last search started, in Unix ns
	maxWait      time.Duration
}

func newSearchLimiter(patience int) *searchLimiter {
	processors := runtime.GOMAXPROCS(0)
	return &searchLimiter{
		light:   make(chan struct{}, 2*processors),
		heavy:   make(chan struct{}, (processors+1)/2),
		maxWait: maxQueueWait * time.Duration(patience),
	}
}

// run waits for room in the light pool and calls search. If that call is too slow, run cancels it
// and calls search again in the heavy pool.
func (l *searchLimiter) run(ctx context.Context, search func(context.Context) error) error {
	l.lastStart.Store(time.Now().UnixNano())
	lightCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	// Run the search in the light pool, and cancel it if it takes too long there.
	err := l.runInPool(lightCtx, l.light, func(ctx context.Context) error {
		timer := time.AfterFunc(maxLightDuration, cancel)
		defer timer.Stop()
		return search(ctx)
	})
	if err == nil || lightCtx.Err() == nil || ctx.Err() != nil {
		return err
	}
	return l.runInPool(ctx, l.heavy, search)
}

func (l *searchLimiter) runInPool(
	ctx context.Context, pool chan struct{}, search func(context.Context) error,
) error {
	if err := l.acquire(ctx, pool); err != nil {
		return err
	}
	defer func() { <-pool }()
	return search(ctx)
}

// acquire takes a place in the pool. It returns ErrBusy if the queue is full or the wait is too
// long.
func (l *searchLimiter) acquire(ctx context.Context, pool chan struct{}) error {
	select {
	case pool <- struct{}{}:
		return nil
	default:
	}
	defer l.waiting.Add(-1)
	queued := l.waiting.Add(1)
	if queued > maxQueuedSearches {
		return ErrBusy
	}
	select {
	case pool <- struct{}{}:
		return nil
	case <-time.After(l.maxWait):
	case <-ctx.Done():
	}
	return ErrBusy
}

// yieldToSearches sleeps for d if a search has started recently. Background tasks call it to leave
// the CPU to searches.
func (n *Node) yieldToSearches(ctx context.Context, d time.Duration) {
	if d > 0 && time.Now().UnixNano()-n.limiter.lastStart.Load() <= int64(recentSearchWindow) {
		wait.Sleep(ctx, d)
	}
}
