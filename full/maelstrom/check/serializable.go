package check

import (
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/anishathalye/porcupine"

	"dongne/full/maelstrom/workload"
)

// This file checks whether a bank's history is strictly serializable, which means that some order
// of the operations explains every reply and respects real-time order. Package porcupine does the
// search, with the algorithm of Wing and Gong (1993) and Lowe's cache of visited states (2017). The
// search is exponential in the number of operations with an unknown outcome, so it has limits. The
// limits count steps and not time, so that a history always gets the same verdict.
//
// The search first covers all accounts together. If that exceeds the limits, it checks each account
// separately, which shows only that every account is linearizable.
const (
	maxSearchBytes = 256 << 20 // the memory for cached states
	maxSearchSteps = 20_000_000
)

// allAccounts is passed instead of an account number in order to search all accounts together.
const allAccounts = -1

// A searchResult is the outcome of a search for a valid order of operations.
type searchResult uint8

const (
	searchValid searchResult = iota
	searchInvalid
	searchGaveUp // the search exceeded its limits
)

// checkSerializable records a violation if no order of the operations explains all replies.
func (b *bankRun) checkSerializable(j *judge) {
	switch end := len(b.Ops); b.search(allAccounts, end) {
	case searchValid:
	case searchInvalid:
		j.newRule("", "no-order").record("", "%s", b.describeCulprit(allAccounts))
	default:
		j.note("the operations have too many possible orders to check together, " +
			"so each account was checked separately")
		var undecided, invalid []string
		for i := range workload.BankAccounts {
			switch b.search(i, end) {
			case searchInvalid:
				invalid = append(invalid, b.describeCulprit(i))
			case searchGaveUp:
				undecided = append(undecided,
					fmt.Sprintf("account %d could not be checked for linearizability: "+
						"its operations have too many possible orders", i))
			}
		}
		j.newRule("accounts", "no-order").recordAll(invalid)
		j.markUnknown(undecided...)
	}
}

// describeCulprit describes the first reply that cannot be explained by any order of the operations
// up to that point. It finds that reply with a binary search over the prefixes of the history.
func (b *bankRun) describeCulprit(account int) string {
	last := sort.Search(len(b.Ops), func(end int) bool { return b.search(account, end+1) == searchInvalid })
	last = min(last, len(b.Ops)-1)
	problem := "the operations are not strictly serializable"
	if account != allAccounts {
		problem = fmt.Sprintf("account %d is not linearizable", account)
	}
	op := &b.Ops[last]
	reply := fmt.Sprintf("acknowledged the %s %s", op.F, truncate(op.Value))
	if i := slices.IndexFunc(b.reads, func(r bankRead) bool { return r.done == last }); i >= 0 {
		reply = "returned the balances " + b.reads[i].balances.String()
	} else if op.Error.Name != "" {
		reply = fmt.Sprintf("rejected the %s %s", op.F, truncate(op.Value))
	}
	return fmt.Sprintf("%s: at %s, %s %s, but no order of the earlier operations explains that",
		problem, b.at(last), b.node(last), reply)
}

// search looks for a valid order of the operations that completed before the given end, which is an
// index in the history.
func (b *bankRun) search(account, end int) searchResult {
	// First assume that no request with an unknown outcome took effect. That is fast, and often
	// succeeds.
	if result := b.runPorcupine(account, end, false); result == searchValid {
		return searchValid
	}
	return b.runPorcupine(account, end, true)
}

// runPorcupine runs one search. If withUnknown is set, it includes the requests with an unknown
// outcome.
func (b *bankRun) runPorcupine(account, end int, withUnknown bool) searchResult {
	m := newBankModel(account, b.porcupineOps(account, end, withUnknown), b.numHolds)
	result := porcupine.CheckOperations(m.porcupineModel(), m.ops)
	switch {
	case m.exhausted():
		return searchGaveUp
	case result:
		return searchValid
	}
	return searchInvalid
}

// porcupineOps returns the requests and reads that concern an account. A request that completes at
// or after the index end counts as having an unknown outcome.
func (b *bankRun) porcupineOps(account, end int, withUnknown bool) (ops []porcupine.Operation) {
	for _, req := range b.moneyOps {
		known := req.done >= 0 && req.done < end
		switch {
		case req.invoked >= end || !req.concerns(account, known && req.rejected):
		case known:
			outcome := outcomeOK
			if req.rejected {
				outcome = outcomeRejected
			}
			ops = append(ops, newPorcupineOp(req, outcome, req.invoked, int64(req.done)))
		case withUnknown:
			ops = append(ops, newPorcupineOp(req, outcomeUnknown, req.invoked, math.MaxInt64))
		}
	}
	for i := range b.reads {
		if r := &b.reads[i]; r.done < end {
			ops = append(ops, newPorcupineOp(r, outcomeOK, r.invoked, int64(r.done)))
		}
	}
	return ops
}

func newPorcupineOp(input any, outcome outcome, invoked int, done int64) porcupine.Operation {
	return porcupine.Operation{Input: input, Output: outcome, Call: int64(invoked), Return: done}
}

// concerns reports whether the request is relevant to an account. A rejected request is relevant
// only to the payer's account, whose state determines the rejection. A refund is the exception. Its
// rejection depends on both the payer's hold and the payee's funds, so neither account alone can
// explain it, and it is relevant to neither.
func (req *moneyOp) concerns(account int, rejected bool) bool {
	switch {
	case account == allAccounts:
		return true
	case rejected:
		return account == req.from && req.kind != "refund"
	}
	return account == req.from || account == req.to
}

type outcome uint8

const (
	outcomeOK outcome = iota
	outcomeRejected
	outcomeUnknown
)

// A bankModel is the sequential specification of a bank, for one account or for all.
type bankModel struct {
	account    int
	ops        []porcupine.Operation
	numHolds   int
	stepsLeft  int
	statesLeft int // how many more states fit in porcupine's cache
}

// A bankState is a state of the model. In the field holds, byte n is the status of hold number n.
// That field is a string and not a slice, so that states are immutable and comparable.
type bankState struct {
	balances
	holds string
}

// The statuses of a hold. A rejected hold stays holdUnknown.
const (
	holdUnknown = iota
	holdOpen
	holdCaptured
	holdClosed // voided or refunded
)

func newBankModel(account int, ops []porcupine.Operation, numHolds int) *bankModel {
	const stateBytes = 300 // the fixed size of a cached state, including overhead
	// A cached state also has one bit per operation and one byte per hold.
	return &bankModel{account: account, ops: ops, numHolds: numHolds, stepsLeft: maxSearchSteps,
		statesLeft: maxSearchBytes / (len(ops)/8 + numHolds + stateBytes)}
}

func (m *bankModel) exhausted() bool { return m.stepsLeft < 0 || m.statesLeft < 0 }

func (m *bankModel) porcupineModel() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return bankState{openingBalances(), string(make([]byte, m.numHolds))} },
		Step: func(state, input, output any) (bool, any) {
			m.stepsLeft--
			if m.exhausted() {
				return false, state // every further step fails, so the search ends quickly
			}
			before := state.(bankState)
			next, ok := m.step(before, input, output)
			if ok {
				m.statesLeft--
			}
			if !ok || next == before {
				// This is the common case. Return the existing interface value, because converting
				// next to an interface would allocate, and would double the search's work.
				return ok, state
			}
			return true, next
		},
	}
}

// step returns the state after a read or a request, and whether the recorded outcome is possible in
// state s. A request with an unknown outcome takes effect if it can.
func (m *bankModel) step(s bankState, input, output any) (next bankState, ok bool) {
	if r, isRead := input.(*bankRead); isRead {
		if m.account == allAccounts {
			return s, s.balances == r.balances
		}
		return s, s.balances[m.account] == r.balances[m.account]
	}
	next, applied := m.apply(s, input.(*moneyOp))
	switch output.(outcome) {
	case outcomeOK:
		return next, applied
	case outcomeRejected:
		return s, !applied
	}
	if applied {
		return next, true
	}
	return s, true
}

// tracks reports whether the model includes the account. Other accounts are unconstrained.
func (m *bankModel) tracks(account int) bool { return m.account == allAccounts || m.account == account }

// canPay reports whether the account has the amount available. It is always true for an account
// that the model does not track.
func (m *bankModel) canPay(s *bankState, account int, amount int64) bool {
	return !m.tracks(account) || s.balances[account].available() >= amount
}

// apply returns the state after req, or false if the bank must reject the request. It checks and
// updates a hold's status only if the model tracks the payer's account.
func (m *bankModel) apply(s bankState, req *moneyOp) (next bankState, ok bool) {
	var requiredStatus, newStatus byte // of the hold
	h := req.hold
	switch req.kind {
	case "transfer":
		ok = m.canPay(&s, req.from, req.amount)
	case "hold":
		h, requiredStatus, newStatus = req, holdUnknown, holdOpen
		ok = m.canPay(&s, req.from, req.amount)
	case "capture":
		requiredStatus, newStatus, ok = holdOpen, holdCaptured, true
	case "void":
		requiredStatus, newStatus, ok = holdOpen, holdClosed, true
	case "refund":
		requiredStatus, newStatus = holdCaptured, holdClosed
		ok = m.canPay(&s, req.to, req.amount)
	}
	if !ok {
		return s, false
	}
	if req.kind != "transfer" && m.tracks(req.from) {
		if h == nil || s.holds[h.holdNumber] != requiredStatus {
			return s, false
		}
		holds := []byte(s.holds)
		holds[h.holdNumber] = newStatus
		s.holds = string(holds)
	}
	for _, i := range [...]int{req.from, req.to} {
		if m.tracks(i) {
			posted, held := req.effectOn(i)
			s.balances[i].Posted += posted
			s.balances[i].Held += held
		}
	}
	return s, true
}
