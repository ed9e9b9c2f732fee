package format

import (
	"bytes"

	"dongne/full/logs/line"
)

// stamp is the kind of timestamp that a line has.
type stamp int

const (
	noStamp stamp = iota
	plainStamp
	labeledStamp // follows a word and a colon, as in "Date: ..."
)

// findStamp returns the kind of timestamp that a line has. If the order of the timestamp's day and
// month is ambiguous, Read cannot use the timestamp, and findStamp also returns its text. For most
// lines, findStamp is much faster than Read.
func (r *Reader) findStamp(text []byte, now int64) (kind stamp, ambiguous []byte) {
	text = line.StripColors(text)
	clock := r.Clock(now)
	if r.formatName == "text" {
		if _, ok := clock.FindLayout(text); ok {
			return plainStamp, nil
		}
		return noStamp, nil
	}
	found, ok := clock.Find(text)
	switch {
	case ok && found.Labeled:
		kind = labeledStamp
	case ok:
		kind = plainStamp
	}
	isCertain := ok && !found.Ambiguous || !ok && isUntimedLogfmt(text)
	if isCertain {
		return kind, nil
	}
	if _, ns := r.readFormat(text, clock); ns != 0 { // some formats have a layout of their own
		return plainStamp, nil
	}
	if ok {
		ambiguous = text[found.Start:found.End]
	}
	return kind, ambiguous
}

// isUntimedLogfmt reports whether a line starts with name=value and has no pair whose name is one
// of line.TimeFields.
func isUntimedLogfmt(text []byte) bool {
	if !startsWithPair(text) {
		return false
	}
	for _, name := range line.TimeFields {
		if bytes.Contains(text, []byte(name+"=")) {
			return false
		}
	}
	return true
}
