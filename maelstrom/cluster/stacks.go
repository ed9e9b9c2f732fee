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
	dumpBytesMax  = 4 << 20
	placesMax     = 8
	dumpTime      = 2 * endTime // from the signal to the last line that is waited for
	dumpPauseTime = time.Second // without a line: it was the last
)

// dump lets a program write what its threads are doing, as those of Go and Java do on a SIGQUIT, and returns what its log has
// since. Most programs end by it, but a JVM goes on, and may print other things for ever: most is how long it is listened to.
func (p *process) dump(log *os.File, most time.Duration) string {
	size := func() int64 { at, _ := log.Seek(0, io.SeekCurrent); return at } // it is written through the same file
	begin := size()
	p.killed.Store(true)
	p.stacks.Store(true)
	p.group.Signal(syscall.SIGQUIT)
	for before, waited := begin, time.Duration(0); ; waited += dumpPauseTime {
		ended := false
		select {
		case <-p.ended:
			ended = true
		case <-time.After(dumpPauseTime):
		}
		now := size()
		if ended || now == before && now > begin || waited >= most {
			text := make([]byte, min(now-begin, dumpBytesMax))
			n, _ := log.ReadAt(text, begin)
			return string(text[:n])
		}
		before = now
	}
}

var (
	thread      = regexp.MustCompile(`^(?:goroutine \d+ .*\[([^\],]+)|   java\.lang\.Thread\.State: (.+)|(?:Current t|T)hread 0x\w+ .*:$)`)
	javaFrame   = regexp.MustCompile(`^\tat (\S+)\((\w+\.\w+:\d+)\)$`) // the JDK's have a module before the file
	pythonFrame = regexp.MustCompile(`^  File "(.+)", line (\d+) in (\S+)$`)
	ownFrame    = regexp.MustCompile(`^(main\.\S+)\(.*\)$`)
	lineOf      = regexp.MustCompile(`^\t(\S+:\d+)`)
)

// places says in a few lines where the threads of a dump wait: the threads of which a JVM knows that they wait for each other; else
// those that are in the program's own code (in Go: package main), those at the same place together; else the last lines.
func places(dump string) []string {
	lines := strings.Split(strings.TrimSpace(dump), "\n")
	if _, locks, found := strings.Cut(dump, "Java stack information for the threads listed above:"); found {
		locks, _, _ = strings.Cut(locks, "\nFound ")
		lines = strings.Split(strings.TrimSpace(locks), "\n")[1:]
		return lines[:min(len(lines), placesMax)]
	}
	if !slices.ContainsFunc(lines, thread.MatchString) {
		return lines[max(0, len(lines)-placesMax):]
	}
	var order []string
	count := map[string]int{}
	for _, stack := range strings.Split(dump, "\n\n") {
		if at := ownPlace(strings.Split(stack, "\n")); at != "" {
			if count[at]++; count[at] == 1 {
				order = append(order, at)
			}
		}
	}
	for i, at := range order {
		order[i] = fmt.Sprintf("%d × %s", count[at], at)
	}
	return order[:min(len(order), placesMax)]
}

// ownPlace returns what a thread waits for, and its calls in the program's own code, the innermost first; "" if there are none.
func ownPlace(stack []string) string {
	var state string
	var calls []string
	for i, line := range stack {
		if m := thread.FindStringSubmatch(line); m != nil {
			state = cmp.Or(m[1], m[2], "thread") // Python does not say
		} else if m := javaFrame.FindStringSubmatch(line); m != nil {
			calls = append(calls, m[1]+" "+m[2])
		} else if m := pythonFrame.FindStringSubmatch(line); m != nil && !strings.Contains(m[1], "/lib/python") {
			calls = append(calls, m[3]+" "+path.Base(m[1])+":"+m[2])
		} else if m := ownFrame.FindStringSubmatch(line); m != nil && i+1 < len(stack) && !strings.Contains(line, ".gowrap") { // a go statement
			if at := lineOf.FindStringSubmatch(stack[i+1]); at != nil {
				calls = append(calls, m[1]+" "+path.Base(at[1]))
			}
		}
	}
	if state == "" || len(calls) == 0 {
		return ""
	}
	return state + ": " + strings.Join(calls, " ← ")
}
