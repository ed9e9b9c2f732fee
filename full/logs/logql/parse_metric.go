package logql

import (
	"math"
	"slices"
	"strings"
)

// operators lists the binary operators from the lowest precedence to the highest.
var operators = [][]string{{"or"}, {"and", "unless"}, comparisons, {"+", "-"}, {"*", "/", "%"}, {"^"}}

var (
	comparisons     = []string{"==", "!=", ">", ">=", "<", "<="}
	vectorFunctions = strings.Fields("sum avg min max count stddev stdvar topk bottomk sort sort_desc")
)

// rangeFunctions describes the range aggregations.
var rangeFunctions = map[string]struct {
	acceptsLines    bool // the function accepts a query without unwrap
	acceptsUnwrap   bool // it accepts a query with unwrap
	acceptsGrouping bool // it accepts a "by" or "without" clause
	additive        bool // summing its results for several series equals applying it to all their samples
}{
	"count_over_time":    {acceptsLines: true, additive: true},
	"bytes_over_time":    {acceptsLines: true, additive: true},
	"bytes_rate":         {acceptsLines: true, additive: true},
	"rate":               {acceptsLines: true, acceptsUnwrap: true, additive: true},
	"absent_over_time":   {acceptsLines: true, acceptsUnwrap: true},
	"rate_counter":       {acceptsUnwrap: true},
	"sum_over_time":      {acceptsUnwrap: true, acceptsGrouping: true, additive: true},
	"avg_over_time":      {acceptsUnwrap: true, acceptsGrouping: true},
	"min_over_time":      {acceptsUnwrap: true, acceptsGrouping: true},
	"max_over_time":      {acceptsUnwrap: true, acceptsGrouping: true},
	"first_over_time":    {acceptsUnwrap: true, acceptsGrouping: true},
	"last_over_time":     {acceptsUnwrap: true, acceptsGrouping: true},
	"stddev_over_time":   {acceptsUnwrap: true, acceptsGrouping: true},
	"stdvar_over_time":   {acceptsUnwrap: true, acceptsGrouping: true},
	"quantile_over_time": {acceptsUnwrap: true, acceptsGrouping: true},
}

// parseBinary parses an expression whose operators have at least the given precedence.
func (p *parser) parseBinary(level int) Expr {
	if level == len(operators) {
		return p.parseOperand()
	}
	left := p.parseBinary(level + 1)
	for p.peek().is(operators[level]...) {
		op := p.next()
		b := &Binary{Op: strings.ToLower(op.text), Left: left}
		p.parseModifiers(b)
		if b.Op == "^" { // right-associative
			b.Right = p.parseBinary(level)
		} else {
			b.Right = p.parseBinary(level + 1)
		}
		p.requireMetric(op, b.Left)
		p.requireMetric(op, b.Right)
		if op.is("and", "or", "unless") && (IsScalar(b.Left) || IsScalar(b.Right)) {
			p.failf(op, "%s does not accept a number as an operand; use vector(N)", op)
		}
		left = b
	}
	return left
}

func (p *parser) requireMetric(operation token, operand Expr) {
	if _, ok := operand.(*LogQuery); ok {
		p.failf(operation, "%s needs a metric query, not a log query; "+
			"use a function such as count_over_time", operation)
	}
}

// parseModifiers parses the modifiers that may follow an operator, such as "bool on (a) group_left
// (b)".
func (p *parser) parseModifiers(b *Binary) {
	b.Bool = p.accept("bool")
	b.Matching.Without = !p.peek().is("on")
	if !p.accept("on", "ignoring") {
		return
	}
	b.Matching.Labels = p.parseLabelList()
	b.GroupLeft = p.peek().is("group_left")
	b.GroupRight = p.peek().is("group_right")
	if p.accept("group_left", "group_right") && p.peek().is("(") {
		b.Include = p.parseLabelList()
	}
}

func (p *parser) parseOperand() Expr {
	t := p.peek()
	p.operands++
	if p.operands > maxOperands {
		p.failf(t, "the query has more than %d operands; split it into several queries", maxOperands)
	}
	switch {
	case t.kind == numberToken || t.is("+", "-"):
		return &Number{p.parseNumber()}
	case t.is("{"):
		q := &LogQuery{Selector: p.parseSelector()}
		p.parseStages(q, nil)
		if p.peek().is("[") {
			p.failf(p.peek(), "a range is allowed only inside a function such as count_over_time")
		}
		return q
	case t.is("("):
		p.openParen()
		e := p.parseBinary(0)
		p.closeParen()
		return e
	}
	return p.parseCall(p.next())
}

func (p *parser) parseCall(name token) Expr {
	_, isRange := rangeFunctions[strings.ToLower(name.text)]
	switch {
	case name.kind == nameToken && isRange:
		return p.parseRangeAggregation(name)
	case name.is(vectorFunctions...):
		return p.parseVectorAggregation(name)
	case name.is("label_replace"):
		return p.parseLabelReplace(name)
	case name.is("vector"):
		p.openParen()
		v := &Vector{p.parseNumber()}
		p.closeParen()
		return v
	case name.is("approx_topk"):
		p.failf(name, "the function %s is not supported; use topk", name)
	case name.kind == nameToken && p.peek().is("(", "by", "without"):
		p.failf(name, "the function %s is not supported", name)
	default:
		p.failf(name, `expected a stream selector such as {job="api"} or a function, found %s`, name)
	}
	return nil
}

func (p *parser) parseVectorAggregation(name token) Expr {
	v := &VectorAggregation{Op: strings.ToLower(name.text)}
	grouping := p.parseGrouping()
	p.openParen()
	if name.is("topk", "bottomk") {
		argument := p.peek()
		k := p.parseNumber()
		if k < 1 || k != math.Trunc(k) {
			p.failf(argument, "%s needs a positive integer, not %v", v.Op, k)
		}
		v.K = int(min(k, math.MaxInt32))
		p.expect(",")
	}
	v.Operand = p.parseBinary(0)
	p.requireMetric(name, v.Operand)
	p.closeParen()
	if grouping == nil {
		grouping = p.parseGrouping()
	}
	if grouping != nil {
		v.Grouping = *grouping
	}
	if name.is("sort", "sort_desc") && len(v.Grouping.Labels) > 0 {
		p.failf(name, "%s does not accept by or without", v.Op)
	}
	// Copy the grouping of a sum to an additive operand. The operand then needs to extract only
	// those labels, and produces fewer series.
	r, ok := v.Operand.(*RangeAggregation)
	if ok && v.Op == "sum" && r.Grouping == nil && rangeFunctions[r.Op].additive {
		r.Grouping = &v.Grouping
	}
	return v
}

func (p *parser) parseRangeAggregation(name token) Expr {
	r := &RangeAggregation{Op: strings.ToLower(name.text), Query: &LogQuery{}}
	r.Grouping = p.parseGrouping()
	p.openParen()
	if r.Op == "quantile_over_time" {
		argument := p.peek()
		r.Quantile = p.parseNumber()
		if r.Quantile < 0 || r.Quantile > 1 {
			p.failf(argument, "%s needs a quantile from 0 to 1, not %v", r.Op, r.Quantile)
		}
		p.expect(",")
	}
	p.parseLogRange(r)
	if r.Range == 0 {
		p.failf(p.peek(), "expected a range such as [5m], found %s", p.peek())
	}
	p.closeParen()
	if r.Grouping == nil {
		r.Grouping = p.parseGrouping()
	}

	function := rangeFunctions[r.Op]
	switch {
	case r.Unwrap == nil && !function.acceptsLines:
		p.failf(name, "%s needs a value; add | unwrap LABEL to the pipeline", r.Op)
	case r.Unwrap != nil && !function.acceptsUnwrap:
		p.failf(name, "%s does not accept unwrap; remove it, or use sum_over_time", r.Op)
	case r.Grouping != nil && !function.acceptsGrouping:
		p.failf(name, "%s does not accept by or without; use sum by (...) (%[1]s(...))", r.Op)
	}
	return r
}

// parseLogRange parses a log query and its range, if one follows. Stages may come before or after
// the range. Parentheses may enclose the selector together with any of the parts that follow it.
func (p *parser) parseLogRange(r *RangeAggregation) {
	if p.peek().is("(") {
		p.openParen()
		p.parseLogRange(r)
		p.closeParen()
	} else {
		r.Query.Selector = p.parseSelector()
		p.parseStages(r.Query, r)
	}
	if r.Range != 0 || !p.accept("[") {
		return
	}
	rangeToken := p.peek()
	r.Range = p.parseDuration()
	if r.Range <= 0 {
		p.failf(rangeToken, "the range must be positive")
	}
	if p.peek().is(":") {
		p.failf(p.peek(), "subqueries are not supported")
	}
	p.expect("]")
	if p.accept("offset") {
		r.Offset = p.parseDuration()
	}
	p.parseStages(r.Query, r)
}

func (p *parser) parseLabelReplace(name token) Expr {
	p.openParen()
	l := &LabelReplace{Operand: p.parseBinary(0)}
	p.requireMetric(name, l.Operand)
	for _, argument := range []*string{&l.Destination, &l.Replacement, &l.Source} {
		p.expect(",")
		*argument = p.expectString().text
	}
	p.expect(",")
	l.Regexp = p.compileRegexp(p.expectString(), "^(?:", ")$").Regexp
	p.closeParen()
	return l
}

// parseGrouping parses a "by" or "without" clause. It returns nil if there is none.
func (p *parser) parseGrouping() *Grouping {
	keyword := p.peek()
	if !p.accept("by", "without") {
		return nil
	}
	return &Grouping{Labels: p.parseLabelList(), Without: keyword.is("without")}
}

func (p *parser) parseLabelList() []string {
	var names []string
	p.openParen()
	p.parseList(")", func() { names = append(names, p.expectLabel().text) })
	p.closeParen()
	return sortedSet(names)
}

// sortedSet returns the distinct names in the lists, sorted.
func sortedSet(lists ...[]string) []string {
	names := slices.Concat(lists...)
	slices.Sort(names)
	return slices.Compact(names)
}

// recordOuterLabels sets outerLabels in every range aggregation in e. names lists the labels that
// the expressions around e refer to.
func recordOuterLabels(e Expr, names []string) {
	switch e := e.(type) {
	case *RangeAggregation:
		e.outerLabels = names
	case *VectorAggregation:
		recordOuterLabels(e.Operand, sortedSet(names, e.Grouping.included()))
	case *LabelReplace:
		recordOuterLabels(e.Operand, sortedSet(names, []string{e.Source}))
	case *Binary:
		names = sortedSet(names, e.Matching.included(), e.Include)
		recordOuterLabels(e.Left, names)
		recordOuterLabels(e.Right, names)
	}
}

// included returns the labels of a "by" clause, and nil for a "without" clause.
func (g Grouping) included() []string {
	if g.Without {
		return nil
	}
	return g.Labels
}
