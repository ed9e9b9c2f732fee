package elle

import (
	"fmt"
	"math"
	"slices"
)

// Upstream returns the result that Elle 0.2.2 gives when upstream Maelstrom runs it. The
// micro-operations in txns must be taken from the nodes' replies, even where the replies differ
// from the requests.
//
// For registers, Elle infers only two things. Every value follows the initial null, and a value
// that a transaction writes follows the value that the transaction read first.
//
// Elle overlooks values that were never written, with one exception. If the longest read of a list
// has such a value, Elle gives no verdict, and Upstream returns an error.
func Upstream(txns []Txn, o Options) (Result, error) {
	a, err := newAnalysis(txns, o)
	if err != nil {
		return Result{}, err
	}
	a.nullList = nil // for Elle, null differs from [] and does not constrain later reads
	a.checkReads()
	a.anomalies = slices.DeleteFunc(a.anomalies, func(x Anomaly) bool {
		return x.Type == "garbage-read" || x.Type == "future-read" && o.Registers
	})
	a.checkLostUpdates()
	for _, k := range a.orderedKeys {
		if o.Registers {
			err = a.addUpstreamRegisterEdges(k)
		} else {
			a.addListEdges(k)
			err = a.checkAllWritten(k)
		}
		if err != nil {
			return Result{}, err
		}
	}
	a.addProcessEdges()
	a.findCycles()
	r := a.result()
	// Elle's graph has a self-edge if a transaction overwrites its own read.
	r.Empty = r.Empty && !(o.Registers && a.hasSelfEdge)
	return r, nil
}

// checkAllWritten returns an error if the longest read of a list has a value that no transaction
// wrote.
func (a *analysis) checkAllWritten(k *keyOps) error {
	for _, value := range a.longestRead(k) {
		if _, known := a.writes[version{k.key, value}]; !known {
			return fmt.Errorf("elle: %d was read from key %d, but no transaction wrote it", value, k.key)
		}
	}
	return nil
}

// addUpstreamRegisterEdges adds a register's dependencies as Elle does. Unlike addRegisterEdges, it
// also orders values that were never written, and it counts only the writes of committed
// transactions.
func (a *analysis) addUpstreamRegisterEdges(k *keyOps) error {
	const initial = math.MinInt // stands for null, the version before all others
	reads := slices.DeleteFunc(slices.Clone(k.reads), a.accessedEarlier)
	writers := map[int]At{}   // by value
	readers := map[int][]At{} // by value
	for _, at := range k.writes {
		if _, later := a.nextWrite(at); later || a.txns[at.Txn].Outcome != OK {
			continue
		}
		value := a.op(at).Value
		if _, twice := writers[value]; twice {
			return fmt.Errorf("elle: %d was written to key %d twice", value, k.key)
		}
		writers[value] = at
	}
	addOverwriteEdges := func(value int, next At) {
		if w, ok := writers[value]; ok {
			a.addEdge(WW, w, next)
		}
		for _, at := range readers[value] {
			a.addEdge(RW, at, next)
		}
	}
	for _, at := range reads {
		value := initial
		if found := a.op(at).Found; len(found) > 0 {
			value = found[0]
		}
		readers[value] = append(readers[value], at)
		if w, ok := writers[value]; ok {
			a.addEdge(WR, w, at)
		}
	}
	for _, at := range k.writes[:min(len(k.writes), maxUnreadWrites)] {
		if w, ok := writers[a.op(at).Value]; ok {
			addOverwriteEdges(initial, w)
		}
	}
	for _, at := range reads {
		if w, writes := a.lastWrite(at); writes && len(a.op(at).Found) > 0 {
			addOverwriteEdges(a.op(at).Found[0], w)
		}
	}
	return nil
}
