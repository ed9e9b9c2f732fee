package shrink

import (
	"dongne/maelstrom/history"
	"dongne/maelstrom/simulate"
	"dongne/maelstrom/workload"
)

// Cone returns those events of a run that a client's operation led to and that led to what a client was answered, or would have
// if a message had not been lost: what happened before, afterwards or beside them explains nothing. "Led to" is Lamport's
// happened-before.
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

// causalCone takes the first requests of clients for no operations, but for the preparation of the nodes.
func causalCone(events []history.Event, setupRequests int) []history.Event {
	fromOperation, received := traceForward(events, setupRequests)
	leadsToReply := map[string]bool{}  // an endpoint, from here back in time: what it does leads to an answer
	arrivalMatters := map[int64]bool{} // a message: its arrival does
	keep := make([]bool, len(events))
	for i := len(events) - 1; i >= 0; i-- {
		e := &events[i]
		if e.Received {
			keep[i] = leadsToReply[e.Dest] || history.IsClient(e.Dest)
			arrivalMatters[e.ID] = keep[i]
		} else if keep[i] = arrivalMatters[e.ID] || !received[e.ID] && leadsToReply[e.Dest]; keep[i] {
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

// traceForward says which events follow from an operation, and which messages came.
func traceForward(events []history.Event, setupRequests int) (fromOperation []bool, received map[int64]bool) {
	fromOperation, received = make([]bool, len(events)), map[int64]bool{}
	reached := map[string]bool{} // an endpoint, from here on
	carries := map[int64]bool{}  // a message
	for i, e := range events {
		if e.Received {
			received[e.ID] = true
			reached[e.Dest] = reached[e.Dest] || carries[e.ID]
			fromOperation[i] = reached[e.Dest]
			continue
		}
		if history.IsClient(e.Src) {
			reached[e.Src] = setupRequests <= 0
			setupRequests--
		}
		fromOperation[i], carries[e.ID] = reached[e.Src], reached[e.Src]
	}
	return fromOperation, received
}
