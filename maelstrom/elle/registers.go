package elle

import (
	"math"
	"slices"
	"sort"
)

// register is what is known of the versions of one register, each by the number of its write; or of those of a list that nobody has
// read, which are numbered by themselves.
type register struct {
	*keyOps
	readers [][]At  // by version plus one: transactions that read it before they wrote the key; at 0 those that found nothing
	writers []At    // by version: of transactions that happened, the last write; else Txn is -1
	derived [][]int // by version: later ones, as saturate found
}

// addRegisterEdges derives who came before whom from what is known of the order of a register's values. Each comes after none at all. Who
// reads v and then writes w has replaced v; and who writes v and then finds another's w was replaced by that. So where a transaction finds
// another's write between two of its own, each of the two wrote over the other (G0). And if time counts, each value comes after those
// whose transaction had ended before.
//
// That a transaction finds its own write, or a later one, is a part of Adya's definition of a history. Programs that do not keep to it
// may still order their writes well: there nothing follows from what is read after a write.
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
			a.addOverwriteEdges(r, a.writes[version{k.name, a.op(own).Value}].number, written)
		}
	}
	if a.needsRealtime() {
		for v := range r.writers {
			a.addRealtimeOverwriteEdges(r, v)
		}
	}
}

// versionRead returns the number of the version that a read found; false if it found none, or what cannot have been there.
func (a *analysis) versionRead(read At) (number int, ok bool) {
	op := a.op(read)
	if len(op.Found) == 0 {
		return 0, false
	}
	w, known := a.writes[version{op.Key, op.Found[0]}]
	return w.number, known && a.mayHaveCommitted(w.At)
}

// previousWrite returns the last write that the transaction did to the key before it read it.
func (a *analysis) previousWrite(read At) (own At, wrote bool) {
	ops := a.txns[read.Txn].Ops
	for i := read.Op - 1; i >= 0; i-- {
		if ops[i].Write && ops[i].Key == ops[read.Op].Key {
			return At{read.Txn, i}, true
		}
	}
	return At{}, false
}

// observesOwnWrites says whether transactions find in registers what they have written themselves: some did, and none found what must be older.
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

// isOlderWrite says whether what was written there had been replaced by a transaction's own write: it had ended before that transaction
// began, or that had seen it before.
func (a *analysis) isOlderWrite(written, own At) bool {
	if w := &a.txns[written.Txn]; w.Outcome == OK && w.Done < a.txns[own.Txn].Invoked {
		return true
	}
	value := a.op(written).Value
	return slices.ContainsFunc(a.txns[own.Txn].Ops[:own.Op], func(op Op) bool {
		return op.Key == a.op(own).Key && (op.Write && op.Value == value || slices.Contains(op.Found, value))
	})
}

func (a *analysis) newRegister(k *keyOps) *register {
	r := &register{keyOps: k, readers: make([][]At, len(k.writes)+1), writers: make([]At, len(k.writes)), derived: make([][]int, len(k.writes))}
	for i, at := range k.writes {
		r.writers[i] = at
		if _, later := a.nextWrite(at); later || !a.mayHaveCommitted(at) {
			r.writers[i].Txn = -1
		}
	}
	for _, at := range k.reads {
		if a.accessedEarlier(at) {
			continue // its own, or again
		}
		if v, ok := a.versionRead(at); ok {
			r.readers[v+1] = append(r.readers[v+1], at)
		} else if len(a.op(at).Found) == 0 {
			r.readers[0] = append(r.readers[0], at)
		}
	}
	return r
}

// accessedEarlier says whether the transaction did something with the key before.
func (a *analysis) accessedEarlier(at At) bool {
	ops := a.txns[at.Txn].Ops
	return slices.ContainsFunc(ops[:at.Op], func(op Op) bool { return op.Key == ops[at.Op].Key })
}

// lastWrite returns the last write of a transaction to the key that it read.
func (a *analysis) lastWrite(read At) (last At, writes bool) {
	for at, more := a.nextWrite(read); more; at, more = a.nextWrite(at) {
		last, writes = at, true
	}
	return last, writes
}

// addOverwriteEdges says that a version came after another.
func (a *analysis) addOverwriteEdges(r *register, v int, next At) {
	a.addEdge(WW, r.writes[v], next)
	for _, at := range r.readers[v+1] {
		a.addEdge(RW, at, next)
	}
}

// addInitialReadEdges puts those who found nothing before all who wrote.
func (a *analysis) addInitialReadEdges(r *register) {
	count := 0
	for _, w := range r.writers {
		if w.Txn < 0 {
			continue
		}
		for _, at := range r.readers[0] {
			a.addEdge(RW, at, w)
		}
		if count++; count == maxUnreadWrites {
			return
		}
	}
}

// addRealtimeOverwriteEdges puts those who read a version before the writes that began when that one had ended; of these only before such as
// have none of the others between.
func (a *analysis) addRealtimeOverwriteEdges(r *register, v int) {
	if r.writers[v].Txn < 0 || a.txns[r.writers[v].Txn].Outcome != OK || len(r.readers[v+1]) == 0 {
		return
	}
	completed := a.txns[r.writers[v].Txn].Done
	next := sort.Search(len(r.writes), func(i int) bool { return a.txns[r.writes[i].Txn].Invoked > completed })
	for earliestDone := math.MaxInt; next < len(r.writes) && a.txns[r.writes[next].Txn].Invoked < earliestDone; next++ {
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
