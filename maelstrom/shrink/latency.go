package shrink

import (
	"dongne/internal/sim"
	"dongne/maelstrom/history"
	"dongne/maelstrom/network"
	"dongne/maelstrom/simulate"
)

// simplifyLatencies makes all latencies constant, except for the messages that must be early or
// late for the run to fail.
func (r *shrinker) simplifyLatencies() {
	if r.best.Spread != network.Constant && !r.try(func(s *simulate.Schedule) { s.Spread = network.Constant }) {
		late := observedLatencies(r.outcome.Journal.Events)
		if !r.try(func(s *simulate.Schedule) { s.Spread, s.Late = network.Constant, late }) {
			return
		}
	}
	minimize(r.best.Late, func(subset []simulate.Late) bool { return r.try(func(s *simulate.Schedule) { s.Late = subset }) })
}

// observedLatencies returns the latency of each message between nodes or services that arrived.
func observedLatencies(events []history.Event) (latencies []simulate.Late) {
	type link struct{ from, to string }
	count := map[link]uint64{}
	sent := map[int64]simulate.Late{}
	for _, e := range events {
		switch {
		case history.IsClient(e.Src) || history.IsClient(e.Dest):
		case e.Received:
			l := sent[e.ID]
			l.Latency = e.Time - l.Latency
			latencies = append(latencies, l)
		default:
			sent[e.ID] = simulate.Late{Message: sim.Message{From: e.Src, To: e.Dest, Number: count[link{e.Src, e.Dest}]}, Latency: e.Time}
			count[link{e.Src, e.Dest}]++
		}
	}
	return latencies
}
