package main

import "math/rand/v2"

// A counter checks that every read lies between the adds that must and those that may have happened.
type counter struct {
	*harness
	most         int // the sum of the adds that were sent, and not rejected
	acknowledged int
	least        int             // the sum of those that were acknowledged at least --staleness ago
	lastRead     [maxClients]int // by client
}

func newCounter(h *harness) workload { return &counter{harness: h} }

func (c *counter) setup(string) {}

func (c *counter) step(client int, node string) {
	c.checkRead(c.call, client, node)
	delta := 10_000 + rand.N(90_000) // Such deltas let a wrong sum reveal which add is at fault.
	c.most += delta
	_, result := c.call(client, node, object{"type": "add", "delta": delta})
	switch result {
	case rejected:
		c.most -= delta
	case acknowledged:
		c.acknowledged += delta
		sum := c.acknowledged
		c.after(c.stalenessSeconds, func() { c.least = max(c.least, sum) })
	}
}

// checkRead reads the sum, and checks it. Adds can overlap the read, so the lower bound is from
// before the request, and the upper bound is from after the reply.
func (c *counter) checkRead(send sender, client int, node string) {
	least := c.least
	sentIn := c.newestState()
	var value int
	if !c.read(send, client, node, "value", &value) {
		return
	}
	switch {
	case value > c.most:
		f := invalid("A read must count each add once, but %s returned %d. That is %d more than "+
			"all adds that may have happened.", node, value, value-c.most)
		c.stop(f.traceSum(node, value-c.most))
	case value < least:
		f := invalid("A read must include the acknowledged adds, but %s returned %d, which is %d "+
			"too low.", node, value, least-value)
		c.stop(c.addStaleRead(f, node, sentIn).traceSum(node, least-value))
	case value < c.lastRead[client]:
		f := invalid("A counter must not decrease, but %s returned %d and then %d to c%d.",
			node, c.lastRead[client], value, client)
		c.stop(c.addStaleRead(f, node, sentIn).show(messages(node, anyone)))
	}
	c.lastRead[client] = value
}

// finish sets a trap for a node that trusts one read of seq-kv. Only the first node sees the last
// add. The others have the entire recovery to learn of it, and then get the oldest state allowed.
func (c *counter) finish() {
	c.step(0, c.nodes[0])
	c.sleep(c.recoverySeconds)
	c.least = c.acknowledged
	for client, node := range c.nodes {
		c.stores["seq-kv"].unlucky = node
		c.checkRead(c.retry, client, node) // Polling would bring it up to date, and hide the bug.
	}
}
