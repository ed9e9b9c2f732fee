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

// question is a search as nodes ask each other.
type question struct {
	Q       string // as it is read
	Match   text.Mode
	Filter  string // without days: nodes may be in different time zones
	Regions []string
	Near    *segment.Near
	Sort    segment.Sort
	Scoring rank.Scoring
	Limit   int
	After   *segment.Key
	Count   bool
	Facets  []string
	At      uint64
	Repeats bool            `json:",omitempty"` // a seller's listings with the same title are all returned
	Except  []uint64        `json:",omitempty"` // see segment.Request
	Others  []segment.Offer `json:",omitempty"`
	ID      string          // not empty: only the document of this name is wanted, as it is now
	Shards  []string        // keys

	query   *query.Query
	filter  query.Filter
	reading interpret.Reading
}

// parse reads the texts. Errors are those of package query.
func (q *question) parse() (err error) {
	if q.query, err = query.ParseReworded(q.Q, q.Match); err != nil {
		return err
	}
	q.filter, err = query.ParseFilter(q.Filter, time.UTC)
	return err
}

func (q *question) request() *segment.Request {
	return &segment.Request{Query: q.query, Filter: q.filter, Regions: q.Regions, Near: q.Near, Sort: q.Sort, Scoring: q.Scoring, Limit: q.Limit,
		After: q.After, Count: q.Count, Facets: q.Facets, At: q.At, Once: q.Scoring.Now != 0 && !q.Repeats, Except: q.Except, Others: q.Others}
}

// findings are what some shards answered together.
type findings struct {
	Hits    []segment.Hit
	Total   int64
	Facets  map[string][]segment.Facet
	Others  map[uint64]segment.Others `json:",omitempty"`
	Left    uint64                    `json:",omitempty"` // the last position at which a document that was looked up left one of them
	Missing []string                  // keys of shards that did not answer
	Busy    bool                      // of these some because there were too many searches
}

// join adds what other shards answered.
func (f *findings) join(q *question, o *findings) {
	f.Hits = append(f.Hits, o.Hits...)
	slices.SortFunc(f.Hits, func(a, b segment.Hit) int { return a.Compare(b.Key) })
	f.Hits = once(f.Hits)
	f.Hits = f.Hits[:min(len(f.Hits), q.Limit)]
	for offer, more := range o.Others {
		if f.Others == nil {
			f.Others = map[uint64]segment.Others{}
		}
		f.Others[offer] = f.Others[offer].Join(more)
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

// look answers a question from shards that this node holds. One that it has not, or not yet, or that is damaged, is missing. The
// error is about the question.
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
	found, err := segment.NewFound(q.request())
	if err != nil {
		return err
	}
	began := time.Now()
	for _, h := range shards {
		if err := h.index.Search(ctx, found); err != nil {
			return err
		}
		if time.Since(began) > turnUsual { // only a processor with nothing to do looks whether somebody else has asked
			time.Sleep(turnRest)
			began = time.Now()
		}
	}
	f.Hits, err = found.Hits()
	f.Total, f.Facets, f.Others = found.Total(), found.Facets(), found.Others()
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

// use returns a shard that this node holds, if it has all that was written; whoever gets it unlocks using.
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

// spoiled looks whether the shard is damaged; then the upkeep makes it anew.
func (h *held) spoiled(ctx context.Context) bool {
	if len(h.index.Damaged()) > 0 || len(h.index.Verify(ctx)) > 0 {
		h.damaged.Store(true)
	}
	return h.damaged.Load()
}

// reach returns once everything up to a position is in the shards here.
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
	turnUsual  = 500 * time.Microsecond // of the processor; after that a search rests
	turnRest   = 100 * time.Microsecond
	waitingMax = 256 // searches, for their turn
	turnMax    = 500 * time.Millisecond
	lightMax   = 50 * time.Millisecond
	lately     = time.Second
)

// asking bounds the searches that run at once: more would only make each other slower. Those that take long begin anew where few
// others are let in, so that they leave room for the rest.
type asking struct {
	light, heavy chan struct{}
	waiting      atomic.Int64
	last         atomic.Int64 // when one began, Unix ns
	turnMax      time.Duration
}

func newAsking(patience int) *asking {
	processors := runtime.GOMAXPROCS(0)
	return &asking{light: make(chan struct{}, 2*processors), heavy: make(chan struct{}, (processors+1)/2), turnMax: turnMax * time.Duration(patience)}
}

// run runs a search when it is its turn, perhaps twice.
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

// rest leaves the processor to searches, if there are any.
func (n *Node) rest(ctx context.Context, d time.Duration) {
	if d > 0 && time.Now().UnixNano()-n.asking.last.Load() <= int64(lately) {
		wait.Sleep(ctx, d)
	}
}
