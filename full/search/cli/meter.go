package cli

import (
	"fmt"
	"time"

	"dongne/full/internal/terminal"
	"dongne/full/internal/units"
)

const (
	barInterval  = 200 * time.Millisecond
	lineInterval = 10 * time.Second // if the output is not a terminal
)

// A meter reports the progress of a load.
type meter struct {
	start, lastShown          time.Time
	size                      int64 // the total size of the files in bytes, or 0 if unknown
	bytesRead, listingsStored int64
}

// show prints the progress if an update is due: as a bar on a terminal, and otherwise as a line.
func (m *meter) show(c *terminal.Command) {
	now, interval, lineEnd := c.Now(), lineInterval, "\n"
	if c.ShowProgress {
		interval, lineEnd = barInterval, ""
	}
	if now.Sub(m.lastShown) >= interval {
		m.lastShown = now
		c.ClearProgress()
		fmt.Fprint(c.Stderr, m.text(now.Sub(m.start), c.ShowProgress), lineEnd)
	}
}

// text returns a description of the progress, given the time since the load started. It includes a
// progress bar if bar is true and the total size is known.
func (m *meter) text(elapsed time.Duration, bar bool) string {
	seconds := max(elapsed.Seconds(), 1e-3)
	text := fmt.Sprintf("%s listings, %s/s, %.1f MB/s",
		units.Grouped(m.listingsStored), units.Grouped(int64(float64(m.listingsStored)/seconds)),
		float64(m.bytesRead)/seconds/1e6)
	if m.size == 0 || m.bytesRead == 0 {
		return text
	}
	return terminal.FormatProgress(float64(m.bytesRead)/float64(m.size), elapsed, text, bar)
}
