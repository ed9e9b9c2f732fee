package api

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"time"

	"dongne/internal/serve"
	"dongne/logs/line"
	"dongne/logs/query"
	"dongne/logs/record"
	"dongne/logs/store"
)

const (
	hits, hitsMax = 100, 10_000 // of one answer, unasked and at most
	writeBytes    = 64 << 10    // written at once
)

// timeForm is how times are written: always with nine digits, so that they sort as text.
const timeForm = "2006-01-02T15:04:05.000000000Z"

// search is what /search is asked: parameters of a GET, or the body of a POST.
type search struct {
	Q      string `json:"q"`
	From   when   `json:"from"`
	To     when   `json:"to"`
	Limit  int    `json:"limit"` // 0 is as absent
	Cursor string `json:"cursor"`
	Order  string `json:"order"`
}

// when is a time as a client writes it: a string, or a number.
type when string

// UnmarshalJSON implements json.Unmarshaler.
func (w *when) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return json.Unmarshal(text, (*string)(w))
	}
	*w = when(text)
	return nil
}

func searchOf(r *http.Request) (s search, err error) {
	if r.Method == http.MethodPost {
		return s, serve.Decode(r, &s)
	}
	values, err := serve.Parameters(r, []string{"q", "from", "to", "limit", "cursor", "order"})
	if err != nil {
		return s, err
	}
	s = search{Q: values.Get("q"), From: when(values.Get("from")), To: when(values.Get("to")), Cursor: values.Get("cursor"), Order: values.Get("order")}
	s.Limit, err = serve.Limit(r, hits, hitsMax)
	return s, err
}

// question makes what the store is asked of it.
func (h handlers) question(ctx context.Context, s search) (q store.Search, err error) {
	span, err := within(string(s.From), string(s.To), h.now())
	if err != nil {
		return q, err
	}
	q.Query, err = h.read(ctx, query.Read, s.Q, span)
	switch {
	case err != nil:
		return q, err
	case s.Limit < 0 || s.Limit > hitsMax:
		return q, serve.Invalid("limit", "want an integer from 1 to %d", hitsMax)
	case s.Order != "" && s.Order != "asc" && s.Order != "desc":
		return q, serve.Invalid("order", "want asc or desc")
	}
	q.From, q.To, q.Cursor, q.Ascending = span.from, span.to, s.Cursor, s.Order == "asc"
	q.Limit = cmp.Or(s.Limit, hits)
	return q, nil
}

func (h handlers) search(w http.ResponseWriter, r *http.Request) error {
	asked, err := searchOf(r)
	if err != nil {
		return err
	}
	q, err := h.question(r.Context(), asked)
	if err != nil {
		return err
	}
	found, err := h.engine.Search(r.Context(), q)
	if err != nil {
		return err
	}
	var empty *nothing
	if len(found.Hits) == 0 && q.Cursor == "" && found.Coverage.Complete {
		empty = h.nothing(r.Context(), asked.Q, q)
	}
	release, err := h.hold(found.Hits)
	if err != nil {
		return err
	}
	defer release()
	end := AppendJSON(nil, struct {
		Next     string         `json:"next,omitempty"`
		Coverage store.Coverage `json:"coverage"`
		Nothing  *nothing       `json:"nothing,omitempty"`
	}{found.Next, found.Coverage, empty})
	out := Begin(w, "application/json")
	out.WriteString(`{"items":[`)
	var item []byte
	for i, hit := range found.Hits {
		if i > 0 {
			out.WriteByte(',')
		}
		out.WriteByte('\n') // one line an item, for people and their tools
		item = appendItem(item[:0], hit)
		out.Write(item)
	}
	out.WriteString("\n],")
	out.Write(end[1:])
	out.WriteByte('\n')
	return out.Flush() // has the first error of all writes
}

// Begin sets the headers of a response and returns a buffered writer for its body.
func Begin(w http.ResponseWriter, kind string) *bufio.Writer {
	w.Header().Set("Content-Type", kind)
	w.Header().Set("Cache-Control", "no-store")
	return bufio.NewWriterSize(w, writeBytes)
}

// appendItem appends a line with its time, id and level, as one line of JSON.
func appendItem(b []byte, hit store.Hit) []byte {
	b = append(b, `{"time":"`...)
	b = time.Unix(0, hit.Time).UTC().AppendFormat(b, timeForm)
	b = append(b, `","id":`...)
	b = AppendJSON(b, hit.ID)
	if level := line.LevelOf(hit.Line); level != "" {
		b = append(append(append(b, `,"level":"`...), level...), '"')
	}
	b = append(b, `,"line":`...)
	b = appendLine(b, record.Unmarked(hit.Line))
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

// appendLine appends a line as it is. A line break could only be white space between its tokens, and would end a field of an
// event stream: it becomes a blank.
func appendLine(b, line []byte) []byte {
	start := len(b)
	b = append(b, line...)
	for _, end := range []byte("\r\n") {
		for at := bytes.IndexByte(b[start:], end); at >= 0; at = bytes.IndexByte(b[start:], end) {
			b[start+at] = ' '
		}
	}
	return b
}

// formatTime formats Unix nanoseconds for a response.
func formatTime(ns int64) string { return time.Unix(0, ns).UTC().Format(timeForm) }
