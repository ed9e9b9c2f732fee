package sharedlog

// This file implements fresh reads for a Linearizable engine. These reads never join a batch, so
// they do not wait for a write that is stuck or keeps losing its slot to other writers.
//
// Requests are numbered in the order of their arrival. Suppose that, at some moment after a request
// has arrived, the log ends at slot N. The request is confirmed as soon as the state includes slot
// N. The state then has every write that was acknowledged before the request, even if newer slots
// exist by now.

// A logEnd records that the log ended at the given slot at some moment after the request with
// requestNumber had arrived. Reading up to that slot confirms this request and all earlier ones.
type logEnd struct{ slot, requestNumber uint64 }

// Enqueued returns the number of the newest request, for a later call of SawEnd.
func (r *Replica[Q, R]) Enqueued() uint64 { return r.enqueued }

// WaitingReads returns the number of fresh reads that wait for a Linearizable engine.
func (r *Replica[Q, R]) WaitingReads() int { return len(r.reads) }

// SawEnd tells the replica where the log ended. The caller must first get requestNumber from
// Enqueued, and afterward observe that the given slot is the last one in the log. The replica stops
// reading at that slot, and completes the fresh reads up to and including requestNumber. Without
// SawEnd, the replica reads until it finds an empty slot, which might never happen while another
// process writes.
//
// SawEnd may be called while an operation is in progress. It does nothing unless the engine is
// Linearizable.
func (r *Replica[Q, R]) SawEnd(slot, requestNumber uint64) {
	switch {
	case !r.config.Linearizable:
	case slot <= r.last.Slot:
		r.confirmRequests(requestNumber)
	case r.end.slot <= r.last.Slot:
		// Record a new end only after the replica has reached the previous one. Otherwise the end
		// could keep moving away, and the replica would read forever.
		r.end = logEnd{slot: slot, requestNumber: requestNumber}
	}
}

// stopAtEnd stops reading if the slot that was just applied is the one that SawEnd reported.
func (r *Replica[Q, R]) stopAtEnd() {
	if r.last.Slot == r.end.slot {
		r.mustRead = false
		r.confirmRequests(r.end.requestNumber)
	}
}

// confirmRequests confirms the requests up to and including lastNumber, and completes the fresh
// reads among them.
func (r *Replica[Q, R]) confirmRequests(lastNumber uint64) {
	r.confirmed = max(r.confirmed, lastNumber)
	for len(r.reads) > 0 && r.isConfirmed(r.reads[0]) {
		r.responses = append(r.responses, Response[R]{Tag: r.reads[0].tag})
		r.reads = r.reads[1:]
	}
}
