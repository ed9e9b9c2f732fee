package shrink

import (
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/sim"
	"dongne/full/maelstrom/simulate"
)

// simplifyLatencies gives all messages the same latency, except for those that must be early or
// late for the run to fail.
func (r *shrinker) simplifyLatencies() {
	if r.best.LatencyDistribution != network.Constant {
		stillFails := r.try(func(s *simulate.Schedule) { s.LatencyDistribution = network.Constant })
		if !stillFails { // pin each message to the latency that it had
			late := observedLatencies(r.outcome.Journal.Events)
			stillFails = r.try(func(s *simulate.Schedule) {
				s.LatencyDistribution, s.LatencyOverrides = network.Constant, late
			})
		}
		if !stillFails {
			return
		}
	}
	minimize(r.best.LatencyOverrides, func(subset []simulate.LatencyOverride) bool {
		return r.try(func(s *simulate.Schedule) { s.LatencyOverrides = subset })
	})
}

// observedLatencies returns the latencies of the messages that arrived. It omits messages to and
// from clients.
func observedLatencies(events []history.Event) (latencies []simulate.LatencyOverride) {
	type link struct{ from, to string }
	count := map[link]uint64{}
	messages := map[int64]sim.Message{} // by message ID
	sentAt := map[int64]time.Duration{} // by message ID
	for _, e := range events {
		switch {
		case history.IsClient(e.Src) || history.IsClient(e.Dest):
		case e.Received:
			latency := e.Time - sentAt[e.ID]
			latencies = append(latencies, simulate.LatencyOverride{Message: messages[e.ID], Latency: latency})
		default:
			key := link{e.Src, e.Dest}
			messages[e.ID] = sim.Message{From: e.Src, To: e.Dest, Number: count[key]}
			sentAt[e.ID] = e.Time
			count[key]++
		}
	}
	return latencies
}
