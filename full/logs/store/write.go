package store

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wire"
)

const (
	// MaxBatchBytes limits the size of one Append in the journal. Each entry counts as the length
	// of its line plus entryOverheadBytes.
	MaxBatchBytes = 48 << 20

	// entryOverheadBytes is the most that a line's length and ID add to a slot.
	entryOverheadBytes = binary.MaxVarintLen32 + dedupEntryBytes

	maxQueuedRequests    = 1024     // Appends that wait for the writer
	maxQueuedBytes       = 64 << 20 // their total size
	maxSlotBytes         = 8 << 20  // a slot of this size accepts no further Appends
	maxClosedGenerations = 4        // Append returns ErrBusy if more generations than this are waiting
)

// request is a queued Append. A request without entries makes the writer publish the lines in
// memory.
type request struct {
	key       string
	checksum  uint32
	entries   []Entry
	bytes     int64
	firstLine uint64 // the number of its first new line
	newLines  int    // how many of its lines are new

	result AppendResult
	err    error
	done   chan struct{} // closed when result and err are set
}

// Append stores a batch atomically, and returns when its lines are durable and searchable. If key
// is not empty, a retry of the same batch is stored only once.
func (s *Store) Append(ctx context.Context, key string, entries []Entry) (AppendResult, error) {
	if ctx.Err() != nil || len(entries) == 0 {
		return AppendResult{}, ctx.Err()
	}
	r := &request{key: key, entries: entries}
	for _, e := range entries {
		r.bytes += int64(len(e.Line)) + int64(entryOverheadBytes)
	}
	if r.bytes > MaxBatchBytes {
		return AppendResult{}, fmt.Errorf("%w: %d bytes", ErrTooLarge, r.bytes)
	}
	if key != "" {
		r.checksum = batchChecksum(entries)
	}
	return s.submit(r)
}

// submit queues a request and waits for its result. The wait cannot be canceled, because the caller
// must not reuse the entries while the writer may still read them.
func (s *Store) submit(r *request) (AppendResult, error) {
	r.done = make(chan struct{})
	if err := s.enqueue(r); err != nil {
		return AppendResult{}, err
	}
	<-r.done
	return r.result, r.err
}

// enqueue adds a request to the queue without blocking. It returns ErrBusy if too many requests,
// bytes or unpublished generations are waiting. For a request to publish, only the number of
// requests is limited.
func (s *Store) enqueue(r *request) error {
	s.closing.RLock()
	defer s.closing.RUnlock()
	if s.closed {
		return ErrStopped
	}
	waiting := s.queuedBytes.Add(r.bytes)
	isPublishRequest := len(r.entries) == 0
	if isPublishRequest || waiting <= maxQueuedBytes && s.closedGenerations() <= maxClosedGenerations {
		select {
		case s.queue <- r:
			return nil
		default:
		}
	}
	s.queuedBytes.Add(-r.bytes)
	return ErrBusy
}

// writeLoop is the writer goroutine. In each iteration, it writes the queued requests to one slot,
// and then wakes their callers.
func (s *Store) writeLoop() {
	var data []byte
	for first := range s.queue {
		group := s.gatherRequests(first)
		data = s.writeGroup(group, data[:0])
		for _, r := range group {
			s.queuedBytes.Add(-r.bytes)
			close(r.done)
		}
		if cap(data) > 2*maxSlotBytes {
			data = nil
		}
	}
}

// gatherRequests returns the given request followed by those that are queued after it, up to a
// total of about maxSlotBytes.
func (s *Store) gatherRequests(first *request) []*request {
	group, bytes := []*request{first}, first.bytes
	for bytes < maxSlotBytes {
		select {
		case r, ok := <-s.queue:
			if !ok {
				return group
			}
			group = append(group, r)
			bytes += r.bytes
		default:
			return group
		}
	}
	return group
}

// writeGroup writes the new lines of a group of requests to one slot, and sets each request's
// result. It encodes the slot in data, and returns that buffer for reuse.
func (s *Store) writeGroup(group []*request, data []byte) []byte {
	now := s.options.Now().UnixNano()
	data = beginSlot(data, s.nextLine, now)
	var ids []dedupEntry
	pending := map[dedupID]uint32{} // the same entries as in ids, indexed for lookups
	lines := 0
	for _, r := range group {
		if r.key != "" {
			key := dedupEntry{hashID('k', r.key), r.checksum}
			if sum, ok := s.lookUpID(pending, key.id); ok {
				r.result.Replayed = sum == r.checksum
				if !r.result.Replayed {
					r.err = ErrKeyReused
				}
				continue
			}
			if !slices.ContainsFunc(r.entries, func(e Entry) bool { return !e.Rejected }) {
				continue // a batch that stores nothing does not use up its key
			}
			ids = append(ids, key)
			pending[key.id] = key.sum
		}
		r.firstLine = s.nextLine + uint64(lines)
		for i, e := range r.entries {
			if e.Rejected {
				continue
			}
			if e.ID != "" {
				lineID := dedupEntry{id: hashID('i', e.ID)}
				if _, ok := s.lookUpID(pending, lineID.id); ok {
					if r.result.IsDuplicate == nil {
						r.result.IsDuplicate = make([]bool, len(r.entries))
					}
					r.result.IsDuplicate[i] = true
					continue
				}
				ids = append(ids, lineID)
				pending[lineID.id] = 0
			}
			data = wire.AppendString(data, e.Line)
			lines++
			r.newLines++
		}
	}
	data = endSlot(data, ids)
	var err error
	if lines > 0 || len(ids) > 0 {
		err = s.commit(data)
	}
	for _, r := range group {
		if err != nil && len(r.entries) > 0 {
			r.result, r.err = AppendResult{}, err
		} else if r.newLines > 0 {
			// Count the untimed lines whose numbers belong to this request.
			from, _ := slices.BinarySearch(s.untimedLines, r.firstLine)
			to, _ := slices.BinarySearch(s.untimedLines, r.firstLine+uint64(r.newLines))
			r.result.Untimed = to - from
		}
	}
	s.publishWhenDue(group, now, errors.Is(err, ErrDiskFull))
	return data
}

// lookUpID returns the checksum that was recorded with a line ID or idempotency key, and reports
// whether it was found. It looks first in pending, which has the entries of the slot being written,
// and then in the dedupSet.
func (s *Store) lookUpID(pending map[dedupID]uint32, key dedupID) (sum uint32, ok bool) {
	if sum, ok := pending[key]; ok {
		return sum, true
	}
	return s.dedup.lookUp(key)
}

// commit writes a slot to the journal, and then makes its lines searchable.
func (s *Store) commit(data []byte) error {
	outcome, err := s.journal.Create(context.Background(), s.lastSlot+1, data)
	switch {
	case errors.Is(err, sharedlog.ErrFull):
		return fmt.Errorf("%w: %w", ErrDiskFull, err)
	case err != nil || outcome != sharedlog.Created:
		if !s.hasLoggedStop { // Otherwise each rejected request would repeat the cause.
			s.hasLoggedStop = true
			s.options.Logger.Error("the log has stopped", "error", err)
		}
		return fmt.Errorf("%w: slot %d: %v: %v", ErrStopped, s.lastSlot+1, outcome, err)
	}
	s.lastSlot++
	decoded, err := readSlot(data)
	if err != nil {
		panic("store: cannot decode a slot that was just written: " + err.Error())
	}
	s.applySlot(decoded, true)
	return nil
}
