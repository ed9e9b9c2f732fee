// Package dynamolog stores a shared log in an Amazon DynamoDB table, so that several processes can
// use it and it can outgrow one machine. It calls the low-level API using only net/http, and needs
// no transactions.
//
// [Connect] returns a [Table], and [Table.Log] returns a [Log], which is an engine for package live.
// Start reading at [Log.Create] in dynamolog.go. items.go reads and writes the items, and table.go
// sends the requests.
//
// # Items
//
// The table has the partition key "log" and the sort key "item", both strings. All items of a log
// have the same partition key. Slot numbers in sort keys have 20 decimal digits, so that they sort
// numerically.
//
//	sort key                              content            attributes
//	tail                                  the newest slot    slot, hash, data, floor
//	slot/00000000000000000001             an older slot      hash, data
//	part/00000000000000000001/<hash>/00   part of a slot     data
//
// The attribute "hash" is the SHA-256 of the slot, and "floor" is the first slot that has not been
// trimmed. A large slot has no attribute "data", but an attribute "parts" with the number of its
// parts. A slot is split into parts if it exceeds 32 KiB, although DynamoDB allows 400 KB in an
// item. This keeps the tail small: every poll reads the tail, and is billed by the tail's size.
//
// # Creating a slot
//
// A DynamoDB condition can refer only to the item that is being written. A create therefore
// replaces the tail, on the condition that the tail still has the previous slot and its hash.
// Before that, the create writes the parts of a large slot, and copies the old tail to a separate
// slot/… item. Every slot that the tail has ever held can therefore be read.
//
// The copy of the old tail is written on the condition that its item is absent or identical. If an
// item with different content exists, it is left over from a log that no longer exists. It might
// come from a process that was stalled while the table was replaced. It might also come from a
// backup, which is not atomic ("On-demand backup does not support causal consistency", according to
// the API Reference for CreateBackup). The engine then rereads the tail to decide which version is
// right.
//
// # Outcomes
//
// A ConditionalCheckFailedException means that this attempt had no effect. The tail then shows
// whether an earlier attempt succeeded without a response. A throttled request has no effect either.
// After a 5xx status or a timeout, the engine sends the same request again. That is safe, because
// the condition no longer holds once the request has been applied.
//
// Retries use exponential backoff with jitter, as the Developer Guide recommends ("Error retries and
// exponential backoff"). If there is no response within a few seconds, the outcome is Unknown, or
// NotApplied if nothing was sent.
//
// # Reading
//
// Reads are strongly consistent, and write nothing. Each process remembers the newest slot that it
// has read or created. If the tail is older than that slot, or has the same number but a different
// hash, the table was emptied or restored from a backup. The read then fails with
// sharedlog.ErrStopped and sharedlog.ErrAhead.
//
// Never write to one log from two regions. In a global table with eventually consistent replicas,
// the last writer wins regardless of the conditions.
package dynamolog

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
)

const (
	maxSlotBytes     = 4 << 20         // so that all parts of a slot fit in one request
	maxInlineBytes   = 32 << 10        // a larger slot is split into parts
	maxPartBytes     = 384 << 10       // an item may have 400 KB, including its keys
	operationTimeout = 3 * time.Second // for a Create or a Get, not counting the transfer time
	// bulkTimeout is the timeout for deleting a page of items, reading several tails or accessing
	// an object.
	bulkTimeout  = time.Minute
	maxNameBytes = 1024 // a partition key may have 2048 bytes
)

// Log is a log in a table. It is safe for concurrent use.
type Log struct {
	table *Table
	name  string // its partition key

	mu   sync.Mutex
	tail entry // the tail when it was last read or written; guarded by mu
	// newest is the newest slot that Get returned or Create wrote, without its data; guarded by mu.
	newest entry
	cache  map[uint64]entry // the slots from the last response; guarded by mu
}

// entry is the decoded item of a slot or of the tail.
type entry struct {
	slot  uint64 // 0 means that the log is empty
	hash  sharedlog.Hash
	data  []byte // nil if the slot is stored in parts
	parts int
	floor uint64 // set only in the tail
}

// Log returns the log with the given name, which must have 1 to 1024 bytes. It sends no request.
func (t *Table) Log(name string) (*Log, error) {
	if name == "" || len(name) > maxNameBytes {
		return nil, fmt.Errorf("dynamolog: the log name has %d bytes, but must have 1 to %d",
			len(name), maxNameBytes)
	}
	return &Log{table: t, name: name}, nil
}

// Close closes unused connections.
func (l *Log) Close() error {
	l.table.Client.CloseIdleConnections()
	return nil
}

// Linearizable returns true. Get reads the tail with ConsistentRead, so it sees every slot that was
// created before the call.
func (l *Log) Linearizable() bool { return true }

// Create stores data in a slot, unless the slot exists or is below the floor. The package comment
// explains the outcomes.
func (l *Log) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	if slot == 0 || slot == math.MaxUint64 || len(data) == 0 {
		return sharedlog.NotApplied, fmt.Errorf("dynamolog: create slot %d: "+
			"invalid slot number or empty data (%d bytes)", slot, len(data))
	}
	if len(data) > maxSlotBytes {
		return sharedlog.NotApplied, fmt.Errorf("dynamolog: create slot %d: %w: %d bytes",
			slot, sharedlog.ErrTooLarge, len(data))
	}
	next := entry{slot: slot, hash: sharedlog.Sum(data)}
	if stored, ok := l.cachedEntry(slot); ok {
		return outcomeForExisting(stored, next), nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, operationTimeout+transferTime(len(data)), errTimeout)
	defer cancel()
	outcome, err := l.createAfterTail(ctx, next, data)
	if err != nil {
		return outcome, fmt.Errorf("dynamolog: create slot %d: %w", slot, err)
	}
	return outcome, nil
}

func (l *Log) createAfterTail(ctx context.Context, next entry, data []byte) (sharedlog.Outcome, error) {
	// If the cached tail is not the slot before the new one, reread the tail. The new slot might
	// already exist.
	if l.cachedTail().slot != next.slot-1 {
		outcome, err := l.resolveOutcome(ctx, next)
		if err == nil {
			return outcome, nil
		}
		if !errors.Is(err, sharedlog.ErrAbsent) {
			return sharedlog.NotApplied, err
		}
	}
	tail := l.cachedTail()
	if tail.slot != next.slot-1 {
		return sharedlog.NotApplied, fmt.Errorf("the log ends at slot %d", tail.slot)
	}
	if err := l.storeData(ctx, &next, data); err != nil {
		return sharedlog.NotApplied, err
	}
	if err := l.copyTail(ctx, tail); err != nil {
		return sharedlog.NotApplied, err
	}
	uncertain, err := l.replaceTail(ctx, tail, next)
	switch {
	case err == nil:
		next.floor = tail.floor
		l.setTail(next)
		l.noteNewest(next)
		return sharedlog.Created, nil
	case errors.Is(err, errCondition):
		return l.resolveOutcome(ctx, next)
	case uncertain:
		return sharedlog.Unknown, err
	}
	return sharedlog.NotApplied, err
}

// resolveOutcome determines the outcome of a create by reading the slot next.slot and comparing it
// with next. If the slot is absent, the error wraps sharedlog.ErrAbsent.
func (l *Log) resolveOutcome(ctx context.Context, next entry) (sharedlog.Outcome, error) {
	stored, err := l.locateSlot(ctx, next.slot)
	switch {
	case err == nil:
		outcome := outcomeForExisting(stored, next)
		if outcome == sharedlog.Created {
			l.noteNewest(next)
		} else if next.parts > 0 {
			// Another writer has won the slot, so delete the parts that we wrote for it. If the
			// deletion fails, a later trim removes them.
			l.table.writeBatch(ctx, l.deletions(partNames(next)))
		}
		return outcome, nil
	case errors.Is(err, sharedlog.ErrTrimmed):
		return sharedlog.Taken, nil
	case errors.Is(err, sharedlog.ErrStopped):
		return sharedlog.NotApplied, err
	}
	return sharedlog.Unknown, err
}

// outcomeForExisting returns the outcome of a create whose slot already exists. It compares the
// stored entry with the proposed one.
func outcomeForExisting(stored, proposed entry) sharedlog.Outcome {
	if stored.hash == proposed.hash {
		return sharedlog.Created // by an earlier attempt
	}
	return sharedlog.Taken
}

// Get returns the content of a slot, which the caller must not modify. Errors that wrap
// sharedlog.ErrAbsent, ErrTrimmed, ErrDamaged or ErrStopped describe the state of the log. Any
// other error is a failed request.
func (l *Log) Get(ctx context.Context, slot uint64) ([]byte, error) {
	found, data, err := l.readSlot(ctx, slot)
	if err != nil {
		return nil, fmt.Errorf("dynamolog: slot %d: %w", slot, err)
	}
	l.noteNewest(found)
	return data, nil
}

func (l *Log) readSlot(ctx context.Context, slot uint64) (found entry, data []byte, err error) {
	found, ok := l.cachedEntry(slot)
	if !ok {
		locateCtx, cancel := context.WithTimeoutCause(ctx, operationTimeout, errTimeout)
		defer cancel()
		if found, err = l.locateSlot(locateCtx, slot); err != nil {
			return found, nil, err
		}
	}
	timeout := operationTimeout + transferTime(found.parts*maxPartBytes)
	readCtx, cancel := context.WithTimeoutCause(ctx, timeout, errTimeout)
	defer cancel()
	data, err = l.readData(readCtx, found)
	return found, data, err
}

// locateSlot returns the entry of a slot, and caches the other slots in the same response. If the
// slot is older than the tail but has no item, locateSlot rereads the tail once to check whether
// the slot was just trimmed.
func (l *Log) locateSlot(ctx context.Context, slot uint64) (entry, error) {
	for retried := false; ; retried = true {
		tail, err := l.readTail(ctx)
		if err != nil {
			return entry{}, err
		}
		live.ReportEnd(ctx, tail.slot)
		switch {
		case slot < max(tail.floor, 1):
			return entry{}, fmt.Errorf("%w: the log starts at slot %d", sharedlog.ErrTrimmed, tail.floor)
		case slot > tail.slot:
			return entry{}, sharedlog.ErrAbsent
		case slot == tail.slot:
			l.setCache(tail)
			return tail, nil
		case retried: // the slot is missing although it was not trimmed
			return entry{}, fmt.Errorf("%w: the slot is missing from a log of %d slots; "+
				"the table may be from a backup that was taken during writes",
				sharedlog.ErrDamaged, tail.slot)
		}
		older, err := l.readSlots(ctx, slot, tail.slot-1)
		if err != nil {
			return entry{}, err
		}
		l.setCache(append(older, tail)...)
		if found, ok := l.cachedEntry(slot); ok {
			return found, nil
		}
	}
}

// errRestored returns the error for a slot that has changed or disappeared since this process saw
// it.
func errRestored(slot uint64) error {
	return fmt.Errorf("%w: %w: slot %d has changed since this process read or wrote it; "+
		"the table was emptied or restored from a backup",
		sharedlog.ErrStopped, sharedlog.ErrAhead, slot)
}

// Trim raises the log's floor to the given slot, unless it is already higher, and deletes the slots
// below the given slot. The caller must ensure that every replica has a snapshot of that slot or a
// later one. A failed Trim can be retried.
func (l *Log) Trim(ctx context.Context, floor uint64) error {
	if floor <= 1 {
		return nil
	}
	if err := l.setFloor(ctx, floor); err != nil {
		return fmt.Errorf("dynamolog: set the floor to %d: %w", floor, err)
	}
	l.setCache() // clears the cache
	// Delete the parts and then the slots below the floor. Both ranges include their upper bound.
	// The parts of the floor's own slot are still kept, because partName(floor) is only a prefix of
	// their names, and sorts before them.
	ranges := [][2]string{
		{partName(0), partName(floor)},
		{slotName(0), slotName(floor - 1)},
	}
	for _, names := range ranges {
		if err := (Objects{l}).Delete(ctx, names[0], names[1]); err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) cachedEntry(slot uint64) (entry, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e, ok := l.cache[slot]
	return e, ok
}

// setCache replaces the cache with the given entries.
func (l *Log) setCache(entries ...entry) {
	cache := make(map[uint64]entry, len(entries))
	for _, e := range entries {
		cache[e.slot] = e
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cache = cache
}

// noteNewest records e as the newest slot that this Log has seen, unless it has seen a newer one.
func (l *Log) noteNewest(e entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e.slot > l.newest.slot {
		l.newest = entry{slot: e.slot, hash: e.hash}
	}
}

func (l *Log) newestSeen() entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.newest
}

func (l *Log) setTail(e entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tail = e
}

func (l *Log) cachedTail() entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tail
}
