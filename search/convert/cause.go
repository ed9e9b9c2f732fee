package convert

import (
	"cmp"
	"regexp"
	"slices"
)

const (
	causesMax     = 100 // different reasons
	causeLinesMax = 5   // named of each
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

	alike map[string]*Cause
}

// differs is what differs from line to line: values, not a name with which a reason begins.
var differs = regexp.MustCompile(` "(\\.|[^"\\])*"| '[^']+'|-?\d+(\.\d+)?`)

// Add notes that lines were rejected for a reason; c.Lines may be fewer than c.Count.
func (l *Causes) Add(c Cause) {
	key := differs.ReplaceAllString(c.Reason, "…")
	known := l.alike[key]
	if known == nil {
		if len(l.All) == causesMax {
			return
		}
		if l.alike == nil {
			l.alike = map[string]*Cause{}
		}
		known = &Cause{Reason: c.Reason}
		l.alike[key] = known
		l.All = append(l.All, known)
	}
	known.Count += c.Count
	known.Lines = append(known.Lines, c.Lines[:min(len(c.Lines), causeLinesMax-len(known.Lines))]...)
}

// Sort puts the causes into the order of their first lines.
func (l *Causes) Sort() {
	slices.SortStableFunc(l.All, func(a, b *Cause) int { return cmp.Compare(a.Lines[0], b.Lines[0]) })
}
