// Package mutant has node programs that are wrong on purpose. For each rule of package check, there
// is a mutant that the rule must catch. Do not learn from these programs: the correct ones are in
// package node.
//
// Most mutants wrap a correct program, or run it with a different state machine. A few are simple
// standalone programs with a beginner's mistake.
package mutant

import (
	"slices"

	"dongne/full/maelstrom/node"
)

// A Mutant is a program that is wrong on purpose. A checker must catch it, and a learner can run it
// to see the report. Every mutant needs an entry in the table in maelstrom/explain/mutants_test.go.
type Mutant struct {
	Name        string
	Workload    string
	Description string // what it does wrong, in a few words
	// Nemesis is the fault that exposes the bug, or "" if no fault is needed. It is "partition",
	// "kill", "loss" or "lost-reply". The fault "loss" exists only in a simulation.
	Nemesis string
	// Rule names the checker rule that must catch the bug:
	//	wrong-echo          an echo reply differs from the request
	//	unanswered          a request gets no reply
	//	failed              a request gets an error reply
	//	bad-reply           a reply is not valid for its request
	//	duplicate           an ID or a value is returned twice
	//	phantom             a read returns a value that no client sent
	//	refused             a read returns a value that was rejected
	//	lost                no final read returns a value that was acknowledged or read
	//	missing-final       only some final reads return such a value
	//	wrong-sum           a final read of a counter is not the sum of the adds
	//	impossible          a read of a counter is outside the range of the adds so far
	//	backwards           a grow-only counter decreases
	//	torn                the balances of a bank do not add up to its total
	//	overdrawn           an account has a negative amount available or on hold
	//	ended-twice         a hold is captured and voided, or refunded twice
	//	wrong-effect        a final read of a bank does not match the acknowledged requests
	//	no-order            no order of a bank's operations explains its replies
	//	conflict            two messages have the same offset in a log
	//	back                a client receives messages again, or out of order
	//	skipped             a client's polls skip a message
	//	misordered          a client's messages are not stored in the order that it sent them
	//	commits-lost        no committed offset is ever returned; only a note in a short run
	//	commits-not-shared  committed offsets stay on one node; only a note
	//	not-replicated      no transaction reads another node's write; only a note
	//	not-linearizable    no order of a register's operations explains its replies
	//	null-read           a read returns null although a value was written
	//	G1a, …              a transaction anomaly, as package elle names it
	//	other-answer        a reply does not match its transaction
	//	bad-line            a line on stdout is not a valid message
	//	bad-address         a message has a wrong src or an unknown dest
	//	exited              the process exits without being killed
	Rule string
	Spec node.Spec
	Twin node.Spec // the same program without the bug
}

// All returns all mutants, grouped by workload.
func All() []Mutant {
	all := slices.Concat(echoMutants(), uniqueMutants(), broadcastMutants(), protocolMutants(),
		counterMutants(), gSetMutants(), bankMutants(), kafkaMutants(),
		linKVMutants(), listAppendMutants(), rwRegisterMutants(), unsharedMutants())
	for i := range all {
		m := &all[i]
		m.Spec.Name, m.Spec.Help = m.Name, m.Description
	}
	return all
}

// Find returns the mutant with that name, or false if there is none.
func Find(name string) (Mutant, bool) {
	for _, m := range All() {
		if m.Name == name {
			return m, true
		}
	}
	return Mutant{}, false
}
