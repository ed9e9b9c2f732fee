// This file stores pay's log in seq-kv or lin-kv. In pay itself, the log is stored in files or a
// database. Each slot is one key, such as "log/17" for slot 17. Its value is a batch of commands in
// base64.
//
// The log needs two operations: create a slot unless it exists, and read a slot. A slot never
// changes, so three of the four possible replies can be trusted even though seq-kv may be stale:
//
//	create succeeded   the slot is ours, because seq-kv decides a write on its newest state
//	create failed      the slot exists, and always will
//	read found it      this is the slot's final value
//	read found nothing this proves nothing, because the read may be stale
//
// On seq-kv, a node therefore finds out that it is up to date by creating the next slot. On lin-kv,
// as in pay's databases, a read is enough. A timeout proves nothing, so the outcome is unknown.
//
// Read internal/sharedlog/replica.go next, which decides which slot to create or read.

package node

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"time"

	"dongne/full/internal/sharedlog"
)

const (
	// The timeout doubles after each operation that has no conclusive result. It stays between
	// these two limits.
	minStoreTimeout, maxStoreTimeout = 250 * time.Millisecond, time.Second
	// maxReadAhead limits how many slots a lagging node reads concurrently.
	maxReadAhead = 128
	// maxInFlight limits how many unanswered requests are remembered.
	maxInFlight = 1024
	// maxSlotBytes limits the size of a batch. The error reply to a failed cas may quote a batch
	// twice, and must still fit into the longest line that Maelstrom's Go library can read.
	maxSlotBytes = 12 << 10
	// minSlotBytes is enough for a batch with one add.
	minSlotBytes = 140
)

// slots performs the operations of a sharedlog.Replica on the store, one at a time.
type slots struct {
	store string // "seq-kv" or "lin-kv"
	ids   *IDs
	send  []Message

	op       sharedlog.Op // the current operation; its Kind is OpNone if there is none
	result   *slotResult  // nil until the current operation completes
	timeout  time.Duration
	deadline time.Duration

	inFlight  map[int64]storeRequest // by msg_id
	readAhead map[uint64][]byte      // the slots that were read before the replica needed them
	opStartID int64                  // requests with a lower msg_id were sent before the current operation
	timeoutID int64                  // requests with a lower msg_id were sent before the latest timeout
}

// A storeRequest is a request that the store has not replied to.
type storeRequest struct {
	slot     uint64
	isCreate bool
}

// A slotResult is the result of an operation.
type slotResult struct {
	kind         sharedlog.OpKind
	outcome      sharedlog.Outcome // the outcome, if the operation is a create
	data         []byte            // the batch that a read found, or nil if it found nothing
	inconclusive bool              // the operation timed out, or its reply proves nothing
}

func newSlots(store string, ids *IDs) *slots {
	return &slots{
		store:     store,
		ids:       ids,
		timeout:   minStoreTimeout,
		inFlight:  map[int64]storeRequest{},
		readAhead: map[uint64][]byte{},
	}
}

// sendCreate tries to create the current slot with a cas (compare-and-set). The cas creates the key
// if it is missing. It always fails if the key exists, because it expects the value null, and every
// stored value is a string.
func (s *slots) sendCreate() {
	s.sendRequest(storeRequest{slot: s.op.Slot, isCreate: true}, Body{
		"type":                 "cas",
		"from":                 nil,
		"to":                   base64.StdEncoding.EncodeToString(s.op.Data),
		"create_if_not_exists": true,
	})
}

func (s *slots) sendRead(slot uint64) {
	s.sendRequest(storeRequest{slot: slot}, Body{"type": "read"})
}

func (s *slots) sendRequest(request storeRequest, b Body) {
	id := s.ids.Next()
	s.inFlight[id] = request
	b["msg_id"] = id
	b["key"] = fmt.Sprint("log/", request.slot)
	s.send = append(s.send, Message{s.store, b})
}

// trim replaces a slot with a snapshot that includes the slot's commands. It does not matter if the
// write is lost.
func (s *slots) trim(slot uint64, snapshot *sharedlog.Snapshot) {
	value := base64.StdEncoding.EncodeToString(snapshot.Encode())
	s.sendRequest(storeRequest{slot: slot}, Body{"type": "write", "value": value})
}

// receive handles a reply from the store. The reply to any attempt of the current operation
// completes that operation. Error codes that the switch does not list are ignored, so the operation
// then times out.
func (s *slots) receive(r Request) {
	request, known := s.inFlight[*r.InReplyTo]
	if !known {
		return
	}
	delete(s.inFlight, *r.InReplyTo)
	found := r.Type == "read_ok" && !request.isCreate
	if !s.isWaitingFor(request) {
		if found && request.slot > s.op.Slot {
			s.readAhead[request.slot] = decodeSlot(r.Value)
		}
		return
	}
	switch {
	case r.Type == "cas_ok":
		s.result = &slotResult{outcome: sharedlog.Created}
	case r.Code == CodePreconditionFailed && request.isCreate:
		s.result = &slotResult{outcome: sharedlog.Taken}
	case r.Code == CodeUnavailable && request.isCreate:
		s.result = &slotResult{outcome: sharedlog.NotApplied}
	case found:
		s.result = &slotResult{data: decodeSlot(r.Value)}
	case r.Code == CodeKeyDoesNotExist && !request.isCreate:
		// If the read was sent before this operation started, the slot may have been created since.
		// That matters only on lin-kv, where the replica trusts that a slot is absent.
		s.result = &slotResult{inconclusive: s.isLinearizable() && *r.InReplyTo < s.opStartID}
	}
}

// decodeSlot returns the batch in a slot's value. If the value is not a base64 string, it returns an
// empty batch, which the replica rejects as damaged.
func decodeSlot(value json.RawMessage) []byte {
	var text string
	if err := json.Unmarshal(value, &text); err != nil {
		return []byte{}
	}
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return []byte{}
	}
	return data
}

func (s *slots) isLinearizable() bool { return s.store == "lin-kv" }

func (s *slots) isBusy() bool { return s.op.Kind != sharedlog.OpNone }

// isWaitingFor reports whether request is an attempt of the current, incomplete operation.
func (s *slots) isWaitingFor(request storeRequest) bool {
	current := storeRequest{slot: s.op.Slot, isCreate: s.op.Kind == sharedlog.OpCreate}
	return s.isBusy() && s.result == nil && request == current
}

// start starts an operation. A read fetches readCount consecutive slots, because the replica will
// need the following slots next.
func (s *slots) start(now time.Duration, op sharedlog.Op, readCount int) {
	s.op = op
	s.deadline = now + s.timeout
	s.opStartID = s.ids.Next()
	data, exists := s.readAhead[op.Slot]
	switch {
	case exists && op.Kind == sharedlog.OpCreate:
		s.result = &slotResult{outcome: sharedlog.Taken}
	case exists:
		s.result = &slotResult{data: data}
	case op.Kind == sharedlog.OpCreate:
		s.sendCreate()
	default:
		s.sendReads(op.Slot, readCount)
	}
}

// sendReads requests count consecutive slots, starting at the slot first. It skips the slots that
// are in memory or have been requested since the latest timeout. Slots that were requested before
// that timeout are all requested again now. Otherwise, each read that a partition dropped would
// have to wait for a timeout of its own.
func (s *slots) sendReads(first uint64, count int) {
	requested := map[uint64]bool{}
	for id, request := range s.inFlight {
		if id >= s.timeoutID && !request.isCreate {
			requested[request.slot] = true
		}
	}
	for slot := first; slot < first+uint64(count); slot++ {
		if !requested[slot] && s.readAhead[slot] == nil {
			s.sendRead(slot)
		}
	}
}

// takeResult finishes the current operation and returns its result. It returns nil if the operation
// has neither completed nor timed out.
func (s *slots) takeResult(now time.Duration) *slotResult {
	if s.result == nil {
		if now < s.deadline {
			return nil
		}
		s.result = &slotResult{outcome: sharedlog.Unknown, inconclusive: true}
		s.timeoutID = s.ids.Next()
	}
	result := s.result
	result.kind = s.op.Kind
	if result.inconclusive {
		s.timeout = min(2*s.timeout, maxStoreTimeout)
	} else {
		s.timeout = minStoreTimeout
	}
	maps.DeleteFunc(s.readAhead, func(slot uint64, _ []byte) bool { return slot < s.op.Slot })
	maps.DeleteFunc(s.inFlight, func(id int64, request storeRequest) bool {
		return request.slot < s.op.Slot || id < s.opStartID-maxInFlight
	})
	s.op = sharedlog.Op{}
	s.result = nil
	return result
}

// wake returns the latest time at which takeResult must be called.
func (s *slots) wake() time.Duration {
	if !s.isBusy() {
		return math.MaxInt64
	}
	return s.deadline
}
