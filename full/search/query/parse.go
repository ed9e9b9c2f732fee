package query

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"dongne/full/internal/text"
	"dongne/full/internal/unicode15"
)

// The size limits of a query.
const (
	MaxQueryBytes = 2000
	MaxPatterns   = 32 // words, including those in phrases
	MaxDepth      = 20 // nested parentheses
)

// The size limits of a query that Reworded produced.
const (
	maxRewordedBytes    = 16 << 10
	maxRewordedPatterns = 256
)

// FuzzySuffix is a suffix that makes a query word also match similar words. It is a Unicode private
// use character, so users do not type it.
const FuzzySuffix = "\ue000"

const listSeparators = ",;/·、" // these separate words, except between two digits

// Parse parses a query. It compiles words in the given mode, except that words in phrases have
// the modes that Leaf describes. Its errors are of type *Error.
func Parse(input string, mode text.Mode) (*Query, error) {
	return parse(input, mode, MaxQueryBytes, MaxPatterns)
}

// ParseReworded is like Parse, but has higher size limits. It is for the output of Query.Reworded.
func ParseReworded(input string, mode text.Mode) (*Query, error) {
	return parse(input, mode, maxRewordedBytes, maxRewordedPatterns)
}

func parse(input string, mode text.Mode, maxBytes, maxPatterns int) (*Query, error) {
	if err := checkText(input, maxBytes, "query"); err != nil {
		return nil, err
	}
	p := parser{
		text:          strings.Map(toASCIIPunctuation, input),
		mode:          mode,
		wordOperators: true,
		maxPatterns:   maxPatterns,
	}
	root, err := p.parseGroup()
	if err == nil && root == nil { // the query may consist only of operators, so treat them as words
		p.pos, p.wordOperators = 0, false
		root, err = p.parseGroup()
	}
	if err == nil && root == nil && strings.TrimSpace(input) != "" {
		err = &Error{Column: 1, Text: "the query has no words, only punctuation or symbols"}
	}
	if err != nil {
		return nil, err
	}
	return &Query{root, p.patterns}, nil
}

// checkText rejects a string that is too long or is not valid UTF-8. The argument kind is "query"
// or "filter", and is used in the error message.
func checkText(s string, maxBytes int, kind string) error {
	if len(s) > maxBytes {
		return errorAt(s, 0, "the %s is %d bytes long, which exceeds the limit of %d", kind, len(s), maxBytes)
	}
	for i, r := range s {
		if _, n := utf8.DecodeRuneInString(s[i:]); r == utf8.RuneError && n == 1 {
			return errorAt(s, i, "the byte %#02x is not valid UTF-8", s[i])
		}
	}
	return nil
}

// toASCIIPunctuation maps a full-width character or a curly quote to its ASCII equivalent.
func toASCIIPunctuation(r rune) rune {
	switch {
	case r >= '！' && r <= '～':
		return r - '！' + '!'
	case r == '“' || r == '”' || r == '„':
		return '"'
	}
	return r
}

// A parser is a recursive descent parser for queries.
type parser struct {
	text          string
	mode          text.Mode
	wordOperators bool // OR, AND and NOT are operators
	pos           int
	depth         int
	patterns      []*text.Pattern

	maxPatterns int
}

func (p *parser) fail(pos int, format string, args ...any) error {
	return errorAt(p.text, pos, format, args...)
}

// errorAt returns an *Error for the character at a byte offset of s.
func errorAt(s string, offset int, format string, args ...any) error {
	return &Error{utf8.RuneCountInString(s[:offset]) + 1, fmt.Sprintf(format, args...)}
}

// parseGroup parses up to the closing parenthesis or the end of the text. It returns nil if the
// group has no words.
func (p *parser) parseGroup() (*Node, error) {
	var alternatives, conjuncts []*Node // the finished operands of OR, and the operands since the last OR
	for negated := false; ; {
		p.pos = len(p.text) - len(strings.TrimLeftFunc(p.text[p.pos:], isSeparator))
		atEnd := p.pos == len(p.text)
		if atEnd || (p.text[p.pos] == ')' && p.depth > 0) {
			return join(Or, append(alternatives, join(And, conjuncts))), nil
		}
		switch p.parseOperator() {
		case And:
		case Or:
			alternatives = append(alternatives, join(And, conjuncts))
			conjuncts, negated = nil, false
		case Not:
			negated = !negated
		default:
			child, err := p.parseOperand()
			if err != nil {
				return nil, err
			}
			if child != nil {
				conjuncts = append(conjuncts, negate(child, negated))
				negated = false
			}
		}
	}
}

func isSeparator(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(listSeparators, r) }

// join combines the non-nil children with op, and flattens children that have the same op. It
// returns nil if all children are nil.
func join(op Op, children []*Node) *Node {
	n := &Node{Op: op}
	for _, child := range children {
		switch {
		case child == nil:
		case child.Op == op:
			n.Children = append(n.Children, child.Children...)
		default:
			n.Children = append(n.Children, child)
		}
	}
	switch len(n.Children) {
	case 0:
		return nil
	case 1:
		return n.Children[0]
	}
	return n
}

func negate(n *Node, negated bool) *Node {
	switch {
	case !negated:
		return n
	case n.Op == Not:
		return n.Children[0]
	}
	return &Node{Op: Not, Children: []*Node{n}}
}

var operators = map[string]Op{"AND": And, "OR": Or, "NOT": Not}

// parseOperator consumes and returns the next operator. It returns 0 if the next token is not an
// operator.
func (p *parser) parseOperator() Op {
	rest := p.text[p.pos:]
	switch {
	case rest[0] == '|':
		p.pos++
		return Or
	case rest[0] == '-' && negatable(rest[1:]):
		p.pos++
		return Not
	case !p.wordOperators:
		return 0
	}
	typed := nextToken(rest)
	op := operators[typed]
	if op != 0 {
		p.pos += len(typed)
	}
	return op
}

// negatable reports whether a minus sign that is followed by s is the NOT operator. That requires s
// to start with a word, a group or a phrase.
func negatable(s string) bool {
	r, n := utf8.DecodeRuneInString(s)
	wordStart, _ := text.Next(s[:n], 0)
	startsWord := wordStart < n
	startsPhrase := r == '"' && strings.Contains(s[n:], `"`)
	return startsWord || startsPhrase || r == '('
}

// parseOperand parses a word, a phrase or a group in parentheses. It returns nil if the operand has
// no words.
func (p *parser) parseOperand() (*Node, error) {
	start, rest := p.pos, p.text[p.pos:]
	switch rest[0] {
	case '(':
		p.depth++
		if p.depth > MaxDepth {
			return nil, p.fail(start, "parentheses are nested more than %d levels deep", MaxDepth)
		}
		p.pos++
		n, err := p.parseGroup()
		p.pos = min(p.pos+1, len(p.text))
		p.depth--
		return n, err
	case '"':
		if inside, _, closed := strings.Cut(rest[1:], `"`); closed {
			p.pos += len(inside) + len(`""`)
			return p.leaf(start, inside, text.Whole)
		}
		fallthrough
	case ')': // an unmatched quote or parenthesis is ignored
		p.pos++
		return nil, nil
	}
	typed := nextToken(rest)
	p.pos += len(typed)
	if strings.HasSuffix(typed, "*") && typed[0] != '*' {
		return p.leaf(start, typed, text.Prefix)
	}
	if strings.HasSuffix(typed, FuzzySuffix) {
		return p.leaf(start, typed, text.Similar)
	}
	return p.leaf(start, typed, p.mode)
}

// nextToken returns the prefix of s up to the first character that ends a word.
func nextToken(s string) string {
	isDigitAt := func(at int) bool { return at >= 0 && at < len(s) && isDigit(s[at]) }
	for i, r := range s {
		switch {
		case r == '"' && isDigitAt(i-1): // an inch mark
		case strings.ContainsRune(listSeparators, r) && isDigitAt(i-1) && isDigitAt(i+utf8.RuneLen(r)):
			// The separator is part of a number, such as 10,000.
		case strings.ContainsRune(`()|"`, r), isSeparator(r):
			return s[:i]
		}
	}
	return s
}

// joinedWords matches words that are joined by punctuation, as in t-shirt, 12.9 and 10,000. The end
// of a sentence or an asterisk may follow them.
var joinedWords = regexp.MustCompile(`^([\pL\pN\pM]+(?:[-'’.,/:+&~][\pL\pN\pM]+)+)[.!?*]*$`)

// leaf returns the node for the typed text, which starts at the given byte offset of the query. The
// node is a word, or a phrase if the text has several words. It is nil if the text has no words.
// leaf fails if the query then has too many words.
func (p *parser) leaf(offset int, typed string, mode text.Mode) (*Node, error) {
	folded := string(text.Fold(nil, typed))
	var words []string
	for start, end := text.Next(folded, 0); start < len(folded); start, end = text.Next(folded, end) {
		words = append(words, strings.Clone(folded[start:end]))
	}
	leaf := &Leaf{First: len(p.patterns)}
	modes, last := make([]text.Mode, len(words)), len(words)-1 // the zero value is text.Whole
	switch {
	case len(words) == 0:
		return nil, nil
	case leaf.First+len(words) > p.maxPatterns:
		return nil, p.fail(offset, "the query exceeds the limit of %d words", p.maxPatterns)
	case len(words) == 1:
		modes[0] = mode
	default:
		m := joinedWords.FindStringSubmatch(folded)
		isNewer := func(r rune) bool { return !unicode15.IsPrint(r) } // \pL depends on the Go version
		isJoined := m != nil && !strings.ContainsFunc(folded, isNewer)
		if isJoined && p.mode == text.Parts && mode != text.Whole && nextToken(m[1]) == m[1] {
			leaf.Joined = m[1]
			modes[0], modes[last] = text.AfterHangul, text.BeforeHangul
		}
		if mode == text.Prefix && strings.HasSuffix(typed, "*") {
			modes[last] = text.Prefix
		}
		pair := numberPair.FindStringSubmatch(leaf.Joined)
		if pair != nil && !dateOrPhone.MatchString(leaf.Joined) {
			leaf.Separator = numberSeparators[pair[1]]
		}
	}
	for i, word := range words {
		p.patterns = append(p.patterns, text.Compile(word, modes[i]))
	}
	leaf.Patterns = p.patterns[leaf.First:]
	return &Node{Op: Match, Leaf: leaf}, nil
}
