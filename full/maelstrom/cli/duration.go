package cli

import (
	"flag"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/units"
)

// maxFlagDuration is the longest duration that an option accepts. It is far above any useful value,
// but does not overflow a time.Duration.
const maxFlagDuration = 100 * 365 * 24 * time.Hour

// A durationFlag is the value of an option that is a duration. It accepts a plain number in its
// default unit, or a duration with a unit, such as 100ms or "10 s".
type durationFlag struct {
	target *time.Duration
	unit   time.Duration // time.Second or time.Millisecond
}

// durationVar defines a duration option. The current value of *target is its default.
func durationVar(set *flag.FlagSet, target *time.Duration, unit time.Duration, name, usage string) {
	set.Var(durationFlag{target, unit}, name, usage)
}

// String implements flag.Value.
func (f durationFlag) String() string {
	if f.target == nil {
		return "0" // package flag calls String on a zero value to decide whether to print the default
	}
	return strconv.FormatFloat(float64(*f.target)/float64(f.unit), 'f', -1, 64)
}

// Set implements flag.Value.
func (f durationFlag) Set(text string) error {
	n, err := strconv.ParseFloat(text, 64)
	if err == nil && math.Abs(n) <= float64(maxFlagDuration/f.unit) {
		*f.target = time.Duration(math.Round(n * float64(f.unit)))
		return nil
	}
	d, err := units.ParseDuration(strings.ReplaceAll(text, " ", ""))
	if err != nil || d.Abs() > maxFlagDuration {
		unitNames := map[time.Duration]string{time.Second: "seconds", time.Millisecond: "milliseconds"}
		return fmt.Errorf("must be a number of %s, or a duration such as 100ms, 10s or 2m", unitNames[f.unit])
	}
	*f.target = d
	return nil
}
