package sharedlog

import "io"

// A StateMachine is the deterministic state that a log replicates. Q is the type of its requests,
// and R is the type of their results. A Replica calls it from one goroutine. It may also implement
// [Abandoner], [Fallible], [Streamed] and [Timed].
type StateMachine[Q, R any] interface {
	// Prepare converts requests to the commands of the slot that is about to be written. It returns
	// one Prepared for each request, in order. When it prepares a request, it may assume that the
	// earlier requests of the same call take effect.
	//
	// If Prepare returns any command, then one of two things happens before the next call of
	// Prepare: the replica applies exactly these commands, or it calls Abandon. If another writer
	// wins the slot, the replica calls Abandon before it applies that writer's batch.
	//
	// The requests slice is valid only during the call. The returned slice must not change until the
	// next call.
	Prepare(at Position, requests []Q) []Prepared[R]

	// Apply applies the batch of the next slot, from any writer, and returns one result for each
	// command. Its effect must depend only on the batch and the state.
	//
	// If it cannot decode a command, Apply must not skip it. It sets b.Unreadable and returns nil.
	// The replica then stops with an *UnreadableError, and takes no more snapshots.
	Apply(b *Batch) []R

	// Snapshot encodes the state as of the last Apply. It returns false if the machine does not
	// support snapshots, or cannot create one now.
	Snapshot() ([]byte, bool)

	// Restore replaces the state with one that Snapshot encoded.
	Restore(state []byte) error
}

// Prepared is the outcome of StateMachine.Prepare for one request. It has either Commands or Done.
type Prepared[R any] struct {
	// Commands are written to the log. The request's result is the result of the last command.
	Commands [][]byte

	// Done means that the request needs no command, for example because it is a read, is invalid,
	// or repeats an idempotency key. It then returns Result, or fails with Err and the outcome
	// NotApplied.
	Done   bool
	Result R
	Err    error

	// Later defers this request and the following ones to the next slot. Set it if the request
	// depends on the effect of an earlier request in the same call of Prepare. It must not be set
	// for the first request.
	Later bool
}

// An Abandoner is a state machine whose Prepare has side effects that may have to be undone.
type Abandoner interface {
	// Abandon reports that the last prepared commands will not be applied. Their requests are
	// prepared again, or fail.
	Abandon()
}

// A Machine is a StateMachine that is also an Abandoner.
type Machine[Q, R any] interface {
	StateMachine[Q, R]
	Abandoner
}

// Fallible is a state machine that can fail to apply a command. It records such a failure in the
// log by returning a command from Repair.
type Fallible interface {
	// Failure returns the reason why the last Apply did not apply the command with this index, or
	// nil if the command was applied. After a failure, the command's request fails with that error
	// and the outcome Unknown.
	Failure(command int) error

	// Repair returns a command that the machine needs in the log, or nil. The command gets the next
	// slot, ahead of all requests. If the engine rejects the write, the replica calls Repair again
	// when the next request arrives, or when the driver calls Next after a pause (see Op.Retry).
	Repair() []byte
}

// Streamed is a state machine that can restore a snapshot without loading all of it into memory.
type Streamed interface {
	// RestoreFrom is like Restore, but reads a state of the given size from a stream. If it fails,
	// the machine must keep its previous state.
	RestoreFrom(state io.Reader, size int64) error
}

// Timed is a state machine that displays or compares the times of slots. See [Clock] for why these
// can differ from wall-clock time.
type Timed interface {
	// SetClock provides the Clock that converts log times. It is called after Restore, and before
	// the Apply of each slot that corrects the clock.
	SetClock(c Clock)

	// Correct is called before SetClock when a slot corrects the clock. The log is then shift
	// nanoseconds further ahead of wall-clock time than it was known to be. The argument now is the
	// true current time, converted to a log time with the Clock from before the correction.
	//
	// A deadline that was set at a log time earlier than the argument now must be postponed by
	// shift, so that it keeps its duration. A deadline that was set at a later log time came from
	// the wrong clock, and already includes the shift.
	Correct(now, shift int64)
}
