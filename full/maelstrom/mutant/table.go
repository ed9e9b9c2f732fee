package mutant

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/rawjson"
)

// A flawedTable is like node.Table, but runs each transaction with a txnRunner, which may have a
// bug.
type flawedTable struct {
	node.Table // used only to encode commands; the data is in values
	values     map[string]json.RawMessage
	applied    node.Recent[node.CallID, node.Outcome]
	run        txnRunner
}

// A txnRunner runs a transaction on a table, at the given log time. It must not change the table if
// the transaction is read-only.
type txnRunner = func(t *flawedTable, now int64, q node.Transaction) node.Outcome

func newFlawedTable(run txnRunner) *flawedTable {
	return &flawedTable{values: map[string]json.RawMessage{}, run: run}
}

// tableFactory returns a function that creates a table for each start of a node.
func tableFactory(run func() txnRunner) func(node.Start) node.TableMachine {
	return func(node.Start) node.TableMachine { return newFlawedTable(run()) }
}

func (t *flawedTable) get(key string) json.RawMessage { return t.values[key] }

// runAtomically is the correct way to run a transaction.
func runAtomically(t *flawedTable, _ int64, q node.Transaction) node.Outcome {
	o, written := node.Execute(q.Steps, t.get)
	maps.Copy(t.values, written)
	return o
}

// Prepare implements sharedlog.StateMachine.
func (t *flawedTable) Prepare(at sharedlog.Position, requests []node.Transaction) []node.TablePrepared {
	prepared := t.Table.Prepare(at, requests)
	for i, q := range requests {
		if q.IsReadOnly() {
			prepared[i].Result = t.run(t, at.Time, q)
		}
	}
	return prepared
}

// Apply implements sharedlog.StateMachine.
func (t *flawedTable) Apply(b *sharedlog.Batch) (outcomes []node.Outcome) {
	for _, q := range decodeTransactions(b) {
		o, known := t.applied.Get(q.ID)
		if !known {
			o = t.run(t, b.Time, q)
			t.applied.Add(q.ID, o)
		}
		outcomes = append(outcomes, o)
	}
	return outcomes
}

func decodeTransactions(b *sharedlog.Batch) (all []node.Transaction) {
	for _, command := range b.Commands {
		all = append(all, rawjson.Unmarshal[node.Transaction](command.Data))
	}
	return all
}

// filterSteps returns q with only its read steps if keepReads is true, and otherwise with only its
// write steps.
func filterSteps(q node.Transaction, keepReads bool) node.Transaction {
	q.Steps = slices.DeleteFunc(slices.Clone(q.Steps), func(s node.Step) bool {
		return (s.Do == node.DoRead) != keepReads
	})
	return q
}

// oldReads lets read-only transactions see the state before the last write, if that write is
// recent. If firstKeyOnly is set, only a transaction's first key is stale.
func oldReads(firstKeyOnly bool) func() txnRunner {
	return func() txnRunner {
		before, lastWriteAt := map[string]json.RawMessage{}, int64(0)
		return func(t *flawedTable, now int64, q node.Transaction) node.Outcome {
			switch {
			case !q.IsReadOnly():
				before, lastWriteAt = maps.Clone(t.values), now
			case now < lastWriteAt+staleWindow:
				o, _ := node.Execute(q.Steps, func(key string) json.RawMessage {
					if firstKeyOnly && key != string(q.Steps[0].Key) {
						return t.get(key)
					}
					return before[key]
				})
				return o
			}
			return runAtomically(t, now, q)
		}
	}
}

// blindCAS turns each cas into a write, without comparing the current value.
func blindCAS() txnRunner {
	return func(t *flawedTable, now int64, q node.Transaction) node.Outcome {
		q.Steps = slices.Clone(q.Steps)
		for i := range q.Steps {
			if q.Steps[i].Do == node.DoCAS {
				q.Steps[i].Do = node.DoWrite
			}
		}
		return runAtomically(t, now, q)
	}
}

// fromSnapshot makes each writing transaction read from a snapshot that is up to maxSnapshotAge
// old. If detectConflicts is set, it rejects a transaction that would overwrite a write that is not
// in the snapshot. That is snapshot isolation.
func fromSnapshot(detectConflicts bool) func() txnRunner {
	return func() txnRunner {
		snapshot, takenAt := map[string]json.RawMessage{}, int64(0)
		return func(t *flawedTable, now int64, q node.Transaction) node.Outcome {
			if q.IsReadOnly() {
				return runAtomically(t, now, q)
			}
			if now >= takenAt+maxSnapshotAge {
				snapshot, takenAt = maps.Clone(t.values), now
			}
			o, written := node.Execute(q.Steps, func(key string) json.RawMessage { return snapshot[key] })
			for key := range written {
				if detectConflicts && !bytes.Equal(snapshot[key], t.values[key]) {
					return node.Outcome{Refused: node.CodeTxnConflict}
				}
			}
			runAtomically(t, now, q)
			return o
		}
	}
}

const maxSnapshotAge = int64(300 * time.Millisecond)

// delayLastWrite delays the last step of some transactions, if that step is a write and follows
// another write. If sameKey is set, one of the earlier writes must be to the same key as the last
// one. Otherwise, all earlier writes must be to other keys, and only every second transaction is
// affected.
func delayLastWrite(sameKey bool) func() txnRunner {
	type delayedWrite struct {
		due int64
		q   node.Transaction
	}
	return func() txnRunner {
		var delayed []delayedWrite
		return func(t *flawedTable, now int64, q node.Transaction) node.Outcome {
			if q.IsReadOnly() {
				return runAtomically(t, now, q)
			}
			for len(delayed) > 0 && delayed[0].due <= now {
				runAtomically(t, now, delayed[0].q)
				delayed = delayed[1:]
			}
			first, last := q, q
			first.Steps, last.Steps = q.Steps[:len(q.Steps)-1], q.Steps[len(q.Steps)-1:]
			hasTwoWrites := !first.IsReadOnly() && !last.IsReadOnly()
			isSkipped := !sameKey && q.ID.Number%2 == 0
			if !hasTwoWrites || writesKey(first.Steps, last.Steps[0].Key) != sameKey || isSkipped {
				return runAtomically(t, now, q)
			}
			delayed = append(delayed, delayedWrite{now + maxSnapshotAge, last})
			return runAtomically(t, now, first)
		}
	}
}

// hideOwnWrites makes a transaction's reads see the state before the transaction.
func hideOwnWrites() txnRunner {
	return func(t *flawedTable, now int64, q node.Transaction) node.Outcome {
		// Run only the reads first, and return their results.
		o := runAtomically(t, now, filterSteps(q, true))
		runAtomically(t, now, q)
		return o
	}
}

// writesFirst runs all of a transaction's writes before its reads.
func writesFirst() txnRunner {
	return func(t *flawedTable, now int64, q node.Transaction) node.Outcome {
		// Run only the writes, and then only the reads.
		runAtomically(t, now, filterSteps(q, false))
		return runAtomically(t, now, filterSteps(q, true))
	}
}

// longFork lets half of the read-only transactions see current values for even keys and stale
// values for odd keys. The other half see the opposite. It rejects a writing transaction that
// touches both kinds of key. Each reader therefore sees a possible past, but readers disagree about
// the order of the writes.
func longFork() txnRunner {
	before, takenAt := map[string]json.RawMessage{}, int64(0)
	return func(t *flawedTable, now int64, q node.Transaction) node.Outcome {
		if q.IsReadOnly() {
			o, _ := node.Execute(q.Steps, func(key string) json.RawMessage {
				if parity([]byte(key)) == byte(q.ID.Number%2) {
					return before[key]
				}
				return t.get(key)
			})
			return o
		}
		if now >= takenAt+maxForkAge {
			before, takenAt = maps.Clone(t.values), now
		}
		hasOtherParity := func(s node.Step) bool { return parity(s.Key) != parity(q.Steps[0].Key) }
		if slices.ContainsFunc(q.Steps, hasOtherParity) {
			return node.Outcome{Refused: node.CodeTxnConflict}
		}
		return runAtomically(t, now, q)
	}
}

const maxForkAge = int64(4 * time.Second)

// parity returns 0 for an even JSON integer, and 1 for an odd one.
func parity(key []byte) byte { return key[len(key)-1] % 2 }

// A nonDeduplicatingTable forgets which transactions it has applied, so it applies a repeated one
// again.
type nonDeduplicatingTable struct{ *flawedTable }

// Apply implements sharedlog.StateMachine.
func (m nonDeduplicatingTable) Apply(b *sharedlog.Batch) []node.Outcome {
	m.applied = node.Recent[node.CallID, node.Outcome]{}
	return m.flawedTable.Apply(b)
}

// A peekingTable lets a transaction read the register writes of other transactions in the same
// slot. If onWrittenKeys is set, this affects only the registers that the reading transaction
// writes later. Otherwise, it affects only the registers that the reading transaction never writes.
type peekingTable struct {
	*node.Table
	onWrittenKeys bool
}

// Apply implements sharedlog.StateMachine.
func (m peekingTable) Apply(b *sharedlog.Batch) []node.Outcome {
	outcomes := m.Table.Apply(b)
	batch := decodeTransactions(b)
	for i, q := range batch {
		reads := 0
		for k, s := range q.Steps {
			if s.Do != node.DoRead {
				continue
			}
			value := writtenByOthers(batch, i, s.Key)
			if value != nil && !writesKey(q.Steps[:k], s.Key) &&
				writesKey(q.Steps, s.Key) == m.onWrittenKeys {
				outcomes[i].Reads[reads] = value
			}
			reads++
		}
	}
	return outcomes
}

// interleavingTable alternates between the steps of the transactions in a slot, without any isolation.
type interleavingTable struct{ *flawedTable }

// Apply implements sharedlog.StateMachine.
func (m interleavingTable) Apply(b *sharedlog.Batch) []node.Outcome {
	outcomes, batch := make([]node.Outcome, len(b.Commands)), decodeTransactions(b)
	for i, q := range batch {
		if o, known := m.applied.Get(q.ID); known {
			outcomes[i], batch[i].Steps = o, nil
		}
	}
	for stepsRemain := true; stepsRemain; {
		stepsRemain = false
		for i := range batch {
			if q := &batch[i]; len(q.Steps) > 0 {
				o := m.run(m.flawedTable, b.Time, node.Transaction{Steps: q.Steps[:1]})
				outcomes[i].Reads = append(outcomes[i].Reads, o.Reads...)
				q.Steps = q.Steps[1:]
				stepsRemain = true
			}
		}
	}
	for i, q := range batch {
		m.applied.Add(q.ID, outcomes[i])
	}
	return outcomes
}

// writtenByOthers returns the last value that any transaction except batch[index] writes to key, or
// nil if none does.
func writtenByOthers(batch []node.Transaction, index int, key json.RawMessage) (value json.RawMessage) {
	for i, q := range batch {
		for _, s := range q.Steps {
			if i != index && s.Do != node.DoRead && bytes.Equal(s.Key, key) {
				value = s.Value
			}
		}
	}
	return value
}

func writesKey(steps []node.Step, key json.RawMessage) bool {
	return slices.ContainsFunc(steps, func(s node.Step) bool {
		return s.Do != node.DoRead && bytes.Equal(s.Key, key)
	})
}
