package cluster

import (
	"bytes"
	"encoding/json"
	"time"

	"dongne/internal/wait"
	"dongne/maelstrom/history"
	"dongne/maelstrom/network"
)

// A pump takes an endpoint's messages from the network when their time has come.
type pump struct {
	name    string
	wake    chan struct{} // a message was sent to the endpoint, or it came up
	node    *node         // the endpoint is one of these two
	service network.Service
}

func (c *cluster) startPump(p *pump) {
	c.pumps.Go(func() {
		timer := time.NewTimer(time.Hour)
		defer timer.Stop()
		var batch []byte
		for {
			var due time.Duration
			if batch, due = c.takeDue(p, batch[:0]); len(batch) > 0 {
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

// takeDue returns the lines that are due for an endpoint, or when the next will be.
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
	if len(batch) > 0 { // whoever is slow to take it must not make the next look late
		return batch, 0
	}
	return batch, c.Network.Due(c.now(), p.name)
}

// writeToNode writes lines to a node. One that is gone does not get them.
func (c *cluster) writeToNode(n *node, batch []byte) {
	c.mu.Lock()
	p := n.proc
	c.mu.Unlock()
	if p != nil {
		p.stdin.Write(batch) // fails when the process ends, which is noted elsewhere
	}
}

// send hands a message to the network; one for a client is there at once.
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

// handleLine takes one line that a node printed.
func (c *cluster) handleLine(n *node, line []byte) {
	select {
	case <-c.stop: // what is said in parting is nobody's business
		return
	default:
	}
	c.mu.Lock()
	muted := n.muted
	c.mu.Unlock()
	if muted {
		return
	}
	line = bytes.Clone(line) // the message lives on
	m, finding := network.Inspect(n.name, line, c.Compat, c)
	sendable := finding == nil || m.By != ""
	if !sendable || history.IsClient(m.Dest) {
		c.recordNodeOutput(n, m.Dest)
	}
	if sendable && c.send(m) != nil {
		_, finding = network.Inspect(n.name, line, c.Compat, c) // a client that went in between
	}
	if finding == nil {
		return
	}
	if c.Compat { // upstream reads nothing of the node any more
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

// Asked implements network.Directory.
func (c *cluster) Asked(client string, request json.RawMessage) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.Network.Asked(client, request)
}
