package service

import "testing"

// A node without data is not ready until it has the entries of the peers that it can reach. The
// nodes of a new cluster, which all have no data, still become ready.
func TestEmptyNodeIsReadyAfterCatchingUp(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		for _, other := range []string{"n1", "n2"} { // n3 can send to them, but receives nothing
			c.cutLinks.Store([2]string{other, "n3"}, true)
		}
		c.start("n1", "n2", "n3")
		c.as("", "n1").AwaitReady()
		c.as("", "n2").AwaitReady()
		id := c.as("ana", "n1").createRoom("group", "bo")
		bo := c.as("bo", "n3")
		bo.Get("/ready").Want(503).WantText("waiting for a response from n1")
		c.cutLinks.Clear()
		bo.AwaitReady()
		bo.room(id)
	})
}
