package line

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

const maxLayoutBytes = 100

// Layout is a timestamp layout in the notation of strftime(3).
type Layout struct {
	steps   []layoutStep
	hasDate bool
}

// layoutStep is a directive such as 'Y'. If directive is 0, the step is one literal byte.
type layoutStep struct{ directive, literal byte }

// directiveParts maps each directive to the part of a timestamp that it sets. %f is Python's name
// for a fraction of a second, %L is Ruby's, and %N is GNU date's.
var directiveParts = map[byte]string{
	'Y': "year", 'y': "year", 'm': "month", 'b': "month", 'B': "month", 'h': "month",
	'd': "day", 'e': "day", 'j': "day of the year", 'a': "weekday", 'A': "weekday",
	'H': "hour", 'k': "hour", 'I': "hour", 'l': "hour", 'p': "AM or PM", 'P': "AM or PM",
	'M': "minute", 'S': "second", 'f': "fraction", 'L': "fraction", 'N': "fraction",
	'z': "offset", 'Z': "zone name", 's': "Unix time",
}

// shorthands expands the directives that stand for several others. %% maps to itself, so that the
// second % does not start a directive.
var shorthands = strings.NewReplacer(
	"%%", "%%", "%F", "%Y-%m-%d", "%T", "%H:%M:%S", "%R", "%H:%M", "%D", "%m/%d/%y", "%t", "\t")

// ParseLayout parses a layout such as "%d/%m/%Y %H:%M:%S". It fails if a directive is unknown or
// repeated, or if the layout does not determine a date or a time of day.
func ParseLayout(text string) (*Layout, error) {
	if len(text) > maxLayoutBytes {
		return nil, fmt.Errorf("the time layout has %d bytes; the limit is %d", len(text), maxLayoutBytes)
	}
	layout := &Layout{}
	parts := map[string]byte{}
	for rest := shorthands.Replace(text); rest != ""; {
		if rest[0] != '%' || strings.HasPrefix(rest, "%%") {
			layout.steps = append(layout.steps, layoutStep{literal: rest[0]})
			rest = strings.TrimPrefix(rest, "%")[1:]
			continue
		}
		rest = strings.TrimLeft(rest[1:], "-_:0123456789") // padding and width don't affect parsing
		directive, size := utf8.DecodeRuneInString(rest)
		part := directiveParts[byte(directive)]
		if size != 1 || directive >= utf8.RuneSelf || part == "" {
			return nil, fmt.Errorf("time layout %q: unknown directive %q; use %s", text, "%"+rest[:size],
				"%Y %y %m %b %d %j %a %H %I %p %M %S %f %z %Z %s %F %T or %%")
		}
		if parts[part] != 0 {
			return nil, fmt.Errorf("time layout %q has the %s twice; %s", text, part,
				"use each part once (%m is the month, and %M is the minute)")
		}
		parts[part] = rest[0]
		layout.steps = append(layout.steps, layoutStep{directive: rest[0]})
		rest = rest[1:]
	}
	layout.hasDate = parts["day"] != 0 || parts["day of the year"] != 0
	if missing := findMissingPart(parts, layout.hasDate); missing != "" {
		return nil, fmt.Errorf("time layout %q lacks %s; use strftime notation, such as %q",
			text, missing, "%d/%m/%Y %H:%M:%S")
	}
	return layout, nil
}

// findMissingPart returns the description of a part that the layout needs but lacks, or "" if the
// layout is complete. parts maps each part that the layout has to its directive.
func findMissingPart(parts map[string]byte, hasDate bool) string {
	has := func(part string) bool { return parts[part] != 0 }
	switch {
	case has("Unix time"):
		return ""
	case has("day") && !has("month"):
		return "the month (%m or %b)"
	case (has("month") || has("year")) && !hasDate:
		return "the day (%d)"
	case (has("minute") || has("second")) && !has("hour"):
		return "the hour (%H)"
	case has("hour") && !has("minute"):
		return "the minute (%M)"
	case (parts["hour"] == 'I' || parts["hour"] == 'l') && !has("AM or PM"):
		return "AM or PM (%p)"
	case !hasDate && !has("hour"):
		return "a date or a time of day"
	}
	return ""
}

// MustParseLayout is ParseLayout for a constant layout. It panics if the layout is invalid.
func MustParseLayout(text string) *Layout {
	layout, err := ParseLayout(text)
	if err != nil {
		panic(err)
	}
	return layout
}

// FindLayout returns the first timestamp near the start of text that has the layout clock.Layout.
func (clock Clock) FindLayout(text []byte) (Timestamp, bool) {
	if clock.Layout == nil {
		return Timestamp{}, false
	}
	for pos := range min(len(text), maxLayoutPrefixBytes) {
		if pos > 0 && isDigit(text[pos-1]) && isDigit(text[pos]) {
			continue
		}
		if ns, n := clock.Layout.read(text[pos:], clock); n > 0 {
			return Timestamp{Start: pos, End: pos + n, Time: ns}, true
		}
	}
	return Timestamp{}, false
}

// Parse returns the time of a timestamp in this layout. It fails unless the timestamp is the entire
// text.
func (l *Layout) Parse(text []byte, clock Clock) (ns int64, ok bool) {
	ns, n := l.read(text, clock)
	return ns, n > 0 && n == len(text)
}

// read parses the timestamp at the start of text, and returns its time and its length. The length
// is 0 if there is no timestamp. After the time of day, it also reads a fraction, AM or PM, and a
// zone, even if the layout omits them, because ignoring them would give the wrong time.
func (l *Layout) read(text []byte, clock Clock) (ns int64, length int) {
	s := timeScanner{text: text}
	var unix int64
	for _, step := range l.steps {
		ok := false
		if step.directive == 's' {
			unix, ok = s.readUnix()
		} else {
			ok = s.readStep(step, clock)
		}
		if !ok {
			return 0, 0
		}
	}
	if isDigit(s.peek(0)) {
		return 0, 0
	}
	switch last := l.steps[len(l.steps)-1].directive; last {
	case 'S', 's':
		s.readFraction()
		fallthrough
	case 'M', 'f', 'L', 'N', 'p', 'P':
		if unix == 0 {
			s.readSuffix(clock.Zone)
		}
	}
	ok := true
	switch {
	case unix != 0:
		ns = unix + s.nanos
	case l.hasDate:
		ns, ok = s.unixNano(clock)
	default:
		ns, ok = s.onLatestDay(clock)
	}
	if !ok {
		return 0, 0
	}
	return ns, s.pos
}

func (s *timeScanner) readStep(step layoutStep, clock Clock) bool {
	switch step.directive {
	case 'Y':
		return s.readNumber(4, 4, &s.year) && s.year != 0
	case 'y':
		ok := s.readNumber(2, 2, &s.year)
		s.year = expandYear(s.year)
		return ok
	case 'm':
		return s.readNumber(1, 2, &s.month)
	case 'b', 'B', 'h':
		return s.readName(monthNames, &s.month)
	case 'd', 'e':
		return s.readNumber(1, 2, &s.day)
	case 'j':
		return s.readNumber(1, 3, &s.yearDay)
	case 'a', 'A':
		return s.readName(weekdayNames, new(int))
	case 'H', 'k', 'I', 'l':
		return s.readNumber(1, 2, &s.hour)
	case 'p', 'P':
		return s.readMeridiem()
	case 'M':
		return s.readNumber(1, 2, &s.minute)
	case 'S':
		return s.readNumber(1, 2, &s.second)
	case 'f', 'L', 'N':
		return s.readDecimals()
	case 'z', 'Z':
		return s.readZone(clock.Zone)
	}
	if step.literal == ' ' { // more spaces may pad the next number
		return s.skipAny("  ", " ")
	}
	if s.pos == len(s.text) || s.text[s.pos] != step.literal {
		return false
	}
	s.pos++
	return true
}

// readUnix reads the digits of a Unix time in any unit. It fails for a time before 1990.
func (s *timeScanner) readUnix() (int64, bool) {
	digits := s.text[s.pos : s.pos+s.countDigits()]
	s.pos += len(digits)
	ns, ok := Unix(digits)
	return ns, ok && ns >= minUnixTime
}
