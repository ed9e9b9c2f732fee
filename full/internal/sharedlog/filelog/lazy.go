package filelog

import (
	"encoding/binary"
	"fmt"
	"io"
	"sync"

	"dongne/full/internal/sharedlog"
)

// indexedSegments is how many of the newest segments a lazy log verifies in Open and keeps indexed.
const indexedSegments = 2

// initialSearchBytes is the size of hasRecord's first read from the end of a segment.
const initialSearchBytes = 16 << 10

// An oldSegmentIndex caches the index of one old segment of a lazy log: the one that was read last.
type oldSegmentIndex struct {
	mu      sync.Mutex
	first   uint64
	entries []entry
}

// isOld reports whether the segment at this position, in a list of count segments, is an old one. A
// lazy log keeps no index of its old segments.
func (l *Log) isOld(position, count int) bool { return l.lazy && position < count-indexedSegments }

// openOldSegment opens the old segment that starts at the given slot. nextFirst is the first slot
// of the next segment. The function makes only two checks: the header must be valid, and the
// segment must contain slot nextFirst-1. The second check proves that no segment is missing between
// the two.
func (l *Log) openOldSegment(first, nextFirst uint64) error {
	s, err := l.openSegment(first)
	if err != nil {
		return err
	}
	header, err := io.ReadAll(io.NewSectionReader(s.file, 0, segmentHeaderBytes))
	if err != nil {
		return err
	}
	if err := l.checkHeader(s, first, header); err != nil {
		return err
	}
	if s.hasRecord(nextFirst - 1) {
		return nil
	}
	// The quick search did not find the record, so scan the entire segment. If the segment is
	// damaged, the scan returns an error that describes the damage.
	_, err = new(oldSegmentIndex).find(s, nextFirst, first)
	return err
}

// hasRecord searches the segment's file from its end for a valid record of a slot. It also returns
// false if the file cannot be read.
func (s *segment) hasRecord(slot uint64) bool {
	size, err := s.file.Size()
	for length := int64(initialSearchBytes); err == nil && length < size; length *= 4 {
		suffix := make([]byte, length)
		_, err = s.file.ReadAt(suffix, size-length)
		for ; len(suffix) > recordHeaderBytes; suffix = suffix[recordAlign:] {
			if binary.LittleEndian.Uint64(suffix[8:]) != slot {
				continue
			}
			if _, _, ok := s.parseRecord(suffix); ok {
				return true
			}
		}
	}
	return false
}

// find returns the position of a slot in an old segment. nextFirst is the first slot of the next
// segment. find verifies the entire segment unless its index is the cached one.
func (o *oldSegmentIndex) find(s *segment, nextFirst, slot uint64) (entry, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.first == s.first {
		return o.entries[slot-s.first], nil
	}
	content, err := sharedlog.ReadFile(s.file, nil)
	if err != nil {
		return entry{}, fmt.Errorf("filelog: read %s: %w", s.name, err)
	}
	scanned := &segment{name: s.name, seed: s.seed, first: s.first}
	err = scanned.scan(content)
	if err == nil {
		err = scanned.checkEnd(nextFirst)
	}
	if err != nil {
		return entry{}, fmt.Errorf("filelog: %w", err)
	}
	o.first = s.first
	o.entries = scanned.entries
	return o.entries[slot-s.first], nil
}
