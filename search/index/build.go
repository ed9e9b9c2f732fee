package index

import (
	"slices"

	"dongne/internal/wait"
	"dongne/search/segment"
)

// flushUpTo makes sure that everything up to a position is in parts.
func (x *Index) flushUpTo(position uint64) {
	if x.built.Load() >= position {
		return
	}
	x.partsMu.Lock()
	defer x.partsMu.Unlock()
	if x.built.Load() < position {
		x.flushBuffer()
	}
}

// flushBuffer makes a part of the writes that were gathered. work is held.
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
	x.built.Store(position)
}

// addSegment notes whom the writes kill, puts a part of their documents in front, and says whether anything has changed.
func (x *Index) addSegment(writes []Write) (changed bool) {
	documents := 0 // often few: a shard hears of all documents, as they may have come from it
	for _, w := range writes {
		if w.Document != nil {
			documents++
		}
	}
	parts := *x.parts.Load()
	versions := make([]segment.Version, 0, documents)
	newest := make(map[string]int, documents) // of versions, by ID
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
		p.tombstones.MarkDeleted(uint32(len(versions)-1-d.version), d.seq)
	}
	x.replaceParts(0, 0, p)
	return true
}

// deletePrevious notes that what a document was before a write is no longer seen; false: it was not there.
func (x *Index) deletePrevious(parts []*part, w *Write) bool {
	for _, p := range parts {
		n, ok, err := p.Find(w.ID)
		if err != nil { // there may be a version that is alive and should not be: no answer is better than a wrong one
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

// replaceParts puts a part, if any, in the place of others. work is held.
func (x *Index) replaceParts(from, to int, p *part) {
	parts := slices.Clone(*x.parts.Load())
	if p == nil {
		parts = slices.Delete(parts, from, to)
	} else {
		parts = slices.Replace(parts, from, to, p)
	}
	x.parts.Store(&parts)
}
