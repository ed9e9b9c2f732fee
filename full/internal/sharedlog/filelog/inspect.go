package filelog

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"dongne/full/internal/sharedlog"
)

// An inspection verifies a log's files completely, and changes nothing. Unlike Open, it indexes
// only one segment at a time, and also checks the hashes that link the slots and the snapshot.
type inspection struct {
	files    map[string]*io.SectionReader
	progress func(slot uint64, data []byte) error

	report    Report
	snapshot  *sharedlog.Head // nil if the log has no intact snapshot
	lastHash  *sharedlog.Hash // of the previous slot; nil at the first one
	unchained bool            // a slot is not a batch, so it does not name the previous slot
}

// run returns the first damage that it finds. If the records of a segment are damaged, the error
// is a segmentError.
func (in *inspection) run() error {
	firsts, err := neededSegments(in.files)
	if err != nil {
		return err
	}
	if err := in.readSnapshot(firsts); err != nil {
		return err
	}
	var previous *segment
	var content []byte
	for _, first := range firsts {
		s := &segment{name: fileName(first, segmentSuffix)}
		content, err = sharedlog.ReadFile(dryRunFile{in.files[s.name]}, content)
		if err != nil {
			return err
		}
		if err := s.scanAfter(previous, first, content); err != nil {
			return segmentError{err}
		}
		if err := in.checkHashes(s, content); err != nil {
			return err
		}
		previous = s
	}
	in.report, err = Verify(in.files) // compares the segments with the floor and the snapshot
	return err
}

// A segmentError is damage in the header or the records of a segment, or a gap between segments.
type segmentError struct{ error }

func (e segmentError) Unwrap() error { return e.error }

// neededSegments returns the first slots of the segments that Open would keep. It fails if the
// floor is damaged.
func neededSegments(files map[string]*io.SectionReader) ([]uint64, error) {
	floor, err := readFloor(files)
	if err != nil {
		return nil, err
	}
	firsts := slotsInNames(slices.Collect(maps.Keys(files)), segmentSuffix)
	if len(firsts) == 0 {
		return nil, errors.New("its *.log files are missing")
	}
	for len(firsts) > 1 && firsts[1] <= floor {
		firsts = firsts[1:]
	}
	return firsts, nil
}

// readFloor returns the lowest slot that is not trimmed.
func readFloor(files map[string]*io.SectionReader) (uint64, error) {
	l := &Log{files: dryRun(files)}
	_, err := l.loadFloor()
	return l.floor, err
}

// newestSnapshot returns the slot in the name of the newest snapshot, or 0 if there is none.
func newestSnapshot(files map[string]*io.SectionReader) uint64 {
	slots := slotsInNames(slices.Collect(maps.Keys(files)), snapshotSuffix)
	if len(slots) == 0 {
		return 0
	}
	return slots[len(slots)-1]
}

// readSnapshot verifies the newest snapshot. A damaged one is an error only if the segments do not
// start at slot 1, because otherwise the service rebuilds it.
func (in *inspection) readSnapshot(firsts []uint64) error {
	slot := newestSnapshot(in.files)
	if slot == 0 {
		return nil
	}
	name := fileName(slot, snapshotSuffix)
	file := in.files[name]
	head, err := sharedlog.ReadHead(file)
	if err == nil {
		err = head.Verify(file, file.Size())
	}
	switch {
	case err == nil:
		in.snapshot = head
	case firsts[0] > 1:
		return fmt.Errorf("the snapshot %s is damaged, and the slots before it were trimmed: %w", name, err)
	}
	return nil
}

// scanAfter verifies and indexes a segment, which must start at the given slot and continue the
// previous segment, if there is one.
func (s *segment) scanAfter(previous *segment, first uint64, content []byte) error {
	if previous != nil {
		if err := previous.checkEnd(first); err != nil {
			return err
		}
	}
	if err := s.decodeHeader(content); err != nil {
		return err
	}
	if s.first != first || previous != nil && s.logID != previous.logID {
		return fmt.Errorf("%w: %s belongs to another log, or does not start at the slot in its name",
			sharedlog.ErrDamaged, s.name)
	}
	return s.scan(content)
}

// checkHashes fails unless each slot of a scanned segment has the hash that the next slot, or the
// snapshot, has recorded for it.
func (in *inspection) checkHashes(s *segment, content []byte) error {
	for slot := s.first; slot <= s.lastSlot(); slot++ {
		data := s.payload(slot, content)
		if err := in.progress(slot, data); err != nil {
			return err
		}
		batch, err := sharedlog.DecodeBatch(data)
		if err != nil {
			in.unchained = true
			continue
		}
		if in.lastHash != nil && batch.Prev != *in.lastHash {
			return fmt.Errorf("%w: slot %d in %s does not continue slot %d",
				errOtherHistory, slot, s.name, slot-1)
		}
		hash := sharedlog.Sum(data)
		if in.snapshot != nil && in.snapshot.Slot == slot && in.snapshot.Hash != hash {
			return fmt.Errorf("%w: slot %d in %s does not match its snapshot",
				errOtherHistory, slot, s.name)
		}
		in.lastHash = &hash
	}
	return nil
}
