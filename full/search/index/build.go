package index

import (
	"slices"

	"dongne/full/internal/wait"
	"dongne/full/search/segment"
)

// flushUpTo ensures that all writes up to position are in segments, where searches can see them.
func (x *Index) flushUpTo(position uint64) {
	if x.flushedPosition.Load() >= position {
		return
	}
	x.partsMu.Lock()
	defer x.partsMu.Unlock()
	if x.flushedPosition.Load() < position {
		x.flushBuffer()
	}
}

// flushBuffer turns the buffered writes into a segment. The caller must hold partsMu.
func (x *Index) flushBuffer() {
	x.mu.Lock()
	writes, position := x.buffered, x.position.Load()
	x.buffered, x.bufferedBytes = nil, 0
	x.mu.Unlock()
	if len(writes) > 0 && x.addSegment(writes) {
		x.changes.Add(1)
		x.mergeSmall(maxSmallSegments)
		if from, to := chooseMerge(*x.parts.Load(), maxSegments, maxSegmentBytes); from < to {
			wait.Wake(x.wake)
		}
	}
	x.flushedPosition.Store(position)
}

// addSegment applies writes to the list of parts. It marks each version that a write replaces as
// deleted, and puts a segment with the new versions at the front of the list. It reports whether
// anything changed.
func (x *Index) addSegment(writes []Write) (changed bool) {
	// Count the writes that have a document, to size the slice and the map. Often only a few do. A
	// write to another shard might have moved a listing out of this one, so this shard receives
	// each such write as a deletion.
	documents := 0
	for _, w := range writes {
		if w.Document != nil {
			documents++
		}
	}
	parts := *x.parts.Load()
	versions := make([]segment.Version, 0, documents)
	newest := make(map[string]int, documents) // the index in versions of each ID's newest version
	type tombstone struct {
		version int
		seq     uint64
	}
	var tombstones []tombstone
	for _, w := range writes {
		if previous, ok := newest[w.ID]; ok {
			tombstones = append(tombstones, tombstone{previous, w.Seq})
		} else if x.deletePrevious(parts, &w) {
			changed = true
		}
		if w.Document != nil {
			newest[w.ID] = len(versions)
			versions = append(versions, segment.Version{Seq: w.Seq, Document: *w.Document})
		}
	}
	if documents == 0 {
		return changed
	}
	p := newPart(segment.Build(versions))
	for _, d := range tombstones {
		// The segment numbers its versions newest first.
		p.tombstones.MarkDeleted(uint32(len(versions)-1-d.version), d.seq)
	}
	x.replaceParts(0, 0, p)
	return true
}

// deletePrevious marks the version that w replaces as deleted. It returns false if there was no
// live version.
func (x *Index) deletePrevious(parts []*part, w *Write) bool {
	for _, p := range parts {
		n, ok, err := p.Find(w.ID)
		if err != nil { // an old version might stay live, so searches of this part must fail
			p.tombstoneErr.CompareAndSwap(nil, &err)
			p.busy = true
			x.reportDamage(p, err)
		} else if ok {
			wasLive := p.tombstones.DeletedAt(n) == 0
			p.tombstones.MarkDeleted(n, w.Seq)
			return wasLive
		}
	}
	return false
}

// replaceParts replaces parts[from:to] with p, or removes them if p is nil. The caller must hold
// partsMu.
func (x *Index) replaceParts(from, to int, p *part) {
	parts := slices.Clone(*x.parts.Load())
	if p == nil {
		parts = slices.Delete(parts, from, to)
	} else {
		parts = slices.Replace(parts, from, to, p)
	}
	x.parts.Store(&parts)
}
