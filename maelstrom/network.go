// This file has the nodes' processes, their messages, and the network that carries those.

package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// route passes a line from a node's stdout to a store, another node or a client. This is the entire
// network: a partition only means that route does not pass some messages on.
func (h *harness) route(from *process, line []byte) {
	h.routed.Add(1)
	m, err := h.parseMessage(from.node, line)
	if err != nil {
		h.stop(err)
		return
	}
	if !isClient(m.Dest) {
		h.countMessage()
	}
	isCut := slices.Contains(h.cutOff, from.node) != slices.Contains(h.cutOff, m.Dest)
	switch {
	case h.stores[m.Dest] != nil:
		h.callStore(from, m)
	case h.processes[m.Dest] != nil && isCut:
		h.logf("%s -> %s LOST %v", from.node, m.Dest, m.Body)
		h.counts["lost between nodes"]++
	default:
		h.logf("%s -> %s %v", from.node, m.Dest, m.Body)
		h.transmit(m)
	}

	if !from.ready && isClient(m.Dest) && string(m.Body["in_reply_to"]) == encode(initMsgID) {
		from.ready = true
		if m.Body.kind() != "init_ok" {
			h.stop(wrongReply(from.node, "init", m.Body))
		}
	}
}

// countMessage counts a message that is not for a client, even if it will be lost, as Maelstrom does.
func (h *harness) countMessage() {
	h.nodeMessages++
	h.lastMessageAt = h.now
}

// parseMessage returns a failure unless the line is a message between existing addresses. The src
// need not be the node itself, as in Maelstrom's net.clj, so a node can forward a request.
func (h *harness) parseMessage(node string, line []byte) (message, error) {
	exists := func(address string) bool {
		return h.processes[address] != nil || h.stores[address] != nil || isClient(address)
	}
	var m message
	err := json.Unmarshal(line, &m)
	switch {
	case err != nil || m.Body == nil:
		return m, invalid("Each line on stdout must be one JSON object with src, dest and body, "+
			"but %s printed %#.200q. Use stderr for logs.", node, line)
	case !exists(m.Src):
		f := invalid("%s sent a message from %q, which does not exist. Did it send this before "+
			"it had the node_id from init? %.200s", node, m.Src, line)
		return m, f.show(messages(anyone, node))
	case m.Dest == "lww-kv" || m.Dest == "lin-tso":
		return m, unsupported("%s uses %s, but the only stores are seq-kv and lin-kv", node, m.Dest)
	case !exists(m.Dest):
		return m, invalid("%s sent a message to %q, which does not exist: %.200s", node, m.Dest, line)
	}
	return m, nil
}

func isClient(address string) bool { return strings.HasPrefix(address, "c") }

// transmit passes a message to a node after the latency, or to a client immediately.
func (h *harness) transmit(m message) {
	to := h.processes[m.Dest]
	switch {
	case to == nil:
		id := m.Dest + " " + string(m.Body["in_reply_to"])
		if h.replies[id] == nil { // Only the first reply counts, as in Maelstrom's client.clj.
			h.replies[id] = m.Body
			h.changed.Broadcast()
		}
	case h.latency == 0: // A timer would reorder the messages.
		h.deliver(m.Src, to, m.Body)
	default:
		// This is real time, like the nodes' timeouts. On the run's clock, a busy machine would
		// delay the message until its sender retries, and the retries would slow the clock further.
		time.AfterFunc(h.latency, func() {
			h.inTurn(func() { h.deliver(m.Src, to, m.Body) })
		})
	}
}

// deliver puts a message into a process's inbox, unless the process has exited.
func (h *harness) deliver(src string, to *process, content any) {
	switch {
	case to.exited:
	case len(to.inbox) == cap(to.inbox):
		h.stop(unknown("%s has %d unread messages.", to.node, cap(to.inbox)).showStderr(to.node))
	default:
		h.delivered++
		to.inbox <- fmt.Sprintf(`{"id":%d,"src":%s,"dest":%s,"body":%s}`,
			h.delivered, encode(src), encode(to.node), encode(content))
	}
}

const (
	maxQueuedLines  = 100_000
	maxMessageBytes = 64 << 20
	initMsgID       = 1 // No other request of a client has it.
)

// A process is one life of a node.
type process struct {
	node   string
	inbox  chan string // lines for its stdin, so that a slow reader blocks no one
	kill   func()
	ready  bool // whether it has replied to init
	exited bool
}

// start starts a node's process. Nothing is routed while the caller holds mu, so init is the first
// message in its inbox.
func (h *harness) start(node string) {
	ctx, kill := context.WithCancel(h.ctx)
	p := &process{node: node, inbox: make(chan string, maxQueuedLines), kill: kill}
	h.processes[node] = p
	request := object{"type": "init", "msg_id": initMsgID, "node_id": node, "node_ids": h.nodes}
	h.logf("c0 -> %s init %s", node, encode(request))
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
	stderr, err := os.OpenFile(dir+".log", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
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

// These error codes are from Maelstrom's resources/errors.edn.
const (
	codeTimeout      = 0
	codeNodeMissing  = 1
	codeNotSupported = 10
	codeUnavailable  = 11
	codeMalformed    = 12
	codeAbort        = 14
	codeKeyMissing   = 20
	codeKeyExists    = 21
	codePrecondition = 22
	codeConflict     = 30
)

// definiteCodes promise that a request had no effect. Any other code leaves that open.
var definiteCodes = []int{
	codeNodeMissing, codeNotSupported, codeUnavailable, codeMalformed, codeAbort,
	codeKeyMissing, codeKeyExists, codePrecondition, codeConflict,
}

// A message is a line of a node's stdout.
type message struct {
	Src, Dest string
	Body      body
}

// The harness writes JSON from an object. It reads JSON into a body, and decodes only the fields
// that it needs.
type (
	object map[string]any
	body   map[string]json.RawMessage
)

func (o object) toBody() body {
	b := body{}
	for name, value := range o {
		b[name] = json.RawMessage(encode(value))
	}
	return b
}

func (b body) kind() string { return strings.Trim(string(b["type"]), `"`) }

// code returns an error's code. Maelstrom's Go library omits the field if it is 0.
func (b body) code() int {
	code, err := strconv.Atoi(string(b["code"]))
	if err != nil {
		return codeTimeout
	}
	return code
}

func (b body) String() string { return b.kind() + " " + encode(b) }

func encode(value any) string {
	data, _ := json.Marshal(value) // All values here are plain data.
	return string(data)
}

// canonical returns the same text for JSON values that differ only in spacing or field order.
func canonical(data json.RawMessage) string {
	decoder := json.NewDecoder(strings.NewReader(string(data)))
	decoder.UseNumber() // A float64 would round large integers.
	var value any
	if err := decoder.Decode(&value); err != nil {
		return "null" // The field is missing.
	}
	return encode(value)
}

func errorReply(code int, text string) object {
	return object{"type": "error", "code": code, "text": text}
}
