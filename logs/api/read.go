package api

import (
	"context"
	"time"

	"dongne/logs/query"
	"dongne/logs/store"
)

const (
	namesMax    = 32                     // of one query that are looked up; the others count as fields
	likesMax    = 16                     // questions like one that found nothing that are tried,
	likesWithin = 250 * time.Millisecond // for so long: most of them read many lines
	againWithin = time.Second            // for the same question about all time
)

// read reads a query about a span of time, whose lines say which names in it are fields.
func (h handlers) read(ctx context.Context, by func(string, func(string) bool) (*query.Query, error), text string, s span) (*query.Query, error) {
	known := map[string]bool{}
	var failed error
	q, err := by(text, func(name string) bool {
		is, ok := known[name]
		if !ok && failed == nil && len(known) < namesMax {
			is, failed = h.engine.HasField(ctx, name, s.from, s.to)
			known[name] = is
		}
		return is || !ok && len(known) == namesMax
	})
	if failed != nil {
		return nil, failed
	}
	return q, err
}

// nothing is what an answer without lines says instead.
type nothing struct {
	Read    string   `json:"read"` // how the question was read
	Nearest *nearest `json:"nearest,omitempty"`
}

// nearest is a question that finds something.
type nearest struct {
	Q    string `json:"q"`
	Time string `json:"time"` // of the newest line that it finds; outside of the time in question if there is none within
}

// nothing explains why a question found nothing, and looks for the nearest one that does: the same at another time, or else one like it.
func (h handlers) nothing(ctx context.Context, text string, asked store.Search) *nothing {
	n := &nothing{Read: asked.Query.Explain()}
	if asked.From != 0 || asked.To != 0 {
		ctx, cancel := context.WithTimeout(ctx, againWithin)
		defer cancel()
		if q, err := h.read(ctx, query.Read, text, span{}); err == nil { // its names may be fields at another time
			n.Nearest = h.newest(ctx, text, store.Search{Query: q, Limit: 1})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, likesWithin)
	defer cancel()
	likes := asked.Query.Suggest(text)
	for _, like := range likes[:min(len(likes), likesMax)] {
		if n.Nearest != nil || ctx.Err() != nil {
			break
		}
		if q, err := query.Parse(like); err == nil {
			n.Nearest = h.newest(ctx, like, store.Search{Query: q, From: asked.From, To: asked.To, Limit: 1})
		}
	}
	return n
}

// newest asks for one line, and returns nil if there is none.
func (h handlers) newest(ctx context.Context, text string, q store.Search) *nearest {
	found, err := h.engine.Search(ctx, q)
	if err != nil || len(found.Hits) == 0 {
		return nil
	}
	return &nearest{text, formatTime(found.Hits[0].Time)}
}
