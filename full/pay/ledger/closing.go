package ledger

import "slices"

// An account must stay open while a hold can still pay it. Apply cannot enforce this rule, because
// older logs contain requests that closed such accounts, and replaying a log must give the same
// result. Instead, [Machine.Prepare] checks the holds in the account's own shard, and package node
// checks the holds in other shards. Neither check writes its rejection to the log.

// AccountToClose returns the ID of the account that a request asks to close. It returns "" if the
// request does not close an account, or if the account is already closed. It also returns "" if
// Apply would reject the request because of an unknown account, a missing permission or a version
// mismatch.
func (s *State) AccountToClose(q *Request) string {
	change, ok := q.Action.(*ChangeAccount)
	if !ok || !change.closes() || change.authorize(s, q) != 0 || s.IsClosed(change.Account) {
		return ""
	}
	return change.Account
}

// IsClosed reports whether this shard has a closed account with the given ID.
func (s *State) IsClosed(account string) bool {
	n := s.findAccount(account)
	return n != 0 && s.accounts[n].isClosed()
}

// HasHoldFor reports whether a hold in this shard could still pay the account. The account can be
// in any shard. A hold whose last capture is still settling counts too, because the hold reopens if
// that capture fails.
func (s *State) HasHoldFor(account string) bool { return s.holdsByPayee[account] > 0 }

// countHold adds delta to the number of holds for p's payee. It does nothing unless p is an open
// hold.
func (s *State) countHold(p *payment, delta int) {
	if p.status != statusHeld {
		return
	}
	s.holdsByPayee[p.payee] += delta
	if s.holdsByPayee[p.payee] == 0 {
		delete(s.holdsByPayee, p.payee)
	}
}

// requestsHoldFor reports whether one of the calls asks for a hold that involves the account.
func requestsHoldFor(calls []*Call, account string) bool {
	isHold := func(q Request) bool {
		hold, ok := q.Action.(*Hold)
		return ok && hasAccountLeg(hold.Legs, account)
	}
	return slices.ContainsFunc(calls, func(call *Call) bool {
		return slices.ContainsFunc(call.Requests, isHold)
	})
}
