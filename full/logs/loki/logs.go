package loki

import (
	"bytes"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync"

	"dongne/full/logs/logql"
	"dongne/full/logs/logql/metric"
	"dongne/full/logs/record"
	"dongne/full/logs/store"
)

// queryLogs responds with the first or last lines that match a log query.
func (r *request) queryLogs(w http.ResponseWriter, q *logql.LogQuery, times timeRange) error {
	if err := r.rejectUnlessZero("interval"); err != nil {
		return err
	}
	forward, err := r.isForward()
	if err != nil {
		return err
	}
	hits, err := r.findLines(q, times, forward)
	if err != nil {
		return err
	}
	var inferred []string
	var viewer record.Viewer
	needsLabels := func(hit store.Hit) bool { return len(viewer.View(hit.Line).Labels) == 0 }
	if slices.ContainsFunc(hits, needsLabels) {
		inferred, err = r.inferLabels(q, times)
		if err != nil {
			return err
		}
	}
	streams, err := r.groupByStream(newRecordReader(logql.NewPipeline(q, r.env()), inferred), hits)
	if err != nil {
		return err
	}
	return r.writeResult(w, "streams", streams)
}

// findLines returns the lines that match a query, up to the request's limit. It also counts a line
// as a match if the pipeline fails on it, so that groupByStream reports the error.
func (r *request) findLines(q *logql.LogQuery, times timeRange, forward bool) ([]store.Hit, error) {
	limit, err := r.limit()
	if err != nil {
		return nil, err
	}
	readers := sync.Pool{New: func() any { return newRecordReader(logql.NewPipeline(q, r.env()), nil) }}
	search := store.Search{
		Query: candidateQuery(q), From: times.from, To: times.to, Ascending: forward,
		Accept: func(time int64, raw []byte) bool {
			reader := readers.Get().(*recordReader)
			defer readers.Put(reader)
			reader.load(time, raw)
			matches, err := reader.process()
			return matches || err != nil
		},
	}
	var hits []store.Hit
	// The store returns fewer lines than the limit if they are long, so it may take several pages.
	for {
		search.Limit = limit - len(hits)
		page, err := r.search(search)
		if err != nil {
			return nil, err
		}
		if err := r.Reserve(int(store.LineBytes(page.Hits))); err != nil {
			return nil, err
		}
		hits = append(hits, page.Hits...)
		if page.Next == "" || len(hits) == limit {
			return hits, nil
		}
		search.Cursor = page.Next
	}
}

// groupByStream runs the pipeline on some lines, and returns the streams of those that match. The
// streams are sorted by their labels, and each stream's lines stay in order.
func (r *request) groupByStream(reader *recordReader, hits []store.Hit) ([]*streamJSON, error) {
	categorize := r.encodingFlags() != nil
	streams := map[metric.Labels]*streamJSON{}
	for _, hit := range hits {
		reader.load(hit.Time, hit.Line)
		reader.showExtraFields()
		matches, err := reader.process()
		if err != nil {
			return nil, err
		}
		if !matches {
			continue
		}
		text := reader.pipeline.Text()
		memory := len(text)
		var encoded []byte
		categories := categoriesJSON{Parsed: map[string]string{}, Metadata: map[string]string{}}
		for _, label := range reader.pipeline.Labels() {
			name, value := string(label.Name), string(label.Value)
			memory += labelBytes + len(name) + len(value)
			switch kind := reader.kindOf(label); {
			case categorize && kind == logql.Parsed:
				categories.Parsed[name] = value
			case categorize && kind == logql.Metadata:
				categories.Metadata[name] = value
			default:
				encoded = metric.AppendLabel(encoded, name, value)
			}
		}
		if err := r.Reserve(2 * memory); err != nil { // The data is held once here, and once as JSON.
			return nil, err
		}
		labels := metric.Labels(encoded)
		if streams[labels] == nil {
			streams[labels] = &streamJSON{Labels: maps.Collect(labels.All())}
		}
		value := []any{strconv.FormatInt(hit.Time, 10), string(text)}
		if categorize {
			value = append(value, categories)
		}
		streams[labels].Values = append(streams[labels].Values, value)
	}
	result := []*streamJSON{}
	for _, labels := range slices.SortedFunc(maps.Keys(streams), metric.Labels.Compare) {
		result = append(result, streams[labels])
	}
	return result, nil
}

// labelBytes estimates the memory that a map entry needs besides its name and value.
const labelBytes = 64

// showExtraFields makes the pipeline's result include fields of the current entry that a user could
// not otherwise see.
//
// A line with declared labels gets detected_level, which Grafana uses for colors. A text line
// without declared labels gets all its fields, because earlier versions stored labels and metadata
// as fields.
func (r *recordReader) showExtraFields() {
	if len(r.view.Labels) > 0 {
		r.entry.Inferred = []string{levelLabel}
	} else if !r.view.IsObject {
		r.entry.Inferred = slices.Clone(r.inferred)
		for _, field := range r.view.Fields() {
			if name := string(field.Name); !isTimeField(name) {
				r.entry.Inferred = append(r.entry.Inferred, name)
			}
		}
	}
}

// kindOf returns the category in which to show a label of the current entry. An inferred label
// remains a stream label even if a parser extracts it again with the same value. This matters
// because Grafana uses a line's stream labels to query the surrounding lines. The fields that
// showExtraFields added are shown as metadata.
func (r *recordReader) kindOf(label logql.ResultLabel) logql.Kind {
	if len(r.view.Labels) > 0 {
		return label.Kind
	}
	if name := string(label.Name); slices.Contains(r.inferred, name) {
		if value, _ := r.view.Field(name); bytes.Equal(value, label.Value) {
			return logql.Stream
		}
	}
	if label.Kind == logql.Stream {
		return logql.Metadata
	}
	return label.Kind
}
