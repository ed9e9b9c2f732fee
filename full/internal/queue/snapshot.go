package queue

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wire"
)

// snapshotMagic starts a snapshot, and its digit is the format version. In the rest of a snapshot,
// a number is a uvarint, a string has a length prefix, and a fingerprint has 8 bytes. The Snapshot
// method shows the order of the fields.
const snapshotMagic = "dQS1"

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

func appendNumbers[T int64 | uint64 | uint32 | int](b []byte, numbers ...T) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

// Snapshot encodes the state. Equal states have equal snapshots.
func (s *State) Snapshot() []byte {
	b := appendNumbers([]byte(snapshotMagic), s.position.Slot, uint64(s.position.Time))
	b = appendNumbers(b, s.addedAndDroppedBytes)
	b = appendNumbers(appendConfig(b, &s.config), len(s.partitions))
	for _, name := range sortedKeys(s.partitions) {
		p := s.partitions[name]
		b = wire.AppendString(b, name)
		b = appendNumbers(b, p.next, int64(len(p.runs)))
		var previous Run
		for _, r := range p.runs { // delta-encoded, since consecutive runs are close together
			b = appendNumbers(b, uint64(r.First-previous.First), r.Slot-previous.Slot, uint64(r.At),
				uint64(r.Bytes))
			previous = r
		}
	}
	b = appendNumbers(b, len(s.commits))
	commitKeys := slices.SortedFunc(maps.Keys(s.commits), func(a, b commitKey) int {
		return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.partition, b.partition))
	})
	for _, key := range commitKeys {
		b = wire.AppendString(b, key.group)
		b = wire.AppendString(b, key.partition)
		b = appendNumbers(b, s.commits[key].offset, s.commits[key].time)
	}
	b = appendNumbers(b, len(s.appliedOrder))
	for _, applied := range s.appliedOrder {
		b = binary.LittleEndian.AppendUint64(wire.AppendString(b, applied.id), applied.fingerprint)
		b = appendNumbers(appendNumbers(b, applied.time), len(applied.placed))
		for _, p := range applied.placed {
			b = appendNumbers(wire.AppendString(b, p.Partition), p.Offset, int64(p.Messages))
		}
	}
	b = appendNumbers(b, len(s.spans))
	for _, span := range s.spans {
		b = appendNumbers(b, span.slot, uint64(span.firstTime), uint64(span.lastTime), uint64(span.bytes))
	}
	return b
}

// Restore replaces the state with a snapshot. If the snapshot is invalid, the state is unchanged.
func (s *State) Restore(snapshot []byte) error {
	r := wire.NewReader(snapshot)
	if string(r.Next(len(snapshotMagic))) != snapshotMagic {
		r.FailAt(0, "does not start with %q", snapshotMagic)
	}
	restored := NewState()
	restored.position = sharedlog.Position{Slot: r.Uvarint(), Time: int64(r.Uvarint())}
	restored.steady.At(restored.position.Time)
	restored.addedAndDroppedBytes, restored.config = int64(r.Uvarint()), readConfig(r)
	// Each list starts with its length. Count(1) reads that length, and checks that the input has
	// at least one byte left per element.
	for range r.Count(1) {
		name := r.Text()
		restored.partitions[name] = readPartition(r)
	}
	for range r.Count(1) {
		key := commitKey{group: r.Text(), partition: r.Text()}
		restored.commits[key] = commitRecord{offset: int64(r.Uvarint()), time: int64(r.Uvarint())}
	}
	for range r.Count(1) {
		applied := &appliedRequest{id: r.Text(), fingerprint: r.Uint64(), time: int64(r.Uvarint())}
		for range r.Count(1) {
			applied.placed = append(applied.placed, Placement{
				Partition: r.Text(),
				Offset:    int64(r.Uvarint()),
				Messages:  int(r.Uvarint()),
			})
		}
		restored.appliedByID[applied.id] = applied
		restored.appliedOrder = append(restored.appliedOrder, applied)
	}
	for range r.Count(1) {
		span := span{
			slot:      r.Uvarint(),
			firstTime: int64(r.Uvarint()),
			lastTime:  int64(r.Uvarint()),
			bytes:     int64(r.Uvarint()),
		}
		restored.spans = append(restored.spans, span)
		restored.bytes += span.bytes
	}
	if err := r.Close(); err != nil {
		return fmt.Errorf("queue: cannot read the snapshot: %w", err)
	}
	*s = *restored
	return nil
}

// readPartition decodes a partition. Each run's First and Slot are deltas from the previous run.
func readPartition(r *wire.Reader) *partition {
	p := &partition{next: int64(r.Uvarint())}
	runs := r.Count(1)
	p.runs = make([]Run, 0, runs)
	var run Run
	for range runs {
		run = Run{
			First: run.First + int64(r.Uvarint()),
			Slot:  run.Slot + r.Uvarint(),
			At:    uint32(r.Uvarint()),
			Bytes: uint32(r.Uvarint()),
		}
		p.runs = append(p.runs, run)
	}
	return p
}
