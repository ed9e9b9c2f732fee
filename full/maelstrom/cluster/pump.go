package cluster

import (
	"bytes"
	"encoding/json"
	"time"

	"dongne/full/internal/wait"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/network"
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

// takeDue takes the endpoint's due messages from the network. For a node, it appends them to batch,
// one per line. For a service, it lets the service handle them and appends nothing. The second
// result is the time at which the next message is due.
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
		store, isSeqKV := p.service.(network.SeqKVService)
		if n := c.nodes[m.Src]; isSeqKV && n != nil && n.staleNext {
			n.staleNext = false
			store.UseOldestStateOnce()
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
	writtenAt := c.now()
	c.mu.Lock()
	c.Network.RecordBusy(writtenAt, n.name)
	c.mu.Unlock()
}

// send passes a message to the network. A message to a client is delivered immediately. send fails
// if the sender or the receiver is not in the network.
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
	// If a node forwards a request under the original sender's name, Inspect sets m.By and returns
	// a finding. That finding is only a note, so the message is still sent.
	sendable := finding == nil || m.By != ""
	if !sendable || history.IsClient(m.Dest) {
		c.recordNodeOutput(n, m.Dest)
	}
	if sendable {
		if err := c.send(m); err != nil {
			// The destination is a client that was closed after the first call to Inspect. A second
			// call returns the finding for that case.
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
