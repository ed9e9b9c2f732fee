package elle

import "slices"

// maxUnreadWrites is how many writes that nobody has read are compared with the reads of a key. With more, the graph could have an
// edge for each pair of transactions; those that ended first show most.
const maxUnreadWrites = 64

// addListEdges derives from a list's reads in which order its values were appended, and from that who came before whom. The longest
// read has the order, as far as any read shows it; what nobody read was appended after that, in an order that does not matter.
func (a *analysis) addListEdges(k *keyOps) {
	longest := a.longestRead(k)
	wasRead := make([]bool, len(k.writes)) // by number of the write
	appends := make([]At, len(longest))    // who appended it; Txn is -1 if that did not happen
	last := At{Txn: -1}
	for i, value := range longest {
		appends[i] = At{Txn: -1}
		w, known := a.writes[version{k.name, value}]
		if !known || wasRead[w.number] {
			continue
		}
		wasRead[w.number] = true
		if !a.mayHaveCommitted(w.At) {
			a.checkDirtyUpdate(longest[i+1:], k, w.At)
			last.Txn = -1 // that it is there is a fault of its own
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

// addUnreadAppends leaves it to saturate to find out in which order values were appended that nobody has read.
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

// longestRead returns the longest list read from the key. All others must be how it begins.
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

// checkDirtyUpdate looks for an append on top of one that failed, with none between them but such as may have failed too.
func (a *analysis) checkDirtyUpdate(later []int, k *keyOps, failed At) {
	for _, value := range later {
		w, known := a.writes[version{k.name, value}]
		if !known || a.txns[w.Txn].Outcome == Failed {
			return
		}
		if a.txns[w.Txn].Outcome == OK {
			a.addAnomaly(Anomaly{Type: "dirty-update", At: []At{w.At, failed}})
			return
		}
	}
}

// addListReadEdges puts each read behind the append that it saw last, and before the next.
func (a *analysis) addListReadEdges(k *keyOps, longest []int, appends, unread []At) {
	next := make([]At, len(appends)+1) // the first append at that place or behind it
	next[len(appends)] = At{Txn: -1}
	for i := len(appends) - 1; i >= 0; i-- {
		if next[i] = appends[i]; appends[i].Txn < 0 {
			next[i] = next[i+1]
		}
	}
	for _, at := range k.reads {
		found := a.op(at).Found
		size := len(found)
		if size > 0 {
			value := found[size-1]
			if w, known := a.writes[version{k.name, value}]; known && a.mayHaveCommitted(w.At) {
				a.addEdge(WR, w.At, at)
			}
			if longest[size-1] != value { // an incompatible order
				if size = slices.Index(longest, value) + 1; size == 0 {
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
