package logql

import (
	"fmt"
	"strconv"
	"text/template"
	"time"
)

const maxCachedLocations = 32

// timeFunctions returns the template functions for times. They use UTC unless the call names a
// zone.
func (p *Pipeline) timeFunctions() template.FuncMap {
	cache := map[string]*time.Location{}
	loadLocation := func(name string) *time.Location {
		if cache[name] != nil {
			return cache[name]
		}
		if len(cache) == maxCachedLocations {
			clear(cache)
		}
		cache[name] = time.UTC // as in Loki, an unknown zone means UTC
		if p.env.LoadLocation != nil {
			if location, err := p.env.LoadLocation(name); err == nil {
				cache[name] = location
			}
		}
		return cache[name]
	}
	parseTime := func(layout, zone, s string) time.Time {
		// As in Loki, invalid text gives the zero time.
		t, _ := time.ParseInLocation(layout, s, loadLocation(zone))
		return t
	}
	return template.FuncMap{
		"__timestamp__":   func() time.Time { return time.Unix(0, p.entry.Time).UTC() },
		"now":             func() time.Time { return p.env.Now.UTC() },
		"date":            p.formatTime,
		"toDate":          func(layout, s string) time.Time { return parseTime(layout, "UTC", s) },
		"toDateInZone":    parseTime,
		"unixEpoch":       func(t time.Time) string { return strconv.FormatInt(t.Unix(), 10) },
		"unixEpochMillis": func(t time.Time) string { return strconv.FormatInt(t.UnixMilli(), 10) },
		"unixEpochNanos":  func(t time.Time) string { return strconv.FormatInt(t.UnixNano(), 10) },
		"unixToTime":      unixToTime,
	}
}

// formatTime formats a time.Time, or an integer that counts Unix seconds. For a value of any other
// type, it formats the current time, as Loki does.
func (p *Pipeline) formatTime(layout string, value any) string {
	t := p.env.Now
	switch value := value.(type) {
	case time.Time:
		t = value
	case int, int64:
		t = time.Unix(toInt(value), 0)
	}
	return t.UTC().Format(layout)
}

// unixToTime parses a Unix time, whose unit depends on the number of digits.
func unixToTime(s string) (time.Time, error) {
	n, err := strconv.ParseInt(s, 10, 64)
	switch {
	case err != nil:
	case len(s) == 5: // days
		return time.Unix(n*int64(day/time.Second), 0).UTC(), nil
	case len(s) == 10:
		return time.Unix(n, 0).UTC(), nil
	case len(s) == 13:
		return time.UnixMilli(n).UTC(), nil
	case len(s) == 16:
		return time.UnixMicro(n).UTC(), nil
	case len(s) == 19:
		return time.Unix(0, n).UTC(), nil
	}
	return time.Time{}, fmt.Errorf("%q is not a Unix time of 5, 10, 13, 16 or 19 digits", s)
}
