//go:build system

package gossip

import (
	"testing"
	"time"
)

// A lagging node receives each missing entry about once, even if several peers have the entry or
// the link is slow. The repair does not delay the lagging node's own new entries.
func TestRepairSendsOnce(t *testing.T) {
	for _, test := range []struct {
		name           string
		nodes, entries int
		link           pipe
		timeout        time.Duration
	}{
		{"1 MB/s from each of two", 3, 40_000, pipe{latency: time.Millisecond, rate: 1_000_000}, 6 * time.Second},
		{"200 ms apart", 3, 40_000, pipe{latency: 200 * time.Millisecond, rate: 100_000_000}, 10 * time.Second},
		{"10 kB/s, where the first messages time out", 2, 4_000,
			pipe{latency: time.Millisecond, rate: 10_000}, time.Minute},
		{"10 ms per message", 2, 100_000, pipe{latency: 10 * time.Millisecond, rate: 1 << 40}, time.Second},
		{"1 MB/s", 2, 40_000, pipe{latency: time.Millisecond, rate: 1_000_000}, 6 * time.Second},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newLaggingCluster(test.nodes, test.entries, test.link)
			c.run(t, test.timeout/10, func() bool { return c.now >= test.timeout/20 })
			c.append("n0", "new, there")
			own, start := c.append(c.lagging, "new, here"), c.now
			c.run(t, test.timeout, func() bool { return c.nodes["n0"].Have()[own.Origin] > 0 })
			// The new entry might have to wait for one message that is already in flight.
			if elapsed := c.now - start; elapsed > 3*test.link.latency+10*time.Millisecond {
				t.Errorf("the lagging node's new entry reached n0 after %v, want at most three latencies", elapsed)
			}
			c.run(t, test.timeout, c.caughtUp)
			entries, bytes := c.received()
			missing := len(Message{Entries: c.delivered["n0"]}.AppendBinary(nil))
			t.Logf("in %v, sent %d entries and %d bytes to repair %d entries and %d bytes",
				c.now, entries, bytes, test.entries, missing)
			if bytes > missing*12/10 {
				t.Errorf("%d bytes were sent to repair %d bytes, want at most 20%% more", bytes, missing)
			}
		})
	}
}
