// Package sharedlog replicates a state machine through a log that several processes share. Every
// process applies the same commands in the same order, so all of them compute the same state. There
// is no leader. To write, a process tries to create the next slot of the log. If another process
// has created that slot first, the loser applies the slot and tries the following one.
//
// The package has no clock, I/O, locks or goroutines, so the same code runs in a service and, in
// virtual time, in a simulator. A service normally uses package live or package journal instead.
//
// # Where to start
//
// Read machine.go, which has the [StateMachine] that a service implements, and then replica.go,
// where [Replica.Next], [Replica.Created] and [Replica.Got] are the protocol. fresh.go has the
// reads, and turns.go keeps one writer from winning every slot. batch.go and snapshot.go have the
// stored formats, and clock.go handles writers whose clock was wrong.
//
// # Terms
//
//   - A slot is a numbered entry of the log, starting at 1. It is created once and never changes.
//   - An engine stores slots. It provides two operations, create-if-absent and get.
//   - A command is a change to the state. A request produces any number of commands.
//   - A [Batch] is the content of a slot. Besides commands, it has a time, the hash of the previous
//     slot, and its writer. With these, a replica detects a slot that does not belong to the log,
//     and recognizes its own batch when the response to a create was lost.
//   - A fresh read waits until the state includes all slots that existed when the read started.
//   - Trimming deletes old slots that a snapshot covers. The floor is the first slot that remains.
//   - The driver is the code that calls a Replica and does its I/O, such as package live.
//
// The method is state machine replication (Lamport; Schneider 1990) on a sequence of write-once
// registers, as in CORFU (Balakrishnan et al. 2012). The engine provides consensus on each slot.
package sharedlog

import (
	"errors"
	"fmt"
)

// An Outcome describes what is known about the effect of a create or a request. A create is
// Created, Taken, NotApplied or Unknown. A request is Applied, NotApplied or Unknown.
type Outcome uint8

const (
	// Unknown means that the operation may have taken effect, or may still take effect later.
	Unknown Outcome = iota
	// Created means that the slot holds the data of this create.
	Created
	// Taken means that the slot already exists or has been trimmed. Another writer may have created
	// it, or an earlier attempt of the same create.
	Taken
	// NotApplied means that the operation has not taken effect and never will. Report it only if
	// that is certain, and Unknown otherwise.
	NotApplied
	// Applied means that the request has taken effect.
	Applied
)

// String returns the outcome's name in the HTTP APIs: "unknown", "created", "taken", "not_applied"
// or "applied".
func (o Outcome) String() string {
	switch o {
	case Created:
		return "created"
	case Taken:
		return "taken"
	case NotApplied:
		return "not_applied"
	case Applied:
		return "applied"
	}
	return "unknown"
}

// An Error is the error of a failed request, with its outcome: NotApplied, Applied or Unknown.
type Error struct {
	Outcome Outcome
	Err     error
}

// Error returns the outcome and the cause.
func (e *Error) Error() string { return "sharedlog: " + e.Outcome.String() + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// OutcomeOf returns the outcome of a request that returned err. It returns Applied if err is nil,
// and Unknown if err does not wrap an *Error.
func OutcomeOf(err error) Outcome {
	if err == nil {
		return Applied
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Outcome
	}
	return Unknown
}

// Engines and drivers wrap these errors with the location and the cause. Use errors.Is to test for
// them.
var (
	// ErrAbsent means that a get found no slot or snapshot. If the engine's reads can be stale, the
	// slot may exist nevertheless.
	ErrAbsent = errors.New("slot absent")
	// ErrTrimmed means that the slot is below the floor, so its effect is available only from a
	// snapshot.
	ErrTrimmed = errors.New("slot trimmed")
	// ErrFull means that the store is out of space. The request may succeed once space is freed.
	ErrFull = errors.New("no space left")
	// ErrRefused means that the store denies this process access. Retrying does not help.
	ErrRefused = errors.New("rejected by the store")
	// ErrStopped means that the engine accepts no more writes until it is reopened.
	ErrStopped = errors.New("log stopped")
	// ErrClosed means that the log has been closed.
	ErrClosed = errors.New("log closed")
	// ErrBusy means that the queue of waiting requests is full.
	ErrBusy = errors.New("log busy")
	// ErrTooLarge means that the commands of one request exceed the size limit of a batch.
	ErrTooLarge = errors.New("request too large for a batch")
	// ErrDamaged means that stored data is corrupt, or belongs to another log.
	ErrDamaged = errors.New("log damaged")
	// ErrAhead means that a snapshot or a running process has applied slots that the log lacks, for
	// example because the store was restored from a backup.
	ErrAhead = errors.New("snapshot is newer than its log")
)

// An UnreadableError means that a slot or snapshot is intact, but this program cannot decode it.
// Skipping it would make this process disagree with the others, so the log stops. The error
// matches ErrStopped.
type UnreadableError struct {
	Slot     uint64
	Snapshot bool // the snapshot at Slot is unreadable, not the slot itself
	Err      error
}

// Error returns a message with the slot and advice for the operator.
func (e *UnreadableError) Error() string {
	subject := "slot"
	if e.Snapshot {
		subject = "the snapshot at slot"
	}
	return fmt.Sprintf("cannot read %s %d: %v; if a newer version wrote it, upgrade this process",
		subject, e.Slot, e.Err)
}

// Unwrap returns the cause and ErrStopped.
func (e *UnreadableError) Unwrap() []error { return []error{e.Err, ErrStopped} }

// IsUnreadable reports whether err wraps an *UnreadableError.
func IsUnreadable(err error) bool {
	_, ok := errors.AsType[*UnreadableError](err)
	return ok
}

// Bounds are the first and the last slot of a log. Last is First-1 if the log has no slots.
type Bounds struct{ First, Last uint64 }

// Empty reports whether the log has no slots.
func (b Bounds) Empty() bool { return b.Last < b.First }
