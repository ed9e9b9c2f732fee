// Package index stores and searches the listings of one shard, as of any recent log position. Start
// reading at Index and Open.
//
// An index is a cache of the log. After opening it, the caller applies the log's writes, starting
// from Index.Position. Writes are buffered in memory, and become a segment when a search needs them
// or the buffer is full. Adjacent segments are merged to keep their number small.
//
// A version of a listing is visible from its own write until the next write with the same ID, which
// is recorded as a tombstone. A search at a given position therefore returns the same listings on
// every node, regardless of how the nodes have merged their segments. Versions that were deleted
// before the position passed to Index.Forget are removed by the next merge.
//
// # Files
//
//	NNNNNNNN.segment   see package segment
//	manifest           a CRC-32C of the JSON (8 hexadecimal digits), a line feed, and a manifest as JSON
//	*.damaged          a file that was found to be damaged; it is never read again
//
// Each segment file is written once: a large segment when a merge creates it, and a small one by
// Index.Checkpoint. A checkpoint also replaces the manifest, which lists the segments to load at
// startup. Files that are no longer needed are deleted.
package index

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"dongne/full/internal/wait"
	"dongne/full/search/segment"
)

// Buffered writes become a segment in the background when they reach one of these limits. If they
// reach twice a limit, Apply builds the segment before it returns.
const (
	maxBufferedWrites = 8192
	maxBufferedBytes  = 4 << 20
)

// ErrForgotten means that the index no longer has the versions for the requested position.
var ErrForgotten = errors.New("the cursor has expired; start again from the first page")

// Write is a write to a listing. The Document must not be modified afterwards.
type Write struct {
	Seq      uint64
	ID       string            // equal to Document.ID
	Document *segment.Document // nil if the listing was deleted or moved to another shard
}

// Options configures Open.
type Options struct {
	Logger *slog.Logger // nil: nothing is logged
	// DiskLock is optional. If several indexes share this lock, only one of them merges or writes
	// files at a time.
	DiskLock *sync.Mutex

	manual     bool  // turns off background work, for tests
	smallBytes int64 // maxSmallBytes, or less in tests
}

// Index is the live index of a shard. All methods except Apply are safe for concurrent use.
type Index struct {
	dir        string
	logger     *slog.Logger
	smallBytes int64

	diskMu         *sync.Mutex     // held to merge and to write files; locked before partsMu
	saved          savedState      // the content of the manifest; guarded by diskMu
	savedSegments  []manifestEntry // the segments in the manifest; guarded by diskMu
	lastFileNumber uint64          // the number of the newest file; guarded by diskMu
	// partsMu is held to change the list of parts or their tombstones. It is locked before mu.
	partsMu         sync.Mutex
	parts           atomic.Pointer[[]*part]
	flushedPosition atomic.Uint64 // parts contains all writes up to this position
	changes         atomic.Uint64 // the number of segments that were built from writes

	// forgotten is the highest position that was passed to Forget. Searches at earlier positions
	// fail.
	forgotten     atomic.Uint64
	position      atomic.Uint64
	mu            sync.Mutex
	buffered      []Write  // the writes that are not in parts yet; guarded by mu
	bufferedBytes int64    // the size of buffered; guarded by mu
	damaged       []Damage // guarded by mu

	lexiconMu      sync.Mutex
	lexicon        *segment.Lexicon // guarded by lexiconMu
	lexiconChanges uint64           // the value of changes when lexicon was built; guarded by lexiconMu

	merges     atomic.Int64
	quiet      atomic.Bool // nothing was written between the last two checkpoints
	wake       chan struct{}
	closed     context.Context
	setClosed  context.CancelFunc
	background sync.WaitGroup
}

// Position returns the position up to which all writes were applied.
func (x *Index) Position() uint64 { return x.position.Load() }

// Apply adds the log's writes up to the given position. The writes must be in log order. Apply
// ignores writes that were already applied. It must not be called concurrently.
func (x *Index) Apply(position uint64, writes []Write) {
	applied := x.position.Load()
	if position <= applied {
		return
	}
	x.mu.Lock()
	for _, w := range writes {
		if w.Seq > applied {
			x.buffered = append(x.buffered, w)
			x.bufferedBytes += sizeOf(&w)
		}
	}
	x.position.Store(position)
	fullness := max(float64(len(x.buffered))/maxBufferedWrites, float64(x.bufferedBytes)/maxBufferedBytes)
	x.mu.Unlock()
	if fullness >= 2 {
		x.flushUpTo(position)
		if len(*x.parts.Load()) > backpressureSegments {
			x.maintain()
		}
	} else if fullness >= 1 {
		wait.Wake(x.wake)
	}
}

// sizeOf estimates the memory that a write uses.
func sizeOf(w *Write) int64 {
	const overhead = 100
	if w.Document == nil {
		return overhead
	}
	size := 3*overhead + len(w.Document.Title) + len(w.Document.Body)
	for _, f := range w.Document.Fields {
		size += max(64, len(f.Name)+len(f.Value))
	}
	return int64(size)
}

// Search adds the index's matches to collector. It returns ErrForgotten if the collector's position
// is too old.
func (x *Index) Search(ctx context.Context, collector *segment.Collector) error {
	at := collector.At()
	if position := x.Position(); at > position {
		return fmt.Errorf("index: cannot search at position %d; the index is only at position %d",
			at, position)
	}
	x.flushUpTo(at)
	parts := *x.parts.Load()
	// Check this after loading the parts. A merge that finished before then might have removed
	// versions that the search needs.
	if at < x.forgotten.Load() {
		return fmt.Errorf("position %d: %w", at, ErrForgotten)
	}
	for _, p := range parts {
		if err := p.tombstoneErr.Load(); err != nil {
			return *err
		}
		if err := p.Search(ctx, collector, p.tombstones); errors.Is(err, segment.ErrDamaged) {
			return x.reportDamage(p, err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// Document returns the newest version of a listing, or nil if the index does not have the listing.
// If the version is nil, leftAt is the position at which the listing was deleted or moved to
// another shard, or 0 if that position is not known.
func (x *Index) Document(id string) (v *segment.Version, leftAt uint64, err error) {
	position := x.Position()
	x.flushUpTo(position)
	for _, p := range *x.parts.Load() {
		n, ok, err := p.Find(id)
		if err != nil {
			return nil, 0, x.reportDamage(p, err)
		}
		if !ok {
			continue
		}
		// Ignore a deletion that happened after this call read the position. The version that
		// replaced this one might be in a new segment, which this loop does not see.
		if deletedAt := p.tombstones.DeletedAt(n); deletedAt != 0 && deletedAt <= position {
			return nil, deletedAt, nil
		}
		v, err := p.Version(n)
		if err != nil {
			return nil, 0, x.reportDamage(p, err)
		}
		return &v, 0, nil
	}
	return nil, 0, nil
}

// IsCurrent reports whether the version that was written at position seq is in this index, and has
// not been replaced or deleted.
func (x *Index) IsCurrent(seq uint64) bool {
	x.flushUpTo(x.Position())
	for _, p := range *x.parts.Load() {
		// A segment's versions are sorted newest first.
		n := sort.Search(p.Len(), func(n int) bool { return p.Seq(uint32(n)) <= seq })
		if n < p.Len() && p.Seq(uint32(n)) == seq {
			return p.tombstoneErr.Load() == nil && p.tombstones.DeletedAt(uint32(n)) == 0
		}
	}
	return false
}

// Forget allows the index to remove the versions that are visible only before the given position.
func (x *Index) Forget(before uint64) {
	before = min(before, x.Position())
	for known := x.forgotten.Load(); known < before; known = x.forgotten.Load() {
		if x.forgotten.CompareAndSwap(known, before) {
			wait.Wake(x.wake)
			return
		}
	}
}

// Erase schedules a rewrite of each segment with a version that was deleted at or before the given
// position, which must have been forgotten. The next checkpoint after that deletes the old files.
func (x *Index) Erase(upTo uint64) {
	x.partsMu.Lock()
	defer x.partsMu.Unlock()
	for _, p := range *x.parts.Load() {
		if p.countDeleted(upTo) > 0 {
			p.mustRewrite = true
			wait.Wake(x.wake)
		}
	}
}

// Lexicon returns the word counts of the listings at the current position. The result is cached
// until the listings change.
func (x *Index) Lexicon() (*segment.Lexicon, error) {
	x.lexiconMu.Lock()
	defer x.lexiconMu.Unlock()
	x.flushUpTo(x.Position())
	changes := x.changes.Load()
	if x.lexicon != nil && x.lexiconChanges == changes {
		return x.lexicon, nil
	}
	var lexicons []*segment.Lexicon
	for _, p := range *x.parts.Load() {
		l, err := p.Lexicon(p.tombstones)
		if err != nil {
			return nil, x.reportDamage(p, err)
		}
		lexicons = append(lexicons, l)
	}
	x.lexicon, x.lexiconChanges = segment.MergeLexicons(lexicons), changes
	return x.lexicon, nil
}

// Damage describes a corrupt file, whose listings may be missing or unreadable. Reason includes the
// byte offset.
type Damage struct {
	File   string `json:"file"`
	Reason string `json:"reason"`
}

// Damaged returns the damaged files, including those found before the index was opened. If there
// are any, the caller must build a new index from the log.
func (x *Index) Damaged() []Damage {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Clone(x.damaged)
}

// reportDamage records that a part cannot be read because of err, and returns err.
func (x *Index) reportDamage(p *part, err error) error {
	x.recordDamage(Damage{p.storage.Load().file, err.Error()})
	return err
}

func (x *Index) recordDamage(d Damage) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !slices.ContainsFunc(x.damaged, func(known Damage) bool { return known.File == d.File }) {
		x.damaged = append(x.damaged, d)
		x.logger.Error("index damaged", "dir", x.dir, "file", d.File, "reason", d.Reason)
	}
}

// Verify reads all listings and returns the damaged files. Call it to locate the damage after
// segment.Collector.Hits returns ErrDamaged.
func (x *Index) Verify(ctx context.Context) []Damage {
	for _, p := range *x.parts.Load() {
		for n := range p.Len() {
			if ctx.Err() != nil {
				return x.Damaged()
			}
			if _, err := p.Version(uint32(n)); err != nil {
				x.reportDamage(p, err)
				break
			}
		}
	}
	return x.Damaged()
}

// Stats has the size and activity of an index.
type Stats struct {
	Documents   int // excludes buffered writes
	Versions    int
	Buffered    int // the number of buffered writes
	Segments    int
	DiskBytes   int64
	MemoryBytes int64 // the size of the data that is not on disk yet
	Merges      int64
}

// Stats returns the current statistics.
func (x *Index) Stats() Stats {
	s := Stats{Merges: x.merges.Load()}
	for _, p := range *x.parts.Load() {
		s.Segments++
		s.Versions += p.Len()
		s.Documents += p.Len() - p.tombstones.Len()
		if p.storage.Load().file == "" {
			s.MemoryBytes += p.bytes
		} else {
			s.DiskBytes += p.bytes
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	s.Buffered = len(x.buffered)
	s.MemoryBytes += x.bufferedBytes
	return s
}
