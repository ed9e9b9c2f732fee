// This file runs the nodes' programs, and connects them to the network.

package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"
)

const (
	maxQueuedLines  = 100_000
	maxMessageBytes = 64 << 20
	initMsgID       = 1 // No other request of a client has it.
)

// A process is one life of a node.
type process struct {
	node    string
	inbox   chan string // lines for its stdin, so that a slow reader blocks no one
	kill    func()
	ready   bool // whether it has replied to init
	exited  bool
	awaited []rpc // its requests to other nodes that have no reply, oldest first
}

// start starts a node's process. Nothing is routed while the caller holds mu, so init is the first
// message in its inbox.
func (h *harness) start(node string) {
	ctx, kill := context.WithCancel(h.ctx)
	p := &process{node: node, inbox: make(chan string, maxQueuedLines), kill: kill}
	h.processes[node] = p
	request := object{"type": "init", "msg_id": initMsgID, "node_id": node, "node_ids": h.nodes}
	h.logf("c0 -> %s %v", node, request.toBody())
	h.deliver("c0", p, request)
	h.running.Go(func() {
		err := h.runProcess(ctx, p)
		if ctx.Err() == nil { // The harness did not kill it.
			h.stop(err)
		}
		h.inTurn(func() { p.exited = true })
		close(p.inbox)
	})
}

// runProcess runs the node's program until it exits or ctx is canceled, and routes its messages.
// It mostly waits for the program, so it does not hold mu.
func (h *harness) runProcess(ctx context.Context, p *process) error {
	dir := filepath.Join(h.dir, p.node)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	stderr, err := os.OpenFile(h.stderrPath(p.node), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer stderr.Close()

	cmd := exec.CommandContext(ctx, h.bin, h.args...)
	cmd.Stderr = struct{ io.Writer }{stderr} // The node gets a pipe, which Python's asyncio needs.
	cmd.WaitDelay = time.Second              // A killed script's child would keep that pipe open.
	if slices.Contains(h.faults, "kill") {   // The node's next process gets the same directory.
		cmd.Env = append(os.Environ(), "MAELSTROM_NODE_DIR="+dir)
	}
	if h.logStderr {
		reader, writer := io.Pipe()
		defer writer.Close()
		h.running.Go(func() { h.printLines(p.node, reader) })
		cmd.Stderr = io.MultiWriter(stderr, writer)
	}
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("cannot start %s: %w; a script needs a #! line", p.node, err)
	}
	// A killed script's child would keep stdout open. It exits when Wait closes its stdin.
	context.AfterFunc(ctx, func() { stdout.Close() })

	go func() {
		for line := range p.inbox {
			fmt.Fprintln(stdin, line) // If this fails, the node's exit or silence is reported.
		}
	}()
	h.readMessages(ctx, p, stdout)
	cmd.Wait() // Any exit is a failure, and ProcessState describes it.
	f := invalid("%s exited by itself: %v.", p.node, cmd.ProcessState)
	return f.showStderr(p.node).show(messages(anyone, p.node))
}

func (h *harness) stderrPath(node string) string {
	return filepath.Join(h.dir, "node-logs", node+".log")
}

// printLines prints each line of a node's stderr after the node's name. It splits a very long line.
func (h *harness) printLines(node string, stderr io.Reader) {
	lines := bufio.NewReaderSize(stderr, 64<<10)
	for {
		line, _, err := lines.ReadLine()
		if err != nil {
			return
		}
		h.inTurn(func() { fmt.Fprintf(h.out, "%s: %s\n", node, line) })
	}
}

// readMessages routes the lines of a node's stdout until it ends, or ctx is canceled. A
// bufio.Scanner would search a long line again after each read from the pipe.
func (h *harness) readMessages(ctx context.Context, p *process, stdout io.Reader) {
	limited := &io.LimitedReader{R: stdout}
	lines := bufio.NewReader(limited)
	for {
		limited.N = maxMessageBytes + 1
		line, err := lines.ReadBytes('\n')
		switch {
		case len(line) > maxMessageBytes:
			h.stop(unknown("%s printed a line that is too long. The limit is %d MiB, and it "+
				"starts with %#.100q.", p.node, maxMessageBytes>>20, line))
			return
		case err == io.EOF || ctx.Err() != nil: // An exit can leave half a line.
			return
		case err != nil:
			h.stop(fmt.Errorf("cannot read the stdout of %s: %w", p.node, err))
			return
		}
		h.inTurn(func() { h.route(p, bytes.TrimSpace(line)) })
	}
}
