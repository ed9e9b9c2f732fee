package ledger

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
)

// ordered ranges over a map in the order of its keys.
func ordered[K cmp.Ordered, V any](m map[K]V) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for _, k := range slices.Sorted(maps.Keys(m)) {
			if !yield(k, m[k]) {
				return
			}
		}
	}
}

func kindOf(action Action) kind {
	var c coder
	visit(action, &c)
	return c.kind
}

// moveOf returns what a Move, Hold or Claimable has of a Move; nil: it is none of them.
func moveOf(action Action) *Move {
	switch do := action.(type) {
	case *Move:
		return do
	case *Hold:
		return &do.Move
	case *Claimable:
		return &do.Move
	}
	return nil
}

// memoOf returns the memo of an action; nil: it has none.
func memoOf(action Action) *string {
	if m := moveOf(action); m != nil {
		return &m.Memo
	}
	switch do := action.(type) {
	case *Capture:
		return &do.Memo
	case *Refund:
		return &do.Memo
	}
	return nil
}

// cloneRequests returns requests that have nothing together with the others.
func cloneRequests(requests ...Request) []Request {
	cloned, err := Decode(Encode(requests))
	if err != nil {
		panic(err)
	}
	return cloned
}

// withChangedMemo returns another request, if this one has a memo.
func withChangedMemo(q Request) Request {
	q = cloneRequests(q)[0]
	if memo := memoOf(q.Action); memo != nil {
		*memo += "!"
	}
	return q
}

// checkExpiries says whether just what is open will expire, each when it should.
func checkExpiries(s *State) error {
	expire, _ := s.Due(math.MaxInt64, 1<<30)
	due := map[uint32]bool{}
	for _, q := range expire {
		due[q.Subject().Transfer.Record] = true
	}
	for rec, r := range allPayments(s) {
		if s.isOpen(rec) != due[rec] {
			return fmt.Errorf("record %d, %s with %d remaining: due is %v", rec,
				statusNames[r.status], r.remaining, due[rec])
		}
	}
	for _, d := range s.expiries {
		if r := s.findPayment(d.record); r == nil || r.expires != d.time {
			return fmt.Errorf("record %d is due at %d, which it should not be", d.record, d.time)
		}
	}
	return nil
}
