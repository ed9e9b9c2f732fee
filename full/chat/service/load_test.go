//go:build system

package service

import (
	"fmt"
	"strings"
	"sync"
	"testing"
)

// The entries of one gossip message must fit into one slot of the receiver's log. That must hold
// even if long node names make each entry's header larger than its text. An orchestrator can
// generate such names.
func TestGossipWithLongNodeNames(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		one, two := strings.Repeat("a", 62)+"-1", strings.Repeat("a", 62)+"-2"
		c.start(one, two)
		ana := c.as("ana", one)
		stream2 := c.as("bo", two).stream(fromNow)
		writers := []string{"bo"}
		for i := range 16 {
			writers = append(writers, fmt.Sprint("writer", i))
		}
		id := ana.createRoom("group", writers...)
		stream2.next("room")
		c.cutLink(one, two)
		var posts sync.WaitGroup
		const postsPerWriter = 500 // more than fit into one slot
		for _, writer := range writers[1:] {
			posts.Go(func() {
				for range postsPerWriter {
					c.as(writer, one).post(id, "m")
				}
			})
		}
		posts.Wait()
		if t.Failed() {
			return // some posts failed, so the loop below would wait forever
		}
		c.healLink(one, two)
		for range postsPerWriter * len(writers[1:]) {
			stream2.next("message")
		}
	})
}
