package services

import (
	"sync"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
)

// maxFindings limits the findings that a run records. One is enough to make the run invalid.
const maxFindings = 100

// A recorder collects the operations and findings of a run in chronological order.
type recorder struct {
	started time.Time

	mu       sync.Mutex
	ops      []history.Op      // guarded by mu
	findings []history.Finding // guarded by mu
}

func newRecorder() *recorder { return &recorder{started: time.Now()} }

// now returns the time since the start of the run.
func (r *recorder) now() time.Duration { return time.Since(r.started) }

// add sets an operation's index and time, appends it to the history, and returns the time.
func (r *recorder) add(op history.Op) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	op.Index, op.Time = len(r.ops), r.now()
	r.ops = append(r.ops, op)
	return op.Time
}

// unusedProcess returns a process number that is greater than all numbers in the history.
func (r *recorder) unusedProcess() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := 0
	for _, op := range r.ops {
		n = max(n, op.Process+1)
	}
	return n
}

func (r *recorder) addFinding(f history.Finding) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f.Time = r.now()
	if len(r.findings) < maxFindings {
		r.findings = append(r.findings, f)
	}
}

// A process records one client's operations in the history. As in Jepsen, the client gets a new
// process number after an operation with an unknown outcome.
type process struct {
	record      *recorder
	number      int
	clientCount int  // added to number to get a new process number that no other client uses
	final       bool // the operations take place after the recovery
}

// begin records the invocation of an operation, and returns the time of the invocation. The caller
// must call the returned function end, which records the completion and returns the time of the
// completion.
func (p *process) begin(
	operation string, value any,
) (end func(t history.Type, node string, value any, err error) time.Duration, at time.Duration) {
	at = p.record.add(history.Op{Process: p.number, Type: history.Invoke, F: operation,
		Value: rawjson.Marshal(value), Final: p.final})
	return func(t history.Type, node string, value any, err error) time.Duration {
		op := history.Op{
			Process: p.number,
			Type:    t,
			F:       operation,
			Value:   rawjson.Marshal(value),
			Node:    node,
			Final:   p.final,
		}
		if err != nil {
			op.Error.Text = err.Error()
		}
		if t == history.Info {
			p.number += p.clientCount
		}
		return p.record.add(op)
	}, at
}
