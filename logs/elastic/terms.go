package elastic

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"dongne/logs/query"
	"dongne/logs/store"
)

const narrowMax = 100 // values that a question about what is in their buckets names

// terms answers with the largest buckets, or the first in another order.
func (c *counter) terms(l level, a *aggregation) (result, error) {
	inner := l
	inner.by = append(slices.Clip(l.by), a.terms.Field)
	groups, err := c.groups(inner, "", nil)
	if err != nil {
		return nil, err
	}
	found := map[key][]store.Group{} // by bucket around them
	empty := map[key]int64{}         // lines without a value
	for _, g := range groups {
		around, value := keyOf(&g), g.By[len(l.by)]
		around.by[len(l.by)] = ""
		if value == "" || strings.ContainsRune("n[{", rune(value[0])) {
			empty[around] += g.Count
		} else {
			found[around] = append(found[around], g)
		}
	}
	other := map[key]int64{}
	cut := func(compare func(a, b *store.Group) int) {
		for around, groups := range found {
			groups = slices.DeleteFunc(groups, func(g store.Group) bool { return g.Count < int64(a.terms.least) })
			slices.SortFunc(groups, func(x, y store.Group) int { return compare(&x, &y) })
			size := min(len(groups), a.terms.size)
			for _, g := range groups[size:] {
				other[around] += g.Count
			}
			found[around] = groups[:size]
		}
	}
	order := a.terms.compare(len(l.by), nil)
	if order != nil {
		cut(order)
		inner.text = narrowed(inner.text, a.terms.Field, len(l.by), found)
	}
	subs, err := c.all(inner, a.subs)
	if err != nil {
		return nil, err
	}
	if order == nil {
		name, part, _ := strings.Cut(a.terms.by, ".")
		if subs[name] == nil {
			return nil, refuse("aggregation_execution_exception", "Invalid aggregation order path [%s]", a.terms.by)
		}
		cut(a.terms.compare(len(l.by), func(g *store.Group) float64 { return numberIn(subs[name](keyOf(g)), part) }))
	}
	var subsOfEmpty map[string]result
	if a.terms.Missing != nil && len(empty) > 0 {
		without, _ := clause{exists(a.terms.Field), always}.not()
		outer := l
		outer.clause = all(l.clause, without)
		if subsOfEmpty, err = c.all(outer, a.subs); err != nil {
			return nil, err
		}
	}
	return func(in key) any {
		buckets := []any{}
		for _, g := range found[in] {
			buckets = append(buckets, c.within(termBucket(g.By[len(l.by)], g.Count), a.subs, subs, keyOf(&g)))
		}
		if n := empty[in]; n > 0 && a.terms.Missing != nil {
			buckets = append(buckets, c.within(termBucket(string(a.terms.Missing), n), a.subs, subsOfEmpty, in))
		}
		return map[string]any{"doc_count_error_upper_bound": 0, "sum_other_doc_count": other[in], "buckets": buckets}
	}, nil
}

// narrowed adds to a question that a field has one of the values of some groups, if they are few: the store then has fewer lines to look at, and
// fewer groups to keep.
func narrowed(text, field string, at int, found map[key][]store.Group) string {
	var values []string
	for _, groups := range found {
		for _, g := range groups {
			value := g.By[at]
			if value[0] == '"' {
				if json.Unmarshal([]byte(value), &value) != nil {
					return text
				}
			}
			values = append(values, query.Quote(field)+":="+query.Quote(value))
		}
	}
	slices.Sort(values)
	values = slices.Compact(values)
	if len(values) == 0 || len(values) > narrowMax {
		return text
	}
	return text + " (" + strings.Join(values, " OR ") + ")"
}

// compare orders buckets; nil: by a metric, whose value a caller must give.
func (t *terms) compare(at int, value func(*store.Group) float64) func(a, b *store.Group) int {
	byKey := func(a, b *store.Group) int { return compareJSON(a.By[at], b.By[at]) }
	var by func(a, b *store.Group) int
	switch {
	case t.by == "_key":
		by = byKey
	case t.by == "_count":
		by = func(a, b *store.Group) int { return cmp.Compare(a.Count, b.Count) }
	case value == nil:
		return nil
	default:
		by = func(a, b *store.Group) int { return cmp.Compare(value(a), value(b)) }
	}
	return func(a, b *store.Group) int {
		first := by(a, b)
		if !t.ascending {
			first = -first
		}
		return cmp.Or(first, byKey(a, b))
	}
}

// compareJSON orders numbers by their size, before texts.
func compareJSON(a, b string) int {
	var x, y json.Number
	if a[0] != '"' && b[0] != '"' && json.Unmarshal([]byte(a), &x) == nil && json.Unmarshal([]byte(b), &y) == nil {
		left, _ := x.Float64() // one beyond them is infinite, and last
		right, _ := y.Float64()
		return cmp.Or(cmp.Compare(left, right), cmp.Compare(a, b))
	}
	return cmp.Or(cmp.Compare(b[0], a[0]), cmp.Compare(a, b)) // the quote is before all digits
}

// termBucket has the JSON text of a value as its key; Elasticsearch's truth values are numbers.
func termBucket(value string, count int64) map[string]any {
	if number, ok := map[string]string{"true": "1", "false": "0"}[value]; ok {
		return map[string]any{"key": json.RawMessage(number), "key_as_string": value, "doc_count": count}
	}
	return map[string]any{"key": json.RawMessage(value), "doc_count": count}
}
