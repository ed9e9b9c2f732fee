package ledger

import "math"

const dayNanoseconds = 24 * 3600 * int64(1e9)

// dayAt returns the account's local date at a log time, in days since 1970.
func (s *State) dayAt(a *account, logTime int64) int32 {
	return int32((s.clock.TimeOfDay(logTime) + int64(a.utcOffset)*60*1e9) / dayNanoseconds)
}

// today returns the account's local date at the current log position.
func (s *State) today(a *account) int32 { return s.dayAt(a, s.position.Time) }

// spentToday returns the amount that counts toward the account's daily limit.
func (s *State) spentToday(a *account) int64 {
	if a.spentDay != s.today(a) {
		return 0
	}
	return a.spent
}

// setUTCOffset changes when the account's days start. The amount spent today still counts, even if
// the local date changes.
func (s *State) setUTCOffset(a *account, offset int16) {
	if offset == a.utcOffset {
		return
	}
	a.spent = s.spentToday(a)
	a.utcOffset = offset
	a.spentDay = s.today(a)
}

// exceedsLimit reports whether paying amount would exceed the per-transfer or the daily limit.
func (s *State) exceedsLimit(a *account, amount int64) bool {
	if a.perTransfer > 0 && amount > a.perTransfer {
		return true
	}
	return a.perDay > 0 && s.spentToday(a) > a.perDay-amount
}

// addSpent adds amount to the daily total of account n. The total saturates at math.MaxInt64.
func (s *State) addSpent(n uint32, amount int64) {
	a := s.accounts[n]
	if s.undo != nil {
		s.undo.saveAccount(n, a)
	}
	a.spent = s.spentToday(a)
	a.spentDay = s.today(a)
	if a.spent > math.MaxInt64-amount {
		a.spent = math.MaxInt64
		return
	}
	a.spent += amount
}

// addSpentLegs adds each debit to its account's daily total.
func (s *State) addSpentLegs(legs []localLeg) {
	for _, leg := range legs {
		if leg.amount < 0 {
			s.addSpent(leg.account, -leg.amount)
		}
	}
}

// subtractSpentLegs undoes a call of addSpentLegs that was made at spentAt, which is a log time. It
// skips an account if the account's daily total now belongs to another day, or if the total has
// reached math.MaxInt64.
func (s *State) subtractSpentLegs(legs []localLeg, spentAt int64) {
	for _, leg := range legs {
		a := s.accounts[leg.account]
		if leg.amount < 0 && a.spentDay == s.dayAt(a, spentAt) && a.spent < math.MaxInt64 {
			a.spent += leg.amount
		}
	}
}
