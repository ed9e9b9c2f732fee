package ledger

import (
	"errors"
	"fmt"
	"slices"

	"dongne/full/internal/sharedlog"
)

// Call is one or more requests that are written to the log as a single command.
type Call struct {
	Requests []Request
	Command  []byte // Encode(Requests)
}

// NewCall encodes requests as a Call.
func NewCall(requests ...Request) *Call {
	return &Call{Requests: requests, Command: Encode(requests)}
}

// Machine adapts a [State] to the sharedlog.StateMachine interface.
type Machine struct{ State *State }

// Prepare implements sharedlog.StateMachine. It makes only these decisions before a call is written
// to the log:
//
//   - If an idempotency key is already used, it returns the stored result.
//   - It rejects a request to close an account that a hold can still pay (see closing.go).
//   - It fails the call if the shard is full.
//   - It replaces certain requests with rejections (see rejectionFor).
//
// Apply decides everything else, in log order.
func (m Machine) Prepare(at sharedlog.Position, calls []*Call) []sharedlog.Prepared[[]Result] {
	prepared := make([]sharedlog.Prepared[[]Result], len(calls))
	afterCreation := false // an earlier call might create a company account
	for i, call := range calls {
		if i > 0 && m.State.mustStartSlot(call, afterCreation) {
			prepared[i].Later = true
			break
		}
		afterCreation = afterCreation || slices.ContainsFunc(call.Requests, mayCreateCompanyAccount)
		if len(call.Requests) == 1 {
			if result, known := m.State.Replay(&call.Requests[0]); known {
				prepared[i] = sharedlog.Prepared[[]Result]{Done: true, Result: []Result{result}}
				continue
			}
			accountToClose := m.State.AccountToClose(&call.Requests[0])
			if accountToClose != "" && requestsHoldFor(calls[:i], accountToClose) {
				// An earlier call in this slot requests a hold for the account. Decide in a later
				// slot, once it is known whether that hold was accepted.
				prepared[i].Later = true
				break
			}
			if accountToClose != "" && m.State.HasHoldFor(accountToClose) {
				prepared[i].Done = true
				prepared[i].Result = []Result{reject(AccountNotEmpty)}
				continue
			}
		}
		if m.State.isFull() {
			prepared[i].Done = true
			prepared[i].Err = fmt.Errorf("%w: the shard has reached its limit of %d records or postings",
				sharedlog.ErrFull, m.State.maxRows)
			continue
		}
		prepared[i].Commands = [][]byte{m.State.buildCommand(at.Time, call)}
	}
	return prepared
}

// buildCommand returns the command to write for call. The parameter now is the log time of the
// slot. If rejectionFor rejects a request, the command contains the rejection instead of that
// request. Applying the command then stores the rejection under the idempotency key, so a retry
// fails even if it reaches a process with a different clock or an older release.
func (s *State) buildCommand(now int64, call *Call) []byte {
	var requests []Request // a copy of call.Requests, allocated only if one of them is replaced
	for i := range call.Requests {
		q := &call.Requests[i]
		rejection := s.rejectionFor(now, q)
		if rejection == nil {
			continue
		}
		if requests == nil {
			requests = slices.Clone(call.Requests)
		}
		requests[i] = Request{Linked: q.Linked, Key: q.Key, Action: rejection}
	}
	if requests == nil {
		return call.Command
	}
	return Encode(requests)
}

// rejectionFor returns a rejection to write to the log instead of q, or nil to write q itself. It
// rejects a hold or claimable whose expiry time has already passed, and the capture or claim of one
// that has expired. It also rejects a capture of only part of an escrow, and the use of a company
// account, unless the caller is privileged.
//
// These checks cannot be in Apply, because older releases decided such requests differently, and
// replaying their logs must give the same result.
func (s *State) rejectionFor(now int64, q *Request) Action {
	if expires := requestedExpiry(q.Action); expires != 0 && s.clock.LogTime(expires) <= now {
		return &TooLate{q.Fingerprint()}
	}
	if s.collectsExpired(q.Action) {
		return &TooLate{q.Fingerprint()}
	}
	if capture, ok := q.Action.(*Capture); ok && !q.Privileged && capture.splitsEscrow(s) {
		return &Reject{Fingerprint: q.Fingerprint(), Code: Forbidden}
	}
	if !s.misusesCompanyAccount(q) {
		return nil
	}
	if prepare, ok := q.Action.(*Prepare); ok {
		// A shard's vote must be stored and must never change, which a Reject would not ensure.
		// buildCommand writes the action without its caller, so Apply forbids the debit unless the
		// shard has already voted.
		return prepare
	}
	return &Reject{Fingerprint: q.Fingerprint(), Code: Forbidden}
}

// collectsExpired reports whether an action captures a hold or claims a claimable that [Expire] has
// ended. Apply would reject it with the less specific NotPending.
func (s *State) collectsExpired(action Action) bool {
	expired := func(id ID, currency Currency, kind recordKind) bool {
		r, code := s.findTransfer(id, currency)
		if code != 0 || r.kind != kind {
			return false
		}
		p := s.findPayment(r.number)
		return p != nil && p.endStatus == statusExpired
	}
	switch action := action.(type) {
	case *Capture:
		return expired(action.Transfer, action.Currency, recHold)
	case *Claim:
		return expired(action.Transfer, Currency{}, recClaimable)
	}
	return false
}

// requestedExpiry returns the Expires field of a [Hold] or [Claimable], and 0 for other actions.
func requestedExpiry(action Action) int64 {
	switch action := action.(type) {
	case *Hold:
		return action.Expires
	case *Claimable:
		return action.Expires
	}
	return 0
}

// Apply implements sharedlog.StateMachine. It applies nothing unless it can decode every command.
func (m Machine) Apply(b *sharedlog.Batch) [][]Result {
	commands := make([][]Request, len(b.Commands))
	for i, c := range b.Commands {
		commands[i], b.Unreadable = Decode(c.Data)
		if b.Unreadable != nil {
			return nil
		}
	}
	at := sharedlog.Position{Slot: b.Slot, Time: b.Time}
	results := make([][]Result, len(b.Commands))
	for i, requests := range commands {
		results[i] = m.State.Apply(at, requests)
	}
	m.State.position = at // a slot without commands also advances the position
	return results
}

// Snapshot implements sharedlog.StateMachine. A ledger has no snapshots; see [State.Capture].
func (m Machine) Snapshot() ([]byte, bool) { return nil, false }

// SetClock implements sharedlog.Timed.
func (m Machine) SetClock(c sharedlog.Clock) { m.State.clock = c }

// Correct implements sharedlog.Timed.
func (m Machine) Correct(cutoff, delay int64) { m.State.postponeExpiries(cutoff, delay) }

// Restore implements sharedlog.StateMachine. It always fails; see [Load].
func (m Machine) Restore([]byte) error { return errors.New("ledger: snapshots are not supported") }

// Apply executes the requests of one command in order, at the given log position. It returns one
// result per request.
func (s *State) Apply(at sharedlog.Position, requests []Request) []Result {
	s.position = at
	results := make([]Result, len(requests))
	for start := 0; start < len(requests); {
		// Extend requests[start:end] to the end of the chain, if there is one.
		end := start + 1
		for requests[end-1].Linked && end < len(requests) {
			end++
		}
		if end == start+1 {
			results[start] = s.applyOne(&requests[start])
		} else {
			s.applyChain(requests[start:end], results[start:end])
		}
		start = end
	}
	s.pruneExpiries()
	return results
}

// applyOne executes a request that is not part of a chain. If the request's idempotency key is
// already used, it returns the result of [State.Replay] instead.
func (s *State) applyOne(q *Request) Result {
	if !q.hasKey() {
		return s.applyAction(q)
	}
	if result, known := s.Replay(q); known {
		return result
	}
	result := s.applyAction(q)
	s.recordKey(q, result)
	return result
}

// applyAction executes a request's action and ignores its idempotency key.
func (s *State) applyAction(q *Request) Result {
	if !q.withinLimits() {
		return reject(LegsInvalid)
	}
	return q.Action.apply(s, q)
}

// Replay returns the result that is stored under the request's idempotency key, or a [KeyReused]
// rejection if the key belongs to a different request. It returns false if the key is unused.
func (s *State) Replay(q *Request) (Result, bool) {
	entry, known := s.findKey(q.Key)
	if !known {
		return Result{}, false
	}
	if entry.fingerprint != q.Fingerprint() {
		return reject(KeyReused), true
	}
	return Result{
		Record:    entry.record,
		Rejection: entry.code,
		Leg:       entry.leg,
		Replayed:  true,
		Settling:  s.settling[entry.record] != nil,
	}, true
}

// recordKey stores result under the request's idempotency key, which must be unused.
func (s *State) recordKey(q *Request, result Result) {
	s.keyCount++
	s.putKey(q.Key, keyEntry{
		fingerprint: q.Fingerprint(),
		record:      result.Record,
		code:        result.Rejection,
		leg:         result.Leg,
	})
	if result.Settling {
		s.settling[result.Record].key = q.Key
	}
}
