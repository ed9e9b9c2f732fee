package logql

import (
	"slices"
	"strconv"
	"strings"
)

var matchOperators = []string{"=", "!=", "=~", "!~"}

func (p *parser) parseSelector() []*Matcher {
	var matchers []*Matcher
	if t := p.next(); !t.is("{") {
		p.failf(t, `expected a stream selector such as {job="api"}, found %s`, t)
	}
	p.parseList("}", func() { matchers = append(matchers, p.parseMatcher(p.expectLabel())) })
	p.expect("}")
	return matchers
}

// parseMatcher parses the operator and the string that follow a label.
func (p *parser) parseMatcher(label token) *Matcher {
	op := p.next()
	if !op.is(matchOperators...) {
		p.failf(op, "expected =, !=, =~ or !~ after %s, found %s", label, op)
	}
	value := p.expectString()
	m := &Matcher{Name: label.text, Value: value.text, Negated: op.is("!=", "!~")}
	if op.is("=~", "!~") {
		re := p.compileRegexp(value, "^(?s:", ")$") // . also matches a newline, as in Prometheus 3
		m.Regexp, m.instructions = re.Regexp, re.instructions
	}
	return m
}

// parseStages parses stages and appends them to q. r is the range aggregation that encloses q. In a
// log query, r is nil and unwrap is not allowed.
func (p *parser) parseStages(q *LogQuery, r *RangeAggregation) {
	for p.peek().is("|", "|=", "!=", "|~", "!~", "|>", "!>") {
		op := p.next()
		start := p.peek()
		if op.is("|") && p.accept("unwrap") {
			p.parseUnwrap(start, r)
			continue
		}
		var s stage
		if op.is("|") {
			s = p.parseStage()
		} else {
			s = p.parseLineFilter(op)
		}
		if r != nil && r.Unwrap != nil {
			r.Unwrap.stages = append(r.Unwrap.stages, s)
		} else {
			q.stages = append(q.stages, s)
		}
	}
}

func (p *parser) parseUnwrap(keyword token, r *RangeAggregation) {
	if r == nil || r.Unwrap != nil {
		p.failf(keyword, "unwrap is allowed only once, inside a function such as avg_over_time")
		return
	}
	name := p.expectLabel()
	r.Unwrap = &Unwrap{Label: name.text, convert: convertNumber}
	if !p.peek().is("(") {
		return
	}
	switch {
	case name.is("bytes"):
		r.Unwrap.convert = convertBytes
	case name.is("duration", "duration_seconds"):
		r.Unwrap.convert = convertDuration
	default:
		p.failf(name, "the conversion %s is not supported; use duration or bytes", name)
	}
	p.openParen()
	r.Unwrap.Label = p.expectLabel().text
	p.closeParen()
}

// parseStage parses the stage after a "|".
func (p *parser) parseStage() stage {
	switch {
	case p.accept("json"):
		return p.parseJSON()
	case p.accept("logfmt"):
		return p.parseLogfmt()
	case p.accept("unpack"):
		return unpackParser{}
	case p.accept("pattern"):
		t := p.expectString()
		s, err := newPatternParser(t.text)
		p.failOnError(t, err)
		return s
	case p.accept("regexp"):
		return p.parseRegexp()
	case p.accept("line_format"):
		return lineFormat{p.parseTemplate()}
	case p.accept("label_format"):
		return p.parseLabelFormat()
	case p.accept("decolorize"):
		return decolorize{}
	case p.accept("drop"):
		return dropLabels(p.parseLabelChoices())
	case p.accept("keep"):
		return keepLabels(p.parseLabelChoices())
	}
	return p.parseAnyFilter()
}

func (p *parser) parseLineFilter(op token) stage {
	f := &lineFilter{negated: op.is("!=", "!~", "!>")}
	for {
		f.alternatives = append(f.alternatives, p.parseTextMatcher(op))
		if !p.accept("or") {
			return f
		}
	}
}

func (p *parser) parseTextMatcher(op token) textMatcher {
	if p.peek().is("ip") {
		if !op.is("|=", "!=") {
			p.failf(op, "ip() needs the operator |= or !=, not %s", op)
		}
		return p.parseIPRange()
	}
	t := p.expectString()
	switch {
	case op.is("|~", "!~"):
		re := p.compileRegexp(t, "", "")
		if p.err != nil {
			return nil
		}
		return newRegexpMatcher(re)
	case op.is("|>", "!>"):
		m, err := newPatternMatcher(t.text)
		p.failOnError(t, err)
		return m
	}
	return substring(t.text)
}

func (p *parser) parseIPRange() ipRange {
	p.expect("ip")
	p.openParen()
	t := p.expectString()
	r, err := newIPRange(t.text)
	p.failOnError(t, err)
	p.closeParen()
	return r
}

// parseExtractions calls add for each item of a list such as a="b.c", d. For an item without an
// expression, such as d, the label's name is also the expression.
func (p *parser) parseExtractions(add func(label, expression token)) {
	for p.peek().kind == nameToken {
		label := p.next()
		expression := label
		if p.accept("=") {
			expression = p.expectString()
		}
		add(label, expression)
		if !p.accept(",") {
			return
		}
	}
}

func (p *parser) parseJSON() stage {
	var s jsonPathParser
	p.parseExtractions(func(label, expression token) {
		path, err := parseJSONPath(expression.text)
		p.failOnError(expression, err)
		s = append(s, jsonExtraction{[]byte(label.text), path})
	})
	if s == nil {
		return jsonParser{}
	}
	return s
}

func (p *parser) parseLogfmt() stage {
	s := &logfmtParser{}
	for p.peek().kind == flagToken {
		switch flag := p.next(); flag.text {
		case "--strict":
			s.strict = true
		case "--keep-empty":
			s.keepEmpty = true
		default:
			p.failf(flag, "the flag %s is not supported; use --strict or --keep-empty", flag)
		}
	}
	p.parseExtractions(func(label, expression token) {
		key := appendLabelName(nil, []byte(strings.Trim(expression.text, `" `)))
		if len(key) == 0 {
			p.failf(expression, "the logfmt key for %s is empty", label)
		}
		s.extractions = append(s.extractions, logfmtExtraction{[]byte(label.text), key})
	})
	return s
}

func (p *parser) parseRegexp() stage {
	t := p.expectString()
	re := p.compileRegexp(t, "", "")
	if p.err != nil {
		return nil
	}
	s, err := newRegexpParser(re)
	p.failOnError(t, err)
	return s
}

func (p *parser) parseTemplate() *stageTemplate {
	t := p.expectString()
	f, err := newStageTemplate(t.text)
	p.failOnError(t, err)
	return f
}

func (p *parser) parseLabelFormat() stage {
	var s labelFormat
	for {
		label := p.expectLabel()
		if label.text == errorLabel {
			p.failf(label, "label_format cannot set %s", errorLabel)
		}
		if slices.ContainsFunc(s, func(a assignment) bool { return string(a.label) == label.text }) {
			p.failf(label, "label_format sets %s twice; use a second label_format stage", label)
		}
		p.expect("=")
		a := assignment{label: []byte(label.text)}
		if p.peek().kind == nameToken {
			a.source = p.next().text
		} else {
			a.format = p.parseTemplate()
		}
		s = append(s, a)
		if !p.accept(",") {
			return s
		}
	}
}

// parseLabelChoices parses the list after "drop" or "keep". A plain name matches any value.
func (p *parser) parseLabelChoices() []*Matcher {
	var matchers []*Matcher
	for {
		label := p.expectLabel()
		if p.peek().is(matchOperators...) {
			matchers = append(matchers, p.parseMatcher(label))
		} else {
			matchers = append(matchers, &Matcher{Name: label.text, Value: ".*", Regexp: anyValue})
		}
		if !p.accept(",") {
			return matchers
		}
	}
}

// parseAnyFilter parses label filters that are joined by "or".
func (p *parser) parseAnyFilter() stage {
	filters := anyFilter{p.parseAllFilter()}
	for p.accept("or") {
		filters = append(filters, p.parseAllFilter())
	}
	if len(filters) == 1 {
		return filters[0]
	}
	return filters
}

// parseAllFilter parses label filters that are joined by "and", a comma or a space.
func (p *parser) parseAllFilter() stage {
	filters := allFilter{p.parseLabelFilter()}
	for {
		hasConjunction := p.accept("and", ",")
		startsFilter := p.peek().is("(") || p.peek().kind == nameToken && !p.peek().is("or")
		if !hasConjunction && !startsFilter {
			break
		}
		filters = append(filters, p.parseLabelFilter())
	}
	if len(filters) == 1 {
		return filters[0]
	}
	return filters
}

func (p *parser) parseLabelFilter() stage {
	if p.peek().is("(") {
		p.openParen()
		f := p.parseAnyFilter()
		p.closeParen()
		return f
	}
	label := p.expectKind(nameToken, "a label filter or a stage such as json")
	op := p.peek()
	if !op.is(matchOperators...) && !op.is(comparisons...) {
		p.failf(label, `the stage %s is not supported; if it is a label, `+
			`add a comparison such as ="text" or > 5`, label)
		return nil
	}
	value := p.tokens[1]
	if value.kind == stringToken || op.is("=~", "!~") {
		return p.parseMatcher(label)
	}
	p.next()
	if value.is("ip") && op.is("=", "!=") {
		return &ipFilter{label: label.text, negated: op.is("!="), addresses: p.parseIPRange()}
	}
	f := &numberFilter{label: label.text, op: op.text}
	f.value, f.convert = p.parseQuantity()
	return f
}

// parseQuantity parses a number, duration or size, and returns the converter for labels of that type.
func (p *parser) parseQuantity() (float64, converter) {
	t := p.parseSigned("a quoted string, number, duration or size")
	if n, err := strconv.ParseFloat(t.text, 64); err == nil {
		return n, convertNumber
	}
	if d, ok := ParseDuration(t.text); ok {
		return d.Seconds(), convertDuration
	}
	size, err := convertBytes([]byte(t.text))
	if err != nil {
		p.failf(t, "expected a number, a duration such as 1.5s or a size such as 20KB, found %s", t)
	}
	return size, convertBytes
}
