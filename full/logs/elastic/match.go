package elastic

import (
	"cmp"
	"slices"
	"strings"

	"dongne/full/internal/unicode15"
	"dongne/full/logs/query"
)

// This file builds conditions on a single field. Both the JSON query DSL and query_string use them.

// maxSlop limits how far the tokens of a phrase may be from their expected positions. It is less
// than the gap of 100 positions that OpenSearch leaves between the elements of an array, so a
// phrase is always within one element.
const maxSlop = 99

// matchOptions describe how the tokens of a query must occur in a text field.
type matchOptions struct {
	all    bool // every token is required, rather than any
	phrase bool
	slop   int  // how many positions the tokens of a phrase may move
	prefix bool // the last token is a prefix; for a keyword field, the entire text is a prefix
}

// matchText returns the condition of a full-text query. It returns nil if the field is a text field and
// the text has no tokens.
func (p *parser) matchText(f field, text string, options matchOptions) (*condition, error) {
	if (isTimeField(f.name) || f.name == indexField) && !options.prefix {
		return p.matchTerm(f, text, false)
	}
	tokens := slices.Collect(analyze(text))
	if len(tokens) == 0 && f.isPlainName() {
		return nil, nil
	}
	if err := cmp.Or(p.countClauses(max(0, len(tokens)-1)), options.validate(tokens)); err != nil {
		return nil, err
	}
	t := p.equalTest(f, text)
	if options.prefix {
		t = &fieldTest{
			keyword:           func(s string) bool { return strings.HasPrefix(s, text) },
			keywordCandidates: func(s selector) *query.Node { return s.substring(text) },
		}
	}
	// If a text consists only of its tokens, a string that matches it as a keyword also matches it
	// as a text. A search of all fields then needs no second pass for the keywords.
	if f.name == "*" && text != "" && strings.Join(tokens, " ") == unicode15.Lower(text) {
		t.keyword = nil
	}
	options.addTextTest(t, tokens)
	return p.matchField(f, t)
}

func (o matchOptions) validate(tokens []string) error {
	if o.slop < 0 || o.slop > maxSlop {
		return parseError("slop must be from 0 to %d, not %d", maxSlop, o.slop)
	}
	repeats := len(slices.Compact(slices.Sorted(slices.Values(tokens)))) < len(tokens)
	if o.phrase && o.slop > 0 && repeats {
		return parseError("slop is not supported for the phrase %s, which repeats a word", tokens)
	}
	return nil
}

// addTextTest sets t.text and t.textCandidates, and if necessary t.allTokens, so that t searches
// text fields for the given tokens.
func (o matchOptions) addTextTest(t *fieldTest, tokens []string) {
	var tests []func(string) bool
	var candidates []func(selector) *query.Node
	for i, want := range tokens {
		if o.prefix && i == len(tokens)-1 {
			tests = append(tests, func(token string) bool { return strings.HasPrefix(token, want) })
			candidates = append(candidates, func(s selector) *query.Node { return s.substring(want) })
		} else {
			tests = append(tests, func(token string) bool { return token == want })
			candidates = append(candidates, func(s selector) *query.Node { return s.token(want) })
		}
	}
	t.text = func(text string) bool {
		return anyToken(text, func(token string) bool {
			return slices.ContainsFunc(tests, func(test func(string) bool) bool { return test(token) })
		})
	}
	if o.phrase && len(tokens) > 1 {
		t.text = func(text string) bool {
			return containsPhrase(slices.Collect(analyze(text)), tokens, o.slop)
		}
	} else if o.all {
		t.allTokens = tests
	}
	t.textCandidates = func(s selector) *query.Node {
		var nodes []*query.Node
		for _, selectToken := range candidates {
			nodes = append(nodes, selectToken(s))
		}
		if o.all || o.phrase || len(nodes) == 0 {
			return query.AllOf(nodes...)
		}
		return query.AnyOf(nodes...)
	}
}

// containsPhrase reports whether tokens contains the phrase, with the given slop. That is the case
// if, for some offset start, each phrase[i] is at a position from start+i to start+i+slop. As in
// Lucene, two tokens can swap places with a slop of 2.
func containsPhrase(tokens, phrase []string, slop int) bool {
	for start := -slop; start < len(tokens); start++ {
		found := true
		for i := 0; i < len(phrase) && found; i++ {
			from := min(max(start+i, 0), len(tokens))
			to := min(start+i+slop+1, len(tokens))
			found = slices.Contains(tokens[from:to], phrase[i])
		}
		if found {
			return true
		}
	}
	return false
}

// matchTerm returns the condition of a term query, whose text is not analyzed.
func (p *parser) matchTerm(f field, text string, ignoreCase bool) (*condition, error) {
	if comparesTime(f.name, text) {
		s, err := p.calendar.parse(text)
		if err != nil {
			return nil, err
		}
		return matchSpan(s), p.countClauses(1)
	}
	if f.name == indexField {
		return matchIndex(text), p.countClauses(1)
	}
	t := p.equalTest(f, text)
	if ignoreCase {
		t.keyword = func(s string) bool { return lowerASCII(s) == lowerASCII(text) }
		t.keywordCandidates = func(s selector) *query.Node { return s.substring(text) }
	}
	// On a text field, OpenSearch compares the term only with each token. This package also
	// compares it with the entire value, because clients that omit .keyword expect an equal value
	// to match.
	t.text = func(s string) bool { return t.keyword(s) || anyToken(s, t.keyword) }
	t.textCandidates = func(s selector) *query.Node {
		return query.AnyOf(s.token(unicode15.Lower(text)), t.keywordCandidates(s))
	}
	return p.matchField(f, t)
}

// equalTest returns a test that accepts the keywords, numbers, dates and booleans that are equal to
// the given text. The caller must add the test for text fields.
func (p *parser) equalTest(f field, text string) *fieldTest {
	t := &fieldTest{
		keyword:           func(s string) bool { return s == text },
		keywordCandidates: func(s selector) *query.Node { return s.equal(text) },
	}
	if isNumber(text) {
		t.number = func(token string) bool { return compareNumbers(token, text) == 0 }
	}
	if text == "true" || text == "false" {
		t.boolean = text
	}
	_, isDate := detectDate(text)
	if isDate && !f.isPattern() || isTimeField(f.name) {
		if s, err := p.calendar.parse(text); err == nil {
			t.date = s.contains
		}
	}
	return t
}

// matchPatterns returns the condition of a prefix, wildcard or regexp query. The tokens of text
// fields are matched with forTokens, and keywords with forKeywords.
func (p *parser) matchPatterns(f field, forTokens, forKeywords *pattern) (*condition, error) {
	return p.matchField(f, &fieldTest{
		text:              func(s string) bool { return anyToken(s, forTokens.MatchString) },
		textCandidates:    func(s selector) *query.Node { return s.substring(forTokens.literal) },
		keyword:           forKeywords.MatchString,
		keywordCandidates: func(s selector) *query.Node { return s.substring(forKeywords.literal) },
	})
}

// matchExists returns the condition that a field has a value, or is an object with a value in it.
func (p *parser) matchExists(name string) (*condition, error) {
	if name == "" {
		return nil, parseError("exists: a field is required")
	}
	if isTimeField(name) || name == indexField || name == "_id" || name == "*" {
		return matchAll(), p.countClauses(1)
	}
	f, memberPattern := field{name: name}, name+".*"
	p.fieldNames = append(p.fieldNames, name, memberPattern)
	isField := func(path string) bool { return f.includes(path, "") || matchGlob(memberPattern, path) }
	isKeyword := func(path string) bool { return f.includes(path, keywordSuffix) }
	return anyOf(
		matchValues(isField, value.exists, query.EveryLine()),
		matchValues(isKeyword, value.hasKeyword, query.EveryLine()),
	), p.countClauses(1)
}

// lowerASCII converts ASCII letters to lower case. The option case_insensitive applies only to
// ASCII letters.
func lowerASCII(text string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, text)
}
