package index

import (
	"bytes"
	"io"
	"math"
	"slices"

	"dongne/search/segment"
)

// How many segments there may be that could be fewer, and how large they get.
const (
	maxSegments          = 8
	maxQuietSegments     = 1  // after a while without writes
	maxSmallSegments     = 4  // of those that can be merged at once, while a search waits
	backpressureSegments = 64 // beyond that, Apply waits for merges
	maxSmallBytes        = 128 << 10
	maxSegmentBytes      = 64 << 20
	maxSegmentVersions   = 500_000 // of a segment
	expungeDivisor       = 3
	maxUnsavedBytes      = 16 << 20 // beyond that, a checkpoint comes by itself
	largeFactor          = 8        // from so many times smallBytes on, a merged segment is written to a file at once
)

// chooseMerge returns neighbours to merge into a segment of at most so many bytes, if there are more than most that could be merged: those of which the
// largest has the smallest share, so that every document moves to a much larger segment. Then it moves seldom.
func chooseMerge(parts []*part, maxCount int, maxBytes int64) (from, to int) {
	mergeable, bestShare := 1, math.Inf(1)
	for i := range parts {
		total, largest, versions := int64(0), int64(0), 0
		for j := i; j < len(parts) && !parts[j].busy; j++ {
			total, largest, versions = total+parts[j].bytes, max(largest, parts[j].bytes), versions+parts[j].Len()
			if total > maxBytes || versions > maxSegmentVersions {
				break
			}
			if j == i+1 {
				mergeable++
			}
			if share := float64(largest) / float64(total); j > i && share < bestShare {
				from, to, bestShare = i, j+1, share
			}
		}
	}
	if mergeable <= maxCount {
		return 0, 0
	}
	return from, to
}

// chooseExpunge returns a part of which a third or more can be forgotten.
func chooseExpunge(parts []*part, forgotten uint64) (from, to int) {
	for i, p := range parts {
		if p.busy || expungeDivisor*p.tombstones.Len() < p.Len() {
			continue
		}
		removable := 0
		for _, deletedAt := range p.tombstones.All {
			if deletedAt <= forgotten {
				removable++
			}
		}
		if expungeDivisor*removable >= p.Len() {
			return i, i + 1
		}
	}
	return 0, 0
}

// mergeResult is one segment that is made of several.
type mergeResult struct {
	parts      []*part
	merged     *part      // nil: nothing is left
	docMap     [][]uint32 // of each version of each part, its number in made, or segment.None
	unreadable *part      // could not be read
}

// mergeParts makes one of several parts, without what can be forgotten. turn is held if they are large.
func (x *Index) mergeParts(parts []*part) mergeResult {
	m, kept, size, forgotten := mergeResult{parts: parts}, uint32(0), int64(0), x.forgotten.Load()
	segments := make([]*segment.Segment, len(parts))
	for i, p := range parts {
		newNumbers := make([]uint32, p.Len())
		for n := range newNumbers {
			if deletedAt := p.tombstones.DeletedAt(uint32(n)); deletedAt != 0 && deletedAt <= forgotten {
				newNumbers[n] = segment.Dropped
				continue
			}
			newNumbers[n] = kept
			kept++
		}
		segments[i], m.docMap, size = p.Segment, append(m.docMap, newNumbers), size+p.bytes
	}
	if kept == 0 {
		return m
	}
	write := func(to io.Writer) error {
		bad, err := segment.Merge(to, segments, m.docMap)
		if bad >= 0 {
			m.unreadable = parts[bad]
			x.reportDamage(m.unreadable, err)
		}
		return err
	}
	if size >= largeFactor*x.smallBytes {
		f, err := x.createSegmentFile(write)
		if err == nil {
			m.merged, err = openFile(f)
		}
		if err == nil || m.unreadable != nil {
			return m
		}
		x.logger.Warn("cannot write the merged segment to disk; merging in memory instead", "dir", x.dir, "error", err)
	}
	data := bytes.NewBuffer(make([]byte, 0, size))
	if write(data) == nil {
		m.merged = newPart(data.Bytes())
	}
	return m
}

// commitMerge puts a merged part in the place of those of which it was made. Of these, some versions may have died meanwhile. work is held.
func (x *Index) commitMerge(m mergeResult) {
	failed := false
	for _, p := range m.parts {
		p.busy = p == m.unreadable || p.tombstoneErr.Load() != nil // for ever
		failed = failed || p.busy
	}
	if failed {
		return
	}
	for i, p := range m.parts {
		for n, deletedAt := range p.tombstones.All {
			if to := m.docMap[i][n]; to != segment.Dropped {
				m.merged.tombstones.MarkDeleted(to, deletedAt)
			}
		}
	}
	from := slices.Index(*x.parts.Load(), m.parts[0])
	x.replaceParts(from, from+len(m.parts), m.merged)
	x.merges.Add(1)
}

// mergeSmall merges small parts while there are more than so many. work is held.
func (x *Index) mergeSmall(maxCount int) {
	for {
		parts := *x.parts.Load()
		from, to := chooseMerge(parts, maxCount, x.smallBytes)
		if from == to {
			return
		}
		x.commitMerge(x.mergeParts(parts[from:to]))
	}
}

// reserveMerge returns the neighbours that need a merge most, if any do. They are busy until finish.
func (x *Index) reserveMerge() []*part {
	x.partsMu.Lock()
	defer x.partsMu.Unlock()
	parts := *x.parts.Load()
	from, to := chooseExpunge(parts, x.forgotten.Load())
	if from == to {
		maxCount := maxSegments
		if x.quiet.Load() {
			maxCount = maxQuietSegments
		}
		from, to = chooseMerge(parts, maxCount, maxSegmentBytes)
	}
	parts = parts[from:to]
	for _, p := range parts {
		p.busy = true
	}
	return parts
}

// mergeNext merges what most needs it; false: nothing does.
func (x *Index) mergeNext() bool {
	x.diskMu.Lock()
	defer x.diskMu.Unlock()
	parts := x.reserveMerge()
	if len(parts) == 0 {
		return false
	}
	m := x.mergeParts(parts)
	x.partsMu.Lock()
	x.commitMerge(m)
	x.partsMu.Unlock()
	x.logger.Debug("segments merged", "dir", x.dir, "segments", len(parts), "left", len(*x.parts.Load()))
	x.tryDeleteUnusedFiles()
	return true
}

// maintain does what waits to be done.
func (x *Index) maintain() {
	x.mu.Lock()
	full := len(x.buffered) >= maxBufferedWrites || x.bufferedBytes >= maxBufferedBytes
	x.mu.Unlock()
	if full {
		x.flushUpTo(x.Position())
	}
	for x.closed.Err() == nil && x.mergeNext() {
	}
	if x.Stats().MemoryBytes > maxUnsavedBytes {
		if _, err := x.Checkpoint(); err != nil {
			x.logger.Warn("cannot write a checkpoint", "dir", x.dir, "error", err)
		}
	}
}

// run tends when there may be something to do.
func (x *Index) run() {
	for {
		select {
		case <-x.wake:
			x.maintain()
		case <-x.closed.Done():
			return
		}
	}
}
