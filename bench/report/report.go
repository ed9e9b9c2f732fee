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

// Report collects what is found about systems and goals.
type Report struct {
	Out    io.Writer
	Log    io.Writer // gets a line for each step; nil: nobody reads them
	Dir    string    // for temporary files; Main deletes it
	Failed error     // joined

	parts       []part
	currentPart string // that is measured
	lastStep    string // the last step
	start       time.Time
	goals       []string
	skipped     []string // what there was no time for
}

// Goal notes a goal; sign is ≥ or ≤. A figure that is no number, for want of a peer, is not measured.
func (r *Report) Goal(name, sign string, got, want float64) {
	verdict := "missed"
	switch {
	case !(got > 0 && got < 1e300):
		r.goals = append(r.goals, fmt.Sprintf("%s: not measured (goal %s %.2f)", name, sign, want))
		return
	case sign == "≥" && got >= want, sign == "≤" && got <= want:
		verdict = "met"
	}
	r.goals = append(r.goals, fmt.Sprintf("%s: %.2f (goal %s %.2f: %s)", name, got, sign, want, verdict))
}

// Finish prints the goals in the order in which they were noted, and what there was no time for.
// It returns r.Failed.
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

// Step says on the log what is done now.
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

// withPartName puts the part that is measured before a text.
func (r *Report) withPartName(text string) string {
	if r.currentPart == "" {
		return text
	}
	return r.currentPart + ": " + text
}
