package elastic

import (
	"bufio"
	"context"
	"strconv"
	"time"

	"dongne/logs/api"
	"dongne/logs/store"
)

// answer is what Elasticsearch would say, but for the hits.
type answer struct {
	Took         int64          `json:"took"`
	TimedOut     bool           `json:"timed_out"`
	Shards       shards         `json:"_shards"`
	Aggregations map[string]any `json:"aggregations,omitempty"`

	search *search
	total  int64
	hits   []store.Hit
	held   int64 // bytes of their lines
}

// shards are our coverage in Elasticsearch's words: its shards are our splits, and memory one more.
type shards struct {
	Total      int       `json:"total"`
	Successful int       `json:"successful"`
	Skipped    int       `json:"skipped"`
	Failed     int       `json:"failed"`
	Failures   []failure `json:"failures,omitempty"`
}

type failure struct {
	Shard  string `json:"shard"`
	Index  string `json:"index"`
	Reason cause  `json:"reason"`
}

// cover takes over how much a part of the answer rests on; the worst part counts.
func (a *answer) cover(c store.Coverage) {
	a.TimedOut = a.TimedOut || !c.Complete && len(c.Failed) == 0
	if a.Shards.Total > 0 && len(c.Failed) <= a.Shards.Failed {
		return
	}
	a.Shards = shards{Total: c.Splits + 1, Successful: c.Splits + 1 - len(c.Failed), Skipped: c.Pruned, Failed: len(c.Failed)}
	for _, f := range c.Failed {
		a.Shards.Failures = append(a.Shards.Failures, failure{f.Split, index, cause{"split_unreadable", f.Reason}})
	}
}

// find answers a search. release takes the answer back.
func (h *handlers) find(ctx context.Context, s *search) (*answer, error) {
	a := &answer{search: s}
	err := h.page(ctx, s, a)
	if err == nil && s.counted {
		err = h.total(ctx, s, a)
	}
	if err == nil && len(s.aggregations) > 0 {
		a.Aggregations, err = h.aggregate(ctx, s, a)
	}
	if err != nil {
		h.release(a)
		return nil, err
	}
	a.Took = h.now().Sub(s.now).Milliseconds()
	return a, nil
}

func (h *handlers) release(a *answer) { h.held.Add(-a.held) }

// page finds the hits. The store's pages end early when lines are long.
func (h *handlers) page(ctx context.Context, s *search, a *answer) error {
	within := s.clause
	if s.after != nil && s.after.cursor == "" {
		within.span = within.span.and(s.after.span)
	}
	q, err := within.question()
	if err != nil {
		return err
	}
	if q.Ascending = s.ascending; s.after != nil {
		q.Cursor = s.after.cursor
	}
	for s.size > 0 && len(a.hits) < s.from+s.size {
		q.Limit = s.from + s.size - len(a.hits)
		found, err := h.engine.Search(ctx, q)
		if err != nil {
			return err
		}
		bytes := store.LineBytes(found.Hits)
		a.held += bytes
		if h.held.Add(bytes) > answersBytesMax {
			return store.ErrAsked
		}
		a.hits = append(a.hits, found.Hits...)
		a.cover(found.Coverage)
		if q.Cursor = found.Next; q.Cursor == "" || !found.Coverage.Complete {
			break
		}
	}
	a.hits = a.hits[min(s.from, len(a.hits)):]
	return nil
}

// total counts all that match.
func (h *handlers) total(ctx context.Context, s *search, a *answer) error {
	q, err := s.question()
	if err != nil {
		return err
	}
	found, err := h.engine.Aggregate(ctx, store.Aggregation{Query: q.Query, From: q.From, To: q.To, Limit: 1})
	a.total = found.Total
	a.cover(found.Coverage)
	return err
}

// write writes the hits by hand, as their lines are to stay what they are. status is that of one answer among several; 0: it is alone.
func (a *answer) write(out *bufio.Writer, status int) {
	head := api.AppendJSON(nil, a)
	out.Write(head[:len(head)-1])
	if status != 0 {
		out.WriteString(`,"status":` + strconv.Itoa(status))
	}
	out.WriteString(`,"hits":{`)
	if total := strconv.FormatInt(a.total, 10); a.search.plainTotal {
		out.WriteString(`"total":` + total + `,`)
	} else if a.search.counted {
		out.WriteString(`"total":{"value":` + total + `,"relation":"eq"},`)
	}
	out.WriteString(`"max_score":null,"hits":[`)
	var item []byte
	for i := range a.hits {
		if i > 0 {
			out.WriteByte(',')
		}
		item = a.search.hit(item[:0], &a.hits[i])
		out.Write(item)
	}
	out.WriteString("]}}")
}

// hit appends a hit.
func (s *search) hit(b []byte, hit *store.Hit) []byte {
	b = api.AppendJSON(append(b, `{"_index":`...), indexOf(hit.Line))
	b = api.AppendJSON(append(b, `,"_id":`...), hit.ID)
	b = append(b, `,"_score":null`...)
	switch f := s.source; {
	case f == nil:
		b = append(append(b, `,"_source":`...), hit.Line...)
	case !f.none:
		b = f.append(append(b, `,"_source":`...), hit.Line, "")
	}
	if len(s.fields) > 0 {
		b = api.AppendJSON(append(b, `,"fields":`...), s.fieldsOf(hit))
	}
	for i, o := range s.sort {
		b = append(b, map[bool]string{true: `,"sort":[`, false: ","}[i == 0]...)
		switch {
		case !o.time:
			b = api.AppendJSON(b, hit.Cursor())
		case o.write != nil:
			b = api.AppendJSON(b, o.write(hit.Time))
		default:
			b = strconv.AppendInt(b, time.Unix(0, hit.Time).UnixMilli(), 10)
		}
	}
	if len(s.sort) > 0 {
		b = append(b, ']')
	}
	return append(b, '}')
}
