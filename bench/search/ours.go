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

// ours is a shard, as the service holds it.
type ours struct {
	*index.Index
	lexicon *segment.Lexicon
}

func openOurs(dir string) (engine, error) {
	x, err := index.Open(dir, index.Options{})
	return &ours{Index: x}, err
}

func write(seq uint64, d segment.Document) index.Write {
	return index.Write{Seq: seq, ID: d.ID, Document: &d}
}

func (o *ours) add(first int, titles []string) error {
	writes := make([]index.Write, len(titles))
	for i, title := range titles {
		writes[i] = write(uint64(first+i+1), segment.Document{ID: strconv.Itoa(first + i), Title: title, Price: -1})
	}
	o.Apply(uint64(first+len(titles)), writes)
	_, err := o.Checkpoint()
	return err
}

func (o *ours) settle() (err error) {
	o.lexicon, err = settled(o.Index)
	return err
}

// settled waits until the index has merged what it wants to, makes that durable, and returns its words.
func settled(x *index.Index) (*segment.Lexicon, error) {
	const still, look = 10, 10 * time.Millisecond
	x.Forget(x.Position())
	for merges, since := x.Stats().Merges, 0; since < still; since++ {
		if _, err := x.Checkpoint(); err != nil { // one after another without writes between them: then it merges more
			return nil, err
		}
		time.Sleep(look)
		if now := x.Stats().Merges; now != merges {
			merges, since = now, 0
		}
	}
	return x.Lexicon()
}

func (o *ours) best(q question, hits []hit) ([]hit, error) {
	f, err := search([]*index.Index{o.Index}, o.lexicon, q, top, false)
	if err != nil {
		return nil, err
	}
	return numbered(f, hits)
}

func (o *ours) total(q question) (int, error) {
	f, err := search([]*index.Index{o.Index}, o.lexicon, q, 0, true)
	if err != nil {
		return 0, err
	}
	return int(f.Total()), nil
}

func (o *ours) close() error { return o.Close() }

// search does what a node does for a question: it reads its text, and asks the shards one after the other.
func search(shards []*index.Index, l *segment.Lexicon, q question, limit int, count bool) (*segment.Collector, error) {
	joint := " "
	if q.Any {
		joint = " OR "
	}
	parsed, err := query.Parse(strings.Join(q.Words, joint), q.Mode)
	if err != nil {
		return nil, err
	}
	r := &segment.Request{Query: parsed, Regions: q.Regions, Scoring: l.Scoring(parsed), Limit: limit, Count: count, At: math.MaxUint64}
	if r.Filter, err = query.ParseFilter(q.Filter, time.UTC); err != nil {
		return nil, err
	}
	for _, x := range shards {
		r.At = min(r.At, x.Position())
	}
	f, err := segment.NewCollector(r)
	for _, x := range shards {
		if err == nil {
			err = x.Search(context.Background(), f)
		}
	}
	return f, err
}

// numbered returns the hits with the numbers that stand in their ids.
func numbered(f *segment.Collector, hits []hit) ([]hit, error) {
	found, err := f.Hits()
	for _, h := range found {
		number, err := strconv.Atoi(h.Document.ID)
		if err != nil {
			return nil, err
		}
		hits = append(hits, hit{number, -float64(h.Value) / rank.Unit, h.Document.Title})
	}
	return hits, err
}
