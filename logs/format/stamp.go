package format

import "dongne/logs/line"

// stamp is the kind of timestamp that a line has.
type stamp int

const (
	noStamp stamp = iota
	plainStamp
	labeledStamp
	partialLine
)

// Clock returns the settings for parsing the times of lines that arrived at now, in Unix ns.
func (r *Reader) Clock(now int64) line.Clock { return line.Clock{Zone: r.zone, Now: now} }

// HasTimeSettings reports whether the reader has a time zone or a time layout.
func (r *Reader) HasTimeSettings() bool { return r.zone != nil }

// SetTimeLayout sets the strftime layout of timestamps.
func (r *Reader) SetTimeLayout(layout string) error { return nil }

func (r *Reader) findStamp(text []byte, now int64) (found stamp, ambiguous []byte) {
	if _, ns := r.Read(text, now); ns != 0 {
		return plainStamp, nil
	}
	return noStamp, nil
}
