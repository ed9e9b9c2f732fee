package node

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"dongne/internal/text"
	"dongne/internal/wait"
	"dongne/search/interpret"
	"dongne/search/query"
	"dongne/search/rank"
	"dongne/search/segment"
)

// question is a search request that nodes send to each other.
type question struct {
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
	Repeats bool                    `json:",omitempty"` // a seller's listings with the same title are all returned
	Except  []uint64                `json:",omitempty"` // see segment.Request
	Others  []segment.CollapseGroup `json:",omitempty"`
	ID      string                  // if set, the current version of this listing is looked up
	Shards  []string                // the keys of the shards to search

	query   *query.Query
	filter  query.Filter
	reading interpret.Reading
}

// parse parses the query and the filter. It returns the errors of package query.
func (q *question) parse() (err error) {
	if q.query, err = query.ParseReworded(q.Q, q.Match); err != nil {
		return err
	}
	q.filter, err = query.ParseFilter(q.Filter, time.UTC)
	return err
}

func (q *question) request() *segment.Request {
	return &segment.Request{Query: q.query, Filter: q.filter, Regions: q.Regions, Near: q.Near, Sort: q.Sort, Scoring: q.Scoring, Limit: q.Limit,
		After: q.After, Count: q.Count, Facets: q.Facets, At: q.At, Collapse: q.Scoring.Now != 0 && !q.Repeats, SkipGroups: q.Except, Groups: q.Others}
}

// findings are the combined results of some shards.
type findings struct {
	Hits    []segment.Hit
	Total   int64
	Facets  map[string][]segment.Facet
	Others  map[uint64]segment.GroupMatches `json:",omitempty"`
	Left    uint64                          `json:",omitempty"` // the last position at which the requested listing left one of the shards
	Missing []string                        // the keys of the shards that did not respond
	Busy    bool                            // some of them were running too many searches
}

// join adds the results of other shards.
func (f *findings) join(q *question, o *findings) {
	f.Hits = append(f.Hits, o.Hits...)
	slices.SortFunc(f.Hits, func(a, b segment.Hit) int { return a.Compare(b.Key) })
	f.Hits = once(f.Hits)
	f.Hits = f.Hits[:min(len(f.Hits), q.Limit)]
	for offer, more := range o.Others {
		if f.Others == nil {
			f.Others = map[uint64]segment.GroupMatches{}
		}
		f.Others[offer] = f.Others[offer].Merge(more)
	}
	f.Total, f.Left = f.Total+o.Total, max(f.Left, o.Left)
	f.Missing, f.Busy = append(f.Missing, o.Missing...), f.Busy || o.Busy
	for _, field := range q.Facets {
		counts := map[string]int64{}
		for _, v := range slices.Concat(f.Facets[field], o.Facets[field]) {
			counts[v.Value] += v.Count
		}
		if f.Facets == nil {
			f.Facets = map[string][]segment.Facet{}
		}
		f.Facets[field] = segment.SortedFacets(counts)
	}
}

// look runs a request on this node's shards. It reports a shard as missing if it is not here, is
// not ready or is damaged. It fails only if the request is at fault.
func (n *Node) look(ctx context.Context, q *question) (*findings, error) {
	if n.reach(ctx, q.At) != nil {
		return &findings{Missing: q.Shards}, nil
	}
	f, using := &findings{}, []*held{}
	for _, key := range q.Shards {
		if h := n.use(key); h != nil {
			h.searches.Add(1)
			defer h.using.RUnlock()
			using = append(using, h)
		}
	}
	err := n.asking.run(ctx, func(ctx context.Context) error {
		for {
			err := f.gather(ctx, q, using)
			if !errors.Is(err, segment.ErrDamaged) {
				return err
			}
			whole := slices.DeleteFunc(slices.Clone(using), func(h *held) bool { return h.spoiled(ctx) })
			if len(whole) == len(using) {
				return err
			}
			wait.Wake(n.maintenanceDue)
			using = whole
		}
	})
	if ctx.Err() != nil || errors.Is(err, ErrBusy) {
		return &findings{Missing: q.Shards, Busy: ctx.Err() == nil}, nil
	}
	f.Missing = slices.DeleteFunc(slices.Clone(q.Shards), func(key string) bool {
		return slices.ContainsFunc(using, func(h *held) bool { return h.key == key })
	})
	return f, err
}

func (f *findings) gather(ctx context.Context, q *question, shards []*held) error {
	if q.ID != "" {
		return f.lookUp(q.ID, shards)
	}
	found, err := segment.NewCollector(q.request())
	if err != nil {
		return err
	}
	began := time.Now()
	for _, h := range shards {
		if err := h.index.Search(ctx, found); err != nil {
			return err
		}
		if time.Since(began) > turnUsual { // sleep, because only an idle processor polls for new requests
			time.Sleep(turnRest)
			began = time.Now()
		}
	}
	f.Hits, err = found.Hits()
	f.Total, f.Facets, f.Others = found.Total(), found.Facets(), found.GroupMatches()
	return err
}

func (f *findings) lookUp(id string, shards []*held) error {
	for _, h := range shards {
		v, left, err := h.index.Document(id)
		if err != nil {
			return err
		}
		f.Left = max(f.Left, left)
		if v != nil {
			f.Hits = []segment.Hit{{Key: segment.Key{Seq: v.Seq}, Document: v.Document}}
		}
	}
	return nil
}

// use returns a local shard that is up to date, or nil. The caller must call using.RUnlock on it.
func (n *Node) use(key string) *held {
	for _, h := range n.shards() {
		if h.key != key || !h.live.Load() || h.damaged.Load() || !h.using.TryRLock() {
			continue
		}
		if h.index != nil {
			return h
		}
		h.using.RUnlock()
	}
	return nil
}

// spoiled reports whether the shard is damaged. If so, it marks the shard to be rebuilt.
func (h *held) spoiled(ctx context.Context) bool {
	if len(h.index.Damaged()) > 0 || len(h.index.Verify(ctx)) > 0 {
		h.damaged.Store(true)
	}
	return h.damaged.Load()
}

// reach waits until the local shards have applied the log up to a position.
func (n *Node) reach(ctx context.Context, position uint64) error {
	if n.position.Load() >= position {
		return nil
	}
	if n.log.Shared() {
		n.log.Poll()
	}
	return n.await(ctx, func() bool { return n.position.Load() >= position })
}

const (
	turnUsual  = 500 * time.Microsecond // a search pauses after running this long
	turnRest   = 100 * time.Microsecond
	waitingMax = 256 // the number of searches that may wait for their turn
	turnMax    = 500 * time.Millisecond
	lightMax   = 50 * time.Millisecond
	lately     = time.Second
)

// asking limits the number of concurrent searches, because more would only slow each other down. A
// slow search restarts in a smaller pool, so that it does not block fast searches.
type asking struct {
	light, heavy chan struct{}
	waiting      atomic.Int64
	last         atomic.Int64 // when the last search started, in Unix ns
	turnMax      time.Duration
}

func newAsking(patience int) *asking {
	processors := runtime.GOMAXPROCS(0)
	return &asking{light: make(chan struct{}, 2*processors), heavy: make(chan struct{}, (processors+1)/2), turnMax: turnMax * time.Duration(patience)}
}

// run waits for a free slot and runs a search. It runs a slow search a second time.
func (a *asking) run(ctx context.Context, search func(context.Context) error) error {
	a.last.Store(time.Now().UnixNano())
	short, cancel := context.WithCancel(ctx)
	defer cancel()
	err := a.in(short, a.light, func(short context.Context) error {
		timer := time.AfterFunc(lightMax, cancel)
		defer timer.Stop()
		return search(short)
	})
	if err == nil || short.Err() == nil || ctx.Err() != nil {
		return err
	}
	return a.in(ctx, a.heavy, search)
}

func (a *asking) in(ctx context.Context, lane chan struct{}, search func(context.Context) error) error {
	if err := a.enter(ctx, lane); err != nil {
		return err
	}
	defer func() { <-lane }()
	return search(ctx)
}

func (a *asking) enter(ctx context.Context, lane chan struct{}) error {
	select {
	case lane <- struct{}{}:
		return nil
	default:
	}
	defer a.waiting.Add(-1)
	if a.waiting.Add(1) > waitingMax {
		return ErrBusy
	}
	select {
	case lane <- struct{}{}:
		return nil
	case <-time.After(a.turnMax):
	case <-ctx.Done():
	}
	return ErrBusy
}

// rest pauses background work if there was a recent search.
func (n *Node) rest(ctx context.Context, d time.Duration) {
	if d > 0 && time.Now().UnixNano()-n.asking.last.Load() <= int64(lately) {
		wait.Sleep(ctx, d)
	}
}
