package explain

import (
	"fmt"

	"dongne/maelstrom/history"
	"dongne/maelstrom/raw"
)

// silent is the cause if the nodes never talk, neither to each other nor to a store.
func (s *shortage) silent() (finding, bool) {
	return s.finding("silent", s.lacks()+": the nodes never send each other anything, so that each knows its own adds", passOn), s.Journal.Servers.Sent == 0
}

// An added is an add that was acknowledged.
type added struct {
	node  string
	delta int64
	op    int // its invocation
}

func (s *shortage) adds() (all []added) {
	for i, op := range s.Ops {
		if op.F != "add" || op.Type != history.OK || s.other[i] < 0 || op.Time > s.asked {
			continue
		}
		asked := s.other[i]
		if delta, _ := raw.Integer(s.Ops[asked].Value); delta != 0 {
			all = append(all, added{s.journal.node(i), delta, asked})
		}
	}
	return all
}

// forgot is the cause if what one node had acknowledged before it was killed is exactly what is missing.
func (s *shortage) forgot() (finding, bool) {
	adds := s.adds()
	for _, f := range s.faults {
		if f.Name != "kill" || f.From > s.asked {
			continue
		}
		for _, node := range f.Nodes {
			sum := int64(0)
			for _, a := range adds {
				if a.node == node && s.Ops[a.op].Time < f.From {
					sum += a.delta
				}
			}
			if sum == s.by {
				return s.finding("forgot", fmt.Sprintf("%s: that is what %s had acknowledged before it was killed at %s", s.lacks(), node, seconds(f.From)), keep), true
			}
		}
	}
	return finding{}, false
}

// lost is the cause if the node was told of adds in vain, which make what is missing.
func (s *shortage) lost() (finding, bool) {
	sum, count := int64(0), 0
	var first added
	var events []int
	for _, a := range s.adds() {
		if event := s.vain(a); event >= 0 {
			if sum, count = sum+a.delta, count+1; count == 1 {
				first = a
			}
			events = append(events, event)
		}
	}
	if count == 0 || sum != s.by || s.alike { // whoever was asked to add it does not lack it
		return finding{}, false
	}
	e := &s.events[events[0]]
	why, words := s.whyLost(e)
	text := fmt.Sprintf("%s: it was told of an add of %d once, at %s by %s%s", s.lacks(), first.delta, seconds(e.Time), e.Src, words)
	if why == "" {
		text += ", but the message never arrived"
	} else {
		text += ", and never again"
	}
	if count > 1 {
		text += fmt.Sprintf(". So it was with %d adds, which make %d", count, sum)
	}
	return s.finding("lost "+why, text, addOnce, events...), true
}

// vain returns the event in which the node that was asked to add told this one of that, if that was lost: the first message to it that
// followed the request, and has the number. Otherwise -1.
func (s *shortage) vain(a added) int {
	if a.node == s.node {
		return -1
	}
	asked := s.asks(a.node, "add", s.Ops[a.op].Time, a.delta)
	if asked < 0 {
		return -1
	}
	from, came := s.arrival(&s.events[asked])
	if !came {
		return -1
	}
	for i := from + 1; i < len(s.events); i++ {
		e := &s.events[i]
		switch {
		case e.Received && e.Dest == a.node && typeOf(e) == `"add"`:
			return -1 // what follows may be about that one
		case !e.Received && e.Src == a.node && e.Dest == s.node && has(e.Body, a.delta):
			if _, came := s.arrival(e); came {
				return -1
			}
			return i
		}
	}
	return -1
}

// has says whether a number stands in a body, but for what the protocol has there.
func has(body []byte, n int64) bool {
	for m := range raw.Members(body) {
		if value, is := raw.Integer(m.Value); is && value == n && string(m.Name) != "msg_id" && string(m.Name) != "in_reply_to" || has(m.Value, n) {
			return true
		}
	}
	for one := range raw.Elements(body) {
		if value, is := raw.Integer(one); is && value == n || has(one, n) {
			return true
		}
	}
	return false
}
