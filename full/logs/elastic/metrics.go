package elastic

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/logs/api"
	"dongne/full/logs/line"
	"dongne/full/logs/split"
)

// metric is an aggregation that summarizes the values of a field, such as avg or cardinality.
type metric struct {
	kind, field string
	missing     string // the number to use for documents without a value; empty to leave them out
	percents    []float64
	keyed       bool // percentiles are an object, rather than an array
}

var statsValues = []string{"count", "min", "max", "avg", "sum"}

func (p *parser) parseMetric(kind string, raw json.RawMessage) (*metric, error) {
	options := struct {
		Field     string
		Percents  []json.Number
		Keyed     bool
		Missing   json.Number
		Precision any `json:"precision_threshold"` // ignored, because cardinality is always exact
	}{Percents: []json.Number{"1", "5", "25", "50", "75", "95", "99"}, Keyed: true}
	err := cmp.Or(decode(raw, &options, kind), p.useField(kind, options.Field))
	if err != nil {
		return nil, err
	}
	m := &metric{kind: kind, field: options.Field, keyed: options.Keyed}
	m.missing = string(options.Missing)
	if m.missing != "" && kind == "cardinality" { // its effect would depend on the field's type
		return nil, parseError("cardinality: missing is not supported")
	}
	for _, text := range options.Percents {
		percent, err := text.Float64()
		if err != nil || percent < 0 || percent > 100 || len(options.Percents) > maxAggregations {
			return nil, illegalArgument(
				"percentiles: want at most %d percents from 0 to 100", maxAggregations)
		}
		m.percents = append(m.percents, percent)
	}
	switch {
	// Check that the aggregation can use the field. value_count can use any field.
	case kind == "value_count":
	case isTimeField(m.field):
		if kind != "min" && kind != "max" {
			return nil, parseError("%s: the time field supports only min, max and value_count", kind)
		}
	case kind != "cardinality":
		path := strings.TrimSuffix(m.field, keywordSuffix)
		p.requireType(typeCheck{path: path, numbers: true, booleans: true})
	}
	return m, nil
}

// findMetric resolves a path such as "latency", "latency.avg" or "latency[99.9]" in the order
// option of a terms aggregation. It returns the metric's index in aggregations, and the name of the
// value to sort by.
func findMetric(aggregations []*aggregation, path string) (int, string, error) {
	name, valueName, hasBrackets := strings.Cut(strings.TrimSuffix(path, "]"), "[")
	if !hasBrackets {
		name, valueName, _ = strings.Cut(path, ".")
	}
	for i, a := range aggregations {
		m, isMetric := a.aggregationDefinition.(*metric)
		if a.name != name || !isMetric {
			continue
		}
		percent, err := strconv.ParseFloat(valueName, 64)
		switch {
		case m.kind == "stats" && slices.Contains(statsValues, valueName),
			m.kind == "percentiles" && err == nil && percent >= 0 && percent <= 100:
			return i, valueName, nil
		case m.kind != "stats" && m.kind != "percentiles" && cmp.Or(valueName, "value") == "value":
			return i, m.kind, nil
		}
	}
	return 0, "", badRequest("aggregation_execution_exception",
		"Invalid aggregation order path [%s]; want _count, _key or a nested metric", path)
}

func (m *metric) newCollector() collector {
	return &metricCollector{metric: m, min: math.Inf(1), max: math.Inf(-1)}
}

type metricCollector struct {
	*metric
	count         int64
	min, max, sum float64
	sketch        split.Numbers    // only for percentiles
	distinct      map[termKey]bool // only for cardinality
}

func (c *metricCollector) collect(d *document, times []int64, state *aggregationState) {
	if d.group.Count > 0 {
		c.addSummary(d.group.Summary, state)
		return
	}
	if isTimeField(c.field) || c.field == "_id" {
		for _, ns := range times {
			c.addNumber(float64(unixMilli(ns)), 1, state)
		}
		return
	}
	var buffer [4]value
	values := d.appendFieldValues(buffer[:0], c.field)
	if len(values) == 0 && c.missing != "" {
		values = append(values, value{line.Number, c.missing})
	}
	// A repeated string in an array counts once, but a repeated number counts each time.
	if c.kind == "value_count" {
		slices.SortFunc(values, func(a, b value) int { return cmp.Compare(a.text, b.text) })
		values = slices.CompactFunc(values, func(a, b value) bool {
			return a == b && a.kind == line.String
		})
		c.count += int64(len(values) * len(times))
		return
	}
	for _, v := range values {
		if c.kind == "cardinality" {
			c.addDistinct(keyOf(v), state)
		} else if n, ok := v.number(); ok {
			c.addNumber(n, len(times), state)
		}
	}
}

// number returns the value as a float64. It accepts a number, a boolean (as 0 or 1), or a string
// that contains only a number.
func (v value) number() (float64, bool) {
	switch v.kind {
	case line.True:
		return 1, true
	case line.False:
		return 0, true
	}
	n, err := strconv.ParseFloat(v.text, 64)
	return n, err == nil && !math.IsInf(n, 0) && !math.IsNaN(n)
}

func (c *metricCollector) addNumber(n float64, copies int, state *aggregationState) {
	c.count += int64(copies)
	c.sum += n * float64(copies)
	c.min = min(c.min, n)
	c.max = max(c.max, n)
	if c.kind == "percentiles" {
		bins := c.sketch.Bins()
		for range copies {
			c.sketch.Add(n)
		}
		state.reserve(entryBytes * (c.sketch.Bins() - bins))
	}
}

// addSummary adds the numbers of a group of lines.
func (c *metricCollector) addSummary(n split.Numbers, state *aggregationState) {
	if n.N == 0 {
		return
	}
	c.count += n.N
	c.sum += n.Sum
	c.min = min(c.min, n.Min)
	c.max = max(c.max, n.Max)
	if c.kind == "percentiles" {
		bins := c.sketch.Bins()
		c.sketch.Merge(&n)
		state.reserve(entryBytes * (c.sketch.Bins() - bins))
	}
}

func (c *metricCollector) addDistinct(key termKey, state *aggregationState) {
	if c.distinct[key] {
		return
	}
	if c.distinct == nil {
		c.distinct = map[termKey]bool{}
	}
	state.reserve(entryBytes + len(key.text))
	key.text = strings.Clone(key.text)
	c.distinct[key] = true
}

// value returns one value of the metric, such as "avg" or the percentile "99". The result is NaN or
// infinite if it cannot be computed because no numbers were collected.
func (c *metricCollector) value(name string) float64 {
	switch name {
	case "count", "value_count":
		return float64(c.count)
	case "cardinality":
		return float64(len(c.distinct))
	case "min":
		return c.min
	case "max":
		return c.max
	case "sum":
		return c.sum
	case "avg":
		return c.sum / float64(c.count)
	}
	percent, _ := strconv.ParseFloat(name, 64) // findMetric has validated the name
	return c.sketch.Percentiles([]float64{percent})[0]
}

func (c *metricCollector) typeName() string {
	if c.kind == "percentiles" {
		return "tdigest_percentiles"
	}
	return c.kind
}

func (c *metricCollector) result(*aggregationState) map[string]any {
	result := map[string]any{}
	switch c.kind {
	case "stats":
		for _, name := range statsValues {
			result[name] = api.FiniteOrNil(c.value(name))
		}
	case "percentiles":
		result["values"] = c.percentiles()
	default:
		result["value"] = api.FiniteOrNil(c.value(c.kind))
		if isTimeField(c.field) && c.kind != "value_count" && c.count > 0 {
			t := time.UnixMilli(int64(c.value(c.kind)))
			result["value_as_string"] = t.UTC().Format(defaultLayout)
		}
	}
	return result
}

func (c *metricCollector) percentiles() any {
	byName := map[string]any{}
	var list []any
	for i, n := range c.sketch.Percentiles(c.percents) {
		name := strconv.FormatFloat(c.percents[i], 'f', -1, 64)
		if !strings.Contains(name, ".") {
			name += ".0" // as Java formats it
		}
		byName[name] = api.FiniteOrNil(n)
		list = append(list, map[string]any{"key": c.percents[i], "value": api.FiniteOrNil(n)})
	}
	if c.keyed {
		return byName
	}
	return list
}
