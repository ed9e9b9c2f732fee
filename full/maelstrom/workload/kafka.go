package workload

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"dongne/full/maelstrom/rawjson"
)

// These constants give the clients the same mix of operations as Jepsen's (jepsen/tests/kafka.clj).
const (
	kafkaKeys                 = 10                     // the default number of active keys
	kafkaWrites               = 16                     // the default number of messages per key
	kafkaRate                 = 5                      // the default number of operations per second
	kafkaClients              = 5                      // the default number of clients
	kafkaOpsPerAssign         = 64                     // one operation in this many becomes an assign
	kafkaCrashIntervalSeconds = 30                     // the mean time between a client's crashes
	maxKafkaPause             = 400 * time.Millisecond // between two final polls
	kafkaSendFormat           = `[["send",%s,%s]]`
	kafkaSendOKFormat         = `[["send",%s,[%s,%s]]]`
)

// A kafka generates the workload of append-only logs, one for each key. Its operations are:
//   - send appends a message to a log, and returns the message's offset.
//   - assign selects the keys that a client polls. The client resumes at its own position in a key,
//     or else at the committed offset.
//   - poll fetches the new messages of the assigned keys, and commits their offsets.
//   - crash replaces the client with a new one.
//
// In the final phase, each worker reads all logs from the beginning. Unlike in Jepsen, a client
// that has no assigned keys never polls. It does an assign instead.
type kafka struct {
	crashProbability float64
	maxWrites        int
	keys             []int // the active keys
	newestKey        int
	written          map[int]int // the number of messages sent to each key
	pending          Invocation  // the next send or poll; F is "" if none has been generated
	pendingKey       string
	maxOffsets       map[string]int64 // by key, the highest offset that a reply has reported
	unpolled         map[string]int64 // the entries of maxOffsets that no client has polled yet
	consumers        map[int]*consumer
}

// A consumer is the state of one worker's client.
type consumer struct {
	process       int
	assignPending bool             // the worker's last assign has not succeeded
	nextOffsets   map[string]int64 // the next offset to poll in each assigned key
	polled        json.RawMessage  // the messages of the current poll, or nil before its reply
	polledOffsets map[string]int64 // the highest offset of each key in polled

	// remaining has, for each key, the offset that the client must still reach in the final phase.
	// It is nil until that phase starts.
	remaining map[string]int64
	paused    bool // the client has paused since its last poll in the final phase
}

func newKafka(o Options) *kafka {
	k := &kafka{
		maxWrites:  cmp.Or(o.MaxWritesPerKey, kafkaWrites),
		written:    map[int]int{},
		maxOffsets: map[string]int64{},
		unpolled:   map[string]int64{},
		consumers:  map[int]*consumer{},
	}
	clients, rate := cmp.Or(o.Concurrency, kafkaClients), cmp.Or(o.Rate, kafkaRate)
	k.crashProbability = float64(clients) / rate / kafkaCrashIntervalSeconds
	for key := range cmp.Or(o.Keys, kafkaKeys) {
		k.keys = append(k.keys, key)
		k.newestKey = key
	}
	return k
}

func (k *kafka) consumerFor(worker Worker) *consumer {
	c := k.consumers[worker.Number]
	if c == nil {
		c = &consumer{}
		k.consumers[worker.Number] = c
	}
	if c.process != worker.Process { // a new client has replaced the old one, and has no keys
		c.process, c.nextOffsets = worker.Process, nil
	}
	return c
}

func (k *kafka) workload() Workload {
	return Workload{
		Final:        pollInvocation(),
		Next:         k.Next,
		NextExchange: k.NextExchange,
		Finish:       k.Finish,
		Idempotent:   "assign",
	}
}

func pollInvocation() Invocation { return Invocation{"poll", json.RawMessage(`[["poll"]]`)} }

func (k *kafka) Next(rng *rand.Rand, worker Worker) Invocation {
	if rng.Float64() < k.crashProbability {
		return Invocation{F: "crash"}
	}
	if k.pending.F == "" {
		k.pending = k.randomSendOrPoll(rng)
	}
	c := k.consumerFor(worker)
	needsKeys := k.pending.F == "poll" && len(c.nextOffsets) == 0
	if needsKeys && c.assignPending {
		k.pending = Invocation{} // skip the poll, or failing assigns would block all sends
	}
	if needsKeys || rng.IntN(kafkaOpsPerAssign) == 0 {
		keys := map[string]int64{k.pendingKey: 0}
		if needsKeys || rng.IntN(3) == 0 {
			maps.Copy(keys, k.unpolled)
		}
		c.assignPending = true
		return assignTo(keys)
	}
	next := k.pending
	k.pending = Invocation{}
	return next
}

// randomSendOrPoll returns a send or a poll, and sets k.pendingKey. Each key in k.keys is twice as
// likely to be picked as the key before it, as in the generator wr-txns of Jepsen's checker Elle. A
// key that has received maxWrites messages is replaced by a new one.
func (k *kafka) randomSendOrPoll(rng *rand.Rand) Invocation {
	for {
		i := len(k.keys) - 1
		for rng.IntN(2) == 0 {
			i = (i + len(k.keys) - 1) % len(k.keys)
		}
		key := k.keys[i]
		k.pendingKey = strconv.Itoa(key)
		if rng.IntN(2) == 0 {
			return pollInvocation()
		}
		if k.written[key] < k.maxWrites {
			k.written[key]++
			quotedKey, message := strconv.Quote(k.pendingKey), strconv.Itoa(k.written[key])
			return Invocation{"send", fmt.Appendf(nil, kafkaSendFormat, quotedKey, message)}
		}
		k.newestKey++
		k.keys[i] = k.newestKey
	}
}

func assignTo(keys map[string]int64) Invocation {
	return Invocation{"assign", rawjson.Marshal(slices.Sorted(maps.Keys(keys)))}
}

// Finish runs the final phase. It first crashes the worker's client. The new client is assigned all
// keys, and polls them from the beginning until it has seen every message that is known to exist.
func (k *kafka) Finish(rng *rand.Rand, worker Worker) (inv Invocation, pause time.Duration, more bool) {
	switch c := k.consumerFor(worker); {
	case c.remaining == nil:
		c.remaining, c.paused = maps.Clone(k.maxOffsets), true
		return Invocation{F: "crash"}, 0, len(c.remaining) > 0
	case len(c.remaining) == 0:
		return Invocation{}, 0, false
	case !c.paused:
		c.paused = true
		return Invocation{}, time.Duration(rng.Int64N(int64(maxKafkaPause))), true
	case len(c.nextOffsets) == 0:
		return assignTo(k.maxOffsets), 0, true
	default:
		c.paused = false
		return pollInvocation(), 0, true
	}
}

// NextExchange implements [Workload.NextExchange]. It returns an error for a reply that no correct
// node could send.
func (k *kafka) NextExchange(
	worker Worker, inv Invocation, reply json.RawMessage,
) (*Exchange, json.RawMessage, error) {
	c := k.consumerFor(worker)
	switch inv.F {
	case "send":
		return k.send(inv, reply)
	case "assign":
		return k.assign(c, inv, reply)
	case "poll":
		return k.poll(c, reply)
	}
	return nil, nil, nil // a crash operation has neither an exchange nor a value
}

func (k *kafka) send(inv Invocation, reply json.RawMessage) (*Exchange, json.RawMessage, error) {
	key, message, err := ReadSend(inv.Value, false)
	if err != nil {
		panic("workload: " + err.Error()) // we generated the value ourselves
	}
	if reply == nil {
		return &Exchange{body{"type": "send", "key": key, "msg": message.Message},
			Shape{Type: "send_ok", Member: "offset", Integer: true}}, nil, nil
	}
	offset, err := strconv.ParseInt(string(reply), 10, 64)
	if err != nil || offset < 0 {
		return nil, nil, fmt.Errorf("the field \"offset\" of send_ok "+
			"must be an integer from 0 to 2^63-1, not %.40s", reply)
	}
	if newest, ok := k.maxOffsets[key]; !ok || offset > newest {
		k.maxOffsets[key], k.unpolled[key] = offset, offset
	}
	return nil, fmt.Appendf(nil, kafkaSendOKFormat, strconv.Quote(key), reply, message.Message), nil
}

func (k *kafka) assign(
	c *consumer, inv Invocation, reply json.RawMessage,
) (*Exchange, json.RawMessage, error) {
	keys := rawjson.Unmarshal[[]string](inv.Value)
	var committed map[string]int64
	if c.remaining == nil { // in the final phase, the client starts at 0 without asking the node
		if reply == nil {
			return &Exchange{body{"type": "list_committed_offsets", "keys": keys},
				Shape{Type: "list_committed_offsets_ok", Member: "offsets"}}, nil, nil
		}
		if json.Unmarshal(reply, &committed) != nil || bytes.Contains(reply, []byte("null")) {
			return nil, nil, fmt.Errorf("the field \"offsets\" of list_committed_offsets_ok "+
				"must map keys to integers, not %.80s", reply)
		}
	}
	next := make(map[string]int64, len(keys))
	for _, key := range keys {
		if offset, ok := c.nextOffsets[key]; ok {
			next[key] = offset
		} else {
			next[key] = max(0, committed[key]) // a negative offset means "no commit"
		}
	}
	c.nextOffsets = next
	c.assignPending = false
	return nil, inv.Value, nil
}

// poll is called up to three times for one operation. The first call returns the poll request. If
// the reply has messages, the second call returns a request that commits their offsets. The last
// call returns the operation's value.
func (k *kafka) poll(c *consumer, reply json.RawMessage) (*Exchange, json.RawMessage, error) {
	if reply == nil {
		c.polled = nil
		if c.nextOffsets == nil {
			c.nextOffsets = map[string]int64{}
		}
		request := body{"type": "poll", "offsets": c.nextOffsets}
		return &Exchange{request, Shape{Type: "poll_ok", Member: "msgs"}}, nil, nil
	}
	if c.polled == nil {
		var messages map[string][]Stored
		if err := json.Unmarshal(reply, &messages); err != nil || messages == nil {
			return nil, nil, fmt.Errorf("the field \"msgs\" of poll_ok "+
				"must map keys to arrays of [offset, message], not %.80s", reply)
		}
		c.polled, c.polledOffsets = reply, highestOffsets(messages)
		if len(c.polledOffsets) > 0 {
			return &Exchange{body{"type": "commit_offsets", "offsets": c.polledOffsets},
				Shape{Type: "commit_offsets_ok"}}, nil, nil
		}
	}
	k.advancePastPolled(c)
	return nil, slices.Concat(json.RawMessage(`[["poll",`), c.polled, json.RawMessage(`]]`)), nil
}

func highestOffsets(messages map[string][]Stored) map[string]int64 {
	offsets := map[string]int64{}
	for key, stored := range messages {
		for _, m := range stored {
			offsets[key] = max(offsets[key], m.Offset)
		}
	}
	return offsets
}

// advancePastPolled moves the client's positions past the messages that it has polled and
// committed.
func (k *kafka) advancePastPolled(c *consumer) {
	for key, offset := range c.polledOffsets {
		c.nextOffsets[key] = max(c.nextOffsets[key], offset+1)
		k.maxOffsets[key] = max(k.maxOffsets[key], offset)
		if newest, ok := k.unpolled[key]; ok && offset >= newest {
			delete(k.unpolled, key)
		}
		if wanted, ok := c.remaining[key]; ok && offset >= wanted {
			delete(c.remaining, key)
		}
	}
}

// Stored is an entry of a kafka log. In JSON it is [offset, message].
type Stored struct {
	Offset  int64
	Message json.RawMessage
}

var errStored = errors.New("workload: a log entry must be [offset, message]")

// UnmarshalJSON implements json.Unmarshaler.
func (s *Stored) UnmarshalJSON(text []byte) error {
	var pair []json.RawMessage
	if json.Unmarshal(text, &pair) != nil || len(pair) != 2 {
		return errStored
	}
	offset, err := strconv.ParseInt(string(pair[0]), 10, 64)
	if err != nil || offset < 0 {
		return errStored
	}
	*s = Stored{offset, pair[1]}
	return nil
}

// ReadSend parses the value of a send. Set hasOffset if the value is from a successful completion,
// which includes the offset.
func ReadSend(value json.RawMessage, hasOffset bool) (key string, message Stored, err error) {
	var sent [][]json.RawMessage
	isOneTriple := json.Unmarshal(value, &sent) == nil && len(sent) == 1 && len(sent[0]) == 3
	if !isOneTriple || json.Unmarshal(sent[0][1], &key) != nil {
		return "", Stored{}, fmt.Errorf(
			`workload: the value of a send must be [["send", key, message]], not %.80s`, value)
	}
	if hasOffset {
		err = json.Unmarshal(sent[0][2], &message)
	} else {
		message.Message = sent[0][2]
	}
	return key, message, err
}

// ReadPoll parses the value of a successful poll, and returns the messages by key.
func ReadPoll(value json.RawMessage) (messages map[string][]Stored, err error) {
	var polled [][]json.RawMessage
	if json.Unmarshal(value, &polled) != nil || len(polled) != 1 || len(polled[0]) != 2 {
		return nil, fmt.Errorf(`workload: the value of a successful poll must be `+
			`[["poll", {key: [[offset, message] …]}]], not %.80s`, value)
	}
	err = json.Unmarshal(polled[0][1], &messages)
	return messages, err
}
