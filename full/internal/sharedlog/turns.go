package sharedlog

import (
	"encoding/binary"
	"time"

	"dongne/full/internal/wire"
)

const (
	// turnInterval is the minimum time between two TurnRequests of a writer. It is also the minimum
	// time between two checks for the TurnRequest of another writer.
	turnInterval = 100 * time.Millisecond
	// minSlotsBetweenChecks is the minimum number of slots between two checks for a TurnRequest, so
	// that the checks add little load.
	minSlotsBetweenChecks = 4
	// maxGap limits each wait for other writers.
	maxGap = time.Second
	// maxWriters limits the writers that Turns remembers.
	maxWriters = 256
)

// Turns decides when a writer must leave the next slot to others, so that none of them starves.
//
// The winner of a slot can send its next batch before any other writer has seen that slot, so a
// busy writer would win forever. Two rules make a writer pause, which is called leaving a gap:
//
//   - Rotation. Writers take turns in the order of their last slots, which all of them know from
//     the log. A writer waits for each recent writer whose last slot is older than its own. It
//     stops waiting for a writer that has missed its turn.
//   - Requests. A writer that keeps losing does not appear in the log, so it stores a [TurnRequest]
//     next to the log. A busy writer checks for such a request in the background. This is how a
//     writer joins the rotation, and how a writer with high latency gets gaps that are long enough.
//
// For example, A is busy, and B starts to write. Each attempt takes 10 ms, so a gap is 25 ms.
//
//	slot  winner
//	7, 8  A       B loses twice, and stores a request for a gap.
//	9     A       A finds the request, and pauses.
//	10    B       A's pause ends. B now waits, because A's last slot (9) is older than its own.
//	11    A       A waits for B in the same way, but B has nothing more to write.
//	12    A       A writes after 25 ms. B has missed its turn, so A does not wait again.
//
// A writer that is alone never waits. Turns affects only who wins a slot, never correctness, so a
// request may be lost or stale, and a writer may ignore the rules.
//
// All times are durations since a fixed moment, on a monotonic clock.
type Turns struct {
	self Writer

	firstSlot  uint64            // the first slot that was recorded
	lastSlots  map[Writer]uint64 // the last slot of each writer
	lastSlotAt time.Duration     // when the newest slot was recorded

	// A writer whose last slot is missedTurnSlot or older has missed its turn, because another
	// writer has written twice since then. No writer waits for it.
	missedTurnSlot uint64

	roundTrip     time.Duration // the smoothed duration of a create
	nextCheckAt   time.Duration // the earliest time of the next check for a TurnRequest
	nextCheckSlot uint64        // the earliest slot of that check

	losing        bool          // this writer has lost a slot since it last won one or was idle
	lostAt        time.Duration // when it last lost a slot
	nextRequestAt time.Duration // the earliest time of its next TurnRequest

	// granted is the last request that Grant accepted. Its gap ends at grantedUntil.
	granted      TurnRequest
	grantedUntil time.Duration
	requestedGap time.Duration // the longest gap that was requested since a writer last missed its turn
}

// NewTurns returns the Turns of a writer.
func NewTurns(self Writer) *Turns { return &Turns{self: self, lastSlots: map[Writer]uint64{}} }

// gapFor returns how long the other writers must pause so that a writer can win a slot, given the
// duration of one attempt. The attempt that is under way when the pause starts may still lose, so
// the writer needs time for two attempts. Another half is added as a margin.
func gapFor(attempt time.Duration) time.Duration { return attempt * 5 / 2 }

// RecordSlot records that the slot of another writer has been applied.
func (t *Turns) RecordSlot(now time.Duration, slot uint64, writer Writer) {
	if t.firstSlot == 0 || len(t.lastSlots) >= maxWriters {
		t.firstSlot = slot
		clear(t.lastSlots)
	}
	t.missedTurnSlot = max(t.missedTurnSlot, t.lastSlots[writer])
	t.lastSlots[writer] = slot
	t.lastSlotAt = now
}

// RecordWin records a successful create that lasted from start to now. It reports whether the
// caller must load the stored TurnRequest in the background, and pass it to Grant.
func (t *Turns) RecordWin(start, now time.Duration, slot uint64) bool {
	// A writer whose turn came before ours has not used it, so stop leaving long gaps.
	if t.countWritersAhead() > 0 {
		t.requestedGap = 0
	}
	t.RecordSlot(now, slot, t.self)
	t.losing = false
	if t.roundTrip == 0 {
		t.roundTrip = now - start
	}
	// Update the exponential moving average.
	t.roundTrip += (now - start - t.roundTrip) / 4
	if now < t.nextCheckAt || slot < t.nextCheckSlot {
		return false
	}
	t.nextCheckAt = now + turnInterval
	t.nextCheckSlot = slot + minSlotsBetweenChecks
	return true
}

// RecordLoss records a create that has found its slot taken. If RecordLoss returns true, the caller
// must store the returned TurnRequest in the background. It returns false for the first of a series
// of losses, because one loss is normal for a writer that has not read the log for a while.
func (t *Turns) RecordLoss(now time.Duration, slot uint64) (TurnRequest, bool) {
	due := t.losing && now >= t.nextRequestAt
	attemptDuration := now - t.lostAt
	t.losing = true
	t.lostAt = now
	if !due {
		return TurnRequest{}, false
	}
	t.nextRequestAt = now + turnInterval
	return TurnRequest{Writer: t.self, Slot: slot, Gap: gapFor(attemptDuration)}, true
}

// RecordIdle records that this writer has nothing left to write.
func (t *Turns) RecordIdle() { t.losing = false }

// Grant starts the gap that another writer has requested. It ignores a request that it has seen
// before, or that is older than the recorded slots.
func (t *Turns) Grant(now time.Duration, request TurnRequest) {
	if request == t.granted || request.Writer == t.self || request.Slot < t.firstSlot {
		return
	}
	t.granted = request
	t.requestedGap = min(max(t.requestedGap, request.Gap), maxGap)
	t.grantedUntil = now + t.requestedGap
}

// MustWait reports whether the writer must read the log instead of creating the next slot. A writer
// that has lost a slot never waits, so two such writers cannot wait for each other.
func (t *Turns) MustWait(now time.Duration) bool {
	if t.losing {
		return false
	}
	// After a granted request, wait until the requesting writer has written its slot or its time
	// has run out.
	if now < t.grantedUntil && t.lastSlots[t.granted.Writer] < t.granted.Slot {
		return true
	}
	gap := max(gapFor(t.roundTrip), t.requestedGap)
	return now < t.lastSlotAt+min(gap*time.Duration(t.countWritersAhead()), maxGap)
}

// countWritersAhead returns the number of writers whose turn comes before ours.
func (t *Turns) countWritersAhead() int {
	count := 0
	for _, slot := range t.lastSlots {
		if slot > t.missedTurnSlot && slot < t.lastSlots[t.self] {
			count++
		}
	}
	return count
}

// A TurnRequest asks the other writers to pause until Writer has created Slot or a later slot. Gap
// is the maximum duration of the pause. The encoding has the 16 bytes of Writer, followed by Slot
// and Gap (in nanoseconds) as uvarints.
type TurnRequest struct {
	Writer Writer
	Slot   uint64
	Gap    time.Duration
}

// Encode returns the encoding of r.
func (r TurnRequest) Encode() []byte {
	data := binary.AppendUvarint(r.Writer[:], r.Slot)
	return binary.AppendUvarint(data, uint64(r.Gap))
}

// DecodeTurnRequest decodes the output of TurnRequest.Encode. It fails for any other input.
func DecodeTurnRequest(data []byte) (TurnRequest, error) {
	var request TurnRequest
	r := wire.NewReader(data)
	copy(request.Writer[:], r.Next(len(request.Writer)))
	request.Slot = r.Uvarint()
	request.Gap = time.Duration(r.Uvarint())
	return request, r.Close()
}
