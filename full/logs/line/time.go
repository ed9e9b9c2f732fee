package line

import (
	"math"
	"slices"
	"strings"
	"time"
)

// TimeFields are the top-level fields that are tried first for the time of a line. The search index
// omits the words in their values.
var TimeFields = []string{"@timestamp", "time", "timestamp", "ts", "_time"}

// timeNames are all fields that may have the time, in lowercase and in order of precedence. After
// TimeFields, the names come from Serilog, Python, Monolog, Fluent Bit, log4j, AWS, MongoDB,
// systemd, Google Cloud, elasticdump, nginx and Envoy.
var timeNames = append(slices.Clone(TimeFields),
	"@t", "asctime", "datetime", "date", "timemillis", "instant.epochsecond", "eventtime",
	"event_time", "t.$date", "t", "__realtime_timestamp", "_source_realtime_timestamp",
	"timestamp.seconds", "time.seconds", "timeunixnano", "_source.@timestamp", "time_iso8601",
	"time_local", "log_time", "logtime", "start_time")

var timeRanks = rankNames(timeNames)

// rankNames maps each name to its index.
func rankNames(names []string) map[string]int {
	all := make(map[string]int, len(names))
	for i, name := range names {
		all[name] = i
	}
	return all
}

// findRanked returns the indexes of the paths that are keys of ranks, ignoring case. The result is
// sorted by rank. If a name occurs twice, only the index of its first path is returned.
func findRanked(paths []string, ranks map[string]int) (found []int) {
	var buf [32]byte
	var byRank [32]int // for each rank, the path's index plus one
	for i, path := range paths {
		if len(path) > len(buf) {
			continue
		}
		for k := range len(path) {
			buf[k] = path[k]
			if path[k]-'A' < 26 { // an uppercase ASCII letter
				buf[k] |= 0x20
			}
		}
		if rank, ok := ranks[string(buf[:len(path)])]; ok && byRank[rank] == 0 {
			byRank[rank] = i + 1
		}
	}
	for _, i := range byRank {
		if i > 0 {
			found = append(found, i-1)
		}
	}
	return found
}

// TimeCell identifies a scalar that might hold the time of a line. Index is the scalar's position
// among the line's cells. Some formats put the nanoseconds in a second scalar. Nanos is the
// position of the second scalar, or -1 if there is none.
type TimeCell struct{ Index, Nanos int }

// TimeCells returns the scalars that may have the time of a line, in order of precedence.
func TimeCells(paths []string) (all []TimeCell) {
	for _, i := range findRanked(paths, timeRanks) {
		s := TimeCell{Index: i, Nanos: -1}
		if parent, ok := strings.CutSuffix(strings.ToLower(paths[i]), ".seconds"); ok {
			s.Nanos = indexFold(paths, parent+".nanos")
		} else if strings.EqualFold(paths[i], "instant.epochSecond") {
			s.Nanos = indexFold(paths, "instant.nanoOfSecond")
		}
		all = append(all, s)
	}
	return all
}

func indexFold(paths []string, name string) int {
	return slices.IndexFunc(paths, func(path string) bool { return strings.EqualFold(path, name) })
}

// LineTime returns the time that is written in a line. candidates is the result of TimeCells, and
// the first candidate with a valid time is used.
func (clock Clock) LineTime(raw []byte, cells []Cell, candidates []TimeCell) (ns int64, ok bool) {
	var buf [64]byte
	for _, s := range candidates {
		cell := cells[s.Index]
		ns, ok = clock.Time(cell.Kind, Unescape(raw[cell.Start:cell.End], buf[:]))
		if !ok {
			continue
		}
		if s.Nanos >= 0 {
			n := parseDigits(raw[cells[s.Nanos].Start:cells[s.Nanos].End])
			if n > 0 && n < int(time.Second) {
				ns += int64(n)
			}
		}
		return ns, true
	}
	return 0, false
}

// MaxClockSkew is how far the time of a line may be ahead of its arrival time, in ns. The limit is
// larger than any difference between synchronized clocks.
const MaxClockSkew = int64(30 * time.Minute)

// minClockTime is the start of 2026 in Unix ns. If the server's clock shows an earlier time, the
// clock has not been set, and IsTooFarAhead uses this time instead.
const minClockTime = 1767225600 * int64(time.Second)

// IsTooFarAhead reports whether the time written in a line is too far ahead of the line's arrival
// time. Both are in Unix ns. Such a line is indexed by its arrival time, because it would otherwise
// sort as newer than all current lines and outlive the retention period.
func IsTooFarAhead(written, arrival int64) bool {
	return written-MaxClockSkew > max(arrival, minClockTime)
}

// minUnixTime is the start of 1990 in Unix ns. A smaller number is probably a duration.
const minUnixTime = 631152000 * int64(time.Second)

// Time is like [Clock.Time] with the zero Clock. The timestamp must include its year, and is in UTC
// unless it has an offset.
func Time(kind Kind, plain []byte) (ns int64, ok bool) { return Clock{}.Time(kind, plain) }

// Time parses a scalar that consists of a timestamp (see [Clock.LeadingTimestamp]) or a Unix time (see
// [Unix]). It fails for an ambiguous date, and outside the years 1678 to 2261.
func (clock Clock) Time(kind Kind, plain []byte) (ns int64, ok bool) {
	if kind != Number && kind != String {
		return 0, false
	}
	if clock.Layout != nil {
		if ns, ok := clock.Layout.Parse(plain, clock); ok {
			return ns, true
		}
	}
	if ns, ok := parseRFC3339(plain); ok {
		return ns, true
	}
	if ns, ok := Unix(plain); ok || kind == Number {
		return ns, ok && ns >= minUnixTime
	}
	found, ok := clock.LeadingTimestamp(plain)
	return found.Time, ok && !found.Ambiguous && found.End == len(plain)
}

// parseDigits parses a few decimal digits. It returns -1 if text has any other character.
func parseDigits(text []byte) int {
	n := 0
	for _, c := range text {
		if !isDigit(c) {
			return -1
		}
		n = n*10 + int(c-'0')
	}
	return n
}

const isoBytes = len("2006-01-02T15:04:05")

// parseISO parses the first isoBytes of text as a date and a time, separated by T or a space.
func parseISO(text []byte) (parts timeParts, ok bool) {
	if len(text) < isoBytes || text[4] != '-' || text[7] != '-' || text[10] != 'T' && text[10] != ' ' ||
		text[13] != ':' || text[16] != ':' {
		return parts, false
	}
	parts.year = parseDigits(text[:4])
	parts.month = parseDigits(text[5:7])
	parts.day = parseDigits(text[8:10])
	parts.hour = parseDigits(text[11:13])
	parts.minute = parseDigits(text[14:16])
	parts.second = parseDigits(text[17:19])
	// parseDigits returns -1 for a part that is not a number.
	allNumbers := min(parts.month, parts.day, parts.hour, parts.minute, parts.second) >= 0
	return parts, parts.year > 0 && allNumbers
}

// parseRFC3339 is a fast path for the most common timestamps, which follow RFC 3339 and end with an
// offset or Z.
func parseRFC3339(text []byte) (int64, bool) {
	parts, ok := parseISO(text)
	if !ok {
		return 0, false
	}
	s := timeScanner{timeParts: parts, text: text, pos: isoBytes}
	s.readFraction()
	if !s.skip("Z") && !s.readOffset() || s.pos < len(text) {
		return 0, false
	}
	return s.unixNano(Clock{})
}

// Unix parses a Unix time that is a decimal number without an exponent. Its magnitude determines
// whether it counts seconds, milliseconds, microseconds or nanoseconds.
func Unix(text []byte) (int64, bool) {
	negative := len(text) > 0 && text[0] == '-'
	if negative {
		text = text[1:]
	}
	intDigits := 0
	for intDigits < len(text) && text[intDigits]-'0' < 10 {
		intDigits++
	}
	if intDigits == 0 || intDigits > 19 {
		return 0, false
	}
	n, unit := int64(0), int64(1)
	for _, c := range text[:intDigits] {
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
	if fraction := text[intDigits:]; len(fraction) > 0 {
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
