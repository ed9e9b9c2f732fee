package query

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"dongne/full/logs/line"
)

// parseTerm parses the part of a term that follows the field name.
func (p *parser) parseTerm(l *Leaf) (err error) {
	c, start := p.skipSpace(), p.pos
	_, closed := p.pairs[start+1]
	switch {
	case c == '~' && closed && p.text[p.pos+1] == '"':
		return p.parseRegexp(l)
	case c == '=':
		p.pos++
		l.test = testEquals
		l.low.text, err = p.readValue("")
		l.low.text = decodeWildcards(l.low.text)
		return err
	case c == '<' || c == '>':
		return p.parseComparison(l, c)
	case (c == '[' || c == '{') && !p.atBracketedWord():
		return p.parseRange(l)
	case p.acceptKeyword("IN") && p.skipSpace() == '[':
		return p.parseList(l)
	}
	p.pos = start // IN without a list is a word
	return p.parsePhrase(l, "")
}

// atBracketedWord reports whether the brackets that start here contain a single word, as in [main].
// Such brackets cannot be a range, which has several words.
func (p *parser) atBracketedWord() bool {
	end := strings.IndexFunc(p.text[p.pos:], func(r rune) bool {
		return r == ']' || r == '}' || unicode.IsSpace(r)
	})
	return end > 0 && !unicode.IsSpace(rune(p.text[p.pos+end]))
}

// parseRegexp parses a quoted regular expression. The text between the quotes is compiled
// unchanged. A quote inside it must be written as \".
func (p *parser) parseRegexp(l *Leaf) (err error) {
	start := p.pos + 1
	end := p.pairs[start].end
	l.test, l.low.text = testRegexp, p.text[start+1:end]
	if len(l.low.text) > MaxRegexpBytes {
		return p.errorAt(start,
			"a regular expression may have at most %d bytes, but it has %d",
			MaxRegexpBytes, len(l.low.text))
	}
	if l.pattern, err = regexp.Compile(l.low.text); err != nil {
		return p.errorAt(start, "%s", strings.TrimPrefix(err.Error(), "error parsing regexp: "))
	}
	p.pos = end + 1
	return p.countWords(start, 1)
}

// parsePhrase parses a word or a quoted phrase, and adds it to the leaf. An unquoted word also ends
// at any of the characters in stopChars. A lone * makes the leaf test whether the field exists.
func (p *parser) parsePhrase(l *Leaf, stopChars string) error {
	c, start := p.skipSpace(), p.pos
	_, quoted := p.pairs[start]
	quoted = quoted && c == '"'
	text, err := p.readValue(stopChars)
	if err != nil {
		return err
	}
	if text == star {
		l.test = testExists
		return nil
	}
	m := dottedRange.FindStringSubmatch(text)
	if m != nil && m[1]+m[2] != "" && !quoted && l.Path != "" && !line.CarriesLine(l.Path) {
		l.rangeErr = p.errorAt(start, "write a range as [%s TO %s], or quote %s to search for this text",
			cmp.Or(m[1], "*"), cmp.Or(m[2], "*"), text)
	}
	ph := newPhrase(composeHangul(trimStars(strings.TrimSpace(text))))
	digits, hasTilde := strings.CutPrefix(p.text[p.pos:], "~")
	if quoted && hasTilde && digits != "" && digits[0]-'0' < 10 { // a slop, as in "a b"~2
		p.pos++
		pos := p.pos
		slop, err := strconv.Atoi(p.readWord(stopChars))
		if err != nil || slop > MaxSlop {
			return p.errorAt(pos, "want a number of words after ~, at most %d", MaxSlop)
		}
		ph = newNear(ph.text, slop)
	}
	if err := p.checkPhrase(start, &ph); err != nil {
		return err
	}
	l.phrases = append(l.phrases, spellings(ph)...)
	return p.countWords(start, max(0, len(ph.words)-1)+ph.slop)
}

const numberOrDate = `(-?\d+(?:\.\d+)?|\d{4}-\d\d-\d\d)`

var dottedRange = regexp.MustCompile(`^\[?` + numberOrDate + `?\.\.` + numberOrDate + `?\]?$`)

// CheckRanges returns an *Error for a term such as status:500..599, which looks like a range but
// matches text. The parser accepts such terms, because stored alerts and deletions may have them.
func (n *Node) CheckRanges() (err error) {
	if n.Op == Term {
		return n.Leaf.rangeErr
	}
	for _, child := range n.Children {
		err = cmp.Or(err, child.CheckRanges())
	}
	return err
}

// trimStars simplifies a text that both starts and ends with the wildcard *, as in *[err]*. It
// removes the stars at either end if they are next to punctuation, because punctuation matches
// anywhere without them. If the text has only stars, they become literal characters.
func trimStars(text string) string {
	start, end := 0, len(text)
	for start < end && text[start] == anyRun {
		start++
	}
	for end > start && text[end-1] == anyRun {
		end--
	}
	if start == end {
		return decodeWildcards(text)
	}
	if start == 0 || end == len(text) {
		return text
	}
	if first, _ := nextPattern(text, start); first == start {
		start = 0
	}
	if r, _ := utf8.DecodeLastRuneInString(text[:end]); text[end-1] == anyOne || line.IsWordRune(r) {
		end = len(text)
	}
	return text[start:end]
}

// checkPhrase rejects a phrase that is empty or too expensive to match.
func (p *parser) checkPhrase(start int, ph *phrase) error {
	switch n := len(ph.words); {
	case ph.text == "":
		return p.errorAt(start, `empty search term; want a word, or ="" to match an empty value`)
	case n > MaxPhraseWords:
		return p.errorAt(start, "a phrase may have at most %d words, but this phrase has %d",
			MaxPhraseWords, n)
	}
	for _, w := range ph.words {
		if strings.Count(w.pattern, star) > MaxWildcards {
			return p.errorAt(start,
				"a word may have at most %d * wildcards; quote it to search for * itself", MaxWildcards)
		}
		if hasWildcard(w.pattern) && len(w.pattern) > MaxPatternBytes {
			return p.errorAt(start,
				"a word with wildcards may have at most %d bytes, but this word has %d",
				MaxPatternBytes, len(w.pattern))
		}
	}
	return nil
}

// parseList parses a list of phrases in brackets.
func (p *parser) parseList(l *Leaf) error {
	open := p.pos
	p.pos++
	for {
		switch c := p.skipSpace(); c {
		case endOfQuery:
			return p.errorAt(open, "unterminated list; want a closing ]")
		case ',':
			p.pos++
		case ']':
			p.pos++
			if len(l.phrases) == 0 && l.test != testExists {
				return p.errorAt(open, "want a word in the list")
			}
			return nil
		default:
			if err := p.parsePhrase(l, ",]"); err != nil {
				return err
			}
		}
	}
}

// parseComparison parses >, >=, < or <=, and the bound.
func (p *parser) parseComparison(l *Leaf, operator byte) error {
	b := &l.high
	if operator == '>' {
		b = &l.low
	}
	p.pos++
	if strings.HasPrefix(p.text[p.pos:], "=") {
		p.pos++
		b.inclusive = true
	}
	return p.parseBound(l, b, "")
}

// parseRange parses a range in brackets.
func (p *parser) parseRange(l *Leaf) error {
	const want = `want a range such as [1 TO 5}, or quotes around the [ or {`
	open := p.pos
	l.low.inclusive = p.text[p.pos] == '['
	p.pos++
	if err := p.parseBound(l, &l.low, "]}"); err != nil {
		return err
	}
	if !p.acceptKeyword("TO") {
		return p.errorAt(p.pos, "missing TO: "+want)
	}
	if err := p.parseBound(l, &l.high, "]}"); err != nil {
		return err
	}
	c := p.skipSpace()
	if c != ']' && c != '}' {
		return p.errorAt(open, "unterminated range: "+want)
	}
	p.pos++
	l.high.inclusive = l.high.set && c == ']'
	return nil
}

// parseBound parses one end of a range. * means unbounded.
func (p *parser) parseBound(l *Leaf, b *bound, stopChars string) error {
	text, err := p.readValue(stopChars)
	if text == star {
		*b = bound{}
	} else {
		b.text, b.set = decodeWildcards(text), true
	}
	l.test = testRange
	if !l.low.set && !l.high.set {
		l.test = testExists
	}
	return err
}
