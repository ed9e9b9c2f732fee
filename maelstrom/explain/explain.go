// Package explain finds the cause of a failed run: a node that exited, a value that a node lacks,
// or a counter that is wrong. It is pure, and it uses only what the harness recorded: operations,
// faults and messages, in whatever format the nodes chose.
//
// A wrong explanation is worse than none. Each [ID] lists the facts that must hold, and the cause
// is reported only if the run shows all of them. mutants_test.go lists the true causes of every
// mutant and rejects any other.
//
// Start with [Causes]. values.go explains missing values, and counter.go explains counters.
package explain

import (
	"cmp"
	"slices"

	"dongne/maelstrom/check"
	"dongne/maelstrom/history"
)

// An ID identifies an explanation. Unlike the text of a Cause, it is stable.
type ID string

// NodeExited means that a node's process exited without being killed. No other cause is reported
// with it, because any other failure may follow from the exit.
const NodeExited ID = "node-exited"

// The causes of a value that is missing from a broadcast or g-set node. Some causes claim that a
// certain message was not sent. They are reported only if all messages up to the read were
// recorded, and if it is clear which of them contain the value. The kafka workload is not
// explained, because its messages are 1, 2, 3 and so on, and cannot be told apart from its offsets.
const (
	// ValueDropped means that the value was sent to the node, that a fault accounts for the loss of
	// every such message, and that the last sender kept the value, so it could have retried.
	ValueDropped ID = "value-dropped"
	// ValueForgotten means that the node had the value, was killed, and neither received nor
	// returned it afterwards. No node in the run lost a value without being killed.
	ValueForgotten ID = "value-forgotten"
	// ValueDiscarded means that the node returned the value in one read but not in the next, and
	// was not killed in between.
	ValueDiscarded ID = "value-discarded"
	// ValueNotReturned means that the node received the value well before the read and was not
	// killed since. It is not waiting for a dropped value that it may have to deliver first.
	ValueNotReturned ID = "value-not-returned"
	// ValueWrongType means that the read has the value as a string or a floating-point number.
	ValueWrongType ID = "value-wrong-type"
	// ValueNotForwarded means that the value reached other nodes but was never sent to this one.
	// No message with it was lost, and every node that received it kept it and was not killed.
	ValueNotForwarded ID = "value-not-forwarded"
	// ValueNotSent means that the node that got the value from a client kept it and was not killed,
	// but never sent it to another node. The nodes use no store.
	ValueNotSent ID = "value-not-sent"
	// ValueOverwritten means that the value was in one key of a store, that a node that had not
	// seen the value removed it with a plain write, and that the node that lacks the value then
	// read the key.
	ValueOverwritten ID = "value-overwritten"
	// ValueStaleRead means that the value is in one key of seq-kv or lww-kv, and that the node's
	// last read of the key came after the write but returned an older version.
	ValueStaleRead ID = "value-stale-read"
	// ValueNotFetched means that the value is in one key of a store, that the node did not read the
	// key after the write, and that the value was never sent to the node.
	ValueNotFetched ID = "value-not-fetched"
)

// The causes of a wrong counter. Below, "the error" is the difference between the returned sum and
// the correct one. Each cause must account for its direction and its size.
const (
	// CounterOverwritten means that the node returned the value of a key to which every
	// acknowledged add was written once, and that plain writes replaced values that their writers
	// had not seen. For a counter that went backwards, such a write lowered the key.
	CounterOverwritten ID = "counter-overwritten"
	// CounterStaleRead means that the node returned what it last read from seq-kv or lww-kv, and
	// that the newer values in the store make up the error, or the part that was not overwritten.
	CounterStaleRead ID = "counter-stale-read"
	// CounterNotFetched is like CounterStaleRead, but the node used a value that it had seen
	// earlier, and did not read the key again for the client's request.
	CounterNotFetched ID = "counter-not-fetched"
	// CounterAppliedTwice means that the node returned the sum of the writes to a key, or of the
	// deltas that it received, and that these contain some delta more often than clients sent it.
	// The surplus covers the error.
	CounterAppliedTwice ID = "counter-applied-twice"
	// CounterNotShared means that the nodes sent no messages to each other or to a store, and that
	// the node returned exactly the sum of its own adds.
	CounterNotShared ID = "counter-not-shared"
	// CounterDropped means that the node returned the sum of its own adds and the deltas that it
	// received, and that the deltas that faults dropped make up the error.
	CounterDropped ID = "counter-dropped"
	// CounterForgotten means that the nodes use no store, and that the node returned the sum of the
	// adds and deltas that it received since it was killed.
	CounterForgotten ID = "counter-forgotten"
	// CounterPartialSum means that the counter went backwards because a node adds up the replies of
	// the other nodes, and a fault dropped the request to one of them or its reply.
	CounterPartialSum ID = "counter-partial-sum"
)

// A Cause is one reason why a run failed, illustrated by one example.
type Cause struct {
	ID     ID
	Text   string // what happened in the example
	More   string // a sentence about other failures with the same cause; may be empty
	Advice string // what to change
	// Events are the journal events that show the example, as ascending indexes.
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
	events  func() []int // computes Cause.Events, which only the example needs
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
	case run.Workload == "g-counter", run.Workload == "pn-counter":
		return groupFindings(newJournal(run).explainCounter(results.Missing), moreNodes)
	case len(results.Missing) > 0:
		return groupFindings(newJournal(run).explainValues(results.Missing), moreValues)
	}
	return nil
}

// hidesMessages reports whether a finding means that the journal may not show what a node tried to
// send, or that the node did not process what it received.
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
