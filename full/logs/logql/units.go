package logql

import (
	"bytes"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const (
	day         = 24 * time.Hour
	maxDuration = 100 * 365 * day
)

var (
	durationPart = regexp.MustCompile(`^([\d.]+)(ns|us|µs|ms|s|m|h|d|w|y)`)
	daysPerUnit  = map[string]time.Duration{"d": 1, "w": 7, "y": 365}
)

// ParseDuration parses a duration such as 1h30m, -1.5s or 7d, in the units of Go and Prometheus. It
// reports false if the text is invalid or the duration exceeds 100 years.
func ParseDuration(text string) (time.Duration, bool) {
	rest, negative := strings.CutPrefix(text, "-")
	var sum time.Duration
	for {
		part := durationPart.FindStringSubmatch(rest)
		if part == nil {
			return 0, false
		}
		number, unit := part[1], part[2]
		factor := time.Duration(1)
		if days, ok := daysPerUnit[unit]; ok {
			unit, factor = "h", 24*days
		}
		d, err := time.ParseDuration(number + unit)
		if err != nil || d > (maxDuration-sum)/factor {
			return 0, false
		}
		sum += d * factor
		rest = rest[len(part[0]):]
		if rest == "" {
			break
		}
	}
	if negative {
		return -sum, true
	}
	return sum, true
}

// A converter turns a label's value into a number.
type converter func(value []byte) (float64, error)

func convertNumber(value []byte) (float64, error) {
	return strconv.ParseFloat(string(value), 64)
}

// convertDuration parses a label's value as a duration, and returns it in seconds. Unlike a
// duration in a query, the value cannot use the units d, w or y.
func convertDuration(value []byte) (float64, error) {
	d, err := time.ParseDuration(string(value))
	return d.Seconds(), err
}

// convertBytes parses a size in the forms that Loki accepts, such as "42", "1,024 kB", "3M" and
// "1.5GiB".
func convertBytes(value []byte) (float64, error) {
	unit := bytes.TrimLeft(value, "0123456789.,")
	digits := value[:len(value)-len(unit)]
	if bytes.IndexByte(digits, ',') >= 0 {
		digits = bytes.ReplaceAll(digits, []byte(","), nil)
	}
	n, err := convertNumber(digits)
	if err != nil {
		return 0, err
	}
	factor, ok := bytesPerUnit(bytes.TrimSpace(unit))
	if !ok {
		return 0, fmt.Errorf("unknown size unit in %q", value)
	}
	if n*factor >= math.MaxUint64 {
		return 0, fmt.Errorf("the size %q is too large", value)
	}
	return math.Trunc(n * factor), nil
}

// bytesPerUnit returns the size of a unit such as B, k, MB or GiB. It ignores case.
func bytesPerUnit(unit []byte) (float64, bool) {
	if n := len(unit); n > 0 && lowerASCII(unit[n-1]) == 'b' {
		unit = unit[:n-1]
	}
	if len(unit) == 0 {
		return 1, true
	}
	// The exponent is 1 for kilo, 2 for mega and so on. It is 0 for an unknown prefix.
	exponent := float64(strings.IndexByte("kmgtpe", lowerASCII(unit[0])) + 1)
	if len(unit) == 2 && lowerASCII(unit[1]) == 'i' {
		return math.Pow(1024, exponent), exponent > 0
	}
	return math.Pow(1000, exponent), exponent > 0 && len(unit) == 1
}

func lowerASCII(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}
