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

func (g groups) total() (total size) {
	for _, s := range g {
		total.lines += s.lines
		total.bytes += s.bytes
	}
	return total
}

func (g groups) sortedLabels() []metric.Labels {
	return slices.SortedFunc(maps.Keys(g), metric.Labels.Compare)
}

// sizeSampleLines is about how many lines measureLines reads to estimate sizes.
const sizeSampleLines = 25_000

// selectLines describes the lines in the request's time range that match a selector. They are
// grouped by the given labels, or by stream if there are none.
func (r *request) selectLines(selector string, by ...string) (sampling, error) {
	times, err := r.timeRange()
	if err != nil {
		return sampling{}, err
	}
	q, err := parseLogQuery(selector)
	if err != nil {
		return sampling{}, err
	}
	s := sampling{aggregation: &logql.RangeAggregation{Op: "count_over_time", Query: q}, times: times}
	if len(by) > 0 {
		s.aggregation.Grouping = &logql.Grouping{Labels: slices.Compact(slices.Sorted(slices.Values(by)))}
		return s, nil
	}
	s.streamsOnly = true
	s.inferred, err = r.inferLabels(q, times)
	return s, err
}

// countLines counts the lines of selectLines. The bytes in its result have no meaning.
func (r *request) countLines(selector string, by ...string) (groups, error) {
	s, err := r.selectLines(selector, by...)
	if err != nil {
		return nil, err
	}
	return r.readGroups(s)
}

// measureLines is countLines with the bytes of each group. Reading a line's text takes many times as
// long as counting the line, so it estimates the bytes from a sample if there are many lines.
func (r *request) measureLines(selector string, by ...string) (groups, error) {
	s, err := r.selectLines(selector, by...)
	if err != nil {
		return nil, err
	}
	all, err := r.readGroups(s)
	if err != nil || len(all) == 0 {
		return all, err
	}
	splits := r.splitsScanned
	s.aggregation.Op = "bytes_over_time"
	var sampled groups
	for s.oneIn = int(all.total().lines / sizeSampleLines); ; s.oneIn /= 4 {
		sampled, err = r.readGroups(s)
		r.splitsScanned = splits
		if err != nil || s.oneIn <= 1 {
			return sampled, err
		}
		if len(sampled) > 0 {
			break
		}
	}
	total := sampled.total()
	for labels, group := range all {
		known := cmp.Or(sampled[labels], &total)
		group.bytes = int64(float64(group.lines) * float64(known.bytes) / float64(known.lines))
	}
	return all, nil
}

// readGroups counts the samples of each group, and adds up their values as its bytes.
func (r *request) readGroups(s sampling) (groups, error) {
	var parts []groups
	err := r.readSamples(s, func() sampleVisitor {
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
	s, err := r.selectLines(r.form.Get("query"))
	if err != nil {
		return err
	}
	names := map[string]string{}
	if !s.aggregation.Query.HasStages() {
		// An inferred label occurs in the sample, except perhaps for the level. Reading the others
		// from every line would only multiply the number of groups.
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

// labelValues responds with the values of a label, or of any other field.
func (r *request) labelValues(w http.ResponseWriter) error {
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

// series responds with the labels of the streams that match any of the selectors.
func (r *request) series(w http.ResponseWriter) error {
	selectors := slices.Concat(r.form["match"], r.form["match[]"])
	if len(selectors) == 0 {
		selectors = []string{"{}"}
	}
	all := groups{}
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

// stats responds with the number of streams, lines and bytes that match a selector. It reports the
// splits that it has read as chunks.
func (r *request) stats(w http.ResponseWriter) error {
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
	sizes, err := r.measureLines(r.form.Get("query"), by...)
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
