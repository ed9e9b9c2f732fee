package elastic

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

const (
	maxDepth   = 50   // for nested queries
	maxClauses = 1024 // OpenSearch's default for indices.query.bool.max_clause_count
)

// A parser parses the queries and aggregations of one search.
type parser struct {
	calendar     calendar
	clauses      int
	aggregations int
	typeChecks   []typeCheck // must pass before the search runs
	fieldNames   []string    // the names and patterns of all fields that the search uses
}

// countClauses adds to the number of clauses, and fails if the search has too many.
func (p *parser) countClauses(n int) error {
	p.clauses += n
	if p.clauses > maxClauses {
		return badRequest("too_many_clauses", "a search may have at most %d terms", maxClauses)
	}
	return nil
}

func (p *parser) requireType(check typeCheck) {
	if !slices.Contains(p.typeChecks, check) {
		p.typeChecks = append(p.typeChecks, check)
	}
}

// scoring holds the option boost, which every query accepts. It is ignored, because it affects only
// the score.
type scoring struct{ Boost any }

// parseQuery parses a query of the JSON query DSL.
func (p *parser) parseQuery(raw json.RawMessage, depth int) (*condition, error) {
	if depth > maxDepth {
		return nil, parseError("query: queries are nested more than %d levels deep", maxDepth)
	}
	kind, body, err := decodeMember(raw, "query")
	if err != nil {
		return nil, err
	}
	switch kind {
	case "match_all":
		return matchAll(), cmp.Or(decode(body, &scoring{}, kind), p.countClauses(1))
	case "match_none":
		return matchNone(), cmp.Or(decode(body, &scoring{}, kind), p.countClauses(1))
	case "bool":
		return p.parseBool(body, depth)
	case "constant_score":
		var options struct {
			scoring
			Filter json.RawMessage
		}
		if err := decode(body, &options, kind); err != nil {
			return nil, err
		}
		return p.parseQuery(options.Filter, depth+1)
	case "exists":
		var options struct {
			scoring
			Field string
		}
		if err := decode(body, &options, kind); err != nil {
			return nil, err
		}
		return p.matchExists(options.Field)
	case "query_string":
		return p.parseQueryString(body)
	case "multi_match":
		return p.parseMultiMatch(body)
	case "match", "match_phrase", "term", "terms", "prefix", "wildcard", "regexp", "range":
		return p.parseFieldQuery(kind, body)
	}
	return nil, parseError("query: [%s] is not supported", kind)
}

// parseQueries parses one query or an array of queries.
func (p *parser) parseQueries(raw json.RawMessage, depth int) ([]*condition, error) {
	queries, err := decodeList(raw, "bool")
	if err != nil {
		return nil, err
	}
	conditions := make([]*condition, len(queries))
	for i, raw := range queries {
		conditions[i], err = p.parseQuery(raw, depth)
		if err != nil {
			return nil, err
		}
	}
	return conditions, nil
}

func (p *parser) parseBool(raw json.RawMessage, depth int) (*condition, error) {
	options := struct {
		scoring
		Must, Filter, Should json.RawMessage
		MustNot              json.RawMessage `json:"must_not"`
		MinShould            json.RawMessage `json:"minimum_should_match"`
		AdjustPureNegative   boolOption      `json:"adjust_pure_negative"`
	}{AdjustPureNegative: true}
	if err := cmp.Or(decode(raw, &options, "bool"), p.countClauses(1)); err != nil {
		return nil, err
	}
	must, mustErr := p.parseQueries(options.Must, depth+1)
	filter, filterErr := p.parseQueries(options.Filter, depth+1)
	should, shouldErr := p.parseQueries(options.Should, depth+1)
	mustNot, mustNotErr := p.parseQueries(options.MustNot, depth+1)
	minShould, minErr := parseMinShould(options.MinShould, len(should))
	if err := cmp.Or(mustErr, filterErr, shouldErr, mustNotErr, minErr); err != nil {
		return nil, err
	}
	if len(must)+len(filter)+len(should) == 0 {
		if len(mustNot) > 0 && !options.AdjustPureNegative {
			return matchNone(), nil
		}
		minShould = 0 // OpenSearch ignores minimum_should_match in this case
	}
	b := boolQuery{
		must:      append(must, filter...),
		should:    should,
		mustNot:   mustNot,
		minShould: minShould,
	}
	return b.condition(), nil
}

// parseMinShould returns how many of a bool query's "should" clauses must match. If
// minimum_should_match is negative, it is the number or percentage of clauses that are allowed not
// to match.
func parseMinShould(raw json.RawMessage, clauses int) (int, error) {
	if isAbsent(raw) {
		return 0, nil
	}
	text, isPercent := strings.CutSuffix(strings.Trim(string(raw), `"`), "%")
	parsed, err := strconv.ParseInt(text, 10, 16)
	if err != nil {
		return 0, parseError(
			"bool: minimum_should_match must be an integer or a percentage, not %s", raw)
	}
	n := int(parsed)
	if isPercent {
		n = n * clauses / 100
	}
	if parsed < 0 {
		return max(0, clauses+n), nil
	}
	return n, nil
}

// parseFieldQuery parses a query of the form {"field": value} or {"field": {options}}.
func (p *parser) parseFieldQuery(kind string, raw json.RawMessage) (*condition, error) {
	var ignored []string
	if kind == "terms" {
		ignored = []string{"boost"}
	}
	name, body, err := decodeMember(raw, kind, ignored...)
	if err != nil {
		return nil, err
	}
	f := field{name: name}
	if name == "" || f.isPattern() {
		return nil, parseError("%s: want the name of one field, not [%s]", kind, name)
	}
	switch kind {
	case "match", "match_phrase":
		return p.parseMatch(kind, f, body)
	case "terms":
		return p.parseTerms(f, body)
	case "range":
		return p.parseRange(f, body)
	}
	return p.parseTermLevel(kind, f, body)
}

// fullTextOptions are the options of match, match_phrase and multi_match.
type fullTextOptions struct {
	scoring
	Query    json.RawMessage
	Operator string
	Slop     int
	Lenient  boolOption
}

func (p *parser) parseMatch(kind string, f field, raw json.RawMessage) (*condition, error) {
	var options fullTextOptions
	if !isObject(raw) {
		options.Query = raw
	} else if err := decode(raw, &options, kind); err != nil {
		return nil, err
	}
	f.lenient = bool(options.Lenient)
	return p.matchFullText(kind, []field{f}, options, kind == "match_phrase")
}

func (p *parser) parseMultiMatch(raw json.RawMessage) (*condition, error) {
	var options struct {
		fullTextOptions
		Fields     []string
		Type       string
		TieBreaker any `json:"tie_breaker"`
	}
	if err := decode(raw, &options, "multi_match"); err != nil {
		return nil, err
	}
	if !slices.Contains([]string{"", "best_fields", "most_fields", "phrase"}, options.Type) {
		return nil, parseError("multi_match: the type [%s] is not supported", options.Type)
	}
	fields := parseFields(options.Fields, bool(options.Lenient))
	return p.matchFullText("multi_match", fields, options.fullTextOptions, options.Type == "phrase")
}

func (p *parser) matchFullText(
	kind string, fields []field, options fullTextOptions, phrase bool,
) (*condition, error) {
	text, textErr := decodeScalar(options.Query, kind)
	all, operatorErr := parseOperator(options.Operator)
	if err := cmp.Or(textErr, operatorErr); err != nil {
		return nil, err
	}
	c, err := matchAnyField(fields, func(f field) (*condition, error) {
		return p.matchText(f, text, matchOptions{all: all, phrase: phrase, slop: options.Slop})
	})
	return cmp.Or(c, matchNone()), err
}

// parseFields parses a list of field names, and removes boosts such as ^2. An empty list means
// every field.
func parseFields(names []string, lenient bool) []field {
	if len(names) == 0 {
		names = []string{"*"}
	}
	var fields []field
	for _, name := range names {
		name, _, _ = strings.Cut(name, "^")
		fields = append(fields, field{name: name, lenient: lenient})
	}
	return fields
}

// matchAnyField calls build for each field, and returns the condition that at least one of the
// results matches. It ignores nil results, and returns nil if all of them are nil.
func matchAnyField(fields []field, build func(field) (*condition, error)) (*condition, error) {
	if len(fields) > maxClauses {
		return nil, parseError("a query may name at most %d fields", maxClauses)
	}
	var conditions []*condition
	for _, f := range fields {
		c, err := build(f)
		if err != nil {
			return nil, err
		}
		if c != nil {
			conditions = append(conditions, c)
		}
	}
	if len(conditions) == 0 {
		return nil, nil
	}
	return anyOf(conditions...), nil
}

// parseOperator reports whether an operator is AND. The default is OR.
func parseOperator(name string) (isAnd bool, err error) {
	isAnd = strings.EqualFold(name, "and")
	if !isAnd && name != "" && !strings.EqualFold(name, "or") {
		return false, parseError("the operator must be AND or OR, not [%s]", name)
	}
	return isAnd, nil
}

// parseTermLevel parses a term, prefix, wildcard or regexp query.
func (p *parser) parseTermLevel(kind string, f field, raw json.RawMessage) (*condition, error) {
	var options struct {
		scoring
		Value, Wildcard json.RawMessage
		CaseInsensitive bool `json:"case_insensitive"`
	}
	if !isObject(raw) {
		options.Value = raw
	} else if err := decode(raw, &options, kind); err != nil {
		return nil, err
	}
	text, err := decodeScalar(firstPresent(options.Value, options.Wildcard), kind)
	if err != nil {
		return nil, err
	}
	var syntax patternSyntax
	switch {
	case kind == "term", kind == "wildcard" && f.name == indexField:
		return p.matchTerm(f, text, options.CaseInsensitive)
	case kind == "prefix" && f.name == indexField:
		return p.matchTerm(f, text+"*", false)
	case kind == "prefix":
		syntax = prefixSyntax
	case kind == "wildcard":
		syntax = wildcardSyntax
	default:
		syntax = regexpSyntax
	}
	compiled, err := compilePattern(syntax, text, options.CaseInsensitive)
	if err != nil {
		return nil, err
	}
	return p.matchPatterns(f, compiled, compiled)
}

func (p *parser) parseTerms(f field, raw json.RawMessage) (*condition, error) {
	if raw[0] != '[' {
		return nil, parseError("terms: want an array of values")
	}
	values, err := decodeList(raw, "terms")
	if err != nil {
		return nil, err
	}
	conditions := make([]*condition, len(values))
	for i, raw := range values {
		text, err := decodeScalar(raw, "terms")
		if err != nil {
			return nil, err
		}
		conditions[i], err = p.matchTerm(f, text, false)
		if err != nil {
			return nil, err
		}
	}
	return anyOf(conditions...), nil
}

func (p *parser) parseRange(f field, raw json.RawMessage) (*condition, error) {
	options := struct {
		scoring
		GT, GTE, LT, LTE, From, To json.RawMessage
		IncludeLower               bool `json:"include_lower"`
		IncludeUpper               bool `json:"include_upper"`
		Format                     string
		TimeZone                   string `json:"time_zone"`
	}{IncludeLower: true, IncludeUpper: true}
	if err := decode(raw, &options, "range"); err != nil {
		return nil, err
	}
	low, lowErr := parseBound(options.GT, options.GTE, options.From, options.IncludeLower)
	high, highErr := parseBound(options.LT, options.LTE, options.To, options.IncludeUpper)
	c, zoneErr := p.calendar.withOptions(options.Format, options.TimeZone)
	if err := cmp.Or(lowErr, highErr, zoneErr); err != nil {
		return nil, err
	}
	if !low.set && !high.set {
		return p.matchExists(f.name)
	}
	r := valueRange{low, high}
	return p.matchRange(f, r, r, c)
}

// parseBound parses one end of a range. The three JSON arguments are the options that can specify
// that end, such as gt, gte and from. At most one of them may be present. If fromOrTo is the one,
// include specifies whether the bound is inclusive.
func parseBound(exclusive, inclusive, fromOrTo json.RawMessage, include bool) (bound, error) {
	present := slices.DeleteFunc([]json.RawMessage{exclusive, inclusive, fromOrTo}, isAbsent)
	if len(present) == 0 {
		return bound{}, nil
	}
	if len(present) > 1 {
		return bound{}, parseError("range: want at most one lower bound and one upper bound")
	}
	text, err := decodeScalar(present[0], "range")
	if isAbsent(fromOrTo) {
		include = isAbsent(exclusive)
	}
	return bound{text: text, set: true, inclusive: include}, err
}
