package elastic

import (
	"encoding/json"
	"net/http"
	"net/url"
	"time"
)

// A scroll is a search and its position. A scroll ID is this struct as JSON in base64, so the
// service stores nothing, and any process can continue a scroll.
type scroll struct {
	Indices    string
	Parameters url.Values
	Body       []byte
	// Now is the time at which the first page was requested. Every page uses it for date math, so
	// that all pages have the same time range.
	Now    time.Time
	Cursor string // the cursor of the last hit so far
}

// scroll handles POST /_search/scroll.
func (h *handlers) scroll(w http.ResponseWriter, r *http.Request) error {
	raw, err := readBody(r)
	if err != nil {
		return err
	}
	var body struct {
		ID     []byte `json:"scroll_id"`
		Scroll any    // has no effect, because a scroll does not expire
	}
	if err := decode(raw, &body, "the body"); err != nil {
		return err
	}
	var state scroll
	if err := decode(body.ID, &state, "scroll_id"); err != nil {
		return err
	}
	s, err := parseSearch(state.Indices, state.Parameters, state.Body, state.Now)
	if err != nil {
		return err
	}
	s.scroll, s.start = &state, h.now()
	s.from, s.after = 0, &pagePosition{cursor: state.Cursor}
	// Only the first page has a total and aggregations, because computing them reads every matching
	// line.
	s.trackTotal, s.totalAsInt, s.aggregations = false, false, nil
	return h.writePage(w, r, s)
}

// clearScroll handles DELETE /_search/scroll. There is nothing to free.
func clearScroll(w http.ResponseWriter, r *http.Request) error {
	return writeJSON(w, r, json.RawMessage(`{"succeeded":true,"num_freed":0}`))
}
