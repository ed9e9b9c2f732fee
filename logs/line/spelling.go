package line

import (
	"bytes"
	"strings"
	"time"
)

// Clock is what a time leaves out that does not say all: its zone, its year.
type Clock struct {
	Zone *time.Location // of times without an offset; nil: UTC
	Now  int64          // when the line came, Unix ns: a time without a year is the last such one until then, or a day later; 0: it is none
}

// spellings are the ways to write a time, in codes like those of strptime:
//
//	Y, y         four digits of a year, two
//	m d H M S    two digits; of d the first may be a blank, or missing
//	h            one or two digits of an hour
//	b a p        the name of a month, of a weekday; AM or PM, 오전 or 오후
//	f            a fraction of a second behind a point or a comma, or none
//	z            an offset or the name of a zone, or none
//
// All else stands for itself; a blank is one or two. The first that fits counts, so of two that begin alike the longer one comes first.
var spellings = []string{
	"Y-m-dTH:M:Sfz", "Y-m-d H:M:Sfz", "Y-m-dTH:Mz", "Y-m-d H:Mz", "Y/m/d H:M:Sfz", "Y.m.d H:M:Sfz", "Y-m-d-H.M.Sfz", "YmdTHMSfz",
	"d/b/Y:H:M:Sfz", "a, d b Y H:M:Sfz", "a, d-b-y H:M:Sfz", "d b Y H:M:Sfz", "d-b-Y H:M:Sfz",
	"a b d H:M:Sf Y", "a b d H:M:Sfz Y", "a b d Y H:M:Sfz", "b d H:M:Sfz Y", "b d, Y h:M:S pz", "b d, Y H:M:Sfz", "b d Y H:M:Sfz", "b d H:M:Sfz",
	"y/m/d H:M:Sfz", "Y-m-d p h:M:S", "Y-m-d p h:M",
}

// Leading returns the time that text begins with, and its length; 0: with none.
func Leading(text []byte, clock Clock) (ns int64, length int) {
	if len(text) == 0 || text[0]-'0' >= 10 && nameIn(text, months, new(int)) < 0 && nameIn(text, weekdays, new(int)) < 0 {
		return 0, 0 // as most texts
	}
	for _, spelling := range spellings {
		if ns, length = clock.Read(spelling, text); length > 0 {
			return ns, length
		}
	}
	return 0, 0
}

// moment is a time as far as it was read.
type moment struct {
	year, month, day, hour, minute, second int
	ns                                     int64
	offset                                 int // seconds east of UTC
	zoned                                  bool
	half                                   string // AM or PM
}

// Read reads a time in one spelling, of which text may have more behind it.
func (clock Clock) Read(spelling string, text []byte) (ns int64, length int) {
	m, at := moment{year: -1, month: 1, day: 1}, 0
	for i := range len(spelling) {
		n := m.part(spelling[i], text[at:], clock.Zone)
		if n < 0 {
			return 0, 0
		}
		at += n
	}
	if at < len(text) && text[at]-'0' < 10 { // it goes on, so it was something else
		return 0, 0
	}
	ns, ok := m.unix(clock)
	if !ok {
		return 0, 0
	}
	return ns, at
}

// part reads what a code of a spelling stands for, and returns its length; -1: something else is there.
func (m *moment) part(code byte, text []byte, zone *time.Location) int {
	digits := func(n int, into *int) int {
		if len(text) < n {
			return -1
		}
		if *into = number(text[:n]); *into < 0 {
			return -1
		}
		return n
	}
	switch code {
	case 'Y':
		return digits(4, &m.year)
	case 'y':
		n := digits(2, &m.year)
		m.year += 2000
		return n
	case 'm':
		return digits(2, &m.month)
	case 'd':
		return short(text, &m.day)
	case 'h':
		return short(text, &m.hour)
	case 'H':
		return digits(2, &m.hour)
	case 'M':
		return digits(2, &m.minute)
	case 'S':
		return digits(2, &m.second)
	case 'f':
		return m.fraction(text)
	case 'b':
		return nameIn(text, months, &m.month)
	case 'a':
		return nameIn(text, weekdays, new(int))
	case 'p':
		for i, half := range []string{"오전", "오후"} {
			if bytes.HasPrefix(text, []byte(half)) {
				m.half = []string{"AM", "PM"}[i]
				return len(half)
			}
		}
		if len(text) < 2 || text[0]|0x20 != 'a' && text[0]|0x20 != 'p' || text[1]|0x20 != 'm' {
			return -1
		}
		m.half = strings.ToUpper(string(text[:2]))
		return 2
	case 'z':
		return m.zone(text, zone)
	case ' ':
		if len(text) > 1 && text[0] == ' ' && text[1] == ' ' {
			return 2
		}
	}
	if len(text) == 0 || text[0] != code {
		return -1
	}
	return 1
}

// short reads a number of one digit or two.
func short(text []byte, into *int) int {
	n := 0
	for n < len(text) && n < 2 && text[n]-'0' < 10 {
		n++
	}
	if n == 0 {
		return -1
	}
	*into = number(text[:n])
	return n
}

func (m *moment) fraction(text []byte) int {
	if len(text) < 2 || text[0] != '.' && text[0] != ',' || text[1]-'0' >= 10 {
		return 0
	}
	n := 1
	for scale := int64(1e8); n < len(text) && text[n]-'0' < 10; n++ {
		m.ns += int64(text[n]-'0') * scale
		scale /= 10
	}
	return n
}

const (
	months   = "janfebmaraprmayjunjulaugsepoctnovdec"
	weekdays = "montuewedthufrisatsun"
)

// nameIn reads a name of which the first three letters tell, and what follows of it.
func nameIn(text []byte, names string, into *int) int {
	if len(text) < 3 {
		return -1
	}
	first := [3]byte{text[0] | 0x20, text[1] | 0x20, text[2] | 0x20}
	at := strings.Index(names, string(first[:]))
	if at < 0 || at%3 != 0 {
		return -1
	}
	*into = at/3 + 1
	return letters(text)
}

func letters(text []byte) (n int) {
	for n < len(text) && text[n]|0x20 >= 'a' && text[n]|0x20 <= 'z' {
		n++
	}
	return n
}

// zones are the names of offsets: those of RFC 5322, section 4.3, and a few that mean one thing alone. Hours east of UTC.
var zones = map[string]int{"Z": 0, "UTC": 0, "GMT": 0, "UT": 0, "EST": -5, "EDT": -4, "CST": -6, "CDT": -5, "MST": -7, "MDT": -6, "PST": -8, "PDT": -7,
	"KST": 9, "JST": 9, "CET": 1, "CEST": 2, "MSK": 3}

// zone reads an offset or the name of one, behind a blank or not. As Go's time.String writes both, a name may follow. Without any of them the
// time is of the clock's zone, of which an abbreviation is known, too.
func (m *moment) zone(text []byte, local *time.Location) int {
	rest := bytes.TrimLeft(text, " ")
	blanks := len(text) - len(rest)
	if blanks > 1 || len(rest) == 0 {
		return 0
	}
	if rest[0] == '+' || rest[0] == '-' {
		end := 1
		for end < len(rest) && (rest[end]-'0' < 10 || rest[end] == ':') {
			end++
		}
		seconds, ok := zone(rest[:end])
		if !ok {
			return 0
		}
		m.offset, m.zoned = seconds, true
		if name, ok := bytes.CutPrefix(rest[end:], []byte(" ")); ok {
			name = name[:letters(name)]
			hours, known := zones[string(name)]
			if known && len(name) >= 3 && hours*3600 == seconds {
				end += 1 + len(name)
			}
		}
		return blanks + end
	}
	name := string(rest[:letters(rest)])
	if local != nil && len(name) > 1 {
		if abbreviation, seconds := time.Date(m.year, time.Month(m.month), m.day, m.hour, m.minute, m.second, 0, local).Zone(); abbreviation == name {
			m.offset, m.zoned = seconds, true
			return blanks + len(name)
		}
	}
	hours, ok := zones[name]
	if !ok && !(name == "z" && blanks == 0) || name == "Z" && blanks > 0 {
		return 0
	}
	m.offset, m.zoned = hours*3600, true
	return blanks + len(name)
}

// unix returns the time, if there is such a one.
func (m *moment) unix(clock Clock) (int64, bool) {
	if m.half != "" {
		if m.hour < 1 || m.hour > 12 {
			return 0, false
		}
		if m.hour %= 12; m.half == "PM" {
			m.hour += 12
		}
	}
	if m.year < 0 {
		if clock.Now == 0 {
			return 0, false
		}
		m.year = time.Unix(0, clock.Now).UTC().Year() + 1
		for range 9 { // the 29th of February is not in every year
			if ns, ok := m.unix(clock); ok && ns <= clock.Now+int64(24*time.Hour) {
				return ns, true
			}
			m.year--
		}
		return 0, false
	}
	if m.year < 1678 || m.year > 2261 || m.month < 1 || m.month > 12 || m.day < 1 || m.day > daysOf(m.year, m.month) || m.hour > 23 || m.minute > 59 || m.second > 60 {
		return 0, false
	}
	if !m.zoned && clock.Zone != nil && clock.Zone != time.UTC {
		return time.Date(m.year, time.Month(m.month), m.day, m.hour, m.minute, m.second, int(m.ns), clock.Zone).UnixNano(), true
	}
	return (days(m.year, m.month, m.day)*86400+int64(m.hour*3600+m.minute*60+m.second-m.offset))*1e9 + m.ns, true
}
