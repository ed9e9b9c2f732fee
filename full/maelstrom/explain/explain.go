// Package explain finds the cause of a failed run in which a node exited, a node lacks a value, or
// a counter or a balance is wrong. It does no I/O, and uses only the operations, faults and messages
// that the harness recorded. The messages can have any format that the nodes chose.
//
// A wrong explanation is worse than none. The comment on each [ID] lists the facts that must hold,
// and the cause is reported only if the run shows all of them. mutants_test.go lists the true
// causes for every mutant, and fails if any other cause is reported.
//
// Start with [Causes]. values.go explains missing values, counter.go counters, and bank.go balances.
package explain

import (
	"cmp"
	"slices"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
)

// An ID identifies an explanation. Unlike the text of a Cause, it is stable.
type ID string

// NodeExited means that a node's process exited without being killed. No other cause is reported
// with this one, because the exit might have caused every other failure.
const NodeExited ID = "node-exited"

// These are the reasons why a value can be missing from a broadcast or g-set node. Some of them
// claim that a certain message was not sent. Such a cause is reported only if all messages up to
// the read were recorded, and if it is clear which messages contain the value.
//
// The kafka workload gets no explanations. Its values are 1, 2, 3 and so on, so they cannot be told
// apart from its offsets.
const (
	// ValueDropped means that the value was sent to the node, but faults dropped every timely
	// message. The last sender still had the value, so it could have retried.
	ValueDropped ID = "value-dropped"
	// ValueForgotten means that the node had the value and was then killed. It neither received nor
	// returned the value afterward. In addition, no node in the run lost a value without being
	// killed. If the node only received the value, the advice says that it may never have stored it.
	ValueForgotten ID = "value-forgotten"
	// ValueDiscarded means that the node returned the value in one read but not in the next, and
	// was not killed in between.
	ValueDiscarded ID = "value-discarded"
	// ValueNotReturned means that the node received the value well before the read, and has not
	// been killed since. In addition, faults kept no other value from the node, so it cannot be
	// holding this value back in order to deliver values in sequence.
	ValueNotReturned ID = "value-not-returned"
	// ValueWrongType means that the read returned the value as a string or a floating-point number.
	ValueWrongType ID = "value-wrong-type"
	// ValueNotForwarded means that the value reached other nodes but was never sent to this one. No
	// message with the value was lost. Every node that received the value still had it and was not
	// killed.
	ValueNotForwarded ID = "value-not-forwarded"
	// ValueNotSent means that a node got the value from a client but never sent it to another node.
	// That node still had the value and was not killed. The nodes use no store.
	ValueNotSent ID = "value-not-sent"
	// ValueOverwritten means that the value was in one key of a store, and a plain write removed
	// it. The writer had not seen the value. The node that lacks the value read the key after that
	// write.
	ValueOverwritten ID = "value-overwritten"
	// ValueStaleRead means that the value is in one key of seq-kv or lww-kv. The node last read
	// that key after the value was written, but got an older version.
	ValueStaleRead ID = "value-stale-read"
	// ValueNotFetched means that the value is in one key of a store, but the node did not read that
	// key after the value was written. The value was never sent to the node either.
	ValueNotFetched ID = "value-not-fetched"
)

// These are the reasons why a counter can be wrong. The deficit is the correct sum minus the
// returned sum. Each cause must account for both the sign and the size of the deficit.
const (
	// CounterOverwritten means that plain writes to a key replaced values that their writers had
	// not seen. The node returned that key's value, and every acknowledged add was written to the
	// key once. If the counter went backwards, one of those writes lowered the key's value.
	CounterOverwritten ID = "counter-overwritten"
	// CounterStaleRead means that the node returned the value that it last read from seq-kv or
	// lww-kv, but the store had newer values. Those account for the deficit, or for the part of it
	// that overwritten adds do not explain.
	CounterStaleRead ID = "counter-stale-read"
	// CounterNotFetched means that the node returned a value that it had seen in a store earlier,
	// and did not read the key again for the client's request. The newer values in the store
	// account for the deficit, as they do for CounterStaleRead.
	CounterNotFetched ID = "counter-not-fetched"
	// CounterAppliedTwice means that some delta was applied more often than clients sent it, and
	// the extra applications account for the deficit. The node returned either the sum of the
	// writes to a key, or the sum of the deltas that it received.
	CounterAppliedTwice ID = "counter-applied-twice"
	// CounterNotShared means that the nodes sent no messages to each other or to a store, and that
	// the node returned exactly the sum of its own adds.
	CounterNotShared ID = "counter-not-shared"
	// CounterDropped means that the node returned the sum of its own adds and the deltas that it
	// received. The deltas that faults dropped account for the deficit.
	CounterDropped ID = "counter-dropped"
	// CounterForgotten means that the nodes use no store, and that the node returned the sum of the
	// adds and deltas that it received since it was killed.
	CounterForgotten ID = "counter-forgotten"
	// CounterPartialSum means that the counter went backwards on a node that adds up the other
	// nodes' totals for each read. A fault dropped the request for one of those totals, or the
	// reply.
	CounterPartialSum ID = "counter-partial-sum"
)

// These are the reasons why a bank's read can be wrong. Except for BankWrongRead, each means that
// exactly one request accounts for all balances of the first wrong read. See [check.WrongRead].
const (
	// BankAppliedTwice means that the read includes the request twice.
	BankAppliedTwice ID = "bank-applied-twice"
	// BankMissing means that the read lacks a request that was acknowledged before it started.
	BankMissing ID = "bank-missing"
	// BankRejected means that the read includes a request that got a definite error.
	BankRejected ID = "bank-rejected"
	// BankOneLeg means that the read includes the request in only one of its two accounts.
	BankOneLeg ID = "bank-one-leg"
	// BankWrongRead means that several requests would explain the read, or that none was found.
	BankWrongRead ID = "bank-wrong-read"
)

// A Cause is one reason why a run failed, illustrated by one example.
type Cause struct {
	ID     ID
	Text   string // what happened in the example
	More   string // a sentence about other failures with the same cause; may be empty
	Advice string // what to change
	// Events lists the events that show the example, as ascending indexes into Journal.Events.
	Events []int
	// Message is the ID of the message that went wrong, or -1 if there is none.
	Message int64
}

const (
	maxCauses        = 3
	maxShownMessages = 6 // in the diagram of one cause, not counting the clients' messages
)

// A finding is the cause of one wrong read, or of one value that a read lacks.
type finding struct {
	id      ID
	rank    int // the finding with the lowest rank is the best example of its ID
	node    string
	text    string
	advice  string
	message int64
	events  func() []int // computes Cause.Events; it is called only for the chosen example
}

// Causes returns the causes of a failed run, the most frequent first. It returns none if the run
// did not fail, or if the recorded facts do not establish a cause.
func Causes(run *history.Run, results check.Results) []Cause {
	if results.Strict != check.False {
		return nil
	}
	if cause, exited := explainExit(run); exited {
		return []Cause{cause}
	}
	if slices.ContainsFunc(run.Findings, hidesMessages) {
		return nil
	}
	switch {
	case results.WrongRead != nil:
		return []Cause{explainBank(results.WrongRead)}
	case run.Workload == "g-counter", run.Workload == "pn-counter":
		return groupFindings(newJournal(run).explainCounter(results.Missing), moreNodes)
	case len(results.Missing) > 0:
		return groupFindings(newJournal(run).explainValues(results.Missing), moreValues)
	}
	return nil
}

// hidesMessages reports whether a finding makes the recorded messages unreliable as evidence. After
// such a finding, the journal might lack messages that a node tried to send, or the node might not
// have processed the messages that it received.
func hidesMessages(f history.Finding) bool {
	return !f.Kind.Legal() && f.Kind != history.BadReply
}

// groupFindings groups the findings by ID, and returns a cause for each of the largest groups.
// describeMore returns Cause.More for a group and its example.
func groupFindings(all []finding, describeMore func(group []finding, example finding) string) []Cause {
	var groups [][]finding
	for _, f := range all {
		i := slices.IndexFunc(groups, func(group []finding) bool { return group[0].id == f.id })
		if i < 0 {
			i = len(groups)
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], f)
	}
	slices.SortStableFunc(groups, func(a, b []finding) int { return cmp.Compare(len(b), len(a)) })
	var causes []Cause
	for _, group := range groups[:min(len(groups), maxCauses)] {
		f := slices.MinFunc(group, func(a, b finding) int { return cmp.Compare(a.rank, b.rank) })
		causes = append(causes, Cause{ID: f.id, Text: f.text, More: describeMore(group, f),
			Advice: f.advice, Events: f.events(), Message: f.message})
	}
	return causes
}
