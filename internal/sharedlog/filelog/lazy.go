package filelog

import (
	"fmt"
	"io"
	"sync"

	"dongne/internal/sharedlog"
)

// indexedSegments is how many of the newest segments a lazy log verifies in Open and keeps indexed.
const indexedSegments = 2

// An oldSegment caches the index of the one older segment that a lazy log has read last.
type oldSegment struct {
	mu      sync.Mutex
	first   uint64
	entries []entry
}

// isOld reports whether the log keeps no index of the segment with this position among count segments.
func (l *Log) isOld(position, count int) bool { return l.lazy && position < count-indexedSegments }

// loadHeader opens the old segment with this first slot, and verifies only its header.
func (l *Log) loadHeader(first uint64) error {
	s, err := l.openSegment(first)
	if err != nil {
		return err
	}
	header, err := io.ReadAll(io.NewSectionReader(s.file, 0, segmentHeaderBytes))
	if err != nil {
		return err
	}
	return l.checkHeader(s, first, header)
}

// find returns the position of a slot in an old segment, which ends before the slot end. It verifies
// the entire segment unless it is the one that was read last.
func (o *oldSegment) find(s *segment, end, slot uint64) (entry, error) {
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
		err = scanned.checkEnd(end)
	}
	if err != nil {
		return entry{}, fmt.Errorf("filelog: %w", err)
	}
	o.first = s.first
	o.entries = scanned.entries
	return o.entries[slot-s.first], nil
}
