package line

import (
	"math"
	"slices"
	"strings"
	"time"
)

// TimeFields are the top-level fields that say first when a line was written. Their words are in no index.
var TimeFields = []string{"@timestamp", "time", "timestamp", "ts", "_time"}

// timeNames are all fields that may say it, in small letters; the first that reads as a time does. Behind those that most programs write come the
// ones of Serilog, Python, Monolog, Fluent Bit, log4j, AWS, MongoDB, systemd, Google Cloud, elasticdump, nginx, and Envoy.
var timeNames = append(slices.Clone(TimeFields), "@t", "asctime", "datetime", "date", "timemillis", "instant.epochsecond", "eventtime", "event_time", "t.$date", "t",
	"__realtime_timestamp", "_source_realtime_timestamp", "timestamp.seconds", "time.seconds", "timeunixnano", "_source.@timestamp", "time_iso8601", "time_local",
	"log_time", "logtime", "start_time")

var timeRanks = ranks(timeNames)

// ranks returns the place of each name.
func ranks(names []string) map[string]int {
	all := make(map[string]int, len(names))
	for i, name := range names {
		all[name] = i
	}
	return all
}

// named returns which of the paths are among names, in whatever case, in the order of those; of several the first.
func named(paths []string, names map[string]int) (found []int) {
	var buf [32]byte
	var at [32]int // by rank, 1 + the path
	for i, path := range paths {
		if len(path) > len(buf) {
			continue
		}
		for k := range len(path) {
			if buf[k] = path[k]; path[k]-'A' < 26 {
				buf[k] |= 0x20
			}
		}
		if rank, ok := names[string(buf[:len(path)])]; ok && at[rank] == 0 {
			at[rank] = i + 1
		}
	}
	for _, i := range at {
		if i > 0 {
			found = append(found, i-1)
		}
	}
	return found
}

// Stamp is where a line may say its time: a scalar, and one that counts the nanoseconds of its second, or -1.
type Stamp struct{ At, Nanos int }

// Stamps returns where a line with these paths may say its time, the most telling first.
func Stamps(paths []string) (all []Stamp) {
	for _, at := range named(paths, timeRanks) {
		s := Stamp{at, -1}
		if whole, ok := strings.CutSuffix(strings.ToLower(paths[at]), ".seconds"); ok {
			s.Nanos = slices.IndexFunc(paths, func(path string) bool { return strings.EqualFold(path, whole+".nanos") })
		} else if strings.EqualFold(paths[at], "instant.epochSecond") {
			s.Nanos = slices.IndexFunc(paths, func(path string) bool { return strings.EqualFold(path, "instant.nanoOfSecond") })
		}
		all = append(all, s)
	}
	return all
}

// Written returns the time that a line says, by the first of its stamps that reads as one.
func (clock Clock) Written(raw []byte, cells []Cell, stamps []Stamp) (ns int64, ok bool) {
	var buf [64]byte
	for _, s := range stamps {
		cell := cells[s.At]
		if ns, ok = clock.Time(cell.Kind, Plain(raw[cell.Start:cell.End], buf[:])); !ok {
			continue
		}
		if s.Nanos >= 0 {
			if n := number(raw[cells[s.Nanos].Start:cells[s.Nanos].End]); n > 0 && n < int(time.Second) {
				ns += int64(n)
			}
		}
		return ns, true
	}
	return 0, false
}

// AheadMax is how much later than it came a line may say that it was written, in ns. Clocks that are set differ by less.
const AheadMax = int64(30 * time.Minute)

// clockMin is the beginning of 2026, in Unix ns: a clock here that shows an earlier time is not set, and says nothing about lines from this year.
const clockMin = 1767225600 * int64(time.Second)

// Ahead says whether a line that came at one time cannot have been written at the other (Unix ns), as it is too far ahead. It is of the time at
// which it came, then: else it would stand before the lines of today, and stay, for as long as its clock is wrong.
func Ahead(written, came int64) bool { return written-AheadMax > max(came, clockMin) }

// unixMin is the least number that is a time: the beginning of 1990, in Unix ns. A smaller one counts something else, such as how long a request
// took, or the time since a start.
const unixMin = 631152000 * int64(time.Second)

// Time reads a time that says all: see Clock.Time.
func Time(kind Kind, plain []byte) (ns int64, ok bool) { return Clock{}.Time(kind, plain) }

// Time reads a time in any of the spellings, or a Unix time, whose magnitude tells whether it counts seconds, milliseconds, microseconds or
// nanoseconds. What lies outside of the years 1678 to 2261, which nanoseconds in 64 bits can count, is no time.
func (clock Clock) Time(kind Kind, plain []byte) (ns int64, ok bool) {
	if kind != Number && kind != String {
		return 0, false
	}
	if ns, ok = Unix(plain); ok || kind == Number {
		return ns, ok && ns >= unixMin
	}
	if clock.Zone == nil && len(plain) >= len("2006-01-02T15:04:05") && plain[4] == '-' {
		if ns, ok = calendar(plain); ok { // the usual one, which must be fast
			return ns, true
		}
	}
	ns, n := Leading(plain, clock)
	return ns, n > 0 && n == len(plain)
}

// number reads the few digits of text; -1 if there is anything else.
func number(text []byte) int {
	n := 0
	for _, c := range text {
		if c -= '0'; c > 9 {
			return -1
		}
		n = n*10 + int(c)
	}
	return n
}

func calendar(text []byte) (int64, bool) {
	year, month, day := number(text[:4]), number(text[5:7]), number(text[8:10])
	hour, minute, second := number(text[11:13]), number(text[14:16]), number(text[17:19])
	if text[7] != '-' || text[10]|0x20 != 't' && text[10] != ' ' || text[13] != ':' || text[16] != ':' ||
		year < 1678 || year > 2261 || month < 1 || month > 12 || day < 1 || day > daysOf(year, month) ||
		uint(hour) > 23 || uint(minute) > 59 || uint(second) > 60 {
		return 0, false
	}
	var m moment
	rest := text[19:]
	if len(rest) > 0 && rest[0] == '.' {
		rest = rest[m.fraction(rest):]
	}
	offset, ok := zone(rest)
	seconds := days(year, month, day)*86400 + int64(hour*3600+minute*60+second-offset)
	return seconds*1e9 + m.ns, ok
}

// zone reads Z, nothing, +hh:mm or +hhmm as seconds east of UTC.
func zone(text []byte) (seconds int, ok bool) {
	switch {
	case len(text) == 0, len(text) == 1 && text[0]|0x20 == 'z':
		return 0, true
	case text[0] != '+' && text[0] != '-':
		return 0, false
	case len(text) == 6 && text[3] == ':':
		text = append([]byte{text[0], text[1], text[2]}, text[4:]...)
	case len(text) == 3:
		text = append(text[:3:3], "00"...)
	case len(text) != 5:
		return 0, false
	}
	hours, minutes := number(text[1:3]), number(text[3:5])
	seconds = hours*3600 + minutes*60
	if text[0] == '-' {
		seconds = -seconds
	}
	return seconds, uint(hours) < 24 && uint(minutes) < 60
}

func daysOf(year, month int) int {
	if month == 2 && year%4 == 0 && (year%100 != 0 || year%400 == 0) {
		return 29
	}
	return [...]int{31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}[month-1]
}

// days counts the days since 1970 in the Gregorian calendar: years begin in March, so that the leap day is their last
// (Howard Hinnant, "chrono-Compatible Low-Level Date Algorithms").
func days(year, month, day int) int64 {
	if month <= 2 {
		year, month = year-1, month+12
	}
	return int64(365*year + year/4 - year/100 + year/400 + (153*(month-3)+2)/5 + day - 1 - 719468)
}

// Unix reads a Unix time, whatever its unit: a decimal number without an exponent.
func Unix(text []byte) (int64, bool) {
	negative := len(text) > 0 && text[0] == '-'
	if negative {
		text = text[1:]
	}
	whole := 0
	for whole < len(text) && text[whole]-'0' < 10 {
		whole++
	}
	if whole == 0 || whole > 19 {
		return 0, false
	}
	n, unit := int64(0), int64(1)
	for _, c := range text[:whole] {
		if n > (math.MaxInt64-int64(c-'0'))/10 {
			return 0, false
		}
		n = n*10 + int64(c-'0')
	}
	switch {
	case n < 1e11:
		unit = int64(time.Second)
	case n < 1e14:
		unit = int64(time.Millisecond)
	case n < 1e17:
		unit = int64(time.Microsecond)
	}
	if n > math.MaxInt64/unit {
		return 0, false
	}
	ns := n * unit
	if fraction := text[whole:]; len(fraction) > 0 {
		if fraction[0] != '.' {
			return 0, false
		}
		for _, c := range fraction[1:] {
			if c < '0' || c > '9' {
				return 0, false
			}
			unit /= 10
			ns += int64(c-'0') * unit
		}
	}
	if negative {
		ns = -ns
	}
	return ns, true
}
