// Package workload defines the clients' side of each test. A [Workload] generates operations,
// encodes them as requests, and interprets the replies. [New] returns a workload by name.
package workload

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/rawjson"
)

// An Invocation is an operation for a client to perform.
type Invocation struct {
	F     string
	Value json.RawMessage // nil if the operation has no argument
}

// A Worker performs operations, one at a time.
type Worker struct {
	Number  int // starts at 0
	Process int // increases by the number of workers after each unknown outcome
}

// A Workload generates operations and turns them into requests. It is not safe for concurrent use.
type Workload struct {
	Setup any        // the request that each node gets before the operations start, or nil
	Final Invocation // every worker's operation after recovery, or zero for no final phase
	// LastWrite is optional. It runs alone before recovery, so that a stale final read misses it.
	LastWrite Invocation

	// Next returns the next operation of a worker.
	Next func(rng *rand.Rand, worker Worker) Invocation
	// Request returns the exchange that carries out an operation.
	Request func(Invocation) Exchange
	// NextExchange is set instead of Request if clients have state and an operation can take any
	// number of exchanges. The parameter reply is the value of the previous reply, or nil on the
	// first call. NextExchange returns either the next exchange or, if the operation has succeeded,
	// the operation's value. It returns neither if the client crashed. It returns an error if the
	// reply is invalid.
	NextExchange func(
		worker Worker, inv Invocation, reply json.RawMessage,
	) (next *Exchange, value json.RawMessage, err error)
	// Finish is set if a worker does several operations in the final phase. It is called until more
	// is false, or until the phase has taken 10 s. If inv.F is empty, the worker performs no
	// operation and only waits for the returned pause.
	Finish func(rng *rand.Rand, worker Worker) (inv Invocation, pause time.Duration, more bool)

	// Idempotent is the name of an operation that changes nothing, such as "read", or is empty. If
	// the outcome of that operation is unknown, the history records it as failed.
	Idempotent string
	// Reusable means that a client continues after an operation with an unknown outcome.
	Reusable bool
	// IgnoresErrors means that every error is recorded as an unknown outcome, even a definite
	// error, and even for a read. Upstream's clients of some workloads behave like this.
	IgnoresErrors bool
}

// An Exchange is a request and what its reply must look like.
type Exchange struct {
	Request any // the body, without msg_id
	Reply   Shape
}

// Options configures a workload. Zero fields select the defaults.
type Options struct {
	Topology        map[string][]string // each node's neighbors; broadcast sends this map to the nodes
	Nodes           int
	Concurrency     int     // the number of workers
	Rate            float64 // operations per second
	Keys            int     // the number of active keys, for transactions and kafka
	MaxTxnLength    int     `json:"TxnLengthMax"` // the most micro-operations in a transaction
	MaxWritesPerKey int     `json:"WritesMax"`    // for transactions and kafka
}

// A Shape is the schema of a reply. As in upstream's schemas, extra members are not allowed.
type Shape struct {
	Type   string
	Member string // the only member besides type, msg_id and in_reply_to, or ""
	Whole  bool   // the operation's value is the whole body instead of Member's value

	// Array and Integer constrain the member's type. As in upstream, null counts as an empty array,
	// because Go encodes a nil slice that way.
	Array, Integer bool

	// Key is optional. If it is set, the operation's value is the JSON array [Key, value of
	// Member].
	Key json.RawMessage
}

// Names returns the names of all workloads, sorted.
func Names() []string {
	return []string{
		"bank", "broadcast", "echo", "g-counter", "g-set", "kafka", "lin-kv", "pn-counter",
		"txn-list-append", "txn-rw-register", "unique-ids",
	}
}

// New returns a new workload. It fails if the name is unknown or the options are invalid.
func New(name string, o Options) (Workload, error) {
	switch name {
	case "bank":
		return newBank(), nil
	case "broadcast":
		return newBroadcast(o.Topology), nil
	case "echo":
		return newEcho(), nil
	case "g-counter", "pn-counter":
		return newCounter(name == "g-counter"), nil
	case "g-set":
		return newGSet(), nil
	case "kafka":
		return newKafka(o).workload(), nil
	case "txn-list-append", "txn-rw-register":
		return newTxn(name, o).workload(), nil
	case "lin-kv":
		return newLinKV(o)
	case "unique-ids":
		return newUniqueIDs(), nil
	}
	return Workload{}, fmt.Errorf("unknown workload %q; available: %s", name, strings.Join(Names(), ", "))
}

// Read returns the operation's value from a reply that is not an error. If the shape has no Member,
// Read returns the invocation's value. It fails if the reply does not match the shape.
func (s Shape) Read(
	inv Invocation, head network.Head, body json.RawMessage, members map[string]json.RawMessage,
) (json.RawMessage, error) {
	if head.Type != s.Type {
		return nil, fmt.Errorf("the reply to %s has type %q, but it must have type %q",
			inv.F, head.Type, s.Type)
	}
	value, ok := members[s.Member]
	for member := range rawjson.Members(body) {
		name := string(member.Name)
		if slices.Contains([]string{"type", "in_reply_to", "msg_id", s.Member}, name) {
			continue
		}
		if !ok && s.Member != "" {
			return nil, fmt.Errorf("%s has %q, but needs %q", s.Type, name, s.Member)
		}
		return nil, fmt.Errorf("%s has an unexpected field %q; remove it from the reply", s.Type, name)
	}
	if s.Member == "" {
		return inv.Value, nil
	}
	if !ok {
		return nil, fmt.Errorf("%s is missing the field %q", s.Type, s.Member)
	}
	if s.Array && string(value) == "null" {
		value = json.RawMessage("[]")
	}
	if s.Array && value[0] != '[' {
		return nil, fmt.Errorf("the field %q of %s must be an array, not %.40s", s.Member, s.Type, value)
	}
	if _, isInteger := rawjson.Integer(value); s.Integer && !isInteger {
		return nil, fmt.Errorf("the field %q of %s must be an integer, not %.40s", s.Member, s.Type, value)
	}
	if s.Whole {
		return body, nil
	}
	if s.Key != nil {
		return fmt.Appendf(nil, "[%s,%s]", s.Key, value), nil
	}
	return value, nil
}

// body is the body of a request.
type body = map[string]any

// Timeout returns how long a client of the named workload waits for a reply. As in upstream
// Maelstrom, the timeout is short for lin-kv, because a waiting client sends no other requests.
func Timeout(name string, latency time.Duration) time.Duration {
	if name == "lin-kv" {
		return max(10*latency, time.Second)
	}
	return 5 * time.Second
}
