// This file stores pay's log in seq-kv or lin-kv. In pay itself, files or a database have this
// role. Slot 17 is the key "log/17", and its value is a batch of commands in base64.
//
// The log needs two operations: create a slot unless it exists, and read a slot. A slot never
// changes, so three of the four possible replies can be trusted even though seq-kv may be stale:
//
//	create succeeded   the slot is ours, because seq-kv decides a write on its newest state
//	create failed      the slot exists, and always will
//	read found it      this is the slot's final value
//	read found nothing this proves nothing, because the read may be stale
//
// A node therefore never concludes from a read that it is up to date. It finds out by creating the
// next slot. A timeout proves nothing either, so the node repeats the same request.
//
// Read internal/sharedlog/replica.go next, which decides which slot to create or read.

package node

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"dongne/internal/sharedlog"
)

const (
	// storeTimeout is the longest wait before a retry. The first retry comes after a quarter of it.
	storeTimeout = time.Second
	// maxReadAhead limits how many slots a lagging node reads concurrently.
	maxReadAhead = 128
	// maxAttempts limits how many attempts of one operation are remembered.
	maxAttempts = 64
	// maxSlotBytes limits a batch, so that an error reply that quotes it twice fits on one line.
	maxSlotBytes = 12 << 10
)

// slots performs the operations of a sharedlog.Replica on the store, one at a time.
type slots struct {
	store string // "seq-kv" or "lin-kv"
	ids   *IDs
	send  []Message

	op      sharedlog.Op // the current operation; its Kind is OpNone if there is none
	result  *slotResult  // nil until the current operation completes
	backoff time.Duration
	retryAt time.Duration

	inFlight  map[int64]storeRequest // by msg_id
	readAhead map[uint64][]byte      // the slots that were read before the replica needed them
	lastRetry int64                  // msg_id of the latest retry; earlier requests may be lost too
}

// A storeRequest is a request that the store has not replied to.
type storeRequest struct {
	slot     uint64
	isCreate bool
}

// A slotResult is the result of an operation.
type slotResult struct {
	kind    sharedlog.OpKind
	outcome sharedlog.Outcome // of a create: Created or Taken
	data    []byte            // of a read: the batch, or nil if the slot was not found
}

func newSlots(store string, ids *IDs) *slots {
	return &slots{
		store:     store,
		ids:       ids,
		inFlight:  map[int64]storeRequest{},
		readAhead: map[uint64][]byte{},
	}
}

// sendCreate tries to create the current slot. The cas sets a missing key, and always fails on an
// existing one, because it expects null and every value is a string.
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

// receive handles a reply from the store. A reply to any attempt completes the operation. Other
// errors than the two below are ignored, so the request is retried after the timeout.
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
	case r.Type == "error" && r.Code == CodePreconditionFailed && request.isCreate:
		s.result = &slotResult{outcome: sharedlog.Taken}
	case found:
		s.result = &slotResult{data: decodeSlot(r.Value)}
	case r.Type == "error" && r.Code == CodeKeyDoesNotExist && !request.isCreate:
		s.result = &slotResult{}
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

func (s *slots) isBusy() bool { return s.op.Kind != sharedlog.OpNone }

// isWaitingFor reports whether request is an attempt of the current, incomplete operation.
func (s *slots) isWaitingFor(request storeRequest) bool {
	current := storeRequest{slot: s.op.Slot, isCreate: s.op.Kind == sharedlog.OpCreate}
	return s.isBusy() && s.result == nil && request == current
}

// start starts an operation. A read fetches readCount slots, because the following ones will be
// needed next.
func (s *slots) start(now time.Duration, op sharedlog.Op, readCount int) {
	s.op = op
	s.backoff = storeTimeout / 4
	s.retryAt = now + s.backoff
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

// sendReads reads count slots, except for those that are in memory or were requested since the
// latest retry. Otherwise, each read that a partition dropped would need a timeout of its own.
func (s *slots) sendReads(first uint64, count int) {
	requested := map[uint64]bool{}
	for id, request := range s.inFlight {
		if id >= s.lastRetry {
			requested[request.slot] = true
		}
	}
	for slot := first; slot < first+uint64(count); slot++ {
		if !requested[slot] && s.readAhead[slot] == nil {
			s.sendRead(slot)
		}
	}
}

// retryIfDue repeats the current operation if it has timed out, with exponential backoff.
func (s *slots) retryIfDue(now time.Duration) {
	if !s.isBusy() || s.result != nil || now < s.retryAt {
		return
	}
	if len(s.inFlight) >= maxAttempts+maxReadAhead {
		oldest := slices.Min(slices.Collect(maps.Keys(s.inFlight)))
		delete(s.inFlight, oldest)
	}
	s.backoff = min(2*s.backoff, storeTimeout)
	s.retryAt = now + s.backoff
	if s.op.Kind == sharedlog.OpCreate {
		s.sendCreate()
	} else {
		s.sendRead(s.op.Slot)
	}
	s.lastRetry = slices.Max(slices.Collect(maps.Keys(s.inFlight)))
}

// takeResult finishes the current operation and returns its result, or nil if it is incomplete.
func (s *slots) takeResult() *slotResult {
	result := s.result
	if result == nil {
		return nil
	}
	result.kind = s.op.Kind
	if result.data != nil {
		delete(s.readAhead, s.op.Slot)
	}
	for id, request := range s.inFlight {
		// Reads of later slots are still useful, and so are reads of a slot that was taken.
		if request.isCreate || request.slot <= s.op.Slot && result.outcome != sharedlog.Taken {
			delete(s.inFlight, id)
		}
	}
	s.op = sharedlog.Op{}
	s.result = nil
	return result
}

// wake returns the latest time at which retryIfDue must be called.
func (s *slots) wake() time.Duration {
	if !s.isBusy() {
		return math.MaxInt64
	}
	return s.retryAt
}
