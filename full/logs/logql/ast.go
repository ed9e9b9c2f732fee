// Package logql parses LogQL, the query language of Grafana Loki 3, and runs a query's pipeline on
// one log entry at a time. It does no I/O and does not depend on how entries are stored.
//
// Start with [Parse], which returns the syntax tree in this file. [NewPipeline] compiles a log
// query, and [NewSampler] compiles the input of a range aggregation. [LogQuery.Conditions] tells an
// index which entries it can skip.
//
// The language is defined by https://grafana.com/docs/loki/latest/query/. For behavior that those
// pages do not specify, the comments cite files in Loki's pkg/logql. We extend the language in
// three ways:
//
//   - A selector may match every stream, as {} does.
//   - If an entry lacks a label, the name is looked up with [Entry.Field].
//   - The grammar accepts a few harmless forms that Loki rejects, such as a trailing comma or a
//     pattern that captures nothing.
//
// Where Loki's code contradicts its documentation, we follow the documentation: the regular
// expression of a label filter is always anchored, a comma binds more tightly than "or", and a line
// filter after decolorize sees the text without colors.
package logql

import (
	"regexp"
	"time"
)

// Expr is a query or a part of one: a *LogQuery, *RangeAggregation, *VectorAggregation, *Binary,
// *LabelReplace, *Vector or *Number. A *LogQuery is never an operand of another Expr.
type Expr interface{ expr() }

// LogQuery selects entries and passes them through a pipeline.
type LogQuery struct {
	Selector []*Matcher
	stages   []stage
}

// RangeAggregation aggregates the samples of each series over a time window.
type RangeAggregation struct {
	Op       string // such as "rate" or "quantile_over_time"; see rangeFunctions
	Quantile float64
	Query    *LogQuery
	Unwrap   *Unwrap // nil if the sample is the entry's count or size
	Range    time.Duration
	Offset   time.Duration // may be negative

	// Grouping selects the labels that identify a series. If it is nil, all labels identify the
	// series. If the aggregation has no grouping of its own and is the operand of a sum, the parser
	// copies the sum's grouping here, unless that would change the sum's result.
	Grouping *Grouping

	outerLabels []string // labels that the enclosing expressions refer to
}

// Unwrap is the unwrap stage, which uses a label's value as the sample.
type Unwrap struct {
	Label   string
	convert converter
	stages  []stage // the stages after the conversion; Loki allows only label filters
}

// VectorAggregation aggregates series at each step.
type VectorAggregation struct {
	Op       string // sum, avg, min, max, count, stddev, stdvar, topk, bottomk, sort or sort_desc
	K        int    // positive for topk and bottomk
	Grouping Grouping
	Operand  Expr
}

// Grouping is a "by" or "without" clause. The zero value puts all series into one group.
type Grouping struct {
	Labels  []string // sorted and distinct
	Without bool
}

// Binary is a binary operation. The operands of "and", "or" and "unless" are never scalars.
type Binary struct {
	Op          string // + - * / % ^ == != > >= < <= and or unless
	Left, Right Expr
	Bool        bool // a comparison returns 0 or 1 instead of filtering

	// Matching selects the labels on which series are matched. The modifier "on (a)" gives Labels
	// ["a"], and "ignoring (a)" also sets Without. By default, series are matched on all labels.
	Matching Grouping

	GroupLeft, GroupRight bool
	Include               []string // the labels listed after group_left or group_right
}

// LabelReplace is a call of label_replace.
type LabelReplace struct {
	Operand                          Expr
	Destination, Replacement, Source string
	Regexp                           *regexp.Regexp // anchored at both ends
}

// Vector is a call of vector, which returns one series without labels.
type Vector struct{ Value float64 }

// Number is a scalar literal.
type Number struct{ Value float64 }

func (*LogQuery) expr()          {}
func (*RangeAggregation) expr()  {}
func (*VectorAggregation) expr() {}
func (*Binary) expr()            {}
func (*LabelReplace) expr()      {}
func (*Vector) expr()            {}
func (*Number) expr()            {}

// IsScalar reports whether e consists only of numbers and operators.
func IsScalar(e Expr) bool {
	switch e := e.(type) {
	case *Number:
		return true
	case *Binary:
		return IsScalar(e.Right) && IsScalar(e.Left)
	}
	return false
}

// Matcher compares a label with a string. A missing label is treated as an empty one.
type Matcher struct {
	Name, Value string
	Negated     bool           // the operator is != or !~
	Regexp      *regexp.Regexp // Value anchored at both ends, for =~ and !~; otherwise nil

	instructions int // the estimated size of Regexp; see estimateInstructions
}

// MayMatch is like Matches, but is meant for an index. It also returns true if the value is too
// long to test within maxScannedBytes. The index then passes the entry to a Pipeline, which reports
// that the limit is exceeded.
func (m *Matcher) MayMatch(value []byte) bool {
	return int64(m.instructions)*int64(len(value)) > maxScannedBytes || m.Matches(value)
}

// Matches reports whether a label's value satisfies m.
func (m *Matcher) Matches(value []byte) bool {
	var found bool
	switch {
	case m.Regexp == nil:
		found = string(value) == m.Value
	case m.Value == ".*": // Grafana sends .* or .+ for a variable that is set to "All".
		found = true
	case m.Value == ".+":
		found = len(value) > 0
	default:
		found = m.Regexp.Match(value)
	}
	return found != m.Negated
}
