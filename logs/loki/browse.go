package loki

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"dongne/internal/serve"
	"dongne/logs/logql"
	"dongne/logs/logql/metric"
)

// size is the number of lines in a group, and the length of their texts.
type size struct{ lines, bytes int64 }

// groups holds the sizes of groups of lines, by the labels that each group has in common.
type groups map[metric.Labels]*size

func (g groups) merge(other groups) {
	for labels, s := range other {
		if g[labels] == nil {
			g[labels] = &size{}
		}
		g[labels].lines += s.lines
		g[labels].bytes += s.bytes
	}
}

func (g groups) sortedLabels() []metric.Labels {
	return slices.SortedFunc(maps.Keys(g), metric.Labels.Compare)
}

// These are the operations of countLines. Only withBytes has to read the lines' texts, and the
// sizes of withoutBytes have no meaningful bytes.
const (
	withBytes    = "bytes_over_time"
	withoutBytes = "count_over_time"
)

// countLines groups the lines in the request's time range that match a selector. It groups them by
// the given labels, or by stream if there are none. op is withBytes or withoutBytes.
func (r *request) countLines(op, selector string, by ...string) (groups, error) {
	times, err := r.timeRange()
	if err != nil {
		return nil, err
	}
	q, err := parseLogQuery(selector)
	if err != nil {
		return nil, err
	}
	s := sampling{aggregation: &logql.RangeAggregation{Op: op, Query: q}, times: times}
	if len(by) > 0 {
		s.aggregation.Grouping = &logql.Grouping{Labels: slices.Compact(slices.Sorted(slices.Values(by)))}
		s.needs = needsOf(s.aggregation)
	} else {
		s.inferred, err = r.inferLabels(q, times)
		if err != nil {
			return nil, err
		}
		s.streamsOnly = true
		s.needs = streamNeeds(s.aggregation, s.inferred)
	}
	var parts []groups
	err = r.readSamples(s, func() sampleVisitor {
		part := groups{}
		parts = append(parts, part)
		return func(times []int64, s sample) error {
			return r.addLines(part, s.labels, int64(len(times)), int64(s.value))
		}
	})
	all := groups{}
	for _, part := range parts {
		all.merge(part)
	}
	return all, err
}

func (r *request) addLines(g groups, labels []byte, lines, bytesPerLine int64) error {
	s := g[metric.Labels(labels)]
	if s == nil {
		// The response holds the labels in a map, and then as JSON.
		if err := r.Reserve(8*labelBytes + 3*len(labels)); err != nil {
			return err
		}
		s = &size{}
		g[metric.Labels(labels)] = s
	}
	s.lines += lines
	s.bytes += lines * bytesPerLine
	return nil
}

// labels responds with the names of all stream labels.
func (r *request) labels(w http.ResponseWriter) error {
	streams, err := r.countLines(withoutBytes, r.form.Get("query"))
	if err != nil {
		return err
	}
	names := map[string]string{}
	for labels := range streams {
		maps.Insert(names, labels.All())
	}
	return writeData(w, append([]string{}, slices.Sorted(maps.Keys(names))...))
}

// labelValues responds with the values of a label, or of any other field.
func (r *request) labelValues(w http.ResponseWriter) error {
	name := r.http.PathValue("name")
	byValue, err := r.countLines(withoutBytes, r.form.Get("query"), name)
	if err != nil {
		return err
	}
	values := []string{}
	for _, labels := range byValue.sortedLabels() {
		if labels != "" {
			values = append(values, labels.Get(name))
		}
	}
	return writeData(w, values)
}

// series responds with the labels of the streams that match any of the selectors.
func (r *request) series(w http.ResponseWriter) error {
	selectors := slices.Concat(r.form["match"], r.form["match[]"])
	if len(selectors) == 0 {
		selectors = []string{"{}"}
	}
	all := groups{}
	for _, selector := range selectors {
		streams, err := r.countLines(withoutBytes, selector)
		if err != nil {
			return err
		}
		all.merge(streams)
	}
	result := []map[string]string{}
	for _, labels := range all.sortedLabels() {
		result = append(result, maps.Collect(labels.All()))
	}
	return writeData(w, result)
}

// stats responds with the number of streams, lines and bytes that match a selector. It reports the
// splits that it has read as chunks.
func (r *request) stats(w http.ResponseWriter) error {
	streams, err := r.countLines(withBytes, r.form.Get("query"))
	if err != nil {
		return err
	}
	stats := map[string]int64{
		"streams": int64(len(streams)), "chunks": int64(r.splitsScanned), "entries": 0, "bytes": 0,
	}
	for _, s := range streams {
		stats["entries"] += s.lines
		stats["bytes"] += s.bytes
	}
	return writeJSON(w, stats)
}

// volume responds with the bytes that match a selector, largest group first. It groups them by
// targetLabels, or else by the labels in the selector.
func (r *request) volume(w http.ResponseWriter) error {
	if by := r.form.Get("aggregateBy"); by != "" && by != "series" {
		return serve.Invalid("aggregateBy", "only series is supported, not %.40q", by)
	}
	limit, err := r.limit()
	if err != nil {
		return err
	}
	times, err := r.timeRange()
	if err != nil {
		return err
	}
	q, err := parseLogQuery(r.form.Get("query"))
	if err != nil {
		return err
	}
	targets := strings.FieldsFunc(r.form.Get("targetLabels"), func(c rune) bool { return c == ',' })
	by := targets
	if len(targets) == 0 {
		for _, matcher := range q.Selector {
			by = append(by, matcher.Name)
		}
	}
	sizes, err := r.countLines(withBytes, r.form.Get("query"), by...)
	if err != nil {
		return err
	}
	var series []metric.Series
	for _, labels := range sizes.sortedLabels() {
		// As in Loki, a line counts only if it has all target labels.
		if !slices.ContainsFunc(targets, func(name string) bool { return labels.Get(name) == "" }) {
			point := metric.Point{Time: times.to, Value: float64(sizes[labels].bytes)}
			series = append(series, metric.Series{Labels: labels, Points: []metric.Point{point}})
		}
	}
	slices.SortStableFunc(series, func(a, b metric.Series) int {
		return cmp.Compare(b.Points[0].Value, a.Points[0].Value)
	})
	return r.writeResult(w, "vector", vectorJSON(series[:min(limit, len(series))]))
}
