// Package dynamolog keeps a shared log in a table of Amazon's DynamoDB: an engine of several processes whose history may outgrow a
// machine. It speaks the low-level API with net/http alone, and needs no transactions.
//
// # Items
//
// The table has the partition key "log" and the sort key "item", both strings. All of a log has one partition key. Numbers in sort keys
// have 20 decimal digits, so that they sort.
//
//	tail                                   the newest slot: slot, hash (SHA-256 of its bytes), data; and floor, the lowest slot that is kept
//	slot/00000000000000000001              an older slot: hash, data
//	part/00000000000000000001/<hash>/00    a part of a large slot: data. Its slot has parts, their number, instead of data
//
// An item has at most 400 KB. Slots have parts from 32 KiB on, since every look for a next slot reads the tail, and costs what that has.
//
// # Creating
//
// A condition sees no item but the one that is written. So a slot is created by replacing the tail, if that still is the slot before, with
// its hash. The tail that is to go is copied to an item of its own first, and large slots write their parts before anything else: what the
// tail names, or has named, is there.
//
// The copy is put if there is none, or the same. Another one is of a log that is no more: a process that was away while the table was
// replaced may leave one, and so may a backup, which is not of one moment ("On-demand backup does not support causal consistency", says the
// reference of CreateBackup). Then the tail is read again, and decides.
//
// # What an answer proves
//
// ConditionalCheckFailedException says that this try did nothing; an earlier one without an answer may be the reason, which the tail tells.
// A request that was throttled did nothing, either. After a status of 5xx, or no answer, the same request is sent again: once it was carried
// out its condition does not hold any more. Pauses between tries are random and grow, as the Developer Guide has it ("Error retries and
// exponential backoff"). What nobody answers within some seconds is Unknown if anything was sent, else NotApplied.
//
// # Reading
//
// Reads are consistent, and write nothing. A tail that is older than what this process has read or created, or has another hash, is that of
// a table which was emptied or restored from a backup: sharedlog.ErrStopped and sharedlog.ErrAhead. Nobody may write to one log in two
// regions: a global table whose replicas are eventually consistent lets the last writer win, whatever the conditions were.
package dynamolog

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"dongne/internal/sharedlog"
)

const (
	slotBytesMax   = 4 << 20         // of a slot, whose parts fit into one request
	inlineBytesMax = 32 << 10        // of a slot without parts
	partBytesMax   = 384 << 10       // an item may have 400 KB with its keys
	patience       = 3 * time.Second // of a create or a get, beside what its bytes take
	trimPatience   = time.Minute     // of a page of items that are deleted
	nameBytesMax   = 1024            // of a partition key there may be 2048
)

// Log is a log in a table. Its methods may be called by any number of goroutines.
type Log struct {
	table *Table
	name  string // its partition key

	mu     sync.Mutex
	tail   entry            // as last seen; guarded by mu
	newest entry            // of all slots that were read or created here, without its data; guarded by mu
	cache  map[uint64]entry // of one answer; guarded by mu
}

// entry is a slot as an item has it.
type entry struct {
	slot  uint64 // 0: before the first
	hash  sharedlog.Hash
	data  []byte // nil if it has parts
	parts int
	floor uint64 // of the tail
}

// Log returns the log of a name, which has 1 to 1024 bytes. It sends nothing yet.
func (t *Table) Log(name string) (*Log, error) {
	if name == "" || len(name) > nameBytesMax {
		return nil, fmt.Errorf("dynamolog: a name of %d bytes, want 1 to %d", len(name), nameBytesMax)
	}
	return &Log{table: t, name: name}, nil
}

// Close closes unused connections.
func (l *Log) Close() error {
	l.table.Client.CloseIdleConnections()
	return nil
}

// Linearizable says that Get finds whatever was created before: it reads the tail with ConsistentRead.
func (l *Log) Linearizable() bool { return true }

// Create creates a slot that holds data unless it exists or lies below the floor. What it says is as the package comment has it.
func (l *Log) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	if slot == 0 || slot == math.MaxUint64 || len(data) == 0 {
		return sharedlog.NotApplied, fmt.Errorf("dynamolog: create slot %d: %d bytes", slot, len(data))
	}
	if len(data) > slotBytesMax {
		return sharedlog.NotApplied, fmt.Errorf("dynamolog: create slot %d: %w: %d bytes", slot, sharedlog.ErrTooLarge, len(data))
	}
	next := entry{slot: slot, hash: sharedlog.Sum(data)}
	if stands, ok := l.cached(slot); ok {
		return compare(stands, next), nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, patience+transfer(len(data)), errLate)
	defer cancel()
	outcome, err := l.create(ctx, next, data)
	if err != nil {
		return outcome, fmt.Errorf("dynamolog: create slot %d: %w", slot, err)
	}
	return outcome, nil
}

func (l *Log) create(ctx context.Context, next entry, data []byte) (sharedlog.Outcome, error) {
	if l.lastTail().slot != next.slot-1 {
		outcome, err := l.judge(ctx, next)
		if err == nil {
			return outcome, nil
		}
		if !errors.Is(err, sharedlog.ErrAbsent) {
			return sharedlog.NotApplied, err
		}
	}
	tail := l.lastTail()
	if tail.slot != next.slot-1 {
		return sharedlog.NotApplied, fmt.Errorf("the log ends with slot %d", tail.slot)
	}
	if err := l.write(ctx, &next, data); err != nil {
		return sharedlog.NotApplied, err
	}
	if err := l.copyTail(ctx, tail); err != nil {
		return sharedlog.NotApplied, err
	}
	doubt, err := l.replaceTail(ctx, tail, next)
	switch {
	case err == nil:
		next.floor = tail.floor
		l.setTail(next)
		l.know(next)
		return sharedlog.Created, nil
	case errors.Is(err, errCondition):
		return l.judge(ctx, next)
	case doubt:
		return sharedlog.Unknown, err
	}
	return sharedlog.NotApplied, err
}

// judge says what became of a create whose slot may be there by now.
func (l *Log) judge(ctx context.Context, next entry) (sharedlog.Outcome, error) {
	stands, err := l.locate(ctx, next.slot)
	switch {
	case err == nil:
		outcome := compare(stands, next)
		if outcome == sharedlog.Created {
			l.know(next)
		} else if next.parts > 0 {
			l.table.write(ctx, l.deletions(partNames(next))) // nobody will ever name them; should it fail, they go with a trim
		}
		return outcome, nil
	case errors.Is(err, sharedlog.ErrTrimmed):
		return sharedlog.Taken, nil
	case errors.Is(err, sharedlog.ErrStopped):
		return sharedlog.NotApplied, err
	}
	return sharedlog.Unknown, err
}

// compare says what a slot that stands there means to the create of next.
func compare(stands, next entry) sharedlog.Outcome {
	if stands.hash == next.hash {
		return sharedlog.Created // by an earlier try
	}
	return sharedlog.Taken
}

// Get returns the bytes of a slot, which the caller must not change, or an error that wraps sharedlog.ErrAbsent, ErrTrimmed, ErrDamaged or
// ErrStopped. Any other error passes.
func (l *Log) Get(ctx context.Context, slot uint64) ([]byte, error) {
	found, data, err := l.get(ctx, slot)
	if err != nil {
		return nil, fmt.Errorf("dynamolog: slot %d: %w", slot, err)
	}
	l.know(found)
	return data, nil
}

func (l *Log) get(ctx context.Context, slot uint64) (found entry, data []byte, err error) {
	found, ok := l.cached(slot)
	if !ok {
		looking, cancel := context.WithTimeoutCause(ctx, patience, errLate)
		defer cancel()
		if found, err = l.locate(looking, slot); err != nil {
			return found, nil, err
		}
	}
	reading, cancel := context.WithTimeoutCause(ctx, patience+transfer(found.parts*partBytesMax), errLate)
	defer cancel()
	data, err = l.read(reading, found)
	return found, data, err
}

// locate finds a slot, and keeps what came with it.
func (l *Log) locate(ctx context.Context, slot uint64) (entry, error) {
	for again := false; ; again = true {
		tail, err := l.readTail(ctx)
		switch {
		case err != nil:
			return entry{}, err
		case slot < max(tail.floor, 1):
			return entry{}, fmt.Errorf("%w: the floor is %d", sharedlog.ErrTrimmed, tail.floor)
		case slot > tail.slot:
			return entry{}, sharedlog.ErrAbsent
		case slot == tail.slot:
			l.keep(tail)
			return tail, nil
		case again: // it was not trimmed meanwhile
			return entry{}, fmt.Errorf("%w: it is missing in a log of %d slots, as after a backup that was made while slots were written",
				sharedlog.ErrDamaged, tail.slot)
		}
		older, err := l.readSlots(ctx, slot, tail.slot-1)
		if err != nil {
			return entry{}, err
		}
		l.keep(append(older, tail)...)
		if found, ok := l.cached(slot); ok {
			return found, nil
		}
	}
}

// errRestored says that the log does not have what it had.
func errRestored(slot uint64) error {
	return fmt.Errorf("%w: %w: slot %d is not what this process read or wrote there: the table was emptied, or restored from a backup",
		sharedlog.ErrStopped, sharedlog.ErrAhead, slot)
}

// Trim sets the floor, unless it is higher already, and deletes the slots below it. The caller makes sure that every replica has a snapshot
// of that slot or a later one. A trim that fails may be repeated.
func (l *Log) Trim(ctx context.Context, floor uint64) error {
	if floor <= 1 {
		return nil
	}
	if err := l.setFloor(ctx, floor); err != nil {
		return fmt.Errorf("dynamolog: set the floor to %d: %w", floor, err)
	}
	l.keep()
	for _, names := range [][2]string{{partName(0), partName(floor)}, {slotName(0), slotName(floor - 1)}} {
		if err := (Objects{l}).Delete(ctx, names[0], names[1]); err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) cached(slot uint64) (entry, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e, ok := l.cache[slot]
	return e, ok
}

// keep replaces the cache.
func (l *Log) keep(entries ...entry) {
	cache := make(map[uint64]entry, len(entries))
	for _, e := range entries {
		cache[e.slot] = e
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cache = cache
}

// know remembers the newest slot that the caller has.
func (l *Log) know(e entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e.slot > l.newest.slot {
		l.newest = entry{slot: e.slot, hash: e.hash}
	}
}

func (l *Log) known() entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.newest
}

func (l *Log) setTail(e entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tail = e
}

func (l *Log) lastTail() entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tail
}
