package segment

import (
	"sync"
	"sync/atomic"

	"dongne/internal/text"
)

// Tombstones records which versions of one segment were replaced, moved to another shard or
// deleted, and at which log position. It is safe for concurrent use.
type Tombstones struct {
	segment *Segment
	// The log position at which each version was deleted, or 0; nil until the first deletion.
	deletedAt atomic.Pointer[[]atomic.Uint64]

	mu    sync.Mutex
	order []uint32 // the deleted versions in the order of marking; guarded by mu

	countMu       sync.Mutex // guards counted and deletedByWord
	counted       int        // the number of entries of order that deletedByWord includes
	deletedByWord []uint32   // for each word, the number of deleted versions that contain it
}

// NewTombstones returns an empty set of tombstones for s.
func NewTombstones(s *Segment) *Tombstones { return &Tombstones{segment: s} }

// MarkDeleted hides version n from searches at log position seq and later. It does nothing if the
// version is already marked.
func (d *Tombstones) MarkDeleted(n uint32, seq uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	at := d.deletedAt.Load()
	if at == nil {
		seqs := make([]atomic.Uint64, d.segment.Len())
		at = &seqs
		d.deletedAt.Store(at)
	}
	if (*at)[n].CompareAndSwap(0, seq) {
		d.order = append(d.order, n)
	}
}

// DeletedAt returns the log position at which version n was deleted, or 0 if it is live.
func (d *Tombstones) DeletedAt(n uint32) uint64 {
	if at := d.deletedAt.Load(); at != nil {
		return (*at)[n].Load()
	}
	return 0
}

func (d *Tombstones) isLive(n uint32, position uint64) bool {
	deletedAt := d.DeletedAt(n)
	return deletedAt == 0 || deletedAt > position
}

// All yields each deleted version with the position of its deletion, in the order of marking.
func (d *Tombstones) All(yield func(n uint32, seq uint64) bool) {
	for _, n := range d.deletedVersions() {
		if !yield(n, d.DeletedAt(n)) {
			return
		}
	}
}

// Len returns the number of deleted versions.
func (d *Tombstones) Len() int { return len(d.deletedVersions()) }

// deletedVersions returns the versions that have been deleted so far. The caller must not modify
// the slice.
func (d *Tombstones) deletedVersions() []uint32 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.order[:len(d.order):len(d.order)]
}

// Lexicon returns the word statistics of the segment's live versions. It fails if a deleted version
// cannot be read.
func (s *Segment) Lexicon(d *Tombstones) (*Lexicon, error) {
	d.countMu.Lock()
	defer d.countMu.Unlock()
	deleted := d.deletedVersions()
	if err := d.countWords(deleted); err != nil {
		return nil, err
	}
	l := &Lexicon{dictionary: s.dictionary, counts: make([]int64, s.words), documents: int64(s.Len() - len(deleted))}
	for _, lengths := range s.lengths {
		for f, n := range lengths {
			l.words[f] += int64(n)
		}
	}
	for _, n := range deleted {
		for f, words := range s.lengths[n] {
			l.words[f] -= int64(words)
		}
	}
	for n := range l.counts {
		l.counts[n] = int64(s.termInfos[n].count)
		if d.deletedByWord != nil {
			l.counts[n] -= int64(d.deletedByWord[n])
		}
	}
	return l, nil
}

// countWords adds the words of the versions that were deleted since the last call to deletedByWord.
func (d *Tombstones) countWords(deleted []uint32) error {
	var folded []byte
	for ; d.counted < len(deleted); d.counted++ {
		if d.deletedByWord == nil {
			d.deletedByWord = make([]uint32, d.segment.words)
		}
		v, err := d.segment.Version(deleted[d.counted])
		if err != nil {
			return err
		}
		seen := map[uint32]bool{}
		for _, field := range []string{v.Document.Title, v.Document.Body} {
			folded = text.Fold(folded[:0], field)
			for start, end := text.Next(folded, 0); start < len(folded); start, end = text.Next(folded, end) {
				if n, ok := d.segment.find(folded[start:end]); ok && !seen[n] {
					seen[n] = true
					d.deletedByWord[n]++
				}
			}
		}
	}
	return nil
}
