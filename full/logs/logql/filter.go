package logql

import (
	"bytes"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"
)

// lineFilter keeps the lines that match any of its alternatives. If it is negated, it keeps the
// lines that match none.
type lineFilter struct {
	alternatives []textMatcher
	negated      bool
}

type textMatcher interface {
	matches(text []byte) bool

	// passes returns the worst-case cost of the matches method, as a number of passes over the
	// text. See maxScannedBytes.
	passes() int

	// literals returns a list of strings such that every matching text contains at least one of
	// them. It returns nil if there is no such list.
	literals() []Literal
}

func (f *lineFilter) run(p *Pipeline) bool {
	for _, m := range f.alternatives {
		if p.chargeScan(m.passes(), len(p.text)) && m.matches(p.text) {
			return !f.negated
		}
	}
	return f.negated
}

// substring is the operand of |= and !=.
type substring []byte

func (s substring) matches(text []byte) bool { return bytes.Contains(text, s) }

func (substring) passes() int { return 1 }

func (s substring) literals() []Literal {
	if len(s) == 0 {
		return nil
	}
	return []Literal{{Text: string(s)}}
}

// regexpMatcher is the operand of |~ and !~, which is not anchored. It searches for the
// expression's literals first, because that is much faster than running the expression.
type regexpMatcher struct {
	re       sizedRegexp
	required []Literal
	needles  [][]byte // the Text of each literal in required
}

func newRegexpMatcher(re sizedRegexp) *regexpMatcher {
	tree, _ := syntax.Parse(re.String(), syntax.Perl) // cannot fail, because re has compiled
	m := &regexpMatcher{re: re, required: requiredLiterals(tree)}
	for _, l := range m.required {
		m.needles = append(m.needles, []byte(l.Text))
	}
	return m
}

func (m *regexpMatcher) passes() int { return m.re.instructions }

func (m *regexpMatcher) literals() []Literal { return m.required }

func (m *regexpMatcher) matches(text []byte) bool { return m.mayMatch(text) && m.re.Match(text) }

func (m *regexpMatcher) mayMatch(text []byte) bool {
	for i, l := range m.required {
		if l.IgnoreCase && mayContainFold(text, l.Text) || bytes.Contains(text, m.needles[i]) {
			return true
		}
	}
	return m.required == nil
}

// mayContainFold reports whether text contains the given lowercase string, ignoring case. It also
// returns true if it reaches a non-ASCII byte, because it does not implement Unicode case folding.
func mayContainFold(text []byte, lowercase string) bool {
	for start, c := range text {
		if c >= utf8.RuneSelf {
			return true
		}
		n := 0
		for n < len(lowercase) && start+n < len(text) && lowerASCII(text[start+n]) == lowercase[n] {
			n++
		}
		if n == len(lowercase) {
			return true
		}
	}
	return false
}

// requiredLiterals returns a list of strings such that every match of re contains at least one of
// them. It returns nil if it finds no such list.
func requiredLiterals(re *syntax.Regexp) []Literal {
	var literals []Literal
	switch re.Op {
	case syntax.OpLiteral:
		if slices.Contains(re.Rune, utf8.RuneError) { // U+FFFD also matches any invalid byte
			return nil
		}
		l := Literal{Text: string(re.Rune), IgnoreCase: re.Flags&syntax.FoldCase != 0}
		if l.IgnoreCase {
			l.Text = strings.Map(lowerIfASCII, l.Text)
		}
		return []Literal{l}
	case syntax.OpCapture, syntax.OpPlus:
		return requiredLiterals(re.Sub[0])
	case syntax.OpConcat:
		// A match contains every part of a concatenation, so use the part with the longest
		// literals.
		for _, sub := range re.Sub {
			if candidate := requiredLiterals(sub); shortestLength(candidate) > shortestLength(literals) {
				literals = candidate
			}
		}
	case syntax.OpAlternate:
		for _, sub := range re.Sub {
			alternatives := requiredLiterals(sub)
			if alternatives == nil {
				return nil
			}
			literals = append(literals, alternatives...)
		}
	}
	return literals
}

func lowerIfASCII(r rune) rune {
	if r < utf8.RuneSelf {
		return rune(lowerASCII(byte(r)))
	}
	return r
}

// shortestLength returns the length of the shortest literal, or 0 if there are none.
func shortestLength(literals []Literal) int {
	if literals == nil {
		return 0
	}
	byLength := func(a, b Literal) int { return len(a.Text) - len(b.Text) }
	return len(slices.MinFunc(literals, byLength).Text)
}

func isLabelFilter(s stage) bool {
	switch s.(type) {
	case *Matcher, *numberFilter, *ipFilter, allFilter, anyFilter:
		return true
	}
	return false
}

// run implements stage, so that a Matcher can be used as a label filter.
func (m *Matcher) run(p *Pipeline) bool {
	value, _ := p.getLabel(m.Name)
	return p.matches(m, value)
}

// matches is like Matcher.Matches, but counts the work against the pipeline's limits.
func (p *Pipeline) matches(m *Matcher, value []byte) bool {
	return p.chargeScan(m.instructions, len(value)) && m.Matches(value)
}

// numberFilter compares a label with a number, duration or size. It drops an entry that lacks the
// label. It keeps an entry whose label cannot be converted, and sets __error__.
type numberFilter struct {
	label, op string
	value     float64
	convert   converter
}

func (f *numberFilter) run(p *Pipeline) bool {
	text, ok := p.getLabel(f.label)
	if !ok || f.label == errorLabel || !p.chargeScan(1, len(text)) {
		return false
	}
	n, err := f.convert(text)
	if err != nil {
		if len(p.errorKind) == 0 {
			p.setError("LabelFilterErr", err)
		}
		return true
	}
	return f.compare(n)
}

// keeps reports whether the filter keeps an entry whose label has the given value.
func (f *numberFilter) keeps(value []byte) bool {
	n, err := f.convert(value)
	return err != nil || f.compare(n)
}

func (f *numberFilter) compare(n float64) bool {
	switch f.op {
	case "!=":
		return n != f.value
	case ">":
		return n > f.value
	case ">=":
		return n >= f.value
	case "<":
		return n < f.value
	case "<=":
		return n <= f.value
	}
	return n == f.value
}

// allFilter joins label filters with "and". As in Loki, it does not stop at the first filter that
// fails, so any of them can set __error__.
type allFilter []stage

func (filters allFilter) run(p *Pipeline) bool {
	keep := true
	for _, f := range filters {
		keep = f.run(p) && keep
	}
	return keep
}

// anyFilter joins label filters with "or".
type anyFilter []stage

func (filters anyFilter) run(p *Pipeline) bool {
	for _, f := range filters {
		if f.run(p) {
			return true
		}
	}
	return false
}
