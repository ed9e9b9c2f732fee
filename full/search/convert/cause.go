package convert

import (
	"cmp"
	"regexp"
	"slices"
)

const (
	maxCauses     = 100 // distinct reasons
	maxCauseLines = 5   // line numbers per cause
)

// A Cause is a reason for which one or more lines were rejected.
type Cause struct {
	// Reason is the message for the first of these lines. The messages for the other lines differ
	// from it at most in their numbers and quoted values.
	Reason string  `json:"reason"`
	Count  int64   `json:"count"` // the number of lines
	Lines  []int64 `json:"lines"` // the first few line numbers
}

// Causes groups the rejected lines of one file by cause. The zero value is empty.
type Causes struct {
	All []*Cause

	byPattern map[string]*Cause
}

// valuePattern matches the numbers and quoted values in a reason, which differ from line to line.
// It does not match a quoted string at the very start of a reason, because that is the name of a
// key.
var valuePattern = regexp.MustCompile(` "(\\.|[^"\\])*"| '[^']+'|-?\d+(\.\d+)?`)

// Add records c, and merges it with a cause whose reason differs only in its values. c.Lines may
// list fewer lines than c.Count.
func (l *Causes) Add(c Cause) {
	key := valuePattern.ReplaceAllString(c.Reason, "…")
	cause := l.byPattern[key]
	if cause == nil {
		if len(l.All) == maxCauses {
			return
		}
		if l.byPattern == nil {
			l.byPattern = map[string]*Cause{}
		}
		cause = &Cause{Reason: c.Reason}
		l.byPattern[key] = cause
		l.All = append(l.All, cause)
	}
	cause.Count += c.Count
	cause.Lines = append(cause.Lines, c.Lines[:min(len(c.Lines), maxCauseLines-len(cause.Lines))]...)
}

// Sort orders the causes by their first line.
func (l *Causes) Sort() {
	slices.SortStableFunc(l.All, func(a, b *Cause) int { return cmp.Compare(a.Lines[0], b.Lines[0]) })
}
