// Package metric evaluates LogQL metric queries. It turns samples into series, and does no I/O.
// Start with [Evaluate].
//
// A query is evaluated at a sequence of times, its steps. First, a [Source] passes the samples of
// each range aggregation to accumulators (accumulator.go), and window.go reduces them to one vector
// per step. Then the vector aggregations (aggregate.go) and binary operators (binary.go) run one
// step at a time.
//
// The results are defined by https://grafana.com/docs/loki/latest/query/metric_queries/. For
// behavior that the page does not specify, the comments cite files in Loki's pkg/logql.
package metric

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"dongne/full/logs/logql"
)

// MaxSeries limits the series in a result. Intermediate series are limited only by memory.
const MaxSeries = 10_000

// maxNanoseconds keeps calculations with times from overflowing an int64.
const maxNanoseconds = 9e18

// Source provides the samples and the memory for one query.
type Source interface {
	// Read passes every sample of r.Aggregation to one of r's accumulators, in any order.
	Read(r *Range) error

	// Reserve is called before the query uses more memory. It is also called at every step, even if
	// bytes is 0, so that the source can cancel the query. An error stops the query. Reserve must
	// be safe for concurrent use, because accumulators call it from their own goroutines.
	Reserve(bytes int) error
}

// Steps are the times at which a query is evaluated, in Unix nanoseconds. Interval and Count are
// positive.
type Steps struct {
	Start, Interval int64
	Count           int
}

// Time returns the time of a step.
func (s Steps) Time(step int) int64 { return s.Start + int64(step)*s.Interval }

// Series is a set of labels with its values. Points omits the steps at which the series has no
// value.
type Series struct {
	Labels Labels
	Points []Point
}

// Point is a value at a time in Unix nanoseconds.
type Point struct {
	Time  int64
	Value float64
}

// Error reports that a query is valid, but cannot be evaluated for the data that it selected.
type Error struct{ Message string }

// Error returns the message.
func (e *Error) Error() string { return e.Message }

func errorf(format string, args ...any) error { return &Error{fmt.Sprintf(format, args...)} }

// Evaluate returns the result of a metric query. The series are sorted by their labels, unless the
// query has only one step and uses sort or sort_desc. An error is either an *Error or comes from
// the source.
func Evaluate(expr logql.Expr, steps Steps, source Source) ([]Series, error) {
	e := &evaluator{steps: steps, source: source}
	root, err := e.compile(expr)
	if err != nil {
		return nil, err
	}
	var result []Series
	index := map[Labels]int{}
	for step := range steps.Count {
		values, err := root(step)
		if err != nil {
			return nil, err
		}
		if err := source.Reserve(len(values) * pointBytes); err != nil {
			return nil, err
		}
		now := steps.Time(step)
		for _, v := range values {
			i, found := index[v.labels]
			if !found {
				i = len(result)
				index[v.labels] = i
				result = append(result, Series{Labels: v.labels})
			}
			points := result[i].Points
			if found && points[len(points)-1].Time == now {
				return nil, errorf("the result has two series with the labels %v; "+
					"aggregate them, for example with sum", v.labels)
			}
			result[i].Points = append(points, Point{now, v.value})
		}
		if len(result) > MaxSeries {
			return nil, errorf("maximum number of series (%d) reached for a single query; "+
				"aggregate them, as in sum by (level) (…), or use topk", MaxSeries)
		}
	}
	if steps.Count > 1 || !e.sorted {
		slices.SortFunc(result, func(a, b Series) int { return a.Labels.Compare(b.Labels) })
	}
	return result, nil
}

// These are estimates of memory use, including the spare capacity of slices and maps.
const (
	seriesBytes = 160 // without its labels
	paneBytes   = 112
	pointBytes  = 32
)

// element is the value of one series at one step.
type element struct {
	labels Labels
	value  float64
}

// vector holds the values of an expression at one step.
type vector []element

// operator returns an expression's vector at a step. It is called once for each step, in order, and
// the caller may modify the vector.
type operator func(step int) (vector, error)

type evaluator struct {
	steps  Steps
	source Source
	sorted bool // the query uses sort or sort_desc
}

// compile reads the samples that an expression needs, and returns its operator.
func (e *evaluator) compile(expr logql.Expr) (operator, error) {
	switch expr := expr.(type) {
	case *logql.RangeAggregation:
		return e.compileRange(expr)
	case *logql.VectorAggregation:
		return e.compileAggregation(expr)
	case *logql.Binary:
		return e.compileBinary(expr)
	case *logql.LabelReplace:
		return e.compileLabelReplace(expr)
	case *logql.Vector:
		return constant(expr.Value), nil
	case *logql.Number:
		return constant(expr.Value), nil
	}
	return nil, errorf("want a metric query, not a log query")
}

func constant(value float64) operator {
	return func(int) (vector, error) { return vector{{value: value}}, nil }
}

func (e *evaluator) compileRange(expr *logql.RangeAggregation) (operator, error) {
	farthest := max(math.Abs(float64(e.steps.Start)), math.Abs(float64(e.steps.Time(e.steps.Count-1))))
	if farthest+float64(expr.Range)+math.Abs(float64(expr.Offset)) > maxNanoseconds {
		return nil, errorf("the range %v with the offset %v reaches too far from the query's time; "+
			"use shorter durations", expr.Range, expr.Offset)
	}
	r := &Range{Aggregation: expr, steps: e.steps, reserve: e.source.Reserve}
	if err := e.source.Read(r); err != nil {
		return nil, err
	}
	series := r.merge()
	// A fixed order of the series makes sums and ties reproducible.
	order := slices.SortedFunc(maps.Keys(series), Labels.Compare)
	if err := e.source.Reserve(e.steps.Count * pointBytes); err != nil {
		return nil, err
	}
	vectors := make([]vector, e.steps.Count)
	for _, labels := range order {
		points := 0
		emit := func(step int, value float64) {
			vectors[step] = append(vectors[step], element{labels, value})
			points++
		}
		if err := r.reduce(series[labels], emit); err != nil {
			return nil, err
		}
		if err := e.source.Reserve(points * pointBytes); err != nil {
			return nil, err
		}
	}
	if expr.Op != "absent_over_time" {
		return func(step int) (vector, error) { return vectors[step], nil }, nil
	}
	labels := absentLabels(expr.Query.Selector)
	return func(step int) (vector, error) {
		if len(vectors[step]) > 0 {
			return nil, nil
		}
		return vector{{labels, 1}}, nil
	}, nil
}

// absentLabels returns the labels of absent_over_time's result. They are the labels that appear
// exactly once in the selector, with the operator =.
func absentLabels(selector []*logql.Matcher) Labels {
	mentions := map[string]int{}
	for _, m := range selector {
		mentions[m.Name]++
	}
	var labels Labels
	for _, m := range selector {
		if mentions[m.Name] == 1 && m.Regexp == nil && !m.Negated {
			labels = labels.with(m.Name, m.Value)
		}
	}
	return labels
}

func (e *evaluator) compileLabelReplace(expr *logql.LabelReplace) (operator, error) {
	operand, err := e.compile(expr.Operand)
	if err != nil {
		return nil, err
	}
	replaced := map[Labels]Labels{}
	return func(step int) (vector, error) {
		values, err := operand(step)
		if err != nil {
			return nil, err
		}
		for i, v := range values {
			labels, found := replaced[v.labels]
			if !found {
				labels, err = e.replaceLabel(expr, v.labels)
				if err != nil {
					return nil, err
				}
				replaced[v.labels] = labels
			}
			values[i].labels = labels
		}
		return values, nil
	}, nil
}

func (e *evaluator) replaceLabel(expr *logql.LabelReplace, labels Labels) (Labels, error) {
	source := labels.Get(expr.Source)
	match := expr.Regexp.FindStringSubmatchIndex(source)
	if match == nil {
		return labels, nil
	}
	// Each $ in the replacement can insert the entire source value, so nested calls could grow a
	// label exponentially. Reserve memory for the largest possible result.
	maxBytes := len(expr.Replacement) + strings.Count(expr.Replacement, "$")*len(source)
	if err := e.source.Reserve(seriesBytes + len(labels) + maxBytes); err != nil {
		return "", err
	}
	value := expr.Regexp.ExpandString(nil, expr.Replacement, source, match)
	return labels.with(expr.Destination, string(value)), nil
}
