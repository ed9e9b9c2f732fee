package ledger

import (
	"cmp"
	"slices"
)

// Event describes one record for the event feed and for webhooks. Event n of a shard describes its
// record n. Exactly one of Transfer and Account is set.
type Event struct {
	Number   uint32
	Type     string // without the prefix "dongne.pay."
	Subject  string // the ID of the transfer or account
	Time     int64  // wall-clock time in Unix nanoseconds
	Transfer *Transfer
	Account  *AccountInfo
}

// eventSettling is the event type for a record that starts a cross-shard transfer.
const eventSettling = "transfer.settling"

// eventTypes contains the event type for each kind of record. It has no entry for recCommitted,
// because such a record uses the event type of the record that it commits.
var eventTypes = [numRecordKinds]string{
	recOpened:           "account.opened",
	recChanged:          "account.changed",
	recTransfer:         "transfer.posted",
	recHold:             "transfer.held",
	recClaimable:        "transfer.claimable",
	recCapture:          "transfer.captured",
	recVoid:             "transfer.voided",
	recRefund:           "transfer.refunded",
	recClaim:            "transfer.claimed",
	recReturn:           "transfer.returned",
	recHoldExpired:      "transfer.expired",
	recClaimableExpired: "transfer.expired",
	recAborted:          "transfer.failed",
	recPrepared:         "portion.prepared",
	recFinished:         "portion.finished",
	recDropped:          "portion.dropped",
}

// EventTypes returns all possible values of [Event.Type], in sorted order.
func EventTypes() []string {
	types := append([]string{eventSettling}, eventTypes[:]...)
	slices.Sort(types)
	return slices.DeleteFunc(slices.Compact(types), func(t string) bool { return t == "" })
}

// Events returns up to limit events with numbers greater than after, oldest first.
func (s *State) Events(after uint32, limit int) []Event {
	var events []Event
	for n := int(after) + 1; n < s.records.Len() && len(events) < limit; n++ {
		events = append(events, s.Event(uint32(n)))
	}
	return events
}

// LastEvent returns the number of the newest event, or 0 if there are no events.
func (s *State) LastEvent() uint32 { return uint32(s.records.Len() - 1) }

// Event returns event n, which must exist. If the event's transfer has no reference, it inherits
// the reference of its parent, as it does in a statement.
func (s *State) Event(n uint32) Event {
	r := s.record(n)
	e := Event{Number: n, Type: eventTypes[r.kind], Time: s.clock.TimeOfDay(r.time)}
	if r.kind == recOpened || r.kind == recChanged {
		info := s.accountInfoAt(&r)
		e.Account = &info
		e.Subject = info.ID
		return e
	}

	start := s.startRecord(r)
	t := s.transferView(&start)
	if start.parent != 0 {
		t.Reference = cmp.Or(t.Reference, s.loadDetails(start.parent).Reference)
	}
	switch r.kind {
	case recCommitted:
		e.Type = eventTypes[start.kind]
	case recAborted:
		t.Status = statusNameFailed
	case recPrepared, recFinished, recDropped:
		// Report the ID that the transfer has in its home shard.
		t.ID = s.decodeDetails(start.detailsRef).Transfer.Transfer()
	default:
		if r.crossShard {
			e.Type = eventSettling
			t.Status = statusNameSettling
		}
	}
	e.Transfer = &t
	e.Subject = t.ID
	return e
}

// startRecord returns r itself, unless r commits or aborts a cross-shard transfer. In that case it
// returns the record that started the transfer in this shard.
func (s *State) startRecord(r record) record {
	switch r.kind {
	case recCommitted, recAborted, recFinished, recDropped:
		return s.record(r.parent)
	}
	return r
}

// EventNumber returns the number of the event that created a transfer, or 0 if this shard has no
// record with that ID.
func (s *State) EventNumber(transfer ID) uint32 {
	r, _ := s.findRecord(transfer)
	return r.number
}

// EventChecksum returns a hash of an event's log time. Restoring a backup discards the events that
// are newer than the backup, and their numbers are then reused. The checksum distinguishes a new
// event from the discarded event with the same number.
func (s *State) EventChecksum(n uint32) uint32 {
	return uint32(uint64(s.record(n).time) * 0x9e3779b97f4a7c15 >> 32) // Fibonacci hashing
}

// EventTime returns the wall-clock time of an event in Unix nanoseconds.
func (s *State) EventTime(n uint32) int64 { return s.clock.TimeOfDay(s.record(n).time) }
