package explain

import (
	"fmt"
	"slices"
	"time"

	"dongne/maelstrom/check"
	"dongne/maelstrom/history"
	"dongne/maelstrom/raw"
	"dongne/maelstrom/workload"
)

// A story is what is known of one value that one read lacks. Events are indexes in the journal's.
type story struct {
	*journal
	*value
	node   string        // that lacks it
	read   int           // completion of that read; -1: no node has it in any
	asked  time.Duration // when that began
	shown  time.Duration // and ended
	origin string        // the node that a client told
	learnt time.Duration // when it acknowledged that, or else was asked to
	acked  bool

	known     int   // so many values
	received  []int // events in which this one was sent to the node, and arrived before it was asked
	late      []int // and after that
	lost      []int // and never
	doubt     bool  // some message may name it; doubtHere: one to the node
	doubtHere bool
	tells     bool // there are messages that surely name values
}

// values explains what is missing of broadcast, g-set and kafka.
func (j *journal) values(missing []check.Missing) (all []finding) {
	r := j.reader()
	var lacks []*story
	for _, m := range missing {
		n, is := raw.Integer(m.Value)
		if v := r.find(m.Key, n); is && v != nil {
			v.wanted = true
			lacks = append(lacks, j.story(m, v))
		}
	}
	for i := range j.events {
		e := &j.events[i]
		if r.named >= namingsMax {
			j.end = min(j.end, e.Time)
			break
		}
		if !e.Received && !history.IsClient(e.Src) && !history.IsClient(e.Dest) {
			r.body(i, e)
		}
	}
	known := 0
	for _, v := range r.values {
		if v.sent <= j.end {
			known++
		}
	}
	for j.unknown(r, known) {
	}
	tells := r.root.anyHolds(known)
	for _, s := range lacks {
		s.tells, s.known = tells, known
		s.sort()
		if f, known := s.tell(); known {
			all = append(all, f)
		}
	}
	return all
}

// unknown finds places in which a node has a missing value that it cannot know: there are other numbers. It says whether there was one,
// as the next look may then find more.
func (j *journal) unknown(r *reader, known int) (found bool) {
	for _, v := range r.values {
		if len(v.named) == 0 {
			continue
		}
		knows := map[string]int{j.node(v.added): -1} // node → the event since which it does
		for _, n := range v.named {
			e := &j.events[n.event]
			if n.place.holds(known) == never {
				continue
			}
			if since, is := knows[e.Src]; (!is || since > n.event) && !slices.Contains(stores, e.Src) {
				n.place.unknown, found = true, true
				continue
			}
			to, came := j.arrival(e)
			if since, is := knows[e.Dest]; came && (!is || to < since) {
				knows[e.Dest] = to
			}
		}
	}
	return found
}

// story returns what the history says of a missing value. What no node showed was to be had where it was acknowledged.
func (j *journal) story(m check.Missing, v *value) *story {
	s := &story{journal: j, value: v, node: m.Node, read: m.Read, asked: j.Elapsed, shown: j.Elapsed, origin: j.node(v.added), learnt: v.sent}
	if s.node == "" {
		s.node = s.origin
	}
	if m.Read >= 0 {
		s.asked, s.shown = j.began(m.Read), j.Ops[m.Read].Time
	}
	if done := j.other[v.added]; done >= 0 && j.Ops[done].Type == history.OK {
		s.learnt, s.acked = j.Ops[done].Time, true
	}
	return s
}

// reader returns one that knows all values that clients sent.
func (j *journal) reader() *reader {
	r := &reader{}
	for i, op := range j.Invocations() {
		v, text := &value{sent: op.Time, added: i}, op.Value
		switch op.F {
		case "broadcast", "add":
		case "send":
			key, message, err := workload.ReadSend(op.Value, false)
			if err != nil {
				continue
			}
			v.key, text = key, message.Message
		default:
			continue
		}
		var is bool
		if v.n, is = raw.Integer(text); is && 0 <= v.n && v.n <= int64(len(j.Ops)) && r.find(v.key, v.n) == nil {
			r.add(v)
		}
	}
	return r
}

// sort sorts the messages to the node that name the value.
func (s *story) sort() {
	last := -1
	for _, n := range s.named {
		certainty := n.place.holds(s.known)
		e := &s.events[n.event]
		if certainty == perhaps || n.place.unknown && !s.tells {
			s.doubt = true
			s.doubtHere = s.doubtHere || e.Dest == s.node
		}
		if certainty != surely || e.Dest != s.node || n.event == last {
			continue
		}
		last = n.event
		switch to, came := s.arrival(e); {
		case !came:
			s.lost = append(s.lost, n.event)
		case s.events[to].Time > s.asked:
			s.late = append(s.late, n.event)
		default:
			s.received = append(s.received, n.event)
		}
	}
}

// elsewhere returns the events in which the value was sent to others.
func (s *story) elsewhere() (events []int) {
	for _, n := range s.named {
		if s.events[n.event].Dest != s.node && n.place.holds(s.known) == surely {
			events = append(events, n.event)
		}
	}
	return slices.Compact(events)
}

// what names the value.
func (s *story) what() string {
	if s.key != "" {
		return fmt.Sprintf("%d of key %s", s.n, s.key)
	}
	return fmt.Sprint(s.n)
}
