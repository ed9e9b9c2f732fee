package ledger

import (
	"slices"
	"strings"
)

// Retire closes the account of a user who was deleted, even if the account is not empty. A retired
// account accepts no new payments. It can still pay other accounts, so that an operator can pay out
// what is left. Money that is already on its way to the account still arrives. [ChangeAccount] can
// reopen the account.
//
// Retire needs a privileged request. It has no effect on an account that is already closed.
type Retire struct{ Account string }

func (re *Retire) visitFields(c *coder) { c.account(&re.Account) }

func (re *Retire) apply(s *State, q *Request) Result {
	n := s.findAccount(re.Account)
	switch {
	case n == 0 || s.accounts[n].isSystem():
		return reject(AccountUnknown)
	case !q.Privileged:
		return reject(Forbidden)
	case s.accounts[n].isClosed():
		return Result{}
	}
	a := s.touchAccount(n)
	a.flags |= flagClosed | flagRetired
	r := record{kind: recChanged, currency: a.currency, account: n}
	return Result{Record: s.appendRecord(q, r, &details{Settings: a.settings()}, nil)}
}

// Wallets returns the IDs of a user's [UserAccount] accounts in this shard, including closed ones.
func (s *State) Wallets(user string) []string {
	var ids []string
	for _, n := range s.accountsByOwner[s.userByName[user]] {
		id := s.accounts[n].id
		if _, _, ok := parseUserAccount(id); ok {
			ids = append(ids, id)
		}
	}
	return ids
}

// WalletOwners returns the owner of each [UserAccount] account in this shard.
func (s *State) WalletOwners() []string {
	var owners []string
	for _, a := range s.accounts[1:] {
		if user, _, ok := parseUserAccount(a.id); ok {
			owners = append(owners, user)
		}
	}
	return owners
}

// HoldsFor returns this shard's holds that could still pay an account, oldest first.
func (s *State) HoldsFor(account string) []ID {
	if !s.HasHoldFor(account) {
		return nil
	}
	var ids []ID
	for rec, p := range s.payments {
		if p.status == statusHeld && p.payee == account {
			ids = append(ids, s.recordID(rec))
		}
	}
	slices.SortFunc(ids, ID.Compare)
	return ids
}

// AdvanceFeed stores how far pay has read the auth service's feed of deleted users. It changes the
// stored position from From to To, and is rejected with [PreconditionFailed] if the stored position
// is not From. It appends no record, and must not be part of a chain.
type AdvanceFeed struct{ From, To string }

func (a *AdvanceFeed) visitFields(c *coder) {
	// From and To reuse the field bits of Memo and Reference, because few field bits are left.
	c.text(hasMemo, &a.From)
	c.text(hasReference, &a.To)
}

func (a *AdvanceFeed) apply(s *State, _ *Request) Result {
	if s.feedPosition != a.From {
		return reject(PreconditionFailed)
	}
	s.feedPosition = strings.Clone(a.To) // a.To shares memory with the entire command
	return Result{}
}

// FeedPosition returns the position that [AdvanceFeed] has stored, or "" if there is none yet.
func (s *State) FeedPosition() string { return s.feedPosition }
