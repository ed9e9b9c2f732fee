package mutant

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"dongne/internal/sharedlog"
	"dongne/maelstrom/node"
	"dongne/pay/ledger"
)

// The bank's mutants are a bank with another machine, or one that speaks otherwise with its store.
func bankMutants() []Mutant {
	mutant := func(name, description, nemesis, rule string, spec node.Spec) Mutant {
		return Mutant{name, "bank", description, nemesis, rule, spec, correct("bank")}
	}
	withCalls := func(calls func(*node.Bank, node.BankRequest) []ledger.Request) node.Spec {
		return withMachine("bank", node.StartBank, func(node.Start) node.BankMachine {
			return &wrongCallsBank{node.NewBank(1), calls}
		})
	}
	competing := withStart(correct("bank"), hidePeers) // no node forwards, so all compete for the same slots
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
		{"bank-reads-and-writes", "bank", "claims a log slot with a read and a write instead of cas",
			"", "wrong-effect",
			wrap(competing, func(p node.Program, _ node.Start) node.Program {
				return &readThenWrite{Program: p, pending: map[int64]*pendingCAS{}}
			}), competing},
		mutant("bank-old-reads", "returns balances that are one log entry old while it is busy",
			"", "no-order",
			withMachine("bank", node.StartBank, func(node.Start) node.BankMachine {
				return &staleBank{Bank: node.NewBank(1)}
			})),
	}
}

// prepareWith prepares requests as a bank does, but with the ledger requests that calls returns.
func prepareWith(m *node.Bank, at sharedlog.Position, requests []node.BankRequest,
	calls func(node.BankRequest) []ledger.Request) []node.BankPrepared {
	prepared := make([]node.BankPrepared, len(requests))
	for i, q := range requests {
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

// wrongCallsBank is a bank that asks the ledger for something else than it should.
type wrongCallsBank struct {
	*node.Bank
	calls func(*node.Bank, node.BankRequest) []ledger.Request
}

// Prepare implements sharedlog.StateMachine.
func (m *wrongCallsBank) Prepare(at sharedlog.Position, requests []node.BankRequest) []node.BankPrepared {
	return prepareWith(m.Bank, at, requests, func(q node.BankRequest) []ledger.Request { return m.calls(m.Bank, q) })
}

// ledgerCall returns a request's call, and whether its key is new.
func ledgerCall(m *node.Bank, q node.BankRequest) (call []ledger.Request, isNew bool) {
	call = m.Calls(q)
	_, known := m.State.Replay(&call[0])
	return call, !known
}

// lookUpHold returns who pays a hold, and who gets it; "" if there is no such hold.
func lookUpHold(m *node.Bank, hold string) (t ledger.Transfer, from, to string) {
	t, known := m.State.Transfer(m.HoldID(hold))
	if !known {
		return t, "", ""
	}
	return t, t.Legs[0].Account, t.Legs[1].Account
}

// spendHolds lets the ledger overdraw accounts, and looks itself whether there is enough; what is held is overlooked.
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
	if funds, ok := m.Balances()[payer]; isNew && ok && funds[0] < amount {
		call[0].Action = &ledger.Void{} // of what there is not: it is refused
	}
	return call
}

// captureVoided moves the money of a hold that was voided.
func captureVoided(m *node.Bank, q node.BankRequest) []ledger.Request {
	call, isNew := ledgerCall(m, q)
	if t, from, to := lookUpHold(m, q.Hold); isNew && q.Kind == "capture" && t.Status == "voided" {
		return replaceWithTransfer(m, call, from, to, t)
	}
	return call
}

// refundAgain moves back the money of a hold that was refunded.
func refundAgain(m *node.Bank, q node.BankRequest) []ledger.Request {
	call, isNew := ledgerCall(m, q)
	t, from, to := lookUpHold(m, q.Hold)
	if isNew && q.Kind == "refund" && t.Status == "captured" && t.Refunded.Amount == t.Amount.Amount {
		return replaceWithTransfer(m, call, to, from, t)
	}
	return call
}

// replaceWithTransfer returns a transfer of a hold's amount, under the key of another call.
func replaceWithTransfer(m *node.Bank, call []ledger.Request, from, to string, hold ledger.Transfer) []ledger.Request {
	other := m.Calls(node.BankRequest{Kind: "transfer", From: from, To: to, Amount: node.Amount(hold.Amount)})
	other[0].Key = call[0].Key
	return other
}

// withFreshKeys gives every call a key of its own.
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

// debitFirstBank writes only the debit of a transfer: the credit is owed, and written when there are some. Until then its reads
// show it as if it were there. A crash in between leaves nobody who knows of it.
type debitFirstBank struct {
	*node.Bank
	owedCredits     []ledger.Request // credits
	preparedDebits  []ledger.Request // that were prepared
	preparedCredits []ledger.Request // of these
	payingCount     int              // so many of owed were prepared
}

const (
	suspenseAccount = "bank:limbo" // has what was debited
	maxOwedCredits  = 2            // credits that wait for more
)

func (m *debitFirstBank) splitTransfer(q node.BankRequest) (debit, credit ledger.Request) {
	in, out := q, q
	in.To, out.From = suspenseAccount, suspenseAccount
	debit, credit = m.Calls(in)[0], m.Calls(out)[0]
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
			m.preparedDebits, m.preparedCredits = append(m.preparedDebits, debit), append(m.preparedCredits, credit)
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

// addOwedCredits shows credits that are owed.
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

// rememberCredit remembers a credit once.
func (m *debitFirstBank) rememberCredit(credit ledger.Request) {
	_, paid := m.State.Replay(&credit)
	if !paid && !slices.ContainsFunc(m.owedCredits, func(o ledger.Request) bool { return o.Key == credit.Key }) {
		m.owedCredits = append(m.owedCredits, credit)
	}
}

// Abandon forgets what was prepared. The replica calls it when a batch is not written.
func (m *debitFirstBank) Abandon() { m.preparedDebits, m.preparedCredits, m.payingCount = nil, nil, 0 }

// staleBank shows what there was before the last entry, if that is not old.
type staleBank struct {
	*node.Bank
	previous, current map[string][2]int64
	lastEntryAt       int64 // of the last entry
}

const staleWindow = int64(time.Second)

// Prepare implements sharedlog.StateMachine.
func (m *staleBank) Prepare(at sharedlog.Position, requests []node.BankRequest) []node.BankPrepared {
	prepared := m.Bank.Prepare(at, requests)
	for i := range prepared {
		if shown := &prepared[i].Result.Balances; *shown != nil && len(m.previous) > 0 && at.Time < m.lastEntryAt+staleWindow {
			*shown = m.previous
		}
	}
	return prepared
}

// Apply implements sharedlog.StateMachine.
func (m *staleBank) Apply(b *sharedlog.Batch) []node.BankResult {
	results := m.Bank.Apply(b)
	m.previous, m.current, m.lastEntryAt = m.current, m.Balances(), b.Time
	return results
}

// readThenWrite lets a program that creates slots by cas read them first, and if there is nothing write them.
type readThenWrite struct {
	node.Program
	pending map[int64]*pendingCAS // by msg_id
	out     node.Outbox
}

type pendingCAS struct {
	store      string
	key, value any
	delayed    bool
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
	case r.Code == node.CodeKeyDoesNotExist && !cas.delayed: // it takes its time, so that others can come in between
		cas.delayed = true
		p.out.Send(cas.store, node.Body{"type": "read", "msg_id": id, "key": "nothing"})
	case r.Code == node.CodeKeyDoesNotExist:
		p.out.Send(cas.store, node.Body{"type": "write", "msg_id": id, "key": cas.key, "value": cas.value})
	}
}
