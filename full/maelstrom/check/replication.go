package check

import (
	"strconv"
	"time"

	"dongne/full/maelstrom/elle"
)

// The note about missing replication needs this much evidence, so that a short or unlucky
// run does not get one.
const (
	minMissedReads = 20 // reads that could have returned another node's write
	// At least one of those reads must come this long after the write. If a fault ended after the
	// write, the time is counted from the end of the fault.
	minMissedAge = 500 * time.Millisecond
)

// A missedWrite describes a read that should have seen another node's write: the latest write of
// the key was acknowledged by a different node than the one that served the read.
type missedWrite struct {
	key, writer, reader int           // writer and reader are indexes of transactions
	age                 time.Duration // the fault-free time from the acknowledgment to the read
}

// noteMissingReplication adds a note if no transaction read a value written on another node,
// although many could have.
//
// Challenge 6b (fly.io/dist-sys/6b) asks nodes to replicate their writes, but weak consistency
// models set no deadline, and the workload has no final reads. A run therefore cannot tell slow
// replication from none, and this is not a violation.
func (t *txnRun) noteMissingReplication(j *judge) {
	if len(t.Nodes) < 2 || t.readAcrossNodes() {
		return
	}
	count, oldest := t.missedWrites()
	if count < minMissedReads || oldest.age < minMissedAge {
		return
	}
	read, write := t.invocations[oldest.reader], t.txns[oldest.writer].Done
	j.noteRule("not-replicated",
		"no node ever read a value that another node had written, although %d reads "+
			"could have. For example, %s acknowledged a write to key %s at %s, and a read on %s at %s did not see it. "+
			"The nodes do not replicate their writes, or do so too slowly for this run to show it",
		count, t.node(write), t.replaceAliases(strconv.Itoa(oldest.key)), t.at(write),
		t.node(read), t.at(read))
}

// readAcrossNodes reports whether any transaction read a value that was written on another node.
func (t *txnRun) readAcrossNodes() bool {
	type version struct{ key, value int }
	writtenOn := map[version]string{}
	for i, txn := range t.txns {
		for _, op := range txn.Ops {
			if op.Write {
				writtenOn[version{op.Key, op.Value}] = t.node(t.invocations[i])
			}
		}
	}
	for i, txn := range t.txns {
		for _, op := range txn.Ops {
			for _, value := range op.Found {
				node, written := writtenOn[version{op.Key, value}]
				if written && node != t.node(t.invocations[i]) {
					return true
				}
			}
		}
	}
	return false
}

// missedWrites counts the reads that could have seen another node's write. Such a read starts while
// no fault is active, and after another node has acknowledged the latest write of the key.
// missedWrites also returns the read that left the most time for replication.
func (t *txnRun) missedWrites() (count int, oldest missedWrite) {
	latest := map[int]int{} // by key, the last invoked transaction that writes it
	for i, txn := range t.txns {
		start := t.Ops[txn.Invoked].Time
		for _, op := range txn.Ops {
			if op.Write {
				latest[op.Key] = i
				continue
			}
			w, written := latest[op.Key]
			if !written || txn.Outcome != elle.OK || t.txns[w].Outcome != elle.OK ||
				t.node(t.invocations[w]) == t.node(t.invocations[i]) {
				continue
			}
			age := start - max(t.Ops[t.txns[w].Done].Time, t.faultFreeSince(start))
			if age > 0 {
				count++
			}
			if age > oldest.age {
				oldest = missedWrite{key: op.Key, writer: w, reader: i, age: age}
			}
		}
	}
	return count, oldest
}
