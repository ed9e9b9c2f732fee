package services

import (
	"bytes"
	"encoding/json"
	"io"
	"slices"
	"sync"
)

const (
	maxTailLines     = 32
	maxTailLineBytes = 1000
	maxLineBytes     = 64 << 10 // the rest of a longer line is not parsed
	maxLogFileBytes  = 64 << 20 // for one node
	listeningMark    = `"msg":"listening"`
)

// An output receives a node's standard output and error, across all restarts. It writes them to the
// node's log file, and keeps the last lines in memory.
type output struct {
	mu          sync.Mutex
	file        io.Writer         // guarded by mu
	bytesLeft   int               // guarded by mu; how much more may be written to the file
	line        []byte            // guarded by mu; the current, incomplete line
	tail        []string          // guarded by mu
	onListening func(addr string) // guarded by mu; may be nil
}

func newOutput(file io.Writer) *output { return &output{file: file, bytesLeft: maxLogFileBytes} }

// notifyListening registers a function that is called once, when the node next logs the address on
// which it listens.
func (o *output) notifyListening(onListening func(addr string)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.onListening = onListening
}

// Write implements io.Writer. It never fails, because a failure would close the pipe from the node
// and make the node exit. If writing to the log file fails, later output is no longer written to
// the file.
func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	n, err := o.file.Write(p[:min(len(p), o.bytesLeft)])
	o.bytesLeft -= n
	if err != nil {
		o.bytesLeft = 0
	}
	for rest := p; ; {
		end := bytes.IndexByte(rest, '\n')
		if end < 0 {
			o.appendToLine(rest)
			return len(p), nil
		}
		o.appendToLine(rest[:end])
		o.endLine()
		rest = rest[end+1:]
	}
}

// Close completes a last line that has no newline. The output remains usable for the node's next
// process.
func (o *output) Close() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.line) > 0 {
		o.endLine()
	}
	return nil
}

func (o *output) appendToLine(p []byte) {
	o.line = append(o.line, p[:min(len(p), maxLineBytes-len(o.line))]...)
}

func (o *output) endLine() {
	if len(o.tail) == maxTailLines {
		o.tail = slices.Delete(o.tail, 0, 1)
	}
	o.tail = append(o.tail, string(o.line[:min(len(o.line), maxTailLineBytes)]))
	if o.onListening != nil && bytes.Contains(o.line, []byte(listeningMark)) {
		var line struct{ Addr string }
		if json.Unmarshal(o.line, &line) == nil && line.Addr != "" {
			o.onListening(line.Addr)
			o.onListening = nil
		}
	}
	o.line = o.line[:0]
}

func (o *output) lastLines() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.tail)
}
