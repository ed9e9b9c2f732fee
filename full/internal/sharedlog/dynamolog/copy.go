package dynamolog

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"sync"
	"time"

	"dongne/full/internal/sharedlog"
)

const (
	boundsTimeout  = 2 * time.Minute
	appendTimeout  = 5 * time.Minute // allows for a table that throttles
	countTimeout   = 5 * time.Minute
	parallelWrites = 8
	maxCountPages  = 64 // of 1 MB each
)

// Bounds returns the bounds that several logs had at one instant during the call.
//
// The tails cannot be read atomically, so Bounds reads all of them in repeated rounds, and compares
// three consecutive rounds. If a log has the same tail in the first and the third round, it did not
// change during the middle round. If at most one log has changed, the middle round is consistent:
// it shows all logs as they were at the instant when the changing log was read. Bounds fails if two
// logs keep changing for two minutes.
func (t *Table) Bounds(ctx context.Context, names []string) ([]sharedlog.Bounds, error) {
	var before, middle []sharedlog.Bounds
	for deadline := time.Now().Add(boundsTimeout); time.Now().Before(deadline); {
		after, err := t.readTails(ctx, names)
		if err != nil {
			return nil, err
		}
		changed := 0
		for i := range before {
			if before[i] != after[i] {
				changed++
			}
		}
		atMostOneChanged := before != nil && changed <= 1
		// Two equal rounds in a row are also enough, because no log has changed between them.
		if atMostOneChanged || slices.Equal(middle, after) {
			return middle, nil
		}
		before, middle = middle, after
	}
	return nil, fmt.Errorf("dynamolog: several logs were written without a pause for %v, so there is no "+
		"consistent copy; try again when the load is lower", boundsTimeout)
}

func (t *Table) readTails(ctx context.Context, names []string) ([]sharedlog.Bounds, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, bulkTimeout, errTimeout)
	defer cancel()
	bounds, errs := make([]sharedlog.Bounds, len(names)), make([]error, len(names))
	var reads sync.WaitGroup
	for i, name := range names {
		reads.Go(func() {
			tail, err := (&Log{table: t, name: name}).readTail(ctx)
			bounds[i] = sharedlog.Bounds{First: max(1, tail.floor), Last: tail.slot}
			if err != nil {
				errs[i] = fmt.Errorf("dynamolog: find the end of %s: %w", name, err)
			}
		})
	}
	reads.Wait()
	return bounds, errors.Join(errs...)
}

// CountMissing returns how many of the slots from first to last are missing from a log. The range
// must not include the tail. CountMissing examines only the newest 64 MB of items, because a query
// that counts items costs as much as one that returns them (see the Select parameter of Query in
// the DynamoDB API Reference).
func (t *Table) CountMissing(ctx context.Context, name string, first, last uint64) (uint64, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, countTimeout, errTimeout)
	defer cancel()
	query := (&Log{name: name}).queryRequest(slotName(first), slotName(last), nil)
	query.Select, query.Forward = "COUNT", new(false)
	var count uint64
	for range maxCountPages {
		var page reply
		if _, err := t.call(ctx, "Query", query, &page); err != nil {
			return 0, fmt.Errorf("dynamolog: count the slots of %s: %w", name, err)
		}
		count += page.Count
		if len(page.After) == 0 {
			return last + 1 - first - count, nil
		}
		query.After = page.After
	}
	// The page limit was reached before the query got back to the slot first. Count only the
	// missing slots between the oldest examined slot and the slot last.
	oldest, err := strconv.ParseUint(path.Base(query.After["item"].S), 10, 64)
	return last + 1 - oldest - count, err
}

// Append adds slots to a log. The log must currently have the given bounds, and no process may be
// using it. An empty log starts at bounds.First. The new slots become visible together in the last
// step, which replaces the tail.
func (t *Table) Append(ctx context.Context, name string, bounds sharedlog.Bounds, slots [][]byte) error {
	log, err := t.Log(name)
	if err != nil || len(slots) == 0 {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, appendTimeout, errTimeout)
	defer cancel()
	if err := log.appendSlots(ctx, bounds, slots); err != nil {
		return fmt.Errorf("dynamolog: append slot %d to %s: %w", bounds.Last+1, name, err)
	}
	return nil
}

func (l *Log) appendSlots(ctx context.Context, bounds sharedlog.Bounds, slots [][]byte) error {
	tail, err := l.readTail(ctx)
	if err != nil {
		return err
	}
	if bounds.Empty() && tail.slot > 0 || !bounds.Empty() && tail.slot != bounds.Last {
		return fmt.Errorf("the log ends at slot %d", tail.slot)
	}
	if err := l.copyTail(ctx, tail); err != nil {
		return err
	}
	var puts []writeRequest
	var last entry
	for i, data := range slots {
		last = entry{slot: bounds.Last + 1 + uint64(i), hash: sharedlog.Sum(data)}
		if err := l.storeData(ctx, &last, data); err != nil {
			return err
		}
		slotItem := l.key(slotName(last.slot))
		maps.Copy(slotItem, last.content())
		puts = append(puts, writeRequest{Put: &put{slotItem}})
	}
	// The last slot goes into the tail instead of its own item.
	if err := l.table.writeAll(ctx, puts[:len(puts)-1]); err != nil {
		return err
	}
	if tail.slot > 0 {
		_, err := l.replaceTail(ctx, tail, last)
		return err
	}
	newTail := l.key(tailName)
	maps.Copy(newTail, last.content())
	newTail["slot"], newTail["floor"] = number(last.slot), number(bounds.First)
	create := request{Item: newTail, Condition: "attribute_not_exists(#slot)"}
	_, err = l.table.call(ctx, "PutItem", create, &reply{})
	return err
}

// writeAll is like writeBatch for any number of items. It sends several requests concurrently.
func (t *Table) writeAll(ctx context.Context, writes []writeRequest) error {
	for round := range slices.Chunk(writes, parallelWrites*maxBatchWrites) {
		errs := make([]error, parallelWrites)
		var requests sync.WaitGroup
		for i, chunk := range slices.Collect(slices.Chunk(round, maxBatchWrites)) {
			requests.Go(func() { errs[i] = t.writeBatch(ctx, chunk) })
		}
		requests.Wait()
		if err := errors.Join(errs...); err != nil {
			return err
		}
	}
	return nil
}

// Clear deletes the slots and the floor of a log that no process uses. The tail is deleted first,
// so that an interruption leaves an empty log.
func (t *Table) Clear(ctx context.Context, name string) error {
	items := t.Objects(name)
	// The sort keys are in the order part/…, slot/…, tail, and "~" sorts after "/". The range from
	// "slot~" to "tail~" therefore contains only the tail, and the range from "part" to "slot~"
	// contains all parts and slots.
	if err := items.Delete(ctx, slotKind+"~", tailName+"~"); err != nil {
		return err
	}
	return items.Delete(ctx, partKind, slotKind+"~")
}
