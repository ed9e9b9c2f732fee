package stream

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"
)

// An op is one step of a random script for a few streams and topics.
type op struct {
	kind  string
	conn  int
	topic int
}

const (
	scriptConns  = 4
	scriptTopics = 3
)

var scripts = rapid.SliceOfN(rapid.Custom(func(t *rapid.T) op {
	// A kind that is repeated is drawn more often.
	kinds := []string{
		"publish", "publish", "publish", "publish", "subscribe", "subscribe", "unsubscribe", "send", "end", "flush",
	}
	return op{
		kind:  rapid.SampledFrom(kinds).Draw(t, "kind"),
		conn:  rapid.IntRange(0, scriptConns-1).Draw(t, "conn"),
		topic: rapid.IntRange(0, scriptTopics-1).Draw(t, "topic"),
	}
}), 1, 80)

// checkScript runs a script against subscriptions and against a simple model, in which an event
// immediately reaches every current subscriber. It returns an error if the results differ. If
// mutate is not nil, it is called to corrupt each window before delivery.
func checkScript(script []op, mutate func(*window)) error {
	subs := newSubscriptions()
	var w window
	var conns [scriptConns]*Conn
	var want, got [scriptConns]string
	var subscribed [scriptConns][scriptTopics]bool
	var ended, gotEnd [scriptConns]bool
	for i := range conns {
		conns[i] = &Conn{}
	}
	flush := func() {
		subs.takeWindow(&w)
		if mutate != nil {
			mutate(&w)
		}
		w.planDeliveries()
		var m merger
		for i := range w.deliveries {
			d := &w.deliveries[i]
			c := slices.Index(conns[:], d.conn)
			frames, _ := m.render(d)
			got[c] += string(frames)
			gotEnd[c] = gotEnd[c] || d.end
		}
		w.reset()
	}
	for i, o := range append(script, op{kind: "flush"}) {
		frame := strconv.Itoa(i) + ","
		topic := Topic(strconv.Itoa(o.topic))
		switch o.kind {
		case "publish":
			subs.publish(topic, []byte(frame))
			for c := range conns {
				if subscribed[c][o.topic] {
					want[c] += frame
				}
			}
		case "subscribe":
			if !ended[o.conn] {
				subs.subscribe(conns[o.conn], topic)
				subscribed[o.conn][o.topic] = true
			}
		case "unsubscribe":
			subs.unsubscribe(conns[o.conn], topic)
			subscribed[o.conn][o.topic] = false
		case "send", "end":
			if ended[o.conn] {
				continue
			}
			ended[o.conn] = o.kind == "end"
			subs.send(conns[o.conn], []byte(frame), ended[o.conn])
			want[o.conn] += frame
			if ended[o.conn] {
				subs.unsubscribeAll(conns[o.conn])
				subscribed[o.conn] = [scriptTopics]bool{}
			}
		case "flush":
			flush()
		}
	}
	if want != got || ended != gotEnd {
		return fmt.Errorf("streams got %q, ended %v; want %q, ended %v", got, gotEnd, want, ended)
	}
	for _, c := range conns {
		subs.unsubscribeAll(c)
	}
	if len(subs.topics) > 0 || !subs.empty() || subs.bytes != 0 {
		return fmt.Errorf("after all streams unsubscribed: %d topics, %d dirty, %d bytes; want none",
			len(subs.topics), len(subs.dirty), subs.bytes)
	}
	return nil
}

func TestSubscriptionsMatchModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		if err := checkScript(scripts.Draw(t, "script"), nil); err != nil {
			t.Fatal(err)
		}
	})
}

func TestSubscriptionMutantsAreCaught(t *testing.T) {
	for name, mutate := range map[string]func(*window){
		"delivers events from before Subscribe": func(w *window) {
			for i := range w.members {
				w.members[i].since = 0
			}
		},
		"delivers events from after Unsubscribe": func(w *window) {
			for i := range w.members {
				w.members[i].until = 0
			}
		},
		"loses pending events at Unsubscribe": func(w *window) {
			for i, m := range w.members {
				if m.until > 0 {
					w.members[i].since = m.until
				}
			}
		},
		"orders events by topic": func(w *window) {
			for i, b := range w.batches {
				for j := range b.entries {
					b.entries[j].seq = uint64(i)
				}
			}
		},
		"delivers direct frames last": func(w *window) {
			for _, d := range w.directs {
				for j := range d.batch.entries {
					d.batch.entries[j].seq += 1 << 32
				}
			}
		},
		"ignores the end of a stream": func(w *window) {
			for i := range w.directs {
				w.directs[i].end = false
			}
		},
	} {
		caught := false
		for seed := 0; seed < 500 && !caught; seed++ {
			caught = checkScript(scripts.Example(seed), mutate) != nil
		}
		if !caught {
			t.Errorf("checkScript did not catch the mutant that %s", name)
		}
	}
}

// Streams with the same events share one buffer, and a single frame is not copied at all. The
// merger clears its cache when a new entry would make the cache larger than maxMergedBytes.
func TestSubscribersShareBuffers(t *testing.T) {
	subs := newSubscriptions()
	one, two := &Conn{}, &Conn{}
	render := func(m *merger) [2][]byte {
		var w window
		subs.takeWindow(&w)
		w.planDeliveries()
		if len(w.deliveries) != 2 {
			t.Fatalf("%d deliveries, want 2", len(w.deliveries))
		}
		first, firstEvents := m.render(&w.deliveries[0])
		second, secondEvents := m.render(&w.deliveries[1])
		if firstEvents != secondEvents || string(first) != string(second) {
			t.Errorf("two streams with the same topics got %q (%d events) and %q (%d events), want the same",
				first, firstEvents, second, secondEvents)
		}
		return [2][]byte{first, second}
	}
	for _, c := range []*Conn{one, two} {
		subs.subscribe(c, "a")
		subs.subscribe(c, "b")
	}
	frame := []byte("frame")
	subs.publish("a", frame)
	if got := render(&merger{}); &got[0][0] != &frame[0] || &got[1][0] != &frame[0] {
		t.Error("render copied a single frame, want the published slice")
	}
	subs.publish("a", frame)
	subs.publish("b", frame)
	subs.publish("a", frame)
	if got := render(&merger{}); &got[0][0] != &got[1][0] {
		t.Error("render returned separate buffers for the same topics, want one shared buffer")
	}
	subs.publish("a", frame)
	subs.publish("b", frame)
	m := &merger{bytes: maxMergedBytes}
	render(m)
	if m.bytes != 2*len(frame) {
		t.Errorf("merger holds %d bytes, want %d after it went over its limit", m.bytes, 2*len(frame))
	}
}

func TestAllocationsDoNotGrowWithSubscribers(t *testing.T) {
	allocs := func(conns int) float64 {
		subs := newSubscriptions()
		var w window
		for range conns {
			subs.subscribe(&Conn{}, "a")
		}
		frame := []byte("frame")
		return testing.AllocsPerRun(100, func() {
			for range 10 {
				subs.publish("a", frame)
			}
			subs.takeWindow(&w)
			w.planDeliveries()
			w.reset()
		})
	}
	if one, many := allocs(1), allocs(1000); many > one {
		t.Errorf("%v allocations per window with 1,000 subscribers, want at most the %v with one", many, one)
	}
}

func TestSubscriberListShrinks(t *testing.T) {
	subs := newSubscriptions()
	var conns []*Conn
	for range 4096 {
		c := &Conn{}
		subs.subscribe(c, "a")
		conns = append(conns, c)
	}
	for _, c := range conns[10:] {
		subs.unsubscribe(c, "a")
	}
	if got := cap(subs.topics["a"].subs); got > 64 {
		t.Errorf("cap(subs) = %d with 10 subscribers left, want at most 64", got)
	}
	subs.publish("a", []byte("x"))
	var w window
	subs.takeWindow(&w)
	w.planDeliveries()
	if len(w.deliveries) != 10 {
		t.Errorf("%d deliveries, want 10", len(w.deliveries))
	}
}
