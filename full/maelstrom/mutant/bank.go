package mutant

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/maelstrom/node"
	"dongne/full/pay/ledger"
)

// bankMutants returns the mutants of the bank workload. Most have a flawed state machine, and one
// writes to its store incorrectly.
func bankMutants() []Mutant {
	// The arguments set the Mutant's fields Name, Description, Nemesis, Rule and Spec, in that order. An
	// empty nemesis means that the bug shows without faults.
	mutant := func(name, description, nemesis, rule string, spec node.Spec) Mutant {
		return Mutant{name, "bank", description, nemesis, rule, spec, correct("bank")}
	}
	withCalls := func(calls func(*node.Bank, node.BankRequest) []ledger.Request) node.Spec {
		return withMachine("bank", node.StartBank, func(node.Start) node.BankMachine {
			return &wrongCallsBank{node.NewBank(1), calls}
		})
	}
	// A node normally forwards its requests to another node. With its peers hidden it cannot, so
	// all nodes compete for the same slots of the shared log.
	competing := withStart(correct("bank"), hidePeers)
	competing.Name += ", without forwarding"
	return []Mutant{
		mutant("bank-debit-first", "applies debits immediately but credits in groups of three",
			"kill", "torn",
			withMachine("bank", node.StartBank, func(node.Start) node.BankMachine {
				return &debitFirstBank{Bank: node.NewBank(1)}
			})),
		mutant("bank-spends-holds", "lets an account spend money that is on hold",
			"", "overdrawn", withCalls(spendHolds)),
		mutant("bank-captures-voided", "captures a hold that was already voided",
			"", "ended-twice", withCalls(captureVoided)),
		mutant("bank-refunds-twice", "refunds the same payment twice",
			"", "ended-twice", withCalls(refundAgain)),
		mutant("bank-keyless", "treats a retried request as a new one", "", "wrong-effect",
			withMachine("bank", node.StartBank, func(s node.Start) node.BankMachine {
				return &wrongCallsBank{node.NewBank(1), withFreshKeys(s)}
			})),
		{
			Name:        "bank-reads-and-writes",
			Workload:    "bank",
			Description: "claims a log slot with a read and a write instead of cas",
			Rule:        "wrong-effect",
			Spec: wrap(competing, func(p node.Program, _ node.Start) node.Program {
				return &readThenWrite{Program: p, pending: map[int64]*pendingCAS{}}
			}),
			Twin: competing,
		},
		mutant("bank-old-reads", "returns balances that are one log entry old while it is busy",
			"", "no-order",
			withMachine("bank", node.StartBank, func(node.Start) node.BankMachine {
				return &staleBank{Bank: node.NewBank(1)}
			})),
	}
}

// prepareWith is like node.Bank.Prepare, but it uses the given function to translate each client
// request into ledger requests.
func prepareWith(m *node.Bank, at sharedlog.Position, requests []node.BankRequest,
	calls func(node.BankRequest) []ledger.Request) []node.BankPrepared {
	prepared := make([]node.BankPrepared, len(requests))
	for i, q := range requests {
		// A request that refers to a hold created in this batch must wait for the next batch.
		createsHold := func(other node.BankRequest) bool { return other.Kind == "hold" && other.ID == q.Hold }
		switch {
		case slices.ContainsFunc(requests[:i], createsHold):
			prepared[i].Later = true
		case q.Kind == "read":
			prepared[i] = m.Prepare(at, requests[i:i+1])[0]
		default:
			prepared[i] = m.PrepareCall(at, calls(q))
		}
	}
	return prepared
}

// A wrongCallsBank translates client requests into the wrong ledger requests.
type wrongCallsBank struct {
	*node.Bank
	calls func(*node.Bank, node.BankRequest) []ledger.Request
}

// Prepare implements sharedlog.StateMachine.
func (m *wrongCallsBank) Prepare(at sharedlog.Position, requests []node.BankRequest) []node.BankPrepared {
	return prepareWith(m.Bank, at, requests, func(q node.BankRequest) []ledger.Request {
		return m.calls(m.Bank, q)
	})
}

// ledgerCall returns the correct ledger requests for the client request q. Together they are one
// call to the ledger. isNew reports whether the call's idempotency key is still unused.
func ledgerCall(m *node.Bank, q node.BankRequest) (call []ledger.Request, isNew bool) {
	call = m.Calls(q)
	_, known := m.State.Replay(&call[0])
	return call, !known
}

// lookUpHold returns a hold with its payer and payee. The accounts are "" if the hold does not
// exist.
func lookUpHold(m *node.Bank, hold string) (t ledger.Transfer, from, to string) {
	t, known := m.State.Transfer(m.HoldID(hold))
	if !known {
		return t, "", ""
	}
	return t, t.Legs[0].Account, t.Legs[1].Account
}

// spendHolds opens all accounts with overdraft allowed, so that the ledger does not check their
// funds. It then checks the funds itself, but ignores that some of the money is on hold.
func spendHolds(m *node.Bank, q node.BankRequest) []ledger.Request {
	call, isNew := ledgerCall(m, q)
	if q.Kind == "open" {
		for i := range call {
			if open, ok := call[i].Action.(*ledger.OpenAccount); ok {
				open.Settings.Overdraft = true
			}
		}
		return call
	}
	payer, amount := q.From, q.Amount
	if q.Kind == "refund" {
		t, _, to := lookUpHold(m, q.Hold)
		payer = to
		if to != "" {
			amount = node.Amount(t.Amount)
		}
	}
	// A balance is a pair, whose first element is the account's total.
	if funds, ok := m.Balances()[payer]; isNew && ok && funds[0] < amount {
		call[0].Action = &ledger.Void{} // the ledger rejects this, because it names no transfer
	}
	return call
}

// captureVoided pays out a hold even though it was voided.
func captureVoided(m *node.Bank, q node.BankRequest) []ledger.Request {
	call, isNew := ledgerCall(m, q)
	if t, from, to := lookUpHold(m, q.Hold); isNew && q.Kind == "capture" && t.Status == "voided" {
		return replaceWithTransfer(m, call, from, to, t)
	}
	return call
}

// refundAgain refunds a hold even though it was already refunded.
func refundAgain(m *node.Bank, q node.BankRequest) []ledger.Request {
	call, isNew := ledgerCall(m, q)
	t, from, to := lookUpHold(m, q.Hold)
	if isNew && q.Kind == "refund" && t.Status == "captured" && t.Refunded.Amount == t.Amount.Amount {
		return replaceWithTransfer(m, call, to, from, t)
	}
	return call
}

// replaceWithTransfer returns a plain transfer of the hold's amount, to use in place of the given
// call. The transfer has that call's idempotency key.
func replaceWithTransfer(
	m *node.Bank, call []ledger.Request, from, to string, hold ledger.Transfer,
) []ledger.Request {
	other := m.Calls(node.BankRequest{Kind: "transfer", From: from, To: to, Amount: node.Amount(hold.Amount)})
	other[0].Key = call[0].Key
	return other
}

// withFreshKeys gives every call a new idempotency key, so that a retry is applied again.
func withFreshKeys(s node.Start) func(*node.Bank, node.BankRequest) []ledger.Request {
	count := 0
	return func(m *node.Bank, q node.BankRequest) []ledger.Request {
		call := m.Calls(q)
		if q.Kind != "open" {
			count++
			call[0].Key = ledger.NewKey("keyless", fmt.Sprint(s.ID, s.Incarnation, count))
		}
		return call
	}
}

// A debitFirstBank logs only the debit of a transfer. It keeps the credit in memory until several
// credits have accumulated. Meanwhile, it adds these credits to the balances that it returns. If
// the node is killed before it logs the credits, the money is lost.
type debitFirstBank struct {
	*node.Bank
	owedCredits     []ledger.Request // credits that are not in the log yet
	preparedDebits  []ledger.Request // the debits in the current batch
	preparedCredits []ledger.Request // the credit for each of preparedDebits
	payingCount     int              // how many of owedCredits are in the current batch
}

const (
	suspenseAccount = "bank:limbo" // holds the money between debit and credit
	maxOwedCredits  = 2            // if more credits are owed, all of them are logged
)

// splitTransfer splits a transfer in two: the debit moves the money into the suspense account, and
// the credit moves it from there to the payee.
func (m *debitFirstBank) splitTransfer(q node.BankRequest) (debit, credit ledger.Request) {
	toSuspense, fromSuspense := q, q
	toSuspense.To, fromSuspense.From = suspenseAccount, suspenseAccount
	debit, credit = m.Calls(toSuspense)[0], m.Calls(fromSuspense)[0]
	credit.Key = ledger.NewKey("credit", q.ID)
	return debit, credit
}

// Prepare implements sharedlog.StateMachine.
func (m *debitFirstBank) Prepare(at sharedlog.Position, requests []node.BankRequest) []node.BankPrepared {
	m.Abandon()
	prepared := prepareWith(m.Bank, at, requests, func(q node.BankRequest) []ledger.Request {
		switch q.Kind {
		case "open":
			q.Accounts = maps.Clone(q.Accounts)
			q.Accounts[suspenseAccount] = 0
		case "transfer":
			debit, credit := m.splitTransfer(q)
			m.preparedDebits = append(m.preparedDebits, debit)
			m.preparedCredits = append(m.preparedCredits, credit)
			return []ledger.Request{debit}
		}
		return m.Calls(q)
	})
	for i := range prepared {
		p := &prepared[i]
		if p.Result.Balances != nil {
			m.addOwedCredits(p.Result.Balances)
		}
		if len(p.Commands) > 0 && m.payingCount+maxOwedCredits < len(m.owedCredits) {
			m.payingCount = len(m.owedCredits)
			p.Commands = append([][]byte{ledger.Encode(m.owedCredits)}, p.Commands...)
		}
	}
	return prepared
}

// addOwedCredits changes the given balances to look as if the owed credits had been paid.
func (m *debitFirstBank) addOwedCredits(balances map[string][2]int64) {
	delete(balances, suspenseAccount)
	for _, credit := range m.owedCredits {
		leg := credit.Subject().Legs[1]
		balances[leg.Account] = [2]int64{balances[leg.Account][0] + leg.Amount, balances[leg.Account][1]}
	}
}

// Apply implements sharedlog.StateMachine.
func (m *debitFirstBank) Apply(b *sharedlog.Batch) []node.BankResult {
	results := m.Bank.Apply(b)
	m.owedCredits = slices.Clone(m.owedCredits[m.payingCount:])
	for i := range m.preparedDebits {
		if result, known := m.State.Replay(&m.preparedDebits[i]); known && result.Rejection == 0 {
			m.rememberCredit(m.preparedCredits[i])
		}
	}
	m.Abandon()
	return results
}

// rememberCredit adds a credit to owedCredits, unless it is already there or has been paid.
func (m *debitFirstBank) rememberCredit(credit ledger.Request) {
	_, paid := m.State.Replay(&credit)
	isOwed := slices.ContainsFunc(m.owedCredits, func(o ledger.Request) bool {
		return o.Key == credit.Key
	})
	if !paid && !isOwed {
		m.owedCredits = append(m.owedCredits, credit)
	}
}

// Abandon discards the current batch. The replica calls it when a batch is not written.
func (m *debitFirstBank) Abandon() { m.preparedDebits, m.preparedCredits, m.payingCount = nil, nil, 0 }

// A staleBank returns stale balances. For the duration of staleWindow after each log entry, reads
// see the balances from before that entry.
type staleBank struct {
	*node.Bank
	previous, current map[string][2]int64
	lastEntryAt       int64
}

const staleWindow = int64(time.Second)

// Prepare implements sharedlog.StateMachine.
func (m *staleBank) Prepare(at sharedlog.Position, requests []node.BankRequest) []node.BankPrepared {
	prepared := m.Bank.Prepare(at, requests)
	for i := range prepared {
		shown := &prepared[i].Result.Balances
		if *shown != nil && len(m.previous) > 0 && at.Time < m.lastEntryAt+staleWindow {
			*shown = m.previous
		}
	}
	return prepared
}

// Apply implements sharedlog.StateMachine.
func (m *staleBank) Apply(b *sharedlog.Batch) []node.BankResult {
	results := m.Bank.Apply(b)
	m.previous, m.current = m.current, m.Balances()
	m.lastEntryAt = b.Time
	return results
}

// readThenWrite replaces each cas (compare-and-set) request of the wrapped Program with a read,
// followed by a write if the key does not exist. Two nodes can then both create the same slot of
// the shared log.
type readThenWrite struct {
	node.Program
	pending map[int64]*pendingCAS // by msg_id
	out     node.Outbox
}

type pendingCAS struct {
	store      string
	key, value any
	delayed    bool // the extra read that delays the write has been sent
}

// Ready implements Program.
func (p *readThenWrite) Ready(now time.Duration) node.Output {
	out := p.Program.Ready(now)
	for i, m := range out.Send {
		if b, ok := m.Body.(node.Body); ok && b["type"] == "cas" {
			p.pending[b["msg_id"].(int64)] = &pendingCAS{store: m.To, key: b["key"], value: b["to"]}
			out.Send[i].Body = node.Body{"type": "read", "msg_id": b["msg_id"], "key": b["key"]}
		}
	}
	out.Send = append(out.Send, p.out.Ready(now).Send...)
	return out
}

// Receive implements Program.
func (p *readThenWrite) Receive(now time.Duration, src string, data json.RawMessage) {
	r, errBody := node.ParseRequest(src, data)
	if errBody != nil || r.InReplyTo == nil || p.pending[*r.InReplyTo] == nil {
		p.Program.Receive(now, src, data)
		return
	}
	id := *r.InReplyTo
	switch cas := p.pending[id]; {
	case src != cas.store:
		p.Program.Receive(now, src, data)
	case r.Type == "write_ok":
		p.Program.Receive(now, src, fmt.Appendf(nil, `{"type":"cas_ok","in_reply_to":%d}`, id))
	case r.Type == "read_ok":
		p.Program.Receive(now, src,
			fmt.Appendf(nil, `{"type":"error","code":%d,"in_reply_to":%d}`, node.CodePreconditionFailed, id))
	case r.Code == node.CodeKeyDoesNotExist && !cas.delayed:
		// An extra round trip gives other nodes time to interfere.
		cas.delayed = true
		p.out.Send(cas.store, node.Body{"type": "read", "msg_id": id, "key": "nothing"})
	case r.Code == node.CodeKeyDoesNotExist:
		p.out.Send(cas.store, node.Body{"type": "write", "msg_id": id, "key": cas.key, "value": cas.value})
	}
}
