package line

import "slices"

// LeadingTimestamp returns the timestamp that text starts with. A timestamp has a date and a time of day:
//
//	[weekday] date [AM|PM] time [AM|PM] [zone] [year]
//
// The date has numbers or an English month name, in any common order, and may lack the year. A date
// or a time of day alone is not a timestamp, because it could be a version or a duration.
func (clock Clock) LeadingTimestamp(text []byte) (Timestamp, bool) {
	if !mayStartDate(text) {
		return Timestamp{}, false
	}
	s := dateScanner{timeScanner: timeScanner{text: text}}
	if !s.readISO() && !s.readDateAndTime() {
		return Timestamp{}, false
	}
	s.readSuffix(clock.Zone)
	if s.year == 0 && s.hasMonthName {
		s.readTrailingYear(clock)
	}
	if isDigit(s.peek(0)) || s.compact && isLetter(s.peek(0)) {
		return Timestamp{}, false
	}
	ns, ok := s.unixNano(clock)
	if s.ambiguous {
		return Timestamp{End: s.pos, Ambiguous: true}, ok
	}
	return Timestamp{End: s.pos, Time: ns}, ok
}

// nameStarts is a table of the first two letters of all month and weekday names. Its index is the
// first letter (0 for a). Each entry is a bit set of the possible second letters (bit 0 for a).
var nameStarts = func() (table [26]uint32) {
	for _, name := range slices.Concat(monthNames, weekdayNames) {
		table[name[0]-'a'] |= 1 << (name[1] - 'a')
	}
	return table
}()

// mayStartDate reports whether text starts with a digit, or like the name of a month or weekday. It
// is a cheap test that rules out most words.
func mayStartDate(text []byte) bool {
	if len(text) < 2 {
		return false
	}
	// Setting bit 0x20 converts a letter to lower case.
	first, second := (text[0]|0x20)-'a', (text[1]|0x20)-'a'
	return isDigit(text[0]) || first < 26 && nameStarts[first]>>second&1 == 1
}

// dateScanner reads a timestamp and detects its layout. Its methods can consume text even if they
// fail, so discard the scanner after a failure.
type dateScanner struct {
	timeScanner
	compact      bool // the date has no separators
	hasMonthName bool
	ambiguous    bool // the order of day, month and year is unknown
}

func (s *dateScanner) readDateAndTime() bool {
	if s.readName(weekdayNames, new(int)) {
		s.skipAny(", ", " ")
	}
	return s.readDate() && s.readTimeOfDay()
}

// readISO is a faster readDateAndTime for the most common layout, 2006-01-02 15:04:05. If it fails,
// the scanner is unchanged.
func (s *dateScanner) readISO() bool {
	m, ok := parseISO(s.text)
	if !ok {
		return false
	}
	s.timeParts, s.pos = m, isoBytes
	if !s.readFraction() {
		s.readMilliseconds()
	}
	return true
}

func (s *dateScanner) readDate() bool {
	switch digits := s.countDigits(); {
	case digits == 0:
		return s.readMonthFirst()
	case digits <= 2:
		return s.readSmallNumberFirst()
	case digits == 4:
		return s.readYearFirst()
	case digits == 6: // YYMMDD or DDMMYY, for example
		s.pos += digits
		return s.markAmbiguous()
	case digits == 8 || digits == 14 || digits == 17: // YYYYMMDD[hhmmss[mmm]]
		s.compact = true
		s.readNumber(4, 4, &s.year)
		s.readNumber(2, 2, &s.month)
		s.readNumber(2, 2, &s.day)
		return isRecentYear(s.year)
	}
	return false
}

// isRecentYear reports whether a number is a plausible year. It is used where the layout alone does
// not show that the number is a year.
func isRecentYear(year int) bool { return year >= 1970 && year < 2100 }

// markAmbiguous records that the order of the date's numbers is unknown. It sets a valid
// placeholder date, so that the time of day can still be checked. It always returns true.
func (s *dateScanner) markAmbiguous() bool {
	s.ambiguous = true
	s.year, s.month, s.day = 2000, 1, 1
	return true
}

func (s *dateScanner) readMonthName() bool {
	s.hasMonthName = s.readName(monthNames, &s.month)
	return s.hasMonthName
}

// readMonthFirst reads dates such as "Mar  4", "March 4th, 2026" and "Mar-04-2026".
func (s *dateScanner) readMonthFirst() bool {
	if !s.readMonthName() {
		return false
	}
	s.skipAny("  ", " ", ". ", "-", "/")
	if !s.readNumber(1, 2, &s.day) || isDigit(s.peek(0)) {
		return false
	}
	s.skipAny("st", "nd", "rd", "th")
	s.readYear()
	return true
}

// readYear reads a separator and a year of four digits, if they are present.
func (s *dateScanner) readYear() bool {
	start := s.pos
	s.skipAny(", ", " ", "-", "/", ".")
	if s.countDigits() != 4 || s.peek(0) == '0' {
		s.pos = start
		return false
	}
	return s.readNumber(4, 4, &s.year)
}

// readYearFirst reads dates such as "2026-03-04", "2026. 3. 4.", "2026 Mar  4" and "2026년 3월 4일".
func (s *dateScanner) readYearFirst() bool {
	s.readNumber(4, 4, &s.year)
	if s.year == 0 {
		return false
	}
	if s.skipAny("년 ", "년", "年") {
		return s.readNumber(1, 2, &s.month) && s.skipAny("월 ", "월", "月") &&
			s.readNumber(1, 2, &s.day) && s.skipAny("일", "日")
	}
	separator := s.readSeparator()
	switch {
	case s.readMonthName():
		s.skip(separator)
		s.skip(" ") // the day may be padded
	case separator == "" || separator == " " || !s.readNumber(1, 2, &s.month) || !s.skip(separator):
		return false
	}
	if !s.readNumber(1, 2, &s.day) {
		return false
	}
	if separator == ". " {
		s.skip(".")
	}
	return true
}

// readSeparator reads the separator between the parts of a date, and returns it.
func (s *dateScanner) readSeparator() string {
	for _, separator := range [...]string{"-", "/", ". ", ".", " "} {
		if s.skip(separator) {
			return separator
		}
	}
	return ""
}

// readSmallNumberFirst reads dates such as "4 Mar 2026", "04-Mar-26", "24.03.2026" and "03-24".
func (s *dateScanner) readSmallNumberFirst() bool {
	var first, second int
	s.readNumber(1, 2, &first)
	separator := s.readSeparator()
	if s.readMonthName() {
		s.day = first
		if !s.readYear() && separator != " " {
			s.readShortYear(separator)
		}
		return true
	}
	if separator == "" || separator == " " || !s.readNumber(1, 2, &second) {
		return false
	}
	switch {
	case s.peek(0) != separator[0]:
		// The date has no year. Both numbers must then have two digits, as in 01-02, because a text
		// such as 1.25 is more likely a version.
		if s.pos < len("01-02") || !isDigit(s.text[s.pos-len("01-02")]) || !isDigit(s.text[s.pos-2]) {
			return false
		}
	case s.readShortYear(separator):
		return second >= 1 && second <= 31 && s.markAmbiguous() // the year could also be the first number
	case !s.readYear():
		return false
	}
	// The smaller number is the month. If both numbers are at most 12 and they differ, either could
	// be the month.
	s.month, s.day = min(first, second), max(first, second)
	s.ambiguous = s.day <= 12 && s.day != s.month
	return true
}

// readShortYear reads a separator and a year of two digits, if they are present.
func (s *dateScanner) readShortYear(separator string) bool {
	start := s.pos
	if !s.skip(separator) || s.countDigits() != 2 {
		s.pos = start
		return false
	}
	s.readNumber(2, 2, &s.year)
	s.year = expandYear(s.year)
	return true
}

// readTimeOfDay reads the separator after a date, and the time of day.
func (s *dateScanner) readTimeOfDay() bool {
	separated := s.skipAny(
		"T", " - ", " at ", " @ ", "  ", " ", ", ", "\t", "\u00a0", "-", "_", ":", "|", "t")
	if s.readMeridiem() {
		s.skip(" ")
	}
	// After a compact date, the time can be hhmmss or hhmmssmmm.
	if digits := s.countDigits(); s.compact && (digits == 6 || digits == 9) {
		s.readNumber(2, 2, &s.hour)
		s.readNumber(2, 2, &s.minute)
		s.readNumber(2, 2, &s.second)
		if !s.readDecimals() {
			s.readFraction()
		}
		return true
	}
	afterSpace := s.text[s.pos-1] == ' '
	if !separated || !s.readNumber(1, 2, &s.hour) {
		return false
	}
	hasCompleteDate := s.year != 0 && !s.ambiguous // required for a time such as 09.00.01 or 09-00-01
	if separator := s.peek(0); separator == '.' || separator == '-' {
		return hasCompleteDate && s.readAfterHour(string(separator), afterSpace)
	}
	if !s.skip(":") {
		return false
	}
	padded := s.countDigits() == 2
	if !s.readNumber(1, 2, &s.minute) {
		return false
	}
	if s.peek(0) != ':' || !isDigit(s.peek(1)) {
		// A time without seconds is accepted only with a year and two digits for the minute.
		return s.year != 0 && padded
	}
	s.pos++
	s.readNumber(1, 2, &s.second)
	if !s.readFraction() {
		s.readMilliseconds()
	}
	return true
}

// readAfterHour reads the rest of a time of day such as 09-00-01 or 09.00.01. It fails if the time
// follows a space and could be an IPv4 address.
func (s *dateScanner) readAfterHour(separator string, afterSpace bool) bool {
	ok := s.skip(separator) && s.readNumber(2, 2, &s.minute) &&
		s.skip(separator) && s.readNumber(2, 2, &s.second)
	start := s.pos
	isAddress := s.readFraction() && afterSpace && separator == "." && s.pos-start <= len(".255")
	return ok && !isAddress
}

// readMilliseconds reads a colon and a number of milliseconds, if they are present.
func (s *dateScanner) readMilliseconds() {
	start := s.pos
	var millis int
	if s.skip(":") && s.countDigits() <= 3 && s.readNumber(1, 3, &millis) {
		s.nanos = int64(millis) * 1e6
		return
	}
	s.pos = start
}

// readTrailingYear reads a year that follows the time, as in "Mar 4 09:00:01 2026". It also reads a
// zone after the year. Both are optional.
func (s *dateScanner) readTrailingYear(clock Clock) {
	start := s.pos
	var year int
	if !s.skip(" ") || s.countDigits() != 4 || !s.readNumber(4, 4, &year) || !isRecentYear(year) {
		s.pos = start
		return
	}
	s.year = year
	if !s.hasOffset {
		s.readSuffix(clock.Zone)
	}
}
