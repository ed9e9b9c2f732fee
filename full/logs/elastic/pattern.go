package elastic

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

const maxPatternBytes = 1000 // OpenSearch's default for index.max_regex_length

// A pattern matches entire tokens or keywords.
type pattern struct {
	*regexp.Regexp
	literal string // every match contains this text, ignoring case
}

// A patternSyntax translates a pattern to a regular expression in Go's syntax. It also returns a
// literal text that every match contains. The literal can be empty.
type patternSyntax func(text string) (expression, literal string, err error)

func compilePattern(syntax patternSyntax, text string, ignoreCase bool) (*pattern, error) {
	if len(text) > maxPatternBytes {
		return nil, parseError("the pattern exceeds the limit of %d bytes", maxPatternBytes)
	}
	expression, literal, err := syntax(text)
	if err != nil {
		return nil, err
	}
	flags := "(?s)"
	if ignoreCase {
		flags = "(?si)"
	}
	// Validate the expression before it is wrapped in parentheses, because the parentheses could
	// repair an invalid expression such as a)(b.
	if _, err := regexp.Compile(expression); err != nil {
		return nil, parseError("invalid regular expression [%s]: %v", text, err)
	}
	compiled, err := regexp.Compile(flags + "^(?:" + expression + ")$")
	if err != nil {
		return nil, parseError("invalid regular expression [%s]: %v", text, err)
	}
	return &pattern{compiled, literal}, nil
}

func prefixSyntax(text string) (expression, literal string, err error) {
	return regexp.QuoteMeta(text) + ".*", text, nil
}

// wildcardSyntax translates a pattern in which * is any text, ? is any character, and a backslash
// escapes the next character.
func wildcardSyntax(text string) (expression, literal string, err error) {
	literalRun := "" // the characters since the last wildcard
	escaped := false
	for i, r := range text {
		switch {
		case r == '\\' && !escaped && i < len(text)-1:
			escaped = true
			continue
		case r == '*' && !escaped:
			expression += ".*"
			literalRun = ""
		case r == '?' && !escaped:
			expression += "."
			literalRun = ""
		default:
			expression += regexp.QuoteMeta(string(r))
			literalRun += string(r)
		}
		escaped = false
		if len(literalRun) > len(literal) {
			literal = literalRun
		}
	}
	return expression, literal, nil
}

// regexpSyntax translates the regular expressions of Lucene's class RegExp. It rejects the
// operators that Go lacks, and the expressions that have a different meaning in Go.
func regexpSyntax(text string) (expression, literal string, err error) {
	inClass := false
	previous := rune(0) // the previous character, or 0 if it was escaped
	for rest := text; rest != ""; {
		r, size := utf8.DecodeRuneInString(rest)
		rest = rest[size:]
		next, nextSize := utf8.DecodeRuneInString(rest)
		translated := string(r)
		supported := true
		switch {
		case r == '\\':
			rest = rest[nextSize:]
			translated = `\` + string(next)
			isPunctuation := next < utf8.RuneSelf && !unicode.IsLetter(next) && !unicode.IsDigit(next)
			supported = isPunctuation || strings.ContainsRune("dDsSwW", next)
			r = 0 // becomes previous
		case inClass:
			inClass = r != ']'
			// Reject a [ inside a class, and a ] directly after [ or ^.
			supported = r != '[' && (r != ']' || previous != '[' && previous != '^')
		case r == '[':
			inClass = true
		case r == '^' || r == '$':
			translated = `\` + translated // Lucene has no anchors
		case r == '{':
			supported = unicode.IsDigit(next)
		case r == '?':
			// In Go, (? starts flags, and a ? after a repetition makes it non-greedy.
			supported = !strings.ContainsRune("(*+?}", previous)
		case r == '|':
			// Reject an empty alternative on either side.
			supported = len(expression) > 0 && previous != '(' && previous != '|' &&
				rest != "" && next != ')'
		default:
			supported = !strings.ContainsRune(`@&~<#"`, r)
		}
		if !supported {
			return "", "", parseError("[%s] is not supported in the regular expression [%s]; "+
				"escape punctuation with a backslash to match it literally", translated, text)
		}
		expression += translated
		previous = r
	}
	if compiled, err := regexp.Compile(expression); err == nil {
		literal, _ = compiled.LiteralPrefix()
	}
	return expression, literal, nil
}

// matchGlob reports whether a name matches a pattern in which * is any text.
func matchGlob(pattern, name string) bool {
	prefix, pattern, found := strings.Cut(pattern, "*")
	if !found {
		return name == prefix
	}
	name, found = strings.CutPrefix(name, prefix)
	for found {
		part, rest, more := strings.Cut(pattern, "*")
		if !more {
			return strings.HasSuffix(name, part)
		}
		_, name, found = strings.Cut(name, part)
		pattern = rest
	}
	return false
}
