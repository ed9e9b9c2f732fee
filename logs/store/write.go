package store

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"dongne/internal/sharedlog"
	"dongne/internal/wire"
)

const (
	// BatchBytesMax is how many bytes one Append may take in the journal: those of its lines and entryOverheadBytes for each.
	BatchBytesMax = 48 << 20

	entryOverheadBytes = binary.MaxVarintLen32 + dedupEntryBytes // that the journal has of an entry beside its line, at the most

	maxQueuedRequests = 1024     // Appends that wait for the writer
	maxQueuedBytes    = 64 << 20 // of theirs
	maxSlotBytes      = 8 << 20  // from which on a slot takes no further Append
	maxUnpublished    = 4        // generations that wait to be published, beyond which Appends are refused
)

// request is an Append that waits, or, without entries, the wish that what is in memory be published.
type request struct {
	key     string
	sum     uint32
	entries []Entry
	bytes   int64
	first   uint64 // number of its first line that is new
	lines   int    // that are

	result Appended
	err    error
	done   chan struct{} // closed when the two above are there
}

// Append keeps lines, and returns when they are durable and can be found: the whole batch or nothing of it. With a key, the same batch is
// kept once however often it comes.
func (s *Store) Append(ctx context.Context, key string, entries []Entry) (Appended, error) {
	if ctx.Err() != nil || len(entries) == 0 {
		return Appended{}, ctx.Err()
	}
	r := &request{key: key, entries: entries}
	for _, e := range entries {
		r.bytes += int64(len(e.Line)) + int64(entryOverheadBytes)
	}
	if r.bytes > BatchBytesMax {
		return Appended{}, fmt.Errorf("%w: %d bytes", ErrTooLarge, r.bytes)
	}
	if key != "" {
		r.sum = batchChecksum(entries)
	}
	return s.submit(r)
}

// submit hands a request to the writer and waits for it, even if nobody wants the answer any more: the writer reads the entries.
func (s *Store) submit(r *request) (Appended, error) {
	r.done = make(chan struct{})
	if err := s.enqueue(r); err != nil {
		return Appended{}, err
	}
	<-r.done
	return r.result, r.err
}

func (s *Store) enqueue(r *request) error {
	s.closing.RLock()
	defer s.closing.RUnlock()
	if s.closed {
		return ErrStopped
	}
	waiting := s.queuedBytes.Add(r.bytes)
	if len(r.entries) == 0 || waiting <= maxQueuedBytes && s.closedGenerations() <= maxUnpublished {
		select {
		case s.queue <- r:
			return nil
		default:
		}
	}
	s.queuedBytes.Add(-r.bytes)
	return ErrBusy
}

// writeLoop is the writer: it puts the Appends that wait into one slot, syncs it, takes it in, and answers them.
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

// gatherRequests returns first and what waits behind it, as much as one slot should hold.
func (s *Store) gatherRequests(first *request) []*request {
	group, bytes := []*request{first}, first.bytes
	for bytes < maxSlotBytes {
		select {
		case r, ok := <-s.queue:
			if !ok {
				return group
			}
			group, bytes = append(group, r), bytes+r.bytes
		default:
			return group
		}
	}
	return group
}

// writeGroup answers requests, with one slot for all that is new in them. It returns data, longer.
func (s *Store) writeGroup(group []*request, data []byte) []byte {
	now := s.options.Now().UnixNano()
	data = beginSlot(data, s.nextLine, now)
	var ids []dedupEntry
	pending := map[dedupID]uint32{} // the same
	lines := 0
	for _, r := range group {
		if r.key != "" {
			key := dedupEntry{hashID('k', r.key), r.sum}
			if sum, ok := s.lookUpID(pending, key.id); ok {
				r.result.Replayed = sum == r.sum
				if !r.result.Replayed {
					r.err = ErrKeyReused
				}
				continue
			}
			if !slices.ContainsFunc(r.entries, func(e Entry) bool { return !e.Old }) {
				continue // a batch that stores nothing does not use up its key
			}
			ids, pending[key.id] = append(ids, key), key.sum
		}
		r.first = s.nextLine + uint64(lines)
		for i, e := range r.entries {
			if e.Old {
				continue
			}
			if e.ID != "" {
				line := dedupEntry{id: hashID('i', e.ID)}
				if _, ok := s.lookUpID(pending, line.id); ok {
					if r.result.Seen == nil {
						r.result.Seen = make([]bool, len(r.entries))
					}
					r.result.Seen[i] = true
					continue
				}
				ids, pending[line.id] = append(ids, line), 0
			}
			data = wire.AppendString(data, e.Line)
			lines++
			r.lines++
		}
	}
	data = endSlot(data, ids)
	var err error
	if lines > 0 || len(ids) > 0 {
		err = s.commit(data)
	}
	for _, r := range group {
		if err != nil && len(r.entries) > 0 {
			r.result, r.err = Appended{}, err
		} else if r.lines > 0 {
			from, _ := slices.BinarySearch(s.untimed, r.first)
			to, _ := slices.BinarySearch(s.untimed, r.first+uint64(r.lines))
			r.result.Untimed = to - from
		}
	}
	s.publishWhenDue(group, now, errors.Is(err, ErrFull))
	return data
}

func (s *Store) lookUpID(pending map[dedupID]uint32, key dedupID) (sum uint32, ok bool) {
	if sum, ok = pending[key]; !ok {
		sum, ok = s.dedup.lookUp(key)
	}
	return sum, ok
}

// commit makes a slot durable and takes it in.
func (s *Store) commit(data []byte) error {
	outcome, err := s.journal.Create(context.Background(), s.lastSlot+1, data)
	switch {
	case errors.Is(err, sharedlog.ErrFull):
		return fmt.Errorf("%w: %w", ErrFull, err)
	case err != nil || outcome != sharedlog.Created:
		return fmt.Errorf("%w: slot %d: %v: %v", ErrStopped, s.lastSlot+1, outcome, err)
	}
	s.lastSlot++
	b, err := readSlot(data)
	if err != nil {
		panic("store: cannot decode a slot that was just written: " + err.Error())
	}
	s.applySlot(b, true)
	return nil
}
