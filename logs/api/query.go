package api

import (
	"context"
	"time"

	"dongne/logs/query"
	"dongne/logs/store"
)

const (
	maxFieldLookups      = 32                     // of one query that are looked up; the others count as fields
	maxSuggestions       = 16                     // questions like one that found nothing that are tried,
	suggestionsTimeout   = 250 * time.Millisecond // for so long: most of them read many lines
	allTimeSearchTimeout = time.Second            // for the same question about all time
)

// parseQuery reads a query about a span of time, whose lines say which names in it are fields.
func (h handlers) parseQuery(ctx context.Context, parse func(string, func(string) bool) (*query.Query, error), text string, s timeRange) (*query.Query, error) {
	known := map[string]bool{}
	var lookupErr error
	q, err := parse(text, func(name string) bool {
		isField, cached := known[name]
		if !cached && lookupErr == nil && len(known) < maxFieldLookups {
			isField, lookupErr = h.engine.HasField(ctx, name, s.from, s.to)
			known[name] = isField
		}
		return isField || !cached && len(known) == maxFieldLookups
	})
	if lookupErr != nil {
		return nil, lookupErr
	}
	return q, err
}

// emptyHint is what an answer without lines says instead.
type emptyHint struct {
	Read    string      `json:"read"` // how the question was read
	Nearest *suggestion `json:"nearest,omitempty"`
}

// suggestion is a question that finds something.
type suggestion struct {
	Q    string `json:"q"`
	Time string `json:"time"` // of the newest line that it finds; outside of the time in question if there is none within
}

// explainEmpty explains why a question found nothing, and looks for the nearest one that does: the same at another time, or else one like it.
func (h handlers) explainEmpty(ctx context.Context, text string, search store.Search) *emptyHint {
	hint := &emptyHint{Read: search.Query.Explain()}
	if search.From != 0 || search.To != 0 {
		ctx, cancel := context.WithTimeout(ctx, allTimeSearchTimeout)
		defer cancel()
		if q, err := h.parseQuery(ctx, query.Read, text, timeRange{}); err == nil { // its names may be fields at another time
			hint.Nearest = h.trySuggestion(ctx, text, store.Search{Query: q, Limit: 1})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, suggestionsTimeout)
	defer cancel()
	broader := search.Query.Suggest(text)
	for _, broaderText := range broader[:min(len(broader), maxSuggestions)] {
		if hint.Nearest != nil || ctx.Err() != nil {
			break
		}
		if q, err := query.Parse(broaderText); err == nil {
			hint.Nearest = h.trySuggestion(ctx, broaderText, store.Search{Query: q, From: search.From, To: search.To, Limit: 1})
		}
	}
	return hint
}

// trySuggestion asks for one line, and returns nil if there is none.
func (h handlers) trySuggestion(ctx context.Context, text string, q store.Search) *suggestion {
	found, err := h.engine.Search(ctx, q)
	if err != nil || len(found.Hits) == 0 {
		return nil
	}
	return &suggestion{text, formatTime(found.Hits[0].Time)}
}
