package logql

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Error reports an invalid or unsupported query.
type Error struct {
	Line, Column int // start at 1; the column counts characters
	Message      string
}

// Error uses Loki's format, which Grafana shows to users.
func (e *Error) Error() string {
	return fmt.Sprintf("parse error at line %d, col %d: %s", e.Line, e.Column, e.Message)
}

func newError(query string, offset int, message string) *Error {
	before := query[:offset]
	lineStart := strings.LastIndexByte(before, '\n') + 1
	return &Error{
		Line:    strings.Count(before, "\n") + 1,
		Column:  utf8.RuneCountInString(before[lineStart:]) + 1,
		Message: message,
	}
}

type tokenKind uint8

const (
	endToken    tokenKind = iota
	nameToken             // a label, keyword or function
	stringToken           // its text is unquoted
	numberToken           // with an optional unit, as in 1h30m or 5KiB
	flagToken             // such as --strict
	symbolToken
)

type token struct {
	kind   tokenKind
	offset int
	text   string
}

// String describes t for an error message.
func (t token) String() string {
	switch t.kind {
	case endToken:
		return "the end of the query"
	case stringToken:
		return fmt.Sprintf("the string %.40q", t.text)
	}
	return fmt.Sprintf("%.40q", t.text)
}

var (
	// Loki's lexer is based on Go's, so it also skips Go's comments.
	spaceSyntax  = regexp.MustCompile(`^(?:\s|#.*|//.*|/\*(?s:.*?)\*/)*`)
	numberSyntax = regexp.MustCompile(`^\.?\d[\d.]*(?:[eE][+-]\d+)?[\pL\d.]*`)
	flagSyntax   = regexp.MustCompile(`^--[a-z][a-z-]*`)

	twoByteSymbols = []string{"|=", "|~", "|>", "!=", "!~", "!>", "=~", "==", ">=", "<="}
)

// lex splits a query into tokens. The last one is an endToken.
func lex(query string) ([]token, error) {
	var tokens []token
	offset := 0
	for {
		offset += len(spaceSyntax.FindString(query[offset:]))
		rest := query[offset:]
		if rest == "" {
			return append(tokens, token{endToken, offset, ""}), nil
		}
		kind, source := nextToken(rest)
		if source == "" {
			return nil, newError(query, offset, "unterminated string or invalid escape sequence; "+
				"put a regular expression in backticks")
		}
		if source == "/" && strings.HasPrefix(rest, "/*") {
			return nil, newError(query, offset, "unterminated comment")
		}
		if source == "." {
			return nil, newError(query, offset, `a label name cannot contain "."; write a.b as a_b`)
		}
		text := source
		if kind == stringToken {
			text, _ = strconv.Unquote(source) // nextToken has validated it
		}
		tokens = append(tokens, token{kind, offset, text})
		offset += len(source)
	}
}

// nextToken returns the kind and the source text of the token at the start of s. The source text is
// empty if the token is an invalid string literal.
func nextToken(s string) (kind tokenKind, source string) {
	first, size := utf8.DecodeRuneInString(s)
	switch {
	case first == '"' || first == '`':
		source, _ = strconv.QuotedPrefix(s)
		return stringToken, source
	case first == '_' || unicode.IsLetter(first):
		return nameToken, s[:len(s)-len(strings.TrimLeftFunc(s, isNameRune))]
	case numberSyntax.MatchString(s):
		return numberToken, numberSyntax.FindString(s)
	case flagSyntax.MatchString(s):
		return flagToken, flagSyntax.FindString(s)
	case len(s) >= 2 && slices.Contains(twoByteSymbols, s[:2]):
		return symbolToken, s[:2]
	}
	return symbolToken, s[:size]
}

func isNameRune(r rune) bool {
	return r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r)
}
