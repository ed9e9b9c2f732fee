package loki

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"dongne/full/internal/serve"
	"dongne/full/logs/logql"
	"dongne/full/logs/logql/metric"
)

// groupSize is the number of lines in a group, and the total length of their text.
type groupSize struct{ lines, bytes int64 }

// groupSizes maps the labels of each group of lines to the group's size.
type groupSizes map[metric.Labels]*groupSize

func (g groupSizes) merge(other groupSizes) {
	for labels, s := range other {
		if g[labels] == nil {
			g[labels] = &groupSize{}
		}
		g[labels].lines += s.lines
		g[labels].bytes += s.bytes
	}
}

func (g groupSizes) total() (total groupSize) {
	for _, s := range g {
		total.lines += s.lines
		total.bytes += s.bytes
	}
	return total
}

func (g groupSizes) sortedLabels() []metric.Labels {
	return slices.SortedFunc(maps.Keys(g), metric.Labels.Compare)
}

// sizeSampleLines is the approximate number of lines that measureLines reads to estimate sizes.
const sizeSampleLines = 25_000

// newSampleQuery returns the query for the lines in the request's time range that match a selector.
// The lines are grouped by the labels in groupBy, or by stream if groupBy is empty.
func (r *request) newSampleQuery(selector string, groupBy ...string) (sampleQuery, error) {
	times, err := r.timeRange()
	if err != nil {
		return sampleQuery{}, err
	}
	q, err := parseLogQuery(selector)
	if err != nil {
		return sampleQuery{}, err
	}
	s := sampleQuery{aggregation: &logql.RangeAggregation{Op: "count_over_time", Query: q}, times: times}
	if len(groupBy) > 0 {
		labels := slices.Compact(slices.Sorted(slices.Values(groupBy)))
		s.aggregation.Grouping = &logql.Grouping{Labels: labels}
		return s, nil
	}
	s.streamsOnly = true
	s.inferred, err = r.inferLabels(q, times)
	return s, err
}

// countLines counts the lines that match a selector. The lines are grouped by the labels in
// groupBy, or by stream if groupBy is empty. Only the line counts in the result are meaningful, not
// the bytes.
func (r *request) countLines(selector string, groupBy ...string) (groupSizes, error) {
	s, err := r.newSampleQuery(selector, groupBy...)
	if err != nil {
		return nil, err
	}
	return r.readGroups(s)
}

// measureLines is like countLines, but also returns the bytes of each group. Reading a line's text
// is many times slower than counting the line. If there are many lines, measureLines therefore
// estimates the bytes from a sample.
func (r *request) measureLines(selector string, groupBy ...string) (groupSizes, error) {
	s, err := r.newSampleQuery(selector, groupBy...)
	if err != nil {
		return nil, err
	}
	all, err := r.readGroups(s)
	if err != nil || len(all) == 0 {
		return all, err
	}
	splits := r.splitsScanned
	s.aggregation.Op = "bytes_over_time"
	var sampled groupSizes
	// The store reads one block out of every s.oneIn. If that sample has no lines, read four times
	// as many blocks. With s.oneIn <= 1, all lines are read, and the result is exact.
	for s.oneIn = int(all.total().lines / sizeSampleLines); ; s.oneIn /= 4 {
		sampled, err = r.readGroups(s)
		r.splitsScanned = splits // Count each split only once.
		if err != nil || s.oneIn <= 1 {
			return sampled, err
		}
		if len(sampled) > 0 {
			break
		}
	}
	total := sampled.total()
	for labels, group := range all {
		// A group that is not in the sample gets the average line length of the entire sample.
		measured := cmp.Or(sampled[labels], &total)
		group.bytes = int64(float64(group.lines) * float64(measured.bytes) / float64(measured.lines))
	}
	return all, nil
}

// readGroups counts the samples of each group, and sums their values in the group's bytes field.
func (r *request) readGroups(s sampleQuery) (groupSizes, error) {
	var parts []groupSizes
	err := r.readSamples(s, func() sampleVisitor {
		part := groupSizes{}
		parts = append(parts, part)
		return func(times []int64, s sample) error {
			return r.addLines(part, s.labels, int64(len(times)), int64(s.value))
		}
	})
	all := groupSizes{}
	for _, part := range parts {
		all.merge(part)
	}
	return all, err
}

func (r *request) addLines(g groupSizes, labels []byte, lines, bytesPerLine int64) error {
	s := g[metric.Labels(labels)]
	if s == nil {
		// The response holds the labels in a map, and then as JSON. Reserve an estimate for both.
		if err := r.Reserve(8*labelBytes + 3*len(labels)); err != nil {
			return err
		}
		s = &groupSize{}
		g[metric.Labels(labels)] = s
	}
	s.lines += lines
	s.bytes += lines * bytesPerLine
	return nil
}

// listLabels responds with the names of all stream labels.
func (r *request) listLabels(w http.ResponseWriter) error {
	s, err := r.newSampleQuery(r.form.Get("query"))
	if err != nil {
		return err
	}
	names := map[string]string{}
	if !s.aggregation.Query.HasStages() {
		// Each inferred label is known to occur in some line, so list it without reading it.
		// Reading these labels from every line would only multiply the number of groups. Only
		// "level" must be read, because inferLabels returns it even if no line has a level.
		for _, name := range s.inferred {
			names[name] = ""
		}
		delete(names, "level")
		s.inferred = []string{"level"}
	}
	streams, err := r.readGroups(s)
	if err != nil {
		return err
	}
	for labels := range streams {
		maps.Insert(names, labels.All())
	}
	return writeData(w, append([]string{}, slices.Sorted(maps.Keys(names))...))
}

// listLabelValues responds with the values of a label, or of any other field.
func (r *request) listLabelValues(w http.ResponseWriter) error {
	name := r.http.PathValue("name")
	byValue, err := r.countLines(r.form.Get("query"), name)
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

// listSeries responds with the labels of the streams that match any of the selectors.
func (r *request) listSeries(w http.ResponseWriter) error {
	selectors := slices.Concat(r.form["match"], r.form["match[]"])
	if len(selectors) == 0 {
		selectors = []string{"{}"}
	}
	all := groupSizes{}
	for _, selector := range selectors {
		streams, err := r.countLines(selector)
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

// indexStats responds with the number of streams, lines and bytes that match a selector. The store
// has no chunks, so "chunks" is the number of splits (files of stored lines) that were searched.
func (r *request) indexStats(w http.ResponseWriter) error {
	streams, err := r.measureLines(r.form.Get("query"))
	if err != nil {
		return err
	}
	total := streams.total()
	return writeJSON(w, map[string]int64{
		"streams": int64(len(streams)), "chunks": int64(r.splitsScanned),
		"entries": total.lines, "bytes": total.bytes,
	})
}

// indexVolume responds with the number of bytes in the lines that match a selector, largest group
// first. It groups the lines by the parameter targetLabels, or else by the labels in the selector.
func (r *request) indexVolume(w http.ResponseWriter) error {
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
	groupBy := targets
	if len(targets) == 0 {
		for _, matcher := range q.Selector {
			groupBy = append(groupBy, matcher.Name)
		}
	}
	sizes, err := r.measureLines(r.form.Get("query"), groupBy...)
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
