package sharedlog

// This file implements fresh reads for a Linearizable engine. They never join a batch, so they do
// not wait for a write that keeps losing its slot or is stuck.
//
// Requests are numbered in the order of their arrival. A request is confirmed once the state includes
// a slot that was the last one of the log at some moment after the request arrived. The state then
// has every write that was acknowledged before the request, even if newer slots exist by now.

// A logEnd records that a slot was the last one of the log at some moment after a certain request
// had arrived. Reading up to that slot confirms the request and all earlier ones.
type logEnd struct{ slot, requestNumber uint64 }

// Enqueued returns the number of the newest request, for a later call of SawEnd.
func (r *Replica[Q, R]) Enqueued() uint64 { return r.enqueued }

// WaitingReads returns the number of fresh reads that wait for a Linearizable engine.
func (r *Replica[Q, R]) WaitingReads() int { return len(r.reads) }

// SawEnd reports that the given slot was the last one of the log at some moment after Enqueued
// returned the given number. The replica stops reading at that slot, and completes the fresh reads
// whose number is not higher. Without SawEnd, the replica reads until it finds an empty slot, which
// may never happen while another process writes.
//
// SawEnd may be called while an operation is in progress. It does nothing unless the engine is
// Linearizable.
func (r *Replica[Q, R]) SawEnd(slot, requestNumber uint64) {
	switch {
	case !r.config.Linearizable:
	case slot <= r.last.Slot:
		r.confirmRequests(requestNumber)
	case r.end.slot <= r.last.Slot:
		// The replica has reached the previous end. Replacing an end that it has not reached yet
		// could keep it reading forever.
		r.end = logEnd{slot, requestNumber}
	}
}

// stopAtEnd stops reading if the slot that was just applied is the one that SawEnd reported.
func (r *Replica[Q, R]) stopAtEnd() {
	if r.last.Slot == r.end.slot {
		r.mustRead = false
		r.confirmRequests(r.end.requestNumber)
	}
}

// confirmRequests confirms the requests up to a number, and completes the fresh reads among them.
func (r *Replica[Q, R]) confirmRequests(lastNumber uint64) {
	r.confirmed = max(r.confirmed, lastNumber)
	for len(r.reads) > 0 && r.isConfirmed(r.reads[0]) {
		r.responses = append(r.responses, Response[R]{Tag: r.reads[0].tag})
		r.reads = r.reads[1:]
	}
}
