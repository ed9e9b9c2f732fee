package line

import (
	"bytes"
	"cmp"
	"time"
)

// Clock provides the information that a timestamp can omit, such as its zone and its year.
type Clock struct {
	// Zone is the time zone of timestamps without an offset. Nil means UTC.
	Zone *time.Location
	// Now is the time of arrival in Unix ns. A timestamp without a year gets the latest year that
	// puts it at most a day after Now. If Now is 0, such a timestamp is not accepted.
	Now int64
	// Layout is tried before the layouts that are detected. It may be nil.
	Layout *Layout
}

// timeParts holds the parts of a timestamp while it is parsed.
type timeParts struct {
	year, month, day     int // 0 if the timestamp has none
	yearDay              int
	hour, minute, second int
	nanos                int64
	meridiem             meridiem
	offset               int // seconds east of UTC
	hasOffset            bool
}

type meridiem uint8

const (
	am meridiem = 1 + iota
	pm
)

// The years that fit in Unix nanoseconds.
const (
	minYear = 1678
	maxYear = 2261
)

// unixNano returns the time in Unix ns. It fails if the date or the time does not exist.
func (m timeParts) unixNano(clock Clock) (int64, bool) {
	if m.meridiem != 0 {
		if m.hour < 1 || m.hour > 12 {
			return 0, false
		}
		m.hour %= 12
		if m.meridiem == pm {
			m.hour += 12
		}
		m.meridiem = 0
	}
	if m.year == 0 {
		return m.inLatestYear(clock)
	}
	if m.yearDay != 0 {
		date := time.Date(m.year, time.January, m.yearDay, 0, 0, 0, 0, time.UTC)
		if date.Year() != m.year {
			return 0, false
		}
		m.month, m.day = int(date.Month()), date.Day()
	}
	if !isDate(m.year, m.month, m.day) || m.hour > 23 || m.minute > 59 || m.second > 60 {
		return 0, false
	}
	if !m.hasOffset && clock.Zone != nil && clock.Zone != time.UTC {
		return m.in(clock.Zone).UnixNano(), true
	}
	seconds := m.hour*3600 + m.minute*60 + m.second - m.offset
	midnight := time.Date(m.year, time.Month(m.month), m.day, 0, 0, 0, 0, time.UTC)
	return (midnight.Unix()+int64(seconds))*1e9 + m.nanos, true
}

func (m timeParts) in(zone *time.Location) time.Time {
	return time.Date(m.year, time.Month(m.month), m.day, m.hour, m.minute, m.second, int(m.nanos), zone)
}

// inLatestYear is like unixNano, but for a timestamp without a year. It chooses the latest year
// that puts the time at most a day after clock.Now.
func (m timeParts) inLatestYear(clock Clock) (int64, bool) {
	if clock.Now == 0 {
		return 0, false
	}
	limit := clock.Now + int64(24*time.Hour)
	m.year = time.Unix(0, clock.Now).UTC().Year() + 1
	for range 9 { // the last February 29 can be eight years ago
		if ns, ok := m.unixNano(clock); ok && ns <= limit {
			return ns, true
		}
		m.year--
	}
	return 0, false
}

// onLatestDay is like unixNano, but for a time of day without a date. It chooses the latest day
// that does not put the time after clock.Now.
func (m timeParts) onLatestDay(clock Clock) (int64, bool) {
	now := time.Unix(0, clock.Now).In(cmp.Or(clock.Zone, time.UTC))
	for days := 1; days >= -1; days-- { // a time with its own offset can fall on tomorrow's date
		date := now.AddDate(0, 0, days)
		m.year, m.month, m.day = date.Year(), int(date.Month()), date.Day()
		if ns, ok := m.unixNano(clock); ok && ns <= clock.Now {
			return ns, true
		}
	}
	return 0, false
}

func isDate(year, month, day int) bool {
	if year < minYear || year > maxYear || month < 1 || month > 12 || day < 1 {
		return false
	}
	if month == 2 && year%4 == 0 && (year%100 != 0 || year%400 == 0) {
		return day <= 29
	}
	return day <= [...]int{31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}[month-1]
}

// expandYear converts a two-digit year to a full one, as POSIX defines it for strptime.
func expandYear(year int) int {
	if year >= 69 {
		return 1900 + year
	}
	return 2000 + year
}

// timeScanner reads the parts of a timestamp into its timeParts. A method that reports false has
// consumed nothing, unless its comment says otherwise.
type timeScanner struct {
	timeParts
	text []byte
	pos  int
}

// peek returns the byte n places ahead, or 0 at the end of the text.
func (s *timeScanner) peek(n int) byte {
	if s.pos+n >= len(s.text) {
		return 0
	}
	return s.text[s.pos+n]
}

func (s *timeScanner) skip(literal string) bool {
	end := s.pos + len(literal)
	if end > len(s.text) || string(s.text[s.pos:end]) != literal {
		return false
	}
	s.pos = end
	return true
}

// skipAny skips the first of the literals that matches. They must not be empty.
func (s *timeScanner) skipAny(literals ...string) bool {
	for _, literal := range literals {
		if s.peek(0) == literal[0] && s.skip(literal) {
			return true
		}
	}
	return false
}

// countDigits returns the number of digits that follow.
func (s *timeScanner) countDigits() int {
	n := 0
	for isDigit(s.peek(n)) {
		n++
	}
	return n
}

// readNumber reads up to maxDigits digits. It fails if there are fewer than minDigits.
func (s *timeScanner) readNumber(minDigits, maxDigits int, into *int) bool {
	n, value := 0, 0
	for ; n < maxDigits && isDigit(s.peek(n)); n++ {
		value = value*10 + int(s.peek(n)-'0')
	}
	if n < minDigits {
		return false
	}
	s.pos += n
	*into = value
	return true
}

// readDecimals reads the digits of a fraction of a second.
func (s *timeScanner) readDecimals() bool {
	start := s.pos
	for scale := int64(1e8); isDigit(s.peek(0)); scale /= 10 {
		s.nanos += int64(s.peek(0)-'0') * scale
		s.pos++
	}
	return s.pos > start
}

// readFraction reads a decimal point or comma, and the digits after it.
func (s *timeScanner) readFraction() bool {
	if s.peek(0) != '.' && s.peek(0) != ',' || !isDigit(s.peek(1)) {
		return false
	}
	s.pos++
	return s.readDecimals()
}

// peekWord returns the ASCII letters that follow.
func (s *timeScanner) peekWord() []byte {
	n := 0
	for isLetter(s.peek(n)) {
		n++
	}
	return s.text[s.pos : s.pos+n]
}

var (
	monthNames = []string{
		"january", "february", "march", "april", "may", "june",
		"july", "august", "september", "october", "november", "december",
	}
	weekdayNames = []string{"monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"}
)

// readName reads one of the names, which may be abbreviated to three or more letters. It stores the
// name's position in the list, counting from 1.
func (s *timeScanner) readName(names []string, into *int) bool {
	first, second, third := s.peek(0)|0x20, s.peek(1)|0x20, s.peek(2)|0x20
	if !isLetter(first) {
		return false
	}
	for i, name := range names {
		if first != name[0] || second != name[1] || third != name[2] {
			continue
		}
		word := s.peekWord()
		if len(word) <= len(name) && bytes.EqualFold(word, []byte(name[:len(word)])) {
			s.pos += len(word)
			*into = i + 1
			return true
		}
	}
	return false
}

// readMeridiem reads AM or PM, in English or Korean.
func (s *timeScanner) readMeridiem() bool {
	// A longer word, such as "AMQP", is not a meridiem.
	if isLetter(s.peek(0)) && isLetter(s.peek(2)) {
		return false
	}
	switch {
	case s.skipAny("AM", "am", "a.m.", "오전"):
		s.meridiem = am
	case s.skipAny("PM", "pm", "p.m.", "오후"):
		s.meridiem = pm
	default:
		return false
	}
	return true
}

// readSuffix reads AM or PM and a zone after a time of day, if they are present.
func (s *timeScanner) readSuffix(local *time.Location) {
	start := s.pos
	s.skipAny(" ", "\u00a0", "\u202f") // some locales have a no-break space before AM
	// "PM" may instead be the start of the message, as in the kernel's "PM: suspend". It is read as
	// part of the time only after an hour from 1 to 12, and if no colon follows.
	isTwelveHour := s.meridiem == 0 && s.hour >= 1 && s.hour <= 12
	if !isTwelveHour || s.peek(2) == ':' || s.atLowercaseName() || !s.readMeridiem() {
		s.pos = start
	}
	if s.hasOffset || s.skip("Z") || s.skip("z") {
		s.hasOffset = true
		return
	}
	start = s.pos
	s.skip(" ")
	if s.peek(0) == 'Z' || !s.readZone(local) {
		s.pos = start
	}
}

// atLowercaseName reports whether the next text only looks like "am" or "pm", and is really a name
// such as pm2, pm-01 or pm.Worker.
func (s *timeScanner) atLowercaseName() bool {
	next := s.peek(2)
	if next == '.' || next == '-' || next == '_' {
		next = s.peek(3)
	}
	return s.peek(1) == 'm' && (isLetter(next) || isDigit(next))
}

// zoneHours has the offsets of the zone names in RFC 5322, section 4.3, and of a few others that
// have only one meaning.
var zoneHours = map[string]int{
	"Z": 0, "UTC": 0, "GMT": 0, "UT": 0,
	"EST": -5, "EDT": -4, "CST": -6, "CDT": -5, "MST": -7, "MDT": -6, "PST": -8, "PDT": -7,
	"KST": 9, "JST": 9, "CET": 1, "CEST": 2, "MSK": 3,
}

// readZone reads an offset or the name of a zone, or both, as in "+0900 KST" and "GMT+0900". The
// abbreviation of the local zone takes precedence over zoneHours.
func (s *timeScanner) readZone(local *time.Location) bool {
	if s.readOffset() {
		// Also consume a zone name after the offset, if the two agree.
		end := s.pos
		s.skip(" ")
		name := s.peekWord()
		hours, known := zoneHours[string(name)]
		if known && len(name) >= 3 && hours*3600 == s.offset {
			end = s.pos + len(name)
		}
		s.pos = end
		return true
	}
	name := s.peekWord()
	if len(name) == 0 || len(name) > 5 {
		return false
	}
	hours, known := zoneHours[string(name)]
	offset := hours * 3600
	if local != nil {
		if abbreviation, seconds := s.in(local).Zone(); abbreviation == string(name) {
			offset, known = seconds, true
		}
	}
	if !known {
		return false
	}
	s.pos += len(name)
	s.offset, s.hasOffset = offset, true
	if offset == 0 {
		s.readOffset()
	}
	return true
}

// readOffset reads +hh, +hhmm or +hh:mm.
func (s *timeScanner) readOffset() bool {
	sign := s.peek(0)
	if sign != '+' && sign != '-' {
		return false
	}
	start := s.pos
	s.pos++
	var hours, minutes int
	ok := s.readNumber(2, 2, &hours)
	if s.peek(0) == ':' && isDigit(s.peek(1)) {
		s.pos++
	}
	if isDigit(s.peek(0)) {
		ok = ok && s.readNumber(2, 2, &minutes)
	}
	if !ok || isDigit(s.peek(0)) || hours > 23 || minutes > 59 {
		s.pos = start
		return false
	}
	s.offset, s.hasOffset = hours*3600+minutes*60, true
	if sign == '-' {
		s.offset = -s.offset
	}
	return true
}

func isDigit(c byte) bool { return c-'0' < 10 }

func isLetter(c byte) bool { return (c|0x20)-'a' < 26 }
