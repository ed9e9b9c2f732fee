package sharedlog_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"dongne/full/internal/sharedlog"
)

// idSet is the machine under test. It stores each requested ID once, in the order in which the IDs
// were applied. The result of a request is the position of its ID, starting at 1.
type idSet struct {
	ids             []int
	position        map[int]int
	pendingCommands int // commands prepared but neither applied nor abandoned
	times           []int64
}

func newIDSet() *idSet { return &idSet{position: map[int]int{}} }

func (m *idSet) Prepare(_ sharedlog.Position, requests []int) []sharedlog.Prepared[int] {
	if m.pendingCommands != 0 {
		panic("Prepare was called again without Apply or Abandon")
	}
	var prepared []sharedlog.Prepared[int]
	pending := map[int]bool{}
	for _, id := range requests {
		if position, ok := m.position[id]; ok {
			prepared = append(prepared, sharedlog.Prepared[int]{Done: true, Result: position})
			continue
		}
		commands := [][]byte{binary.AppendVarint(nil, int64(id))}
		// An ID that is divisible by 3 gets two commands, -id and id. This checks that a request
		// gets the result of its last command.
		if id%3 == 0 && !pending[id] {
			commands = append([][]byte{binary.AppendVarint(nil, int64(-id))}, commands...)
		}
		pending[id] = true
		m.pendingCommands += len(commands)
		prepared = append(prepared, sharedlog.Prepared[int]{Commands: commands})
	}
	return prepared
}

func (m *idSet) Apply(b *sharedlog.Batch) []int {
	m.pendingCommands = 0
	m.times = append(m.times, b.Time)
	var positions []int
	for _, c := range b.Commands {
		id, n := binary.Varint(c.Data)
		if n != len(c.Data) {
			panic("not our command")
		}
		if _, ok := m.position[int(id)]; !ok {
			m.ids = append(m.ids, int(id))
			m.position[int(id)] = len(m.ids)
		}
		positions = append(positions, m.position[int(id)])
	}
	return positions
}

func (m *idSet) Abandon() { m.pendingCommands = 0 }

func (m *idSet) Snapshot() ([]byte, bool) {
	state, err := json.Marshal(m.ids)
	return state, err == nil
}

func (m *idSet) Restore(state []byte) error {
	*m = *newIDSet()
	if err := json.Unmarshal(state, &m.ids); err != nil {
		return err
	}
	for i, id := range m.ids {
		m.position[id] = i + 1
	}
	return nil
}

// engineFault is a way in which the engine mishandles one operation.
type engineFault int

const (
	noFault       engineFault = iota
	lostResponse              // the operation takes effect, but its outcome is unknown
	lostRequest               // the operation has no effect, and its outcome is unknown
	delayedCreate             // a create takes effect at some later time, and its outcome is unknown
	storeFull                 // a create is rejected because there is no space
	staleRead                 // a get finds no slot, even if there is one
	faultCount
)

// mutant is a deliberate bug, which the checks must catch.
type mutant int

const (
	noMutant          mutant = iota
	engineOverwrites         // a create replaces an existing slot
	engineLosesSlot          // a create succeeds without storing the slot
	unknownIsCreated         // the driver treats a lost response as a success
	unknownIsRejected        // the driver treats a lost response as a rejection
	sharedIsExclusive        // the replica assumes that it is the only writer
	sameWriter               // two replicas share an identity
	trimDeletes              // trimming deletes slots without a floor
	staleIsFresh             // the replica assumes that reads are linearizable
	endIsEarly               // the engine reports a slot as the last one although more exist
	mutantCount
)

var mutantNames = [mutantCount]string{
	noMutant:          "none",
	engineOverwrites:  "engine overwrites",
	engineLosesSlot:   "engine loses a slot",
	unknownIsCreated:  "unknown is created",
	unknownIsRejected: "unknown is rejected",
	sharedIsExclusive: "shared is exclusive",
	sameWriter:        "same writer",
	trimDeletes:       "trim deletes",
	staleIsFresh:      "stale is fresh",
	endIsEarly:        "end is early",
}

// world simulates several replicas on one engine. It changes only when the test calls its methods.
type world struct {
	mutant       mutant
	exclusive    bool
	linearizable bool // reads are never stale
	slots        map[uint64][]byte
	floor        uint64
	snapshot     *sharedlog.Snapshot
	// delayed has the creates that will take effect later.
	delayed   []sharedlog.Op
	nodes     []*node
	now       int64
	starts    byte // number of node starts, which makes each Writer unique
	steps     int
	calls     []*clientCall
	violation string // the first violation that a step found
}

// node is one replica and its driver.
type node struct {
	replica  *sharedlog.Replica[int, int]
	machine  *idSet
	op       sharedlog.Op // the operation in progress
	enqueued uint64       // Replica.Enqueued when op started
}

// clientCall is one request to one replica.
type clientCall struct {
	node               *node
	id                 int // the requested ID, or freshReadID
	startStep, endStep int // endStep is 0 until the call completes
	outcome            sharedlog.Outcome
	position           int
	idsSeen            int // for a fresh read, the number of IDs in the state when it completed
}

const (
	worldBatchRequests = 4
	freshReadID        = 0 // takes the place of an ID to request a fresh read
)

// newWorld returns a world with an empty log and the given number of replicas. A single replica is
// exclusive. With several replicas, reads can be stale unless linearizable is true.
func newWorld(nodes int, linearizable bool, m mutant) *world {
	w := &world{
		mutant:       m,
		exclusive:    nodes == 1 || m == sharedIsExclusive,
		linearizable: linearizable || nodes == 1,
		slots:        map[uint64][]byte{},
		floor:        1,
		steps:        1,
	}
	for range nodes {
		w.nodes = append(w.nodes, &node{})
		w.start(len(w.nodes) - 1)
	}
	return w
}

// restart kills node i and starts it again. A create in progress is executed with the fault f.
func (w *world) restart(i int, f engineFault) {
	if op := w.nodes[i].op; op.Kind == sharedlog.OpCreate {
		w.create(op, f)
	}
	w.start(i)
}

// start starts node i with an empty state. The pending calls of its previous run get the outcome
// Unknown.
func (w *world) start(i int) {
	for _, call := range w.calls {
		if call.node == w.nodes[i] && call.endStep == 0 {
			call.endStep, call.outcome = w.steps, sharedlog.Unknown
		}
	}
	w.starts++
	writer := sharedlog.Writer{w.starts}
	if w.mutant == sameWriter {
		writer = sharedlog.Writer{1}
	}
	m := newIDSet()
	config := sharedlog.Config{
		Writer:           writer,
		BatchBytesMax:    1 << 10,
		BatchRequestsMax: worldBatchRequests,
		Exclusive:        w.exclusive,
		Linearizable:     w.linearizable || w.mutant == staleIsFresh,
	}
	w.nodes[i] = &node{machine: m, replica: sharedlog.NewReplica(m, config)}
}

// sendRequest sends node i a request for an ID, or a fresh read if id is freshReadID.
func (w *world) sendRequest(i, id int) {
	w.steps++
	call := &clientCall{node: w.nodes[i], id: id, startStep: w.steps}
	w.calls = append(w.calls, call)
	if id == freshReadID {
		call.node.replica.EnqueueFresh(call)
	} else {
		call.node.replica.Enqueue(call, id)
	}
}

// step starts the next operation of node i, or completes its current one with the fault f. It
// returns false if the node has nothing to do.
func (w *world) step(i int, f engineFault) bool {
	w.steps++
	n := w.nodes[i]
	if n.op.Kind == sharedlog.OpNone {
		n.op = n.replica.Next(w.now)
		n.enqueued = n.replica.Enqueued()
		w.collectResponses(n)
		return n.op.Kind != sharedlog.OpNone
	}
	op := n.op
	n.op = sharedlog.Op{}
	if op.Kind == sharedlog.OpCreate {
		n.replica.Created(w.create(op, f))
	} else {
		w.get(n, op, f)
	}
	w.collectResponses(n)
	return true
}

func (w *world) create(op sharedlog.Op, f engineFault) (sharedlog.Outcome, error) {
	lost := errors.New("connection lost")
	outcomeIfLost := sharedlog.Unknown
	switch w.mutant {
	case unknownIsCreated:
		outcomeIfLost = sharedlog.Created
	case unknownIsRejected:
		outcomeIfLost = sharedlog.NotApplied
	}
	switch f {
	case lostResponse:
		w.put(op)
		return outcomeIfLost, lost
	case lostRequest:
		return outcomeIfLost, lost
	case delayedCreate:
		// A single node has exclusive access to the store, so its create cannot take effect after
		// the call has returned.
		if len(w.nodes) > 1 {
			w.delayed = append(w.delayed, op)
		}
		return outcomeIfLost, lost
	case storeFull:
		return sharedlog.NotApplied, sharedlog.ErrFull
	}
	return w.put(op), nil
}

func (w *world) put(op sharedlog.Op) sharedlog.Outcome {
	_, exists := w.slots[op.Slot]
	switch {
	case w.mutant == engineOverwrites:
	case exists, op.Slot < w.floor && w.mutant != trimDeletes:
		return sharedlog.Taken
	case w.mutant == engineLosesSlot && op.Slot%5 == 0:
		return sharedlog.Created
	}
	w.slots[op.Slot] = bytes.Clone(op.Data)
	return sharedlog.Created
}

func (w *world) get(n *node, op sharedlog.Op, f engineFault) {
	data, ok := w.slots[op.Slot]
	switch {
	case f == lostResponse || f == lostRequest || f == delayedCreate:
		n.replica.GetFailed()
	case f == staleRead && !w.linearizable, !ok && op.Slot >= w.floor:
		n.replica.Absent()
	case !ok: // the slot was trimmed
		n.replica.GetFailed()
		if err := n.replica.Install(w.snapshot); err != nil {
			w.reportViolation("install at slot %d: %v", op.Slot, err)
		}
	default:
		switch {
		case w.mutant == endIsEarly:
			n.replica.SawEnd(op.Slot, n.enqueued)
		case w.linearizable && f == noFault:
			n.replica.SawEnd(w.lastSlot(), n.enqueued)
		}
		if err := n.replica.Got(bytes.Clone(data)); err != nil {
			w.reportViolation("slot %d: %v", op.Slot, err)
		}
	}
}

func (w *world) lastSlot() uint64 { return w.floor - 1 + uint64(len(w.slots)) }

// readDuringCreate tells node i that the log ends just before the slot that the node is creating,
// if that slot is still empty. This lets the node's fresh reads complete while the create is in
// progress.
func (w *world) readDuringCreate(i int) {
	w.steps++
	n := w.nodes[i]
	if w.linearizable && n.op.Kind == sharedlog.OpCreate && n.op.Slot > w.lastSlot() {
		n.replica.SawEnd(n.op.Slot-1, n.replica.Enqueued())
		w.collectResponses(n)
	}
}

// applyDelayed lets the delayed create with index k take effect.
func (w *world) applyDelayed(k int) {
	w.steps++
	w.put(w.delayed[k])
	w.delayed = slices.Delete(w.delayed, k, k+1)
}

// trim takes a snapshot of node i and removes the slots that it covers.
func (w *world) trim(i int) {
	s, ok := w.nodes[i].replica.Snapshot()
	if !ok || s.Slot < w.floor {
		return
	}
	w.snapshot, w.floor = s, s.Slot+1
	for slot := range w.slots {
		if slot < w.floor {
			delete(w.slots, slot)
		}
	}
}

func (w *world) collectResponses(n *node) {
	for _, response := range n.replica.Responses() {
		call := response.Tag.(*clientCall)
		if call.endStep != 0 {
			w.reportViolation("request %d completed twice", call.id)
		}
		call.endStep = w.steps
		call.outcome = sharedlog.OutcomeOf(response.Err)
		call.position = response.Result
		call.idsSeen = len(n.machine.ids)
		if call.id != freshReadID && response.Err == nil && n.machine.position[call.id] != call.position {
			w.reportViolation("request %d returned position %d, but is at %d",
				call.id, call.position, n.machine.position[call.id])
		}
	}
}

func (w *world) reportViolation(format string, args ...any) {
	if w.violation == "" {
		w.violation = fmt.Sprintf(format, args...)
	}
}

// runUntilIdle runs without faults until no node has anything to do. It reports a violation if that
// takes too many steps.
func (w *world) runUntilIdle() {
	for len(w.delayed) > 0 {
		w.applyDelayed(0)
	}
	for i := range w.nodes {
		w.sendRequest(i, freshReadID)
	}
	for round := 0; ; round++ {
		busy := false
		for i := range w.nodes {
			if w.step(i, noFault) {
				busy = true
			}
		}
		if !busy {
			break
		}
		if round > 100*len(w.nodes)*(len(w.slots)+len(w.calls)+10) {
			w.reportViolation("the nodes never become idle")
			return
		}
	}
	for _, n := range w.nodes { // the last slot may be from another node
		n.replica.Catchup()
	}
	for i := range w.nodes {
		for w.step(i, noFault) {
		}
	}
}

// check returns the first violation in the history. Call it after runUntilIdle.
func (w *world) check() error {
	if w.violation != "" {
		return errors.New(w.violation)
	}
	ids := w.nodes[0].machine.ids
	for i, n := range w.nodes {
		if clock := w.nodes[0].replica.Clock(); !slices.Equal(n.replica.Clock(), clock) {
			return fmt.Errorf("node %d has the clock %v, but node 0 has %v", i, n.replica.Clock(), clock)
		}
		if !slices.Equal(n.machine.ids, ids) {
			return fmt.Errorf("node %d has %v, node 0 has %v", i, n.machine.ids, ids)
		}
		if !slices.IsSorted(n.machine.times) {
			return fmt.Errorf("node %d: time went back: %v", i, n.machine.times)
		}
	}
	return errors.Join(w.checkResponses(ids), w.checkOrder(), w.checkChain())
}

// checkResponses compares every response with the log. An applied request must be at the position
// that it returned, and one that was not applied must be absent.
func (w *world) checkResponses(ids []int) error {
	mayBeInLog := map[int]bool{}
	for _, call := range w.calls {
		switch {
		case call.endStep == 0:
			return fmt.Errorf("request %d never completed", call.id)
		case call.id == freshReadID || call.outcome == sharedlog.NotApplied:
			continue
		case call.outcome == sharedlog.Applied &&
			(call.position < 1 || call.position > len(ids) || ids[call.position-1] != call.id):
			return fmt.Errorf("request %d returned position %d, but the IDs are %v", call.id, call.position, ids)
		}
		mayBeInLog[call.id] = true
	}
	seen := map[int]bool{}
	for _, id := range ids {
		// A negative ID is the first command of a request with two commands.
		if id < 0 {
			id = -id
		} else if seen[id] {
			return fmt.Errorf("the ID %d is in the log twice: %v", id, ids)
		} else {
			seen[id] = true
		}
		if !mayBeInLog[id] {
			return fmt.Errorf("%d is in the log, but every call with it returned not_applied", id)
		}
	}
	return nil
}

// checkOrder verifies real-time order. For a request that completed before a later call started, it
// checks two rules:
//
//   - If the later call is a fresh read, the read must see the request.
//   - Otherwise the request must precede the later call in the log, unless the later call retries
//     an ID that was first requested before the request completed.
func (w *world) checkOrder() error {
	firstStart := map[int]int{} // the step at which each ID was first requested
	for _, call := range w.calls {
		if at, ok := firstStart[call.id]; !ok || call.startStep < at {
			firstStart[call.id] = call.startStep
		}
	}
	for _, later := range w.calls {
		if later.outcome != sharedlog.Applied {
			continue
		}
		for _, earlier := range w.calls {
			isAppliedWrite := earlier.outcome == sharedlog.Applied && earlier.id != freshReadID
			if !isAppliedWrite || earlier.endStep >= later.startStep {
				continue
			}
			if later.id == freshReadID && later.idsSeen < earlier.position {
				return fmt.Errorf("a fresh read saw %d IDs, but %d had already returned position %d",
					later.idsSeen, earlier.id, earlier.position)
			}
			mustComeAfter := later.id != freshReadID && earlier.endStep < firstStart[later.id]
			if mustComeAfter && later.position <= earlier.position {
				return fmt.Errorf(
					"%d has position %d, but %d returned position %d before it was requested",
					later.id, later.position, earlier.id, earlier.position)
			}
		}
	}
	return nil
}

// checkChain verifies the stored slots directly. They must be consecutive, chained by their hashes
// and unique.
func (w *world) checkChain() error {
	batches := map[[2]any]uint64{} // the slot of each batch, by its Writer and N
	slot := w.floor
	for ; ; slot++ {
		data, ok := w.slots[slot]
		if !ok {
			break
		}
		b, err := sharedlog.DecodeBatch(data)
		if err != nil || b.Slot != slot {
			return fmt.Errorf("slot %d does not hold its batch: %v", slot, err)
		}
		if before, ok := w.slots[slot-1]; ok && sharedlog.Sum(before) != b.Prev {
			return fmt.Errorf("slot %d is not chained to the one before", slot)
		}
		key := [2]any{b.Writer, b.N}
		if other, ok := batches[key]; ok {
			return fmt.Errorf("slots %d and %d hold the same batch", other, slot)
		}
		batches[key] = slot
	}
	for s := range w.slots {
		if s < w.floor || s >= slot {
			return fmt.Errorf("slot %d is outside the log, which has slots %d to %d", s, w.floor, slot-1)
		}
	}
	return nil
}
