package ledger

import (
	"slices"

	"dongne/full/internal/history"
)

// applyChain executes linked requests atomically and fills in their results. If one request is
// rejected, the chain is rolled back and the other requests fail with [LinkedFailed].
//
// A chain also fails if only some of its requests are retries. The original requests have already
// taken effect and cannot be rolled back, so the chain could not be atomic.
func (s *State) applyChain(requests []Request, results []Result) {
	if s.replayChain(requests, results) {
		return
	}
	s.beginChain()
	for i := range requests {
		q := &requests[i]
		results[i] = s.applyLinked(q)
		if results[i].Rejection != 0 || results[i].Replayed {
			s.rollBackChain()
			s.rejectChain(requests, results, i)
			return
		}
		if q.hasKey() {
			s.recordKey(q, results[i])
		}
	}
	s.commitChain()
}

// replayChain reports whether every request in a chain is a retry. If so, results contains the
// stored results.
func (s *State) replayChain(requests []Request, results []Result) bool {
	for i := range requests {
		result, known := s.Replay(&requests[i])
		if !known || !result.Replayed {
			return false
		}
		results[i] = result
	}
	return true
}

// applyLinked executes one request of a chain. It accepts only transfers, holds and claimables
// whose accounts are all in this shard, because rollBackChain cannot undo anything else.
func (s *State) applyLinked(q *Request) Result {
	if result, known := s.Replay(q); known && q.hasKey() {
		return result
	}
	for i, leg := range q.Subject().Legs {
		if !s.isLocal(leg.Account) {
			return rejectLeg(LinkedAcross, i)
		}
	}
	switch q.Action.(type) {
	case *Move, *Hold, *Claimable, *TooLate, *Reject:
		return s.applyAction(q)
	}
	return reject(LegsInvalid)
}

// rejectChain sets the results of a chain that was rolled back because of requests[failed], and
// stores them under the idempotency keys. requests[failed] keeps its result, and the other requests
// get [LinkedFailed]. There are two exceptions. A request whose key is already used gets the result
// of [State.Replay], and a [Reject] action gets the code that it contains.
func (s *State) rejectChain(requests []Request, results []Result, failed int) {
	for i := range requests {
		q := &requests[i]
		if result, known := s.Replay(q); known && q.hasKey() {
			results[i] = result
			continue
		}
		if _, ok := q.Action.(*Reject); ok {
			results[i] = s.applyAction(q)
		} else if i != failed {
			results[i] = reject(LinkedFailed)
		}
		if q.hasKey() {
			s.recordKey(q, results[i])
		}
	}
}

// undoLog contains the information needed to roll back a chain.
type undoLog struct {
	accounts map[uint32]account // the accounts that changed, as they were before

	// These are the sizes of the tables and the number of keys before the chain started.
	records, postings, keyCount int
	detailsBytes                uint64

	// These writes are deferred until the commit, because nothing can be removed from an index, and
	// removing an expiry from the heap would require a full scan.
	keys     map[Key]keyEntry
	puts     []indexPut
	expiries []expiry
}

// indexPut is a deferred write to an index.
type indexPut struct {
	index *history.Index
	key   history.Key
	value []byte
}

// putIndexed writes to an index. During a chain, it defers the write until the commit, so later
// requests in the chain would not see the value. Use it only for indexes that Apply never reads.
func (s *State) putIndexed(index *history.Index, key history.Key, value []byte) {
	if s.undo != nil {
		s.undo.puts = append(s.undo.puts, indexPut{index, key, slices.Clone(value)})
		return
	}
	index.Put(key, value)
}

// saveAccount saves a copy of account n, unless the chain has already saved one.
func (u *undoLog) saveAccount(n uint32, a *account) {
	if _, saved := u.accounts[n]; !saved {
		u.accounts[n] = *a
	}
}

// beginChain starts recording changes so that rollBackChain can undo them.
func (s *State) beginChain() {
	s.undo = &undoLog{
		accounts:     map[uint32]account{},
		records:      s.records.Len(),
		postings:     s.postings.Len(),
		keyCount:     s.keyCount,
		detailsBytes: s.details.Size(),
		keys:         map[Key]keyEntry{},
	}
}

// commitChain makes the changes since beginChain permanent.
func (s *State) commitChain() {
	u := s.undo
	s.undo = nil
	for key, entry := range u.keys { // an index does not depend on the order of its writes
		s.putKey(key, entry)
	}
	for _, put := range u.puts {
		put.index.Put(put.key, put.value)
	}
	for _, e := range u.expiries {
		s.scheduleExpiry(e.record, e.time)
	}
}

// rollBackChain undoes the changes since beginChain. It does not remove the users and system
// accounts that the chain added. They are harmless, because no record refers to them.
func (s *State) rollBackChain() {
	u := s.undo
	s.undo = nil
	for n := u.records; n < s.records.Len(); n++ {
		if p := s.payments[uint32(n)]; p != nil {
			s.countHold(p, -1)
			delete(s.payments, uint32(n))
		}
	}
	for n, saved := range u.accounts {
		*s.accounts[n] = saved
	}
	s.records.Truncate(u.records)
	s.postings.Truncate(u.postings)
	s.details.Truncate(u.detailsBytes)
	s.keyCount = u.keyCount
}
