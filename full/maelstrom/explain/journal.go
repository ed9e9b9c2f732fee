package explain

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
)

// A journal indexes the messages and faults of a run. An "event" in this package is an index into
// events, and -1 stands for none.
type journal struct {
	*history.Run
	partner    []int // by index in Ops, the index of the matching invocation or completion, or -1
	events     []history.Event
	deliveries []delivery // by message ID
	faults     []fault
	maxLatency time.Duration            // the highest latency of a message between nodes or stores
	recordedTo time.Duration            // when recording stopped, or Run.Elapsed if every message was recorded
	lastSent   map[string]time.Duration // when each node last sent to a node or a store

	registers       []*register
	writesByRequest map[int]writeRef // by the event in which the request was sent
}

// A delivery holds the indexes of a message's send event and receive event. Each field holds the
// index plus one, so that 0 means that there is no such event.
type delivery struct{ sent, received int32 }

// A fault is a history.Fault with its targets decoded.
type fault struct {
	history.Fault
	history.Targets
}

func newJournal(run *history.Run) *journal {
	j := &journal{Run: run, partner: history.Completions(run.Ops), events: run.Journal.Events,
		recordedTo: run.Elapsed, lastSent: map[string]time.Duration{}}
	for i := range j.events {
		j.indexEvent(i)
	}
	if run.Journal.Truncated && len(j.events) > 0 {
		j.recordedTo = j.events[len(j.events)-1].Time
	}
	for _, f := range run.Faults() {
		j.faults = append(j.faults, fault{f, f.Targets()})
	}
	j.replayStores()
	return j
}

func (j *journal) indexEvent(i int) {
	e := &j.events[i]
	for int64(len(j.deliveries)) <= e.ID {
		j.deliveries = append(j.deliveries, delivery{})
	}
	d := &j.deliveries[e.ID]
	switch {
	case !e.Received:
		d.sent = int32(i + 1)
		if !history.IsClient(e.Dest) {
			j.lastSent[e.Src] = e.Time
		}
	case d.received == 0 && d.sent > 0: // a network may deliver a message twice
		d.received = int32(i + 1)
		if !history.IsClient(e.Src) && !history.IsClient(e.Dest) {
			j.maxLatency = max(j.maxLatency, e.Time-j.events[d.sent-1].Time)
		}
	}
}

// sendEvent returns the event in which the message of e was sent.
func (j *journal) sendEvent(e *history.Event) int { return int(j.deliveries[e.ID].sent) - 1 }

// receiveEvent returns the event in which the message of e was first received. arrived is false if
// the message was never received.
func (j *journal) receiveEvent(e *history.Event) (event int, arrived bool) {
	event = int(j.deliveries[e.ID].received) - 1
	return event, event >= 0
}

// dropReason returns a clause that names the fault that dropped the message sent in e. It returns
// false if the message arrived. It also returns false if no fault accounts for the loss, because
// the message might have been in flight when the run ended. A pause does not count, because it only
// delays messages.
func (j *journal) dropReason(e *history.Event) (clause string, dropped bool) {
	if _, arrived := j.receiveEvent(e); arrived {
		return "", false
	}
	for _, f := range j.faults {
		if f.From > e.Time+j.maxLatency || f.To < e.Time {
			continue
		}
		switch {
		case slices.Contains(f.Cut[e.Dest], e.Src):
			return "a partition dropped the message", true
		case f.Name == "kill" && slices.Contains(f.Nodes, e.Dest):
			return "the message was dropped because " + e.Dest + " was down", true
		case f.Name == "loss", f.Name == "lost-reply" && isStore(e.Src):
			return "the network dropped the message", true
		}
	}
	return "", false
}

// lastKill returns the time of the last kill that left the node down at some point between from and
// to. killed is false if there is no such kill.
func (j *journal) lastKill(node string, from, to time.Duration) (at time.Duration, killed bool) {
	for _, f := range slices.Backward(j.faults) {
		if f.Name == "kill" && slices.Contains(f.Nodes, node) && f.To > from && f.From < to {
			return f.From, true
		}
	}
	return 0, false
}

// wasKilled reports whether a node was down at any time in an interval.
func (j *journal) wasKilled(node string, from, to time.Duration) bool {
	_, killed := j.lastKill(node, from, to)
	return killed
}

// nodeOf returns the node of the operation whose invocation or completion is at index i.
func (j *journal) nodeOf(i int) string {
	if name := j.Ops[i].Node; name != "" || j.partner[i] < 0 {
		return name
	}
	return j.Ops[j.partner[i]].Node
}

// invokedAt returns when the operation that completed at index i was invoked.
func (j *journal) invokedAt(i int) time.Duration {
	if invocation := j.partner[i]; invocation >= 0 {
		return j.Ops[invocation].Time
	}
	return j.Ops[i].Time
}

// firstEventAt returns the first event at or after the given time, or len(j.events) if there is
// none.
func (j *journal) firstEventAt(at time.Duration) int {
	first, _ := slices.BinarySearchFunc(j.events, at, func(e history.Event, at time.Duration) int {
		return cmp.Compare(e.Time, at)
	})
	return first
}

// findRequest returns the first event, at or after the given time, in which a client sent the node
// a request of the given type. It returns -1 if there is none. If n is not negative, a field of the
// request must have the value n.
func (j *journal) findRequest(node, kind string, from time.Duration, n int64) int {
	for i := j.firstEventAt(from); i < len(j.events); i++ {
		e := &j.events[i]
		if e.Received || e.Dest != node || !history.IsClient(e.Src) || typeOf(e) != strconv.Quote(kind) {
			continue
		}
		for m := range rawjson.Members(e.Body) {
			value, isInteger := rawjson.Integer(m.Value)
			if n < 0 || isInteger && value == n && !isProtocolField(m.Name) {
				return i
			}
		}
	}
	return -1
}

// readEvents returns the events in which the request and the reply of a read were sent. done is
// the index of the read's completion.
func (j *journal) readEvents(done int) []int {
	request := j.findRequest(j.nodeOf(done), j.Ops[done].F, j.invokedAt(done), -1)
	if request < 0 {
		return nil
	}
	for i := request + 1; i < len(j.events); i++ {
		if e := &j.events[i]; !e.Received && e.Dest == j.events[request].Src {
			return []int{request, i}
		}
	}
	return []int{request}
}

// diagramEvents returns the send and receive events of the messages that a cause's diagram shows.
// Both arguments are lists of send events. The diagram shows the first maxShownMessages messages in
// evidence, and all messages in clients.
func (j *journal) diagramEvents(evidence, clients []int) []int {
	var events []int
	for _, i := range slices.Concat(evidence[:min(len(evidence), maxShownMessages)], clients) {
		if i < 0 {
			continue
		}
		events = append(events, i)
		if received, arrived := j.receiveEvent(&j.events[i]); arrived {
			events = append(events, received)
		}
	}
	slices.Sort(events)
	return slices.Compact(events)
}

// firstMessageID returns the ID of the message in the first of the events, or -1 if there is none.
func (j *journal) firstMessageID(events []int) int64 {
	if len(events) == 0 || events[0] < 0 {
		return -1
	}
	return j.events[events[0]].ID
}

// bodyField returns a field of a message's body as JSON, or "" if there is none.
func bodyField(e *history.Event, name string) string { return string(rawjson.Get(e.Body, name)) }

// typeOf returns the type of a message as JSON, with its quotes.
func typeOf(e *history.Event) string { return cmp.Or(bodyField(e, "type"), "null") }

// isProtocolField reports whether Maelstrom's protocol defines the named field. Such a field holds
// none of the clients' data.
func isProtocolField(name []byte) bool {
	return string(name) == "type" || string(name) == "msg_id" || string(name) == "in_reply_to"
}
