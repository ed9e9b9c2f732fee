package elastic

import (
	"bufio"
	"fmt"
	"net/http"

	"dongne/full/logs/api"
	"dongne/full/logs/record"
	"dongne/full/logs/store"
)

// A result is the result of a search. Its exported fields are encoded as JSON at the start of the
// response, before the hits.
type result struct {
	Took         int64          `json:"took"`
	TimedOut     bool           `json:"timed_out"` // always false
	Shards       shards         `json:"_shards"`
	Aggregations map[string]any `json:"aggregations,omitempty"`
	Status       int            `json:"status,omitempty"` // only in _msearch
	ScrollID     []byte         `json:"_scroll_id,omitempty"`

	search    *search
	total     int64
	hits      []store.Hit
	heldBytes int64
}

// shards reports how much of the store was searched, in Elasticsearch's terms. Each split (a file
// of stored lines) counts as a shard, and the lines in memory count as one more shard.
type shards struct {
	Total      int `json:"total"`
	Successful int `json:"successful"`
	Skipped    int `json:"skipped"`
	Failed     int `json:"failed"` // always 0
}

// checkCoverage sets r.Shards from the coverage of a store query, and fails if any lines could not
// be searched. OpenSearch would instead return a result that is marked as partial, but clients such
// as Grafana ignore that mark.
func (r *result) checkCoverage(c store.Coverage) error {
	if len(c.Failed) > 0 {
		reason := fmt.Sprintf("split %s is unreadable: %s; use /search to get the remaining lines",
			c.Failed[0].Split, c.Failed[0].Reason)
		return &requestError{http.StatusServiceUnavailable, "search_phase_execution_exception", reason}
	}
	if !c.Complete {
		return errTimeout
	}
	r.Shards = shards{Total: c.Splits + 1, Successful: c.Splits + 1, Skipped: c.Pruned}
	return nil
}

// write writes the response. The hits are encoded by hand, because encoding/json would reformat
// their lines.
func (r *result) write(out *bufio.Writer) {
	head := api.AppendJSON(nil, r)
	out.Write(head[:len(head)-1]) // without the closing brace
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
	source := record.StripMarkers(hit.Line)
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
