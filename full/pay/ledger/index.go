package ledger

import (
	"hash/fnv"
	"iter"

	"dongne/full/internal/history"
)

// These are the fields by which the index tables.terms can find a record. A field together with a
// value is called a search term.
const (
	byReference = 'r'
	byRecipient = 'u'
	byAccount   = 'a'
)

// searchTerms returns the fields and values under which record r is indexed. d must be the details
// of r. The terms are the record's reference, its recipient and the accounts in d.Legs.
//
// Most transfers have no d.Legs, because they can be found through the postings of their accounts.
// Holds and cross-shard transfers need the index, because their postings are created later, are in
// another shard, or are never created.
func searchTerms(r *record, d *details) iter.Seq2[byte, string] {
	return func(yield func(byte, string) bool) {
		switch r.kind {
		case recTransfer, recHold, recClaimable, recCapture, recClaim:
		case recRefund:
			if d.Reference == "" {
				return // Find returns a refund only by its reference
			}
		default:
			return
		}
		if d.Reference != "" && !yield(byReference, d.Reference) {
			return
		}
		if d.Recipient != "" && !yield(byRecipient, d.Recipient) {
			return
		}
		for _, leg := range d.Legs {
			if !yield(byAccount, leg.Account) {
				return
			}
		}
	}
}

// termKey returns the index key of a record under a search term. The key contains only a hash of
// the term, and hashes can collide, so callers must verify each record that they find.
func termKey(field byte, value string, rec uint32) history.Key {
	h := fnv.New64a()
	h.Write([]byte{field}) // never fails
	h.Write([]byte(value))
	return history.Key{Group: h.Sum64(), Item: uint64(rec)}
}

// termReadAhead is how many records a termCursor reads with one search of the index.
const termReadAhead = 32

// termCursor returns a cursor over the records that have a term. If hashes collide, the cursor also
// returns other records.
func (s *State) termCursor(field byte, value string) cursor {
	var buffered []uint32 // in descending order; it ends with 0 if there are no older records
	return func(before uint32) uint32 {
		for len(buffered) > 0 && buffered[0] >= before {
			buffered = buffered[1:]
		}
		if len(buffered) == 0 {
			buffered = s.readTerm(termKey(field, value, before-1))
		}
		return buffered[0]
	}
}

// readTerm returns up to termReadAhead record numbers of one search term, in descending order,
// starting at the given key. If the term has fewer records than that left, readTerm appends a 0 to
// mark the end.
func (s *State) readTerm(from history.Key) []uint32 {
	var records []uint32
	for rec := range s.terms.Descend(from) {
		records = append(records, uint32(rec))
		if len(records) == termReadAhead {
			return records
		}
	}
	return append(records, 0)
}
