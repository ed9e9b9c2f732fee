package service

import (
	"testing"
	"time"

	"dongne/full/internal/testserver/etcd/etcdtest"
)

// TestIdleRate checks how many requests per second an idle node sends to etcd, including the
// requests for the notification and webhook logs.
func TestIdleRate(t *testing.T) {
	etcd := etcdtest.StartVirtual(t)
	simulate(t, func(t *testing.T, c *cluster) {
		c.env["STORE"] = etcd.Store
		c.start("n1")
		etcd.WantIdleRate(t, 3.3)
	})
}

// Nodes normally send each other hints that a shared log has new entries. Even without these hints,
// a node receives a message within 200 ms, including after a quiet period.
func TestDeliveryWithoutHints(t *testing.T) {
	etcd := etcdtest.StartVirtual(t)
	simulate(t, func(t *testing.T, c *cluster) {
		c.env["STORE"] = etcd.Store
		c.cutLink("n1", "n2")
		c.start("n1", "n2")
		ana, bo := c.as("ana", "n1"), c.as("bo", "n2")
		id := ana.createRoom("group", "bo")

		time.Sleep(10 * time.Second)
		ana.post(id, "read")
		bo.wantTexts(id, "read")

		stream := bo.stream(fromNow)
		// Each pause has a different length, so that the messages are sent at different times
		// between two polls of the log.
		for i := range 5 {
			time.Sleep(10*time.Second + time.Duration(i)*330*time.Millisecond)
			sent := time.Now()
			ana.post(id, "streamed")
			stream.awaitMessage("streamed")
			if delay := time.Since(sent); delay > 200*time.Millisecond {
				t.Errorf("a stream on another node got the message after %v, want at most 200ms", delay)
			}
		}
	})
}
