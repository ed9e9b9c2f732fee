package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/bits"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/disk"
	"dongne/full/internal/outbox"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/webhook"
	"dongne/full/pay/ledger"
)

// Each shard numbers its events from 1. An event ID consists of the shard number and the event
// number, as in "0-17". A cursor lists the number of the last event seen in each shard, as in "17"
// for one shard or "17.4" for two.

const eventTypePrefix = "dongne.pay."

// plainIDsSetting is the cursor after the last event that an older release may have delivered.
const plainIDsSetting = "plain-webhook-ids"

// loadPlainIDs reads plainIDsSetting. If the ledger has none, it records the current end.
func (n *Node) loadPlainIDs(ctx context.Context) error {
	end := n.End()
	cursor, err := n.store.ReadSetting(ctx, plainIDsSetting)
	if err == nil && cursor == "" {
		// Try once first, because Setting would wait for space in a full store. Pay must still serve
		// reads then, and a later start writes the setting.
		err = n.store.Record(ctx, plainIDsSetting, end)
		if disk.IsFull(err) || errors.Is(err, sharedlog.ErrFull) {
			n.lastPlainID = n.lastEvents()
			return nil
		}
		cursor, err = n.store.Setting(ctx, plainIDsSetting, end)
	}
	if err != nil {
		return err
	}
	n.lastPlainID, err = parseNumbers(cursor, len(n.shards))
	return err
}

// encodeDelivery is like encodeEvent, but also sets the webhook-id. After a restore, new events
// reuse the IDs of the lost ones, and a receiver would drop them as duplicates. The webhook-id
// therefore includes the event's time, as in "0-17_1767225600000000000".
//
// Releases up to 0.4.0 sent only the ID. Their events keep it, so that a receiver recognizes a retry.
func (n *Node) encodeDelivery(shard int, event ledger.Event) outbox.Event {
	encoded := encodeEvent(shard, event)
	encoded.WebhookID = encoded.ID
	if !n.config.PlainWebhookIDs && event.Number > n.lastPlainID[shard] {
		encoded.WebhookID += "_" + strconv.FormatInt(event.Time, 10)
	}
	return encoded
}

// Find implements outbox.Outbox.
func (n *Node) Find(id string) (outbox.Event, error) {
	plainID, _, _ := strings.Cut(id, "_")
	// Turn an ID such as "0-17" into "0.17", which is the form that parseNumbers reads.
	parts, err := parseNumbers(strings.Replace(plainID, "-", ".", 1), 2)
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
			event = n.encodeDelivery(int(shardNumber), s.Event(eventNumber))
		}
	})
	if err != nil {
		return outbox.Event{}, err
	}
	// This also rejects other spellings, such as "0.17" and "0-017".
	if id != event.ID && id != event.WebhookID {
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
		events = append(events, n.encodeDelivery(i, event))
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
	checksum, err := n.checksum(cursor)
	if err != nil {
		return cursor
	}
	return cursor + checksumSeparator + checksum
}

// verifyChecksum returns a client's cursor without its checksum, or ErrInvalidCursor if the
// checksum does not match. It accepts a cursor that has no checksum, because older releases issued
// such cursors.
func (n *Node) verifyChecksum(clientCursor string) (string, error) {
	cursor, want, hasChecksum := strings.Cut(clientCursor, checksumSeparator)
	if !hasChecksum {
		return cursor, nil
	}
	checksum, err := n.checksum(cursor)
	if err != nil {
		return "", err
	}
	if checksum != want {
		return "", fmt.Errorf("%w: the ledger was restored from a backup, so the events up to %q "+
			"have changed; start again without a cursor", ErrInvalidCursor, cursor)
	}
	return cursor, nil
}

// checksum combines the checksums of the events that a cursor points to, one per shard. It fails if
// the cursor is invalid or the history files are unusable.
func (n *Node) checksum(cursor string) (string, error) {
	positions, err := n.parseEventCursor(cursor)
	if err != nil {
		return "", err
	}
	var checksum uint32
	for i, number := range positions {
		if number == 0 {
			continue
		}
		err := n.shards[i].read(func(s *ledger.State) {
			checksum ^= bits.RotateLeft32(s.EventChecksum(number), i)
		})
		if err != nil {
			return "", err
		}
	}
	return strconv.FormatUint(uint64(checksum), 16), nil
}

// parseEventCursor returns a cursor's position in each shard. It returns ErrInvalidCursor if the
// cursor is malformed or past the newest event in the store.
func (n *Node) parseEventCursor(cursor string) ([]uint32, error) {
	if cursor == "" {
		return make([]uint32, len(n.shards)), nil
	}
	positions, err := parseNumbers(cursor, len(n.shards))
	if err != nil {
		return nil, fmt.Errorf("%w: %q", ErrInvalidCursor, cursor)
	}
	for i, sh := range n.shards {
		if positions[i] <= sh.lastEvent.Load() {
			continue
		}
		// The process that issued the cursor may be ahead of this one. outbox.Source passes no
		// context, but catchUp has its own timeout.
		if err := sh.catchUp(context.Background()); err != nil {
			return nil, notApplied(err)
		}
		if positions[i] > sh.lastEvent.Load() {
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
