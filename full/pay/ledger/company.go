package ledger

import "slices"

// A company account is an asset account, or an overdraft account that is not a wallet. It can pay
// any amount, so only a privileged request may use it. Its owner is merely the user who opened it.
// Every other account with an owner is a personal account.
//
// Apply lets an owner use any account, because older logs contain such requests and must replay to
// the same results. [Machine.Prepare] keeps new ones out of the log.

func (a *account) isCompany() bool {
	if !a.isAsset() && !a.allowsOverdraft() {
		return false
	}
	_, _, isWallet := parseUserAccount(a.id)
	return !isWallet
}

// BelongsTo reports whether an account is in this shard and is a personal account of the user.
func (s *State) BelongsTo(account, user string) bool {
	n := s.findAccount(account)
	return n != 0 && user != "" && s.ownerName(s.accounts[n]) == user && !s.accounts[n].isCompany()
}

// isFromUser reports whether q comes from a caller who is not privileged. The service's own steps,
// such as Decide, have no caller.
func (q *Request) isFromUser() bool { return !q.Privileged && q.By != "" }

// misusesCompanyAccount reports whether q is not privileged, and relies on the fact that its caller
// opened a company account in this shard or placed a hold on one.
func (s *State) misusesCompanyAccount(q *Request) bool {
	if !q.isFromUser() {
		return false
	}
	opened := func(account string) bool {
		n := s.findAccount(account)
		return n != 0 && s.accounts[n].isCompany() && s.ownerName(s.accounts[n]) == q.By
	}
	switch action := q.Action.(type) {
	case *ChangeAccount:
		return opened(action.Account)
	case *Capture:
		return s.capturesOwnCompanyHold(q.By, action) || opened(s.AuthorizingAccount(q))
	case *Void:
		return opened(s.AuthorizingAccount(q))
	case *Refund:
		return slices.ContainsFunc(s.refundingAccounts(action), opened)
	}
	return slices.ContainsFunc(q.Subject().Legs, func(leg Leg) bool {
		return leg.Amount < 0 && opened(leg.Account)
	})
}

// capturesOwnCompanyHold reports whether the user placed the hold, and a company account pays it.
// With such a hold, a user could otherwise pay themselves after losing their privilege.
func (s *State) capturesOwnCompanyHold(user string, capture *Capture) bool {
	r, _ := s.findRecord(capture.Transfer)
	p := s.payments[r.number]
	if p == nil || p.status != statusHeld {
		return false
	}
	return s.users[r.by] == user && s.accounts[s.findAccount(p.payer)].isCompany()
}

// refundingAccounts returns the accounts that a refund would debit if it were accepted.
func (s *State) refundingAccounts(refund *Refund) []string {
	var accounts []string
	for _, leg := range refund.Legs {
		accounts = append(accounts, leg.Account)
	}
	if len(accounts) > 0 {
		return accounts
	}
	r, _ := s.findRecord(refund.Transfer)
	p := s.refundablePayment(&r)
	if p == nil {
		return nil
	}
	for _, sh := range p.shares {
		if sh.received > sh.refunded {
			accounts = append(accounts, sh.account)
		}
	}
	return accounts
}

// mayCreateCompanyAccount reports whether q might open a company account, or turn an account into
// one.
func mayCreateCompanyAccount(q Request) bool {
	switch action := q.Action.(type) {
	case *OpenAccount:
		return q.Privileged && (action.Settings.Asset || action.Settings.Overdraft)
	case *ChangeAccount:
		return q.Privileged && action.Settings.Overdraft
	}
	return false
}

// mustStartSlot reports whether earlier calls in the same slot could make misusesCompanyAccount
// miss one of the call's requests. They might create a company account, which afterCreation
// reports, or complete the payment to a company account that a refund then takes back.
func (s *State) mustStartSlot(call *Call, afterCreation bool) bool {
	isCompany := func(n uint32) bool { return s.accounts[n].isCompany() }
	return slices.ContainsFunc(call.Requests, func(q Request) bool {
		if !q.isFromUser() {
			return false
		}
		_, isRefund := q.Action.(*Refund)
		return afterCreation ||
			isRefund && slices.ContainsFunc(s.accountsByOwner[s.userByName[q.By]], isCompany)
	})
}
