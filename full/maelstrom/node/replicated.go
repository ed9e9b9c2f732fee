package node

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"dongne/full/internal/sharedlog"
)

const (
	// maxUnfinished limits the requests that a node is working on.
	maxUnfinished = 10_000
	// When several nodes propose, every node has to read every slot, so fewer and larger batches
	// are cheaper. A node that has read another node's slot within the last contentionPeriod
	// therefore waits contentionFactor times as long to fill a batch. The first node is the
	// preferred proposer, and never waits longer.
	contentionFactor = 4
	contentionPeriod = 2 * time.Second
	// maxClockLead is how far the log's time may be ahead of a node's clock before the node
	// corrects the log's time.
	maxClockLead = int64(2 * time.Second)
)

// replicated commits requests of type Q to the shared log, and passes the state machine's results
// of type R to callbacks. It is the driver of a sharedlog.Replica. It collects requests into
// batches, and passes the replica's operations to the type slots, which performs them on the store.
// See logged.go for an overview.
type replicated[Q, R any] struct {
	id      string
	nodes   []string // in order of preference as the proposer
	delay   time.Duration
	ids     *IDs
	replica *sharedlog.Replica[Q, R]
	machine sharedlog.StateMachine[Q, R]
	slots   *slots
	catchUp catchUp
	send    []Message

	isFresh        func(Q) bool // selects the reads that use EnqueueFresh; may be nil
	maxCreateBytes int
	trimEvery      int // the number of slots between trims, or 0 for never

	unfinished int // requests whose callback has not been called
	proposed   int // unfinished requests that were passed to the replica

	batch          []*pending[Q, R] // the requests that this node proposes at proposeAt
	proposeAt      time.Duration
	contendedUntil time.Duration // until then, assume that other nodes are proposing too

	// These fields are used by forward.go.
	toForward      []*pending[Q, R]
	forwarded      *forwarded[Q, R] // nil if no forward message is in flight
	suspectedUntil map[string]time.Duration
}

// pending is an unfinished request.
type pending[Q, R any] struct {
	q             Q
	done          func(R, error)
	fresh         bool // the request uses Replica.EnqueueFresh
	maybeProposed bool // another node might have proposed the request
}

// newReplicated returns one node's replica of the log in the given store. slotBytes limits the
// size of a batch.
func newReplicated[Q, R any](
	s Start, store string, delay time.Duration, machine sharedlog.StateMachine[Q, R],
	slotBytes int,
) *replicated[Q, R] {
	nodes := slices.Clone(s.Nodes)
	if !slices.Contains(nodes, s.ID) {
		nodes = append(nodes, s.ID)
	}
	writer := sha256.Sum256(fmt.Appendf(nil, "%s %d", s.ID, s.Incarnation))
	ids := NewIDs(s.Incarnation)
	slots := newSlots(store, ids)
	config := sharedlog.Config{
		Writer:           sharedlog.Writer(writer[:16]),
		BatchBytesMax:    min(slotBytes, maxSlotBytes),
		BatchRequestsMax: maxUnfinished,
		Linearizable:     slots.isLinearizable(),
		Exclusive:        slots.isLinearizable() && len(nodes) == 1,
	}
	return &replicated[Q, R]{
		id:             s.ID,
		nodes:          nodes,
		delay:          delay,
		ids:            ids,
		maxCreateBytes: config.BatchBytesMax + 8, // a batch may also carry a correction of the clock
		replica:        sharedlog.NewReplica(machine, config),
		slots:          slots,
		machine:        machine,
		suspectedUntil: map[string]time.Duration{},
	}
}

// submit commits a request to the log. It calls done once, with the result or a *sharedlog.Error
// that states whether the request may have been applied.
func (p *replicated[Q, R]) submit(now time.Duration, q Q, done func(R, error)) {
	r := p.admit(q, done)
	if r == nil {
		return
	}
	if p.proposer(now) == p.id {
		p.addToBatch(now, r)
	} else {
		p.toForward = append(p.toForward, r)
	}
}

// admit counts a new request as unfinished, and returns it as a pending request. If there are
// already too many, it fails the request and returns nil.
func (p *replicated[Q, R]) admit(q Q, done func(R, error)) *pending[Q, R] {
	if p.unfinished >= maxUnfinished {
		var none R
		done(none, &sharedlog.Error{Outcome: sharedlog.NotApplied, Err: sharedlog.ErrBusy})
		return nil
	}
	p.unfinished++
	return &pending[Q, R]{q: q, done: done}
}

// finish calls a request's callback. If the request has failed here, but another node might have
// proposed it too, finish changes the error's outcome to Unknown. The other node might have
// committed the request.
func (p *replicated[Q, R]) finish(r *pending[Q, R], result R, err error) {
	p.unfinished--
	if err != nil && r.maybeProposed {
		err = &sharedlog.Error{Outcome: sharedlog.Unknown, Err: err}
	}
	r.done(result, err)
}

// addToBatch adds a request to the next batch. The first request starts the batch's timer.
func (p *replicated[Q, R]) addToBatch(now time.Duration, r *pending[Q, R]) {
	if len(p.batch) == 0 {
		delay := p.delay
		if p.nodes[0] != p.id && now < p.contendedUntil {
			delay *= contentionFactor
		}
		p.proposeAt = now + delay
	}
	p.batch = append(p.batch, r)
}

// receive handles a message that is a reply or has the type "forward". It returns false for any
// other message.
func (p *replicated[Q, R]) receive(now time.Duration, src string, data json.RawMessage) bool {
	r, errBody := ParseRequest(src, data)
	switch {
	case errBody != nil:
		return false
	case r.Type == "forward":
		p.handleForward(now, src, r)
	case r.InReplyTo == nil:
		return false
	case src == p.slots.store:
		p.slots.receive(r)
	case p.forwarded != nil && p.forwarded.msgID == *r.InReplyTo && p.forwarded.to == src:
		p.handleForwardReply(now, r)
	}
	return true
}

// ready does the work that is due, and returns the messages to send.
func (p *replicated[Q, R]) ready(now time.Duration) []Message {
	if p.forwarded != nil && now >= p.forwarded.deadline {
		p.abandonForward(now)
	}
	p.forward(now)
	if len(p.batch) > 0 && now >= p.proposeAt {
		p.proposeBatch()
	}
	p.runReplica(now)
	p.forward(now) // the requests that callbacks have submitted
	send := slices.Concat(p.slots.send, p.send)
	p.slots.send = nil
	p.send = nil
	return send
}

func (p *replicated[Q, R]) proposeBatch() {
	for _, r := range p.batch {
		r.fresh = p.isFresh != nil && p.isFresh(r.q)
		if r.fresh {
			p.replica.EnqueueFresh(r)
		} else {
			p.replica.Enqueue(r, r.q)
		}
		p.proposed++
	}
	p.batch = nil
}

// runReplica performs the replica's operations until one has to wait for the store. It panics if it
// detects a bug in the replica. Without the panic, such a bug would look like a network fault to
// clients, and would go unnoticed.
func (p *replicated[Q, R]) runReplica(now time.Duration) {
	for p.proposed > 0 || p.slots.isBusy() {
		if !p.slots.isBusy() {
			op := p.nextOp(now)
			p.finishResponded()
			if op.Kind == sharedlog.OpNone {
				if p.proposed != 0 {
					panic("node: the replica is idle, but has not completed each request once")
				}
				return
			}
			if len(op.Data) > p.maxCreateBytes {
				panic("node: the replica exceeded the size limit of a batch")
			}
			p.slots.start(now, op, p.catchUp.readCount())
		}
		result := p.slots.takeResult(now)
		if result == nil {
			return
		}
		p.reportResult(now, result)
		p.finishResponded()
	}
}

// nextOp returns the replica's next operation. On seq-kv, it skips a read that will probably find
// nothing, and tells the replica that the slot is absent. That is safe, because on seq-kv the
// replica already assumes that "absent" might be a stale result.
func (p *replicated[Q, R]) nextOp(now time.Duration) sharedlog.Op {
	if p.replica.Lead(int64(now)) > maxClockLead {
		p.replica.CorrectClock()
	}
	op := p.replica.Next(int64(now))
	for op.Kind == sharedlog.OpGet && p.catchUp.readsLeft == 0 && !p.slots.isLinearizable() {
		p.replica.Absent()
		op = p.replica.Next(int64(now))
	}
	return op
}

// reportResult passes the result of an operation to the replica.
func (p *replicated[Q, R]) reportResult(now time.Duration, result *slotResult) {
	switch {
	case result.outcome == sharedlog.Created:
		p.catchUp.recordCreated()
		p.replica.Created(sharedlog.Created, nil)
		mayCorrect := len(p.replica.Clock()) < 100 // a log has a limited number of corrections
		if mayCorrect && p.replica.Lead(int64(now)) > 2*maxClockLead {
			panic("node: the replica did not correct the log's clock")
		}
		p.trimIfDue()
	case result.outcome == sharedlog.Taken:
		p.catchUp.recordTaken()
		p.replica.Created(sharedlog.Taken, nil)
	case result.kind == sharedlog.OpCreate:
		p.replica.Created(result.outcome, sharedlog.ErrRefused)
	case result.inconclusive:
		p.catchUp.readsInRow = 0
		p.replica.GetFailed()
	case result.data == nil:
		p.catchUp.recordNotFound()
		p.replica.Absent()
	default:
		p.catchUp.recordFound()
		p.contendedUntil = now + contentionPeriod
		p.applySlot(result.data)
		if p.catchUp.readsLeft > 0 {
			p.replica.Catchup()
		}
	}
}

// applySlot applies a batch, or the snapshot in a trimmed slot. Damaged data stops the replica,
// which then fails all requests.
func (p *replicated[Q, R]) applySlot(data []byte) {
	snapshot, err := sharedlog.DecodeSnapshot(data)
	if err != nil { // not a snapshot, so it must be a batch
		err := p.replica.Got(data)
		if err != nil && p.replica.Stopped() == nil {
			panic("node: the replica continues after a damaged slot")
		}
		return
	}
	p.replica.GetFailed()
	p.replica.Install(snapshot)
}

// trimIfDue replaces an old slot with a snapshot, if the number of the last slot is a multiple of
// trimEvery. The replaced slot is the one that is trimEvery slots earlier. A lagging node that
// reads that slot installs the snapshot, and so skips the slots in between.
func (p *replicated[Q, R]) trimIfDue() {
	every, last := uint64(p.trimEvery), p.replica.Last().Slot
	if every == 0 || last%every != 0 {
		return
	}
	if snapshot, ok := p.replica.Snapshot(); ok {
		p.slots.trim(last-every, snapshot)
	}
}

// finishResponded finishes the requests for which the replica has a result or an error.
func (p *replicated[Q, R]) finishResponded() {
	for _, a := range slices.Clone(p.replica.Responses()) {
		p.proposed--
		r := a.Tag.(*pending[Q, R])
		if r.fresh { // the state is now new enough to read
			next := sharedlog.Position{Slot: p.replica.Last().Slot + 1}
			a.Result = p.machine.Prepare(next, []Q{r.q})[0].Result
		}
		p.finish(r, a.Result, a.Err)
	}
}

// wake returns the latest time at which ready must be called, or -1 if nothing is scheduled.
func (p *replicated[Q, R]) wake() time.Duration {
	wake := p.slots.wake()
	if len(p.batch) > 0 {
		wake = min(wake, p.proposeAt)
	}
	if p.forwarded != nil {
		wake = min(wake, p.forwarded.deadline)
	}
	if wake == math.MaxInt64 {
		return -1
	}
	return wake
}
