// Package units parses and formats the quantities that people type and read: durations and counts.
package units

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Day is 24 hours, regardless of daylight saving time.
const Day = 24 * time.Hour

var (
	longUnit     = regexp.MustCompile(`[0-9.]+[dwy]`)
	hoursPerUnit = map[byte]float64{'d': 24, 'w': 7 * 24, 'y': 365 * 24}
)

// ParseDuration parses a duration in a setting, flag or field. It accepts the syntax of
// [time.ParseDuration], and also days (d), weeks (w) and years of 365 days (y), as in "1d12h".
func ParseDuration(text string) (time.Duration, error) {
	d, err := time.ParseDuration(longUnit.ReplaceAllStringFunc(text, toHours))
	if err != nil {
		return 0, fmt.Errorf("%q is not a duration such as 90s, 12h or 30d", text)
	}
	return d, nil
}

// toHours converts a match of longUnit, such as "2d", to hours, such as "48h". If the number in the
// match is malformed, toHours returns the text unchanged.
func toHours(text string) string {
	last := len(text) - 1
	n, err := strconv.ParseFloat(text[:last], 64)
	if err != nil {
		return text
	}
	return strconv.FormatFloat(n*hoursPerUnit[text[last]], 'f', -1, 64) + "h"
}

// FormatDuration formats a duration for a message, such as "30d", "1h" or "1m30s".
func FormatDuration(d time.Duration) string {
	switch {
	case d == 0 || d%time.Minute != 0:
		return d.String()
	case d%Day == 0:
		return fmt.Sprintf("%dd", d/Day)
	case d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return strings.TrimSuffix(d.String(), "0s")
}

// Grouped formats a number with commas between groups of three digits.
func Grouped[N int | int64](n N) string {
	text := strconv.FormatInt(int64(n), 10)
	for i := len(text) - 3; i > 0 && text[i-1] != '-'; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// Count formats a number and a noun with a regular plural: "1 listing", "1,200 processes".
func Count[N int | int64](n N, noun string) string {
	switch {
	case n == 1:
	case strings.HasSuffix(noun, "s"):
		noun += "es"
	default:
		noun += "s"
	}
	return Grouped(n) + " " + noun
}
