package check

import (
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/anishathalye/porcupine"

	"dongne/maelstrom/workload"
)

// The search for an order of a bank's operations that explains every answer, and in which none comes before one that ended
// before it began. It is that of Wing and Gong (1993) with Lowe's memory of states that led nowhere (2017), as in
// porcupine. It is exponential in the number of operations of which nobody knows whether they happened; so it is bounded,
// by its steps and not by a clock, so that the same history has the same verdict.
//
// All accounts are searched together first. Where that is too much, each is for itself, which promises less: that every
// account is linearizable.
const (
	maxSearchBytes = 256 << 20  // what a search remembers
	maxSearchSteps = 20_000_000 // that it tries
)

// allAccounts is instead of an account's number: all are searched.
const allAccounts = -1

// searchResult is what a search found.
type searchResult uint8

const (
	searchValid searchResult = iota
	searchInvalid
	searchGaveUp // for the bounds
)

// checkSerializable judges whether there is an order.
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
				undecided = append(undecided, fmt.Sprintf("account %d could not be checked for linearizability: "+
					"its operations have too many possible orders", i))
			}
		}
		j.newRule("accounts", "no-order").recordAll(invalid)
		j.markUnknown(undecided...)
	}
}

// describeCulprit describes the first reply that no order of the operations up to it explains.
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

// search looks for an order of what was answered before the end of the history, an index.
func (b *bankRun) search(account, end int) searchResult {
	// Deeds whose end is not known are put last first, as if they had not happened, for that is quick, and often enough.
	if result := b.runPorcupine(account, end, false); result == searchValid {
		return searchValid
	}
	return b.runPorcupine(account, end, true)
}

// runPorcupine is one search; with unsure it also tries the deeds of which nobody knows.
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

// porcupineOps returns the deeds and reads that concern an account. Those that end later than the end are as if nobody knew.
func (b *bankRun) porcupineOps(account, end int, withUnknown bool) (ops []porcupine.Operation) {
	for _, d := range b.moneyOps {
		known := d.done >= 0 && d.done < end
		switch {
		case d.invoked >= end || !d.concerns(account, known && d.rejected):
		case known:
			outcome := outcomeOK
			if d.rejected {
				outcome = outcomeRejected
			}
			ops = append(ops, newPorcupineOp(d, outcome, d.invoked, int64(d.done)))
		case withUnknown:
			ops = append(ops, newPorcupineOp(d, outcomeUnknown, d.invoked, math.MaxInt64))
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

// concerns says whether a deed matters for an account. A refusal does if the account alone decided it.
func (d *moneyOp) concerns(account int, rejected bool) bool {
	switch {
	case account == allAccounts:
		return true
	case rejected:
		return account == d.from && d.kind != "refund"
	}
	return account == d.from || account == d.to
}

type outcome uint8

const (
	outcomeOK outcome = iota
	outcomeRejected
	outcomeUnknown
)

// bankModel is a bank with one operation after the other, of one account or all.
type bankModel struct {
	account    int
	ops        []porcupine.Operation
	numHolds   int
	stepsLeft  int // left
	statesLeft int // states that may still be kept
}

// bankState is what a bank has. The status of hold n is byte n of holds; the text is never changed.
type bankState struct {
	balances
	holds string
}

// The statuses of holds. A hold that was refused stays unknown.
const (
	holdUnknown = iota
	holdOpen
	holdCaptured
	holdClosed // voided or refunded
)

func newBankModel(account int, ops []porcupine.Operation, numHolds int) *bankModel {
	const stateBytes = 300 // and what is around it
	return &bankModel{account: account, ops: ops, numHolds: numHolds, stepsLeft: maxSearchSteps,
		statesLeft: maxSearchBytes / (len(ops)/8 + numHolds + stateBytes)}
}

func (m *bankModel) exhausted() bool { return m.stepsLeft < 0 || m.statesLeft < 0 }

func (m *bankModel) porcupineModel() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return bankState{openingBalances(), string(make([]byte, m.numHolds))} },
		Step: func(state, input, output any) (bool, any) {
			if m.stepsLeft--; m.exhausted() {
				return false, state // from here on all fails, and so it ends soon
			}
			before := state.(bankState)
			next, ok := m.step(before, input, output)
			if ok {
				m.statesLeft--
			}
			if !ok || next == before {
				return ok, state // most steps: an interface of its own for each would be half of the work
			}
			return true, next
		},
	}
}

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

// tracks says whether the model knows the account; of others nothing is demanded.
func (m *bankModel) tracks(account int) bool { return m.account == allAccounts || m.account == account }

// canPay says whether the account has so much available.
func (m *bankModel) canPay(s *bankState, account int, amount int64) bool {
	return !m.tracks(account) || s.balances[account].available() >= amount
}

// apply returns the state after a deed; false if it must be refused. A hold's status is its payer's.
func (m *bankModel) apply(s bankState, d *moneyOp) (next bankState, ok bool) {
	var before, after byte
	h := d.hold
	switch d.kind {
	case "transfer":
		ok = m.canPay(&s, d.from, d.amount)
	case "hold":
		h, before, after = d, holdUnknown, holdOpen
		ok = m.canPay(&s, d.from, d.amount)
	case "capture":
		before, after, ok = holdOpen, holdCaptured, true
	case "void":
		before, after, ok = holdOpen, holdClosed, true
	case "refund":
		before, after = holdCaptured, holdClosed
		ok = m.canPay(&s, d.to, d.amount)
	}
	if !ok {
		return s, false
	}
	if d.kind != "transfer" && m.tracks(d.from) {
		if h == nil || s.holds[h.holdNumber] != before {
			return s, false
		}
		holds := []byte(s.holds)
		holds[h.holdNumber] = after
		s.holds = string(holds)
	}
	for _, i := range [...]int{d.from, d.to} {
		if m.tracks(i) {
			posted, held := d.effectOn(i)
			s.balances[i].Posted += posted
			s.balances[i].Held += held
		}
	}
	return s, true
}
