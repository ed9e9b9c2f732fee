package query

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"dongne/full/logs/line"
)

// These are the limits of a query. They bound the time of Parse and Match. In the worst case, Match
// takes time proportional to the number of words in the query times the number of words in the
// value.
const (
	MaxTextBytes    = 64 << 10
	MaxWords        = 1000 // in all terms; range bounds and the N of "a b"~N count too
	MaxPhraseWords  = 100
	MaxSlop         = 100
	MaxDepth        = 50  // levels of nested parentheses
	MaxWildcards    = 2   // * wildcards in one word
	MaxPatternBytes = 100 // the length of a word with wildcards
	MaxRegexpBytes  = 1000
)

var keywords = []string{"AND", "OR", "NOT", "TO", "IN"}

// Parse parses a query in which every name before a colon is a field. If it fails, it returns an
// *Error.
func Parse(text string) (*Query, error) {
	return Read(text, func(string) bool { return true })
}

// Read parses a query that a user typed or pasted. A name before a colon is a field if isField
// returns true for it, or if an operator follows the colon. Otherwise the name and the colon are
// text to search for. If Read fails, it returns an *Error.
func Read(text string, isField func(name string) bool) (*Query, error) {
	return parseWith(text, parser{text: text, isField: isField})
}

func parseWith(text string, p parser) (*Query, error) {
	if len(text) > MaxTextBytes {
		return nil, p.errorAt(MaxTextBytes,
			"a query may have at most %d bytes, but this query has %d", MaxTextBytes, len(text))
	}
	for i, r := range text {
		if _, n := utf8.DecodeRuneInString(text[i:]); r == utf8.RuneError && n == 1 {
			return nil, p.errorAt(i, "the byte %#02x is not valid UTF-8", text[i])
		}
	}
	p.skipSpace()
	if p.pos == len(text) {
		return &Query{EveryLine()}, nil
	}
	p.pairs = findPairs(text)
	root, err := p.parseOr("")
	if err != nil {
		return nil, err
	}
	return &Query{root}, nil
}

// Follow parses a query for lines that have not arrived yet, and that might have new fields. It is
// like [Read], except for a term name:value for which isField(name) is false. That term matches
// both the value in a field of that name, and the text "name:value" in any field.
func Follow(text string, isField func(name string) bool) (*Query, error) {
	return parseWith(text, parser{text: text, isField: isField, ambiguousFields: true})
}

// parser is a recursive descent parser. Several of its methods have the parameter "field". It is
// the default field for terms that do not name one, such as the terms in the parentheses of
// status:(500 OR 503). It is "" if such terms search all fields.
type parser struct {
	text            string // inside a group, this is cut off at the closing parenthesis
	pos             int
	pairs           map[int]pair
	isField         func(name string) bool
	ambiguousFields bool // an unknown name is parsed both as a field and as text
	words           int  // the number of words so far
	depth           int
}

func (p *parser) errorAt(pos int, format string, args ...any) error {
	return &Error{utf8.RuneCountInString(p.text[:pos]) + 1, fmt.Sprintf(format, args...)}
}

// endOfQuery is a byte that valid UTF-8, and therefore a query, never contains.
const endOfQuery = 0xff

// skipSpace skips white space and returns the next byte, or endOfQuery.
func (p *parser) skipSpace() byte {
	p.pos = len(p.text) - len(strings.TrimLeftFunc(p.text[p.pos:], unicode.IsSpace))
	if p.pos == len(p.text) {
		return endOfQuery
	}
	return p.text[p.pos]
}

// atKeyword skips whitespace, and reports whether a keyword is next.
func (p *parser) atKeyword(keyword string) bool {
	p.skipSpace()
	rest, ok := strings.CutPrefix(p.text[p.pos:], keyword)
	r, _ := utf8.DecodeRuneInString(rest)
	return ok && (rest == "" || unicode.IsSpace(r) || strings.ContainsRune(`()["`, r))
}

// acceptKeyword consumes a keyword if it is next, and reports whether it did.
func (p *parser) acceptKeyword(keyword string) bool {
	ok := p.atKeyword(keyword)
	if ok {
		p.pos += len(keyword)
	}
	return ok
}

// parseOr parses a list of alternatives, up to the end of the query or group.
func (p *parser) parseOr(field string) (*Node, error) {
	var children []*Node
	for {
		child, err := p.parseAnd(field)
		if err != nil {
			return nil, err
		}
		children = append(children, child)
		if !p.acceptKeyword("OR") {
			return join(Or, children), nil
		}
	}
}

// parseAnd parses a sequence of terms up to an OR or the end. AND between them is optional.
func (p *parser) parseAnd(field string) (*Node, error) {
	var children []*Node
	for {
		child, err := p.parseNot(field)
		if err != nil {
			return nil, err
		}
		children = append(children, child)
		if p.acceptKeyword("AND") {
			continue
		}
		if p.skipSpace() == endOfQuery || p.atKeyword("OR") {
			return join(And, children), nil
		}
	}
}

// join combines nodes with an operator, and flattens children that have the same operator.
func join(op Op, children []*Node) *Node {
	if len(children) == 1 {
		return children[0]
	}
	n := &Node{Op: op}
	for _, child := range children {
		if child.Op == op {
			n.Children = append(n.Children, child.Children...)
		} else {
			n.Children = append(n.Children, child)
		}
	}
	return n
}

// parseNot parses an operand with any number of negations before it.
func (p *parser) parseNot(field string) (*Node, error) {
	negated := false
	for p.acceptNegation() {
		negated = !negated
	}
	child, err := p.parseOperand(field)
	if err != nil || !negated {
		return child, err
	}
	return Negate(child), nil
}

// acceptNegation consumes a NOT, or a minus sign that is directly followed by a term, and reports
// whether it did. "->" and "--" are text, not negations.
func (p *parser) acceptNegation() bool {
	if p.skipSpace() != '-' {
		return p.acceptKeyword("NOT")
	}
	r, _ := utf8.DecodeRuneInString(strings.TrimLeft(p.text[p.pos:], "-"))
	ok := line.IsWordRune(r) || strings.ContainsRune(`"(*?/@.\`, r)
	if ok {
		p.pos++
	}
	return ok
}

// parseOperand parses a term or a group in parentheses.
func (p *parser) parseOperand(field string) (*Node, error) {
	for _, keyword := range []string{"AND", "OR"} {
		if p.atKeyword(keyword) {
			return nil, p.errorAt(p.pos,
				"want a term before %s; to search for this word, write it in lower case", keyword)
		}
	}
	start := p.pos
	name, ok := p.parseFieldName()
	hasField := ok && p.isFieldName(name)
	if hasField {
		field = strings.TrimPrefix(name, star) // the name * means any field, so it becomes ""
	} else {
		p.pos = start
		if ok && p.ambiguousFields {
			return p.parseAmbiguous(name)
		}
	}
	if group, ok := p.pairs[p.pos]; ok && p.skipSpace() == '(' && group.nonEmpty {
		return p.parseGroup(field, group.end)
	}
	leaf := &Leaf{Path: field}
	parse := p.parseTerm
	if !hasField && !p.atOperator() {
		parse = func(l *Leaf) error { return p.parsePhrase(l, "") }
	}
	if err := parse(leaf); err != nil {
		return nil, err
	}
	leaf.prepare()
	if leaf.Exists() && field == "" {
		return EveryLine(), nil
	}
	return &Node{Op: Term, Leaf: leaf}, nil
}

// isFieldName reports whether the given name is a field, and not text to search for. The parser
// must have just consumed the colon after the name. isFieldName skips the whitespace that follows.
func (p *parser) isFieldName(name string) bool {
	if p.skipSpace() == endOfQuery {
		return false
	}
	if p.isField(name) {
		return true
	}
	// After an unknown name, = is an operator only if a quote follows it.
	return p.text[p.pos] != '=' && p.atOperator() || strings.HasPrefix(p.text[p.pos:], `="`)
}

// parseAmbiguous parses name:value with an unknown name. The result matches either the value in a
// field of that name, or the entire text "name:value" in any field.
func (p *parser) parseAmbiguous(name string) (*Node, error) {
	asText, asField := &Leaf{}, &Leaf{Path: name}
	start := p.pos
	if err := p.parsePhrase(asText, ""); err != nil {
		return nil, err
	}
	asText.prepare()
	end := p.pos
	p.pos = start
	p.parseFieldName()
	if p.pos < end {
		err := p.parsePhrase(asField, "")
		if err == nil && p.pos == end { // both readings cover the same text
			asField.prepare()
			return &Node{Op: Or, Children: []*Node{{Op: Term, Leaf: asField}, {Op: Term, Leaf: asText}}}, nil
		}
	}
	p.pos = end
	return &Node{Op: Term, Leaf: asText}, nil
}

// parseGroup parses a query in parentheses. end is the offset of the closing parenthesis.
func (p *parser) parseGroup(field string, end int) (*Node, error) {
	p.depth++
	if p.depth > MaxDepth {
		return nil, p.errorAt(p.pos, "parentheses are nested more than %d levels deep", MaxDepth)
	}
	text := p.text
	p.text = text[:end]
	p.pos++
	n, err := p.parseOr(field)
	p.text = text
	p.pos = end + 1
	p.depth--
	return n, err
}

// parseFieldName consumes a field name and its colon, if they are next.
func (p *parser) parseFieldName() (name string, ok bool) {
	start := p.pos
	c := p.skipSpace()
	switch quote, closed := p.pairs[p.pos]; {
	// An operator or a group starts here, so this is not a name. It might still contain a colon,
	// for example in a time of day.
	case strings.IndexByte("=<>[{~", c) >= 0 || c == '(' && closed:
		return "", false
	case c == '"' && closed:
		name = p.readQuoted(quote.end)
	default:
		name = p.readWord(":")
	}
	rest := p.text[p.pos:]
	hasColon := strings.HasPrefix(rest, ":") && !strings.HasPrefix(rest, "://")
	isValidName := name == star || name != "" && !hasWildcard(name)
	if !hasColon || !isValidName {
		p.pos = start
		return "", false
	}
	p.pos++
	return name, true
}

// atOperator reports whether an operator is next. It returns false for text that only looks like an
// operator, such as <b>, => or [main].
func (p *parser) atOperator() bool {
	c, rest := p.skipSpace(), ""
	if c != endOfQuery {
		rest = p.text[p.pos+1:]
		if end := strings.IndexFunc(rest, unicode.IsSpace); end >= 0 {
			rest = rest[:end]
		}
	}
	_, closed := p.pairs[p.pos]
	switch c {
	case '"', '(':
		return closed
	case '*':
		return rest == ""
	case '~':
		_, closed = p.pairs[p.pos+1]
		return closed && rest[0] == '"'
	case '=':
		return rest != "" && rest[0] != '=' && rest[0] != '>'
	case '<', '>':
		bound := strings.TrimPrefix(rest, "=")
		return !strings.ContainsAny(bound, "<>") &&
			(strings.HasPrefix(bound, "*") || strings.ContainsFunc(bound, line.IsWordRune))
	case '[', '{':
		return p.canParse(func() error { return p.parseRange(&Leaf{}) })
	case 'I':
		return p.canParse(func() error {
			if !p.acceptKeyword("IN") || p.skipSpace() != '[' {
				return errors.New("no list")
			}
			return p.parseList(&Leaf{})
		})
	}
	return false
}

// canParse reports whether parse succeeds here, without consuming any input.
func (p *parser) canParse(parse func() error) bool {
	before := *p
	err := parse()
	*p = before
	return err == nil
}

// readWord reads until it reaches whitespace, a quoted phrase, a group or one of the characters in
// stopChars. It resolves escapes, and encodes the wildcards * and ? as anyRun and anyOne.
func (p *parser) readWord(stopChars string) string {
	var b strings.Builder
	start := p.pos
	for p.pos < len(p.text) {
		r, n := utf8.DecodeRuneInString(p.text[p.pos:])
		pair, closed := p.pairs[p.pos]
		startsGroup := r == '(' && pair.hasSpace && p.pos > start
		switch {
		case unicode.IsSpace(r) || strings.ContainsRune(stopChars, r) || r == '"' && closed || startsGroup:
			return b.String()
		case r == '\\' && isEscaped(p.text[p.pos+1:]):
			p.pos++
			r, n = utf8.DecodeRuneInString(p.text[p.pos:])
			b.WriteRune(r)
		case r == '*':
			b.WriteByte(anyRun)
		case r == '?':
			b.WriteByte(anyOne)
		default:
			b.WriteRune(r)
		}
		p.pos += n
	}
	return b.String()
}

// readQuoted reads a quoted phrase and resolves its escapes. end is the offset of the closing
// quote.
func (p *parser) readQuoted(end int) string {
	var b strings.Builder
	for text := p.text[p.pos+1 : end]; text != ""; {
		if text[0] == '\\' {
			if control := strings.IndexByte("nrt", text[1]); control >= 0 {
				b.WriteByte("\n\r\t"[control])
				text = text[2:]
				continue
			}
			if isEscaped(text[1:]) {
				text = text[1:]
			}
		}
		_, n := utf8.DecodeRuneInString(text)
		b.WriteString(text[:n])
		text = text[n:]
	}
	p.pos = end + 1
	return b.String()
}

// readValue reads a quoted phrase or a word. A word also ends at any of the characters in
// stopChars.
func (p *parser) readValue(stopChars string) (string, error) {
	c, start := p.skipSpace(), p.pos
	if err := p.countWords(start, 1); err != nil {
		return "", err
	}
	if quote, ok := p.pairs[start]; ok && c == '"' {
		return p.readQuoted(quote.end), nil
	}
	text := p.readWord(stopChars)
	switch {
	case p.pos > start:
		return text, nil
	case start == len(p.text):
		return "", p.errorAt(start, "unexpected end of the query; want a word or a quoted phrase")
	}
	return "", p.errorAt(start, "want a word or a quoted phrase before %c", c)
}

// countWords adds the words of the term at pos to the query's total, and fails if the total exceeds
// MaxWords.
func (p *parser) countWords(pos, words int) error {
	p.words += words
	if p.words > MaxWords {
		return p.errorAt(pos, "the query exceeds the limit of %d words", MaxWords)
	}
	return nil
}

// decodeWildcards turns encoded wildcards back into the characters * and ?.
func decodeWildcards(text string) string { return wildcardDecoder.Replace(text) }

var wildcardDecoder = strings.NewReplacer("\xff", "*", "\xfe", "?")
