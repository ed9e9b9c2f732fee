package node

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"dongne/full/maelstrom/rawjson"
)

// available is a Program that runs transactions on its local registers, even during a partition. It
// broadcasts all writes of a transaction as one value.
//
// It provides read committed isolation and eventual consistency. Each writing transaction gets a
// Lamport timestamp that is higher than any timestamp that the node has seen (Lamport, "Time,
// Clocks, and the Ordering of Events in a Distributed System", 1978). The write with the highest
// timestamp wins. A transaction that reads or overwrites a value is therefore ordered after the
// transaction that wrote the value. As a result, there are no dependency cycles. Two nodes can
// still update the same value concurrently, and then one update is lost.
type available struct {
	*broadcast
	writer  string // the node's name and incarnation
	clock   int64
	applied int // how many of the broadcast values have been applied
	values  map[string]stamped
}

// A stamp is a Lamport timestamp. The writer's name breaks ties between equal clocks.
type stamp struct {
	Clock  int64  `json:"t"`
	Writer string `json:"n"`
}

func (s stamp) after(other stamp) bool {
	return cmp.Or(cmp.Compare(s.Clock, other.Clock), cmp.Compare(s.Writer, other.Writer)) > 0
}

type stamped struct {
	stamp
	value json.RawMessage
}

// commit is a transaction's final writes, as pairs of key and value.
type commit struct {
	stamp
	Writes [][2]json.RawMessage `json:"w"`
}

func newAvailable(s Start) (Program, error) {
	b, err := newBroadcastFromArgs(s)
	if err != nil {
		return nil, err
	}
	writer := s.ID + "." + formatNumber(s.Incarnation)
	return &available{broadcast: b, writer: writer, values: map[string]stamped{}}, nil
}

// Receive implements Program.
func (p *available) Receive(now time.Duration, src string, data json.RawMessage) {
	p.startup.end()
	p.Handle(now, src, data, p.handle)
}

// handle runs a transaction and returns its reply. If the transaction writes, handle returns nil,
// and the reply is sent once the writes are on disk.
func (p *available) handle(now time.Duration, r Request) Body {
	if r.Type == "gossip" {
		return p.broadcast.handle(now, r)
	}
	steps, errBody := readTxn(r, DoWrite)
	if errBody != nil {
		return errBody
	}
	p.applyCommits()
	o, written := Execute(steps, func(key string) json.RawMessage { return p.values[key].value })
	if len(written) == 0 {
		return txnReply(steps, o)
	}
	c := commit{stamp: stamp{p.clock + 1, p.writer}}
	for _, key := range slices.Sorted(maps.Keys(written)) {
		c.Writes = append(c.Writes, [2]json.RawMessage{json.RawMessage(key), written[key]})
	}
	value := rawjson.Marshal(c)
	if len(value) > maxValueBytes {
		return ErrorBody(CodeMalformedRequest, "the transaction writes %d bytes, but the limit is %d",
			len(value), maxValueBytes)
	}
	p.clock++
	entry := p.gossip.Append(now, value)
	p.persist(now, r, txnReply(steps, o), entry)
	return nil
}

// applyCommits applies the broadcast values that have been persisted since its last call.
func (p *available) applyCommits() {
	for _, value := range p.messages[p.applied:] {
		var c commit
		if json.Unmarshal(value, &c) != nil {
			continue // not a commit
		}
		p.clock = max(p.clock, c.Clock)
		for _, w := range c.Writes {
			if key := string(w[0]); c.after(p.values[key].stamp) {
				p.values[key] = stamped{c.stamp, w[1]}
			}
		}
	}
	p.applied = len(p.messages)
}
