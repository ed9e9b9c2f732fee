//go:build system

package main

import (
	"fmt"
	"strings"
	"sync"
	"testing"
)

// TestLongNames: what one message between nodes brings fits into one slot, also where an entry's header, with names as
// orchestrators give them, is larger than its text.
func TestLongNames(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		one, two := strings.Repeat("a", 62)+"-1", strings.Repeat("a", 62)+"-2"
		c.start(one, two)
		ana := c.as("ana", one)
		at2 := c.as("bo", two).stream("")
		writers := []string{"bo"}
		for i := range 16 {
			writers = append(writers, fmt.Sprint("writer", i))
		}
		id := ana.create("group", writers...)
		at2.next("room")
		c.link(one, two, false)
		var posts sync.WaitGroup
		const each = 500 // more than fit into one slot
		for _, writer := range writers[1:] {
			posts.Go(func() {
				for range each {
					c.as(writer, one).post(id, "m")
				}
			})
		}
		posts.Wait()
		if t.Failed() {
			return // there are fewer messages to come
		}
		c.link(one, two, true)
		for range each * len(writers[1:]) {
			at2.next("message")
		}
	})
}
