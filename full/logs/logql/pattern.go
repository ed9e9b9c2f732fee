package logql

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
)

// pattern is a literal prefix and a sequence of captures, as in "GET <path> <_> ms".
type pattern struct {
	prefix   []byte
	captures []capture
}

type capture struct {
	name      []byte // nil for <_>
	delimiter []byte // the literal that follows; empty only at the end of the pattern
}

var captureSyntax = regexp.MustCompile(`<[A-Za-z_]\w*>`)

func parsePattern(text string) (pattern, error) {
	literals := captureSyntax.Split(text, -1)
	p := pattern{prefix: []byte(literals[0])}
	sources := captureSyntax.FindAllString(text, -1)
	for i, source := range sources {
		c := capture{delimiter: []byte(literals[i+1])}
		if source != "<_>" {
			c.name = []byte(source[1 : len(source)-1])
		}
		if len(c.delimiter) == 0 && i+1 < len(sources) {
			return p, fmt.Errorf("the captures %s%s need some text between them", source, sources[i+1])
		}
		p.captures = append(p.captures, c)
	}
	return p, nil
}

// patternParser is the pattern stage.
type patternParser struct{ pattern }

func newPatternParser(text string) (*patternParser, error) {
	p, err := parsePattern(text)
	if err != nil {
		return nil, err
	}
	var names [][]byte
	for _, c := range p.captures {
		names = append(names, c.name)
	}
	return &patternParser{p}, checkDistinct(names)
}

// checkDistinct returns an error if two captures have the same name.
func checkDistinct(names [][]byte) error {
	seen := map[string]bool{}
	for _, name := range names {
		if name != nil && seen[string(name)] {
			return fmt.Errorf("the capture %q appears twice; rename one", name)
		}
		seen[string(name)] = true
	}
	return nil
}

// run extracts captures from left to right. As in Loki (log/pattern/pattern.go), if a capture's
// delimiter is not in the line, that capture gets the rest of the line, and later captures get
// nothing.
func (s *patternParser) run(p *Pipeline) bool {
	rest, matching := bytes.CutPrefix(p.text, s.prefix)
	matching = matching && len(p.text) > 0
	for i := range s.captures {
		if p.hasAllWanted() {
			break
		}
		c := &s.captures[i]
		wanted := c.name != nil && p.wants(c.name)
		if !matching {
			if wanted {
				p.hideField(c.name)
			}
			continue
		}
		value := rest
		if len(c.delimiter) > 0 {
			value, rest, matching = bytes.Cut(rest, c.delimiter)
		}
		if wanted {
			p.addExtracted(c.name, value)
		}
	}
	return true
}

// patternMatcher is the operand of |> and !>.
type patternMatcher struct{ pattern }

func newPatternMatcher(text string) (*patternMatcher, error) {
	p, err := parsePattern(text)
	if slices.ContainsFunc(p.captures, func(c capture) bool { return c.name != nil }) {
		return nil, errors.New("a pattern filter cannot have named captures; use <_>")
	}
	return &patternMatcher{p}, err
}

// matches reports whether text matches the pattern, by Loki's rules (log/pattern/pattern.go). Each
// literal part of the pattern is matched at its first occurrence, and the prefix need not be at the
// start of the text. Every capture must match at least one byte, and the pattern must end where the
// text ends.
func (m *patternMatcher) matches(text []byte) bool {
	_, rest, found := bytes.Cut(text, m.prefix)
	if !found {
		return false
	}
	for _, c := range m.captures {
		if len(c.delimiter) == 0 {
			return len(rest) > 0
		}
		i := bytes.Index(rest, c.delimiter)
		if i <= 0 {
			return false
		}
		rest = rest[i+len(c.delimiter):]
	}
	return len(rest) == 0
}

func (*patternMatcher) passes() int { return 1 }

func (m *patternMatcher) literals() []Literal {
	longest := m.prefix
	for _, c := range m.captures {
		if len(c.delimiter) > len(longest) {
			longest = c.delimiter
		}
	}
	return substring(longest).literals()
}

// regexpParser is the regexp stage.
type regexpParser struct {
	*regexpMatcher
	names [][]byte // by group number; nil for a group without a name
}

func newRegexpParser(re sizedRegexp) (*regexpParser, error) {
	s := &regexpParser{regexpMatcher: newRegexpMatcher(re)}
	for _, name := range re.SubexpNames() {
		s.names = append(s.names, appendLabelName(nil, []byte(name)))
	}
	return s, checkDistinct(s.names)
}

func (s *regexpParser) run(p *Pipeline) bool {
	if p.hasAllWanted() {
		return true
	}
	var bounds []int
	if p.chargeScan(s.passes(), len(p.text)) && s.mayMatch(p.text) {
		bounds = s.re.FindSubmatchIndex(p.text)
	}
	for i, name := range s.names {
		switch {
		case name == nil || !p.wants(name):
		case bounds == nil:
			p.hideField(name)
		case bounds[2*i] < 0: // an optional group that did not match
			p.addExtracted(name, nil)
		default:
			p.addExtracted(name, p.text[bounds[2*i]:bounds[2*i+1]])
		}
	}
	return true
}
