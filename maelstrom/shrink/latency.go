package shrink

import (
	"dongne/internal/sim"
	"dongne/maelstrom/history"
	"dongne/maelstrom/network"
	"dongne/maelstrom/simulate"
)

// simplifyLatencies gives all messages the same latency, except for those that must be early or
// late for the run to fail.
func (r *shrinker) simplifyLatencies() {
	if r.best.Spread != network.Constant {
		stillFails := r.try(func(s *simulate.Schedule) { s.Spread = network.Constant })
		if !stillFails { // pin each message to the latency that it had
			late := observedLatencies(r.outcome.Journal.Events)
			stillFails = r.try(func(s *simulate.Schedule) { s.Spread, s.Late = network.Constant, late })
		}
		if !stillFails {
			return
		}
	}
	minimize(r.best.Late, func(subset []simulate.Late) bool {
		return r.try(func(s *simulate.Schedule) { s.Late = subset })
	})
}

// observedLatencies returns the latencies of the messages that arrived. It omits messages to and
// from clients.
func observedLatencies(events []history.Event) (latencies []simulate.Late) {
	type link struct{ from, to string }
	count := map[link]uint64{}
	sent := map[int64]simulate.Late{} // by message ID; Latency holds the send time
	for _, e := range events {
		switch {
		case history.IsClient(e.Src) || history.IsClient(e.Dest):
		case e.Received:
			l := sent[e.ID]
			l.Latency = e.Time - l.Latency // the arrival time minus the send time
			latencies = append(latencies, l)
		default:
			key := link{e.Src, e.Dest}
			message := sim.Message{From: e.Src, To: e.Dest, Number: count[key]}
			sent[e.ID] = simulate.Late{Message: message, Latency: e.Time}
			count[key]++
		}
	}
	return latencies
}
