package elastic

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"dongne/full/internal/unicode15"
)

const maxQueryStringBytes = 32_000 // OpenSearch's default for search.query.max_query_string_length

// queryStringOptions are the options of a query_string query.
type queryStringOptions struct {
	scoring
	Query                *string
	DefaultField         string `json:"default_field"`
	Fields               []string
	DefaultOperator      string     `json:"default_operator"`
	AnalyzeWildcard      boolOption `json:"analyze_wildcard"`
	AllowLeadingWildcard boolOption `json:"allow_leading_wildcard"`
	PhraseSlop           int        `json:"phrase_slop"`
	TimeZone             string     `json:"time_zone"`
	Lenient              boolOption
	Synonyms             any `json:"auto_generate_synonyms_phrase_query"` // ignored
}

// A luceneParser parses Lucene's query syntax. It follows Lucene's classic QueryParser, with the
// extensions of OpenSearch's QueryStringQueryParser:
//
//	query  = { [ AND | OR ] [ + | - | NOT ] clause }
//	clause = [ field ":" ] ( term | "(" query ")" ) [ boost ]
type luceneParser struct {
	*parser
	options       queryStringOptions
	defaultAnd    bool
	zonedCalendar calendar // applies time_zone; not used for phrases, as in OpenSearch
	lexemes       []lexeme // the lexemes that have not been consumed yet
}

func (p *parser) parseQueryString(raw json.RawMessage) (*condition, error) {
	options := queryStringOptions{AllowLeadingWildcard: true}
	if err := decode(raw, &options, "query_string"); err != nil {
		return nil, err
	}
	if options.Query == nil || len(*options.Query) > maxQueryStringBytes {
		return nil, parseError("query_string: want a query of at most %d bytes", maxQueryStringBytes)
	}
	if options.DefaultField != "" {
		if len(options.Fields) > 0 {
			return nil, parseError("query_string: use either fields or default_field")
		}
		options.Fields = []string{options.DefaultField}
	}
	defaultAnd, operatorErr := parseOperator(options.DefaultOperator)
	zonedCalendar, zoneErr := p.calendar.withOptions("", options.TimeZone)
	if err := cmp.Or(operatorErr, zoneErr); err != nil {
		return nil, err
	}
	l := luceneParser{parser: p, options: options, defaultAnd: defaultAnd, zonedCalendar: zonedCalendar}
	c, err := l.parse(*options.Query)
	if err != nil {
		return nil, badRequest("query_shard_exception",
			"Failed to parse query [%.200s]: %v", *options.Query, err)
	}
	return cmp.Or(c, matchNone()), nil
}

// parse returns the condition of a query. It returns a nil condition if the query has no tokens to
// search for, and so do the other methods of luceneParser.
func (l *luceneParser) parse(text string) (*condition, error) {
	var err error
	l.lexemes, err = lex(text)
	if err != nil || len(l.lexemes) == 0 {
		return nil, err
	}
	c, err := l.parseClauses(parseFields(l.options.Fields, bool(l.options.Lenient)), 0)
	if err == nil && l.peek(0) != lexEnd {
		return nil, errors.New("unmatched )")
	}
	return c, err
}

func (l *luceneParser) peek(ahead int) lexemeKind {
	if ahead >= len(l.lexemes) {
		return lexEnd
	}
	return l.lexemes[ahead].kind
}

func (l *luceneParser) next() lexeme {
	if len(l.lexemes) == 0 {
		return lexeme{kind: lexEnd}
	}
	first := l.lexemes[0]
	l.lexemes = l.lexemes[1:]
	return first
}

// nextOf consumes and returns the next lexeme if it has one of the given kinds. Otherwise, it
// returns a lexeme of the kind lexEnd, which then means "none".
func (l *luceneParser) nextOf(kinds ...lexemeKind) lexeme {
	for _, kind := range kinds {
		if l.peek(0) == kind {
			return l.next()
		}
	}
	return lexeme{kind: lexEnd}
}

// A luceneClause is a clause of a query. It is optional unless it is required or prohibited.
type luceneClause struct {
	*condition
	required, prohibited bool
}

// parseClauses parses clauses up to the end of the query or group.
//
// Lucene's operators have no precedence. Each one only marks its two neighbors as required or
// optional (QueryParserBase.addClause). For example, "a OR b AND c" requires b and c, and a has no
// effect.
func (l *luceneParser) parseClauses(fields []field, depth int) (*condition, error) {
	if depth > maxDepth {
		return nil, fmt.Errorf("groups are nested more than %d levels deep", maxDepth)
	}
	var clauses []luceneClause
	for first := true; first || l.peek(0) != lexEnd && l.peek(0) != lexClose; first = false {
		conjunction := lexEnd // no conjunction
		if !first {
			conjunction = l.nextOf(lexAnd, lexOr).kind
		}
		modifier := l.nextOf(lexPlus, lexNot).kind
		if conjunction == lexEnd && modifier == lexEnd {
			l.joinPlainTerms()
		}
		c, err := l.parseClause(fields, depth)
		if err != nil {
			return nil, err
		}
		// AND makes the previous clause required. If the default operator is AND, then OR makes the
		// previous clause optional.
		changesPrevious := conjunction == lexAnd || conjunction == lexOr && l.defaultAnd
		if len(clauses) > 0 && changesPrevious {
			clauses[len(clauses)-1].required = conjunction == lexAnd
		}
		required := modifier == lexPlus || conjunction == lexAnd
		if l.defaultAnd {
			required = conjunction != lexOr
		}
		if c != nil {
			prohibited := modifier == lexNot
			clauses = append(clauses, luceneClause{condition: c, required: required, prohibited: prohibited})
		}
	}
	return combineClauses(clauses), nil
}

func combineClauses(clauses []luceneClause) *condition {
	if len(clauses) == 0 {
		return nil
	}
	var b boolQuery
	for _, c := range clauses {
		switch {
		case c.prohibited:
			b.mustNot = append(b.mustNot, c.condition)
		case c.required:
			b.must = append(b.must, c.condition)
		default:
			b.should = append(b.should, c.condition)
		}
	}
	return b.condition()
}

// joinPlainTerms joins the next terms into one if only spaces separate them, as Lucene's MultiTerm
// rule does. The joined terms are then analyzed together, and a keyword field must equal the entire
// joined text.
func (l *luceneParser) joinPlainTerms() {
	for l.peek(0) == lexTerm && l.peek(1) == lexTerm {
		switch l.peek(2) {
		case lexColon, lexStar, lexSlop, lexBoost, lexAnd, lexOr:
			return
		}
		first := l.next()
		l.lexemes[0].text = first.text + " " + l.lexemes[0].text
	}
}

func (l *luceneParser) parseClause(fields []field, depth int) (*condition, error) {
	if (l.peek(0) == lexTerm || l.peek(0) == lexStar) && l.peek(1) == lexColon {
		name, err := unescape(l.next().text)
		if err != nil {
			return nil, err
		}
		l.next()
		fields = []field{{name: name, lenient: bool(l.options.Lenient)}}
	}
	term := l.next()
	if term.kind == lexOpen {
		c, err := l.parseClauses(fields, depth+1)
		if err == nil && l.next().kind != lexClose {
			return nil, errors.New("unmatched (")
		}
		l.nextOf(lexBoost)
		return c, err
	}
	// A boost can come before or after the slop, and is ignored.
	l.nextOf(lexBoost)
	slop := l.nextOf(lexSlop).text
	l.nextOf(lexBoost)
	switch {
	case term.kind == lexEnd:
		return nil, errors.New("want a term at the end")
	case term.kind < lexBare: // an operator or punctuation
		return nil, fmt.Errorf("want a term, not [%s]", term.text)
	case slop != "" && term.kind != lexPhrase:
		return nil, fmt.Errorf("the fuzzy query [%s%s] is not supported", term.text, slop)
	}
	return matchAnyField(fields, func(f field) (*condition, error) {
		return l.termCondition(f, term, slop)
	})
}

// termCondition returns the condition for a term in one field.
func (l *luceneParser) termCondition(f field, term lexeme, slop string) (*condition, error) {
	if f.name == "_exists_" && term.kind != lexTerm && term.kind != lexPhrase {
		return nil, fmt.Errorf("want a field name after _exists_, not [%s]", term.text)
	}
	switch term.kind {
	case lexStar:
		return l.matchExists(f.name)
	case lexRange:
		return l.rangeCondition(f, term.text)
	case lexPrefix:
		return l.prefixCondition(f, strings.TrimSuffix(term.text, "*"))
	case lexWildcard:
		if !bool(l.options.AllowLeadingWildcard) && strings.ContainsAny(term.text[:1], "*?") {
			return nil, fmt.Errorf("[%s] starts with a wildcard, which is not allowed", term.text)
		}
		return l.patternCondition(f, wildcardSyntax, term.text)
	case lexRegexp:
		return l.patternCondition(f, regexpSyntax, trimDelimiters(term.text))
	case lexBare:
		term.text = term.text[:1]
	case lexPhrase:
		term.text = trimDelimiters(term.text)
	}
	text, err := unescape(term.text)
	if err != nil {
		return nil, err
	}
	options := matchOptions{all: l.defaultAnd, slop: l.options.PhraseSlop}
	options.phrase = term.kind == lexPhrase
	if slop != "" {
		options.slop, err = strconv.Atoi(slop[1:])
		if err != nil {
			return nil, fmt.Errorf("want an integer after ~, not [%s]", slop[1:])
		}
	}
	switch {
	case f.name == "_exists_":
		return l.matchExists(text)
	case !options.phrase && len(text) > 1 && (text[0] == '<' || text[0] == '>'):
		return l.comparisonCondition(f, text)
	case !options.phrase && isTimeField(f.name):
		b := bound{text: text, set: true, inclusive: true}
		return l.matchLuceneRange(f, valueRange{b, b})
	}
	// If the option "fields" is not set, OpenSearch is lenient about types. A single value of the
	// wrong type, as in status:(500 OR unknown), simply matches no line. Several values, as in
	// status:(500 503), are probably a mistake, so they still cause an error.
	if len(l.options.Fields) == 0 && (options.phrase || !strings.Contains(text, " ")) {
		f.lenient = true
	}
	return l.matchText(f, text, options)
}

func trimDelimiters(text string) string { return text[1 : len(text)-1] }

// patternCondition returns the condition for a pattern. Keywords are matched with the unchanged
// pattern. The tokens of text fields are lower case, so they are matched with the pattern in lower
// case.
func (l *luceneParser) patternCondition(
	f field, syntax patternSyntax, text string,
) (*condition, error) {
	forTokens, tokensErr := compilePattern(syntax, unicode15.Lower(text), false)
	forKeywords, keywordsErr := compilePattern(syntax, text, false)
	if err := cmp.Or(keywordsErr, tokensErr); err != nil {
		return nil, err
	}
	return l.matchPatterns(f, forTokens, forKeywords)
}

// prefixCondition returns the condition for a term such as abc*. If the option analyze_wildcard is
// set, as in Grafana's requests, the prefix is split into tokens for a text field. Only the last
// token is then matched as a prefix.
func (l *luceneParser) prefixCondition(f field, escaped string) (*condition, error) {
	prefix, err := unescape(escaped)
	if err != nil {
		return nil, err
	}
	if f.name == indexField {
		return l.matchTerm(f, prefix+"*", false)
	}
	if !l.options.AnalyzeWildcard {
		return l.patternCondition(f, prefixSyntax, prefix)
	}
	return l.matchText(f, prefix, matchOptions{all: l.defaultAnd, prefix: true})
}

// rangeCondition returns the condition for a range such as [1 TO 5}.
func (l *luceneParser) rangeCondition(f field, text string) (*condition, error) {
	parts := rangeBounds.FindStringSubmatch(text)
	low, lowErr := parseLuceneBound(parts[1], strings.HasPrefix(text, "["))
	high, highErr := parseLuceneBound(parts[2], strings.HasSuffix(text, "]"))
	if err := cmp.Or(lowErr, highErr); err != nil {
		return nil, err
	}
	return l.matchLuceneRange(f, valueRange{low, high})
}

func parseLuceneBound(text string, inclusive bool) (bound, error) {
	if text == "*" {
		return bound{}, nil
	}
	if len(text) > 1 && strings.HasPrefix(text, `"`) && strings.HasSuffix(text, `"`) {
		text = trimDelimiters(text)
	}
	text, err := unescape(text)
	return bound{text: text, set: true, inclusive: inclusive}, err
}

// comparisonCondition returns the condition for a term such as >=500.
func (l *luceneParser) comparisonCondition(f field, text string) (*condition, error) {
	b := bound{set: true}
	b.text, b.inclusive = strings.CutPrefix(text[1:], "=")
	if b.text == "" {
		return nil, fmt.Errorf("want a value directly after [%s]", text)
	}
	if text[0] == '>' {
		return l.matchLuceneRange(f, valueRange{low: b})
	}
	return l.matchLuceneRange(f, valueRange{high: b})
}

func (l *luceneParser) matchLuceneRange(f field, r valueRange) (*condition, error) {
	lowerCase := r
	lowerCase.low.text = unicode15.Lower(r.low.text)
	lowerCase.high.text = unicode15.Lower(r.high.text)
	return l.matchRange(f, r, lowerCase, l.zonedCalendar)
}
