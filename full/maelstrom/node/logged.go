// This file turns a state machine on pay's log into a Maelstrom node. The counter, bank, kafka,
// lin-kv and transaction programs all use it. A client's request takes this path:
//
//	counter.go          handleRequest  parses the request, and submits it to the log
//	forward.go          forward        sends it to the first node, so that only one node writes
//	replicated.go       runReplica     collects requests, and runs a sharedlog.Replica
//	internal/sharedlog  Replica.Next   has the machine Prepare a batch for the next slot
//	slots.go            sendCreate     creates that slot in seq-kv with compare-and-swap
//	counter.go          Apply          applies the slot, and the client gets its reply
//
// If another node created the slot first, the replica reads that slot, applies it, and tries the
// next one. Read slots.go next, and then internal/sharedlog/replica.go.

package node

import (
	"encoding/json"
	"errors"
	"time"

	"dongne/full/internal/sharedlog"
)

// onLog implements Program for a state machine with requests of type Q and results of type R.
type onLog[Q, R any] struct {
	Outbox
	log    *replicated[Q, R]
	handle Handler // handles the clients' requests
}

// Receive implements Program. The log gets the messages from the store and from other nodes.
func (p *onLog[Q, R]) Receive(now time.Duration, src string, data json.RawMessage) {
	handled := p.log.receive(now, src, data)
	if !handled {
		p.Handle(now, src, data, p.handle)
	}
}

// Ready implements Program.
func (p *onLog[Q, R]) Ready(now time.Duration) Output {
	send := p.log.ready(now) // call this first, because it may queue replies in the Outbox
	return Output{Send: append(send, p.Outbox.Ready(now).Send...)}
}

// Wake implements Program.
func (p *onLog[Q, R]) Wake() time.Duration { return p.log.wake() }

// logErrorBody returns the error reply for a request that the log did not confirm. If the request
// is certainly not in the log, the code is CodeUnavailable, which tells the client that the request
// had no effect. Otherwise it is CodeCrash, which means that the outcome is unknown.
func logErrorBody(err error) Body {
	if sharedlog.OutcomeOf(err) == sharedlog.NotApplied {
		return ErrorBody(CodeUnavailable, "%v", errors.Unwrap(err))
	}
	return ErrorBody(CodeCrash, "%v", err)
}

// logDelay is the default time that a request waits for other requests to share its slot. The delay
// is short for two reasons. Requests that arrive during a write share the next slot anyway. And a
// client might have to wait for that write in addition to the delay.
const logDelay = time.Millisecond

// logHelp ends the help line of the programs that use startLogged.
const logHelp = "pay's log on seq-kv (--store seq-kv|lin-kv, --delay 1ms)"

// A translator turns a client's request into a request for the log. It also returns a function that
// builds the client's reply from the log's result. If the client's request is invalid, it returns
// an error reply instead.
type translator[Q, R any] = func(id CallID, r Request) (q Q, reply func(R) Body, errBody Body)

// startLogged returns a program that sends every request through the log, so its reads are never
// stale. The counter does not use it, because it serves most reads from memory.
func startLogged[Q, R any](
	s Start, m sharedlog.StateMachine[Q, R], translate translator[Q, R],
) (Program, error) {
	store, delay := "seq-kv", logDelay
	err := parseOptions(s.Args, storeOption(&store), durationOption("--delay", &delay))
	if err != nil {
		return nil, err
	}
	p := &onLog[Q, R]{log: newReplicated(s, store, delay, m, maxSlotBytes)}
	p.handle = func(now time.Duration, r Request) Body {
		var id CallID
		if r.MsgID != nil {
			id = CallID{r.Src, *r.MsgID}
		} else {
			id = CallID{s.ID, p.log.ids.Next()}
		}
		q, reply, errBody := translate(id, r)
		if errBody != nil {
			return errBody
		}
		p.log.submit(now, q, func(result R, err error) {
			if err != nil {
				p.Reply(r, logErrorBody(err))
				return
			}
			p.Reply(r, reply(result))
		})
		return nil
	}
	return p, nil
}

// withoutSnapshots provides the snapshot methods for a sharedlog.StateMachine that always reads its
// log from the start.
type withoutSnapshots struct{}

func (withoutSnapshots) Snapshot() ([]byte, bool) { return nil, false }

func (withoutSnapshots) Restore([]byte) error {
	return errors.New("node: this program does not support snapshots")
}
