package report

import (
	"fmt"
	"slices"
	"time"
)

// Figures are the named results of one measurement, each in the unit in which it is printed. A
// figure that was not measured is omitted.
type Figures map[string]float64

// Add copies the given figures into f, and puts the prefix before their names.
func (f Figures) Add(prefix string, other Figures) {
	for name, value := range other {
		f[prefix+name] = value
	}
}

// Latency returns the figures "p50" and "p99", in milliseconds. It sorts latencies in place,
// and returns no figures if the slice is empty.
func Latency(latencies []time.Duration) Figures {
	n := len(latencies)
	if n == 0 {
		return Figures{}
	}
	slices.Sort(latencies)
	millis := func(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
	return Figures{
		"p50": millis(Median(latencies)),
		"p99": millis(latencies[n*99/100]),
	}
}

// Median returns the median of sorted values, or 0 if there are none. For an even number of values,
// it returns the mean of the two in the middle.
func Median[N float64 | time.Duration](sorted []N) N {
	n := len(sorted)
	if n == 0 {
		return 0
	}
	return (sorted[(n-1)/2] + sorted[n/2]) / 2
}

// FormatRange formats the minimum and maximum of sorted values as "(min..max)".
func FormatRange(sorted []float64, format func(float64) string) string {
	if len(sorted) == 0 {
		return ""
	}
	return "(" + format(sorted[0]) + ".." + format(sorted[len(sorted)-1]) + ")"
}

// FormatCount rounds n to an integer and formats it with thousands separators.
func FormatCount[N int | float64](n N) string {
	text := fmt.Sprintf("%.0f", float64(n))
	for i := len(text) - 3; i > 0 && text[i-1] != '-'; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
