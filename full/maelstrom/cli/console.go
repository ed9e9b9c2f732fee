package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/cluster"
	"dongne/full/maelstrom/nodelog"
	"dongne/full/maelstrom/report"
)

const (
	// logProgressInterval is the time between progress lines when the output is not a terminal.
	logProgressInterval = 5 * time.Second
	// eraseLine moves a terminal's cursor to the start of the line, and clears the line.
	eraseLine = "\r\x1b[K"
)

// A console prints a run's output, and copies it to a log file. On a terminal it also shows a
// status line below the output, which is updated in place and is not logged.
type console struct {
	dir           string // the directory of the run's report
	mu            sync.Mutex
	out           io.Writer // guarded by mu
	log           *os.File
	buffered      *bufio.Writer // writes to log; guarded by mu
	hasStatusLine bool          // the terminal shows a status line; guarded by mu
	nextProgress  time.Duration // when logProgress prints its next line; guarded by mu
}

// newConsole creates a directory for a run's report under store. It returns a console that prints
// to out, and copies its output to jepsen.log in the new directory.
func newConsole(out io.Writer, store, workload string) (*console, error) {
	dir, err := report.Create(store, workload, time.Now())
	if err != nil {
		return nil, err
	}
	log, err := os.Create(filepath.Join(dir, "jepsen.log"))
	if err != nil {
		return nil, err
	}
	return &console{
		dir:          dir,
		out:          out,
		log:          log,
		buffered:     bufio.NewWriter(log),
		nextProgress: logProgressInterval,
	}, nil
}

func isTerminal(out io.Writer) bool {
	f, ok := out.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0 && os.Getenv("TERM") != "dumb"
}

func (c *console) close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return errors.Join(c.buffered.Flush(), c.log.Close())
}

// println prints a line. It replaces terminal control characters, because the text may include a
// node's output.
func (c *console) println(text string) { c.printVerbatim(nodelog.Indented(text)) }

// printVerbatim prints a line unchanged, including its colors.
func (c *console) printVerbatim(text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.eraseStatusLocked()
	fmt.Fprintln(c.out, text)
	fmt.Fprintf(c.buffered, "%s\t%s\n", time.Now().Format("2006-01-02 15:04:05.000"), text)
}

// printf prints a formatted line.
func (c *console) printf(format string, args ...any) { c.println(fmt.Sprintf(format, args...)) }

// eraseStatusLocked erases the status line, if there is one. The caller holds c.mu.
func (c *console) eraseStatusLocked() {
	if c.hasStatusLine {
		io.WriteString(c.out, eraseLine)
		c.hasStatusLine = false
	}
}

// eraseStatus erases the status line, if there is one.
func (c *console) eraseStatus() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.eraseStatusLocked()
}

// updateStatus replaces the status line.
func (c *console) updateStatus(s cluster.Status) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fmt.Fprintf(c.out, "%s%s", eraseLine, statusLine(s))
	c.hasStatusLine = true
}

// logProgress prints the status as an ordinary line, at most once per logProgressInterval.
func (c *console) logProgress(s cluster.Status) {
	c.mu.Lock()
	due := s.Elapsed >= c.nextProgress
	if due {
		c.nextProgress = s.Elapsed + logProgressInterval
	}
	c.mu.Unlock()
	if due {
		c.println(statusLine(s))
	}
}

// statusLine formats a run's status. The result usually fits in 80 columns.
func statusLine(s cluster.Status) string {
	return fmt.Sprintf("%6.1f s %s: %d ops, %d ok, %d failed, %d unknown; %s, %d dropped; lag %.1f ms",
		s.Elapsed.Seconds(), s.Phase, s.Invoked, s.OK, s.Failed, s.Unsure,
		units.Count(s.Faults, "fault"), s.Dropped, float64(s.Lag.Microseconds())/1000)
}
