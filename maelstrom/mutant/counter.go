package mutant

import (
	"encoding/json"
	"slices"
	"time"

	"dongne/internal/sharedlog"
	"dongne/maelstrom/node"
	"dongne/maelstrom/rawjson"
)

func counterMutants() []Mutant {
	// In these helpers, an empty nemesis means that the bug shows without faults.
	cas := func(name, workload, description, nemesis string, m casMistakes) Mutant {
		return Mutant{
			name, workload, description, nemesis, "wrong-sum", casCounterSpec(m),
			casCounterSpec(casMistakes{}),
		}
	}
	gCounter := func(name, description, nemesis, rule string, spec node.Spec) Mutant {
		return Mutant{name, "g-counter", description, nemesis, rule, spec, correct("g-counter")}
	}
	everySeventhRead := func(change func(sum int64) int64) node.Spec {
		return onReply(correct("g-counter"), "read_ok", func(count int, reply node.Body) bool {
			if count%7 == 0 {
				reply["value"] = change(reply["value"].(int64))
			}
			return true
		})
	}
	deltas := func(name, description, nemesis string, m deltaMistakes) Mutant {
		return Mutant{name, "g-counter", description, nemesis, "wrong-sum",
			deltaCounterSpec(m), deltaCounterSpec(deltaMistakes{})}
	}
	return []Mutant{
		cas("counter-naive", "g-counter", "uses seq-kv like a variable: reads, adds and writes", "",
			casMistakes{noCompare: true, skipsBarrier: true}),
		cas("counter-cached", "g-counter", "replies to reads with the last sum that it saw", "",
			casMistakes{cached: true}),
		deltas("counter-island", "never sends adds to other nodes", "", deltaMistakes{silent: true}),
		deltas("counter-once", "sends each add to the other nodes once and never retries",
			"partition", deltaMistakes{once: true}),
		deltas("counter-resends", "applies an add again when another node resends it",
			"loss", deltaMistakes{appliesDuplicates: true}),
		gCounter("counter-in-memory", "keeps its sum only in memory", "kill", "wrong-sum",
			deltaCounterSpec(deltaMistakes{})),
		{
			Name:        "counter-partial",
			Workload:    "g-counter",
			Description: "leaves the nodes that do not reply out of the sum",
			Nemesis:     "partition",
			Rule:        "backwards",
			Spec:        pollingCounterSpec(true),
			Twin:        pollingCounterSpec(false),
		},
		gCounter("counter-rejects-late", "applies every seventh add but replies with an error", "",
			"wrong-sum", withFalseErrors(correct("g-counter"), "add_ok", node.CodeAbort)),
		cas("counter-read-then-write", "g-counter", "updates the sum with a read and a write instead of cas",
			"", casMistakes{noCompare: true}),
		cas("counter-retries", "g-counter", "repeats an add when its cas times out",
			"lost-reply", casMistakes{retriesAfterTimeout: true}),
		cas("counter-stale", "g-counter",
			"reads from seq-kv without writing first, so its reads can be stale",
			"", casMistakes{skipsBarrier: true}),
		cas("counter-narrow", "g-counter", "stores the sum in 6 bits, so it overflows",
			"", casMistakes{overflows: true}),
		cas("counter-only-up", "pn-counter", "acknowledges negative deltas but does not apply them",
			"", casMistakes{ignoresNegative: true}),
		gCounter("counter-hasty", "acknowledges an add one second before it applies it", "kill", "wrong-sum",
			wrap(correct("g-counter"), acknowledgeEarly)),
		gCounter("counter-no-ids", "applies an add twice if two nodes propose it", "loss", "wrong-sum",
			withMachine("g-counter", node.StartCounter, func(node.Start) node.CounterMachine {
				return &nonDeduplicatingCounter{Counter: node.Counter{GrowsOnly: true}}
			})),
		gCounter("counter-back", "returns half the sum in every seventh read", "", "backwards",
			everySeventhRead(func(sum int64) int64 { return sum / 2 })),
		gCounter("counter-generous", "returns the sum plus 1,000 in every seventh read", "", "impossible",
			everySeventhRead(func(sum int64) int64 { return sum + 1000 })),
	}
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
