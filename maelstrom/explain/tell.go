package explain

import (
	"fmt"
	"time"
)

// What to change, by what went wrong.
const (
	sendAgain = "Send a value again until its receiver has answered, or let neighbours compare from time to time what they have."
	passOn    = "Whoever learns a value has to pass it on: clients may ask any node for it."
	keep      = "What a node has acknowledged must outlive it. Write it to a file in MAELSTROM_NODE_DIR before you answer, or let a node that " +
		"starts ask the others for what they have."
	faster = "Pass new values on at once, or compare more often."
)

// tell says why the node lacks the value; false if the journal does not tell.
func (s *story) tell() (finding, bool) {
	at, by, event := s.heard()
	died, killed := s.killed(s.node, at, s.asked)
	switch {
	case s.sent > s.end:
		return s.finding("unrecorded", 0, fmt.Sprintf("it was sent at %s, and messages were recorded to %s only", seconds(s.sent), seconds(s.end)),
			"Let the run be shorter, or its rate lower: then this says more."), true
	case s.doubtHere:
		return finding{}, false
	}
	if f, known := s.stored(); known {
		return f, true
	}
	switch {
	case by != "" && killed:
		return s.forgot(at, by, died, event), true
	case event >= 0:
		return s.finding("ignored", 0, fmt.Sprintf("%s told it at %s, the message arrived, and %s does not show it", by, seconds(s.events[event].Time), s.node),
			fmt.Sprintf("Look at what a node does with a message of type %s.", typeOf(&s.events[event])), event), true
	case by != "":
		return s.finding("kept", 0, "it "+s.accepted()+" itself, and does not show it", "Look at where a node keeps what it acknowledges, and at what it answers to a read."), true
	case len(s.lost) > 0:
		return s.wasLost(), true
	case len(s.late) > 0:
		to, _ := s.arrival(&s.events[s.late[0]])
		e := &s.events[to]
		return s.finding("late", 0, fmt.Sprintf("%s told it, but that arrived at %s, and it had been asked at %s", e.Src, seconds(e.Time), seconds(s.asked)),
			faster, s.late[0]), true
	case s.doubt:
		return finding{}, false
	}
	return s.untold(), true
}

func (s *story) finding(kind string, rank int, text, advice string, events ...int) finding {
	text = s.node + " lacks " + s.what() + ": " + text
	if s.end < s.asked && kind != "unrecorded" {
		text += fmt.Sprintf(", as far as messages were recorded, to %s", seconds(s.end))
	}
	return finding{kind, rank, s.node, text + ".", advice, s.firstID(events), func() []int {
		shown := min(len(events), shownMax)
		sent := append(events[:shown:shown], s.asks(s.origin, s.Ops[s.added].F, s.sent, s.n))
		if s.read >= 0 {
			asked := s.asks(s.node, s.Ops[s.read].F, s.asked, -1)
			sent = append(sent, asked, s.answers(asked))
		}
		return s.way(sent...)
	}}
}

const shownMax = 6 // messages of one value

// accepted says when the value came to the first node.
func (s *story) accepted() string {
	if s.acked {
		return "acknowledged it at " + seconds(s.learnt)
	}
	return "was told it by a client at " + seconds(s.sent)
}

// heard returns when the node was told of the value last before it was asked, and by whom; "" if it never was. event is -1 if that was
// a client.
func (s *story) heard() (at time.Duration, by string, event int) {
	event = -1
	if s.node == s.origin {
		at, by = s.learnt, "a client"
	}
	for _, i := range s.received {
		to, _ := s.arrival(&s.events[i])
		e := &s.events[to]
		if by == "" || e.Time > at {
			at, by, event = e.Time, e.Src, i
		}
	}
	return at, by, event
}

func (s *story) forgot(at time.Duration, by string, died time.Duration, event int) finding {
	if event < 0 {
		return s.finding("forgot", 0, fmt.Sprintf("it %s, was killed at %s, and has forgotten it", s.accepted(), seconds(died)), keep)
	}
	return s.finding("forgot", 1, fmt.Sprintf("%s told it at %s, it was killed at %s, and after that nobody told it again", by, seconds(at), seconds(died)),
		keep, event)
}

// wasLost is told of a value that was sent to the node, and never arrived.
func (s *story) wasLost() finding {
	first, n := &s.events[s.lost[0]], len(s.lost)
	why, words := s.whyLost(first)
	how, end := "at", ", and never again"
	switch {
	case n > 1:
		how, end = "first at", ", and none of these messages arrived"
	case why == "":
		end = ", but the message never arrived"
	}
	text := fmt.Sprintf("it was told of it %s, %s %s by %s%s%s", times(n), how, seconds(first.Time), first.Src, words, end)
	return s.finding("lost "+why, n, text, sendAgain, s.lost...)
}

const indirect = 1000 // rank of what happened to others

// untold is told of a value that nobody sent to the node.
func (s *story) untold() finding {
	has := map[string]bool{s.origin: true}
	elsewhere := s.elsewhere()
	for _, i := range elsewhere {
		if _, came := s.arrival(&s.events[i]); came {
			has[s.events[i].Dest] = true
		}
	}
	for _, i := range elsewhere {
		if e := &s.events[i]; !has[e.Dest] {
			why, words := s.whyLost(e)
			return s.finding("lost "+why, indirect, fmt.Sprintf("nobody told it, for %s told %s once, at %s%s, and that was lost", e.Src, e.Dest, seconds(e.Time), words),
				sendAgain, i)
		}
	}
	died, killed := s.killed(s.origin, s.learnt, s.asked)
	last, spoke := s.spoke[s.origin]
	switch {
	case len(elsewhere) > 0:
		e := &s.events[elsewhere[0]]
		return s.finding("passed", 0, fmt.Sprintf("%s told %s at %s, and nobody told %s", e.Src, e.Dest, seconds(e.Time), s.node), passOn, elsewhere...)
	case s.Journal.Servers.Sent == 0:
		return s.finding("silent", 0, fmt.Sprintf("%s %s, and the nodes never send each other anything", s.origin, s.accepted()), passOn)
	case killed:
		return s.finding("forgot", 2, fmt.Sprintf("%s %s, and was killed at %s before it had told anybody", s.origin, s.accepted(), seconds(died)), keep)
	case !s.tells && spoke && last >= s.sent:
		return s.finding("unnamed", 0, "the messages that nodes send do not name it, so that they do not tell why",
			"If you send values as numbers in JSON, this says which message was lost.")
	}
	return s.finding("untold", 0, fmt.Sprintf("%s %s, and never told anybody", s.origin, s.accepted()), passOn)
}
