package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"dongne/maelstrom/check"
	"dongne/maelstrom/raw"
)

// What to change in a counter.
const (
	writeFirst = "Write something new to seq-kv before a read that must be fresh: what it shows a node is never older than that node's last write. " +
		"(A cas from a value to the same is no write.)"
	converge = "Do not keep a sum in lww-kv: of two writes it may drop the newer. seq-kv and lin-kv have a cas that tells who was second."
	readLast = "Read the store when a client asks, not before."
	useCAS   = "Write with cas, from the value that was read to the new one, and begin again when it fails."
	addOnce  = "Send an add again until its receiver has answered, with a number by which that knows it again. Or let each node send its own sum: " +
		"that can be sent at any time, and twice."
)

// A shortage is a sum that differs from what is right.
type shortage struct {
	*journal
	node  string
	by    int64 // what is missing; negative: the sum is too great
	asked time.Duration
	shown time.Duration
	alike bool // all nodes lack the same
}

// sums explains wrong sums of counters, as far as something explains them to the last add.
func (j *journal) sums(missing []check.Missing) (all []finding) {
	registers := j.allRegisters()
	alike := len(missing) >= len(j.Nodes) && !slices.ContainsFunc(missing, func(m check.Missing) bool { return string(m.Value) != string(missing[0].Value) })
	for _, m := range missing {
		by, is := raw.Integer(m.Value)
		if !is || m.Read < 0 || by == 0 {
			continue
		}
		s := &shortage{j, m.Node, by, j.began(m.Read), j.Ops[m.Read].Time, alike}
		if f, known := s.tell(registers); known {
			all = append(all, f)
		}
	}
	return all
}

func (s *shortage) tell(registers []*register) (f finding, known bool) {
	for _, why := range []func() (finding, bool){
		func() (finding, bool) { return s.stale(registers) },
		func() (finding, bool) { return s.overwritten(registers) },
		s.silent, s.forgot, s.lost,
	} {
		if f, known = why(); known {
			return f, true
		}
	}
	return f, false
}

// finding tells a cause. events are those of messages that were sent.
func (s *shortage) finding(kind, text, advice string, events ...int) finding {
	return finding{kind, 0, s.node, text + ".", advice, s.firstID(events), func() []int {
		asked := s.asks(s.node, "read", s.asked, -1)
		return s.way(append(events[:min(len(events), shownMax):min(len(events), shownMax)], asked, s.answers(asked))...)
	}}
}

// lacks begins a sentence.
func (s *shortage) lacks() string {
	if s.by < 0 {
		return fmt.Sprintf("%s shows %d too much", s.node, -s.by)
	}
	return fmt.Sprintf("%s shows %d too little", s.node, s.by)
}

// stale finds what the node was shown of a store last, if that is all that is missing.
func (s *shortage) stale(registers []*register) (finding, bool) {
	var sum, most int64
	var which *register
	var last glance
	for _, r := range registers {
		g, some := r.lastKnown(s.node, s.shown)
		newest := r.newest(s.asked)
		if !some || newest < 0 {
			continue
		}
		knew, _ := raw.Integer([]byte(g.value))
		stored, number := raw.Integer([]byte(r.writes[newest].value))
		if difference := stored - knew; number && difference != 0 {
			sum += difference
			if which == nil || max(difference, -difference) > most {
				which, last, most = r, g, max(difference, -difference)
			}
		}
	}
	if which == nil || sum != s.by {
		return finding{}, false
	}
	newest := which.newest(s.asked)
	if last.newest < 0 || last.newest < newest && same(which.writes[last.newest].value, last.value) { // it was the newest then
		w := which.writes[newest]
		return s.finding("unread", fmt.Sprintf("%s: it read %s of %s last at %s, and %s wrote %s there at %s", s.lacks(), which.key, which.store, seconds(last.at),
			w.by, w.value, seconds(w.at)), readLast, last.asked, last.event, w.asked, w.event), true
	}
	return s.old(which, last), true
}

// old tells of an answer that was older than the last write.
func (s *shortage) old(r *register, last glance) finding {
	w, answer := r.writes[last.newest], "with "+last.value
	switch {
	case last.value == "":
		answer = "with an error, as if nothing were there"
	case last.kind == "cas":
		answer = fmt.Sprintf("(from %s to %[1]s) with cas_ok", last.value)
	}
	text := fmt.Sprintf("%s: %s answered its last %s of %s at %s %s, when %s had been written %s before. That is legal, and %s took it for the newest",
		s.lacks(), r.store, last.kind, r.key, seconds(last.at), answer, w.value, seconds(last.at-w.at), s.node)
	return s.finding("stale "+r.store, text, advice(r.store), last.asked, last.event, w.asked, w.event)
}

// overwritten finds a write over one of another node, which the writer had not seen.
func (s *shortage) overwritten(registers []*register) (finding, bool) {
	count := 0
	var first finding
	for _, r := range registers {
		for i := 1; i < len(r.writes); i++ {
			w, over := r.writes[i], r.writes[i-1]
			if w.cas || over.by == w.by || w.knew < 0 || w.at > s.asked {
				continue
			}
			knew := r.known[w.by][w.knew]
			if _, number := raw.Integer([]byte(over.value)); !number || same(knew.value, over.value) {
				continue
			}
			if count++; count == 1 {
				text := fmt.Sprintf("%s: %s of %s was %s, which %s had written; at %s %s wrote %s over it, and had last seen there %s",
					s.lacks(), r.key, r.store, over.value, over.by, seconds(w.at), w.by, w.value, cmp.Or(knew.value, "nothing"))
				first = s.finding("overwritten", text, useCAS, knew.asked, knew.event, over.asked, w.asked)
			}
		}
	}
	if count > 1 {
		first.text += fmt.Sprintf(" That happened %s in this run.", times(count))
	}
	return first, count > 0
}
