package explain

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"dongne/maelstrom/history"
	"dongne/maelstrom/raw"
)

// A journal is a run whose messages can be asked for what became of them.
type journal struct {
	*history.Run
	other   []int // history.Completions
	events  []history.Event
	ways    []way // by the numbers of messages
	faults  []fault
	slowest time.Duration            // of the messages between nodes
	stores  []*register              // see allRegisters
	wrote   map[int]wrote            // by the event in which it was asked for, the same
	end     time.Duration            // of what was recorded of them; Elapsed if that is everything
	spoke   map[string]time.Duration // when a node last sent anything to another or a store
}

// A way is the two events of a message, as indexes and 1; 0: it was not recorded, or did not happen.
type way struct{ sent, received int32 }

// sentIn returns the event in which a message was sent, of which e is one end.
func (j *journal) sentIn(e *history.Event) int { return int(j.ways[e.ID].sent) - 1 }

// arrival returns the event in which a message was received; false: it never was.
func (j *journal) arrival(e *history.Event) (event int, came bool) {
	event = int(j.ways[e.ID].received) - 1
	return event, event >= 0
}

// A fault is a history.Fault with its targets decoded.
type fault struct {
	history.Fault
	history.Targets
}

func newJournal(run *history.Run) *journal {
	j := &journal{Run: run, other: history.Completions(run.Ops), events: run.Journal.Events, end: run.Elapsed, spoke: map[string]time.Duration{}}
	j.ways = make([]way, len(j.events)+1)
	for i := range j.events {
		e := &j.events[i]
		if missing := e.ID + 1 - int64(len(j.ways)); missing > 0 {
			j.ways = append(j.ways, make([]way, missing)...)
		}
		switch w := &j.ways[e.ID]; {
		case !e.Received:
			w.sent = int32(i + 1)
			if !history.IsClient(e.Dest) {
				j.spoke[e.Src] = e.Time
			}
		case w.received == 0 && w.sent > 0: // a network may deliver twice
			w.received = int32(i + 1)
			if !history.IsClient(e.Src) && !history.IsClient(e.Dest) {
				j.slowest = max(j.slowest, e.Time-j.events[w.sent-1].Time)
			}
		}
	}
	if run.Journal.Truncated && len(j.events) > 0 {
		j.end = j.events[len(j.events)-1].Time
	}
	for _, f := range run.Faults() {
		j.faults = append(j.faults, fault{f, f.Targets()})
	}
	return j
}

// whyLost says during what the message of an event was lost: the kind of the fault, and when that was; "" if nobody knows.
func (j *journal) whyLost(e *history.Event) (kind, words string) {
	for _, f := range j.faults {
		if f.From > e.Time+j.slowest || f.To < e.Time {
			continue
		}
		deaf := slices.Contains(f.Cut[e.Dest], e.Src)
		switch {
		case deaf && slices.Contains(f.Cut[e.Src], e.Dest):
			return "cut", ", while " + e.Src + " and " + e.Dest + " were cut off from each other"
		case deaf:
			return "cut", ", while " + e.Dest + " did not hear " + e.Src
		case f.Name == "kill" && slices.Contains(f.Nodes, e.Dest):
			return "kill", ", while " + e.Dest + " was down"
		case f.Name == "pause" && slices.Contains(f.Nodes, e.Dest):
			return "pause", ", while " + e.Dest + " was paused"
		case f.Name == "loss":
			return "loss", ", while the network lost messages"
		}
	}
	return "", ""
}

// killed returns the first time from which a node was down after one time and before another.
func (j *journal) killed(node string, after, before time.Duration) (at time.Duration, was bool) {
	for _, f := range j.faults {
		if f.Name == "kill" && slices.Contains(f.Nodes, node) && f.To > after && f.From < before {
			return max(f.From, after), true
		}
	}
	return 0, false
}

// node names who was asked in an operation, of which i is one half.
func (j *journal) node(i int) string {
	if name := j.Ops[i].Node; name != "" || j.other[i] < 0 {
		return name
	}
	return j.Ops[j.other[i]].Node
}

// began returns when the operation began whose completion is at i.
func (j *journal) began(i int) time.Duration {
	if invoked := j.other[i]; invoked >= 0 {
		return j.Ops[invoked].Time
	}
	return j.Ops[i].Time
}

// asks returns the event in which a client sent a node a request of that type, the first at a time or later; -1 if that was not
// recorded. n is a number that it has; -1: any.
func (j *journal) asks(node, kind string, from time.Duration, n int64) int {
	first, _ := slices.BinarySearchFunc(j.events, from, func(e history.Event, at time.Duration) int { return cmp.Compare(e.Time, at) })
	for i := first; i < len(j.events); i++ {
		e := &j.events[i]
		if e.Received || e.Dest != node || !history.IsClient(e.Src) || typeOf(e) != strconv.Quote(kind) {
			continue
		}
		for m := range raw.Members(e.Body) {
			if has, is := raw.Integer(m.Value); n < 0 || is && has == n && !slices.Contains(notes, string(m.Name)) {
				return i
			}
		}
	}
	return -1
}

// answers returns the event in which what was asked in another was answered; -1 if there is none.
func (j *journal) answers(asked int) int {
	if asked < 0 {
		return -1
	}
	for i := asked + 1; i < len(j.events); i++ {
		if e := &j.events[i]; !e.Received && e.Dest == j.events[asked].Src {
			return i
		}
	}
	return -1
}

// way returns the events in which these messages were sent, and arrived; some may be -1.
func (j *journal) way(sent ...int) (events []int) {
	for _, i := range sent {
		if i < 0 {
			continue
		}
		events = append(events, i)
		if to, came := j.arrival(&j.events[i]); came {
			events = append(events, to)
		}
	}
	slices.Sort(events)
	return slices.Compact(events)
}

func typeOf(e *history.Event) string { return cmp.Or(field(e, "type"), "null") }

// firstID returns the ID of the message in the first of the events, or -1 if there is none.
func (j *journal) firstID(events []int) int64 {
	if len(events) == 0 {
		return -1
	}
	return j.events[events[0]].ID
}
