package ledger

import (
	"slices"
	"sort"
)

// Filter selects transfers for [State.Find]. Empty fields are ignored. If both Accounts and
// Recipient are set, a transfer needs to match only one of the two. It must match all other fields.
type Filter struct {
	Accounts     []string // the transfer has a leg in one of these accounts
	Recipient    string   // the transfer is a claimable for this user
	Counterparty string   // the transfer has a leg in this account
	Reference    string
	Status       string // the current status; see Statuses
	From, To     int64  // the creation time is in [From, To), in wall-clock Unix nanoseconds
}

// TransferPage is a page of one shard's transfers, newest first.
type TransferPage struct {
	Transfers   []Transfer
	IDs         []ID // the ID of each transfer
	LastScanned ID   // the last record that was examined; pass it to Find for the next page
	More        bool // there may be another page, even if this one is empty
}

// maxScannedRecords limits the number of records that Find examines for one page. Each account in
// the filter adds an index lookup for every record, so Find divides the limit by 1 +
// len(f.Accounts).
const maxScannedRecords = 10_000

// Find returns up to limit transfers that match f and are older than olderThan, newest first. If
// olderThan is zero, it starts with the newest transfer.
//
// Find returns plain transfers, holds and claimables. Their captures, claims and refunds are not
// listed separately, with two exceptions:
//
//   - A capture or refund is listed if it has f.Reference and its parent does not.
//   - A capture or claim is listed if it matches f.Accounts and its parent does not. An example is a
//     capture that paid an account other than the hold's payee.
func (s *State) Find(f *Filter, olderThan ID, limit int) TransferPage {
	oldest, before := s.recordRange(f, olderThan)
	cursors := s.filterCursors(f)
	var page TransferPage
	for range max(limit, maxScannedRecords/(1+len(f.Accounts))) {
		// Let each cursor skip the records that it rules out. The resulting record is only a
		// candidate: it is in the last cursor's set, but not necessarily in the sets of the earlier
		// cursors. s.matches therefore checks the entire filter.
		rec := before - 1
		for _, seek := range cursors {
			rec = seek(rec + 1)
		}
		if rec < max(1, oldest) {
			return page
		}
		before = rec
		r := s.record(rec)
		page.LastScanned = s.idOf(&r)
		if s.matches(f, &r) {
			page.Transfers = append(page.Transfers, s.currentTransfer(&r))
			page.IDs = append(page.IDs, page.LastScanned)
		}
		if len(page.IDs) == limit {
			break
		}
	}
	page.More = true
	return page
}

// recordRange returns the range [start, end) of the records that are within the filter's time range
// and older than olderThan.
func (s *State) recordRange(f *Filter, olderThan ID) (start, end uint32) {
	// firstWhere returns the first record for which the function is true, using a binary search.
	firstWhere := func(match func(rec uint32) bool) uint32 {
		return uint32(sort.Search(s.records.Len()-1, func(i int) bool { return match(uint32(i + 1)) }) + 1)
	}
	end = uint32(s.records.Len())
	if olderThan != (ID{}) {
		end = firstWhere(func(rec uint32) bool { return s.recordID(rec).Compare(olderThan) >= 0 })
	}
	if f.To != 0 {
		to := s.clock.LogTime(f.To)
		end = min(end, firstWhere(func(rec uint32) bool { return s.record(rec).time >= to }))
	}
	if f.From != 0 {
		from := s.clock.LogTime(f.From)
		start = firstWhere(func(rec uint32) bool { return s.record(rec).time >= from })
	}
	return start, end
}

// cursor walks backward through a set of records. Each call returns the largest record number in
// the set that is less than the argument, or 0 if there is none. The argument must be positive and
// must not increase between calls.
type cursor func(before uint32) uint32

// filterCursors returns one cursor for each condition in f that has an index. A record can match f
// only if it is in the set of every cursor.
func (s *State) filterCursors(f *Filter) []cursor {
	var cursors []cursor
	if len(f.Accounts) > 0 || f.Recipient != "" {
		var parties []cursor
		for _, id := range f.Accounts {
			parties = append(parties, s.accountCursor(id))
		}
		if f.Recipient != "" {
			parties = append(parties, s.termCursor(byRecipient, f.Recipient))
		}
		cursors = append(cursors, union(parties...))
	}
	if f.Counterparty != "" {
		cursors = append(cursors, s.accountCursor(f.Counterparty))
	}
	if f.Reference != "" {
		cursors = append(cursors, s.termCursor(byReference, f.Reference))
	}
	return cursors
}

// union returns a cursor over the union of the given cursors' sets.
func union(cursors ...cursor) cursor {
	return func(before uint32) uint32 {
		newest := uint32(0)
		for _, seek := range cursors {
			newest = max(newest, seek(before))
		}
		return newest
	}
}

// accountCursor returns a cursor over the records that involve an account, which may be in another
// shard.
func (s *State) accountCursor(id string) cursor {
	indexed := s.termCursor(byAccount, id)
	n := s.findAccount(id)
	if n == 0 {
		return indexed
	}
	return union(indexed, s.postingCursor(n))
}

// postingCursor returns a cursor over the records that have a posting in an account.
func (s *State) postingCursor(account uint32) cursor {
	current := s.posting(s.accounts[account].lastPosting)
	return func(before uint32) uint32 {
		// The next result is usually near the previous one, so follow a few links before searching.
		for range markInterval {
			if current.record < before {
				return current.record
			}
			current = s.posting(current.prev)
		}
		current = s.searchPostings(account, func(p posting) bool { return p.record >= before })
		return current.record
	}
}

// matches reports whether Find should return a record. It does not check the time range.
func (s *State) matches(f *Filter, r *record) bool {
	switch r.kind {
	case recTransfer, recHold, recClaimable:
	case recCapture, recClaim, recRefund:
		if !s.listsSeparately(f, r) {
			return false
		}
	default:
		return false
	}
	if f.Status != "" && s.currentStatus(r, s.findPayment(r.number)) != f.Status {
		return false
	}
	d := s.decodeDetails(r.detailsRef)
	if f.Reference != "" && d.Reference != f.Reference {
		return false
	}
	legs := s.legsOf(r, &d)
	if (len(f.Accounts) > 0 || f.Recipient != "") && !f.matchesParty(legs, d.Recipient) {
		return false
	}
	return f.Counterparty == "" || hasAccountLeg(legs, f.Counterparty)
}

// listsSeparately reports whether Find may return a capture, claim or refund, because the filter
// does not find its parent.
func (s *State) listsSeparately(f *Filter, r *record) bool {
	if f.Reference != "" {
		return s.loadDetails(r.parent).Reference != f.Reference
	}
	if r.kind == recRefund || len(f.Accounts) == 0 {
		return false
	}
	return !f.matchesParty(s.recordLegs(r.parent), s.loadDetails(r.parent).Recipient)
}

// matchesParty reports whether one of the legs is in f.Accounts, or the recipient is f.Recipient.
func (f *Filter) matchesParty(legs []Leg, recipient string) bool {
	for _, leg := range legs {
		if slices.Contains(f.Accounts, leg.Account) {
			return true
		}
	}
	return f.Recipient != "" && recipient == f.Recipient
}
