package shrink

import (
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/simulate"
	"dongne/full/maelstrom/workload"
)

// Cone returns the events that explain a run. It keeps an event if a client's operation caused the
// event, and the event in turn led to a reply to a client. It also keeps lost messages that would
// have led to a reply. Here, "caused" and "led to" mean Lamport's happened-before relation. Cone
// fails if the schedule's workload is invalid.
func Cone(s simulate.Schedule, events []history.Event) ([]history.Event, error) {
	load, err := workload.New(s.Workload, s.Options)
	if err != nil {
		return nil, err
	}
	setupRequests := 0
	if load.Setup != nil {
		setupRequests = len(s.Nodes)
	}
	return causalCone(events, setupRequests), nil
}

// causalCone implements Cone. The clients' first requests only prepare the nodes, so they do not
// count as operations. setupRequests is the number of those requests.
func causalCone(events []history.Event, setupRequests int) []history.Event {
	fromOperation, received := traceForward(events, setupRequests)
	leadsToReply := map[string]bool{}  // the endpoints whose earlier events lead to a reply
	arrivalMatters := map[int64]bool{} // the IDs of messages whose arrival leads to a reply
	keep := make([]bool, len(events))
	// Walk backward in time, from the replies to their causes.
	for i := len(events) - 1; i >= 0; i-- {
		e := &events[i]
		if e.Received {
			keep[i] = leadsToReply[e.Dest] || history.IsClient(e.Dest)
			arrivalMatters[e.ID] = keep[i]
			continue
		}
		wouldHaveMattered := !received[e.ID] && leadsToReply[e.Dest]
		keep[i] = arrivalMatters[e.ID] || wouldHaveMattered
		if keep[i] {
			leadsToReply[e.Src] = true
		}
	}
	var cone []history.Event
	for i, e := range events {
		if keep[i] && fromOperation[i] {
			cone = append(cone, e)
		}
	}
	return cone
}

// traceForward returns, for each event, whether an operation caused it. It also returns the IDs of
// the messages that arrived.
func traceForward(events []history.Event, setupRequests int) (fromOperation []bool, received map[int64]bool) {
	fromOperation, received = make([]bool, len(events)), map[int64]bool{}
	influenced := map[string]bool{}      // the endpoints that an operation has influenced so far
	carriesInfluence := map[int64]bool{} // the IDs of messages from such endpoints
	for i, e := range events {
		if e.Received {
			received[e.ID] = true
			influenced[e.Dest] = influenced[e.Dest] || carriesInfluence[e.ID]
			fromOperation[i] = influenced[e.Dest]
			continue
		}
		if history.IsClient(e.Src) {
			influenced[e.Src] = setupRequests <= 0
			setupRequests--
		}
		fromOperation[i], carriesInfluence[e.ID] = influenced[e.Src], influenced[e.Src]
	}
	return fromOperation, received
}
