package ledger

// EventVisibleTo reports whether a user may see an event. An account event is visible to the
// account's owner. A transfer event is visible to the caller who requested it, to its recipient, to
// the owners of its accounts, and to everyone who may see its parent. For example, the payer of a
// hold sees its captures. The owner of a company account does not count as an owner.
//
// This shard cannot see who owns another shard's accounts. If visible is false, remoteAccounts lists
// the event's accounts in other shards, and the event is visible if the user owns one of them.
func (s *State) EventVisibleTo(event uint32, user string) (visible bool, remoteAccounts []string) {
	userIndex := s.userByName[user]
	isUser := func(n uint32) bool { return userIndex != 0 && n == userIndex }
	ownsAccount := func(n uint32) bool {
		return isUser(s.accounts[n].owner) && !s.accounts[n].isCompany()
	}

	// Check the event's record, then its parent, and so on.
	for rec := event; rec != 0; {
		r := s.record(rec)
		rec = r.parent
		if r.account != 0 {
			return ownsAccount(r.account), nil
		}
		if isUser(r.by) {
			return true, nil
		}
		for i := range uint32(r.postingCount) {
			if ownsAccount(s.posting(r.firstPosting + i).account) {
				return true, nil
			}
		}
		d := s.decodeDetails(r.detailsRef)
		if user != "" && d.Recipient == user {
			return true, nil
		}
		for _, leg := range d.Legs {
			if !s.isLocal(leg.Account) {
				remoteAccounts = append(remoteAccounts, leg.Account)
			} else if n := s.findAccount(leg.Account); n != 0 && ownsAccount(n) {
				return true, nil
			}
		}
	}
	return false, remoteAccounts
}

// AuthorizingAccount returns the account whose owner is allowed to perform a [Capture] or [Void].
// That is the payer's account for the capture of an escrow or the void of a claimable, and otherwise
// the payee's. It returns "" for any other action, for a transfer that is not in this shard, and if
// no account can authorize the caller.
//
// If the account is in another shard, the caller must check its owner there and then mark the
// request as Privileged.
func (s *State) AuthorizingAccount(q *Request) string {
	switch action := q.Action.(type) {
	case *Capture:
		if s.capturesOwnCompanyHold(q.By, action) {
			return ""
		}
		r, _ := s.findRecord(action.Transfer)
		if p := s.findPayment(r.number); p != nil {
			return s.capturingAccount(r.number, p)
		}
	case *Void:
		r, _ := s.findRecord(action.Transfer)
		if p := s.findPayment(r.number); p != nil {
			if r.kind == recClaimable {
				return p.payer
			}
			return p.payee
		}
	}
	return ""
}
