package main

import (
	"context"
	"strconv"
	"time"

	"dongne/full/internal/text"
	"dongne/full/search/index"
	"dongne/full/search/query"
	"dongne/full/search/rank"
	"dongne/full/search/segment"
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

func (e *dongneEngine) addTitles(first int, titles []string) error {
	writes := make([]index.Write, len(titles))
	for i, title := range titles {
		d := &segment.Document{ID: strconv.Itoa(first + i), Title: title, Price: -1} // no price
		writes[i] = index.Write{Seq: uint64(first + i + 1), ID: d.ID, Document: d}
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
	collector, err := e.collect(q, topK, false)
	if err != nil {
		return nil, err
	}
	return appendHits(collector, hits)
}

func (e *dongneEngine) countMatches(q searchQuery) (int, error) {
	// Count all matches without collecting any hits.
	collector, err := e.collect(q, 0, true)
	if err != nil {
		return 0, err
	}
	return int(collector.Total()), nil
}

func (e *dongneEngine) close() error { return e.Close() }

// collect parses a query and searches the index, as a node of the search service does. The returned
// collector keeps at most limit hits. If countTotal is set, it also counts all matches.
func (e *dongneEngine) collect(q searchQuery, limit int, countTotal bool) (*segment.Collector, error) {
	parsed, err := query.Parse(q.String(), text.Whole)
	if err != nil {
		return nil, err
	}
	collector, err := segment.NewCollector(&segment.Request{
		Query:   parsed,
		Scoring: e.lexicon.Scoring(parsed),
		Limit:   limit,
		Count:   countTotal,
		At:      e.Position(),
	})
	if err != nil {
		return nil, err
	}
	return collector, e.Search(context.Background(), collector)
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
