package ledger

import (
	"bufio"
	"crypto/sha256"

	"dongne/full/internal/history"
	"dongne/full/internal/sharedlog"
)

// Hash returns a hash of the live state and the entire history. States that have applied the same
// slots have the same hash, regardless of when they were saved or loaded. The hash depends on
// [Format].
func (s *State) Hash() sharedlog.Hash {
	sum := sha256.New()
	w := bufio.NewWriter(sum) // writing to a hash never fails
	encodeLiveState := s.Capture()
	w.Write(encodeLiveState())
	for rec := range s.nextRecord() {
		w.Write(s.records.Row(int(rec)))
		if ref := s.record(rec).detailsRef; ref != 0 {
			w.Write(s.details.Get(ref))
		}
	}
	for n := range s.postings.Len() {
		w.Write(s.postings.Row(n))
	}
	indexes := []*history.Index{s.keys, s.marks, s.terms, s.closedPayments, s.endedParts, s.aborted}
	for i, index := range indexes {
		for key, value := range index.All() {
			w.Write(appendVarints(w.AvailableBuffer(), int64(i), int64(key.Group), int64(key.Item)))
			w.Write(value)
			if index == s.closedPayments {
				w.Write(s.paymentBlobs.Get(u64(value)))
			}
		}
	}
	w.Flush()
	return sharedlog.Hash(sum.Sum(nil))
}
