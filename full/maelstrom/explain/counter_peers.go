package explain

import (
	"fmt"
	"slices"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
)

const adviceSendTotals = "Have each node periodically send the total of its own adds instead of " +
	"single deltas, and keep the latest total of every node. A total is safe to lose or to " +
	"receive twice."

// A stream is the sequence of numbers that other nodes sent to a node in one field of one type of
// message, such as the "delta" of "gossip" messages.
type stream struct {
	messageType, field string // messageType is JSON, with its quotes
	received, dropped  []streamValue
}

// A streamValue is the value of a stream's field in one message.
type streamValue struct {
	value int64
	from  string
	at    time.Duration // when the message was received; if it was dropped, when it was sent
	event int           // the event in which it was sent
}

// streamsTo returns the streams that were sent to a node between the given times, in the order of
// their first messages.
func (j *journal) streamsTo(node string, from, to time.Duration) []*stream {
	var streams []*stream
	byName := map[[2]string]*stream{}
	for i := j.firstEventAt(from); i < len(j.events) && j.events[i].Time <= to; i++ {
		e := &j.events[i]
		if e.Dest != node || !slices.Contains(j.Nodes, e.Src) {
			continue
		}
		if _, dropped := j.dropReason(e); !e.Received && !dropped {
			continue
		}
		for m := range rawjson.Members(e.Body) {
			value, isInteger := rawjson.Integer(m.Value)
			if !isInteger || isProtocolField(m.Name) {
				continue
			}
			name := [2]string{typeOf(e), string(m.Name)}
			if byName[name] == nil {
				byName[name] = &stream{messageType: name[0], field: name[1]}
				streams = append(streams, byName[name])
			}
			byName[name].add(e, streamValue{value: value, from: e.Src, at: e.Time, event: j.sendEvent(e)})
		}
	}
	return streams
}

func (s *stream) add(e *history.Event, n streamValue) {
	if e.Received {
		s.received = append(s.received, n)
	} else {
		s.dropped = append(s.dropped, n)
	}
}

// sumSince returns the sum of the numbers whose time is from or later.
func sumSince(numbers []streamValue, from time.Duration) (sum int64) {
	for _, n := range numbers {
		if n.at >= from {
			sum += n.value
		}
	}
	return sum
}

// explainPeers explains a wrong sum in a run whose nodes use no store. It first needs the stream
// that carries the other nodes' deltas. It recognizes that stream because its numbers and the
// node's own adds add up to the result of the read.
func (s wrongSum) explainPeers() []finding {
	killedAt, _ := s.lastKill(s.node, 0, s.start) // 0 if it was never killed
	own := s.sumAdds(func(a add) bool { return a.node == s.node && a.acked && a.end >= killedAt })
	if s.Journal.Servers.Sent == 0 && len(s.Nodes) > 1 && s.value == own {
		text := fmt.Sprintf("%s counted only its own adds, because the nodes never sent a "+
			"message to each other or to a store.", s.node)
		advice := "Share the adds, because a client can read from any node. Keep the sum in " +
			"seq-kv, or have each node send its total to the other nodes."
		return []finding{s.newFinding(CounterNotShared, text, advice)}
	}
	for _, deltas := range s.streamsTo(s.node, 0, s.end) {
		if s.value != own+sumSince(deltas.received, killedAt) {
			continue
		}
		if findings := s.explainDeltas(deltas, killedAt); len(findings) > 0 {
			return findings
		}
	}
	return nil
}

// explainDeltas explains the wrong sum of a node that adds up the numbers of the given stream.
// killedAt is when the node was last killed and lost its sum, or 0 if it was never killed.
func (s wrongSum) explainDeltas(deltas *stream, killedAt time.Duration) []finding {
	var findings []finding
	forgotten := s.ackedBefore(s.node, killedAt) +
		sumSince(deltas.received, 0) - sumSince(deltas.received, killedAt)
	if sameSign(forgotten, s.deficit) {
		text := fmt.Sprintf("%s was killed at %s, and counted only the adds that it received "+
			"after the restart.", s.node, seconds(killedAt))
		findings = append(findings, s.newFinding(CounterForgotten, text, advicePersist))
	}
	dropped := sumSince(deltas.dropped, 0)
	if sameSign(dropped, s.deficit) && dropped+forgotten == s.deficit {
		findings = append(findings, s.explainDroppedDeltas(deltas.dropped))
	}
	if len(findings) > 0 {
		return findings
	}
	received := map[int64]int{}
	for _, n := range deltas.received {
		received[n.value]++
	}
	sent := s.countAdds(func(a add) bool { return a.node != s.node })
	delta, ok := s.findSurplus(received, sent)
	if !ok {
		return nil
	}
	text := fmt.Sprintf("Clients sent the other nodes %s "+
		"of %d, but %s received %[2]d in %[4]d %[5]s messages and added it every time.",
		units.Count(sent[delta], "add"), delta, s.node, received[delta], deltas.messageType)
	advice := "Give each add a unique ID, and ignore an ID that the node has already applied. " +
		"A message can arrive twice when its sender retries."
	return []finding{s.newFinding(CounterAppliedTwice, text, advice)}
}

func (s wrongSum) explainDroppedDeltas(dropped []streamValue) finding {
	dropped = slices.DeleteFunc(slices.Clone(dropped), func(n streamValue) bool { return n.value == 0 })
	first := dropped[0]
	reason, _ := s.dropReason(&s.events[first.event])
	text := fmt.Sprintf("%s sent an add of %d to %s at %s, but %s.",
		first.from, first.value, s.node, seconds(first.at), reason)
	if len(dropped) > 1 {
		text += fmt.Sprintf(" In total, faults dropped %d such messages to %s, with a sum of %d.",
			len(dropped), s.node, sumSince(dropped, 0))
	}
	return s.newFinding(CounterDropped, text, adviceSendTotals, first.event)
}

// ackedBefore returns the sum of the adds that a node acknowledged before the given time.
func (c *counter) ackedBefore(node string, at time.Duration) int64 {
	return c.sumAdds(func(a add) bool { return a.node == node && a.acked && a.end < at })
}
