package main

import (
	"fmt"
	"math/rand/v2"
)

// A counter checks that every read lies between the adds that must and those that may have happened.
type counter struct {
	*harness
	most         int // the sum of the adds that were sent, and not rejected
	acknowledged int
	least        int             // the sum of those that were acknowledged at least --staleness ago
	lastRead     [maxClients]int // by client
	badAdd       failure         // the evidence from watchAdd
}

func newCounter(h *harness) workload { return &counter{harness: h} }

func (c *counter) setup(string) {}

func (c *counter) step(client int, node string) {
	c.checkRead(c.call, client, node)
	delta := 10_000 + rand.N(90_000) // Such deltas let a wrong sum reveal which add is at fault.
	c.most += delta
	earlierUpdates := len(c.updates)
	_, result := c.call(client, node, object{"type": "add", "delta": delta})
	switch result {
	case rejected:
		c.most -= delta
	case acknowledged:
		c.watchAdd(node, delta, c.updates[earlierUpdates:])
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
	switch last := c.lastRead[client]; {
	case value > c.most:
		f := invalid("A read must count each add once, but %s returned %d. That is %d more than "+
			"all adds that may have happened.", node, value, value-c.most)
		c.stop(c.traceSum(f, node, value, value-c.most))
	case value < least:
		f := invalid("A read must include the acknowledged adds, but %s returned %d, which is %d "+
			"too low.", node, value, least-value)
		c.traceLoss(f, node, sentIn)
		c.stop(c.traceSum(f, node, value, least-value))
	case value < last:
		f := invalid("A counter must not decrease, but %s returned %d and then %d to c%d.",
			node, last, value, client)
		f.show(messages(node, anyClient).with(last).last(1))
		c.traceLoss(f, node, sentIn)
		c.stop(c.traceSum(f, node, value, last-value))
	}
	c.lastRead[client] = value
}

// watchAdd remembers an acknowledged add if its cas has never succeeded, or more than once. That
// breaks no rule, because the node may repair the sum later.
func (c *counter) watchAdd(node string, delta int, updates []update) {
	results := map[bool]int{} // by whether the cas succeeded
	for _, u := range updates {
		if u.increment == delta {
			results[u.after != u.before]++
		}
	}
	if len(results) > 0 && results[true] != 1 {
		c.badAdd.text = fmt.Sprintf(" %s acknowledged the add of %d, although its cas had succeeded "+
			"%d times.", node, delta, results[true])
		c.badAdd.patterns = handling(node, c.exchange)
	}
}

// traceSum adds the read that has just returned a wrong value, the write of that value, the node's
// last gossip, and any add that was stored wrongly or whose delta is the difference.
func (c *counter) traceSum(f *failure, node string, value, difference int) *failure {
	f.text += c.badAdd.text
	write := messages(anyNode, anyStore).matching(" (write|cas)_ok ").with(value).last(1)
	f.show(c.badAdd.patterns...).show(write, messages(anyNode, node), anyLine.with(difference))
	return f.show(handling(node, c.exchange)...).blame(c.exchange)
}

// traceLoss adds any write that has lowered a sum, and any stale read.
func (c *counter) traceLoss(f *failure, node string, sentIn int) {
	c.traceOverwrite(f, func(u update) string {
		before, after := number(u.before), number(u.after)
		if after < before && c.stores[u.store].wasRead[u.key] { // A key that no one reads is no sum.
			return fmt.Sprintf("lowered %d to %d", before, after)
		}
		return ""
	})
	c.addStaleRead(f, node, sentIn)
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
