// This is pay's log, run as a Maelstrom counter on seq-kv. Package internal/sharedlog orders the
// transfers behind pay's balances. Here the same code orders adds, so that the harness can test it
// under partitions.
//
// The tutorial's counter keeps the sum in one key, and changes it with compare-and-swap. This one
// keeps a log of the adds instead. Each slot of the log is a key that is created once and never
// changes. Every node applies the slots in order, so all nodes compute the same sum. Unlike a single
// number, a log can commit many adds in one write, and can recognize an add that was sent twice.
//
// The file has two halves: counterProgram talks to clients, and Counter computes the sum. Read
// logged.go next, which describes the path of a request, and then slots.go, which talks to seq-kv.
// The options are in counter_start.go.

package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/maelstrom/rawjson"
)

// A CounterRequest is an add or a read. Client and Number identify an add.
type CounterRequest struct {
	Client string `json:"c,omitempty"`
	Number int64  `json:"n,omitempty"`
	Delta  int64  `json:"d,omitempty"`
	Read   bool   `json:"r,omitempty"`

	// Retries counts how often the node has retried the request. It lets a checker distinguish a
	// retry from a batch that was written twice.
	Retries int `json:"t,omitempty"`
}

// A CounterResult is the sum after a slot.
type CounterResult struct {
	Slot    uint64 `json:"s"`
	Value   int64  `json:"v"`
	Refused bool   `json:"x,omitempty"` // the add was rejected
}

// counterProgram is a Program that acknowledges an add once it is in the log. It serves a read from
// memory if its sum is recent enough, and through the log otherwise.
type counterProgram struct {
	onLog[CounterRequest, CounterResult]
	maxStaleness time.Duration
	latest       CounterResult // the result with the highest slot so far
	// The sum in the field latest includes every add that was acknowledged before freshAt.
	freshAt time.Duration

	process    string // the node's name and incarnation
	unnumbered int64  // how many requests had no msg_id
}

// handleRequest returns the reply to a request, or nil if the reply has to wait for the log.
func (c *counterProgram) handleRequest(now time.Duration, r Request) Body {
	var q CounterRequest
	switch r.Type {
	case "add":
		delta, errBody := ParseDelta(r)
		if errBody != nil {
			return errBody
		}
		id := c.identify(r)
		q = CounterRequest{Client: id.Client, Number: id.Number, Delta: delta}
	case "read":
		if c.maxStaleness > 0 && c.freshAt >= now-c.maxStaleness {
			return c.readReply()
		}
		q = CounterRequest{Read: true, Number: c.identify(r).Number}
	default:
		return r.Unsupported()
	}
	c.submit(now, r, q)
	return nil
}

// submit commits the log request q, and then replies to the client's request r. It retries if the
// outcome is unknown because a slot was trimmed, that is, replaced with a snapshot.
func (c *counterProgram) submit(now time.Duration, r Request, q CounterRequest) {
	c.log.submit(now, q, func(result CounterResult, err error) {
		if errors.Is(err, sharedlog.ErrTrimmed) && sharedlog.OutcomeOf(err) == sharedlog.Unknown {
			q.Retries++
			c.submit(now, r, q)
			return
		}
		if err != nil && q.Retries > 0 {
			// The first attempt may have been applied, even if this one certainly was not.
			err = &sharedlog.Error{Outcome: sharedlog.Unknown, Err: err}
		}
		c.replyWithResult(now, r, result, err)
	})
}

// replyWithResult replies to a request that the log has committed or failed.
func (c *counterProgram) replyWithResult(
	arrivedAt time.Duration, r Request, result CounterResult, err error,
) {
	if err != nil {
		c.Reply(r, logErrorBody(err))
		return
	}
	if result.Refused {
		c.Reply(r, ErrorBody(CodeAbort,
			"the add would overflow the sum, or decrease a grow-only counter"))
		return
	}
	c.freshAt = max(c.freshAt, arrivedAt)
	if result.Slot > c.latest.Slot {
		c.latest = result
	}
	if r.Type == "read" {
		c.Reply(r, c.readReply())
	} else {
		c.Reply(r, Body{"type": "add_ok"})
	}
}

func (c *counterProgram) readReply() Body { return Body{"type": "read_ok", "value": c.latest.Value} }

// identify returns the client and msg_id of a request, or a new, unique ID if it has no msg_id.
func (c *counterProgram) identify(r Request) CallID {
	if r.MsgID != nil {
		return CallID{Client: r.Src, Number: *r.MsgID}
	}
	c.unnumbered++
	return CallID{Client: fmt.Sprint(c.process, ".", c.unnumbered)}
}

// ParseDelta returns the delta of an add, or an error reply if it is not a 64-bit integer.
func ParseDelta(r Request) (delta int64, errBody Body) {
	delta, err := strconv.ParseInt(string(r.Delta), 10, 64)
	if err != nil {
		return 0, ErrorBody(CodeMalformedRequest, `the add request needs a 64-bit integer as "delta"`)
	}
	return delta, nil
}

// A Counter is the state machine that the log replicates. In pay, the ledger has this role.
type Counter struct {
	GrowsOnly bool // reject negative deltas
	sum       int64
	applied   Recent[CallID, bool]
}

// Prepare implements sharedlog.StateMachine. It turns each add into a command for the next slot.
//
// A read needs no command, but the log returns its result only after this node has created that
// slot (or, on lin-kv, has found the slot empty). That proves that this node had applied all
// earlier slots, so the sum cannot be stale. The tutorial's counter writes before each read for the
// same reason.
func (m *Counter) Prepare(
	at sharedlog.Position, requests []CounterRequest,
) []sharedlog.Prepared[CounterResult] {
	prepared := make([]sharedlog.Prepared[CounterResult], len(requests))
	for i, q := range requests {
		if q.Read {
			prepared[i].Done = true
			prepared[i].Result = CounterResult{Slot: at.Slot - 1, Value: m.sum}
		} else {
			prepared[i].Commands = [][]byte{rawjson.Marshal(q)}
		}
	}
	return prepared
}

// Apply implements sharedlog.StateMachine. It applies the adds of one slot, whichever node wrote it.
func (m *Counter) Apply(b *sharedlog.Batch) []CounterResult {
	results := make([]CounterResult, len(b.Commands))
	for i, command := range b.Commands {
		var q CounterRequest
		if err := json.Unmarshal(command.Data, &q); err != nil {
			results[i].Refused = true
			continue
		}
		ok := m.add(q)
		results[i].Refused = !ok
	}
	for i := range results {
		results[i].Slot = b.Slot
		results[i].Value = m.sum
	}
	return results
}

// counterSnapshot is the state of a Counter.
type counterSnapshot struct {
	Sum     int64
	Applied []CallID
}

// Snapshot implements sharedlog.StateMachine.
func (m *Counter) Snapshot() ([]byte, bool) {
	return rawjson.Marshal(counterSnapshot{m.sum, m.applied.order}), true
}

// Restore implements sharedlog.StateMachine.
func (m *Counter) Restore(state []byte) error {
	var s counterSnapshot
	err := json.Unmarshal(state, &s)
	*m = Counter{GrowsOnly: m.GrowsOnly, sum: s.Sum}
	for _, id := range s.Applied {
		m.applied.Add(id, true)
	}
	return err
}

// add applies an add request only once, even if a retry after a timeout has put the request into
// the log twice. It returns false if the sum would overflow, or if a grow-only counter would
// decrease.
func (m *Counter) add(q CounterRequest) bool {
	id := CallID{q.Client, q.Number}
	if _, known := m.applied.Get(id); known {
		return true
	}
	sum := m.sum + q.Delta
	overflows := (sum < m.sum) != (q.Delta < 0)
	if overflows || m.GrowsOnly && q.Delta < 0 {
		return false
	}
	m.sum = sum
	m.applied.Add(id, true)
	return true
}
