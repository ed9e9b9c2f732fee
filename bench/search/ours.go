package main

import (
	"context"
	"math"
	"strconv"
	"strings"
	"time"

	"dongne/search/index"
	"dongne/search/query"
	"dongne/search/rank"
	"dongne/search/segment"
)

// A dongneEngine is one shard's index, as the search service uses it.
type dongneEngine struct {
	*index.Index
	lexicon *segment.Lexicon
}

func openDongne(dir string) (engine, error) {
	x, err := index.Open(dir, index.Options{})
	return &dongneEngine{Index: x}, err
}

func newWrite(seq uint64, d segment.Document) index.Write {
	return index.Write{Seq: seq, ID: d.ID, Document: &d}
}

func (e *dongneEngine) addTitles(first int, titles []string) error {
	writes := make([]index.Write, len(titles))
	for i, title := range titles {
		writes[i] = newWrite(uint64(first+i+1), segment.Document{
			ID:    strconv.Itoa(first + i),
			Title: title,
			Price: -1, // no price
		})
	}
	e.Apply(uint64(first+len(titles)), writes)
	_, err := e.Checkpoint()
	return err
}

func (e *dongneEngine) optimize() (err error) {
	e.lexicon, err = waitForMerges(e.Index)
	return err
}

// waitForMerges waits until the index has stopped merging, makes the result durable, and returns
// the lexicon.
func waitForMerges(x *index.Index) (*segment.Lexicon, error) {
	const idlePollsNeeded, pollInterval = 10, 10 * time.Millisecond
	// Allow merges to drop all old versions of documents.
	x.Forget(x.Position())
	for merges, idlePolls := x.Stats().Merges, 0; idlePolls < idlePollsNeeded; idlePolls++ {
		// Consecutive checkpoints without writes trigger more merges.
		if _, err := x.Checkpoint(); err != nil {
			return nil, err
		}
		time.Sleep(pollInterval)
		if current := x.Stats().Merges; current != merges {
			merges = current
			idlePolls = 0
		}
	}
	return x.Lexicon()
}

func (e *dongneEngine) topHits(q searchQuery, hits []hit) ([]hit, error) {
	// Collect the top hits without counting all matches.
	collector, err := searchShards([]*index.Index{e.Index}, e.lexicon, q, topK, false)
	if err != nil {
		return nil, err
	}
	return appendHits(collector, hits)
}

func (e *dongneEngine) countMatches(q searchQuery) (int, error) {
	// Count all matches without collecting any hits.
	collector, err := searchShards([]*index.Index{e.Index}, e.lexicon, q, 0, true)
	if err != nil {
		return 0, err
	}
	return int(collector.Total()), nil
}

func (e *dongneEngine) close() error { return e.Close() }

// searchShards does what a node of the search service does for a query. It parses the query, and
// searches the shards one after another. The returned collector keeps at most limit hits. If
// countTotal is set, the collector also counts all matches.
func searchShards(
	shards []*index.Index, l *segment.Lexicon, q searchQuery, limit int, countTotal bool,
) (*segment.Collector, error) {
	separator := " "
	if q.MatchAny {
		separator = " OR "
	}
	parsed, err := query.Parse(strings.Join(q.Words, separator), q.Mode)
	if err != nil {
		return nil, err
	}
	r := &segment.Request{
		Query:   parsed,
		Regions: q.Regions,
		Scoring: l.Scoring(parsed),
		Limit:   limit,
		Count:   countTotal,
		At:      math.MaxUint64,
	}
	r.Filter, err = query.ParseFilter(q.Filter, time.UTC)
	if err != nil {
		return nil, err
	}
	// Search at the latest log position that all shards have reached.
	for _, x := range shards {
		r.At = min(r.At, x.Position())
	}
	collector, err := segment.NewCollector(r)
	for _, x := range shards {
		if err == nil {
			err = x.Search(context.Background(), collector)
		}
	}
	return collector, err
}

// appendHits appends the collector's hits. Each document's ID is its number.
func appendHits(collector *segment.Collector, hits []hit) ([]hit, error) {
	found, err := collector.Hits()
	for _, h := range found {
		number, err := strconv.Atoi(h.Document.ID)
		if err != nil {
			return nil, err
		}
		// The collector sorts in ascending order, so it stores the negated score.
		score := -float64(h.Value) / rank.Unit
		hits = append(hits, hit{Number: number, Score: score, Title: h.Document.Title})
	}
	return hits, err
}
