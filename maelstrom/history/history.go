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

	"dongne/maelstrom/raw"
)

// A Type says what an Op records.
type Type uint8

// An operation is invoked, and completed by one of the others: it happened; it did not happen; nobody knows.
const (
	Invoke Type = iota
	OK
	Fail
	Info
)

var typeNames = [...]string{"invoke", "ok", "fail", "info"}

func (t Type) String() string { return typeNames[t] }

// Nemesis is the process number of the nemesis. Its operations are all of type Info, an invocation and a completion each.
const Nemesis = -1

// An Op is one entry of the history, in Jepsen's shape.
type Op struct {
	Index   int
	Time    time.Duration // since the start of the run
	Type    Type
	Process int             // a client process, or Nemesis; a client's invocation and completion share it
	F       string          // what is asked: "read", "broadcast", "start-partition"
	Value   json.RawMessage // compact; nil is null
	Error   Error
	// CustomCode is the code of an error reply that the protocol has no name for, and otherwise 0.
	CustomCode int64
	// Exception is set where the client itself failed, as when a reply is none that the workload knows.
	Exception string
	Final     bool   // of the last phase, after recovery
	Node      string // that was asked; ours, upstream's histories do not say
}

// An Error says why an operation did not end well. The zero value is none.
type Error struct {
	Name string // "net-timeout", "temporarily-unavailable"; "" with Text alone
	Text string
}

// errorCodes are the codes of error bodies; those that are definite say that the operation did not happen.
var errorCodes = map[int]struct {
	name     string
	definite bool
}{
	0: {"timeout", false}, 1: {"node-not-found", true}, 10: {"not-supported", true}, 11: {"temporarily-unavailable", true},
	12: {"malformed-request", true}, 13: {"crash", false}, 14: {"abort", true}, 20: {"key-does-not-exist", true},
	21: {"key-already-exists", true}, 22: {"precondition-failed", true}, 30: {"txn-conflict", true},
}

// ErrorName returns the Name of the error with that code.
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

// Definite says whether the error says that the operation did not happen.
func (e Error) Definite() bool {
	code, ok := ErrorCode(e.Name)
	return ok && errorCodes[code].definite
}

// Completions returns for each index of ops the index of the operation's other half, -1 if there is none: the completion
// of an invocation, the invocation of a completion.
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

// A Run is everything known of one run.
type Run struct {
	Workload  string
	Started   time.Time // wall clock at time 0; zero for a simulation
	Simulated bool
	Nodes     []string
	Settings  []Setting // as they were in force, for the report
	Ops       []Op
	Journal   Journal
	Findings  []Finding
	Elapsed   time.Duration // from the start of the first operation to the end of the last
	Lag       Lag

	Interrupted bool // by its user: there were no last operations
}

// A Lag is how late the harness itself was, where it shared its machine. A simulation has none.
type Lag struct {
	Worst    time.Duration // with a message that was due, an operation or a time-out
	Allowed  time.Duration // of messages between nodes and services
	Messages int           // so many were later
	Timeout  time.Duration // of clients' requests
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

// A Finding is something that a node did against the protocol, or that ended it.
type Finding struct {
	Time time.Duration
	Node string
	Kind Kind
	Text string   // for people: what is wrong, where, and what to do about it
	Line string   // the offending line, cut to some 1,000 bytes; may be empty
	Tail []string // the last lines the node printed, stdout and stderr, where that helps
	More int      // so many others like it, of the same node, were not kept

	Exit string // how an Exited node ended, such as "exit status 1"; may be empty
}

// A Kind says what sort a Finding is of.
type Kind string

// The kinds of findings.
const (
	Exited       Kind = "exited"        // the process ended by itself
	BadLine      Kind = "bad-line"      // a line on stdout that is no message
	BadAddress   Kind = "bad-address"   // a message from somebody else, or to nobody
	BadReply     Kind = "bad-reply"     // a reply that is none of those the request allows
	LateReply    Kind = "late-reply"    // to a client that is gone: legal, upstream mutes the node for it
	HandedOn     Kind = "handed-on"     // a client's request, to another node and in the client's name: legal
	Stuck        Kind = "stuck"         // it runs, and answers no client any more
	NotAnswering Kind = "not-answering" // a request outside the workload was not answered: init, topology
)

// Legal says whether nodes may do that: such a finding is for people to know.
func (k Kind) Legal() bool { return k == LateReply || k == HandedOn }

// Fatal returns whether upstream ends a run without a verdict because of this finding.
func (f Finding) Fatal() bool { return f.Kind == Exited || f.Kind == NotAnswering }

// A Journal counts the messages on the network, and keeps the first.
type Journal struct {
	All, Clients, Servers Count
	Dropped               int     // by faults, between servers
	Events                []Event // the first, without init and init_ok
	Bodies                int     // bytes, of the events'
	Truncated             bool    // there were more
}

// Lost returns the events of the recorded messages that were sent and never received.
func (j *Journal) Lost() []Event {
	arrived := map[int64]bool{}
	for _, e := range j.Events {
		arrived[e.ID] = arrived[e.ID] || e.Received
	}
	return slices.DeleteFunc(slices.Clone(j.Events), func(e Event) bool { return arrived[e.ID] })
}

// A journal keeps that many events, and bytes of bodies: 25 nodes that flood 100 values a second for 30 s come to 130,000.
const (
	MaxEvents    = 250_000
	MaxBodyBytes = 32 << 20
)

// A Count is of messages with one sort of ends. Clients: one end at least is a client. Servers: all others.
type Count struct{ Sent, Received int }

// An Event is one end of a message's way.
type Event struct {
	Time      time.Duration
	ID        int64 // of the message: its two events share it
	Received  bool
	Src, Dest string
	Body      json.RawMessage // compact
}

// IsClient says whether the name is a client's. As upstream, by its first letter alone.
func IsClient(name string) bool { return name != "" && name[0] == 'c' }

// A Fault is a time in which the nemesis had something broken.
type Fault struct {
	Name       string // "partition", "kill", "pause", …
	From, To   time.Duration
	Value      json.RawMessage // what the nemesis said it did
	Unfinished bool            // To is the end of the run
}

// Targets are whom a fault hit. At most one field is set, and none if the fault's value has another form.
type Targets struct {
	Word  string              // ["started", "loss"]: all nodes
	Nodes []string            // ["killed", [nodes…]]
	Cut   map[string][]string // ["isolated", {receiver: [senders…]}]
}

// Targets reads from the fault's value whom it hit.
func (f Fault) Targets() Targets {
	parts := slices.Collect(raw.Elements(f.Value))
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

// Faults returns the nemesis' faults, in the order in which they began: from the completion of start-x, kill or pause to
// that of stop-x, start or resume.
func (r *Run) Faults() []Fault {
	partner := Completions(r.Ops)
	var faults []Fault
	open := map[string]int{}
	for i, op := range r.Ops {
		if op.Process != Nemesis || partner[i] < 0 || partner[i] > i {
			continue // its invocation, or never completed
		}
		name, starts := parseFaultOp(op.F)
		index, active := open[name]
		switch {
		case starts && !active:
			open[name] = len(faults)
			faults = append(faults, Fault{Name: name, From: op.Time, To: r.Elapsed, Value: op.Value, Unfinished: true})
		case !starts && active:
			faults[index].To, faults[index].Unfinished = op.Time, false
			delete(open, name)
		}
	}
	return faults
}

// parseFaultOp returns the kind of fault that a nemesis operation begins or ends.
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

// Invocations yields the entries with which the clients' operations start, with their indexes.
func (r *Run) Invocations() iter.Seq2[int, *Op] {
	return func(yield func(int, *Op) bool) {
		for i, op := range r.ClientOps() {
			if op.Type == Invoke && !yield(i, op) {
				return
			}
		}
	}
}
