package main

import (
	"testing"
	"time"

	"dongne/full/maelstrom/maelstromtest"
)

// The test runs in virtual time, so a busy machine does not change the latencies.
func TestTargets(t *testing.T) {
	got := maelstromtest.Run(t, maelstromtest.Broadcast, register, maelstromtest.Nodes(25),
		maelstromtest.Rate(100), maelstromtest.Latency(100*time.Millisecond),
		maelstromtest.TimeLimit(5*time.Second))

	t.Logf("%+v", got)

	// These are the stricter of the targets of 3d and 3e.
	if got.MessagesPerOperation >= 20 {
		t.Errorf("%.1f messages per operation, want fewer than 20", got.MessagesPerOperation)
	}
	if got.StableMedian >= 400*time.Millisecond {
		t.Errorf("the median latency is %v, want less than 400ms", got.StableMedian)
	}
	if got.StableMax >= 600*time.Millisecond {
		t.Errorf("the maximum latency is %v, want less than 600ms", got.StableMax)
	}
}

func TestPartition(t *testing.T) {
	maelstromtest.Run(t, maelstromtest.Broadcast, register, maelstromtest.Faults("partition"),
		maelstromtest.TimeLimit(5*time.Second))
}
