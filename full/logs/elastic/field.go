package elastic

import (
	"slices"
	"strings"

	"dongne/full/logs/line"
	"dongne/full/logs/query"
)

// A field is a field name in a query. It can end with .keyword, and it can be a pattern with *.
type field struct {
	name    string
	lenient bool // a value of the wrong type for the field is not an error
}

func (f field) isPattern() bool { return strings.Contains(f.name, "*") }

// isPlainName reports whether the field's name is neither a pattern nor ends with .keyword. Such a
// name refers to exactly one field.
func (f field) isPlainName() bool { return !f.isPattern() && !strings.HasSuffix(f.name, keywordSuffix) }

// includes reports whether the field's name matches the given path followed by suffix, which is ""
// or keywordSuffix. A pattern never matches the time field or _index.
func (f field) includes(path, suffix string) bool {
	if f.isPattern() && (isTimeField(path) || path == indexField) {
		return false
	}
	return f.name == "*" || matchGlob(f.name, path+suffix)
}

// selector returns an index selector that covers the field's values. Its path is the field's name
// without the given suffix.
func (f field) selector(suffix string) selector {
	if f.isPattern() {
		return ""
	}
	return selector(strings.TrimSuffix(f.name, suffix))
}

// A fieldTest decides which values of a field match. It has one test for each type of value. The
// test for numbers is nil if the query's text is not a number, and the test for dates is nil if
// that text is not a date.
type fieldTest struct {
	text    func(string) bool // tests the tokens of a string
	keyword func(string) bool // nil if the text test accepts every keyword that matches
	number  func(token string) bool
	date    func(ns int64) bool // if set, it is used instead of the text test for dates
	boolean string              // the boolean that matches: "true", "false", or "" for neither

	// allTokens is set for queries that require several tokens, which can be in different elements
	// of an array. Each of these tests must accept at least one token of the field. The text test
	// above is then used only to select candidates.
	allTokens []func(string) bool

	// These functions return index queries that select at least the lines that can pass the text
	// test and the keyword test.
	textCandidates, keywordCandidates func(selector) *query.Node
}

// matchField returns a condition that matches the documents in which field f passes the test t.
func (p *parser) matchField(f field, t *fieldTest) (*condition, error) {
	// Only a query for a number can use the stored value of a time field.
	unsupportedOnTime := isTimeField(f.name) && t.number == nil
	if unsupportedOnTime || f.name == indexField || f.name == "_id" {
		return nil, parseError("this kind of query is not supported on the field [%s]", f.name)
	}
	if err := p.countClauses(1); err != nil {
		return nil, err
	}
	p.fieldNames = append(p.fieldNames, f.name)
	include := func(path string) bool { return f.includes(path, "") }
	c := matchValues(include, t.matches, t.candidates(f.selector("")))
	if len(t.allTokens) > 1 {
		c.exact = false
		c.matches = func(d *document) bool {
			return slices.ContainsFunc(d.layout.paths, func(path string) bool {
				return include(path) && t.matchesAllTokens(d.get(path))
			})
		}
	}
	if f.isPlainName() {
		if !f.lenient {
			p.requireType(typeCheck{
				path:     f.name,
				strings:  true,
				numbers:  t.number != nil,
				booleans: t.boolean != "",
			})
		}
		return c, nil
	}
	if t.keyword == nil {
		return c, nil
	}
	// A name such as a.keyword can mean the keyword subfield of a, or the member "keyword" of an
	// object a. The condition c covers the second meaning.
	return anyOf(c, matchValues(
		func(path string) bool { return f.includes(path, keywordSuffix) },
		func(v value) bool { return v.hasKeyword() && t.keyword(v.text) },
		t.keywordCandidates(f.selector(keywordSuffix)),
	)), nil
}

func (t *fieldTest) candidates(s selector) *query.Node {
	nodes := []*query.Node{t.textCandidates(s)}
	if t.date != nil {
		nodes = append(nodes, s.anyString())
	}
	if t.number != nil {
		// The index cannot find a number, because 500 is also written as 5e2. In a search of several
		// fields, compare the numbers here, so that the strings of most lines are not analyzed.
		nodes = append(nodes, query.Satisfies(string(s), func(kind line.Kind, token []byte) bool {
			return kind == line.Number && (s != "" || t.number(string(token)))
		}))
	}
	if t.boolean != "" {
		nodes = append(nodes, s.equal(t.boolean))
	}
	return query.AnyOf(nodes...)
}

func (t *fieldTest) matches(v value) bool {
	switch v.kind {
	case line.Number:
		return t.number != nil && t.number(v.text)
	case line.True, line.False:
		return v.text == t.boolean
	case line.String:
		if t.date != nil {
			if ns, isDate := detectDate(v.text); isDate {
				return t.date(ns)
			}
		}
		return t.text(v.text)
	}
	return false
}

// matchesAllTokens reports whether every test in t.allTokens passes for at least one of the given
// values.
func (t *fieldTest) matchesAllTokens(values []value) bool {
	for _, test := range t.allTokens {
		passes := func(v value) bool {
			if v.kind == line.String {
				return anyToken(v.text, test)
			}
			return t.matches(v)
		}
		if !slices.ContainsFunc(values, passes) {
			return false
		}
	}
	return true
}

// A typeCheck lists the types of a field that a query or aggregation can work with. A request is
// rejected if the field has values, but none of those types. Without this check, the query
// status:5* would silently match nothing if all statuses are numbers.
type typeCheck struct {
	path                       string
	strings, numbers, booleans bool
}

// selectLines returns an index query. If accepted is true, the query selects the lines in which the
// field has a value of one of the listed types. Otherwise, it selects the lines in which the field
// has a value of another type. A string that contains only a number is always accepted.
func (c typeCheck) selectLines(accepted bool) *query.Node {
	test := func(v value) bool {
		switch v.kind {
		case line.String:
			return accepted == (c.strings || isNumber(v.text))
		case line.Number:
			return accepted == c.numbers
		case line.True, line.False:
			return accepted == c.booleans
		}
		return false
	}
	return matchValues(func(path string) bool { return path == c.path }, test, query.EveryLine()).candidates
}

func (c typeCheck) toError() error {
	if !c.strings {
		return illegalArgument("the aggregation needs numbers, but the field [%s] has none", c.path)
	}
	return badRequest("query_shard_exception",
		"failed to create query: the field [%s] has only numbers or booleans; "+
			"search it for one value of its type, or for a range of numbers", c.path)
}
