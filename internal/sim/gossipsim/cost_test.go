//go:build system

package gossipsim

import (
	"testing"
	"time"

	"dongne/internal/gossip"
	"dongne/internal/sim"
)

// glomersOptions returns the setup of the broadcast challenge in Fly.io's Gossip Glomers. It has 25
// nodes, a constant latency of 100 ms, and 100 operations per second, half of which are reads.
func glomersOptions(profile gossip.Profile) Options {
	return Options{
		Seed:     1,
		Nodes:    25,
		Profile:  profile,
		Latency:  sim.Constant(100 * time.Millisecond),
		Rate:     100,
		Busy:     20 * time.Second,
		Converge: 10 * time.Second,
		Quiet:    60 * time.Second,
	}
}

// TestCost logs and checks the message count and latency of each profile. Messages are counted from
// the start until 10 s after the last operation.
func TestCost(t *testing.T) {
	for _, c := range []struct {
		name        string
		profile     gossip.Profile
		messages    float64       // the limit for messages per operation
		median, max time.Duration // the limits for the time until all nodes have an entry
	}{
		{"Frugal", gossip.Frugal, 0.7, 950 * time.Millisecond, 1500 * time.Millisecond},
		{"Balanced", gossip.Balanced, 1.5, 360 * time.Millisecond, 520 * time.Millisecond},
		{"Fast", gossip.Fast, 12.5, 110 * time.Millisecond, 110 * time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := Run(glomersOptions(c.profile))
			if len(r.Violations) > 0 {
				t.Fatalf("Run reported the violations %q, want none", r.Violations)
			}
			perOperation := float64(r.Messages) / float64(r.Operations)
			t.Logf("%.3f messages and %.0f bytes per operation, idle %.1f messages/s",
				perOperation, float64(r.Bytes)/float64(r.Operations), r.QuietRate)
			t.Logf("propagation median %v p95 %v max %v",
				Quantile(r.Latencies, 0.5), Quantile(r.Latencies, 0.95), Quantile(r.Latencies, 1))
			t.Logf("stable-latencies 0.5: %v 0.95: %v 0.99: %v 1: %v",
				Quantile(r.Stable, 0.5), Quantile(r.Stable, 0.95), Quantile(r.Stable, 0.99), Quantile(r.Stable, 1))
			if len(r.Latencies) != r.Appends {
				t.Errorf("%d of %d entries reached every node, want all", len(r.Latencies), r.Appends)
			}
			if perOperation > c.messages {
				t.Errorf("%.3f messages per operation, want at most %.2f", perOperation, c.messages)
			}
			median, worst := Quantile(r.Latencies, 0.5), Quantile(r.Latencies, 1)
			if median > c.median || worst > c.max {
				t.Errorf("propagation %v median, %v max, want at most %v and %v", median, worst, c.median, c.max)
			}
		})
	}
}

// TestHubFailover kills the hub and erases its disk under full load, and then does the same to the
// node that takes over as the hub. The nodes must still converge. The test logs the cost of the
// failover.
func TestHubFailover(t *testing.T) {
	for _, c := range []struct {
		name    string
		profile gossip.Profile
		max     time.Duration
	}{{"Balanced", gossip.Balanced, 5 * time.Second}, {"Frugal", gossip.Frugal, 12 * time.Second}} {
		t.Run(c.name, func(t *testing.T) {
			o := glomersOptions(c.profile)
			o.Faults = []sim.Fault{
				{
					Kind: sim.Kill, State: sim.Lost, Nodes: []string{"n0"},
					At: 5050 * time.Millisecond, For: 10 * time.Second,
				},
				{
					Kind: sim.Kill, State: sim.Lost, Nodes: []string{"n1"},
					At: 10 * time.Second, For: 6 * time.Second,
				},
			}
			r := Run(o)
			if len(r.Violations) > 0 {
				t.Fatalf("Run reported the violations %q, want none", r.Violations)
			}
			var suspected uint64
			for _, s := range r.Stats {
				suspected += s.Suspected
			}
			if suspected == 0 {
				t.Error("no node suspected the killed hub, want at least one")
			}
			worst := Quantile(r.Latencies, 1)
			t.Logf("propagation median %v p95 %v p99 %v max %v, %.3f messages per operation",
				Quantile(r.Latencies, 0.5), Quantile(r.Latencies, 0.95),
				Quantile(r.Latencies, 0.99), worst,
				float64(r.Messages)/float64(r.Operations))
			if worst > c.max {
				t.Errorf("propagation took up to %v, want at most %v", worst, c.max)
			}
		})
	}
}
