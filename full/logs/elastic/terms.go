package elastic

import (
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"dongne/full/logs/line"
)

// terms implements the terms aggregation, which has a bucket for each value of a field.
type terms struct {
	field           string
	size            int
	minDocCount     int64
	missing         *termKey // the key for documents without a value; nil to leave them out
	order           []termOrder
	subAggregations []*aggregation
}

// A termKey identifies a value. Equal numbers have the same key, whatever their spelling.
type termKey struct {
	kind line.Kind
	text string
}

func keyOf(v value) termKey {
	if v.kind == line.Number && strings.ContainsAny(v.text, ".eE") {
		if n, err := strconv.ParseFloat(v.text, 64); err == nil {
			return termKey{v.kind, strconv.FormatFloat(n, 'f', -1, 64)}
		}
	}
	return termKey(v)
}

// compare orders numbers by value. All other keys follow the numbers, and are ordered by their
// bytes.
func (k termKey) compare(o termKey) int {
	switch {
	case k.kind == line.Number && o.kind == line.Number:
		return cmp.Or(compareNumbers(k.text, o.text), cmp.Compare(k.text, o.text))
	case k.kind == line.Number:
		return -1
	case o.kind == line.Number:
		return 1
	}
	return cmp.Or(cmp.Compare(k.text, o.text), cmp.Compare(k.kind, o.kind))
}

// A termOrder is one criterion for the order of buckets.
type termOrder struct {
	by          string // _count, _key, or the name of a value in the metric
	metricIndex int    // the index of the metric in subAggregations, or -1 for _count and _key
	descending  bool
}

func (p *parser) parseTermsAggregation(raw json.RawMessage, subAggregations []*aggregation) (*terms, error) {
	options := struct {
		Field          string
		Size           json.Number
		MinDocCount    json.Number `json:"min_doc_count"`
		Order, Missing json.RawMessage

		// These members have no effect.
		ShardSize     any `json:"shard_size"`
		ShowError     any `json:"show_term_doc_count_error"`
		CollectMode   any `json:"collect_mode"`
		ExecutionHint any `json:"execution_hint"`
	}{Size: json.Number(strconv.Itoa(defaultSize)), MinDocCount: "1"}
	err := cmp.Or(decode(raw, &options, "terms"), p.useField("terms", options.Field))
	if err != nil {
		return nil, err
	}
	if isTimeField(options.Field) {
		return nil, parseError("terms: the time field is not supported; use a date_histogram")
	}
	t := &terms{field: options.Field, subAggregations: subAggregations}
	t.size, err = strconv.Atoi(string(options.Size))
	if err != nil || t.size < 1 {
		return nil, illegalArgument("[size] must be a positive integer. Found [%s]", options.Size)
	}
	t.minDocCount, err = parseMinDocCount(options.MinDocCount)
	if err != nil {
		return nil, err
	}
	if !isAbsent(options.Missing) {
		text, err := decodeScalar(options.Missing, "missing")
		if err != nil {
			return nil, err
		}
		t.missing = new(missingKey(t.field, text))
	}
	return t, t.parseOrder(options.Order)
}

// missingKey returns the bucket key for the value of the option "missing". Grafana always sends
// that value as a string, and OpenSearch converts it to the field's type. There is no mapping here,
// so the type is inferred from the text.
func missingKey(fieldName, text string) termKey {
	v := value{kind: line.String, text: text}
	switch {
	case strings.HasSuffix(fieldName, keywordSuffix): // a keyword is always a string
	case isNumber(text) && json.Valid([]byte(text)):
		v.kind = line.Number
	case text == "true":
		v.kind = line.True
	case text == "false":
		v.kind = line.False
	}
	return keyOf(v)
}

// parseOrder parses {"_count": "desc"}, or an array of such criteria. Buckets that tie on all
// criteria are ordered by their keys.
func (t *terms) parseOrder(raw json.RawMessage) error {
	if isAbsent(raw) || string(raw) == "{}" {
		raw = json.RawMessage(`{"_count":"desc"}`)
	}
	criteria, err := decodeList(raw, "order")
	if err != nil {
		return err
	}
	if len(criteria) > maxAggregations {
		return parseError("order: at most %d criteria are supported", maxAggregations)
	}
	for _, criterion := range criteria {
		by, direction, err := decodeMember(criterion, "order")
		if err != nil {
			return err
		}
		order := termOrder{
			by:          by,
			metricIndex: -1,
			descending:  strings.EqualFold(string(direction), `"desc"`),
		}
		if !order.descending && !strings.EqualFold(string(direction), `"asc"`) {
			return parseError("order: want asc or desc, not %s", direction)
		}
		if by != "_count" && by != "_key" && by != "_term" {
			order.metricIndex, order.by, err = findMetric(t.subAggregations, by)
			if err != nil {
				return err
			}
		}
		t.order = append(t.order, order)
	}
	t.order = append(t.order, termOrder{by: "_key", metricIndex: -1})
	return nil
}

func (t *terms) newCollector() collector {
	return &termsCollector{terms: t, buckets: map[termKey]*termBucket{}}
}

type termsCollector struct {
	*terms
	buckets   map[termKey]*termBucket
	documents int64   // the number of documents collected so far
	values    []value // reused for each document
}

type termBucket struct {
	*bucket
	key          termKey
	lastDocument int64 // prevents counting a document twice if an array repeats the value
}

func (c *termsCollector) collect(d *document, times []int64, state *aggregationState) {
	c.documents++
	c.values = d.appendFieldValues(c.values[:0], c.field)
	if len(c.values) == 0 && c.missing != nil {
		c.collectKey(*c.missing, d, times, state)
	}
	for _, v := range c.values {
		c.collectKey(keyOf(v), d, times, state)
	}
	clear(c.values) // the values would keep the entire line in memory
}

func (c *termsCollector) collectKey(
	key termKey, d *document, times []int64, state *aggregationState,
) {
	b := c.buckets[key]
	if b == nil {
		key.text = strings.Clone(key.text)
		b = &termBucket{bucket: state.newBucket(c.subAggregations, entryBytes+len(key.text)), key: key}
		c.buckets[key] = b
	}
	if b.lastDocument != c.documents {
		b.lastDocument = c.documents
		b.collect(d, times, state)
	}
}

// typeName returns OpenSearch's name for terms of strings (sterms), doubles (dterms) or longs
// (lterms).
func (c *termsCollector) typeName() string {
	name := "sterms"
	for key := range c.buckets {
		switch {
		case key.kind == line.String:
			return "sterms"
		case key.kind == line.Number && strings.ContainsAny(key.text, ".eE"):
			name = "dterms"
		case name == "sterms":
			name = "lterms"
		}
	}
	return name
}

func (c *termsCollector) result(state *aggregationState) map[string]any {
	results := []map[string]any{}
	var otherCount int64
	for _, b := range slices.SortedFunc(maps.Values(c.buckets), c.compare) {
		if b.count < c.minDocCount {
			continue
		}
		if len(results) == c.size || state.err != nil {
			otherCount += b.count
			continue
		}
		result := b.result(state)
		switch b.key.kind {
		case line.String:
			result["key"] = b.key.text
		case line.Number:
			result["key"] = json.RawMessage(b.key.text)
		case line.True:
			result["key"], result["key_as_string"] = 1, "true"
		case line.False:
			result["key"], result["key_as_string"] = 0, "false"
		}
		results = append(results, result)
	}
	return map[string]any{
		"doc_count_error_upper_bound": 0,
		"sum_other_doc_count":         otherCount,
		"buckets":                     results,
	}
}

// compare orders buckets. If the order uses a metric, a bucket for which that metric is NaN comes
// last, in both ascending and descending order.
func (t *terms) compare(a, b *termBucket) int {
	for _, order := range t.order {
		var result int
		switch {
		case order.metricIndex >= 0:
			x := a.collectors[order.metricIndex].(*metricCollector).value(order.by)
			y := b.collectors[order.metricIndex].(*metricCollector).value(order.by)
			result = cmp.Compare(x, y)
			// cmp.Compare sorts NaN first, so reverse the result and ignore the direction.
			if result != 0 && (math.IsNaN(x) || math.IsNaN(y)) {
				return -result
			}
		case order.by == "_count":
			result = cmp.Compare(a.count, b.count)
		default:
			result = a.key.compare(b.key)
		}
		if order.descending {
			result = -result
		}
		if result != 0 {
			return result
		}
	}
	return 0
}
