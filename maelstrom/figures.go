// This file has the figures that follow the verdict VALID.

package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

// A cost is what a broadcast needs: messages, and time until every node has a value.
type cost struct {
	messagesPerOperation float64
	median, maximum      time.Duration
}

// hasTargets reports whether the run has the options of the challenges 3d and 3e.
func (o options) hasTargets() bool {
	return o.workloadName == "broadcast" && len(o.nodes) == 25 && o.rate == 100 &&
		o.latency == 100*time.Millisecond && len(o.faults) == 0
}

// countIdleMessages waits until the nodes have been silent for two seconds, or the recovery has
// ended. Maelstrom always waits that long, so its figure includes the gossip that never stops.
func (h *harness) countIdleMessages(recoveryEnd float64) {
	const silentSeconds = 2
	h.wait(func() bool { return h.now >= min(h.lastMessageAt+silentSeconds, recoveryEnd) })
}

// printFigures prints the counts and the cost of a valid run, which took the given real time.
func (h *harness) printFigures(out io.Writer, elapsed time.Duration) {
	delete(h.faultCounts, "heal")
	fmt.Fprintln(out, "VALID")
	fmt.Fprintln(out, "Requests:", formatCounts(h.replyCounts))
	fmt.Fprintln(out, "Faults:", formatCounts(h.faultCounts))
	for _, name := range slices.Sorted(maps.Keys(h.counts)) {
		fmt.Fprintf(out, "%s: %d\n", name, h.counts[name])
	}
	c := cost{messagesPerOperation: float64(h.nodeMessages) / float64(max(h.operations, 1))}
	fmt.Fprintf(out, "Messages per operation: %.2f\n", c.messagesPerOperation)
	if len(h.latencies) == 0 {
		return
	}
	slices.Sort(h.latencies)
	c.median = h.latencies[len(h.latencies)/2].Truncate(time.Millisecond)
	c.maximum = slices.Max(h.latencies).Truncate(time.Millisecond)
	fmt.Fprintf(out, "Latency until every node has a value: median %v, maximum %v\n", c.median, c.maximum)
	if !h.hasTargets() {
		return
	}
	// The targets are from https://fly.io/dist-sys/3d/ and /3e/.
	fmt.Fprintln(out, "Challenge 3d:", c.grade(cost{30, 400 * time.Millisecond, 600 * time.Millisecond}))
	fmt.Fprintln(out, "Challenge 3e:", c.grade(cost{20, time.Second, 2 * time.Second}))
	if elapsed.Seconds() > 1.15*h.now {
		fmt.Fprintln(out, "The machine was too busy to keep the rate, so the figures may be too high.")
	}
}

func formatCounts(counts map[string]int) string {
	var items []string
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		items = append(items, fmt.Sprint(name, " ", counts[name]))
	}
	return cmp.Or(strings.Join(items, ", "), "none")
}

// grade says whether each figure is below its target.
func (c cost) grade(target cost) string {
	var missed []string
	if c.messagesPerOperation >= target.messagesPerOperation {
		missed = append(missed, "messages")
	}
	if c.median >= target.median {
		missed = append(missed, "median")
	}
	if c.maximum >= target.maximum {
		missed = append(missed, "maximum")
	}
	limits := fmt.Sprintf("(targets: below %g messages, median %v, maximum %v)",
		target.messagesPerOperation, target.median, target.maximum)
	if missed == nil {
		return "all targets met " + limits
	}
	return fmt.Sprintf("MISSED %s %s", strings.Join(missed, ", "), limits)
}
