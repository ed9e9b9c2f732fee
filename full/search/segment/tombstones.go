package segment

import (
	"sync"
	"sync/atomic"

	"dongne/full/internal/text"
)

// Tombstones records which versions of one segment were replaced, moved to another shard or
// deleted, and at which log position. It is safe for concurrent use.
type Tombstones struct {
	segment *Segment
	// deletedAt has the log position at which each version was deleted, or 0. It is nil until the
	// first deletion.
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
func (t *Tombstones) MarkDeleted(n uint32, seq uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	positions := t.deletedAt.Load()
	if positions == nil {
		seqs := make([]atomic.Uint64, t.segment.Len())
		positions = &seqs
		t.deletedAt.Store(positions)
	}
	if (*positions)[n].CompareAndSwap(0, seq) {
		t.order = append(t.order, n)
	}
}

// DeletedAt returns the log position at which version n was deleted, or 0 if it is live.
func (t *Tombstones) DeletedAt(n uint32) uint64 {
	if positions := t.deletedAt.Load(); positions != nil {
		return (*positions)[n].Load()
	}
	return 0
}

func (t *Tombstones) isLive(n uint32, position uint64) bool {
	deletedAt := t.DeletedAt(n)
	return deletedAt == 0 || deletedAt > position
}

// All yields each deleted version with the position of its deletion, in the order of marking.
func (t *Tombstones) All(yield func(n uint32, seq uint64) bool) {
	for _, n := range t.deletedVersions() {
		if !yield(n, t.DeletedAt(n)) {
			return
		}
	}
}

// Len returns the number of deleted versions.
func (t *Tombstones) Len() int { return len(t.deletedVersions()) }

// deletedVersions returns the versions that have been deleted so far. The caller must not modify
// the slice.
func (t *Tombstones) deletedVersions() []uint32 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.order[:len(t.order):len(t.order)]
}

// Lexicon returns the word statistics of the segment's live versions. It fails if a deleted version
// cannot be read.
func (s *Segment) Lexicon(t *Tombstones) (*Lexicon, error) {
	t.countMu.Lock()
	defer t.countMu.Unlock()
	deleted := t.deletedVersions()
	if err := t.countWords(deleted); err != nil {
		return nil, err
	}
	l := &Lexicon{
		dictionary: s.dictionary,
		counts:     make([]int64, s.words),
		documents:  int64(s.Len() - len(deleted)),
	}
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
		if t.deletedByWord != nil {
			l.counts[n] -= int64(t.deletedByWord[n])
		}
	}
	return l, nil
}

// countWords updates deletedByWord with the versions that were deleted since the last call.
func (t *Tombstones) countWords(deleted []uint32) error {
	var folded []byte
	for ; t.counted < len(deleted); t.counted++ {
		if t.deletedByWord == nil {
			t.deletedByWord = make([]uint32, t.segment.words)
		}
		v, err := t.segment.Version(deleted[t.counted])
		if err != nil {
			return err
		}
		seen := map[uint32]bool{}
		for _, field := range []string{v.Document.Title, v.Document.Body} {
			folded = text.Fold(folded[:0], field)
			for start, end := text.Next(folded, 0); start < len(folded); start, end = text.Next(folded, end) {
				if n, ok := t.segment.find(folded[start:end]); ok && !seen[n] {
					seen[n] = true
					t.deletedByWord[n]++
				}
			}
		}
	}
	return nil
}
