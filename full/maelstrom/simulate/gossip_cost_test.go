//go:build system

package simulate

import (
	"slices"
	"testing"
	"time"

	"dongne/full/internal/gossip"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/network"
)

// glomersRun returns the setup of the broadcast challenge in Fly.io's Gossip Glomers. It has 25
// nodes, a constant latency of 100 ms, and 100 operations per second, half of which are reads.
func glomersRun(profile gossip.Profile) *gossipRun {
	s := scheduleWithNodes("broadcast", 25, 1)
	s.Latency, s.LatencyDistribution = 100*time.Millisecond, network.Constant
	s.Rate, s.Disk = 100, 0
	s.TimeLimit = 20 * time.Second
	s.Recovery = 110 * time.Second // two spokes confirm each other within two rounds of digests
	return &gossipRun{Schedule: s, profile: profile, quietAt: 30 * time.Second}
}

// measure plays the run and logs its cost. It returns the messages per operation, and the times
// until a value is on all nodes.
func (r *gossipRun) measure(t *testing.T) (messages float64, median, worst time.Duration) {
	t.Helper()
	outcome, err := r.play()
	if err != nil {
		t.Fatal(err)
	}
	var times []time.Duration
	for _, v := range r.values {
		times = append(times, (v.lastAt - v.firstAt).Round(time.Millisecond))
	}
	slices.Sort(times)
	median, worst = times[len(times)/2], times[len(times)-1]
	ops := len(outcome.Script.Ops)
	messages = float64(r.messages) / float64(ops)
	t.Logf("%.2f messages and %d bytes per operation", messages, r.bytes/ops)
	t.Logf("on all nodes: median %v, p95 %v, max %v", median, times[len(times)*95/100], worst)
	t.Logf("stable-latencies: %v", outcome.Fields.In("workload", "stable-latencies"))
	return messages, median, worst
}

func TestGossipCost(t *testing.T) {
	for _, c := range []struct {
		name          string
		profile       gossip.Profile
		messages      float64
		median, worst time.Duration
	}{
		{"Fast", gossip.Fast, 12.5, 110 * time.Millisecond, 110 * time.Millisecond},
		{"Balanced", gossip.Balanced, 1.5, 360 * time.Millisecond, 520 * time.Millisecond},
		{"Frugal", gossip.Frugal, 0.7, 950 * time.Millisecond, 1500 * time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			messages, median, worst := glomersRun(c.profile).measure(t)
			if messages > c.messages || median > c.median || worst > c.worst {
				t.Errorf("%.2f messages, median %v, max %v; want at most %v, %v and %v",
					messages, median, worst, c.messages, c.median, c.worst)
			}
		})
	}
}

// The hub is killed and loses its disk under full load, and so does the node that takes over. Values
// must keep spreading among the other nodes.
func TestGossipHubFailover(t *testing.T) {
	const restartAt = 16 * time.Second
	kill := func(name string, at time.Duration) interpreter.ScriptedFault {
		fault := interpreter.Fault{F: "kill", Kind: "kill", Begin: true, Nodes: []string{name}}
		fault.Describe()
		return interpreter.ScriptedFault{At: at, For: restartAt - at, Fault: fault}
	}
	script := play(t, glomersRun(gossip.Frugal).Schedule).Script
	script.Faults = append(script.Faults, kill("n0", 5050*time.Millisecond), kill("n1", 10*time.Second))
	for _, c := range []struct {
		name    string
		profile gossip.Profile
		worst   time.Duration
	}{{"Balanced", gossip.Balanced, 5 * time.Second}, {"Frugal", gossip.Frugal, 12 * time.Second}} {
		t.Run(c.name, func(t *testing.T) {
			r := glomersRun(c.profile)
			r.Script, r.Kinds = script, []string{"kill"}
			r.Timeout = 100 * time.Millisecond
			r.forgetful, r.erase = []string{"n0", "n1"}, true
			if _, _, worst := r.measure(t); worst > c.worst {
				t.Errorf("a value took %v to reach all nodes, want at most %v", worst, c.worst)
			}
			if !r.hubs["n10"] { // the third node by name
				t.Errorf("the hubs were %v, want n10 to take over", r.hubs)
			}
		})
	}
}
