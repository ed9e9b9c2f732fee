package api

import (
	"cmp"
	"context"
	"time"

	"dongne/full/logs/query"
	"dongne/full/logs/store"
)

const (
	maxFieldLookups = 32 // per query; any further name before a colon is assumed to be a field
	maxSuggestions  = 16 // broader queries to try when a search finds nothing
	// suggestionsTimeout limits the searches for all broader queries together. It is short because
	// most of those searches read many lines.
	suggestionsTimeout   = 250 * time.Millisecond
	allTimeSearchTimeout = time.Second // for repeating the same query without a time range
)

// parseQuery parses the text of a query with the given function, which is query.Read or
// query.Follow. That function must decide whether the name before the colon in a term such as
// user:kim is a field. parseQuery reports to it that the name is a field if a line in the time
// range has that field.
func (h handlers) parseQuery(
	ctx context.Context, parse func(string, func(string) bool) (*query.Query, error),
	text string, span timeRange,
) (*query.Query, error) {
	known := map[string]bool{}
	var lookupErr error
	q, err := parse(text, func(name string) bool {
		isField, cached := known[name]
		if cached || lookupErr != nil {
			return isField
		}
		if len(known) == maxFieldLookups {
			return true
		}
		known[name], lookupErr = h.engine.HasField(ctx, name, span.from, span.to)
		return known[name]
	})
	if err := cmp.Or(lookupErr, err); err != nil {
		return nil, err
	}
	return q, q.Root.CheckRanges()
}

// emptyHint helps the user when a search finds no lines.
type emptyHint struct {
	Explanation string      `json:"read"` // how the query was parsed
	Nearest     *suggestion `json:"nearest,omitempty"`
}

// suggestion is a query that has matches.
type suggestion struct {
	Q    string `json:"q"`
	Time string `json:"time"` // the time of its newest match, which may be outside the requested range
}

// explainEmpty describes a search that found nothing, and looks for the most similar query that has
// matches. It first tries the same query over all time, and then broader ones.
func (h handlers) explainEmpty(ctx context.Context, text string, search store.Search) *emptyHint {
	hint := &emptyHint{Explanation: search.Query.Explain()}
	if search.From != 0 || search.To != 0 {
		ctx, cancel := context.WithTimeout(ctx, allTimeSearchTimeout)
		defer cancel()
		// Parse the query again without the time range. A name before a colon might be a field that
		// only lines outside the range have.
		if q, err := h.parseQuery(ctx, query.Read, text, timeRange{}); err == nil {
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
			hint.Nearest = h.trySuggestion(ctx, broaderText,
				store.Search{Query: q, From: search.From, To: search.To, Limit: 1})
		}
	}
	return hint
}

// trySuggestion runs the search q, whose query is the given text. It returns that text and the time
// of the newest match as a suggestion. It returns nil if the search fails or has no match.
func (h handlers) trySuggestion(ctx context.Context, text string, q store.Search) *suggestion {
	found, err := h.engine.Search(ctx, q)
	if err != nil || len(found.Hits) == 0 {
		return nil
	}
	return &suggestion{Q: text, Time: formatTime(found.Hits[0].Time)}
}
