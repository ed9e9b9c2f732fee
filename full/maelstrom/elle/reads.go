package elle

import "slices"

// This file finds the anomalies that need no dependency graph.

// checkReads checks each read against the writes that it observed and against the earlier
// operations of its transaction.
func (a *analysis) checkReads() {
	for _, k := range a.orderedKeys {
		for _, at := range k.reads {
			a.checkInternal(k, at)
			a.checkDuplicates(at)
			found := a.op(at).Found
			for i, value := range found {
				w, known := a.writes[version{k.key, value}]
				if !known {
					a.addAnomaly(Anomaly{Type: "garbage-read", At: []At{at}, Value: value})
					continue
				}
				a.checkObservedWrite(at, w.At, i == len(found)-1)
			}
		}
	}
}

func (a *analysis) checkDuplicates(at At) {
	if value, twice := findDuplicate(a.op(at).Found); twice {
		a.addAnomaly(Anomaly{Type: "duplicate-elements", At: []At{at}, Value: value})
	}
}

// checkObservedWrite examines a write whose value a read observed. If the read should not have
// observed that value, it records an aborted read (G1a), a future read or an intermediate read
// (G1b). isLast is true if the value is the last element of the read's result.
func (a *analysis) checkObservedWrite(read, written At, isLast bool) {
	switch {
	case !a.mayHaveCommitted(written):
		a.addAnomaly(Anomaly{Type: "G1a", At: []At{read, written}})
	case read.Txn == written.Txn && read.Op < written.Op:
		a.addAnomaly(Anomaly{Type: "future-read", At: []At{read, written}})
	case read.Txn == written.Txn || !isLast:
	default:
		if later, ok := a.nextWrite(written); ok {
			a.addAnomaly(Anomaly{Type: "G1b", At: []At{read, written, later}})
		}
	}
}

// nextWrite returns the next write of the same transaction to the same key.
func (a *analysis) nextWrite(at At) (At, bool) {
	ops := a.txns[at.Txn].Ops
	for i := at.Op + 1; i < len(ops); i++ {
		if ops[i].Write && ops[i].Key == ops[at.Op].Key {
			return At{at.Txn, i}, true
		}
	}
	return At{}, false
}

// checkInternal records an internal anomaly if a read contradicts its transaction's earlier
// operations on the key.
func (a *analysis) checkInternal(k *keyOps, at At) {
	var expected []int // the suffix that the read must have, or nil if any result is valid
	exact := false     // expected is the complete result, and not only a suffix
	for _, op := range a.txns[at.Txn].Ops[:at.Op] {
		switch {
		case op.Key != k.key:
		case !op.Write:
			expected, exact = a.readResult(op), true
		case a.Registers:
			expected, exact = []int{op.Value}, true
		default:
			expected = append(slices.Clip(expected), op.Value)
		}
	}
	found := a.readResult(*a.op(at))
	hasSuffix := len(found) >= len(expected) && slices.Equal(found[len(found)-len(expected):], expected)
	isInexact := len(found) != len(expected) || found == nil
	if expected != nil && (!hasSuffix || exact && isInexact) {
		a.addAnomaly(Anomaly{Type: "internal", At: []At{at}})
	}
}

// readResult returns the list that a read returned, or a.nullList if it returned null.
func (a *analysis) readResult(read Op) []int {
	if read.Found == nil {
		return a.nullList
	}
	return read.Found
}

// findDuplicate returns a value that occurs more than once in list. It compares each value with the
// 32 values before it. A list that is longer than that is sorted first, so that duplicates are
// adjacent.
func findDuplicate(list []int) (value int, twice bool) {
	const window = 32
	if len(list) > window {
		list = slices.Sorted(slices.Values(list))
	}
	for i, v := range list {
		if slices.Contains(list[max(0, i-window):i], v) {
			return v, true
		}
	}
	return 0, false
}

// checkLostUpdates finds pairs of transactions that read the same version of a key and then both
// wrote to it.
func (a *analysis) checkLostUpdates() {
	// A readVersion identifies the result of a read by its key, its length and its last element.
	type readVersion struct {
		key, size, last int
		null            bool
	}
	firstReader := map[readVersion]At{}
	for t := range a.txns {
		txn := &a.txns[t]
		if txn.Outcome != OK {
			continue
		}
		for i := range txn.Ops {
			op := &txn.Ops[i]
			if op.Write || a.accessedEarlier(At{t, i}) {
				continue // only a read that is the transaction's first access to the key counts
			}
			if _, writes := a.nextWrite(At{t, i}); !writes {
				continue
			}
			observed := readVersion{key: op.Key, size: len(op.Found), null: a.readResult(*op) == nil}
			if observed.size > 0 {
				observed.last = op.Found[observed.size-1]
			}
			if other, twice := firstReader[observed]; twice {
				a.addAnomaly(Anomaly{Type: "lost-update", At: []At{other, {t, i}}})
			} else {
				firstReader[observed] = At{t, i}
			}
		}
	}
}
