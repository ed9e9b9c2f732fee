package index

import (
	"bytes"
	"io"
	"math"
	"slices"

	"dongne/full/search/segment"
)

// The limits of the merge policy. The limits on the number of segments apply only to segments that
// are small enough to be merged.
const (
	maxSegments          = 8
	maxQuietSegments     = 1  // the limit after a period without writes
	maxSmallSegments     = 4  // the limit for small segments, which are merged while a search waits
	backpressureSegments = 64 // with more segments than this, Apply waits for merges
	maxSmallBytes        = 128 << 10
	maxSegmentBytes      = 64 << 20
	maxSegmentVersions   = 500_000
	// A segment is rewritten when at least 1/expungeDivisor of its versions can be removed.
	expungeDivisor  = 3
	maxUnsavedBytes = 16 << 20 // more data in memory triggers a checkpoint
	largeFactor     = 8        // a merge of at least largeFactor*smallBytes writes directly to a file
)

// chooseMerge returns the range parts[from:to] to merge into one segment of at most maxBytes. The
// range is empty unless more than maxCount parts could be merged.
//
// It picks the most evenly sized range, which is the one whose largest part has the smallest share
// of the range's bytes. Each merge then moves a document to a much larger segment, so no document
// is copied often.
func chooseMerge(parts []*part, maxCount int, maxBytes int64) (from, to int) {
	mergeable, bestShare := 1, math.Inf(1)
	for i := range parts {
		total, largest, versions := int64(0), int64(0), 0
		for j := i; j < len(parts) && !parts[j].busy; j++ {
			total += parts[j].bytes
			largest = max(largest, parts[j].bytes)
			versions += parts[j].Len()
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

// chooseExpunge returns a range of one part to rewrite, or an empty range. It chooses a part that
// Erase marked, or in which a third of the versions were deleted at or before removableUpTo.
func chooseExpunge(parts []*part, removableUpTo uint64) (from, to int) {
	for i, p := range parts {
		sparse := expungeDivisor*p.tombstones.Len() >= p.Len() && // avoids counting
			expungeDivisor*p.countDeleted(removableUpTo) >= p.Len()
		if !p.busy && (sparse || p.mustRewrite) {
			return i, i + 1
		}
	}
	return 0, 0
}

// A mergeResult is a merge that has been computed, but not committed yet.
type mergeResult struct {
	parts  []*part
	merged *part // nil if no version remains
	// docMap[i][n] is the number in the merged part of version n of parts[i]. It is segment.Dropped
	// if the merge removed that version.
	docMap     [][]uint32
	unreadable *part // the part that could not be read, if any
}

// mergeParts merges the parts, and drops the versions that no search can see any more. If the parts
// are large, the caller must hold diskMu.
func (x *Index) mergeParts(parts []*part) mergeResult {
	m := mergeResult{parts: parts}
	forgotten := x.forgotten.Load()
	kept, size := uint32(0), int64(0)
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
		segments[i] = p.Segment
		m.docMap = append(m.docMap, newNumbers)
		size += p.bytes
	}
	if kept == 0 {
		return m
	}
	write := func(to io.Writer) error {
		unreadableIndex, err := segment.Merge(to, segments, m.docMap)
		if unreadableIndex >= 0 {
			m.unreadable = parts[unreadableIndex]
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
		x.logger.Warn("cannot write the merged segment to disk; merging in memory instead",
			"dir", x.dir, "error", err)
	}
	data := bytes.NewBuffer(make([]byte, 0, size))
	if write(data) == nil {
		m.merged = newPart(data.Bytes())
	}
	return m
}

// commitMerge replaces the source parts with the merged part. It copies their tombstones, including
// those that were added during the merge. The caller must hold partsMu.
func (x *Index) commitMerge(m mergeResult) {
	failed := false
	for _, p := range m.parts {
		p.busy = p == m.unreadable || p.tombstoneErr.Load() != nil // a damaged part stays busy forever
		failed = failed || p.busy
	}
	if failed {
		return
	}
	for i, p := range m.parts {
		for n, deletedAt := range p.tombstones.All {
			if newNumber := m.docMap[i][n]; newNumber != segment.Dropped {
				m.merged.tombstones.MarkDeleted(newNumber, deletedAt)
			}
		}
	}
	from := slices.Index(*x.parts.Load(), m.parts[0])
	x.replaceParts(from, from+len(m.parts), m.merged)
	x.merges.Add(1)
}

// mergeSmall merges small parts until at most maxCount of them remain. The caller must hold
// partsMu.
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

// reserveMerge returns the adjacent parts that most need to be merged, if any. It marks them as
// busy until commitMerge is called.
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

// mergeNext performs the most urgent merge. It returns false if no merge is needed.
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

// maintain flushes a full buffer, performs all due merges, and writes a checkpoint if too much data
// is only in memory.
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

// run calls maintain after each wake-up, until the index is closed.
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
