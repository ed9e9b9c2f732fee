package cluster

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/nodelog"
)

// defaultStuckAfter is the default of Config.StuckAfter. Even a busy machine does not delay a node
// for this long.
const defaultStuckAfter = 10 * time.Second

// unanswered tracks the client requests that a node has received since its last reply. The count is
// also reset when another node replies to one of this node's clients, and when a fault starts or
// ends.
type unanswered struct {
	hasReplied      bool // a client has received a reply since init
	count           int
	firstAt, lastAt time.Duration // the times of the first and the last request
	firstRequest    *network.Message
}

// recordRequest counts a client's request as unanswered.
func (c *cluster) recordRequest(m *network.Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.nodes[m.Dest]
	c.clientNodes[m.Src] = n
	pending := &n.unanswered
	pending.lastAt = c.now()
	if pending.count == 0 {
		pending.firstAt, pending.firstRequest = pending.lastAt, m
	}
	pending.count++
}

// recordNodeOutput resets a node's unanswered requests. It is called when the node prints a message
// for a client, or a line that is not a valid message.
func (c *cluster) recordNodeOutput(n *node, client string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, isInitReply := c.initClients[client]
	n.unanswered = unanswered{hasReplied: !isInitReply}
}

// recordClientReply resets the unanswered requests of the node that a client sends to. The reply
// may have come from another node, such as a Raft leader. The caller must hold c.mu.
func (c *cluster) recordClientReply(client string) {
	if n := c.clientNodes[client]; n != nil {
		n.unanswered = unanswered{hasReplied: true}
	}
}

// setFaultActive records whether a kind of fault is in effect. It also resets all nodes' unanswered
// requests, because the fault might be the reason why they got no reply.
func (c *cluster) setFaultActive(kind string, active bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.activeFaults, kind)
	if active {
		c.activeFaults[kind] = true
	}
	for _, n := range c.nodes {
		n.unanswered.count = 0
	}
}

// unansweredBy returns a node's unanswered requests and its process. The process is nil if there
// are no such requests, if the node is down or muted, or if a fault is in effect.
func (c *cluster) unansweredBy(name string) (unanswered, *process) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.nodes[name]
	if n.muted || n.unanswered.count == 0 || len(c.activeFaults) > 0 {
		return unanswered{}, nil
	}
	return n.unanswered, n.proc
}

// shouldRetry implements interpreter.Config.ShouldRetry. It reports whether the named node should
// be sent a request again. Retries continue until the node replies, counts as stuck, or is found to
// send replies that cannot be delivered.
func (c *cluster) shouldRetry(name string) bool {
	pending, p := c.unansweredBy(name)
	return p != nil && pending.lastAt-pending.firstAt < c.StuckAfter &&
		findUndeliveredReply(name, pending, p) == nil
}

// findUndeliveredReply returns a finding if a node's reply lacks a newline or is addressed to the
// node itself. Otherwise it returns nil, and the node is probably slow or stuck.
func findUndeliveredReply(name string, pending unanswered, p *process) *history.Finding {
	unterminated := network.CheckUnterminated(name, p.partial.openFor(newlineGrace))
	output := p.stdoutTail.lines()
	if unterminated != nil || pending.hasReplied || len(output) == 0 {
		return unterminated
	}
	last := output[len(output)-1]
	m, err := network.ParseLine([]byte(last))
	if err != nil || m.Dest != name {
		return nil
	}
	if head, err := network.ParseHead(m.Body); err != nil || head.InReplyTo == nil {
		return nil
	}
	return &history.Finding{Node: name, Kind: history.BadAddress, Line: last,
		Text: name + " sent a reply to itself, and none to a client: " +
			"a reply's \"dest\" must be the \"src\" of the request."}
}

// reportSilentNodes records a finding for each node that is not replying to clients at the end of a
// run, because its replies cannot be delivered or because it is stuck. It dumps the stacks of stuck
// nodes.
func (c *cluster) reportSilentNodes(ops []history.Op) {
	for _, name := range c.Nodes {
		if _, p := c.unansweredBy(name); p != nil && len(p.partial.openFor(0)) > 0 {
			time.Sleep(newlineGrace) // the newline may still come; one wait covers all nodes
			break
		}
	}
	var dumps sync.WaitGroup
	for _, name := range c.Nodes {
		pending, p := c.unansweredBy(name)
		if p == nil {
			continue
		}
		if finding := findUndeliveredReply(name, pending, p); finding != nil {
			finding.Time = pending.firstAt
			c.addFinding(*finding)
		} else if pending.lastAt-pending.firstAt >= c.StuckAfter {
			dumps.Go(func() {
				c.addFinding(diagnoseStuck(name, pending, unhandledTypes(ops, name), p, c.nodes[name].log))
			})
		}
	}
	dumps.Wait()
}

// unhandledTypes returns the types of operations for which a node seems to have no handler,
// separated by commas. These are the types that have timed out since the node's last reply. It
// returns "" if the node has ever replied to one of these types, or has never replied at all.
func unhandledTypes(ops []history.Op, node string) string {
	repliedTo := map[string]bool{}
	var timedOut []string
	for _, op := range ops {
		switch {
		case op.Node != node || op.Type == history.Invoke:
		case op.Error.Name == history.TimedOut:
			timedOut = append(timedOut, op.F)
		default:
			repliedTo[op.F] = true
			timedOut = nil
		}
	}
	if len(repliedTo) == 0 || slices.ContainsFunc(timedOut, func(f string) bool { return repliedTo[f] }) {
		return ""
	}
	slices.Sort(timedOut)
	return strings.Join(slices.Compact(timedOut), ", ")
}

// maxStdoutLines is the number of stdout lines that are shown in a finding about a stuck node.
const maxStdoutLines = 4

// diagnoseStuck returns the finding about a stuck node. It sends SIGQUIT, which terminates most
// programs.
func diagnoseStuck(
	name string, pending unanswered, unhandled string, p *process, log *os.File,
) history.Finding {
	f := history.Finding{Time: pending.firstAt, Node: name, Kind: history.Stuck,
		Line: fmt.Sprintf("first request without a reply: %.400s", pending.firstRequest.Body)}
	output := p.stdoutTail.lines()
	f.Tail = addPrefix("stdout: ", output[max(0, len(output)-maxStdoutLines):])
	// Read the end of stderr now, because the stack dump is about to be appended to it.
	f.Tail = append(f.Tail, nodelog.Excerpt(p.stderrTail.Lines())...)
	loggedException := nodelog.HasTrace(f.Tail)
	dump := p.dumpStacks(log, dumpTimeout)
	if dump != "" {
		f.Tail = append(f.Tail, summarizeStacks(dump)...)
	}
	f.Text = explainStuck(name, pending, unhandled, dump, loggedException)
	return f
}

// explainStuck describes a stuck node. The argument unhandled is the result of unhandledTypes, and
// dump is the node's output after SIGQUIT. If the node logged an exception, the text points to the
// exception and suggests no other cause.
func explainStuck(name string, pending unanswered, unhandled, dump string, loggedException bool) string {
	summary := fmt.Sprintf("%d requests over %.0f s got no reply",
		pending.count, (pending.lastAt - pending.firstAt).Seconds())
	text := fmt.Sprintf("%s stopped responding, although its process is still running: %s.", name, summary)
	switch {
	case loggedException:
		text += " It logged an exception, which is shown below."
	case !pending.hasReplied:
		text = fmt.Sprintf("%s replied to init and then stopped responding: %s. %s", name, summary, flushHint)
	case unhandled != "":
		text = fmt.Sprintf("%s replied to other requests, but never to %s: %s. Does it handle that type?",
			name, unhandled, summary)
	}
	switch {
	case slices.ContainsFunc(strings.Split(dump, "\n"), threadHeader.MatchString):
		return text + fmt.Sprintf(" Its stack traces are at the end of node-logs/%s.log.", name)
	case loggedException, unhandled != "":
		return text
	}
	return text +
		" To see where it is blocked, make it print its stacks on SIGQUIT, which the harness sends " +
		"at the end. Go and Java do this by default, and Python does after " +
		"faulthandler.register(signal.SIGQUIT). For other languages, attach gdb -p PID during the run."
}

// annotateSetupError appends the node's last output to a *interpreter.SetupError. It returns other
// errors unchanged.
func (c *cluster) annotateSetupError(err error) error {
	setup, ok := errors.AsType[*interpreter.SetupError](err)
	if !ok {
		return err
	}
	c.mu.Lock()
	n := c.nodes[setup.Node]
	p, hasReplied := n.proc, n.unanswered.hasReplied
	c.mu.Unlock()
	if p == nil {
		return err // the node has exited, which is already a finding
	}
	details := "\n" + strings.Join(p.lastOutput(), "\n")
	if !hasReplied {
		details = ". " + flushHint + details
	}
	return fmt.Errorf("%w%s", err, details)
}
