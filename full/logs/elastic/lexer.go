package elastic

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// This file splits Lucene's query syntax into lexemes, as QueryParser.jj in Lucene's classic query
// parser defines them.

type lexemeKind uint8

const (
	lexEnd lexemeKind = iota
	lexAnd
	lexOr
	lexNot // NOT, ! or -
	lexPlus
	lexOpen
	lexClose
	lexColon
	lexBoost      // ^2
	lexSlop       // ~ or ~2
	lexBare       // a +, - or ! followed by a space, which Lucene treats as a term
	lexPhrase     // "a b"
	lexRegexp     // /a.*/
	lexRange      // [1 TO 5}
	lexTerm       // word
	lexStar       // *
	lexPrefix     // word*
	lexWildcard   // w?r*d
	lexWhitespace // never returned
)

// A lexeme is a unit of the query syntax. Its text still has its delimiters and escapes.
type lexeme struct {
	kind lexemeKind
	text string
}

const (
	spaceSyntax     = `[ \t\n\r\x{3000}]`
	termStartSyntax = `(?:\\.|[^ \t\n\r\x{3000}+\-!():^\[\]"{}~*?\\/])`
	termCharSyntax  = `(?:` + termStartSyntax + `|[+-])`
	phraseSyntax    = `"(?:\\.|[^"\\])*"`
	boundSyntax     = `(` + phraseSyntax + `|[^ \]}]+)`
	rangeSyntax     = `[\[{]\s*` + boundSyntax + ` \s*TO \s*` + boundSyntax + `\s*[\]}]`
)

var rangeBounds = compileAnchored(rangeSyntax)

// lexerRules define the lexemes. The longest match wins. If two matches have the same length, the
// earlier rule wins.
var lexerRules = []struct {
	kind   lexemeKind
	syntax *regexp.Regexp
}{
	{lexWhitespace, compileAnchored(spaceSyntax + `+`)},
	{lexAnd, compileAnchored(`AND|&&`)},
	{lexOr, compileAnchored(`OR|\|\|`)},
	{lexNot, compileAnchored(`NOT|!|-`)},
	{lexPlus, compileAnchored(`\+`)},
	{lexOpen, compileAnchored(`\(`)},
	{lexClose, compileAnchored(`\)`)},
	{lexColon, compileAnchored(`:`)},
	{lexBoost, compileAnchored(`\^\d+(?:\.\d+)?`)},
	{lexSlop, compileAnchored(`~(?:\d+(?:\.\d+)?)?` + termCharSyntax + `*`)},
	{lexBare, compileAnchored(`[+\-!]` + spaceSyntax)},
	{lexPhrase, compileAnchored(phraseSyntax)},
	{lexRegexp, compileAnchored(`/(?:\\/|[^/])*/`)},
	{lexRange, rangeBounds},
	{lexTerm, compileAnchored(termStartSyntax + termCharSyntax + `*`)},
	{lexStar, compileAnchored(`\*`)},
	{lexPrefix, compileAnchored(termStartSyntax + termCharSyntax + `*\*`)},
	{lexWildcard, compileAnchored(`(?:` + termStartSyntax + `|[*?])(?:` + termCharSyntax + `|[*?])*`)},
}

func compileAnchored(syntax string) *regexp.Regexp {
	return regexp.MustCompile(`(?s)^(?:` + syntax + `)`)
}

// lex returns the lexemes of a query.
func lex(text string) ([]lexeme, error) {
	var lexemes []lexeme
	for text != "" {
		var longest lexeme
		for _, rule := range lexerRules {
			if match := rule.syntax.FindString(text); len(match) > len(longest.text) {
				longest = lexeme{rule.kind, match}
			}
		}
		if longest.text == "" {
			return nil, fmt.Errorf("invalid syntax at [%.20s]; "+
				"to search for a special character, put a backslash before it", text)
		}
		if longest.kind != lexWhitespace {
			lexemes = append(lexemes, longest)
		}
		text = text[len(longest.text):]
	}
	return lexemes, nil
}

// unescape removes the backslashes from a text, and decodes \uXXXX.
func unescape(text string) (string, error) {
	var units []uint16
	for text != "" {
		if hex, ok := strings.CutPrefix(text, `\u`); ok {
			unit, err := strconv.ParseUint(hex[:min(4, len(hex))], 16, 16)
			if err != nil || len(hex) < 4 {
				return "", errors.New(`want four hexadecimal digits after \u`)
			}
			units = append(units, uint16(unit))
			text = hex[4:]
			continue
		}
		text = strings.TrimPrefix(text, `\`)
		if text == "" {
			return "", errors.New("a term cannot end with a backslash")
		}
		r, size := utf8.DecodeRuneInString(text)
		units = utf16.AppendRune(units, r)
		text = text[size:]
	}
	return string(utf16.Decode(units)), nil
}
