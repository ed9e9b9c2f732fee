package ledger

import (
	"cmp"
	"slices"
	"strconv"
)

// Entry is the JSON form of a line in a statement. Amount and Balance have the account's natural
// sign, so a positive amount increases the balance.
type Entry struct {
	Entry     uint32 `json:"entry"`
	Transfer  string `json:"transfer"`
	Kind      string `json:"kind"`
	Amount    string `json:"amount"`
	Balance   string `json:"balance"`
	Time      string `json:"time"`
	Memo      string `json:"memo,omitempty"`
	Reference string `json:"reference,omitempty"`

	// Counterparties lists the accounts on the other side of the transfer, except system accounts.
	Counterparties []string `json:"counterparties,omitempty"`

	// Recipient is the user for whom a claimable is intended.
	Recipient string `json:"recipient,omitempty"`

	// TransferKind is the kind of the transfer, or "failed" if the transfer was aborted. It differs
	// from Kind if the entry is a step of a cross-shard transfer.
	TransferKind string `json:"transfer_kind"`
}

// Statement is a page of an account's entries. Opening is the balance before the page's oldest
// entry, and Closing is the balance after its newest entry, regardless of the order of Items.
type Statement struct {
	Opening, Closing string
	Items            []Entry
	Next             uint32 // the entry number to pass for the next page, or 0 on the last page
	Range            Range
}

// Range summarizes all pages of a statement.
type Range struct {
	Opening string `json:"opening"`
	Closing string `json:"closing"`
	Entries int    `json:"entries"`
}

// Statement returns up to limit of an account's entries, oldest first. It starts with the entry
// whose number is after+1. It includes only entries in the time range [from, to), in wall-clock
// Unix nanoseconds. Pass to = 0 for a range without an end. It returns false if this shard has no
// account with that ID.
func (s *State) Statement(id string, after uint32, from, to int64, limit int) (Statement, bool) {
	n := s.findAccount(id)
	if n == 0 {
		return Statement{}, false
	}
	start, end := s.entryRange(n, from, to)
	page := Statement{Range: s.summarizeEntries(n, start, end)}
	start = max(start, int(after)+1)
	end = max(start, end)
	if start+limit < end {
		end = start + limit
		page.Next = uint32(end - 1)
	}
	s.fillStatement(&page, n, start, end)
	return page, true
}

// StatementNewestFirst is like [State.Statement], but returns the entries newest first. It starts
// with the entry whose number is before-1. Pass before = 0 to start with the newest entry.
func (s *State) StatementNewestFirst(id string, before uint32, from, to int64, limit int) (Statement, bool) {
	n := s.findAccount(id)
	if n == 0 {
		return Statement{}, false
	}
	start, end := s.entryRange(n, from, to)
	page := Statement{Range: s.summarizeEntries(n, start, end)}
	if before != 0 {
		end = max(start, min(end, int(before)))
	}
	if start+limit < end {
		start = end - limit
		page.Next = uint32(start)
	}
	s.fillStatement(&page, n, start, end)
	slices.Reverse(page.Items)
	return page, true
}

// entryRange returns the entry numbers [start, end) of an account in the time range [from, to).
func (s *State) entryRange(account uint32, from, to int64) (start, end int) {
	firstAtOrAfter := func(wallTime int64) int {
		logTime := s.clock.LogTime(wallTime)
		lastEarlier := s.searchPostings(account, func(p posting) bool {
			return s.record(p.record).time >= logTime
		})
		return int(lastEarlier.number) + 1
	}
	start = 1
	if from != 0 {
		start = firstAtOrAfter(from)
	}
	if to == 0 {
		return start, int(s.accounts[account].entries) + 1
	}
	return start, max(start, firstAtOrAfter(to))
}

// summarizeEntries returns the Range for an account's entries [start, end).
func (s *State) summarizeEntries(account uint32, start, end int) Range {
	return Range{
		Opening: s.balanceAfter(account, start-1),
		Closing: s.balanceAfter(account, end-1),
		Entries: end - start,
	}
}

// balanceAfter formats an account's balance after the entry with the given number. It returns "0"
// if the number is less than 1, and the current balance if the number is beyond the last entry.
func (s *State) balanceAfter(account uint32, number int) string {
	a := s.accounts[account]
	if number < 1 || a.entries == 0 {
		return "0"
	}
	p := s.findPosting(account, min(uint32(number), a.entries))
	return strconv.FormatInt(a.natural(p.balance), 10)
}

// fillStatement sets page.Items to the account's entries with the numbers [start, end). It also
// sets the page's opening and closing balances.
func (s *State) fillStatement(page *Statement, account uint32, start, end int) {
	if start >= end {
		page.Opening = s.balanceAfter(account, start-1)
		page.Closing = page.Opening
		return
	}
	page.Items = make([]Entry, end-start)
	p := s.findPosting(account, uint32(end-1))
	for i := len(page.Items) - 1; i >= 0; i-- {
		page.Items[i] = s.newEntry(&p)
		p = s.posting(p.prev)
	}
	page.Opening = strconv.FormatInt(s.accounts[account].natural(p.balance), 10)
	page.Closing = page.Items[len(page.Items)-1].Balance
}

// newEntry returns the statement entry for a posting. If the transfer's home is another shard, the
// caller must complete the entry with that shard's [State.DescribeEntry].
func (s *State) newEntry(p *posting) Entry {
	a := s.accounts[p.account]
	r := s.record(p.record)
	e := Entry{
		Entry:        p.number,
		Kind:         kindNames[r.kind],
		TransferKind: kindNames[r.kind],
		Amount:       strconv.FormatInt(a.natural(p.amount), 10),
		Balance:      strconv.FormatInt(a.natural(p.balance), 10),
		Time:         s.formatLogTime(r.time),
	}
	start := s.startRecord(r)
	if start.kind == recPrepared {
		d := s.decodeDetails(start.detailsRef)
		e.Transfer = d.Transfer.Transfer()
		e.Memo = d.Memo
		e.Reference = d.Reference
		return e
	}
	e.Transfer = s.idOf(&start).Transfer()
	s.describeEntry(&e, &start, a.id)
	return e
}

// DescribeEntry fills in the fields of an account's entry that only the transfer's home shard has:
// Memo, Reference, Recipient, Counterparties and TransferKind. A transfer without its own memo or
// reference inherits that field from its parent. DescribeEntry returns false if this shard has no
// record with the transfer's ID.
func (s *State) DescribeEntry(e *Entry, transfer ID, account string) bool {
	r, found := s.findRecord(transfer)
	if found {
		s.describeEntry(e, &r, account)
	}
	return found
}

// describeEntry implements [State.DescribeEntry].
func (s *State) describeEntry(e *Entry, r *record, account string) {
	d := s.decodeDetails(r.detailsRef)
	e.Memo = d.Memo
	e.Reference = d.Reference
	e.Recipient = d.Recipient
	if r.parent != 0 {
		parent := s.loadDetails(r.parent)
		e.Memo = cmp.Or(e.Memo, parent.Memo)
		e.Reference = cmp.Or(e.Reference, parent.Reference)
		e.Recipient = parent.Recipient
	}
	e.TransferKind = kindNames[r.kind]
	if s.outcome(r) == outcomeAborted {
		e.TransferKind = statusNameFailed
	}

	legs := s.legsOf(r, &d)
	i := legIndex(legs, account)
	accountPays := i >= 0 && legs[i].Amount < 0
	if r.kind == recClaim { // show the claimable's payer instead of the claims account
		legs = s.recordLegs(r.parent)
		e.Recipient = ""
	}
	e.Counterparties = nil
	for _, leg := range legs {
		legPays := leg.Amount < 0
		if legPays != accountPays && leg.Account != account && !isSystemAccount(leg.Account) {
			e.Counterparties = append(e.Counterparties, leg.Account)
		}
	}
}
