// Package history defines the record of a finished run: the clients' operations, the faults, the
// messages on the network, and the nodes' violations of the protocol. Checkers and reports work
// from this record. Start with [Run].
package history

import (
	"encoding/json"
	"iter"
	"slices"
	"strings"
	"time"

	"dongne/full/maelstrom/rawjson"
)

// A Type says whether an Op is an invocation or a completion, and gives a completion's outcome.
type Type uint8

// An operation starts with an Invoke entry. Its completion is OK if it took effect, Fail if it did
// not, and Info if the outcome is unknown.
const (
	Invoke Type = iota
	OK
	Fail
	Info
)

var typeNames = [...]string{"invoke", "ok", "fail", "info"}

func (t Type) String() string { return typeNames[t] }

// Nemesis is the process number of the nemesis, which injects faults. Each of its operations has an
// invocation and a completion, both of type Info.
const Nemesis = -1

// An Op is one entry of the history, and is either an invocation or a completion. Its fields
// correspond to the keys of an operation in Jepsen.
type Op struct {
	Index   int
	Time    time.Duration // since the start of the run
	Type    Type
	Process int             // a client process, or Nemesis; the same in an invocation and its completion
	F       string          // the function, such as "read", "broadcast" or "start-partition"
	Value   json.RawMessage // compact JSON, where nil means null
	Error   Error
	// CustomCode is the code of an error reply, if the protocol has no name for that code.
	// Otherwise it is 0.
	CustomCode int64
	// Exception is set if the client itself failed, for example on a reply that the workload does
	// not recognize.
	Exception string
	Final     bool   // the operation is in the final phase, after recovery
	Node      string // the node that received the request; upstream's histories omit it
}

// An Error describes why an operation did not succeed. The zero value means no error.
type Error struct {
	Name string // such as "net-timeout"; empty if there is only a Text
	Text string
}

// errorCodes maps each of the protocol's error codes to its name, and says whether the error is
// definite. A definite error guarantees that the operation did not take effect.
var errorCodes = map[int]struct {
	name     string
	definite bool
}{
	0:  {"timeout", false},
	1:  {"node-not-found", true},
	10: {"not-supported", true},
	11: {"temporarily-unavailable", true},
	12: {"malformed-request", true},
	13: {"crash", false},
	14: {"abort", true},
	20: {"key-does-not-exist", true},
	21: {"key-already-exists", true},
	22: {"precondition-failed", true},
	30: {"txn-conflict", true},
}

// ErrorName returns the Name of the error with the given code, or "unknown".
func ErrorName(code int) string {
	if known, ok := errorCodes[code]; ok {
		return known.name
	}
	return "unknown"
}

// TimedOut is the Name of the error when a client got no reply in time.
const TimedOut = "net-timeout"

// ErrorCode returns the code of the error with the given Name, if the protocol defines it.
func ErrorCode(name string) (code int, ok bool) {
	for code, known := range errorCodes {
		if known.name == name {
			return code, true
		}
	}
	return 0, false
}

// Definite reports whether the error guarantees that the operation did not take effect.
func (e Error) Definite() bool {
	code, ok := ErrorCode(e.Name)
	return ok && errorCodes[code].definite
}

// Completions pairs invocations with completions. If ops[i] is an invocation, element i of the
// result is the index of its completion, and vice versa. The element is -1 if the matching entry
// does not exist.
func Completions(ops []Op) []int {
	partner := make([]int, len(ops))
	open := map[int]int{} // process → index of its open operation
	for i, op := range ops {
		partner[i] = -1
		invocation, isOpen := open[op.Process]
		switch {
		case op.Process == Nemesis && !isOpen, op.Type == Invoke:
			open[op.Process] = i
		case isOpen:
			partner[i], partner[invocation] = invocation, i
			delete(open, op.Process)
		}
	}
	return partner
}

// A Run is the complete record of one test run.
type Run struct {
	Workload  string
	Started   time.Time // wall clock at time 0; zero for a simulation
	Simulated bool
	Nodes     []string
	Settings  []Setting // the effective settings, for the report
	Ops       []Op
	Journal   Journal
	Findings  []Finding
	Elapsed   time.Duration // from the start of the first operation to the end of the last
	Lag       Lag
	// StoreLosses is set only if real processes ran with store-partition or lost-reply.
	StoreLosses *StoreLosses `json:",omitempty"`

	Interrupted bool // the user stopped the run, so it has no final operations
}

// A Lag records how far the harness itself fell behind schedule on a busy machine. It is zero for a
// simulation.
type Lag struct {
	Worst    time.Duration // the longest delay of a message, an operation or a timeout
	Allowed  time.Duration // the tolerated delay of messages between nodes and services
	Messages int           // how many messages were delayed by more than Allowed
	Timeout  time.Duration // the timeout of client requests
}

// A Setting is one option of a run.
type Setting struct{ Name, Value string }

// Setting returns the value of the named setting, or "" if the run has none.
func (r *Run) Setting(name string) string {
	for _, s := range r.Settings {
		if s.Name == name {
			return s.Value
		}
	}
	return ""
}

// A Finding reports that a node violated the protocol, exited unexpectedly, or did something else
// that the user should know about.
type Finding struct {
	Time time.Duration
	Node string
	Kind Kind
	Text string   // tells the user what is wrong, where, and what to do about it
	Line string   // the offending line, truncated to about 1,000 bytes; may be empty
	Tail []string // the node's last lines on stdout and stderr, if they are useful
	More int      // how many similar findings of the same node were omitted

	Exit string // how an Exited node ended, such as "exit status 1"; may be empty
}

// A Kind classifies a Finding.
type Kind string

// The kinds of findings.
const (
	Exited     Kind = "exited"      // the process exited unexpectedly
	BadLine    Kind = "bad-line"    // a line on stdout is not a valid message
	BadAddress Kind = "bad-address" // a message has the wrong sender or an unknown recipient
	BadReply   Kind = "bad-reply"   // a reply is not valid for its request
	// LateReply is a reply to a request that has timed out. It is legal, but if the client has been
	// closed, upstream Maelstrom ignores all further output of the node.
	LateReply        Kind = "late-reply"
	ForwardedRequest Kind = "handed-on"     // a client's request was forwarded with the client as sender; legal
	Stuck            Kind = "stuck"         // the node is running, but no longer replies to clients
	NotAnswering     Kind = "not-answering" // a setup request, such as init or topology, got no reply
)

// Legal reports whether the protocol allows the behavior. Such a finding is only informational.
func (k Kind) Legal() bool { return k == LateReply || k == ForwardedRequest }

// Fatal reports whether upstream Maelstrom aborts a run without a verdict because of this finding.
func (f Finding) Fatal() bool { return f.Kind == Exited || f.Kind == NotAnswering }

// StoreLosses counts the dropped requests to services, and the dropped cas_ok and write_ok replies.
type StoreLosses struct{ Requests, Acks int }

// A Journal counts all messages on the network, and records the earliest ones.
type Journal struct {
	All, Clients, Servers Count
	Dropped               int     // messages between servers that faults dropped
	Events                []Event // the earliest events, without init and init_ok
	Bodies                int     // the total size of the bodies in Events, in bytes
	Truncated             bool    // later events were not recorded
}

// Lost returns the events of the recorded messages that were sent and never received.
func (j *Journal) Lost() []Event {
	arrived := map[int64]bool{}
	for _, e := range j.Events {
		arrived[e.ID] = arrived[e.ID] || e.Received
	}
	return slices.DeleteFunc(slices.Clone(j.Events), func(e Event) bool { return arrived[e.ID] })
}

// These constants limit the number of events in a Journal, and the total size of their bodies. For
// comparison, 25 nodes that flood 100 values per second for 30 s produce 130,000 events.
const (
	MaxEvents    = 250_000
	MaxBodyBytes = 32 << 20
)

// A Count is the number of messages in one category. [Journal.Clients] counts the messages from or
// to a client, and [Journal.Servers] counts all other messages.
type Count struct{ Sent, Received int }

// An Event is the sending or the delivery of a message.
type Event struct {
	Time      time.Duration
	ID        int64 // the message's ID, which both of its events share
	Received  bool
	Src, Dest string
	Body      json.RawMessage // compact
}

// IsClient reports whether name belongs to a client. As in upstream Maelstrom, every name that
// starts with c does.
func IsClient(name string) bool { return name != "" && name[0] == 'c' }

// A Fault is a period during which a fault of the nemesis was active.
type Fault struct {
	Name       string // "partition", "kill", "pause", …
	From, To   time.Duration
	Value      json.RawMessage // the value of the nemesis operation that started it
	Unfinished bool            // it was never stopped, so To is the end of the run
}

// Targets lists the nodes that a fault affected. Fault.Value has one of three forms, each of which
// sets one field. The comment on each field shows its form. If the value has any other form, no
// field is set.
type Targets struct {
	Word  string              // ["started", "loss"] sets it to "loss"; the fault affects all nodes
	Nodes []string            // ["killed", [nodes…]]
	Cut   map[string][]string // ["isolated", {receiver: [senders…]}]
}

// Targets parses the affected nodes from the fault's value.
func (f Fault) Targets() Targets {
	parts := slices.Collect(rawjson.Elements(f.Value))
	var t Targets
	switch {
	case len(parts) != 2:
	case json.Unmarshal(parts[1], &t.Word) == nil:
		return Targets{Word: t.Word}
	case json.Unmarshal(parts[1], &t.Nodes) == nil:
		return Targets{Nodes: t.Nodes}
	case json.Unmarshal(parts[1], &t.Cut) == nil:
		return Targets{Cut: t.Cut}
	}
	return Targets{}
}

// Faults returns the run's faults, ordered by their start. A fault lasts from the completion of the
// nemesis operation that starts it until the completion of the one that stops it. The pairs of
// operations are "start-X" and "stop-X", "kill" and "start", and "pause" and "resume".
func (r *Run) Faults() []Fault {
	partner := Completions(r.Ops)
	var faults []Fault
	open := map[string]int{} // the index in faults of each active fault, by name
	for i, op := range r.Ops {
		if op.Process != Nemesis || partner[i] < 0 || partner[i] > i {
			continue // only completions count
		}
		name, starts := parseFaultOp(op.F)
		index, active := open[name]
		switch {
		case starts && !active:
			open[name] = len(faults)
			faults = append(faults, Fault{
				Name:       name,
				From:       op.Time,
				To:         r.Elapsed,
				Value:      op.Value,
				Unfinished: true,
			})
		case !starts && active:
			faults[index].To, faults[index].Unfinished = op.Time, false
			delete(open, name)
		}
	}
	return faults
}

// parseFaultOp returns the name of the fault that the nemesis operation f refers to, and whether f
// starts the fault or stops it.
func parseFaultOp(f string) (name string, starts bool) {
	switch f {
	case "kill", "pause":
		return f, true
	case "start":
		return "kill", false
	case "resume":
		return "pause", false
	}
	if name, ok := strings.CutPrefix(f, "start-"); ok {
		return name, true
	}
	return strings.TrimPrefix(f, "stop-"), false
}

// ClientOps yields the clients' entries with their indexes, skipping the nemesis.
func (r *Run) ClientOps() iter.Seq2[int, *Op] {
	return func(yield func(int, *Op) bool) {
		for i := range r.Ops {
			if r.Ops[i].Process != Nemesis && !yield(i, &r.Ops[i]) {
				return
			}
		}
	}
}

// Invocations yields the clients' invocations with their indexes.
func (r *Run) Invocations() iter.Seq2[int, *Op] {
	return func(yield func(int, *Op) bool) {
		for i, op := range r.ClientOps() {
			if op.Type == Invoke && !yield(i, op) {
				return
			}
		}
	}
}
