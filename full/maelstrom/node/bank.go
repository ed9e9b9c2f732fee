// This is pay's ledger on pay's log, run as a Maelstrom node for the bank workload. Package
// pay/ledger keeps pay's balances, and package internal/sharedlog replicates it. Here the same code
// runs on seq-kv, so that the harness can test it under partitions.
//
// The idea is the same as in counter.go, which you should read first: every node applies the same
// log to the same state machine. Here the state machine is a ledger, which rejects overdrafts. The
// ledger uses each request's ID as an idempotency key, so that a retry cannot move money twice.
//
// Bank.Calls translates the workload's requests into ledger requests. Bank.Prepare and Bank.Apply
// pass those to the ledger. Read pay/ledger/ledger.go next. bank_request.go parses and validates
// the clients' messages, and bank_shards.go moves money between shards.

package node

import (
	"maps"
	"reflect"
	"slices"

	"dongne/full/internal/sharedlog"
	"dongne/full/maelstrom/rawjson"
	"dongne/full/pay/ledger"
)

const (
	bankCash       = "bank:cash"          // the account that funds the opening balances
	bankFees       = "bank:fees"          // pays a fee with each transfer if there are several shards
	bankDailyLimit = ledger.MaxAmount + 1 // the daily limit of bankFees; see auditDailyTotal
)

func bankSpec() Spec {
	return Spec{
		Name:     "bank",
		Help:     "keeps accounts with pay's ledger (--shards 1) and " + logHelp,
		Requests: []string{"open", "transfer", "hold", "capture", "void", "refund", "read", "forward"},
		New:      startShards,
	}
}

// startShards returns a bank node with the number of shards that --shards specifies.
func startShards(s Start) (Program, error) {
	shards := 1
	var err error
	s.Args, err = cutOption(s.Args, countOption("--shards", &shards, 1, 16))
	if err != nil {
		return nil, err
	}
	program, err := StartBank(s, NewBank(shards))
	if err != nil || shards == 1 {
		return program, err
	}
	n := &shardedNode{onLog: program.(*onLog[BankRequest, BankResult])}
	n.handle = n.handleRequest
	return n, nil
}

// BankMachine is the state machine that a bank node replicates.
type BankMachine = sharedlog.StateMachine[BankRequest, BankResult]

// BankPrepared is the result of preparing one request in a BankMachine.
type BankPrepared = sharedlog.Prepared[BankResult]

// StartBank returns a bank node. It fails if an argument is invalid.
func StartBank(s Start, m BankMachine) (Program, error) { return startLogged(s, m, translateBank) }

// Bank is the state machine of the bank workload. It is pay's ledger, with the same commands, plus
// a map from the names of holds to their ledger IDs. The map is needed because a client refers to a
// hold by the ID of the request that created it, while the ledger assigns its own IDs.
type Bank struct {
	ledger.Machine // the machine of shard 0
	shards         []*ledger.State
	holds          Recent[string, ledger.ID]
	// conflicts has the idempotency keys of the rejected requests for which isConflict was true.
	conflicts Recent[ledger.Key, bool]
}

// NewBank returns a bank without accounts. A bank with several shards must be started with
// startShards, because StartBank alone does not run the steps between shards.
func NewBank(shards int) *Bank {
	m := &Bank{}
	for number := range shards {
		m.shards = append(m.shards, ledger.NewState(number, shards))
	}
	m.State = m.shards[0]
	return m
}

var bankCurrency = ledger.Currency{'K', 'R', 'W'}

// HoldID returns the ledger's id for the hold that a client named, or the zero ID if there is none.
func (m *Bank) HoldID(name string) ledger.ID {
	id, _ := m.holds.Get(name)
	return id
}

// Calls returns the ledger requests that carry out a client's request.
func (m *Bank) Calls(q BankRequest) []ledger.Request {
	request := ledger.Request{Privileged: true, By: "bank", Key: requestKey(q.ID)}
	var reference string
	var fee []ledger.Leg
	if len(m.shards) > 1 {
		// A ledger.Prepare step has no idempotency key, but it carries the transfer's reference.
		// With the request's ID as the reference, applyRequest can derive the key from the step.
		reference = q.ID
		// The fee adds two accounts, so that up to four shards take part in a transfer.
		fee = newMove(bankFees, bankCash, 2).Legs
	}
	switch q.Kind {
	case "open":
		return m.openRequests(q.Accounts)
	case "transfer":
		move := newMove(q.From, q.To, q.Amount)
		move.Reference, move.Memo = reference, reference
		move.Legs = append(move.Legs, fee...)
		if fee != nil && q.Amount%2 == 1 {
			// A transfer is coordinated by the shard of its first paying leg, which is called the
			// home shard. For odd amounts, put the fee's legs first, so that the shard of the
			// client's account is only a participant.
			slices.Reverse(move.Legs)
		}
		request.Action = move
	case "hold":
		hold := &ledger.Hold{Move: *newMove(q.From, q.To, q.Amount)}
		hold.Reference = q.ID
		request.Action = hold
	case "capture":
		request.Action = &ledger.Capture{Transfer: m.HoldID(q.Hold), Reference: reference}
	case "void":
		request.Action = &ledger.Void{Transfer: m.HoldID(q.Hold)}
	case "refund":
		request.Action = &ledger.Refund{Transfer: m.HoldID(q.Hold), Reference: reference}
	}
	return []ledger.Request{request}
}

func requestKey(id string) ledger.Key { return ledger.NewKey("deed", id) }

func newMove(from, to string, amount int64) *ledger.Move {
	legs := []ledger.Leg{{Account: from, Amount: -amount}, {Account: to, Amount: amount}}
	return &ledger.Move{Currency: bankCurrency, Legs: legs}
}

// openRequests returns the ledger requests that open and fund accounts. Repeating them has no effect.
func (m *Bank) openRequests(accounts map[string]int64) []ledger.Request {
	var all []ledger.Request
	add := func(key ledger.Key, action ledger.Action) {
		all = append(all, ledger.Request{Privileged: true, By: "bank", Key: key, Action: action})
	}
	open := func(name string, settings ledger.Settings) {
		action := &ledger.OpenAccount{Account: name, Currency: bankCurrency, Settings: settings}
		add(ledger.NewKey("open", name), action)
	}
	open(bankCash, ledger.Settings{Asset: true})
	if len(m.shards) > 1 {
		open(bankFees, ledger.Settings{Overdraft: true, PerDay: bankDailyLimit})
	}
	for _, name := range slices.Sorted(maps.Keys(accounts)) {
		open(name, ledger.Settings{})
		if accounts[name] > 0 {
			add(ledger.NewKey("fund", name), newMove(bankCash, name, accounts[name]))
		}
	}
	return all
}

// Prepare implements sharedlog.StateMachine. A read sees the state before the slot that is being
// prepared. That state includes everything that had been acknowledged when the read arrived.
func (m *Bank) Prepare(at sharedlog.Position, requests []BankRequest) []BankPrepared {
	prepared := make([]BankPrepared, len(requests))
	holds := map[string]bool{} // the holds that this batch creates
	for i, q := range requests {
		if q.Kind == "hold" {
			holds[q.ID] = true
		}
		switch {
		case holds[q.Hold]:
			prepared[i].Later = true // wait until the ledger has given the hold its ID
		case q.Steps != nil:
			prepared[i].Commands = [][]byte{q.Steps}
		case q.Kind == "read":
			var steps []ledger.Request // these resume the transfers that seem abandoned
			for _, part := range m.inTransit(at.Time - bankRecoveryDelay) {
				steps = append(steps, m.resume(part.transfer)...)
			}
			prepared[i].Done = true
			prepared[i].Result = BankResult{Balances: m.Balances(), Steps: encodeSteps(steps)}
		default:
			prepared[i] = m.PrepareCall(at, m.Calls(q))
		}
	}
	return prepared
}

// PrepareCall lets the ledger prepare requests that take effect together.
func (m *Bank) PrepareCall(at sharedlog.Position, requests []ledger.Request) BankPrepared {
	home := ledger.Machine{State: m.shardFor(&requests[0])}
	p := home.Prepare(at, []*ledger.Call{ledger.NewCall(requests...)})[0]
	if p.Done {
		return BankPrepared{Done: true, Result: m.resultOf(requests, p.Result)}
	}
	return BankPrepared{Commands: p.Commands}
}

// Apply implements sharedlog.StateMachine.
func (m *Bank) Apply(b *sharedlog.Batch) []BankResult {
	at := sharedlog.Position{Slot: b.Slot, Time: b.Time}
	results := make([]BankResult, len(b.Commands))
	for i, command := range b.Commands {
		requests, err := ledger.Decode(command.Data)
		if err != nil {
			b.Unreadable = err
			return nil
		}
		var applied []ledger.Result
		for _, q := range requests {
			applied = append(applied, m.applyRequest(at, q))
		}
		results[i] = m.resultOf(requests, applied)
	}
	// An audit reads the entire history, so it runs only at slots 1, 2, 4, 8 and so on.
	slotIsPowerOfTwo := b.Slot&(b.Slot-1) == 0
	if len(m.shards) > 1 && slotIsPowerOfTwo {
		m.audit()
	}
	return results
}

// applyRequest applies a client's request, or a step of a transfer between shards, on the shard
// that is responsible for it. If the request's idempotency key belongs to another shard,
// applyRequest first reserves the key there.
func (m *Bank) applyRequest(at sharedlog.Position, q ledger.Request) ledger.Result {
	s := m.shardFor(&q)
	keyShard := m.shards[ledger.KeyShard(&q, len(m.shards))]
	if q.Key != (ledger.Key{}) && keyShard != s {
		use := ledger.Request{Key: q.Key, Action: &ledger.UseKey{Fingerprint: q.Fingerprint()}}
		if result := keyShard.Apply(at, []ledger.Request{use})[0]; result.Rejection != 0 {
			return result
		}
	}
	result := s.Apply(at, []ledger.Request{q})[0]
	hold, isHold := q.Action.(*ledger.Hold)
	switch {
	case result.Replayed:
	case m.isConflict(&q, result):
		if prepare, ok := q.Action.(*ledger.Prepare); ok {
			q.Key = requestKey(prepare.Reference)
		}
		m.conflicts.Add(q.Key, true)
	case isHold && result.Rejection == 0:
		m.holds.Add(hold.Reference, transferID(s, result.Record))
	}
	return result
}

func transferID(s *ledger.State, record uint32) ledger.ID {
	id, _ := ledger.ParseTransfer(s.TransferAsCreated(record).ID) // the ledger's own IDs are valid
	return id
}

// resultOf combines the ledger's results into one BankResult. It has the last rejection among them,
// and the steps between shards that must run next.
func (m *Bank) resultOf(requests []ledger.Request, results []ledger.Result) (out BankResult) {
	var steps []ledger.Request
	for i, result := range results {
		q := &requests[i]
		steps = append(steps, m.nextStep(q, result)...)
		legs := q.Subject().Legs
		if result.Rejection == ledger.InsufficientFunds && legs != nil && legs[result.Leg].Amount > 0 {
			panic("node: the ledger reports that a payee has insufficient funds")
		}
		if result.Rejection != 0 {
			out.Refused = ledger.Explain(q, result)
			out.Conflict, _ = m.conflicts.Get(q.Key)
		}
	}
	out.Steps = encodeSteps(steps)
	return out
}

// encodeSteps encodes the steps as one ledger command. It returns nil if there are no steps. It
// panics if decoding the command does not give the same steps, which means that the ledger's
// encoding has lost a field.
func encodeSteps(steps []ledger.Request) []byte {
	if len(steps) == 0 {
		return nil
	}
	command := ledger.Encode(steps)
	if decoded, _ := ledger.Decode(command); !reflect.DeepEqual(decoded, steps) {
		panic("node: a step between shards changes when it is encoded and decoded")
	}
	return command
}

// Balances returns the posted balance and the held amount of each client's account.
func (m *Bank) Balances() map[string][2]int64 {
	all := map[string][2]int64{}
	for _, s := range m.shards {
		// The limit leaves room for bankCash and bankFees.
		accounts, _ := s.Accounts(0, "bank", maxBankAccounts+2)
		for _, a := range accounts {
			if isClientAccount(a.ID) {
				all[a.ID] = [2]int64{Amount(a.Posted), Amount(a.Held)}
			}
		}
	}
	m.addTransit(all)
	return all
}

// Snapshot implements sharedlog.StateMachine. It returns no snapshot, because a bank always reads
// its log from the start.
func (m *Bank) Snapshot() ([]byte, bool) { return nil, false }

// Amount converts a ledger.Money to a number. The bank's currency has no fractional unit, so the
// number is an integer.
func Amount(m ledger.Money) int64 { return rawjson.Unmarshal[int64]([]byte(m.Amount)) }
