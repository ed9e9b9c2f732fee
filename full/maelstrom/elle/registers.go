package elle

import (
	"math"
	"slices"
	"sort"
)

// A register holds the known facts about the versions of one register. A version's number is its
// index in keyOps.writes. A register can also stand for the unread appends of a list. The versions
// are then numbered by their position among those appends.
type register struct {
	*keyOps
	// readers[v+1] lists the reads of version v, and readers[0] the reads of null. A read counts
	// only if it is its transaction's first access to the key.
	readers [][]At
	writers []At    // by version, its write; Txn is -1 for an aborted or intermediate write
	derived [][]int // by version, the later versions that saturate has inferred
}

// addRegisterEdges adds the dependencies that follow from the known version order of a register. It
// uses these rules:
//   - Every value follows the initial null.
//   - If a transaction reads v and then writes w, then w follows v.
//   - If a transaction writes v and then reads another transaction's w, then w follows v. If it
//     then writes to the key again, the result is a dirty write (G0).
//   - With real-time order, w follows v if the writer of v completed before the writer of w was
//     invoked.
//
// The third rule assumes that a transaction reads its own write or a later one, as Adya's
// definition of a history requires. A system that violates this assumption might still order its
// writes correctly, so the rule applies only if a.readsOwnWrites is set.
func (a *analysis) addRegisterEdges(k *keyOps) {
	r := a.newRegister(k)
	a.registers = append(a.registers, r)
	a.addInitialReadEdges(r)
	for _, at := range k.reads {
		v, ok := a.versionRead(at)
		if !ok {
			continue
		}
		written := k.writes[v]
		a.addEdge(WR, written, at)
		if w, writes := a.lastWrite(at); writes && w != written {
			a.addOverwriteEdges(r, v, w)
		}
		if own, wrote := a.previousWrite(at); wrote && a.readsOwnWrites && written.Txn != at.Txn {
			a.addOverwriteEdges(r, a.writes[version{k.key, a.op(own).Value}].number, written)
		}
	}
	if a.needsRealtime() {
		for v := range r.writers {
			a.addRealtimeOverwriteEdges(r, v)
		}
	}
}

// versionRead returns the number of the version that a read observed. It returns false if the read
// returned null, an unwritten value or an aborted write.
func (a *analysis) versionRead(read At) (number int, ok bool) {
	op := a.op(read)
	if len(op.Found) == 0 {
		return 0, false
	}
	w, known := a.writes[version{op.Key, op.Found[0]}]
	return w.number, known && a.mayHaveCommitted(w.At)
}

// previousWrite returns the last write to the key that precedes the read in the same transaction.
func (a *analysis) previousWrite(read At) (own At, wrote bool) {
	ops := a.txns[read.Txn].Ops
	for i := read.Op - 1; i >= 0; i-- {
		if ops[i].Write && ops[i].Key == ops[read.Op].Key {
			return At{read.Txn, i}, true
		}
	}
	return At{}, false
}

// observesOwnWrites reports whether transactions read their own writes to registers. That is the
// case if at least one transaction read its own write, and no transaction read a value that must be
// older than its own write.
func (a *analysis) observesOwnWrites() (observed bool) {
	for _, k := range a.orderedKeys {
		for _, at := range k.reads {
			own, wrote := a.previousWrite(at)
			if !wrote {
				continue
			}
			found := a.op(at).Found
			if slices.Equal(found, []int{a.op(own).Value}) {
				observed = true
			} else if v, ok := a.versionRead(at); !ok || a.isOlderWrite(k.writes[v], own) {
				return false
			}
		}
	}
	return observed
}

// isOlderWrite reports whether the write at written must precede the write at ownWrite. Let T be
// the transaction of ownWrite. The other write is older in either of these cases:
//
//   - Its transaction committed before T was invoked.
//   - T had already read or written its value before ownWrite.
func (a *analysis) isOlderWrite(written, ownWrite At) bool {
	if w := &a.txns[written.Txn]; w.Outcome == OK && w.Done < a.txns[ownWrite.Txn].Invoked {
		return true
	}
	value := a.op(written).Value
	return slices.ContainsFunc(a.txns[ownWrite.Txn].Ops[:ownWrite.Op], func(op Op) bool {
		return op.Key == a.op(ownWrite).Key && (op.Write && op.Value == value || slices.Contains(op.Found, value))
	})
}

func (a *analysis) newRegister(k *keyOps) *register {
	r := &register{
		keyOps:  k,
		readers: make([][]At, len(k.writes)+1),
		writers: make([]At, len(k.writes)),
		derived: make([][]int, len(k.writes)),
	}
	for i, at := range k.writes {
		r.writers[i] = at
		if _, later := a.nextWrite(at); later || !a.mayHaveCommitted(at) {
			r.writers[i].Txn = -1
		}
	}
	for _, at := range k.reads {
		if a.accessedEarlier(at) {
			continue // the read follows the transaction's own write or an earlier read
		}
		if v, ok := a.versionRead(at); ok {
			r.readers[v+1] = append(r.readers[v+1], at)
		} else if len(a.op(at).Found) == 0 {
			r.readers[0] = append(r.readers[0], at)
		}
	}
	return r
}

// accessedEarlier reports whether an earlier micro-operation of the same transaction used the key.
func (a *analysis) accessedEarlier(at At) bool {
	ops := a.txns[at.Txn].Ops
	return slices.ContainsFunc(ops[:at.Op], func(op Op) bool { return op.Key == ops[at.Op].Key })
}

// lastWrite returns the transaction's last write to the key after the read, if there is one.
func (a *analysis) lastWrite(read At) (last At, writes bool) {
	for at, more := a.nextWrite(read); more; at, more = a.nextWrite(at) {
		last, writes = at, true
	}
	return last, writes
}

// addOverwriteEdges orders the writer and the readers of version v before the given write, which
// overwrote v.
func (a *analysis) addOverwriteEdges(r *register, v int, next At) {
	a.addEdge(WW, r.writes[v], next)
	for _, at := range r.readers[v+1] {
		a.addEdge(RW, at, next)
	}
}

// addInitialReadEdges orders the reads of null before the register's first maxUnreadWrites writers.
func (a *analysis) addInitialReadEdges(r *register) {
	count := 0
	for _, w := range r.writers {
		if w.Txn < 0 {
			continue
		}
		for _, at := range r.readers[0] {
			a.addEdge(RW, at, w)
		}
		count++
		if count == maxUnreadWrites {
			return
		}
	}
}

// addRealtimeOverwriteEdges orders the readers of version v before the writes that were invoked
// after v's writer completed. It visits those writes in order of invocation, and stops at the first
// one that was invoked after an already visited write had completed. Real-time order implies the
// edges to all remaining writes.
func (a *analysis) addRealtimeOverwriteEdges(r *register, v int) {
	if r.writers[v].Txn < 0 || a.txns[r.writers[v].Txn].Outcome != OK || len(r.readers[v+1]) == 0 {
		return
	}
	completed := a.txns[r.writers[v].Txn].Done
	next := sort.Search(len(r.writes), func(i int) bool {
		return a.txns[r.writes[i].Txn].Invoked > completed
	})
	earliestDone := math.MaxInt
	for ; next < len(r.writes) && a.txns[r.writes[next].Txn].Invoked < earliestDone; next++ {
		w := r.writers[next]
		if w.Txn < 0 {
			continue
		}
		for _, at := range r.readers[v+1] {
			a.addEdge(RW|Realtime, at, w)
		}
		if txn := &a.txns[w.Txn]; txn.Outcome == OK {
			earliestDone = min(earliestDone, txn.Done)
		}
	}
}
