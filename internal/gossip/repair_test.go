//go:build system

package gossip

import (
	"testing"
	"time"
)

// A lagging node receives each missing entry once, even from several peers or over a slow link, and
// its own new entries are not delayed.
func TestRepairSendsOnce(t *testing.T) {
	for _, c := range []struct {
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
		t.Run(c.name, func(t *testing.T) {
			b := newLaggingCluster(c.nodes, c.entries, c.link)
			b.run(t, c.timeout/10, func() bool { return b.now >= c.timeout/20 })
			b.append("n0", "new, there")
			own, start := b.append(b.lagging, "new, here"), b.now
			b.run(t, c.timeout, func() bool { return b.nodes["n0"].Have()[own.Origin] > 0 })
			// One message may be in flight.
			if elapsed := b.now - start; elapsed > 3*c.link.latency+10*time.Millisecond {
				t.Errorf("the lagging node's new entry reached n0 after %v, want at most three latencies", elapsed)
			}
			b.run(t, c.timeout, b.caughtUp)
			entries, bytes := b.received()
			missing := len(Message{Entries: b.delivered["n0"]}.AppendBinary(nil))
			t.Logf("in %v, sent %d entries and %d bytes to repair %d entries and %d bytes",
				b.now, entries, bytes, c.entries, missing)
			if bytes > missing*12/10 {
				t.Errorf("%d bytes were sent to repair %d bytes, want at most 20%% more", bytes, missing)
			}
		})
	}
}
