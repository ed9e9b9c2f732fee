package api

import (
	"errors"
	"math"
	"strings"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/units"
	"dongne/full/logs/line"
)

// maxDuration keeps relative times within the range of Unix nanoseconds.
const maxDuration = 100 * 365 * 24 * time.Hour

var (
	errTime = errors.New(
		"want a time such as 2026-03-01T09:00:00Z, 2026-03-01, 09:00, a Unix time, now, or -15m")
	errDuration = errors.New("want a duration such as 30s, 5m, 1h, 1d or 1w")
	errOrder    = errors.New("must be earlier than the end of the range (to)")
)

// parseTime returns a time in Unix ns. It accepts:
//
//   - the formats of line.Clock.ParseUserTime, in UTC unless they have a zone
//   - a Unix time in s, ms, µs or ns, depending on its magnitude
//   - a time relative to now, such as now, now-1d or -15m; 15m is the same as -15m
func parseTime(text string, now time.Time) (int64, error) {
	zoneStart := len(text) - len("+09:00")
	if zoneStart >= len("2006-01-02T15:04:05") && text[zoneStart] == ' ' && text[zoneStart+3] == ':' {
		// URL decoding turns the + of a zone offset such as +09:00 into a space. Restore it.
		text = text[:zoneStart] + "+" + text[zoneStart+1:]
	}
	rest, fromNow := strings.CutPrefix(text, "now")
	if fromNow && rest == "" {
		return now.UnixNano(), nil
	}
	inFuture := strings.HasPrefix(rest, "+")
	signed := inFuture || strings.HasPrefix(rest, "-")
	if signed || !fromNow {
		if signed {
			rest = rest[1:]
		}
		if d, err := parsePositiveDuration(rest); err == nil {
			if !inFuture {
				d = -d
			}
			return now.Add(d).UnixNano(), nil
		}
	}
	if fromNow {
		return 0, errTime
	}
	if ns, ok := line.Unix([]byte(text)); ok {
		return ns, nil
	}
	if ns, ok := (line.Clock{Now: now.UnixNano()}).ParseUserTime(text); ok {
		return ns, nil
	}
	return 0, errTime
}

// parsePositiveDuration parses a duration that has no sign and is at most maxDuration.
func parsePositiveDuration(text string) (time.Duration, error) {
	if text == "" || text[0] == '-' || text[0] == '+' {
		return 0, errDuration
	}
	d, err := units.ParseDuration(text)
	if err != nil || d <= 0 || d > maxDuration {
		return 0, errDuration
	}
	return d, nil
}

// timeRange is the range [from, to) in Unix ns. The zero value is all time.
type timeRange struct{ from, to int64 }

// parseTimeRange parses both ends of a time range. An empty string leaves that end open.
func parseTimeRange(from, to string, now time.Time) (span timeRange, err error) {
	if from == "" && to == "" {
		return span, nil
	}
	span = timeRange{math.MinInt64, math.MaxInt64}
	if from != "" {
		if span.from, err = parseTime(from, now); err != nil {
			return span, serve.Invalid("from", "%v", err)
		}
	}
	if to != "" {
		if span.to, err = parseTime(to, now); err != nil {
			return span, serve.Invalid("to", "%v", err)
		}
	}
	if span.from >= span.to {
		return span, serve.Invalid("from", "%v", errOrder)
	}
	return span, nil
}
