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
	// BatchBytesMax is how many bytes one Append may take in the journal: those of its lines and entryBytes for each.
	BatchBytesMax = 48 << 20

	entryBytes = binary.MaxVarintLen32 + rememberedBytes // that the journal has of an entry beside its line, at the most

	queueMax       = 1024     // Appends that wait for the writer
	queueBytesMax  = 64 << 20 // of theirs
	slotBytesMax   = 8 << 20  // from which on a slot takes no further Append
	unpublishedMax = 4        // generations that wait to be published, beyond which Appends are refused
)

// request is an Append that waits, or, without entries, the wish that what is in memory be published.
type request struct {
	key     string
	sum     uint32
	entries []Entry
	bytes   int64
	first   uint64 // number of its first line that is new
	lines   int    // that are

	answer Appended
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
		r.bytes += int64(len(e.Line)) + int64(entryBytes)
	}
	if r.bytes > BatchBytesMax {
		return Appended{}, fmt.Errorf("%w: %d bytes", ErrTooLarge, r.bytes)
	}
	if key != "" {
		r.sum = sumOf(entries)
	}
	return s.do(r)
}

// do hands a request to the writer and waits for it, even if nobody wants the answer any more: the writer reads the entries.
func (s *Store) do(r *request) (Appended, error) {
	r.done = make(chan struct{})
	if err := s.enqueue(r); err != nil {
		return Appended{}, err
	}
	<-r.done
	return r.answer, r.err
}

func (s *Store) enqueue(r *request) error {
	s.closing.RLock()
	defer s.closing.RUnlock()
	if s.closed {
		return ErrStopped
	}
	waiting := s.waiting.Add(r.bytes)
	if len(r.entries) == 0 || waiting <= queueBytesMax && s.unpublished() <= unpublishedMax {
		select {
		case s.queue <- r:
			return nil
		default:
		}
	}
	s.waiting.Add(-r.bytes)
	return ErrBusy
}

// write is the writer: it puts the Appends that wait into one slot, syncs it, takes it in, and answers them.
func (s *Store) write() {
	var data []byte
	for first := range s.queue {
		group := s.gather(first)
		data = s.writeGroup(group, data[:0])
		for _, r := range group {
			s.waiting.Add(-r.bytes)
			close(r.done)
		}
		if cap(data) > 2*slotBytesMax {
			data = nil
		}
	}
}

// gather returns first and what waits behind it, as much as one slot should hold.
func (s *Store) gather(first *request) []*request {
	group, bytes := []*request{first}, first.bytes
	for bytes < slotBytesMax {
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
	data = beginSlot(data, s.next, now)
	var ids []remembered
	pending := map[id]uint32{} // the same
	lines := 0
	for _, r := range group {
		if r.key != "" {
			key := remembered{idOf('k', r.key), r.sum}
			if sum, ok := s.known(pending, key.id); ok {
				r.answer.Replayed = sum == r.sum
				if !r.answer.Replayed {
					r.err = ErrKeyReused
				}
				continue
			}
			if !slices.ContainsFunc(r.entries, func(e Entry) bool { return !e.Old }) {
				continue // a batch that stores nothing does not use up its key
			}
			ids, pending[key.id] = append(ids, key), key.sum
		}
		r.first = s.next + uint64(lines)
		for i, e := range r.entries {
			if e.Old {
				continue
			}
			if e.ID != "" {
				line := remembered{id: idOf('i', e.ID)}
				if _, ok := s.known(pending, line.id); ok {
					if r.answer.Seen == nil {
						r.answer.Seen = make([]bool, len(r.entries))
					}
					r.answer.Seen[i] = true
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
			r.answer, r.err = Appended{}, err
		} else if r.lines > 0 {
			from, _ := slices.BinarySearch(s.untimed, r.first)
			to, _ := slices.BinarySearch(s.untimed, r.first+uint64(r.lines))
			r.answer.Untimed = to - from
		}
	}
	s.publishWhenDue(group, now, errors.Is(err, ErrFull))
	return data
}

func (s *Store) known(pending map[id]uint32, key id) (sum uint32, ok bool) {
	if sum, ok = pending[key]; !ok {
		sum, ok = s.seen.sum(key)
	}
	return sum, ok
}

// commit makes a slot durable and takes it in.
func (s *Store) commit(data []byte) error {
	outcome, err := s.journal.Create(context.Background(), s.tail+1, data)
	switch {
	case errors.Is(err, sharedlog.ErrFull):
		return fmt.Errorf("%w: %w", ErrFull, err)
	case err != nil || outcome != sharedlog.Created:
		return fmt.Errorf("%w: slot %d: %v: %v", ErrStopped, s.tail+1, outcome, err)
	}
	s.tail++
	b, err := readSlot(data)
	if err != nil {
		panic("store: cannot decode a slot that was just written: " + err.Error())
	}
	s.takeIn(b, true)
	return nil
}
