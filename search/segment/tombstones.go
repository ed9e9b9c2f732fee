package segment

import (
	"sync"
	"sync/atomic"

	"dongne/internal/text"
)

// Tombstones is when versions of one segment died: were changed, moved away or deleted. It is safe for concurrent use.
type Tombstones struct {
	segment   *Segment
	deletedAt atomic.Pointer[[]atomic.Uint64] // by version, the write from which on it is not seen; nil: none died

	mu    sync.Mutex
	order []uint32 // of those that died; guarded by mu

	countMu       sync.Mutex // held while words are counted
	counted       int        // how many of order are in gone
	deletedByWord []uint32   // by word, how many versions with it died
}

// NewTombstones returns that nothing in the segment has died.
func NewTombstones(s *Segment) *Tombstones { return &Tombstones{segment: s} }

// MarkDeleted notes that a version is not seen at a write and later. The first time counts.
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

// DeletedAt returns from which write on a version is not seen; 0: it is alive.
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

// All yields the versions that died, in the order in which that was noted.
func (d *Tombstones) All(yield func(n uint32, seq uint64) bool) {
	for _, n := range d.deletedVersions() {
		if !yield(n, d.DeletedAt(n)) {
			return
		}
	}
}

// Len returns how many died.
func (d *Tombstones) Len() int { return len(d.deletedVersions()) }

// deletedVersions returns those that died so far. Nobody changes it.
func (d *Tombstones) deletedVersions() []uint32 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.order[:len(d.order):len(d.order)]
}

// Lexicon returns the words of the versions that are alive.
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

// countWords looks which words those had that died since the last time.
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
