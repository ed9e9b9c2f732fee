package api

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"dongne/internal/serve"
	"dongne/logs/line"
)

// durationMax keeps a time that is relative to now within what Unix ns can say.
const durationMax = 100 * 365 * 24 * time.Hour

var (
	errTime     = errors.New("want a time such as 2026-03-01T09:00:00Z, 2026-03-01, 09:00, a Unix time, now, or -15m")
	errDuration = errors.New("want a duration such as 30s, 5m, 1h, 1d or 1w")
	errOrder    = errors.New("must be earlier than the end of the range (to)")
)

// parseTime reads a time, as Unix ns: any that line.Clock.Typed reads, in UTC if it does not say its zone; a Unix time in s, ms, µs or ns by its
// magnitude; or one relative to now, such as now, 15m and -15m, which are the same, and now-1d.
func parseTime(text string, now time.Time) (int64, error) {
	if zoneStart := len(text) - len("+09:00"); zoneStart >= len("2006-01-02T15:04:05") && text[zoneStart] == ' ' && text[zoneStart+3] == ':' {
		text = text[:zoneStart] + "+" + text[zoneStart+1:] // which stood in a URL without an escape, where it is a blank
	}
	rest, fromNow := strings.CutPrefix(text, "now")
	if fromNow && rest == "" {
		return now.UnixNano(), nil
	}
	inFuture := strings.HasPrefix(rest, "+")
	if signed := inFuture || strings.HasPrefix(rest, "-"); signed || !fromNow {
		if signed {
			rest = rest[1:]
		}
		if d, err := duration(rest); err == nil {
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
	if ns, ok := (line.Clock{Now: now.UnixNano()}).Typed(text); ok {
		return ns, nil
	}
	return 0, errTime
}

// duration reads one in Go's notation, or in whole days (d) or weeks (w).
func duration(text string) (time.Duration, error) {
	if text == "" || text[0] == '-' || text[0] == '+' {
		return 0, errDuration
	}
	const day = 24 * time.Hour
	d, err := time.ParseDuration(text)
	if unit := map[byte]time.Duration{'d': day, 'w': 7 * day}[text[len(text)-1]]; unit != 0 {
		var n int
		n, err = strconv.Atoi(text[:len(text)-1])
		d = time.Duration(min(n, int(durationMax/day)+1)) * unit
	}
	if err != nil || d <= 0 || d > durationMax {
		return 0, errDuration
	}
	return d, nil
}

// timeRange is a range of time in Unix ns, without its end; the zero value is all time.
type timeRange struct{ from, to int64 }

// parseTimeRange reads the two ends of a span, each of which may be "": open.
func parseTimeRange(from, to string, now time.Time) (s timeRange, err error) {
	if from == "" && to == "" {
		return s, nil
	}
	s = timeRange{math.MinInt64, math.MaxInt64}
	if from != "" {
		if s.from, err = parseTime(from, now); err != nil {
			return s, serve.Invalid("from", "%v", err)
		}
	}
	if to != "" {
		if s.to, err = parseTime(to, now); err != nil {
			return s, serve.Invalid("to", "%v", err)
		}
	}
	if s.from >= s.to {
		return s, serve.Invalid("from", "%v", errOrder)
	}
	return s, nil
}
