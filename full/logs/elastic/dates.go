package elastic

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"dongne/full/logs/line"
)

const day = 24 * time.Hour

// A timeSpan is a range of Unix nanoseconds that excludes its end.
type timeSpan struct{ from, to int64 }

var allTime = timeSpan{math.MinInt64, math.MaxInt64}

func (s timeSpan) isEmpty() bool { return s.from >= s.to }

func (s timeSpan) contains(ns int64) bool { return s.from <= ns && ns < s.to }

func (s timeSpan) intersect(o timeSpan) timeSpan {
	return timeSpan{max(s.from, o.from), min(s.to, o.to)}
}

// cover returns the shortest span that contains both spans.
func (s timeSpan) cover(o timeSpan) timeSpan {
	if s.isEmpty() {
		return o
	}
	if o.isEmpty() {
		return s
	}
	return timeSpan{min(s.from, o.from), max(s.to, o.to)}
}

// A calendar parses and formats the dates of a request.
type calendar struct {
	now    time.Time
	zone   *time.Location // for rounding, and for dates without an offset
	format string         // in Elasticsearch's syntax; empty for the default
}

// withOptions returns a copy of the calendar with the values of the request options "format" and
// "time_zone". A zone is an offset such as +09:00, or a name such as Asia/Seoul.
func (c calendar) withOptions(format, zone string) (calendar, error) {
	c.format = format
	c.zone = time.UTC
	if zone == "" || zone == "Z" {
		return c, nil
	}
	if t, err := time.Parse("-07:00", zone); err == nil {
		_, offset := t.Zone()
		c.zone = time.FixedZone(zone, offset)
		return c, nil
	}
	location, err := time.LoadLocation(zone)
	if err != nil || zone == "Local" {
		return c, illegalArgument("unknown time zone [%s]", zone)
	}
	c.zone = location
	return c, nil
}

// parse returns the period that a date denotes. For example, now/d is a day, and 2026-12-21T10:30
// is a minute. In a range query, gte and lt compare with the start of the period, and gt and lte
// compare with its end.
//
// See "Date math" in Elasticsearch's reference, and "Missing date components" and "Date math and
// rounding" on the page about the range query.
func (c calendar) parse(text string) (timeSpan, error) {
	anchor, steps, hasMath := strings.Cut(text, "||")
	if !hasMath && strings.HasPrefix(text, "now") {
		anchor, steps = "now", strings.TrimPrefix(text, "now")
	}
	from, length, err := c.parseAnchor(anchor)
	if hasMath {
		// With date math, a date without a time means its first millisecond.
		length = min(length, time.Millisecond)
	}
	last := from.Add(length - 1)
	for err == nil && steps != "" {
		var step dateStep
		step, steps, err = cutDateStep(steps)
		from = step.apply(from.In(c.zone), false)
		last = step.apply(last.In(c.zone), true)
	}
	if err != nil {
		return timeSpan{}, badRequest("parse_exception", "failed to parse date field [%s]: %v", text, err)
	}
	return timeSpan{unixNano(from), unixNano(last.Add(1))}, nil
}

// unixNano is like Time.UnixNano, but returns the nearest value for a time that does not fit.
func unixNano(t time.Time) int64 {
	switch year := t.Year(); {
	case year < 1678:
		return math.MinInt64
	case year > 2261:
		return math.MaxInt64
	}
	return t.UnixNano()
}

// isoLayouts are the Go layouts that Elasticsearch's format strict_date_optional_time accepts. Go's
// parser accepts a fraction after the seconds even if the layout has none.
var isoLayouts = []string{
	"2006-01-02T15:04:05Z07:00", "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05",
	"2006-01-02T15:04Z07:00", "2006-01-02T15:04", "2006-01-02T15Z07:00", "2006-01-02T15",
	"2006-01-02", "2006-01", "2006",
}

// parseAnchor parses a date without date math. It returns the start and length of its period. An
// instant, such as "now", has the length 1 ns.
func (c calendar) parseAnchor(text string) (time.Time, time.Duration, error) {
	if text == "now" {
		return c.now, 1, nil
	}
	isNumber := unixTimeSyntax.MatchString(text)
	var layouts []string
	for format := range strings.SplitSeq(c.format, "||") {
		switch layout, isPattern := goLayout(format); {
		case format == "epoch_millis" && isNumber:
			return parseUnixTime(text, time.Millisecond)
		case format == "epoch_second" && isNumber:
			return parseUnixTime(text, time.Second)
		case isPattern:
			if t, err := time.ParseInLocation(layout, text, c.zone); err == nil {
				return t, precision(layout, text), nil
			}
		case namedLayouts[format] != "", strings.HasPrefix(format, "epoch_"):
			layouts = isoLayouts
		default:
			return time.Time{}, 0, fmt.Errorf("the date format [%s] is not supported", format)
		}
	}
	for _, layout := range layouts {
		if t, err := time.ParseInLocation(layout, text, c.zone); err == nil {
			return t, precision(layout, text), nil
		}
	}
	if c.format != "" {
		return time.Time{}, 0, fmt.Errorf("want a date in the format [%s]", c.format)
	}
	if isNumber {
		return parseUnixTime(text, time.Millisecond)
	}
	// OpenSearch rejects the remaining forms, such as 15m for "15 minutes ago". They are accepted
	// here because the service's own /search route accepts them.
	if ago, ok := parseDuration(strings.TrimPrefix(text, "-")); ok && ago > 0 {
		return c.now.Add(-ago), 1, nil
	}
	clock := line.Clock{Zone: c.zone, Now: c.now.UnixNano()}
	if ns, ok := clock.ParseUserTime(text); ok {
		// "05" is the layout of seconds, so the period is a second or the last digit of a fraction.
		return time.Unix(0, ns), precision("05", text), nil
	}
	return time.Time{}, 0, errors.New(
		"want a time such as 2026-12-21T10:30:00Z, a Unix time in milliseconds, or now-1h/h")
}

var unixTimeSyntax = regexp.MustCompile(`^-?\d+(\.\d+)?$`)

// parseUnixTime parses a number of seconds or milliseconds, and returns the start and length of its
// period. The calendar's zone deliberately has no effect. This differs from OpenSearch 3.5, which
// shifts a Unix time by the zone's offset.
func parseUnixTime(text string, unit time.Duration) (time.Time, time.Duration, error) {
	integer, fraction, _ := strings.Cut(text, ".")
	n, err := strconv.ParseInt(integer, 10, 64)
	t := time.Unix(n, 0)
	if unit == time.Millisecond {
		t = time.UnixMilli(n)
	}
	if fraction == "" {
		return t, unit, err
	}
	// Parse the fraction as "0.5" or "-0.5". Trimming the digits from the integer part leaves only
	// its sign, which also applies to the fraction.
	part, _ := strconv.ParseFloat(strings.TrimRight(integer, "0123456789")+"0."+fraction, 64)
	return t.Add(time.Duration(math.Round(part * float64(unit)))), 1, err
}

var fractionSyntax = regexp.MustCompile(`:\d\d[.,](\d+)`)

// precision returns the duration of the smallest unit in a date, such as a minute for 10:30. The
// result is at most a day, because a date such as 2026-12 means the first day of that month, not
// the entire month.
func precision(layout, text string) time.Duration {
	if fraction := fractionSyntax.FindStringSubmatch(text); fraction != nil {
		digits := min(max(len(fraction[1]), 3), 9)
		return time.Duration(math.Pow10(9 - digits))
	}
	// In a Go layout, 05 stands for seconds, 04 for minutes and 15 for hours.
	switch {
	case strings.Contains(layout, "05"):
		return time.Second
	case strings.Contains(layout, "04"):
		return time.Minute
	case strings.Contains(layout, "15"):
		return time.Hour
	}
	return day
}

// detectDate parses a string that OpenSearch's dynamic mapping would treat as a date.
func detectDate(text string) (ns int64, ok bool) {
	if len(text) < len(time.DateOnly) || text[4] != '-' || text[7] != '-' {
		return 0, false
	}
	for _, layout := range isoLayouts {
		if t, err := time.Parse(layout, text); err == nil {
			return unixNano(t), true
		}
	}
	return 0, false
}

// A dateStep is one operation of date math, such as +1d or /M.
type dateStep struct {
	round bool
	count int
	unit  byte
}

var dateStepSyntax = regexp.MustCompile(`^(?:/|([+-])(\d{0,6}))([yMwdhHms])`)

// cutDateStep parses the first step of date math, and returns the remaining steps.
func cutDateStep(steps string) (step dateStep, rest string, err error) {
	parts := dateStepSyntax.FindStringSubmatch(steps)
	if parts == nil {
		return step, "", fmt.Errorf(
			"want date math such as +1d, -2h or /M, with the unit y, M, w, d, h, m or s, not %q", steps)
	}
	step = dateStep{round: parts[1] == "", count: 1, unit: parts[3][0]}
	if parts[2] != "" {
		step.count, _ = strconv.Atoi(parts[2]) // at most six digits
	}
	if parts[1] == "-" {
		step.count = -step.count
	}
	return step, steps[len(parts[0]):], nil
}

// apply applies the step to a time. A rounding step, such as /d, returns the first instant of the
// unit, or the last instant if roundUp is true.
func (s dateStep) apply(t time.Time, roundUp bool) time.Time {
	switch {
	case !s.round:
		return addUnits(t, s.unit, s.count)
	case roundUp:
		return addUnits(startOfUnit(t, s.unit), s.unit, 1).Add(-1)
	}
	return startOfUnit(t, s.unit)
}

// addUnits adds n calendar units to a time.
func addUnits(t time.Time, unit byte, n int) time.Time {
	switch unit {
	case 'y':
		return addMonths(t, 12*n)
	case 'M':
		return addMonths(t, n)
	case 'w':
		return t.AddDate(0, 0, 7*n)
	case 'd':
		return t.AddDate(0, 0, n)
	case 'm':
		return t.Add(time.Duration(n) * time.Minute)
	case 's':
		return t.Add(time.Duration(n) * time.Second)
	}
	return t.Add(time.Duration(n) * time.Hour)
}

// addMonths adds months as Java does: one month after January 31 is the last day of February.
func addMonths(t time.Time, n int) time.Time {
	sum := t.AddDate(0, n, 0)
	if sum.Day() != t.Day() {
		return sum.AddDate(0, 0, -sum.Day())
	}
	return sum
}

// startOfUnit returns the start of the calendar unit that contains a time. Weeks start on Monday.
func startOfUnit(t time.Time, unit byte) time.Time {
	year, month, date := t.Date()
	switch unit {
	case 'y':
		month, date = time.January, 1
	case 'q':
		month, date = month-(month-1)%3, 1
	case 'M':
		date = 1
	case 'w':
		// Go back to Monday. Weekday counts from Sunday.
		date -= (int(t.Weekday()) + 6) % 7
	case 's':
		return t.Truncate(time.Second)
	case 'm':
		return t.Truncate(time.Minute)
	case 'h', 'H':
		return t.Truncate(time.Minute).Add(-time.Duration(t.Minute()) * time.Minute)
	}
	start := time.Date(year, month, date, 0, 0, 0, 0, t.Location())
	if start.Hour() == 23 { // daylight saving time skips this midnight, so time.Date chose 23:00
		_, start = start.ZoneBounds()
	}
	return start
}

// parseDuration parses a duration such as 1000ms, 30s, 5m, -1h or 1d.
func parseDuration(text string) (time.Duration, bool) {
	if days, ok := strings.CutSuffix(text, "d"); ok {
		n, err := strconv.Atoi(days)
		// The limit is about 100 years, so that the duration cannot overflow.
		return time.Duration(n) * day, err == nil && n > -36500 && n < 36500
	}
	d, err := time.ParseDuration(text)
	return d, err == nil
}
