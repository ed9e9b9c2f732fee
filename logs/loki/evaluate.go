package loki

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"

	"dongne/logs/api"
)

// series are numbers with the same labels, one for each time; NaN where there is none.
type series struct {
	labels map[string]string
	points []float64
}

// evaluation works out a metric at some times: start, and then every step.
type evaluation struct {
	*handlers
	ctx         context.Context
	start, step int64 // Unix ns, ns
	n           int   // times
	coverage    coverage
}

// value works m out. by says how the caller will put the series together, if that need not be done one by one; also are labels that the caller
// needs besides those that the series have anyway.
func (e *evaluation) value(m *metric, by *grouping, also []string) ([]series, error) {
	switch {
	case m.op == "" || m.op == "vector":
		return []series{{map[string]string{}, slices.Repeat([]float64{m.number}, e.n)}}, nil
	case m.lines != nil:
		return e.logRange(m, cmp.Or(m.by, by), also)
	case len(m.kids) == 2:
		left, err := e.value(m.kids[0], nil, also)
		if err != nil {
			return nil, err
		}
		right, err := e.value(m.kids[1], nil, also)
		return arithmetic(m, left, right), err
	}
	by = cmp.Or(m.by, &grouping{})
	if kid := m.kids[0]; m.op == "sum" && kid.by == nil && slices.Contains([]string{"count_over_time", "rate", "sum_over_time"}, kid.op) {
		return e.value(kid, by, nil)
	}
	if also = by.labels; by.without {
		also = nil
	}
	all, err := e.value(m.kids[0], nil, also)
	if err != nil || m.op == "topk" || m.op == "bottomk" {
		return top(m, all, by), err
	}
	return together(m.op, all, by), nil
}

// of returns the labels by which a series is put together with others.
func (g *grouping) of(labels map[string]string) map[string]string {
	kept := maps.Clone(labels)
	maps.DeleteFunc(kept, func(label, _ string) bool { return slices.Contains(g.labels, label) == g.without })
	return kept
}

// key is the same for the same labels.
func key(labels map[string]string) string { return string(api.AppendJSON(nil, labels)) }

// cell is what is known of the lines of a bucket of time, or of several.
type cell struct {
	n             int64 // lines, or numbers
	sum, min, max float64
}

func (c *cell) add(o cell) {
	if c.n == 0 {
		*c = o
	} else if o.n > 0 {
		*c = cell{c.n + o.n, c.sum + o.sum, min(c.min, o.min), max(c.max, o.max)}
	}
}

// result returns what an operation makes of it.
func (c *cell) result(m *metric) float64 {
	if c.n == 0 {
		return math.NaN()
	}
	switch m.op {
	case "rate":
		return float64(c.n) / m.window.Seconds()
	case "sum", "sum_over_time", quantile:
		return c.sum
	case "avg", "avg_over_time":
		return c.sum / float64(c.n)
	case "min", "min_over_time":
		return c.min
	case "max", "max_over_time":
		return c.max
	}
	return float64(c.n)
}

// together makes one series of all with the same labels in by.
func together(op string, all []series, by *grouping) (out []series) {
	cells := map[string][]cell{}
	for _, s := range all {
		labels := by.of(s.labels)
		k := key(labels)
		if cells[k] == nil {
			cells[k] = make([]cell, len(s.points))
			out = append(out, series{labels, s.points})
		}
		for i, v := range s.points {
			if !math.IsNaN(v) {
				cells[k][i].add(cell{1, v, v, v})
			}
		}
	}
	for i := range out {
		of := cells[key(out[i].labels)]
		out[i].points = make([]float64, len(of))
		for j := range of {
			out[i].points[j] = of[j].result(&metric{op: op})
		}
	}
	return out
}

// top keeps, at each time, the largest or smallest numbers of each group.
func top(m *metric, all []series, by *grouping) []series {
	groups := map[string][]series{}
	for _, s := range all {
		k := key(by.of(s.labels))
		groups[k] = append(groups[k], s)
	}
	for _, group := range groups {
		for i := range group[0].points {
			slices.SortStableFunc(group, func(a, b series) int {
				if math.IsNaN(a.points[i]) || math.IsNaN(b.points[i]) {
					return cmp.Compare(b.points[i], a.points[i]) // NaN is the least
				}
				if m.op == "bottomk" {
					return cmp.Compare(a.points[i], b.points[i])
				}
				return cmp.Compare(b.points[i], a.points[i])
			})
			for _, s := range group[min(len(group), max(0, int(m.number))):] {
				s.points[i] = math.NaN()
			}
		}
	}
	return all
}

// arithmetic combines the numbers of series with the same labels. A number alone meets every series.
func arithmetic(m *metric, left, right []series) (out []series) {
	calculate := map[string]func(a, b float64) float64{
		"+": func(a, b float64) float64 { return a + b }, "-": func(a, b float64) float64 { return a - b }, "*": func(a, b float64) float64 { return a * b },
		"/": func(a, b float64) float64 { return a / b }, "%": math.Mod, "^": math.Pow,
	}[m.op]
	partners := map[string]series{}
	for _, s := range right {
		partners[key(s.labels)] = s
	}
	if m.kids[0].alone() && len(left) == 1 {
		for _, s := range right {
			out = append(out, series{s.labels, slices.Clone(left[0].points)})
		}
		left, out = out, nil
	}
	for _, s := range left {
		partner, ok := partners[key(s.labels)]
		if m.kids[1].alone() && len(right) == 1 {
			partner, ok = right[0], true
		}
		if !ok {
			continue
		}
		points := make([]float64, len(s.points))
		for i := range points {
			points[i] = calculate(s.points[i], partner.points[i])
		}
		out = append(out, series{s.labels, points})
	}
	return out
}

// alone says whether m is a number, and no vector.
func (m *metric) alone() bool {
	return m.op == "" || len(m.kids) == 2 && m.kids[0].alone() && m.kids[1].alone()
}
