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
	dumpTimeout     = 2 * exitTimeout // from the signal to the last line that is waited for
	dumpIdleTime    = time.Second     // without a line: it was the last
)

// dumpStacks lets a program write what its threads are doing, as those of Go and Java do on a SIGQUIT, and returns what its log has
// since. Most programs end by it, but a JVM goes on, and may print other things for ever: most is how long it is listened to.
func (p *process) dumpStacks(log *os.File, timeout time.Duration) string {
	logSize := func() int64 { offset, _ := log.Seek(0, io.SeekCurrent); return offset } // it is written through the same file
	startSize := logSize()
	p.killed.Store(true)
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
		if exited || size == lastSize && size > startSize || waited >= timeout {
			text := make([]byte, min(size-startSize, maxDumpBytes))
			n, _ := log.ReadAt(text, startSize)
			return string(text[:n])
		}
		lastSize = size
	}
}

var (
	threadHeader = regexp.MustCompile(`^(?:goroutine \d+ .*\[([^\],]+)|   java\.lang\.Thread\.State: (.+)|(?:Current t|T)hread 0x\w+ .*:$)`)
	javaFrame    = regexp.MustCompile(`^\tat (\S+)\((\w+\.\w+:\d+)\)$`) // the JDK's have a module before the file
	pythonFrame  = regexp.MustCompile(`^  File "(.+)", line (\d+) in (\S+)$`)
	goMainFrame  = regexp.MustCompile(`^(main\.\S+)\(.*\)$`)
	goLocation   = regexp.MustCompile(`^\t(\S+:\d+)`)
)

// summarizeStacks says in a few lines where the threads of a dump wait: the threads of which a JVM knows that they wait for each other; else
// those that are in the program's own code (in Go: package main), those at the same place together; else the last lines.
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
			if count[location]++; count[location] == 1 {
				locations = append(locations, location)
			}
		}
	}
	for i, location := range locations {
		locations[i] = fmt.Sprintf("%d × %s", count[location], location)
	}
	return locations[:min(len(locations), maxSummaryLines)]
}

// describeThread returns what a thread waits for, and its calls in the program's own code, the innermost first; "" if there are none.
func describeThread(stack []string) string {
	var state string
	var calls []string
	for i, line := range stack {
		if m := threadHeader.FindStringSubmatch(line); m != nil {
			state = cmp.Or(m[1], m[2], "thread") // Python does not say
		} else if m := javaFrame.FindStringSubmatch(line); m != nil {
			calls = append(calls, m[1]+" "+m[2])
		} else if m := pythonFrame.FindStringSubmatch(line); m != nil && !strings.Contains(m[1], "/lib/python") {
			calls = append(calls, m[3]+" "+path.Base(m[1])+":"+m[2])
		} else if m := goMainFrame.FindStringSubmatch(line); m != nil && i+1 < len(stack) && !strings.Contains(line, ".gowrap") { // a go statement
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
