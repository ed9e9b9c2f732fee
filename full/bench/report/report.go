// Package report runs a benchmark within a time budget and prints the results.
//
// A benchmark registers the common flags with [Options.Register] and calls [Main]. [Report.Part]
// divides the budget among its parts, and [Report.Compare] measures several systems in turn.
// [Results.Table] prints the medians, and [Report.Goal] compares a figure with its goal.
package report

import (
	"fmt"
	"io"
	"strings"
	"time"
)

// A Report collects and prints the results of a benchmark.
type Report struct {
	Out    io.Writer
	Log    io.Writer // receives a line for each step; may be nil
	Dir    string    // for temporary files; Main deletes it
	Failed error     // all failures, joined

	parts       []part
	currentPart string // name of the running part
	lastStep    string
	start       time.Time
	goals       []string
	skipped     []string // measurements that were skipped for lack of time
}

// Goal records whether a measured value (got) meets its goal (want). The sign is "≥" if the goal is
// a minimum, and "≤" if it is a maximum. If got is not a positive finite number, the goal is
// reported as not measured. That happens with a ratio to a system that was skipped.
func (r *Report) Goal(name, sign string, got, want float64) {
	verdict := "missed"
	switch {
	case !(got > 0 && got < 1e300): // NaN fails both comparisons
		r.goals = append(r.goals, fmt.Sprintf("%s: not measured (goal %s %.2f)", name, sign, want))
		return
	case sign == "≥" && got >= want, sign == "≤" && got <= want:
		verdict = "met"
	}
	r.goals = append(r.goals, fmt.Sprintf("%s: %.2f (goal %s %.2f: %s)", name, got, sign, want, verdict))
}

// Finish prints the goals in the order in which they were recorded, and then the measurements that
// were skipped for lack of time. It returns r.Failed.
func (r *Report) Finish() error {
	for _, line := range r.goals {
		fmt.Fprintln(r.Out, line)
	}
	if len(r.skipped) > 0 {
		fmt.Fprintf(r.Out, "\nnot measured within the time limit (increase -budget):\n  %s\n",
			strings.Join(r.skipped, "\n  "))
	}
	return r.Failed
}

// Step logs the step that the benchmark is starting, with the elapsed time.
func (r *Report) Step(format string, args ...any) {
	r.lastStep = fmt.Sprintf(format, args...)
	if r.Log == nil {
		return
	}
	if r.start.IsZero() {
		r.start = time.Now()
	}
	fmt.Fprintf(r.Log, "%4.0f s  %s\n", time.Since(r.start).Seconds(), r.withPartName(r.lastStep))
}

// withPartName prefixes text with the name of the running part, if there is one.
func (r *Report) withPartName(text string) string {
	if r.currentPart == "" {
		return text
	}
	return r.currentPart + ": " + text
}
