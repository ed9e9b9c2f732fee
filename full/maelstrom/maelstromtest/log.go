package maelstromtest

import (
	"bytes"
	"context"
	"io"
	"log"
	"os"
	"regexp"
	"runtime"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"dongne/full/maelstrom/nodelog"
)

// All nodes share the standard logger, so a pprof label identifies the node that wrote each line.
// A goroutine inherits the label from the goroutine that started it.

const (
	pprofLabel  = "maelstromtest"
	labelPrefix = "maelstromtest_process_" // a label's value is this prefix and a number
	maxLogBytes = 16 << 20                 // per node; lines beyond the limit are dropped
)

// labelValue finds the label in a stack trace. It matches only the value, because Go versions
// differ in where they print labels and in how they quote them.
var labelValue = regexp.MustCompile(labelPrefix + `\d+`)

// missingLogNotice takes the place of a node's log if its goroutines cannot be recognized.
var missingLogNotice = "maelstromtest cannot collect this log: stack traces of " +
	runtime.Version() + " have no pprof labels.\n" +
	"See standard error instead. Remove tracebacklabels from GODEBUG, or update maelstromtest.\n"

// A nodeLog holds a node's log output across all its restarts.
type nodeLog struct {
	node string
	mu   sync.Mutex
	text []byte
}

func (l *nodeLog) add(line []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.text)+len(line) <= maxLogBytes {
		l.text = append(l.text, line...)
	}
}

func (l *nodeLog) bytes() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return bytes.Clone(l.text)
}

// tail returns the last lines of the log.
func (l *nodeLog) tail() []string {
	var tail nodelog.Tail
	for line := range bytes.SplitSeq(l.bytes(), []byte("\n")) {
		tail.Add(line)
	}
	return tail.Lines()
}

var (
	processesByLabel sync.Map // maps the label's value to a *process
	lastProcessID    atomic.Int64
)

// launch runs the given function in a new goroutine. Until unregister is called, the log output of
// that goroutine and its descendants goes to the process's log.
func (p *process) launch(main func()) (unregister func()) {
	interceptLog()
	id := labelPrefix + strconv.FormatInt(lastProcessID.Add(1), 10)
	processesByLabel.Store(id, p)
	go pprof.Do(context.Background(), pprof.Labels(pprofLabel, id), func(context.Context) {
		if currentProcess() != p {
			p.log.add([]byte(missingLogNotice))
		}
		main()
	})
	return func() { processesByLabel.Delete(id) }
}

// interceptLog installs a logRouter as the output of the standard logger. The router is never
// removed, because tests may run in parallel. The router reads a goroutine's labels from the
// goroutine's stack trace. The runtime has no supported way to read them directly. A stack trace
// includes the labels if GODEBUG has tracebacklabels=1.
var interceptLog = sync.OnceFunc(func() {
	os.Setenv("GODEBUG", strings.TrimPrefix(os.Getenv("GODEBUG")+",tracebacklabels=1", ","))
	log.SetOutput(logRouter{log.Writer()})
})

type logRouter struct{ next io.Writer }

// Write sends a line to the log of the node that wrote it, and to the original output. It drops the
// lines that the official Maelstrom library logs for every message and every start. Those lines
// would flood the output, and the report already shows the messages.
func (r logRouter) Write(line []byte) (int, error) {
	if nodelog.IsRoutine(line) {
		return len(line), nil
	}
	p := currentProcess()
	if p == nil {
		return r.next.Write(line)
	}
	if p.isKilled() {
		return len(line), nil
	}
	p.log.add(line)
	if _, err := r.next.Write(append([]byte(p.log.node+": "), line...)); err != nil {
		return 0, err
	}
	return len(line), nil
}

// currentProcess returns the process that the calling goroutine belongs to, or nil if there is none.
func currentProcess() *process {
	stack := make([]byte, 256) // enough for the header, which has the labels
	size := runtime.Stack(stack, false)
	owner, _ := processesByLabel.Load(string(labelValue.Find(stack[:size])))
	p, _ := owner.(*process)
	return p
}
