package ledger

import (
	"fmt"
	"math/big"
)

// Check verifies the invariants that must hold after every slot, and returns an error for the first
// violation. It reads the entire history, but its memory use depends only on the live state. The
// invariants are:
//
//   - The balances in each currency sum to zero, and so do the postings of each record.
//   - An account's postings are numbered without gaps. The balance in each posting is the running
//     total of the account's postings.
//   - An account's held and incoming amounts match its open payments and cross-shard transfers.
//   - An available balance is negative only if the account allows overdraft.
//   - A closed account is empty, unless it is retired.
//   - A payment's captured, voided, remaining and in-transit amounts sum to its original amount.
//   - The refunds of a payment do not exceed the captured amount, and no account has refunded more
//     than it received.
//   - Every idempotency key that was used is still stored. If a key refers to a record, that record
//     exists.
//   - Every account that has an owner is in that owner's sorted list of accounts.
//   - If an account has a [UserAccount] ID, its owner and currency are the ones that the ID names.
//   - Every transfer can be found by its accounts, its reference and its recipient.
func (s *State) Check() error {
	if err := s.checkPostings(); err != nil {
		return err
	}
	if err := s.checkPayments(); err != nil {
		return err
	}
	if err := s.checkBalances(); err != nil {
		return err
	}
	if err := s.checkOwners(); err != nil {
		return err
	}
	if err := s.checkIndex(); err != nil {
		return err
	}
	if err := s.checkKeys(); err != nil {
		return err
	}
	return s.checkSettlements()
}

// checkPostings recomputes each account's statement and each record's sum from the postings.
func (s *State) checkPostings() error {
	balances := make([]int64, len(s.accounts))
	entries := make([]uint32, len(s.accounts))
	lastPostings := make([]uint32, len(s.accounts))
	recordSum := int64(0)
	recordPostings := uint8(0)
	for n := 1; n < s.postings.Len(); n++ {
		p := s.posting(uint32(n))
		balances[p.account] += p.amount
		entries[p.account]++
		if p.balance != balances[p.account] || p.number != entries[p.account] {
			return fmt.Errorf("ledger: entry %d of account %q has number %d and balance %d, want balance %d",
				entries[p.account], s.accounts[p.account].id, p.number, p.balance, balances[p.account])
		}
		if p.prev != lastPostings[p.account] {
			return fmt.Errorf("ledger: entry %d of account %q does not link to the previous entry",
				p.number, s.accounts[p.account].id)
		}
		lastPostings[p.account] = uint32(n)
		if p.number%markInterval == 0 && s.markedPosting(p.account, p.number) != uint32(n) {
			return fmt.Errorf("ledger: entry %d of account %q is not indexed",
				p.number, s.accounts[p.account].id)
		}

		recordSum += p.amount
		recordPostings++
		r := s.record(p.record)
		// Check the record once its last posting has been added to recordSum.
		if recordPostings != r.postingCount {
			continue
		}
		if recordSum != 0 {
			return fmt.Errorf("ledger: the postings of record %d sum to %d, want 0", p.record, recordSum)
		}
		if r.firstPosting+uint32(r.postingCount) != uint32(n)+1 {
			return fmt.Errorf("ledger: record %d does not point to its postings", p.record)
		}
		recordPostings = 0
	}
	if recordPostings != 0 {
		return fmt.Errorf("ledger: the last %d postings do not belong to a record", recordPostings)
	}
	for n := range balances {
		a := s.accounts[n]
		if a.posted != balances[n] || a.entries != entries[n] || a.lastPosting != lastPostings[n] {
			return fmt.Errorf("ledger: account %q (balance %d, %d entries) does not match "+
				"its postings (balance %d, %d entries)", a.id, a.posted, a.entries, balances[n], entries[n])
		}
	}
	return nil
}

// checkPayments verifies the payments in memory and in the history.
func (s *State) checkPayments() error {
	for rec := uint32(1); rec < s.nextRecord(); rec++ {
		p := s.findPayment(rec)
		kind := s.record(rec).kind
		if p == nil && (kind == recHold || kind == recClaimable) {
			return fmt.Errorf("ledger: record %d has no totals", rec)
		}
		if p == nil {
			continue
		}
		if p.hasOpenStatus() && s.payments[rec] == nil {
			return fmt.Errorf("ledger: record %d is open, but not in the live state", rec)
		}
		if err := p.check(rec); err != nil {
			return err
		}
	}
	return nil
}

// check verifies that the payment's totals, shares and status are consistent. The record number rec
// is used only in error messages.
func (p *payment) check(rec uint32) error {
	var received, refunded int64
	for _, sh := range p.shares {
		if sh.refunded < 0 || sh.refunded > sh.received {
			return fmt.Errorf("ledger: record %d: account %q received %d but refunded %d",
				rec, sh.account, sh.received, sh.refunded)
		}
		received += sh.received
		refunded += sh.refunded
	}
	open := p.remaining + p.inTransit
	hasNegativeTotal := min(p.remaining, p.inTransit, p.captured, p.voided, p.refunded) < 0
	switch {
	case hasNegativeTotal, p.captured+p.voided+open != p.amount:
		return fmt.Errorf("ledger: record %d has invalid totals: amount %d, captured %d, voided %d, "+
			"remaining %d, refunded %d", rec, p.amount, p.captured, p.voided, open, p.refunded)
	case p.refunded > p.captured, p.refunded != refunded, p.captured != received:
		return fmt.Errorf("ledger: record %d has refunded %d of %d, but its shares show %d of %d",
			rec, p.refunded, p.captured, refunded, received)
	case (open > 0) != p.hasOpenStatus():
		return fmt.Errorf("ledger: record %d has status %s but a remaining amount of %d",
			rec, statusNames[p.status], open)
	}
	return nil
}

// checkBalances verifies each account's held, incoming and available amounts, and that the balances
// in each currency sum to zero.
func (s *State) checkBalances() error {
	held, incoming := s.expectedReserves()
	sums := map[Currency]*big.Int{}
	for n := 1; n < len(s.accounts); n++ {
		a := s.accounts[n]
		if sums[a.currency] == nil {
			sums[a.currency] = new(big.Int)
		}
		sums[a.currency].Add(sums[a.currency], big.NewInt(a.posted))
		switch {
		case a.held != held[a.id]:
			return fmt.Errorf("ledger: account %q has %d held, but its holds sum to %d",
				a.id, a.held, held[a.id])
		case a.incoming != incoming[a.id]:
			return fmt.Errorf("ledger: account %q has %d incoming, but its pending transfers sum to %d",
				a.id, a.incoming, incoming[a.id])
		case a.available() < 0 && !a.allowsOverdraft():
			return fmt.Errorf("ledger: account %q has %d available, but does not allow overdraft",
				a.id, a.available())
		case a.isClosed() && !a.isRetired() && !a.isEmpty():
			return fmt.Errorf("ledger: account %q is closed but not empty", a.id)
		}
	}
	for currency, sum := range sums {
		if sum.Sign() != 0 {
			return fmt.Errorf("ledger: the balances in %v sum to %v, want 0", currency, sum)
		}
	}
	return nil
}

// expectedReserves recomputes the held and incoming amounts from the open payments and the
// unfinished cross-shard transfers. Both maps are keyed by account ID.
func (s *State) expectedReserves() (held, incoming map[string]int64) {
	held = map[string]int64{}
	incoming = map[string]int64{}
	for rec, p := range s.payments {
		payer := s.accounts[s.findAccount(p.payer)]
		switch s.record(rec).kind {
		case recHold:
			held[p.payer] += heldForHold(payer, p.remaining)
		case recClaimable:
			open := p.remaining + p.inTransit
			incoming[p.payer] += open
			held[p.payer] += heldForClaimable(payer, open)
		}
	}
	addIncoming := func(legs []Leg) {
		for _, leg := range legs {
			if s.isLocal(leg.Account) {
				incoming[leg.Account] += abs(leg.Amount)
			}
		}
	}
	for _, t := range s.settling {
		addIncoming(t.legs)
	}
	for _, rec := range s.pendingParts {
		addIncoming(s.loadDetails(rec).Legs)
	}
	return held, incoming
}

// checkOwners verifies that accountsByOwner lists each account under its owner. It also verifies
// that each [UserAccount] has the owner and the currency that its ID names.
func (s *State) checkOwners() error {
	listed := 0
	for user, accounts := range s.accountsByOwner {
		listed += len(accounts)
		for i, n := range accounts {
			outOfOrder := i > 0 && accounts[i-1] >= n
			if s.accounts[n].owner != user || outOfOrder {
				return fmt.Errorf("ledger: account %q is listed under the wrong owner %q or out of order",
					s.accounts[n].id, s.users[user])
			}
		}
	}
	owned := 0
	for n := 1; n < len(s.accounts); n++ {
		a := s.accounts[n]
		if a.owner != 0 {
			owned++
		}
		user, currency, ok := parseUserAccount(a.id)
		if ok && (s.ownerName(a) != user || a.currency != currency) {
			return fmt.Errorf("ledger: account %q has owner %q and currency %v, which do not match its ID",
				a.id, s.ownerName(a), a.currency)
		}
	}
	if listed != owned {
		return fmt.Errorf("ledger: %d accounts have an owner, but %d are listed by owner", owned, listed)
	}
	return nil
}

// checkIndex looks up every record by each of its search terms.
func (s *State) checkIndex() error {
	for rec := uint32(1); rec < s.nextRecord(); rec++ {
		r := s.record(rec)
		d := s.decodeDetails(r.detailsRef)
		for field, value := range searchTerms(&r, &d) {
			if _, found := s.terms.Get(termKey(field, value, rec)); !found {
				return fmt.Errorf("ledger: record %d is not indexed by %q", rec, value)
			}
		}
	}
	return nil
}

// checkKeys verifies that the number of stored idempotency keys equals s.keyCount. It also verifies
// that each key can be looked up and has a valid result.
func (s *State) checkKeys() error {
	count := 0
	for key, value := range s.keys.All() {
		count++
		if _, found := s.keys.Get(key); !found {
			return fmt.Errorf("ledger: idempotency key %x is stored but cannot be found", key)
		}
		entry := decodeKeyEntry(value)
		acceptedAndRejected := entry.record != 0 && entry.code != 0
		if entry.record >= s.nextRecord() || acceptedAndRejected {
			return fmt.Errorf("ledger: an idempotency key has an invalid result: record %d, rejection %q",
				entry.record, entry.code)
		}
	}
	if count != s.keyCount {
		return fmt.Errorf("ledger: %d idempotency keys are stored, want %d", count, s.keyCount)
	}
	return nil
}

// checkSettlements verifies that the stored state of each cross-shard transfer matches its records.
// It does the same for this shard's parts in the transfers of other shards.
func (s *State) checkSettlements() error {
	for rec, t := range s.settling {
		entry, _ := s.findKey(t.key)
		// The record must start a cross-shard transfer. If the settlement has an idempotency key,
		// that key must lead back to the record.
		if !s.record(rec).crossShard || t.key != (Key{}) && entry.record != rec {
			return fmt.Errorf("ledger: settling record %d is local or has the wrong idempotency key", rec)
		}
	}
	for rec := uint32(1); rec < s.nextRecord(); rec++ {
		r := s.record(rec)
		start := s.startRecord(r)
		partState := func() partState { return s.findPart(s.loadDetails(start.number).Transfer).state }
		matches := true
		switch r.kind {
		case recCommitted:
			matches = s.outcome(&start) == outcomeCommitted
		case recAborted:
			matches = s.outcome(&start) == outcomeAborted
		case recPrepared:
			// A part that was prepared is now pending, finished or dropped.
			matches = partState() >= partPending
		case recFinished:
			matches = partState() == partFinished
		case recDropped:
			matches = partState() == partDropped
		}
		if !matches {
			return fmt.Errorf("ledger: the state of a cross-shard transfer contradicts record %d", rec)
		}
	}
	return nil
}

// TransitBalances returns the nonzero balances of this shard's transit accounts. When every
// cross-shard transfer has finished, the transit balances of all shards sum to zero in each
// currency.
func (s *State) TransitBalances() map[Currency]int64 {
	balances := map[Currency]int64{}
	for n := 1; n < len(s.accounts); n++ {
		a := s.accounts[n]
		role, _, ok := parseSystemAccount(a.id)
		if ok && role == roleTransit && a.posted != 0 {
			balances[a.currency] = a.posted
		}
	}
	return balances
}
