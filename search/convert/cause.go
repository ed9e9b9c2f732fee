package convert

import (
	"cmp"
	"regexp"
	"slices"
)

const (
	maxCauses     = 100 // different reasons
	maxCauseLines = 5   // named of each
)

// Cause is why some lines were rejected.
type Cause struct {
	Reason string  `json:"reason"` // of the first line; in those of others are other values
	Count  int64   `json:"count"`  // lines
	Lines  []int64 `json:"lines"`  // the first of them
}

// Causes is the causes of one file, in the order of their first lines. The zero value is empty.
type Causes struct {
	All []*Cause

	byPattern map[string]*Cause
}

// valuePattern is what differs from line to line: values, not a name with which a reason begins.
var valuePattern = regexp.MustCompile(` "(\\.|[^"\\])*"| '[^']+'|-?\d+(\.\d+)?`)

// Add notes that lines were rejected for a reason; c.Lines may be fewer than c.Count.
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

// Sort puts the causes into the order of their first lines.
func (l *Causes) Sort() {
	slices.SortStableFunc(l.All, func(a, b *Cause) int { return cmp.Compare(a.Lines[0], b.Lines[0]) })
}
