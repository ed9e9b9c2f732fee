package cluster

import (
	"bytes"
	"encoding/json"
	"time"

	"dongne/internal/wait"
	"dongne/maelstrom/history"
	"dongne/maelstrom/network"
)

// A pump is a goroutine that delivers an endpoint's messages when they are due.
type pump struct {
	name    string
	wake    chan struct{} // signaled when the endpoint is sent a message or becomes ready
	node    *node         // exactly one of node and service is set
	service network.Service
}

func (c *cluster) startPump(p *pump) {
	c.pumps.Go(func() {
		timer := time.NewTimer(time.Hour)
		defer timer.Stop()
		var batch []byte
		for {
			var due time.Duration
			batch, due = c.takeDue(p, batch[:0])
			if len(batch) > 0 {
				c.writeToNode(p.node, batch)
				continue
			}
			timer.Reset(due - c.now())
			select {
			case <-p.wake:
			case <-timer.C:
			case <-c.stop:
				return
			}
		}
	})
}

// takeDue appends the messages that are due for a node to batch, one per line. If none is due, it
// also returns the time at which the next one will be. If the endpoint is a service, takeDue lets
// the service handle the due messages, and appends nothing.
func (c *cluster) takeDue(p *pump, batch []byte) ([]byte, time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(batch) < maxBatchBytes {
		m, ok := c.Network.Take(c.now(), p.name)
		if !ok {
			break
		}
		if c.Taken != nil {
			c.Taken(&m)
		}
		if p.service != nil {
			c.mu.Unlock()
			if reply, ok := network.Serve(p.service, m); ok {
				c.send(reply) // fails if the requester is gone
			}
			c.mu.Lock()
			continue
		}
		batch = m.AppendLine(batch)
	}
	if len(batch) > 0 {
		// Due would start the wait for the next message, which would then look late if writing
		// this batch is slow.
		return batch, 0
	}
	return batch, c.Network.Due(c.now(), p.name)
}

// writeToNode writes lines to a node's stdin. It discards them if the node is down.
func (c *cluster) writeToNode(n *node, batch []byte) {
	c.mu.Lock()
	p := n.proc
	c.mu.Unlock()
	if p != nil {
		p.stdin.Write(batch) // fails if the process has exited, which watchExit reports
	}
}

// send passes a message to the network. A message to a client is delivered immediately. It fails if
// the sender or the receiver is not in the network.
func (c *cluster) send(m network.Message) error {
	c.mu.Lock()
	m, err := c.Network.Send(c.now(), m)
	if err != nil {
		c.mu.Unlock()
		return err
	}
	if c.Sent != nil {
		c.Sent(&m)
	}
	if !history.IsClient(m.Dest) {
		p := c.services[m.Dest]
		if n := c.nodes[m.Dest]; n != nil {
			p = n.pump
		}
		c.mu.Unlock()
		wait.Wake(p.wake)
		return nil
	}
	m, _ = c.Network.Take(c.now(), m.Dest)
	if c.Taken != nil {
		c.Taken(&m)
	}
	c.recordClientReply(m.Dest)
	replies, isInitClient := c.initClients[m.Dest]
	c.mu.Unlock()
	if !isInitClient {
		replies = c.inbox
	}
	select {
	case replies <- m:
	case <-c.stop:
	}
	return nil
}

// handleLine sends the message on one line of a node's stdout, and records any protocol violation.
func (c *cluster) handleLine(n *node, line []byte) {
	select {
	case <-c.stop: // ignore output after the end of the run
		return
	default:
	}
	c.mu.Lock()
	muted := n.muted
	c.mu.Unlock()
	if muted {
		return
	}
	line = bytes.Clone(line) // the message outlives the read buffer
	m, finding := network.Inspect(n.name, line, c.Compat, c)
	// A forwarded request has a finding, but that finding is only a note.
	sendable := finding == nil || m.By != ""
	if !sendable || history.IsClient(m.Dest) {
		c.recordNodeOutput(n, m.Dest)
	}
	if sendable {
		if err := c.send(m); err != nil {
			// The client was closed in the meantime. Inspect now returns a finding for that.
			_, finding = network.Inspect(n.name, line, c.Compat, c)
		}
	}
	if finding == nil {
		return
	}
	if c.Compat { // upstream stops reading a node's output after a violation
		c.mu.Lock()
		n.muted = true
		c.mu.Unlock()
	}
	c.addFinding(*finding)
}

// Presence implements network.Directory.
func (c *cluster) Presence(name string) network.Presence {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.Network.Presence(name)
}

// HasRequested implements network.Directory.
func (c *cluster) HasRequested(client string, request json.RawMessage) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.Network.HasRequested(client, request)
}
