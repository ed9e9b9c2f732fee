// Package node has the built-in node programs, one for each workload. All of them are correct; the
// deliberately wrong ones are in package mutant.
//
// Each is a Program, a state machine without I/O: package stdio runs it as a Maelstrom node, and
// package simulate runs the same code in virtual time. Read echo.go first, then broadcast.go
// (chat's gossip), counter.go (pay's log) and bank.go (pay's ledger). A program that uses pay's log
// has two parts: a function such as StartBank that implements the workload's protocol, and the
// state machine that is passed to that function.
package node

import (
	"encoding/json"
	"math/rand/v2"
	"time"
)

// A Program is the logic of one node, without a clock, I/O or goroutines. It is not safe for
// concurrent use. A driver calls it like this:
//
//	program.Receive(now, src, body)                  // a message has arrived
//	out := program.Ready(now)                        // the records to write, and the messages to send
//	... write and sync out.Write, then ...
//	program.Persisted(now, len(out.Write))           // then call Ready again
//	... call Ready after every input, and no later than program.Wake() ...
type Program interface {
	// Receive handles a message's body, which is an object with a "type".
	Receive(now time.Duration, src string, body json.RawMessage)
	// Persisted reports that more of the records from Ready are now durable. They become durable in
	// order, and count is the number of newly durable records.
	Persisted(now time.Duration, count int)
	// Ready returns the output that is due. It returns each record and message once.
	Ready(now time.Duration) Output
	// Wake returns the latest time at which Ready must be called, or a negative value for never.
	Wake() time.Duration
}

// A DiskWriter is a Program that survives a full disk.
type DiskWriter interface {
	// WriteFailed reports that all records that are not yet persisted have been lost.
	WriteFailed()
}

// An Auditor is a Program that can check internal state that no client can observe.
type Auditor interface {
	// Audit returns an error if the internal state is wrong. Call it only after the node has had
	// time to recover from all faults.
	Audit() error
}

// Output is the work that a Program gives to its driver. The messages may be sent immediately,
// because a message that depends on a write is returned only after Persisted.
type Output struct {
	Write [][]byte // the records to append; empty unless Start.Durable is set
	Send  []Message

	// Only mutants use these.
	Print []string // raw lines to write to stdout
	Exit  bool     // terminate the process
}

// A Message is addressed to another node, a client or a service.
type Message struct {
	To   string
	Body any // encodes as a JSON object
}

// A Start holds what a Program gets when it starts: the fields of the init message, and its
// environment.
type Start struct {
	ID          string
	Nodes       []string // all nodes, including ID
	Args        []string // the command-line arguments after the program's name
	Incarnation uint64   // positive, and greater at every start of the node
	Disk        [][]byte // the records that were written before, in order
	Durable     bool     // there is a disk, so records survive a restart
	Rand        *rand.Rand
}

// A Spec describes a program to its drivers.
type Spec struct {
	Name     string
	Help     string   // one line
	Requests []string // the message types that it handles, for drivers that route by type
	New      func(Start) (Program, error)
}

// Programs returns the built-in programs, sorted by name.
func Programs() []Spec {
	return []Spec{
		bankSpec(), broadcastSpec(), echoSpec(), gCounterSpec(), gSetSpec(), kafkaSpec(), linKVSpec(),
		pnCounterSpec(), listAppendSpec(), rwRegisterSpec(), uniqueSpec(),
	}
}

// Find returns the program with that name, or false if there is none.
func Find(name string) (Spec, bool) {
	for _, s := range Programs() {
		if s.Name == name {
			return s, true
		}
	}
	return Spec{}, false
}
