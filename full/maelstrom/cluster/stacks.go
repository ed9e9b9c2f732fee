package cluster

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	maxDumpBytes    = 4 << 20
	maxSummaryLines = 8
	dumpTimeout     = 2 * exitTimeout // the longest wait for output after SIGQUIT
	dumpIdleTime    = time.Second     // a dump is complete after this long without new output
)

// dumpStacks sends SIGQUIT, which makes Go and Java programs print their stacks. It returns the
// output that is then added to the log. Most programs exit after the signal. A JVM keeps running
// and might keep printing, so dumpStacks stops waiting after timeout.
func (p *process) dumpStacks(log *os.File, timeout time.Duration) string {
	// The log is written through this same file handle, so the current offset is the log's size.
	logSize := func() int64 { offset, _ := log.Seek(0, io.SeekCurrent); return offset }
	startSize := logSize()
	p.exitExpected.Store(true)
	p.dumping.Store(true)
	p.group.Signal(syscall.SIGQUIT)
	for lastSize, waited := startSize, time.Duration(0); ; waited += dumpIdleTime {
		exited := false
		select {
		case <-p.exited:
			exited = true
		case <-time.After(dumpIdleTime):
		}
		size := logSize()
		idle := size == lastSize && size > startSize
		if exited || idle || waited >= timeout {
			text := make([]byte, min(size-startSize, maxDumpBytes))
			n, _ := log.ReadAt(text, startSize)
			return string(text[:n])
		}
		lastSize = size
	}
}

var (
	// threadHeader matches the line that starts a thread's stack in Go, Java or Python. Group 1 is
	// the state of a goroutine, and group 2 is the state of a Java thread.
	threadHeader = regexp.MustCompile(
		`^(?:goroutine \d+ .*\[([^\],]+)|   java\.lang\.Thread\.State: (.+)|(?:Current t|T)hread 0x\w+ .*:$)`)
	// javaFrame matches a frame of a Java stack, and captures the method and its file:line. It does
	// not match the JDK's own frames, which name a module before the file.
	javaFrame = regexp.MustCompile(`^\tat (\S+)\((\w+\.\w+:\d+)\)$`)
	// pythonFrame captures the file, the line number and the function.
	pythonFrame = regexp.MustCompile(`^  File "(.+)", line (\d+) in (\S+)$`)
	// goMainFrame captures a function of package main, and goLocation captures its file:line.
	goMainFrame = regexp.MustCompile(`^(main\.\S+)\(.*\)$`)
	goLocation  = regexp.MustCompile(`^\t(\S+:\d+)`)
)

// summarizeStacks returns a few lines that show where the threads of a dump are waiting. If a JVM
// has found a deadlock, the summary is the stacks of the deadlocked threads. Otherwise, it lists
// the threads that are in the program's own code (package main in Go), grouped by location. If the
// dump has no stacks, the summary is the dump's last lines.
func summarizeStacks(dump string) []string {
	lines := strings.Split(strings.TrimSpace(dump), "\n")
	if _, locks, found := strings.Cut(dump, "Java stack information for the threads listed above:"); found {
		locks, _, _ = strings.Cut(locks, "\nFound ")
		lines = strings.Split(strings.TrimSpace(locks), "\n")[1:]
		return lines[:min(len(lines), maxSummaryLines)]
	}
	if !slices.ContainsFunc(lines, threadHeader.MatchString) {
		return lines[max(0, len(lines)-maxSummaryLines):]
	}
	var locations []string
	count := map[string]int{}
	for _, stack := range strings.Split(dump, "\n\n") {
		if location := describeThread(strings.Split(stack, "\n")); location != "" {
			count[location]++
			if count[location] == 1 {
				locations = append(locations, location)
			}
		}
	}
	for i, location := range locations {
		locations[i] = fmt.Sprintf("%d × %s", count[location], location)
	}
	return locations[:min(len(locations), maxSummaryLines)]
}

// describeThread returns a thread's state and its calls in the program's own code, innermost first.
// It returns "" if there are no such calls.
func describeThread(stack []string) string {
	var state string
	var calls []string
	for i, line := range stack {
		if m := threadHeader.FindStringSubmatch(line); m != nil {
			state = cmp.Or(m[1], m[2], "thread") // Python prints no state
		} else if m := javaFrame.FindStringSubmatch(line); m != nil {
			calls = append(calls, m[1]+" "+m[2])
		} else if m := pythonFrame.FindStringSubmatch(line); m != nil &&
			!strings.Contains(m[1], "/lib/python") {
			calls = append(calls, m[3]+" "+path.Base(m[1])+":"+m[2])
		} else if m := goMainFrame.FindStringSubmatch(line); m != nil && i+1 < len(stack) &&
			!strings.Contains(line, ".gowrap") {
			// A Go frame's location is on the next line. Frames named gowrap are skipped, because
			// the compiler generates them for go statements.
			if location := goLocation.FindStringSubmatch(stack[i+1]); location != nil {
				calls = append(calls, m[1]+" "+path.Base(location[1]))
			}
		}
	}
	if state == "" || len(calls) == 0 {
		return ""
	}
	return state + ": " + strings.Join(calls, " ← ")
}
