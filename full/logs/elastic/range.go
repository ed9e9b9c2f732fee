package elastic

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
)

// A bound is one end of a range.
type bound struct {
	text           string
	set, inclusive bool
}

// A valueRange is the range of a range query.
type valueRange struct{ low, high bound }

// contains reports whether a value is in the range, in the order that compare defines.
func (r valueRange) contains(text string, compare func(a, b string) int) bool {
	if r.low.set {
		if order := compare(text, r.low.text); order < 0 || order == 0 && !r.low.inclusive {
			return false
		}
	}
	if r.high.set {
		if order := compare(text, r.high.text); order > 0 || order == 0 && !r.high.inclusive {
			return false
		}
	}
	return true
}

// span parses the bounds as dates, and returns the time span between them.
func (r valueRange) span(c calendar) (timeSpan, error) {
	within := allTime
	if r.low.set {
		s, err := c.parse(r.low.text)
		if err != nil {
			return timeSpan{}, err
		}
		within.from = s.to
		if r.low.inclusive {
			within.from = s.from
		}
	}
	if r.high.set {
		s, err := c.parse(r.high.text)
		if err != nil {
			return timeSpan{}, err
		}
		within.to = s.from
		if r.high.inclusive {
			within.to = s.to
		}
	}
	return within, nil
}

// matchRange returns the condition of a range query. The tokens of text fields are compared with
// tokenRange, and all other values with r. The two differ for query_string, which converts the
// bounds to lower case for text fields.
func (p *parser) matchRange(f field, r, tokenRange valueRange, c calendar) (*condition, error) {
	if f.isPattern() {
		return nil, parseError("a range needs the name of one field, not [%s]", f.name)
	}
	dates, datesErr := r.span(c)
	isTimeRange := comparesTime(f.name, cmp.Or(r.low.text, r.high.text)) ||
		isTimeField(f.name) && c.format != ""
	if isTimeRange {
		return matchSpan(dates), cmp.Or(datesErr, p.countClauses(1))
	}
	containsToken := func(token string) bool { return tokenRange.contains(token, strings.Compare) }
	t := &fieldTest{
		text:              func(s string) bool { return anyToken(s, containsToken) },
		textCandidates:    selector.anyString,
		keyword:           func(s string) bool { return r.contains(s, strings.Compare) },
		keywordCandidates: selector.anyString,
	}
	if datesErr == nil {
		t.date = dates.contains
	}
	lowIsValid := isNumber(r.low.text) == r.low.set // a number, or not set
	highIsValid := isNumber(r.high.text) == r.high.set
	if lowIsValid && highIsValid {
		t.number = func(token string) bool { return r.contains(token, compareNumbers) }
	}
	return p.matchField(f, t)
}

var numberSyntax = regexp.MustCompile(`^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$`)

func isNumber(text string) bool { return numberSyntax.MatchString(text) }

// compareNumbers compares two decimal numbers. It is exact if both are 64-bit integers.
func compareNumbers(a, b string) int {
	x, _ := strconv.ParseFloat(a, 64) // a number that is too large becomes infinite
	y, _ := strconv.ParseFloat(b, 64)
	if x != y {
		return cmp.Compare(x, y)
	}
	i, errA := strconv.ParseInt(a, 10, 64)
	j, errB := strconv.ParseInt(b, 10, 64)
	if errA != nil || errB != nil {
		return 0
	}
	return cmp.Compare(i, j)
}
