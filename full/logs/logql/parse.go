package logql

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	maxQueryBytes         = 128 << 10 // as in Loki
	maxNestingDepth       = 50
	maxOperands           = 500
	maxRegexpInstructions = 200_000 // for all regular expressions in a query together
)

// Parse parses and validates a log query or a metric query. Any error is an *Error.
func Parse(query string) (Expr, error) {
	if len(query) > maxQueryBytes {
		message := fmt.Sprintf("the query has %d bytes; the limit is %d", len(query), maxQueryBytes)
		return nil, newError(query, 0, message)
	}
	tokens, err := lex(query)
	if err != nil {
		return nil, err
	}
	p := &parser{query: query, tokens: tokens}
	e := p.parseBinary(0)
	p.expectKind(endToken, "the end of the query")
	if p.err != nil {
		return nil, p.err
	}
	recordOuterLabels(e, nil)
	return e, nil
}

// parser is a recursive descent parser. It records the first error and then skips to the end of the
// query, which ends all of its loops. Its methods therefore return no errors, and their results are
// incomplete after a failure.
type parser struct {
	query  string
	tokens []token // not consumed yet; the endToken always remains
	err    *Error

	depth, operands, regexpInstructions int
}

func (p *parser) failf(position token, format string, args ...any) {
	if p.err == nil {
		p.err = newError(p.query, position.offset, fmt.Sprintf(format, args...))
	}
	p.tokens = p.tokens[len(p.tokens)-1:]
}

// failOnError records err as a parse error at a token, unless err is nil.
func (p *parser) failOnError(position token, err error) {
	if err != nil {
		p.failf(position, "%v", err)
	}
}

func (p *parser) peek() token { return p.tokens[0] }

func (p *parser) next() token {
	t := p.peek()
	if t.kind != endToken {
		p.tokens = p.tokens[1:]
	}
	return t
}

// is reports whether t is one of the given symbols or keywords. Keywords are not case-sensitive.
func (t token) is(texts ...string) bool {
	if t.kind != symbolToken && t.kind != nameToken {
		return false
	}
	return slices.Contains(texts, strings.ToLower(t.text))
}

// accept consumes the next token if it is one of the given symbols or keywords, and reports whether
// it did.
func (p *parser) accept(texts ...string) bool {
	found := p.peek().is(texts...)
	if found {
		p.next()
	}
	return found
}

func (p *parser) expect(symbol string) {
	if !p.accept(symbol) {
		p.failf(p.peek(), "expected %q, found %s", symbol, p.peek())
	}
}

func (p *parser) expectKind(kind tokenKind, description string) token {
	t := p.next()
	if t.kind != kind {
		p.failf(t, "expected %s, found %s", description, t)
	}
	return t
}

func (p *parser) expectLabel() token  { return p.expectKind(nameToken, "a label name") }
func (p *parser) expectString() token { return p.expectKind(stringToken, "a quoted string") }

// openParen consumes an opening parenthesis, and fails if parentheses are nested too deeply.
func (p *parser) openParen() {
	p.depth++
	if p.depth > maxNestingDepth {
		p.failf(p.peek(), "parentheses are nested more than %d levels deep", maxNestingDepth)
	}
	p.expect("(")
}

// closeParen consumes the parenthesis that closes the one from openParen.
func (p *parser) closeParen() {
	p.depth--
	p.expect(")")
}

// parseList calls parseItem for each item of a comma-separated list, up to a closing symbol that
// it does not consume. The list may be empty and may end with a comma.
func (p *parser) parseList(closing string, parseItem func()) {
	for !p.peek().is(closing) {
		parseItem()
		if !p.accept(",") {
			return
		}
	}
}

// parseSigned consumes an optional sign and a number token, and returns the token. If the sign is a
// minus, it is prepended to the token's text.
func (p *parser) parseSigned(description string) token {
	sign := p.peek()
	p.accept("+", "-")
	t := p.expectKind(numberToken, description)
	if sign.is("-") {
		t.text = "-" + t.text
	}
	return t
}

func (p *parser) parseNumber() float64 {
	t := p.parseSigned("a number")
	n, err := strconv.ParseFloat(t.text, 64)
	if err != nil {
		p.failf(t, "expected a number, found %s", t)
	}
	return n
}

func (p *parser) parseDuration() time.Duration {
	t := p.parseSigned("a duration such as 5m")
	d, ok := ParseDuration(t.text)
	if !ok {
		p.failf(t, "expected a duration such as 5m, of at most 100y, found %s", t)
	}
	return d
}

// compileRegexp compiles the regular expression in t with a prefix and a suffix around it. The
// result is valid only if parsing has not failed.
func (p *parser) compileRegexp(t token, prefix, suffix string) sizedRegexp {
	re, err := compileSized(prefix, t.text, suffix, maxRegexpInstructions-p.regexpInstructions)
	p.failOnError(t, err)
	p.regexpInstructions += re.instructions
	return re
}
