package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dongne/internal/text"
	"dongne/internal/wait"
	"dongne/search/query"
	"dongne/search/segment"
)

const (
	countQuick = 5 * time.Millisecond // a search recounts the words if that is this fast, or if there are few listings
	countFew   = 10_000
	countShare = 20 // counting uses at most 1/countShare of the time
	fetchMax   = time.Second
)

// part has the word counts of one shard. Its version changes when they do.
type part struct {
	lexicon *segment.Lexicon
	version int64
}

// words has the word counts of the entire collection, which scores depend on. The counts of remote
// shards are the ones that their nodes last reported.
type words struct {
	whole    atomic.Pointer[segment.Lexicon]
	position atomic.Uint64 // the position up to which whole includes the local shards
	next     atomic.Int64  // the earliest time of the next count, in ns since the start, because the clock may be set back
	quick    atomic.Bool   // counting is fast enough to do during a search

	placeholderSeller atomic.Bool // see hasPlaceholderSeller

	mu     sync.Mutex
	parts  map[string]*part // by shard key; guarded by mu
	united []*part          // the parts that whole was built from; guarded by mu
	known  float64          // their share of all shards; guarded by mu
}

// lexicon returns the words of the collection.
func (n *Node) lexicon(ctx context.Context) *segment.Lexicon {
	if n.words.quick.Load() {
		n.attempt(ctx, "cannot count words", n.count)
	}
	return n.words.whole.Load()
}

// count recounts the words if something has changed and enough time has passed.
func (n *Node) count(context.Context) error {
	now, next := int64(n.config.Now().Sub(n.began)), n.words.next.Load()
	if n.words.position.Load() == n.position.Load() || now < next || !n.words.next.CompareAndSwap(next, math.MaxInt64) {
		return nil
	}
	return n.unite()
}

// Count recounts the words of all listings, so that scores reflect all earlier writes.
func (n *Node) Count(ctx context.Context) error { return errors.Join(n.fetch(ctx), n.unite()) }

// unite counts the words of the local shards, and adds the counts that other nodes reported.
func (n *Node) unite() error {
	w := &n.words
	w.mu.Lock()
	defer w.mu.Unlock()
	began, position := n.config.Now(), n.position.Load()
	spots, _ := n.where(&Search{})
	var errs []error
	parts, all := map[string]*part{}, make([]*part, 0, len(spots))
	for _, s := range spots {
		p := w.parts[s.key]
		if h := n.use(s.key); h != nil {
			now, err := n.wordsOf(h)
			h.using.RUnlock()
			errs = append(errs, err)
			p = cmp.Or(now, p)
		}
		if p != nil {
			parts[s.key], all = p, append(all, p)
		}
	}
	w.parts = parts
	w.placeholderSeller.Store(n.hasPlaceholderSeller(spots))
	// If fewer shards are known than before, the previous counts are more accurate.
	if known := float64(len(all)) / float64(len(spots)); w.whole.Load() == nil || known >= w.known && !slices.Equal(all, w.united) {
		lexicons := make([]*segment.Lexicon, len(all))
		for i, p := range all {
			lexicons[i] = p.lexicon
		}
		whole := segment.MergeLexicons(lexicons)
		whole.Prepare()
		w.whole.Store(whole)
		w.united, w.known = all, known
	}
	took := n.config.Now().Sub(began)
	w.position.Store(position)
	w.quick.Store(took <= countQuick || w.whole.Load().Documents() <= countFew)
	w.next.Store(int64(n.config.Now().Sub(n.began) + took*countShare))
	return errors.Join(errs...)
}

// wordsOf returns the word counts of a local shard.
func (n *Node) wordsOf(h *held) (*part, error) {
	l, err := h.index.Lexicon()
	if err != nil {
		if errors.Is(err, segment.ErrDamaged) {
			h.damaged.Store(true)
			wait.Wake(n.maintenanceDue)
		}
		return nil, fmt.Errorf("search: count the words of shard %s: %w", h.key, err)
	}
	if p := h.lexicon.Load(); p != nil && p.lexicon == l {
		return p, nil
	}
	p := &part{l, n.config.Now().UnixNano()}
	h.lexicon.Store(p)
	return p, nil
}

// wordsAnswer has the encoded word counts of a shard.
type wordsAnswer struct {
	Version int64
	Data    []byte
}

// fetch requests the word counts of remote shards, if they have changed.
func (n *Node) fetch(ctx context.Context) error {
	ctx, cancel := n.within(ctx, fetchMax)
	defer cancel()
	questions := map[string]map[string]int64{} // the known version of each shard, by node
	spots, _ := n.where(&Search{})
	n.words.mu.Lock()
	for _, s := range spots {
		node := n.best(s.nodes, nil)
		if node == n.config.Name {
			continue
		}
		if questions[node] == nil {
			questions[node] = map[string]int64{}
		}
		questions[node][s.key] = 0
		if p := n.words.parts[s.key]; p != nil {
			questions[node][s.key] = p.version
		}
	}
	n.words.mu.Unlock()
	errs := make(chan error, len(questions))
	for node, versions := range questions {
		go func() { errs <- n.learn(ctx, node, versions) }()
	}
	var all []error
	for range questions {
		all = append(all, <-errs)
	}
	return errors.Join(all...)
}

// learn requests the word counts of some shards from one node, and stores them.
func (n *Node) learn(ctx context.Context, node string, versions map[string]int64) error {
	var answer map[string]wordsAnswer
	if err := n.question(ctx, node, whatWords, versions, &answer); err != nil {
		return fmt.Errorf("search: fetch word counts from node %s: %w", node, err)
	}
	for key, a := range answer {
		l, err := segment.DecodeLexicon(a.Data)
		if err != nil {
			return fmt.Errorf("search: fetch word counts from node %s: %w", node, err)
		}
		n.words.mu.Lock()
		n.words.parts[key] = &part{l, a.Version}
		n.words.mu.Unlock()
		n.invalidateCounts()
	}
	return nil
}

func (n *Node) answerWords(body []byte) (any, error) {
	var versions map[string]int64
	if err := json.Unmarshal(body, &versions); err != nil {
		return nil, err
	}
	answer := map[string]wordsAnswer{}
	for key, version := range versions {
		h := n.use(key)
		if h == nil {
			continue
		}
		p, err := n.wordsOf(h)
		h.using.RUnlock()
		if err == nil && p.version != version {
			answer[key] = wordsAnswer{p.version, p.lexicon.Encode()}
		}
	}
	return answer, nil
}

func (w *words) documents() int64 {
	return w.whole.Load().Documents()
}

func (w *words) documentsOf(key string) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p := w.parts[key]; p != nil {
		return p.lexicon.Documents()
	}
	return 0
}

// share returns the fraction of the listings in some shards that are not in the missing shards. It
// assumes that a shard of unknown size has the average size.
func (w *words) share(keys, missing []string) float64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	sum, known := 0.0, 0.0
	for _, key := range keys {
		if p := w.parts[key]; p != nil {
			sum, known = sum+float64(p.lexicon.Documents()), known+1
		}
	}
	all, gone := 0.0, 0.0
	for _, key := range keys {
		documents := max(sum, 1) / max(known, 1)
		if p := w.parts[key]; p != nil {
			documents = float64(p.lexicon.Documents())
		}
		if all += documents; slices.Contains(missing, key) {
			gone += documents
		}
	}
	return 1 - gone/max(all, 1)
}

// Suggest returns the words that start with the last word of q, and the number of listings for
// each.
func (n *Node) Suggest(ctx context.Context, q string, limit int) ([]segment.Facet, error) {
	parsed, err := query.Parse(q, text.Prefix)
	if err != nil || len(parsed.Patterns) == 0 {
		return nil, err
	}
	return n.lexicon(ctx).Suggest(parsed.Patterns[len(parsed.Patterns)-1], limit), nil
}
