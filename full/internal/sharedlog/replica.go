package sharedlog

import (
	"errors"
	"fmt"
	"slices"
)

// Config configures a Replica.
type Config struct {
	// Writer identifies this replica's batches.
	Writer Writer

	// BatchBytesMax limits the size of an encoded batch, and therefore the commands of one request.
	// A batch that corrects the clock may be 8 bytes larger.
	BatchBytesMax int

	// BatchRequestsMax limits the number of requests in a batch.
	BatchRequestsMax int

	// Exclusive means that no other writer creates slots, so the state is never stale. Fresh reads,
	// and requests that need no command, then complete without an operation on the engine.
	Exclusive bool

	// Linearizable means that a get finds every slot that was created before the get started. Fresh
	// reads, and requests that need no command, then complete once the end of the log is reached.
	// Without Linearizable, they have to create a slot to prove that the state is current, so
	// reading makes the log grow.
	Linearizable bool
}

// OpKind is the kind of an Op.
type OpKind uint8

const (
	OpNone   OpKind = iota // do nothing until a request arrives
	OpCreate               // create Slot with Data, then call Created
	OpGet                  // get Slot, then call Got, Absent or GetFailed
)

// An Op is an operation that the driver must perform on the engine. At most one is in progress.
type Op struct {
	Kind OpKind
	Slot uint64
	Data []byte
	// Retry is set on an OpNone if the engine has rejected the command from Fallible.Repair. Call
	// Next again after a pause, even if no request arrives.
	Retry bool
}

// A Response is the result of a completed request.
type Response[R any] struct {
	Tag    any // the tag that the request was enqueued with
	Result R
	Err    error // nil or an *Error
}

// A Replica applies the slots of a log to a state machine, and proposes new slots for its requests.
// It does no I/O, and is not safe for concurrent use. Its driver calls these methods in a loop:
//
//	Enqueue, EnqueueFresh    add requests
//	Next                     get the operation to perform on the engine
//	Created                  report the outcome of a create
//	Got, Absent, GetFailed   report the outcome of a get
//	SawEnd                   report where the log ended, if the engine knows
//	Responses                collect the completed requests
//
// Reporting an operation that is not in progress is a bug in the driver, and panics.
type Replica[Q, R any] struct {
	machine StateMachine[Q, R]
	config  Config

	// These fields describe the log as of the last applied slot.
	last       Position
	lastHash   Hash
	lastWriter Writer
	clock      Clock

	queue     []request[Q]    // requests that are not in a proposal yet
	proposal  *proposal[Q, R] // nil if there is none
	responses []Response[R]

	// These fields track fresh reads; see fresh.go.
	reads     []request[Q] // the fresh reads, if the engine is Linearizable
	enqueued  uint64       // the number of the newest request
	confirmed uint64       // the number of the newest confirmed request
	end       logEnd       // where to stop reading; ignored once that slot has been applied

	inProgress        OpKind
	enqueuedAtGet     uint64 // the newest request's number when the last get started
	mustRead          bool   // the next slot may exist, so get it before anything else
	correctionAllowed bool   // CorrectClock was called
	repairProposed    bool   // a Repair was proposed; reset by a request, an applied slot or an OpNone
	batchCount        uint64 // the Batch.N of the last proposed batch
	stopped           error  // the cause passed to Stop
}

type request[Q any] struct {
	tag    any
	input  Q
	fresh  bool   // a fresh read, which has no input
	number uint64 // counts the requests in the order of their arrival
}

// A proposal is a group of prepared requests that depend on the next slot. If it has a batch, they
// complete when that batch is in the slot. Otherwise they complete when a get finds the slot empty.
type proposal[Q, R any] struct {
	batch    *Batch
	data     []byte // the encoded batch
	requests []request[Q]
	prepared []Prepared[R] // one for each request
	enqueued uint64        // the newest request's number when the batch was proposed
	inDoubt  bool          // an earlier create of the batch may have succeeded, or may still succeed
}

// NewReplica returns a replica that has not applied any slot. Its first operations read the log to
// the end. NewReplica panics if the limits in config are too small for any request.
func NewReplica[Q, R any](machine StateMachine[Q, R], config Config) *Replica[Q, R] {
	if config.BatchBytesMax <= batchHeaderBytes || config.BatchRequestsMax <= 0 {
		panic("sharedlog: BatchBytesMax or BatchRequestsMax is too small for any request")
	}
	return &Replica[Q, R]{machine: machine, config: config, mustRead: true}
}

// Enqueue adds a request. Its Response will have the given tag.
func (r *Replica[Q, R]) Enqueue(tag any, q Q) { r.enqueue(request[Q]{tag: tag, input: q}) }

// EnqueueFresh adds a fresh read. When it succeeds, the state includes every slot that was in the
// log when EnqueueFresh was called. With a Linearizable engine, it may overtake earlier requests.
func (r *Replica[Q, R]) EnqueueFresh(tag any) { r.enqueue(request[Q]{tag: tag, fresh: true}) }

func (r *Replica[Q, R]) enqueue(req request[Q]) {
	if r.stopped != nil {
		r.fail(req, NotApplied, r.stopped)
		return
	}
	r.repairProposed = false
	r.enqueued++
	req.number = r.enqueued
	if req.fresh && r.config.Linearizable && !r.config.Exclusive {
		r.reads = append(r.reads, req)
		return
	}
	r.queue = append(r.queue, req)
}

// Next returns the operation to perform now. It returns an OpNone if an operation is in progress or
// there is nothing to do. now is the wall-clock time for a new batch, in Unix nanoseconds.
func (r *Replica[Q, R]) Next(now int64) Op {
	if r.inProgress != OpNone || r.stopped != nil {
		return Op{}
	}
	if r.mustRead {
		return r.startGet()
	}
	r.propose(now)
	switch {
	case r.proposal == nil && len(r.reads) == 0:
		op := Op{Retry: r.repairProposed}
		r.repairProposed = false
		return op
	case r.proposal == nil || r.proposal.batch == nil:
		return r.startGet()
	default:
		r.inProgress = OpCreate
		return Op{Kind: OpCreate, Slot: r.last.Slot + 1, Data: r.proposal.data}
	}
}

func (r *Replica[Q, R]) startGet() Op {
	r.inProgress = OpGet
	r.enqueuedAtGet = r.enqueued
	return Op{Kind: OpGet, Slot: r.last.Slot + 1}
}

// Created reports the outcome of the create in progress. cause explains the outcomes Unknown and
// NotApplied, and may be nil.
func (r *Replica[Q, R]) Created(outcome Outcome, cause error) {
	r.finishOp(OpCreate)
	p := r.proposal
	switch outcome {
	case Created:
		r.commitProposal() // an error stops the replica, which then returns it to every caller
	case Taken:
		// The slot might hold our own batch, because the engine might have sent the create twice.
		p.inDoubt = true
		r.mustRead = true
	case NotApplied:
		// This attempt had no effect. If an earlier attempt might have succeeded, keep the
		// proposal, and Next repeats the same create.
		if !p.inDoubt {
			r.rejectProposal(cause)
			// Read the log before the next create, so that a series of rejected writes cannot keep
			// fresh reads waiting.
			r.mustRead = r.config.Linearizable
		}
	default:
		p.inDoubt = true // Next repeats the same create
	}
}

// Got reports that the get in progress found a slot, and applies it. If the slot is damaged or
// belongs to another log, Got stops the replica and returns an error that wraps ErrDamaged. If this
// program cannot decode the slot, Got stops the replica and returns an *UnreadableError.
func (r *Replica[Q, R]) Got(data []byte) error {
	r.finishOp(OpGet)
	b, err := r.decodeNext(data)
	if err != nil {
		r.Stop(err)
		return err
	}
	if p := r.proposal; p != nil {
		// Keep reading only if the engine is Linearizable. With any other engine, an empty slot does
		// not prove that the log ends there.
		r.mustRead = r.config.Linearizable
		if p.batch != nil && b.Writer == p.batch.Writer && b.N == p.batch.N {
			return r.commitProposal() // an earlier create of ours succeeded
		}
		r.requeueProposal() // another writer has the slot, so our create can never succeed
	}
	_, err = r.apply(b, data)
	return err
}

// Absent reports that the current get found its slot empty. Usually this means that the replica has
// reached the end of the log. But if a create of that slot has returned Taken, the get was a stale
// read, and Next repeats the create.
func (r *Replica[Q, R]) Absent() {
	r.finishOp(OpGet)
	if p := r.proposal; p != nil && p.batch == nil {
		// The get started after these requests arrived, so they were prepared on the latest state.
		r.proposal = nil
		for i, req := range p.requests {
			r.respond(req, p.prepared[i].Result, p.prepared[i].Err)
		}
	}
	r.mustRead = false
	r.SawEnd(r.last.Slot, r.enqueuedAtGet)
}

// GetFailed reports that the get in progress failed. Next repeats it.
func (r *Replica[Q, R]) GetFailed() { r.finishOp(OpGet) }

func (r *Replica[Q, R]) finishOp(kind OpKind) {
	if r.inProgress != kind {
		panic("sharedlog: the driver reported an operation that is not in progress")
	}
	r.inProgress = OpNone
}

// Responses returns the requests that have completed since the last call. The slice is valid until
// the next call of any method.
func (r *Replica[Q, R]) Responses() []Response[R] {
	responses := r.responses
	r.responses = r.responses[:0]
	return responses
}

// Catchup makes the replica read the slots of other writers before it does anything else.
func (r *Replica[Q, R]) Catchup() { r.mustRead = true }

// Reading reports whether the replica is still reading the slots of other writers.
func (r *Replica[Q, R]) Reading() bool { return r.mustRead }

// Waiting returns the number of requests that are not in a batch yet.
func (r *Replica[Q, R]) Waiting() int { return len(r.queue) }

// Last returns the position of the last applied slot.
func (r *Replica[Q, R]) Last() Position { return r.last }

// LastWriter returns the writer of the last slot that was applied, not counting snapshots.
func (r *Replica[Q, R]) LastWriter() Writer { return r.lastWriter }

// Clock returns the log's Clock as of the last applied slot.
func (r *Replica[Q, R]) Clock() Clock { return r.clock }

// Lead returns how many nanoseconds the last slot is ahead of the given wall-clock time. It first
// converts the slot's time to wall-clock time. The result is zero or negative if the slot is not
// ahead.
func (r *Replica[Q, R]) Lead(now int64) int64 { return r.last.Time - r.clock.Ahead() - now }

// CorrectClock declares that the time passed to Next is right, even if the log is ahead of it. If
// the log is ahead and requests are waiting, Next first proposes a slot that records a Correction.
// CorrectClock does nothing if the log already has the maximum number of corrections.
func (r *Replica[Q, R]) CorrectClock() { r.correctionAllowed = len(r.clock) < maxCorrections }

// Stop stops the replica permanently. All requests, including later ones, fail with cause. Their
// outcome is Unknown if their batch may be in the log, and NotApplied otherwise.
func (r *Replica[Q, R]) Stop(cause error) {
	if r.stopped != nil {
		return
	}
	if errors.Is(cause, ErrDamaged) {
		cause = fmt.Errorf("%w: %w", ErrStopped, cause) // so that callers do not report an outage
	}
	r.stopped = cause
	if p := r.proposal; p != nil {
		outcome := NotApplied
		if p.inDoubt || r.inProgress == OpCreate {
			outcome = Unknown
		}
		r.failProposal(outcome, cause)
	}
	for _, req := range slices.Concat(r.queue, r.reads) {
		r.fail(req, NotApplied, cause)
	}
	r.queue = nil
	r.reads = nil
}

// Stopped returns the error that stopped the replica, or nil.
func (r *Replica[Q, R]) Stopped() error { return r.stopped }

// Snapshot returns the state as of the last applied slot, or false if the machine provides none.
func (r *Replica[Q, R]) Snapshot() (*Snapshot, bool) {
	if IsUnreadable(r.stopped) {
		return nil, false // the state may include a part of the unreadable slot
	}
	state, ok := r.machine.Snapshot()
	return &Snapshot{Position: r.last, Hash: r.lastHash, Clock: r.clock, State: state}, ok
}

// Install replaces the state with a snapshot. The driver calls it to skip slots, either to catch up
// faster or because the slots have been trimmed. If this replica has proposed a batch, that batch
// might be in one of the skipped slots, so its requests fail with the outcome Unknown.
//
// Install fails if the snapshot is not newer than the state. If the machine cannot restore the
// snapshot, Install stops the replica with an *UnreadableError.
func (r *Replica[Q, R]) Install(s *Snapshot) error {
	if s.Slot <= r.last.Slot {
		return fmt.Errorf("sharedlog: the snapshot at slot %d is not newer than the state at slot %d",
			s.Slot, r.last.Slot)
	}
	if p := r.proposal; p != nil {
		if p.batch == nil {
			r.requeueProposal()
		} else {
			r.failProposal(Unknown, ErrTrimmed)
		}
	}
	if err := r.restore(s); err != nil {
		err = &UnreadableError{Slot: s.Slot, Snapshot: true, Err: err}
		r.Stop(err)
		return err
	}
	r.last = s.Position
	r.lastHash = s.Hash
	r.mustRead = true
	r.setClock(s.Clock)
	return nil
}

// propose creates a proposal for the next slot, unless there is one already or nothing needs one.
// A repair has priority over a clock correction, and both have priority over requests.
func (r *Replica[Q, R]) propose(now int64) {
	at := r.nextPosition(now)
	if r.proposal == nil && !r.repairProposed {
		r.proposeRepair(at)
	}
	if r.proposal == nil && len(r.queue) > 0 && r.correctionAllowed && r.Lead(now) > 0 {
		slotTime := r.last.Time + 1
		correction := &Batch{Slot: at.Slot, Time: slotTime, Ahead: slotTime - now}
		r.proposeBatch(&proposal[Q, R]{}, correction)
	}
	r.correctionAllowed = false
	for r.proposal == nil && len(r.queue) > 0 {
		r.proposeRequests(at)
	}
}

func (r *Replica[Q, R]) nextPosition(now int64) Position {
	return Position{Slot: r.last.Slot + 1, Time: max(now+r.clock.Ahead(), r.last.Time+1)}
}

// ProposeFiller proposes a batch without commands for the next slot, unless the replica is busy or
// has stopped. The batch is dropped if the engine rejects it or another writer takes the slot.
func (r *Replica[Q, R]) ProposeFiller(now int64) {
	if r.proposal != nil || r.inProgress != OpNone || r.stopped != nil {
		return
	}
	at := r.nextPosition(now)
	r.proposeBatch(&proposal[Q, R]{}, &Batch{Slot: at.Slot, Time: at.Time})
}

// proposeRepair proposes the command that a Fallible machine needs, if there is one.
func (r *Replica[Q, R]) proposeRepair(at Position) {
	m, ok := r.machine.(Fallible)
	if !ok {
		return
	}
	command := m.Repair()
	if command == nil {
		return
	}
	r.repairProposed = true
	b := &Batch{Slot: at.Slot, Time: at.Time, Commands: []Command{{Data: command}}}
	r.proposeBatch(&proposal[Q, R]{}, b)
}

// proposeRequests prepares as many requests from the front of the queue as fit into one batch. It
// always removes at least one request from the queue. It creates no proposal if the removed requests
// complete or fail immediately.
func (r *Replica[Q, R]) proposeRequests(at Position) {
	count := min(len(r.queue), r.config.BatchRequestsMax)
	for {
		requests := r.queue[:count]
		prepared := r.prepare(at, requests)
		fitting, commandCount := r.countFitting(prepared)
		if fitting == count {
			r.queue = r.queue[count:]
			r.proposePrepared(at, requests, prepared, commandCount)
			return
		}
		r.abandon()
		if fitting == 0 {
			err := fmt.Errorf("%w of %d bytes", ErrTooLarge, r.config.BatchBytesMax)
			r.fail(r.queue[0], NotApplied, err)
			r.queue = r.queue[1:]
			return
		}
		count = fitting
	}
}

// prepare returns one Prepared for each request. It marks fresh reads as Done, and passes only the
// other requests to the machine.
func (r *Replica[Q, R]) prepare(at Position, requests []request[Q]) []Prepared[R] {
	inputs := make([]Q, 0, len(requests))
	for _, req := range requests {
		if !req.fresh {
			inputs = append(inputs, req.input)
		}
	}
	var outputs []Prepared[R]
	if len(inputs) > 0 {
		outputs = r.machine.Prepare(at, inputs)
	}
	if len(outputs) != len(inputs) {
		panic(fmt.Sprintf("sharedlog: Prepare returned %d results for %d requests",
			len(outputs), len(inputs)))
	}
	if len(inputs) == len(requests) {
		return outputs
	}
	prepared := make([]Prepared[R], 0, len(requests))
	for _, req := range requests {
		if req.fresh {
			prepared = append(prepared, Prepared[R]{Done: true})
			continue
		}
		prepared = append(prepared, outputs[0])
		outputs = outputs[1:]
	}
	return prepared
}

// countFitting returns how many of the prepared requests fit into one batch, and how many commands
// those requests have.
func (r *Replica[Q, R]) countFitting(prepared []Prepared[R]) (requests, commands int) {
	size := batchHeaderBytes
	for i, p := range prepared {
		if p.Later && i > 0 {
			return i, commands
		}
		if p.Done != (len(p.Commands) == 0) {
			panic("sharedlog: a Prepared must have either Done or Commands")
		}
		for _, c := range p.Commands {
			size += commandBytes(c)
		}
		if size > r.config.BatchBytesMax {
			return i, commands
		}
		commands += len(p.Commands)
	}
	return len(prepared), commands
}

// proposePrepared creates the proposal for prepared requests, unless all of them complete
// immediately.
func (r *Replica[Q, R]) proposePrepared(at Position, requests []request[Q], prepared []Prepared[R],
	commandCount int) {
	// Requests before the first command do not depend on this batch, so they can complete now if
	// the state is known to be new enough.
	for len(prepared) > 0 && prepared[0].Done && r.isConfirmed(requests[0]) {
		r.respond(requests[0], prepared[0].Result, prepared[0].Err)
		requests, prepared = requests[1:], prepared[1:]
	}
	if len(prepared) == 0 {
		return
	}
	p := &proposal[Q, R]{requests: requests, prepared: prepared}
	if r.config.Linearizable && commandCount == 0 {
		r.proposal = p // a get is enough to confirm that the state is not stale
		return
	}
	b := &Batch{Slot: at.Slot, Time: at.Time, Commands: make([]Command, 0, commandCount)}
	for _, result := range prepared {
		for _, command := range result.Commands {
			b.Commands = append(b.Commands, Command{Data: command})
		}
	}
	r.proposeBatch(p, b)
}

// isConfirmed reports whether the state is new enough for a request that needs no command.
func (r *Replica[Q, R]) isConfirmed(req request[Q]) bool {
	if r.config.Exclusive {
		return true // the state cannot be stale
	}
	return req.number <= r.confirmed
}

// proposeBatch chains b to the last slot, adds it to p, and makes p the current proposal.
func (r *Replica[Q, R]) proposeBatch(p *proposal[Q, R], b *Batch) {
	r.batchCount++
	b.Writer = r.config.Writer
	b.N = r.batchCount
	b.Prev = r.lastHash
	p.batch = b
	p.data = b.Encode()
	p.enqueued = r.enqueued
	r.proposal = p
}

// commitProposal applies the proposed batch, which is now in the log, and completes its requests.
func (r *Replica[Q, R]) commitProposal() error {
	p := r.proposal
	p.inDoubt = true // if the batch is unreadable, its requests must not fail as NotApplied
	results, err := r.apply(p.batch, p.data)
	if err != nil {
		return err
	}
	r.proposal = nil
	lastCommand := -1 // the index of the current request's last command
	for i, req := range p.requests {
		prepared := &p.prepared[i]
		if prepared.Done {
			r.respond(req, prepared.Result, prepared.Err)
			continue
		}
		lastCommand += len(prepared.Commands)
		if err := r.commandFailure(lastCommand); err != nil {
			r.fail(req, Unknown, err)
			continue
		}
		r.respond(req, results[lastCommand], nil)
	}
	r.SawEnd(r.last.Slot, p.enqueued) // the slot was the last one when it was created
	return nil
}

// requeueProposal returns the proposal's requests to the front of the queue, to be prepared again.
func (r *Replica[Q, R]) requeueProposal() {
	requests := r.proposal.requests
	r.abandon()
	r.proposal = nil
	r.queue = append(slices.Clip(requests), r.queue...)
}

// rejectProposal fails the requests of a batch that is certainly not in the log.
//
// Requests without commands return to the front of the queue instead, because a store that rejects
// writes might still allow reads. There is one exception. If the whole batch has no commands, it
// was proposed only to prove that the state is current. Its requests then fail, because requeuing
// them would only propose the same batch again.
func (r *Replica[Q, R]) rejectProposal(cause error) {
	p := r.proposal
	r.proposal = nil
	r.abandon()
	var requeued []request[Q]
	for i, req := range p.requests {
		if p.prepared[i].Done && len(p.batch.Commands) > 0 {
			requeued = append(requeued, req)
			continue
		}
		r.fail(req, NotApplied, cause)
	}
	r.queue = append(requeued, r.queue...)
}

// failProposal drops the proposal and fails all of its requests.
func (r *Replica[Q, R]) failProposal(outcome Outcome, cause error) {
	requests := r.proposal.requests
	r.proposal = nil
	r.abandon()
	for _, req := range requests {
		r.fail(req, outcome, cause)
	}
}

// decodeNext decodes the next slot. It fails with ErrDamaged unless the batch is a valid successor
// of the last applied batch.
func (r *Replica[Q, R]) decodeNext(data []byte) (*Batch, error) {
	slot := r.last.Slot + 1
	b, err := DecodeBatch(data)
	switch {
	case hasNewerMagic(data):
		return nil, &UnreadableError{Slot: slot, Err: fmt.Errorf("unknown batch format %q", data[:4])}
	case err != nil:
		return nil, fmt.Errorf("slot %d: %w", slot, err)
	case b.Slot != slot:
		return nil, fmt.Errorf("%w: slot %d holds the batch of slot %d", ErrDamaged, slot, b.Slot)
	case b.Prev != r.lastHash:
		return nil, fmt.Errorf("%w: slot %d is chained to %x, but slot %d has hash %x",
			ErrDamaged, slot, b.Prev[:8], r.last.Slot, r.lastHash[:8])
	case b.Ahead != 0 && b.Ahead <= r.clock.Ahead():
		return nil, fmt.Errorf("%w: slot %d corrects the clock by %d ns, "+
			"which is not more than the previous %d ns", ErrDamaged, slot, b.Ahead, r.clock.Ahead())
	case b.Time <= r.last.Time && r.last.Slot > 0:
		return nil, fmt.Errorf("%w: slot %d has time %d, which is not after the previous time %d",
			ErrDamaged, slot, b.Time, r.last.Time)
	}
	return b, nil
}

// apply applies the next slot and returns one result for each command. data is the encoding of b.
// If the machine cannot decode a command, apply stops the replica and fails.
func (r *Replica[Q, R]) apply(b *Batch, data []byte) ([]R, error) {
	if b.Ahead != 0 {
		shift := b.Ahead - r.clock.Ahead()
		if m, ok := r.machine.(Timed); ok {
			m.Correct(b.Time-shift, shift)
		}
		r.setClock(append(slices.Clip(r.clock), Correction{From: b.Time, Ahead: b.Ahead}))
	}
	results := r.machine.Apply(b)
	if b.Unreadable != nil {
		err := &UnreadableError{Slot: b.Slot, Err: b.Unreadable}
		r.Stop(err)
		return nil, err
	}
	if len(results) != len(b.Commands) {
		panic(fmt.Sprintf("sharedlog: Apply returned %d results for %d commands",
			len(results), len(b.Commands)))
	}
	r.last = Position{Slot: b.Slot, Time: b.Time}
	r.lastHash = Sum(data)
	r.lastWriter = b.Writer
	r.repairProposed = false
	r.stopAtEnd()
	return results, nil
}

func (r *Replica[Q, R]) restore(s *Snapshot) error {
	if s.Stream != nil {
		return r.machine.(Streamed).RestoreFrom(s.Stream, s.Left)
	}
	return r.machine.Restore(s.State)
}

func (r *Replica[Q, R]) commandFailure(command int) error {
	if m, ok := r.machine.(Fallible); ok {
		return m.Failure(command)
	}
	return nil
}

func (r *Replica[Q, R]) abandon() {
	if m, ok := r.machine.(Abandoner); ok {
		m.Abandon()
	}
}

func (r *Replica[Q, R]) setClock(c Clock) {
	r.clock = c
	if m, ok := r.machine.(Timed); ok {
		m.SetClock(c)
	}
}

// respond completes a request with a result, or fails it if Prepare has returned an error for it.
func (r *Replica[Q, R]) respond(req request[Q], result R, prepareErr error) {
	if prepareErr != nil {
		r.fail(req, NotApplied, prepareErr)
		return
	}
	r.responses = append(r.responses, Response[R]{Tag: req.tag, Result: result})
}

// fail completes a request with an *Error.
func (r *Replica[Q, R]) fail(req request[Q], outcome Outcome, cause error) {
	if cause == nil {
		cause = errors.New("no cause given")
	}
	err := &Error{Outcome: outcome, Err: cause}
	r.responses = append(r.responses, Response[R]{Tag: req.tag, Err: err})
}
