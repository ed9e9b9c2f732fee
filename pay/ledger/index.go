package ledger

import (
	"hash/fnv"
	"iter"

	"dongne/internal/history"
)

// The fields that tables.terms can search by.
const (
	byReference = 'r'
	byRecipient = 'u'
	byAccount   = 'a'
)

// searchTerms returns the fields and values under which a record with the details d is indexed. The
// index finds the transfers that an account's postings do not lead to. Besides references and
// recipients, it therefore has the accounts of holds and cross-shard transfers, whose postings are
// created later, in another shard or not at all.
func searchTerms(r *record, d *details) iter.Seq2[byte, string] {
	return func(yield func(byte, string) bool) {
		switch r.kind {
		case recTransfer, recHold, recClaimable, recCapture, recClaim:
		default:
			return
		}
		if d.Reference != "" && r.parent == 0 && !yield(byReference, d.Reference) {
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

// termKey returns the key of a record under a search term. Terms with the same hash share a group, so
// callers must verify each record that they find.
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

// readTerm returns termReadAhead records of a term in descending order, starting at a key. If there
// are fewer, it appends a 0.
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
