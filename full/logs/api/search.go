package api

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/logs/line"
	"dongne/full/logs/query"
	"dongne/full/logs/record"
	"dongne/full/logs/store"
)

const (
	defaultHits, maxHits = 100, 10_000 // in one response
	writeBufferBytes     = 64 << 10
)

// timeLayout always has nine fractional digits, so that times sort correctly as text.
const timeLayout = "2006-01-02T15:04:05.000000000Z"

// searchRequest holds the parameters of GET /search, or the body of POST /search.
type searchRequest struct {
	Q      string    `json:"q"`
	From   timeParam `json:"from"`
	To     timeParam `json:"to"`
	Limit  int       `json:"limit"` // 0 selects the default
	Cursor string    `json:"cursor"`
	Order  string    `json:"order"`
}

// timeParam is an unparsed time from a request. In JSON, it may be a string or a number.
type timeParam string

// UnmarshalJSON implements json.Unmarshaler.
func (t *timeParam) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return json.Unmarshal(text, (*string)(t))
	}
	*t = timeParam(text)
	return nil
}

func parseSearchRequest(r *http.Request) (s searchRequest, err error) {
	if r.Method == http.MethodPost {
		return s, serve.Decode(r, &s)
	}
	values, err := serve.Parameters(r, []string{"q", "from", "to", "limit", "cursor", "order"})
	if err != nil {
		return s, err
	}
	s = searchRequest{
		Q:      values.Get("q"),
		From:   timeParam(values.Get("from")),
		To:     timeParam(values.Get("to")),
		Cursor: values.Get("cursor"),
		Order:  values.Get("order"),
	}
	s.Limit, err = serve.Limit(r, defaultHits, maxHits)
	return s, err
}

// buildSearch validates a request, and converts it to a search of the store.
func (h handlers) buildSearch(ctx context.Context, s searchRequest) (q store.Search, err error) {
	span, err := parseTimeRange(string(s.From), string(s.To), h.now())
	if err != nil {
		return q, err
	}
	q.Query, err = h.parseQuery(ctx, query.Read, s.Q, span)
	switch {
	case err != nil:
		return q, err
	case s.Limit < 0 || s.Limit > maxHits:
		return q, serve.Invalid("limit", "want an integer from 1 to %d", maxHits)
	case s.Order != "" && s.Order != "asc" && s.Order != "desc":
		return q, serve.Invalid("order", "want asc or desc")
	}
	q.From, q.To = span.from, span.to
	q.Cursor = s.Cursor
	q.Ascending = s.Order == "asc"
	q.Limit = cmp.Or(s.Limit, defaultHits)
	return q, nil
}

func (h handlers) search(w http.ResponseWriter, r *http.Request) error {
	request, err := parseSearchRequest(r)
	if err != nil {
		return err
	}
	q, err := h.buildSearch(r.Context(), request)
	if err != nil {
		return err
	}
	found, err := h.engine.Search(r.Context(), q)
	if err != nil {
		return err
	}
	var hint *emptyHint
	if len(found.Hits) == 0 && q.Cursor == "" && found.Coverage.Complete {
		hint = h.explainEmpty(r.Context(), request.Q, q)
	}
	release, err := h.reserveMemory(found.Hits)
	if err != nil {
		return err
	}
	defer release()
	// The trailer holds the members of the response that follow the items.
	trailer := AppendJSON(nil, struct {
		Next     string         `json:"next,omitempty"`
		Coverage store.Coverage `json:"coverage"`
		Nothing  *emptyHint     `json:"nothing,omitempty"`
	}{Next: found.Next, Coverage: found.Coverage, Nothing: hint})
	out := BeginResponse(w, "application/json")
	out.WriteString(`{"items":[`)
	var item []byte
	for i, hit := range found.Hits {
		if i > 0 {
			out.WriteByte(',')
		}
		out.WriteByte('\n') // one item per line, for people and line-based tools
		item = appendItem(item[:0], hit)
		out.Write(item)
	}
	out.WriteString("\n],")
	// Omit the trailer's opening brace, so that its members continue the object.
	out.Write(trailer[1:])
	out.WriteByte('\n')
	return out.Flush() // returns the first error of all writes
}

// BeginResponse sets the headers of a response and returns a buffered writer for its body.
func BeginResponse(w http.ResponseWriter, contentType string) *bufio.Writer {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Cache-Control", "no-store")
	return bufio.NewWriterSize(w, writeBufferBytes)
}

// appendItem appends a line with its time, id and level, as one line of JSON.
func appendItem(b []byte, hit store.Hit) []byte {
	b = append(b, `{"time":"`...)
	b = time.Unix(0, hit.Time).UTC().AppendFormat(b, timeLayout)
	b = append(b, `","id":`...)
	b = AppendJSON(b, hit.ID)
	if level := line.LevelOf(hit.Line); level != "" {
		b = append(b, `,"level":"`...)
		b = append(b, level...)
		b = append(b, '"')
	}
	b = append(b, `,"line":`...)
	b = appendLine(b, record.StripMarkers(hit.Line))
	return append(b, '}')
}

// AppendJSON appends a value as JSON. It panics if the value has no JSON form, which is a bug.
func AppendJSON(b []byte, v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic("api: cannot encode a value: " + err.Error())
	}
	return append(b, text...)
}

// appendLine appends a log line in JSON, and replaces its line breaks with spaces. A line break
// would end a field in an event stream. Replacing it is safe, because in JSON a line break can only
// be whitespace between tokens.
func appendLine(b, line []byte) []byte {
	start := len(b)
	b = append(b, line...)
	for _, lineBreak := range []byte("\r\n") {
		for i := bytes.IndexByte(b[start:], lineBreak); i >= 0; i = bytes.IndexByte(b[start:], lineBreak) {
			b[start+i] = ' '
		}
	}
	return b
}

// formatTime formats Unix nanoseconds for a response.
func formatTime(ns int64) string { return time.Unix(0, ns).UTC().Format(timeLayout) }
