//go:build system

package maelstromtest

import (
	maelstrom "github.com/jepsen-io/maelstrom/demo/go"

	"strings"
	"testing"
	"time"
)

func TestBlockedVirtualTimeIsReported(t *testing.T) {
	never := make(chan int) // created outside the bubble
	_, err := Check(t, Echo, func(*maelstrom.Node) { <-never }, func(c *config) {
		c.stallTimeout = 200 * time.Millisecond
	})
	if err == nil || !strings.Contains(err.Error(), "virtual time did not advance for 200ms") {
		t.Fatalf("Check() of a node that blocks outside the bubble = %v, want an error about virtual time", err)
	}
	// The stack is selected by its header, whose format depends on the Go version.
	if !strings.Contains(err.Error(), t.Name()+".func1") {
		t.Errorf("Check() = %v, want the stack of the blocked node", err)
	}
}
