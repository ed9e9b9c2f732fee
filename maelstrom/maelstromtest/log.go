package maelstromtest

import (
	"bytes"
	"context"
	"io"
	"log"
	"os"
	"runtime"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"dongne/maelstrom/nodelog"
)

// All nodes share the standard logger, so a pprof label identifies the node that wrote each line.
// A goroutine inherits the label from the goroutine that started it.

const (
	pprofLabel  = "maelstromtest"
	maxLogBytes = 16 << 20 // per node; lines beyond the limit are dropped
)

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
	id := strconv.FormatInt(lastProcessID.Add(1), 10)
	processesByLabel.Store(id, p)
	go pprof.Do(context.Background(), pprof.Labels(pprofLabel, id), func(context.Context) { main() })
	return func() { processesByLabel.Delete(id) }
}

// interceptLog installs a logRouter as the output of the standard logger. The router is never
// removed, because tests may run in parallel. The router reads a goroutine's labels from the
// goroutine's stack trace. In Go 1.26, a stack trace includes the labels if GODEBUG has
// tracebacklabels=1.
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
	buffer := make([]byte, 256)
	header, _, _ := bytes.Cut(buffer[:runtime.Stack(buffer, false)], []byte("\n"))
	_, after, found := strings.Cut(string(header), strconv.Quote(pprofLabel)+`: "`)
	if !found {
		return nil
	}
	id, _, _ := strings.Cut(after, `"`)
	owner, _ := processesByLabel.Load(id)
	p, _ := owner.(*process)
	return p
}
