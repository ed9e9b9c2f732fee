package elle

import "slices"

// If no read has observed a write, then every read of that key precedes the write, and needs an
// edge to it. The graph could therefore have an edge for every pair of transactions. To prevent
// that, only the first maxUnreadWrites unread writes of a key get such edges. The earliest writes
// reveal the most anomalies.
const maxUnreadWrites = 64

// addListEdges infers the version order of a list from its reads, and adds the resulting
// dependencies. The longest read gives the order of all values that were read. The unread values
// were appended after those, in an unknown order.
func (a *analysis) addListEdges(k *keyOps) {
	longest := a.longestRead(k)
	wasRead := make([]bool, len(k.writes)) // indexed like k.writes
	appends := make([]At, len(longest))    // the append of each element; Txn is -1 if no valid one exists
	last := At{Txn: -1}
	for i, value := range longest {
		appends[i] = At{Txn: -1}
		w, known := a.writes[version{k.key, value}]
		if !known || wasRead[w.number] {
			continue
		}
		wasRead[w.number] = true
		if !a.mayHaveCommitted(w.At) {
			a.checkDirtyUpdate(longest[i+1:], k, w.At)
			last.Txn = -1 // reading an aborted write is already reported as G1a
			continue
		}
		if last.Txn >= 0 {
			a.addEdge(WW, last, w.At)
		}
		appends[i], last = w.At, w.At
	}
	var unread []At
	for i, at := range k.writes {
		if !wasRead[i] && a.mayHaveCommitted(at) && len(unread) < maxUnreadWrites {
			unread = append(unread, at)
			if last.Txn >= 0 {
				a.addEdge(WW, last, at)
			}
		}
	}
	a.addListReadEdges(k, longest, appends, unread)
	a.addUnreadAppends(k, unread)
}

// addUnreadAppends records a list's unread appends as versions of a register, so that saturate can
// infer their order.
func (a *analysis) addUnreadAppends(k *keyOps, unread []At) {
	r := &register{keyOps: k}
	for _, at := range unread {
		if _, later := a.nextWrite(at); !later {
			r.writers = append(r.writers, at)
		}
	}
	r.readers, r.derived = make([][]At, len(r.writers)+1), make([][]int, len(r.writers))
	a.registers = append(a.registers, r)
}

// longestRead returns the longest list that was read from the key. It records an incompatible-order
// anomaly for a read that is not a prefix of that list.
func (a *analysis) longestRead(k *keyOps) (list []int) {
	var longestAt At
	for _, at := range k.reads {
		if found := a.op(at).Found; len(found) > len(list) {
			list, longestAt = found, at
		}
	}
	for _, at := range k.reads {
		if found := a.op(at).Found; !slices.Equal(found, list[:len(found)]) {
			a.addAnomaly(Anomaly{Type: "incompatible-order", At: []At{at, longestAt}})
		}
	}
	return list
}

// checkDirtyUpdate records a dirty-update anomaly if a committed append follows the failed one,
// with only appends of unknown outcome between them. The argument later lists the values that
// follow the failed append's value.
func (a *analysis) checkDirtyUpdate(later []int, k *keyOps, failed At) {
	for _, value := range later {
		w, known := a.writes[version{k.key, value}]
		if !known || a.txns[w.Txn].Outcome == Failed {
			return
		}
		if a.txns[w.Txn].Outcome == OK {
			a.addAnomaly(Anomaly{Type: "dirty-update", At: []At{w.At, failed}})
			return
		}
	}
}

// addListReadEdges orders each read after the last append that it observed (WR), and before the
// next append (RW). longest is the longest list that was read, and appends[i] is the
// micro-operation that appended longest[i]. unread lists the appends that no read observed.
func (a *analysis) addListReadEdges(k *keyOps, longest []int, appends, unread []At) {
	next := make([]At, len(appends)+1) // next[i] is the first valid append at index i or later
	next[len(appends)] = At{Txn: -1}
	for i := len(appends) - 1; i >= 0; i-- {
		next[i] = appends[i]
		if appends[i].Txn < 0 {
			next[i] = next[i+1]
		}
	}
	for _, at := range k.reads {
		found := a.op(at).Found
		size := len(found)
		if size > 0 {
			value := found[size-1]
			if w, known := a.writes[version{k.key, value}]; known && a.mayHaveCommitted(w.At) {
				a.addEdge(WR, w.At, at)
			}
			if longest[size-1] != value { // an incompatible order, so use the value's position in longest
				size = slices.Index(longest, value) + 1
				if size == 0 {
					continue
				}
			}
		}
		if next[size].Txn >= 0 {
			a.addEdge(RW, at, next[size])
			continue
		}
		for _, w := range unread {
			a.addEdge(RW, at, w)
		}
	}
}
