package ledger

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
)

// TrialBalance contains the total balance for each currency and kind of account. The totals for one
// currency sum to zero. The zero value is empty and ready for [TrialBalance.Add].
type TrialBalance struct {
	sums        map[trialGroup]*big.Int // credits minus debits
	cutoff      int64                   // Rewind removes the postings at or after this log time
	nextPosting uint32                  // the newest posting that is still included in sums
}

// trialGroup identifies one line of a trial balance.
type trialGroup struct {
	currency Currency
	kind     string // "liability", "asset", or the role of a system account
}

// TrialLine is the JSON form of one total in a trial balance.
type TrialLine struct {
	Currency string `json:"currency"`
	Kind     string `json:"kind"`
	Balance  string `json:"balance"`
}

// TrialBalance sums the current balances of all accounts. To get the totals as they were just
// before the time at, call [TrialBalance.Rewind] on the result until it returns false. The time is
// a wall-clock time in Unix nanoseconds.
func (s *State) TrialBalance(at int64) *TrialBalance {
	t := &TrialBalance{cutoff: s.clock.LogTime(at), nextPosting: uint32(s.postings.Len() - 1)}
	for n := 1; n < len(s.accounts); n++ {
		a := s.accounts[n]
		t.addAmount(a, a.posted)
	}
	return t
}

// addAmount adds amount to the total for the account's group.
func (t *TrialBalance) addAmount(a *account, amount int64) {
	group := trialGroup{a.currency, "liability"}
	if role, _, ok := parseSystemAccount(a.id); ok {
		group.kind = role
	} else if a.isAsset() {
		group.kind = "asset"
	}
	t.addToGroup(group, big.NewInt(amount))
}

func (t *TrialBalance) addToGroup(group trialGroup, amount *big.Int) {
	if t.sums == nil {
		t.sums = map[trialGroup]*big.Int{}
	}
	if t.sums[group] == nil {
		t.sums[group] = new(big.Int)
	}
	t.sums[group].Add(t.sums[group], amount)
}

// Rewind subtracts the postings that were created at or after the time that was passed to
// [State.TrialBalance], newest first. One call subtracts at most maxPostings of them, and reports
// whether more might remain. The ledger is allowed to grow between calls, so the caller need not
// block writes for the entire rewind.
func (t *TrialBalance) Rewind(s *State, maxPostings int) (more bool) {
	for range maxPostings {
		p := s.posting(t.nextPosting)
		if t.nextPosting == 0 || s.record(p.record).time < t.cutoff {
			return false
		}
		t.addAmount(s.accounts[p.account], -p.amount)
		t.nextPosting--
	}
	return true
}

// Add adds the totals from another shard's trial balance.
func (t *TrialBalance) Add(other *TrialBalance) {
	for group, sum := range other.sums {
		t.addToGroup(group, sum)
	}
}

// Lines returns the totals, sorted by currency and then by kind. It omits groups without accounts.
func (t *TrialBalance) Lines() []TrialLine {
	groups := slices.SortedFunc(maps.Keys(t.sums), func(a, b trialGroup) int {
		return cmp.Or(cmp.Compare(a.currency.String(), b.currency.String()), cmp.Compare(a.kind, b.kind))
	})
	lines := []TrialLine{}
	for _, group := range groups {
		lines = append(lines, TrialLine{
			Currency: group.currency.String(),
			Kind:     group.kind,
			Balance:  t.sums[group].String(),
		})
	}
	return lines
}
