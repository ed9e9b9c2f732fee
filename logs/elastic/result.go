package elastic

import (
	"bufio"
	"fmt"

	"dongne/logs/api"
	"dongne/logs/record"
	"dongne/logs/store"
)

// A result is the result of a search. Its exported fields are the start of the response.
type result struct {
	Took         int64          `json:"took"`
	TimedOut     bool           `json:"timed_out"`
	Shards       shards         `json:"_shards"`
	Aggregations map[string]any `json:"aggregations,omitempty"`
	Status       int            `json:"status,omitempty"` // only in _msearch

	search    *search
	total     int64
	hits      []store.Hit
	heldBytes int64
}

// shards reports the store's coverage. Each split is a shard, and so are the lines in memory.
type shards struct {
	Total      int            `json:"total"`
	Successful int            `json:"successful"`
	Skipped    int            `json:"skipped"`
	Failed     int            `json:"failed"`
	Failures   []shardFailure `json:"failures,omitempty"`
}

type shardFailure struct {
	Shard  string `json:"shard"`
	Index  string `json:"index"`
	Reason cause  `json:"reason"`
}

// addCoverage records the coverage of one store query. The result reports the worst one.
func (r *result) addCoverage(c store.Coverage) {
	r.TimedOut = r.TimedOut || !c.Complete && len(c.Failed) == 0
	if r.Shards.Total > 0 && len(c.Failed) <= r.Shards.Failed {
		return
	}
	r.Shards = shards{
		Total:      c.Splits + 1,
		Successful: c.Splits + 1 - len(c.Failed),
		Skipped:    c.Pruned,
		Failed:     len(c.Failed),
	}
	for _, f := range c.Failed {
		failure := shardFailure{f.Split, defaultIndex, cause{"split_unreadable", f.Reason}}
		r.Shards.Failures = append(r.Shards.Failures, failure)
	}
}

// write writes the response. It does not use encoding/json for hits, which would reformat the lines.
func (r *result) write(out *bufio.Writer) {
	head := api.AppendJSON(nil, r)
	out.Write(head[:len(head)-1])
	out.WriteString(`,"hits":{`)
	if r.search.totalAsInt {
		fmt.Fprintf(out, `"total":%d,`, r.total)
	} else if r.search.trackTotal {
		fmt.Fprintf(out, `"total":{"value":%d,"relation":"eq"},`, r.total)
	}
	out.WriteString(`"max_score":null,"hits":[`)
	var encoded []byte
	var d document
	for i := range r.hits {
		if i > 0 {
			out.WriteByte(',')
		}
		d.load(r.hits[i].Time, r.hits[i].Line)
		encoded = r.search.appendHit(encoded[:0], &r.hits[i], &d)
		out.Write(encoded)
	}
	out.WriteString("]}}")
}

// appendHit appends a hit as JSON. d is the document of its line.
func (s *search) appendHit(b []byte, hit *store.Hit, d *document) []byte {
	b = api.AppendJSON(append(b, `{"_index":`...), d.index())
	b = api.AppendJSON(append(b, `,"_id":`...), hit.ID)
	b = append(b, `,"_score":null`...)
	source := record.Unmarked(hit.Line)
	switch {
	case s.source == nil:
		b = append(append(b, `,"_source":`...), source...)
	case !s.source.disabled:
		b = s.source.appendFiltered(append(b, `,"_source":`...), source, "")
	}
	if len(s.fields) > 0 {
		b = api.AppendJSON(append(b, `,"fields":`...), hitFieldValues(s.fields, d))
	}
	if len(s.sortKeys) > 0 {
		b = append(b, `,"sort":[`...)
		for _, key := range s.sortKeys {
			b = append(key.appendValue(b, hit), ',')
		}
		b[len(b)-1] = ']'
	}
	return append(b, '}')
}
