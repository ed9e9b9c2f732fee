package cli

import (
	"flag"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// maxFlagDuration is far above every time that makes sense, and below what a time.Duration holds.
const maxFlagDuration = 100 * 365 * 24 * time.Hour

// A durationFlag is the value of an option that is a time: a number of its unit, or one that brings its unit along, as 100ms or "10 s".
type durationFlag struct {
	target *time.Duration
	unit   time.Duration // time.Second or time.Millisecond
}

// durationVar adds an option that is a time. What it is before it is given is in to.
func durationVar(set *flag.FlagSet, target *time.Duration, unit time.Duration, name, usage string) {
	set.Var(durationFlag{target, unit}, name, usage)
}

// String implements flag.Value.
func (f durationFlag) String() string {
	if f.target == nil {
		return "0" // package flag asks that of a zero value, to leave out a default that says nothing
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
	d, err := time.ParseDuration(strings.ReplaceAll(text, " ", ""))
	if err != nil || d.Abs() > maxFlagDuration {
		units := map[time.Duration]string{time.Second: "seconds", time.Millisecond: "milliseconds"}
		return fmt.Errorf("must be a number of %s, or a duration such as 100ms, 10s or 2m", units[f.unit])
	}
	*f.target = d
	return nil
}
