package mutant

import (
	"encoding/json"
	"slices"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/rawjson"
)

func counterMutants() []Mutant {
	builtIn := correct("g-counter")
	correctCAS := casCounterSpec(casMistakes{})
	correctDeltas := deltaCounterSpec(deltaMistakes{})
	everySeventhRead := func(change func(sum int64) int64) node.Spec {
		return onReply(builtIn, "read_ok", func(count int, reply node.Body) bool {
			if count%7 == 0 {
				reply["value"] = change(reply["value"].(int64))
			}
			return true
		})
	}
	return []Mutant{{
		Name: "counter-naive", Workload: "g-counter", Rule: "wrong-sum",
		Description: "uses seq-kv like a variable: reads, adds and writes",
		Spec:        casCounterSpec(casMistakes{noCompare: true, skipsBarrier: true}),
		Twin:        correctCAS,
	}, {
		Name: "counter-cached", Workload: "g-counter", Rule: "wrong-sum",
		Description: "replies to reads with the last sum that it saw",
		Spec:        casCounterSpec(casMistakes{cached: true}),
		Twin:        correctCAS,
	}, {
		Name: "counter-island", Workload: "g-counter", Rule: "wrong-sum",
		Description: "never sends adds to other nodes",
		Spec:        deltaCounterSpec(deltaMistakes{silent: true}),
		Twin:        correctDeltas,
	}, {
		Name: "counter-once", Workload: "g-counter", Nemesis: "partition", Rule: "wrong-sum",
		Description: "sends each add to the other nodes once and never retries",
		Spec:        deltaCounterSpec(deltaMistakes{once: true}),
		Twin:        correctDeltas,
	}, {
		Name: "counter-resends", Workload: "g-counter", Nemesis: "loss", Rule: "wrong-sum",
		Description: "applies an add again when another node resends it",
		Spec:        deltaCounterSpec(deltaMistakes{appliesDuplicates: true}),
		Twin:        correctDeltas,
	}, {
		Name: "counter-in-memory", Workload: "g-counter", Nemesis: "kill", Rule: "wrong-sum",
		Description: "keeps its sum only in memory",
		Spec:        deltaCounterSpec(deltaMistakes{}),
		Twin:        builtIn,
	}, {
		Name: "counter-partial", Workload: "g-counter", Nemesis: "partition", Rule: "backwards",
		Description: "leaves the nodes that do not reply out of the sum",
		Spec:        pollingCounterSpec(true),
		Twin:        pollingCounterSpec(false),
	}, {
		Name: "counter-rejects-late", Workload: "g-counter", Rule: "wrong-sum",
		Description: "applies every seventh add but replies with an error",
		Spec:        withFalseErrors(builtIn, "add_ok", node.CodeAbort),
		Twin:        builtIn,
	}, {
		Name: "counter-read-then-write", Workload: "g-counter", Rule: "wrong-sum",
		Description: "updates the sum with a read and a write instead of cas",
		Spec:        casCounterSpec(casMistakes{noCompare: true}),
		Twin:        correctCAS,
	}, {
		Name: "counter-retries", Workload: "g-counter", Nemesis: "lost-reply", Rule: "wrong-sum",
		Description: "repeats an add when its cas times out",
		Spec:        casCounterSpec(casMistakes{retriesAfterTimeout: true}),
		Twin:        correctCAS,
	}, {
		Name: "counter-stale", Workload: "g-counter", Rule: "wrong-sum",
		Description: "reads from seq-kv without writing first, so its reads can be stale",
		Spec:        casCounterSpec(casMistakes{skipsBarrier: true}),
		Twin:        correctCAS,
	}, {
		Name: "counter-narrow", Workload: "g-counter", Rule: "wrong-sum",
		Description: "stores the sum in 6 bits, so it overflows",
		Spec:        casCounterSpec(casMistakes{overflows: true}),
		Twin:        correctCAS,
	}, {
		Name: "counter-only-up", Workload: "pn-counter", Rule: "wrong-sum",
		Description: "acknowledges negative deltas but does not apply them",
		Spec:        casCounterSpec(casMistakes{ignoresNegative: true}),
		Twin:        correctCAS,
	}, {
		Name: "counter-hasty", Workload: "g-counter", Nemesis: "kill", Rule: "wrong-sum",
		Description: "acknowledges an add one second before it applies it",
		Spec:        wrap(builtIn, acknowledgeEarly),
		Twin:        builtIn,
	}, {
		Name: "counter-no-ids", Workload: "g-counter", Nemesis: "loss", Rule: "wrong-sum",
		Description: "applies an add twice if two nodes propose it",
		Spec: withMachine("g-counter", node.StartCounter, func(node.Start) node.CounterMachine {
			return &nonDeduplicatingCounter{Counter: node.Counter{GrowsOnly: true}}
		}),
		Twin: builtIn,
	}, {
		Name: "counter-back", Workload: "g-counter", Rule: "backwards",
		Description: "returns half the sum in every seventh read",
		Spec:        everySeventhRead(func(sum int64) int64 { return sum / 2 }),
		Twin:        builtIn,
	}, {
		Name: "counter-generous", Workload: "g-counter", Rule: "impossible",
		Description: "returns the sum plus 1,000 in every seventh read",
		Spec:        everySeventhRead(func(sum int64) int64 { return sum + 1000 }),
		Twin:        builtIn,
	}}
}

// casCounter is the usual first attempt at a counter on a key-value store. It keeps the sum under
// one key. An add reads the sum and sets the new sum with cas (compare-and-set). It retries if
// another node changed the sum first. If a cas gets no response, its outcome is unknown, so the
// client's add is abandoned. A read first writes to another key, because only then is seq-kv sure
// to show the other nodes' writes. This write is called the write barrier.
//
// The program is correct unless one of its casMistakes is set. If isSet is true, the key holds a
// grow-only set instead of a sum.
type casCounter struct {
	node.Outbox
	casMistakes
	id        string
	isSet     bool
	last      json.RawMessage // the value that this node last read or wrote
	ids       *node.IDs
	tasks     []*casTask // run one at a time, in order
	pendingID int64      // msg_id of the first task's current request to the store
	deadline  time.Duration
}

type casMistakes struct {
	noCompare           bool // sets the sum without comparing
	retriesAfterTimeout bool // retries an add whose cas got no response
	skipsBarrier        bool // reads without writing first
	ignoresNegative     bool // acknowledges negative adds without a change
	cached              bool // replies to reads with the last value that it saw
	overflows           bool // keeps only the low narrowBits bits of the sum
}

// narrowBits is the width of the sum in the mutant that overflows. The width is small, because the
// sum in a test run would never overflow a realistic 32 bits.
const narrowBits = 6

// casTimeout is how long a casCounter waits for the store.
const casTimeout = time.Second

// A casTask holds a client's request and the step that the request has reached.
type casTask struct {
	request node.Request
	delta   int64
	step    casStep
	value   json.RawMessage // the value that was read from the store
}

type casStep uint8

const (
	stepWriteBarrier  casStep = iota // first step of a client's read: write to another key
	stepReadForReply                 // second step of a client's read: read the sum
	stepReadForUpdate                // first step of a client's add: read the sum
	stepUpdate                       // second step of a client's add: store the new sum
)

func casCounterSpec(m casMistakes) node.Spec { return casSpec(m, false) }
func casSetSpec(m casMistakes) node.Spec     { return casSpec(m, true) }

func casSpec(m casMistakes, isSet bool) node.Spec {
	return node.Spec{Requests: []string{"add", "read"}, New: func(s node.Start) (node.Program, error) {
		p := &casCounter{casMistakes: m, isSet: isSet, id: s.ID, ids: node.NewIDs(s.Incarnation)}
		p.last = p.emptyValue()
		return p, nil
	}}
}

// emptyValue returns the value of a key that does not exist yet.
func (p *casCounter) emptyValue() json.RawMessage {
	if p.isSet {
		return json.RawMessage("[]")
	}
	return json.RawMessage("0")
}

// updatedValue returns the value that an add stores.
func (p *casCounter) updatedValue(t *casTask) json.RawMessage {
	if p.isSet {
		return rawjson.Marshal(append(rawjson.Unmarshal[[]json.RawMessage](t.value), t.request.Element))
	}
	sum := parseInt(t.value) + t.delta
	if p.overflows {
		// Keep the low narrowBits bits, and extend the sign.
		sum = sum << (64 - narrowBits) >> (64 - narrowBits)
	}
	return rawjson.Marshal(sum)
}

// Receive implements Program.
func (p *casCounter) Receive(now time.Duration, src string, data json.RawMessage) {
	p.Handle(now, src, data, p.handle)
}

func (p *casCounter) handle(now time.Duration, r node.Request) node.Body {
	t := &casTask{request: r}
	switch {
	case r.InReplyTo != nil:
		if len(p.tasks) > 0 && *r.InReplyTo == p.pendingID {
			p.handleStoreReply(now, r)
		}
		return nil
	case r.Type == "read" && p.cached:
		return node.Body{"type": "read_ok", "value": p.last}
	case r.Type == "read" && p.skipsBarrier:
		t.step = stepReadForReply
	case r.Type == "read":
		t.step = stepWriteBarrier
	case r.Type == "add" && p.isSet:
		t.step = stepReadForUpdate
	case r.Type == "add":
		delta, errBody := node.ParseDelta(r)
		if errBody != nil {
			return errBody
		}
		if p.ignoresNegative && delta < 0 {
			return node.Body{"type": "add_ok"}
		}
		t.step, t.delta = stepReadForUpdate, delta
	default:
		return r.Unsupported()
	}
	p.tasks = append(p.tasks, t)
	if len(p.tasks) == 1 {
		p.sendToStore(now)
	}
	return nil
}

// sendToStore sends the request for the first task's current step, if there is a task.
func (p *casCounter) sendToStore(now time.Duration) {
	if len(p.tasks) == 0 {
		return
	}
	t := p.tasks[0]
	p.pendingID, p.deadline = p.ids.Next(), now+casTimeout
	b := node.Body{"type": "read", "key": "sum", "msg_id": p.pendingID}
	if p.isSet {
		b["key"] = "set"
	}
	switch {
	case t.step == stepWriteBarrier:
		b["type"] = "write"
		b["key"], b["value"] = "mark/"+p.id, p.pendingID
	case t.step == stepUpdate && p.noCompare:
		b["type"], b["value"] = "write", p.updatedValue(t)
	case t.step == stepUpdate:
		b["type"], b["create_if_not_exists"] = "cas", true
		b["from"], b["to"] = t.value, p.updatedValue(t)
	}
	p.Send("seq-kv", b)
}

// handleStoreReply continues the current task with the store's response.
func (p *casCounter) handleStoreReply(now time.Duration, reply node.Request) {
	t := p.tasks[0]
	if t.step == stepReadForReply || t.step == stepReadForUpdate {
		t.value = p.emptyValue()
		if reply.Value != nil {
			t.value = slices.Clone(reply.Value)
		}
		p.last = t.value
	}
	switch {
	case t.step == stepReadForReply:
		p.finishTask(node.Body{"type": "read_ok", "value": t.value})
	case t.step == stepUpdate && reply.Type != "error":
		p.last = p.updatedValue(t)
		p.finishTask(node.Body{"type": "add_ok"})
	case t.step == stepUpdate: // another node changed the sum first
		t.step = stepReadForUpdate
	default:
		// The write barrier and the read before an update continue with the next step.
		t.step++
	}
	p.sendToStore(now)
}

// finishTask removes the first task, and sends reply to its client unless reply is nil.
func (p *casCounter) finishTask(reply node.Body) {
	p.Reply(p.tasks[0].request, reply)
	p.tasks = p.tasks[1:]
}

// Ready implements Program.
func (p *casCounter) Ready(now time.Duration) node.Output {
	// After a timeout, a read is simply repeated. An update has an unknown outcome, so it is
	// abandoned unless retriesAfterTimeout is set.
	if len(p.tasks) > 0 && now >= p.deadline {
		switch t := p.tasks[0]; {
		case t.step != stepUpdate:
		case p.retriesAfterTimeout:
			t.step = stepReadForUpdate
		default:
			p.finishTask(nil)
		}
		p.sendToStore(now)
	}
	return p.Outbox.Ready(now)
}

// Wake implements Program.
func (p *casCounter) Wake() time.Duration {
	if len(p.tasks) == 0 {
		return -1 // no wake-up is needed
	}
	return p.deadline
}

// nonDeduplicatingCounter is a counter that gives every add a new id, so it applies a repeated add twice.
type nonDeduplicatingCounter struct {
	node.Counter
	adds int64
}

// Apply implements sharedlog.StateMachine.
func (m *nonDeduplicatingCounter) Apply(b *sharedlog.Batch) []node.CounterResult {
	renamed := &sharedlog.Batch{Slot: b.Slot}
	for _, command := range b.Commands {
		m.adds++
		add := node.CounterRequest{
			Number: m.adds,
			Delta:  rawjson.Unmarshal[node.CounterRequest](command.Data).Delta,
		}
		renamed.Commands = append(renamed.Commands, sharedlog.Command{Data: rawjson.Marshal(add)})
	}
	return m.Counter.Apply(renamed)
}
