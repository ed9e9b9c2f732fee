package elle

import (
	"fmt"
	"math"
	"slices"
)

// Upstream returns what Elle 0.2.2 finds in transactions as they were answered, whatever they were asked; as Maelstrom runs it. Of
// registers it knows little: a value comes after none at all, and after the one that its transaction read first. It overlooks values that
// nobody wrote, but has no verdict if the longest list has one.
func Upstream(txns []Txn, o Options) (Result, error) {
	a, err := newAnalysis(txns, o)
	if err != nil {
		return Result{}, err
	}
	a.nullList = nil // is not [], and says nothing of what the transaction reads next
	a.checkReads()
	a.anomalies = slices.DeleteFunc(a.anomalies, func(x Anomaly) bool { return x.Type == "garbage-read" || x.Type == "future-read" && o.Registers })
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
	r.Empty = r.Empty && !(o.Registers && a.hasSelfEdge) // who replaced what he had read himself stands in Elle's graph
	return r, nil
}

// checkAllWritten returns an error if the longest list read from a key has a value that nobody wrote.
func (a *analysis) checkAllWritten(k *keyOps) error {
	for _, value := range a.longestRead(k) {
		if _, known := a.writes[version{k.name, value}]; !known {
			return fmt.Errorf("elle: %d was read from key %d, but no transaction wrote it", value, k.name)
		}
	}
	return nil
}

// addUpstreamRegisterEdges orders the versions of a register, also such as nobody wrote. Of writes only those count that are known to have happened.
func (a *analysis) addUpstreamRegisterEdges(k *keyOps) error {
	const initial = math.MinInt // the version before all others
	reads, writers, readers := slices.DeleteFunc(slices.Clone(k.reads), a.accessedEarlier), map[int]At{}, map[int][]At{}
	for _, at := range k.writes {
		if _, later := a.nextWrite(at); later || a.txns[at.Txn].Outcome != OK {
			continue
		}
		value := a.op(at).Value
		if _, twice := writers[value]; twice {
			return fmt.Errorf("elle: %d was written to key %d twice", value, k.name)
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
