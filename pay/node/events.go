package node

import (
	"context"
	"encoding/json"
	"fmt"
	"math/bits"
	"strconv"
	"strings"
	"time"

	"dongne/internal/outbox"
	"dongne/internal/webhook"
	"dongne/pay/ledger"
)

// Each shard numbers its events from 1. An event ID consists of the shard number and the event
// number, as in "0-17". A cursor lists the number of the last event seen in each shard, as in "17"
// for one shard or "17.4" for two.

const eventTypePrefix = "dongne.pay."

// Find implements outbox.Outbox.
func (n *Node) Find(id string) (outbox.Event, error) {
	// Turn an ID such as "0-17" into "0.17", which is the form that parseNumbers reads.
	parts, err := parseNumbers(strings.Replace(id, "-", ".", 1), 2)
	if err != nil {
		return outbox.Event{}, outbox.ErrNoEvent
	}
	shardNumber, eventNumber := parts[0], parts[1]
	if shardNumber >= uint32(len(n.shards)) || eventNumber == 0 {
		return outbox.Event{}, outbox.ErrNoEvent
	}
	var event outbox.Event
	err = n.shards[shardNumber].read(func(s *ledger.State) {
		if eventNumber <= s.LastEvent() {
			event = encodeEvent(int(shardNumber), s.Event(eventNumber))
		}
	})
	if err != nil {
		return outbox.Event{}, err
	}
	if event.ID != id { // also rejects other spellings, such as "0.17" and "0-017"
		return outbox.Event{}, outbox.ErrNoEvent
	}
	return event, nil
}

// Events implements outbox.Source. It returns up to limit events after a cursor, oldest first, and
// the cursor to continue from. An empty cursor starts at the first event. It returns
// ErrInvalidCursor if the cursor does not belong to this ledger.
func (n *Node) Events(after string, limit int) (events []outbox.Event, next string, err error) {
	positions, err := n.parseEventCursor(after)
	if err != nil {
		return nil, "", err
	}
	pages := make([][]ledger.Event, len(n.shards))
	for i, sh := range n.shards {
		err := sh.read(func(s *ledger.State) { pages[i] = s.Events(positions[i], limit) })
		if err != nil {
			return nil, "", err
		}
	}
	for len(events) < limit {
		i, ok := oldestPage(pages, func(e *ledger.Event) int64 { return e.Time })
		if !ok {
			break
		}
		event := pages[i][0]
		pages[i] = pages[i][1:]
		positions[i] = event.Number
		events = append(events, encodeEvent(i, event))
	}
	return events, formatEventCursor(positions), nil
}

// oldestPage returns the index of the page whose first element is the oldest. It returns false if
// all pages are empty.
func oldestPage[T any](pages [][]T, timeOf func(*T) int64) (int, bool) {
	oldest := -1
	for i, page := range pages {
		if len(page) == 0 {
			continue
		}
		if oldest < 0 || timeOf(&page[0]) < timeOf(&pages[oldest][0]) {
			oldest = i
		}
	}
	return oldest, oldest >= 0
}

// End implements outbox.Source. It returns the cursor after the newest event.
func (n *Node) End() string { return formatEventCursor(n.lastEvents()) }

// lastEvents returns the number of the newest event in each shard.
func (n *Node) lastEvents() []uint32 {
	last := make([]uint32, len(n.shards))
	for i, sh := range n.shards {
		last[i] = sh.lastEvent.Load()
	}
	return last
}

// Wait implements outbox.Source. It blocks until there is an event after the cursor. It fails if
// the cursor is invalid or ctx is done first.
func (n *Node) Wait(ctx context.Context, after string) error {
	positions, err := n.parseEventCursor(after)
	if err != nil {
		return err
	}
	for {
		// Get the channel before checking, so that an event that arrives in between is not missed.
		n.mu.Lock()
		newEvents := n.newEvents
		n.mu.Unlock()
		for i, last := range n.lastEvents() {
			if last > positions[i] {
				return nil
			}
		}
		select {
		case <-newEvents:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// encodeEvent encodes an event of the given shard as CloudEvents JSON.
func encodeEvent(shard int, event ledger.Event) outbox.Event {
	var data any = event.Account
	if event.Account == nil {
		event.Transfer.Memo = outbox.ReplaceNUL(event.Transfer.Memo)
		event.Transfer.Reference = outbox.ReplaceNUL(event.Transfer.Reference)
		data = event.Transfer
	}
	id := fmt.Sprintf("%d-%d", shard, event.Number)
	source := fmt.Sprintf("/pay/shards/%d", shard)
	eventType := eventTypePrefix + event.Type
	at := time.Unix(0, event.Time)
	cloudEvent := webhook.NewCloudEvent(id, source, eventType, event.Subject, at, data)
	cloudEvent.Sequence = strconv.FormatUint(uint64(event.Number), 10)
	body, err := json.Marshal(cloudEvent)
	if err != nil {
		panic("node: cannot encode event: " + err.Error())
	}
	return outbox.Event{ID: id, Type: eventType, Time: at, Body: body}
}

// checksumSeparator precedes the checksum in a cursor for API clients, as in "17~5f3a2b1c".
//
// After a ledger is restored from a backup, new events reuse the numbers of the lost ones. A client
// with an old cursor would skip them without noticing. The checksum identifies the events that the
// cursor points to, so such a cursor can be rejected.
const checksumSeparator = "~"

// appendChecksum adds a checksum to a cursor. It returns the cursor unchanged if this process
// cannot compute the checksum.
func (n *Node) appendChecksum(cursor string) string {
	positions, err := n.parseEventCursor(cursor)
	if err != nil {
		return cursor
	}
	if checksum, ok := n.checksum(positions); ok {
		cursor += checksumSeparator + strconv.FormatUint(uint64(checksum), 16)
	}
	return cursor
}

// verifyChecksum returns a client's cursor without its checksum, or ErrInvalidCursor if the
// checksum does not match. It accepts a cursor that has no checksum, because older releases issued
// such cursors.
func (n *Node) verifyChecksum(clientCursor string) (string, error) {
	cursor, want, hasChecksum := strings.Cut(clientCursor, checksumSeparator)
	if !hasChecksum {
		return cursor, nil
	}
	positions, err := n.parseEventCursor(cursor)
	if err != nil {
		return "", err
	}
	checksum, ok := n.checksum(positions)
	if ok && strconv.FormatUint(uint64(checksum), 16) != want {
		return "", fmt.Errorf("%w: the ledger was restored from a backup, so the events up to %q "+
			"have changed; start again without a cursor", ErrInvalidCursor, cursor)
	}
	return cursor, nil
}

// checksum combines the checksums of one event per shard. positions[i] is the number of the event
// in shard i.
//
// It returns false if this process has not yet read one of those events, which can happen if
// another process issued the cursor. It also returns false if the history files are unusable. The
// caller gets that error later, when it reads the events.
func (n *Node) checksum(positions []uint32) (checksum uint32, ok bool) {
	ok = true
	for i, number := range positions {
		err := n.shards[i].read(func(s *ledger.State) {
			switch {
			case number > s.LastEvent():
				ok = false
			case number > 0:
				checksum ^= bits.RotateLeft32(s.EventChecksum(number), i)
			}
		})
		if err != nil {
			return 0, false
		}
	}
	return checksum, ok
}

// parseEventCursor returns a cursor's position in each shard. It returns ErrInvalidCursor if the
// cursor is malformed, or if the store is not shared and the cursor is past the newest event.
func (n *Node) parseEventCursor(cursor string) ([]uint32, error) {
	if cursor == "" {
		return make([]uint32, len(n.shards)), nil
	}
	positions, err := parseNumbers(cursor, len(n.shards))
	if err != nil {
		return nil, fmt.Errorf("%w: %q", ErrInvalidCursor, cursor)
	}
	if n.store.Shared() {
		return positions, nil // the process that issued the cursor may be ahead of this one
	}
	for i, last := range n.lastEvents() {
		if positions[i] > last {
			return nil, fmt.Errorf("%w: %q is past the newest event", ErrInvalidCursor, cursor)
		}
	}
	return positions, nil
}

func formatEventCursor(positions []uint32) string {
	parts := make([]string, len(positions))
	for i, number := range positions {
		parts[i] = strconv.FormatUint(uint64(number), 10)
	}
	return strings.Join(parts, ".")
}
