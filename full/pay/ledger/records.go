package ledger

import (
	"math"
	"sort"
)

// defaultMaxRows is the number of records or postings at which a shard stops accepting writes.
// Record and posting numbers have 32 bits. The limit is checked only before each slot, so the
// margin of 1<<24 leaves enough numbers for the slot that crosses it.
const defaultMaxRows = min(math.MaxUint32, math.MaxInt) - 1<<24

// isFull reports whether another slot could exhaust the numbers for records or postings.
func (s *State) isFull() bool { return max(s.records.Len(), s.postings.Len()) >= s.maxRows }

// nextRecord returns the number that the next record will get.
func (s *State) nextRecord() uint32 { return uint32(s.records.Len()) }

// idOf returns the public ID of a record.
func (s *State) idOf(r *record) ID {
	return ID{Time: r.time / 1e6, Shard: uint16(s.shard), Record: r.number}
}

// recordID reads the record with the given number and returns its public ID.
func (s *State) recordID(rec uint32) ID {
	r := s.record(rec)
	return s.idOf(&r)
}

// findRecord returns the record with the given ID. It returns the zero record and false if this shard
// has none.
func (s *State) findRecord(id ID) (record, bool) {
	if int(id.Shard) != s.shard || id.Record == 0 || id.Record >= s.nextRecord() {
		return record{}, false
	}
	r := s.record(id.Record)
	if s.idOf(&r) != id {
		return record{}, false
	}
	return r, true
}

// localLeg is a leg whose account is in this shard and has been looked up.
type localLeg struct {
	account uint32
	amount  int64
}

// appendRecord appends r as the record for request q at the current log time, posts the legs to
// their accounts, and returns the record's number. d may be nil. The record cannot be changed
// afterward.
func (s *State) appendRecord(q *Request, r record, d *details, legs []localLeg) uint32 {
	r.number = s.nextRecord()
	r.time = s.position.Time
	r.by = s.internUser(q.By)
	r.firstPosting = uint32(s.postings.Len())
	r.postingCount = uint8(len(legs))
	for _, leg := range legs {
		s.appendPosting(r.number, leg)
	}
	if d != nil {
		r.detailsRef = s.storeDetails(d)
		for field, value := range searchTerms(&r, d) {
			s.putIndexed(s.terms, termKey(field, value, r.number), nil)
		}
	}
	row := r.encode()
	s.records.Append(row[:])
	return r.number
}

// appendPosting posts a leg to its account as part of record rec.
func (s *State) appendPosting(rec uint32, leg localLeg) {
	a := s.touchAccount(leg.account)
	a.posted += leg.amount
	a.entries++
	p := posting{
		amount:  leg.amount,
		balance: a.posted,
		account: leg.account,
		prev:    a.lastPosting,
		number:  a.entries,
		record:  rec,
	}
	row := p.encode()
	a.lastPosting = uint32(s.postings.Append(row[:]))
	if a.entries%markInterval == 0 {
		var value [4]byte
		putU32(value[:], a.lastPosting)
		s.putIndexed(s.marks, markKey(leg.account, a.entries), value[:])
	}
}

// markInterval is the number of an account's postings between two marks. A mark is an item in the
// index tables.marks that points directly to the account's 32nd posting, its 64th, and so on. Each
// posting links only to its predecessor, so a search jumps to the next mark and walks back from
// there.
const markInterval = 32

// markedPosting returns the row in the postings table of an account's entry. The entry's number
// must be a positive multiple of markInterval. If the number is at or beyond the account's last
// entry, markedPosting returns the row of the last entry.
func (s *State) markedPosting(account, number uint32) uint32 {
	a := s.accounts[account]
	if number >= a.entries {
		return a.lastPosting
	}
	value, found := s.marks.Get(markKey(account, number))
	if !found {
		return 0 // the index is damaged, which Check reports
	}
	return u32(value)
}

// findPosting returns the posting for an account's entry number, which must exist.
func (s *State) findPosting(account, number uint32) posting {
	nextMark := (number + markInterval - 1) / markInterval * markInterval
	p := s.posting(s.markedPosting(account, nextMark))
	for p.number > number {
		p = s.posting(p.prev)
	}
	return p
}

// searchPostings returns an account's newest posting for which tooNew is false, or the zero posting
// if there is none. If tooNew is true for a posting, it must be true for all later ones.
func (s *State) searchPostings(account uint32, tooNew func(posting) bool) posting {
	atMark := func(i int) posting { return s.posting(s.markedPosting(account, uint32(i+1)*markInterval)) }
	marks := int(s.accounts[account].entries / markInterval)
	p := atMark(sort.Search(marks, func(i int) bool { return tooNew(atMark(i)) }))
	for p.number > 0 && tooNew(p) {
		p = s.posting(p.prev)
	}
	return p
}

// legsOf returns a record's legs. It takes them from the record's details d if they are stored
// there, and otherwise from the record's postings.
func (s *State) legsOf(r *record, d *details) []Leg {
	if len(d.Legs) > 0 {
		return d.Legs
	}
	legs := make([]Leg, 0, r.postingCount)
	for i := range uint32(r.postingCount) {
		p := s.posting(r.firstPosting + i)
		legs = append(legs, Leg{s.accounts[p.account].id, p.amount})
	}
	return legs
}

// recordLegs reads the record with the given number and returns its legs.
func (s *State) recordLegs(rec uint32) []Leg {
	r := s.record(rec)
	d := s.decodeDetails(r.detailsRef)
	return s.legsOf(&r, &d)
}
