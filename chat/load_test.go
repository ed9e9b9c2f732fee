//go:build system

package main

import (
	"fmt"
	"strings"
	"sync"
	"testing"
)

// TestGossipWithLongNodeNames: what one message between nodes brings fits into one slot, also where an entry's header, with names as
// orchestrators give them, is larger than its text.
func TestGossipWithLongNodeNames(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		one, two := strings.Repeat("a", 62)+"-1", strings.Repeat("a", 62)+"-2"
		c.start(one, two)
		ana := c.as("ana", one)
		stream2 := c.as("bo", two).stream("")
		writers := []string{"bo"}
		for i := range 16 {
			writers = append(writers, fmt.Sprint("writer", i))
		}
		id := ana.createRoom("group", writers...)
		stream2.next("room")
		c.setLink(one, two, false)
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
			return // there are fewer messages to come
		}
		c.setLink(one, two, true)
		for range postsPerWriter * len(writers[1:]) {
			stream2.next("message")
		}
	})
}
