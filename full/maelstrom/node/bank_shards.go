// With --shards, the bank runs the two-phase commit of pay/ledger/shards.go. It runs the steps in
// the same order as pay/node/shards.go does. All shards share one log, so that a read is a
// consistent snapshot. Each step is a separate log entry, whose result contains the next step. A
// step can therefore be late, be repeated by several nodes, or be lost when its node is killed.

package node

import (
	"errors"
	"math"
	"slices"
	"time"

	"dongne/full/pay/ledger"
)

// bankRecoveryDelay is how old an unfinished transfer between shards must be before a read treats
// it as abandoned and resumes it.
const bankRecoveryDelay = int64(time.Second)

// shardedNode is a bank node that runs all steps of a request before it replies.
type shardedNode struct {
	*onLog[BankRequest, BankResult]
	// queued holds the submissions to the log that Ready will make. They are queued because the
	// log's callbacks must not submit requests themselves.
	queued []func(now time.Duration)
}

func (n *shardedNode) handleRequest(_ time.Duration, r Request) Body {
	request, reply, errBody := translateBank(CallID{}, r)
	if errBody != nil {
		return errBody
	}
	var run func(q BankRequest)
	run = func(q BankRequest) {
		done := func(result BankResult, err error) {
			switch {
			case err != nil: // an earlier step may have been applied
				n.Reply(r, ErrorBody(CodeCrash, "%v", err))
			case result.Steps != nil:
				run(BankRequest{Steps: result.Steps})
			case q.Steps != nil:
				run(request) // all steps are done, so repeating the request returns its final result
			default:
				n.Reply(r, reply(result))
			}
		}
		n.queued = append(n.queued, func(now time.Duration) { n.log.submit(now, q, done) })
	}
	run(request)
	return nil
}

// Ready implements Program.
func (n *shardedNode) Ready(now time.Duration) Output {
	out := n.onLog.Ready(now)
	for len(n.queued) > 0 {
		n.queued[0](now)
		n.queued = n.queued[1:]
		out.Send = append(out.Send, n.onLog.Ready(now).Send...)
	}
	return out
}

// shardFor returns the shard that applies a request or a step.
func (m *Bank) shardFor(q *ledger.Request) *ledger.State {
	switch action := q.Action.(type) {
	case *ledger.Prepare:
		return m.shards[ledger.ShardOf(action.Legs[0].Account, len(m.shards))]
	case *ledger.Finish:
		s, _ := m.shardToFinish(action.Transfer)
		return s
	}
	return m.shards[ledger.HomeShard(q, len(m.shards))]
}

// shardToFinish returns the first of a transfer's participant shards in which the transfer is still
// pending. If there is none, it returns the last participant and false.
func (m *Bank) shardToFinish(id ledger.ID) (s *ledger.State, pending bool) {
	for _, number := range m.shards[id.Shard].Participants(id) {
		s = m.shards[number]
		if s.Pending(id) {
			return s, true
		}
	}
	return s, false
}

// nextStep returns the step that follows a request or a step, if there is one.
func (m *Bank) nextStep(q *ledger.Request, result ledger.Result) []ledger.Request {
	id := q.Subject().Transfer
	switch action := q.Action.(type) {
	case *ledger.Prepare:
		t, undecided := m.shards[id.Shard].Settlement(id.Record)
		if !undecided {
			break
		}
		shard, _ := m.shardFor(q).Shard()
		i := slices.Index(t.Shards, shard)
		decision := &ledger.Decide{Transfer: id, Commit: result.Rejection == 0}
		if !decision.Commit {
			decision.Code = result.Rejection
			decision.Leg = t.LegIndexes[i][result.Leg]
			decision.Unspend = !action.SkipLimits
		} else if i+1 < len(t.Shards) {
			cancel := result.Record%16 == 0 // cancel a few transfers, to test aborts
			return []ledger.Request{t.PrepareRequest(i+1, cancel)}
		}
		return []ledger.Request{{Action: decision}}
	case *ledger.Decide, *ledger.Finish:
	default: // a client's request
		if result.Record == 0 {
			return nil
		}
		id = transferID(m.shardFor(q), result.Record)
	}
	return m.resume(id)
}

// resume returns the step that continues a transfer: the first Prepare if the transfer is
// undecided, or a Finish if a shard still needs one. It returns nil if the transfer is complete.
func (m *Bank) resume(id ledger.ID) []ledger.Request {
	home := m.shards[id.Shard]
	if t, undecided := home.Settlement(id.Record); undecided {
		// Cancel some captures and refunds (the transfers with SkipLimits), as a void does in pay.
		// Otherwise, no capture would ever abort.
		cancel := t.Prepares[0].SkipLimits && home.Position().Slot%8 == 0
		return []ledger.Request{t.PrepareRequest(0, cancel)}
	}
	finish, decided := home.FinishRequest(id)
	if _, pending := m.shardToFinish(id); decided && pending {
		return []ledger.Request{finish}
	}
	return nil
}

// A transitPart identifies one shard's part in a transfer that is between the two phases of its
// commit.
type transitPart struct {
	shard    int
	transfer ledger.ID
}

// inTransit returns the parts of unfinished transfers that started before the given log time.
func (m *Bank) inTransit(before int64) (parts []transitPart) {
	for number, s := range m.shards {
		for _, record := range s.Settling(before) {
			parts = append(parts, transitPart{number, transferID(s, record)})
		}
		for _, id := range s.Unfinished(before) {
			parts = append(parts, transitPart{number, id})
		}
	}
	return parts
}

// addTransit adds the money that is in transit between shards to the balances, which are pairs of
// posted balance and held amount. The money counts for the payee if the transfer has committed, and
// otherwise for the payer. To clients, a transfer thus takes effect at the moment when it is
// decided.
func (m *Bank) addTransit(balances map[string][2]int64) {
	for _, part := range m.inTransit(math.MaxInt64) {
		home := m.shards[part.transfer.Shard]
		commit, _ := home.Decided(part.transfer)
		t := home.TransferAsCreated(part.transfer.Record)
		for _, leg := range t.Legs {
			funds, isClient := balances[leg.Account]
			amount := Amount(leg.Amount)
			isLocal := ledger.ShardOf(leg.Account, len(m.shards)) == part.shard
			isPayee := amount > 0
			if !isClient || !isLocal || commit != isPayee {
				continue
			}
			funds[0] += max(amount, -amount)
			if t.Kind == "capture" && !commit {
				funds[1] -= amount
			}
			balances[leg.Account] = funds
		}
	}
}

// isConflict reports whether a rejection might have been caused by a cancellation, or by a transfer
// in transit. No serial order of the clients' requests explains such a rejection, so the client
// gets CodeTxnConflict instead of CodePreconditionFailed.
func (m *Bank) isConflict(q *ledger.Request, result ledger.Result) bool {
	subject := q.Subject()
	switch result.Rejection {
	case ledger.Cancelled:
		return true
	case ledger.NotPending:
		home := m.shardFor(q)
		return slices.ContainsFunc(home.Settling(math.MaxInt64), func(record uint32) bool {
			return home.TransferAsCreated(record).Parent == subject.Transfer.Transfer()
		})
	case ledger.InsufficientFunds:
		if subject.Legs == nil { // a refund within a shard does not name its payer
			return m.inTransit(math.MaxInt64) != nil
		}
		payer := subject.Legs[result.Leg].Account
		transit := map[string][2]int64{payer: {}}
		m.addTransit(transit)
		// It is a conflict if some of the payer's money in transit is not on hold, and so could
		// have been spent.
		return transit[payer][0] > transit[payer][1]
	}
	return false
}

// audit panics if the shards violate one of the invariants that the command "pay verify" checks.
func (m *Bank) audit() {
	err := ledger.CheckShards(m.shards)
	for _, s := range m.shards {
		err = errors.Join(err, s.Check())
		auditDailyTotal(s)
	}
	if err != nil {
		panic(err)
	}
}

// auditDailyTotal checks the amount that the ledger has counted toward the daily limit of bankFees
// on the first day. It panics unless that amount equals the fees that were paid.
//
// The ledger reveals the amount only through rejections, so the audit tries two transfers. A
// transfer of exactly the remaining limit must pass the limit check, and then be rejected because
// it overflows the balance. A transfer that is one unit larger must fail the limit check.
func auditDailyTotal(s *ledger.State) {
	fees, found := s.Account(bankFees)
	if !found || fees.Posted.Amount == "0" || s.Position().Time >= int64(24*time.Hour) {
		return
	}
	for excess, want := range []ledger.Code{ledger.BalanceOverflow, ledger.LimitExceeded} {
		// The balance of bankFees is negative, so adding it to the limit gives the remaining limit.
		move := newMove(bankFees, bankCash, bankDailyLimit+Amount(fees.Posted)+int64(excess))
		if s.Apply(s.Position(), []ledger.Request{{By: "bank", Action: move}})[0].Rejection != want {
			panic("node: the daily total of bank:fees differs from the amount that it has paid")
		}
	}
}
