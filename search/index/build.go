package index

import (
	"slices"

	"dongne/internal/wait"
	"dongne/search/segment"
)

// settle makes sure that everything up to a position is in parts.
func (x *Index) settle(position uint64) {
	if x.built.Load() >= position {
		return
	}
	x.work.Lock()
	defer x.work.Unlock()
	if x.built.Load() < position {
		x.build()
	}
}

// build makes a part of the writes that were gathered. work is held.
func (x *Index) build() {
	x.mu.Lock()
	writes, position := x.gathered, x.position.Load()
	x.gathered, x.bytes = nil, 0
	x.mu.Unlock()
	if len(writes) > 0 && x.add(writes) {
		x.changes.Add(1)
		x.mergeSmall(smallMax)
		if from, to := choose(*x.parts.Load(), segmentsMax, segmentBytesMax); from < to {
			wait.Wake(x.wake)
		}
	}
	x.built.Store(position)
}

// add notes whom the writes kill, puts a part of their documents in front, and says whether anything has changed.
func (x *Index) add(writes []Write) (changed bool) {
	documents := 0 // often few: a shard hears of all documents, as they may have come from it
	for _, w := range writes {
		if w.Document != nil {
			documents++
		}
	}
	parts := *x.parts.Load()
	versions := make([]segment.Version, 0, documents)
	newest := make(map[string]int, documents) // of versions, by ID
	type death struct {
		version int
		seq     uint64
	}
	var deaths []death
	for _, w := range writes {
		if before, ok := newest[w.ID]; ok {
			deaths = append(deaths, death{before, w.Seq})
		} else if x.kill(parts, &w) {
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
	for _, d := range deaths {
		p.deaths.MarkDeleted(uint32(len(versions)-1-d.version), d.seq)
	}
	x.replace(0, 0, p)
	return true
}

// kill notes that what a document was before a write is no longer seen; false: it was not there.
func (x *Index) kill(parts []*part, w *Write) bool {
	for _, p := range parts {
		n, ok, err := p.Find(w.ID)
		if err != nil { // there may be a version that is alive and should not be: no answer is better than a wrong one
			p.doubt.CompareAndSwap(nil, &err)
			p.busy = true
			x.damage(p, err)
		} else if ok {
			alive := p.deaths.DeletedAt(n) == 0
			p.deaths.MarkDeleted(n, w.Seq)
			return alive
		}
	}
	return false
}

// replace puts a part, if any, in the place of others. work is held.
func (x *Index) replace(from, to int, p *part) {
	parts := slices.Clone(*x.parts.Load())
	if p == nil {
		parts = slices.Delete(parts, from, to)
	} else {
		parts = slices.Replace(parts, from, to, p)
	}
	x.parts.Store(&parts)
}
