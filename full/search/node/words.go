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

	"dongne/full/internal/text"
	"dongne/full/internal/wait"
	"dongne/full/search/query"
	"dongne/full/search/segment"
)

const (
	// The words are recounted during a search, rather than only in the background, if the last
	// count took at most maxInlineCountTime, or if there are at most maxInlineCountListings
	// listings.
	maxInlineCountTime     = 5 * time.Millisecond
	maxInlineCountListings = 10_000
	countShare             = 20 // counting uses at most 1/countShare of the time
	fetchWordsTimeout      = time.Second
)

// shardLexicon has the word counts of one shard. Its version changes whenever the counts change.
type shardLexicon struct {
	lexicon *segment.Lexicon
	version int64
}

// wordCounts has the word counts of the entire collection, which scores depend on. The counts of remote
// shards are the ones that their nodes last reported.
type wordCounts struct {
	merged   atomic.Pointer[segment.Lexicon]
	position atomic.Uint64 // the position up to which merged includes the local shards
	// nextCount is the earliest time of the next count. It is in nanoseconds since the node's
	// start, and not a wall-clock time, because the wall clock may be set back.
	nextCount   atomic.Int64
	countInline atomic.Bool // counting is fast enough to do during a search

	placeholderSeller atomic.Bool // see hasPlaceholderSeller

	mu          sync.Mutex
	parts       map[string]*shardLexicon // by shard key; guarded by mu
	mergedParts []*shardLexicon          // the parts that merged was built from; guarded by mu
	knownShare  float64                  // the fraction of all shards that is in mergedParts; guarded by mu
}

// lexicon returns the words of the collection.
func (n *Node) lexicon(ctx context.Context) *segment.Lexicon {
	if n.words.countInline.Load() {
		n.attempt(ctx, "cannot count words", n.recountIfDue)
	}
	return n.words.merged.Load()
}

// recountIfDue recounts the words if something has changed and enough time has passed.
func (n *Node) recountIfDue(context.Context) error {
	now, next := int64(n.config.Now().Sub(n.start)), n.words.nextCount.Load()
	if n.words.position.Load() == n.position.Load() || now < next {
		return nil
	}
	if !n.words.nextCount.CompareAndSwap(next, math.MaxInt64) { // another goroutine is counting
		return nil
	}
	return n.mergeWordCounts()
}

// Count recounts the words of all listings, so that scores reflect all earlier writes.
func (n *Node) Count(ctx context.Context) error {
	return errors.Join(n.fetchRemoteWords(ctx), n.mergeWordCounts())
}

// mergeWordCounts counts the words of the local shards, and adds the counts that other nodes reported.
func (n *Node) mergeWordCounts() error {
	w := &n.words
	w.mu.Lock()
	defer w.mu.Unlock()
	start, position := n.config.Now(), n.position.Load()
	targets, _ := n.targetShards(&Search{})
	var errs []error
	parts, all := map[string]*shardLexicon{}, make([]*shardLexicon, 0, len(targets))
	for _, target := range targets {
		p := w.parts[target.key]
		if local := n.acquireShard(target.key); local != nil {
			current, err := n.countShardWords(local)
			local.indexMu.RUnlock()
			errs = append(errs, err)
			p = cmp.Or(current, p)
		}
		if p != nil {
			parts[target.key] = p
			all = append(all, p)
		}
	}
	w.parts = parts
	w.placeholderSeller.Store(n.hasPlaceholderSeller(targets))
	// Replace the merged counts only if they cover at least as many shards as before. Otherwise the
	// previous counts are more accurate.
	knownShare := float64(len(all)) / float64(len(targets))
	if w.merged.Load() == nil || knownShare >= w.knownShare && !slices.Equal(all, w.mergedParts) {
		lexicons := make([]*segment.Lexicon, len(all))
		for i, p := range all {
			lexicons[i] = p.lexicon
		}
		merged := segment.MergeLexicons(lexicons)
		merged.Prepare()
		w.merged.Store(merged)
		w.mergedParts, w.knownShare = all, knownShare
	}
	elapsed := n.config.Now().Sub(start)
	w.position.Store(position)
	w.countInline.Store(elapsed <= maxInlineCountTime ||
		w.merged.Load().Documents() <= maxInlineCountListings)
	w.nextCount.Store(int64(n.config.Now().Sub(n.start) + elapsed*countShare))
	return errors.Join(errs...)
}

// countShardWords returns the word counts of a local shard.
func (n *Node) countShardWords(local *localShard) (*shardLexicon, error) {
	l, err := local.index.Lexicon()
	if err != nil {
		if errors.Is(err, segment.ErrDamaged) {
			local.damaged.Store(true)
			wait.Wake(n.maintenanceDue)
		}
		return nil, fmt.Errorf("search: count the words of shard %s: %w", local.key, err)
	}
	if p := local.lexicon.Load(); p != nil && p.lexicon == l {
		return p, nil
	}
	p := &shardLexicon{l, n.config.Now().UnixNano()}
	local.lexicon.Store(p)
	return p, nil
}

// wordsResponse has the encoded word counts of a shard.
type wordsResponse struct {
	Version int64
	Data    []byte
}

// fetchRemoteWords fetches the word counts of those remote shards whose counts have changed.
func (n *Node) fetchRemoteWords(ctx context.Context) error {
	ctx, cancel := n.withTimeout(ctx, fetchWordsTimeout)
	defer cancel()
	requests := map[string]map[string]int64{} // the known version of each shard, by node
	targets, _ := n.targetShards(&Search{})
	n.words.mu.Lock()
	for _, target := range targets {
		node := n.pickReplica(target.nodes, nil)
		if node == n.config.Name {
			continue
		}
		if requests[node] == nil {
			requests[node] = map[string]int64{}
		}
		requests[node][target.key] = 0
		if p := n.words.parts[target.key]; p != nil {
			requests[node][target.key] = p.version
		}
	}
	n.words.mu.Unlock()
	errs := make(chan error, len(requests))
	for node, versions := range requests {
		go func() { errs <- n.fetchWordsFrom(ctx, node, versions) }()
	}
	var all []error
	for range requests {
		all = append(all, <-errs)
	}
	return errors.Join(all...)
}

// fetchWordsFrom requests the word counts of some shards from one node, and stores them.
func (n *Node) fetchWordsFrom(ctx context.Context, node string, versions map[string]int64) error {
	var response map[string]wordsResponse
	if err := n.callPeer(ctx, node, kindWords, versions, &response); err != nil {
		return fmt.Errorf("search: fetch word counts from node %s: %w", node, err)
	}
	for key, counts := range response {
		l, err := segment.DecodeLexicon(counts.Data)
		if err != nil {
			return fmt.Errorf("search: fetch word counts from node %s: %w", node, err)
		}
		n.words.mu.Lock()
		n.words.parts[key] = &shardLexicon{l, counts.Version}
		n.words.mu.Unlock()
		n.invalidateCounts()
	}
	return nil
}

// handlePeerWords responds to another node's request for word counts. The request has the version
// that the caller knows for each shard. The response has the counts of only those shards whose
// version is different here.
func (n *Node) handlePeerWords(body []byte) (any, error) {
	var versions map[string]int64
	if err := json.Unmarshal(body, &versions); err != nil {
		return nil, err
	}
	response := map[string]wordsResponse{}
	for key, version := range versions {
		local := n.acquireShard(key)
		if local == nil {
			continue
		}
		p, err := n.countShardWords(local)
		local.indexMu.RUnlock()
		if err == nil && p.version != version {
			response[key] = wordsResponse{p.version, p.lexicon.Encode()}
		}
	}
	return response, nil
}

func (w *wordCounts) documents() int64 {
	return w.merged.Load().Documents()
}

func (w *wordCounts) documentsOf(key string) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p := w.parts[key]; p != nil {
		return p.lexicon.Documents()
	}
	return 0
}

// searchedShare returns the fraction of listings that a search examined, given the keys of the
// shards that it needed and the keys of those that did not respond. It assumes that a shard of
// unknown size has the average size.
func (w *wordCounts) searchedShare(keys, missing []string) float64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	sum, known := 0.0, 0.0
	for _, key := range keys {
		if p := w.parts[key]; p != nil {
			sum += float64(p.lexicon.Documents())
			known++
		}
	}
	total, unsearched := 0.0, 0.0
	for _, key := range keys {
		documents := max(sum, 1) / max(known, 1)
		if p := w.parts[key]; p != nil {
			documents = float64(p.lexicon.Documents())
		}
		total += documents
		if slices.Contains(missing, key) {
			unsearched += documents
		}
	}
	return 1 - unsearched/max(total, 1)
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
