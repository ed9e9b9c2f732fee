package maelstromtest

import (
	"bufio"
	"bytes"
	"errors"
	"runtime"
	"sync"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"

	"dongne/full/internal/wait"
)

// A process is one run of a node, from its start until it exits or is killed. It serves as the
// Stdin and Stdout of a maelstrom.Node.
//
// Read blocks on a sync.Cond, which lets virtual time advance. Blocking on a real stdin would stop
// the virtual clock.
type process struct {
	log      *nodeLog
	activity chan<- struct{} // signaled when the node writes, exits or first reads

	mu      sync.Mutex
	changed *sync.Cond // signaled when stdin or a flag changes; uses mu
	stdin   []byte
	stdout  []byte
	hasRead bool // the node has started to read Stdin
	paused  bool
	killed  bool
	exited  bool // the node exited without being killed
	exitErr error
}

func newProcess(log *nodeLog, activity chan<- struct{}) *process {
	p := &process{log: log, activity: activity}
	p.changed = sync.NewCond(&p.mu)
	return p
}

// run calls the node's function, and then Node.Run unless the function has already called it.
func (p *process) run(node func(*maelstrom.Node)) {
	n := maelstrom.NewNode()
	n.Stdin, n.Stdout = p, p
	node(n)
	p.mu.Lock()
	hasRead := p.hasRead
	p.mu.Unlock()
	var err error
	if !hasRead {
		err = n.Run()
	}
	if errors.Is(err, bufio.ErrTooLong) {
		err = errors.New("the node received a message larger than 64 KiB, which the library cannot read")
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.exited, p.exitErr = true, err
	wait.Wake(p.activity)
}

// Read implements the node's stdin. If the process is killed, Read terminates the calling
// goroutine, so that the code after n.Run never runs.
func (p *process) Read(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.hasRead {
		p.hasRead = true
		wait.Wake(p.activity)
	}
	for !p.killed && (len(p.stdin) == 0 || p.paused) {
		p.changed.Wait()
	}
	if p.killed {
		runtime.Goexit()
	}
	n := copy(b, p.stdin)
	p.stdin = p.stdin[n:]
	return n, nil
}

// Write implements the node's stdout, and never fails. It discards the output of a killed process,
// whose goroutines cannot be stopped from outside.
func (p *process) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.killed {
		p.stdout = append(p.stdout, b...)
		wait.Wake(p.activity)
	}
	return len(b), nil
}

func (p *process) isReading() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hasRead
}

// writeStdin appends a line to the node's stdin.
func (p *process) writeStdin(line []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stdin = append(p.stdin, line...)
	p.changed.Broadcast()
}

// takeLines removes and returns the complete lines that the node has written. It also reports whether
// the node has exited, and with which error. It returns nothing while the node is paused.
func (p *process) takeLines() (lines [][]byte, exited bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.paused {
		return nil, false, nil
	}
	if end := bytes.LastIndexByte(p.stdout, '\n'); end >= 0 {
		lines = bytes.Split(p.stdout[:end], []byte("\n"))
		p.stdout = bytes.Clone(p.stdout[end+1:]) // the returned lines still use the old buffer
	}
	return lines, p.exited, p.exitErr
}

// unterminated returns the output after the last newline.
func (p *process) unterminated() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	start := bytes.LastIndexByte(p.stdout, '\n') + 1 // a paused node can also have complete lines
	return bytes.Clone(p.stdout[start:])
}

func (p *process) setPaused(paused bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.paused = paused
	p.changed.Broadcast()
}

func (p *process) kill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.killed = true
	p.stdin, p.stdout = nil, nil
	p.changed.Broadcast()
}

func (p *process) isKilled() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.killed
}
