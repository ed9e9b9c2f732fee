package interpreter

import (
	"math"
	"testing"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/network"
)

// If the last request to a node times out, the node gets more requests while ShouldRetry returns
// true, but only for finalRetryPeriod.
func TestLastRequestIsRetried(t *testing.T) {
	for _, name := range []string{"broadcast", "unique-ids"} { // with and without final reads
		c := newConfig(t, name)
		c.TimeLimit = time.Second
		maxRequests := int(finalRetryPeriod/c.Timeout) + 1
		// Each key is the number of retries that ShouldRetry allows, and its value is the number of
		// requests that n1 must then get.
		for retries, want := range map[int]int{0: 1, 2: 3, math.MaxInt: maxRequests} {
			c.ShouldRetry = func(string) bool { retries--; return retries >= 0 }
			w := runToEnd(t, c, func(m network.Message, head network.Head) string {
				if m.Dest == "n1" && head.Type != "topology" {
					return ""
				}
				return respondOK(m, head)
			})
			ops := w.interp.History()
			requests := 0
			for _, op := range ops {
				if op.Type == history.Invoke && op.Node == "n1" && (op.Final || name == "unique-ids") {
					requests++
				}
			}
			// The number of requests that fit into finalRetryPeriod may be one less than the maximum.
			if requests != want && (want != maxRequests || requests != maxRequests-1) {
				t.Errorf("%s: n1 got %d requests at the end, want %d", name, requests, want)
			}
		}
	}
}
