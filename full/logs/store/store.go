// Package store stores and searches log lines. Lines are durable and searchable when Append
// returns, and remain so until they expire or are deleted. Start with [Open] and [Store], and then
// read write.go, publish.go and search.go.
//
//	Append → journal (fsync) → blocks in memory → splits in the bucket → larger splits → expired
//
// The journal is a filelog that belongs to this process. Its lines are also held in memory as
// blocks of columns, which are searched in the same way as the blocks of a split. When the blocks
// are large or old enough, they are published, which means that they are written to the bucket as
// one split. One atomic update of the manifest then records both the new split and the last journal
// slot that it covers. After a crash, the slots after that one hold exactly the unpublished lines,
// so no line is lost or duplicated.
//
// Several processes can share a bucket. Each publishes the lines that it received, and can search
// all published lines.
//
// A process does not store a batch again if it has already seen the batch's idempotency key. The
// same holds for a line and its ID. Keys and IDs are saved in the journal (see dedupSet), so they
// survive restarts.
package store

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/bucket"
	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/wait"
	"dongne/full/logs/catalog"
	"dongne/full/logs/split"
)

// Options configures [Open]. Zero fields select the defaults.
type Options struct {
	Dir          string        // the directory that contains the journal
	Bucket       bucket.Bucket // stores the splits and the manifest
	Remote       bool          // the bucket is remote, so prefer few large reads
	PublishAfter time.Duration // the longest time that a line stays unpublished; default 5 minutes
	PublishBytes int64         // the size of the lines that are published as one split; default 128 MiB
	Retention    Retention     // the maximum ages of lines; nil for no limit
	// RetentionBytes limits the total size of the splits. Beyond it, the oldest splits are deleted.
	// 0 means no limit.
	RetentionBytes int64
	CacheBytes     int // the size of the caches of decoded data; default 96 MiB
	Catalog        catalog.Options
	Now            func() time.Time
	Random         func() uint64 // generates the writer ID of a new journal
	Logger         *slog.Logger

	segmentBytes int64 // the size of the journal's files; tests reduce it
	// findCandidates finds the candidates for deletion and retention. Tests replace it with a
	// faulty search.
	findCandidates func(*split.BlockView, context.Context, *split.Filter, uint8, bool) ([]split.Row, error)
}

// Store stores and searches log lines. It is safe for concurrent use.
type Store struct {
	options         Options
	journal         *filelog.Log
	catalog         *catalog.Catalog
	blockCache      *split.Cache // decoded data of single blocks
	splitCache      *split.Cache // data that all blocks of a split share
	writerID        uint64       // identifies this journal
	writerName      string       // writerID as it appears in the manifest
	seed            maphash.Seed
	memoryScheduler *queryScheduler // schedules queries on lines in memory
	splitScheduler  *queryScheduler // schedules queries on splits

	queue       chan *request
	queuedBytes atomic.Int64 // total size of the requests in queue
	sealQueue   chan *memoryBlock
	publishDue  chan struct{} // wakes the publisher
	pollDue     chan struct{} // makes maintain run within pollInterval instead of idlePollInterval
	closeCtx    context.Context
	cancel      context.CancelFunc
	writing     sync.WaitGroup // the writeLoop goroutine
	working     sync.WaitGroup // all other background goroutines
	closing     sync.RWMutex   // read-locked while a request is added to queue
	closed      bool           // guarded by closing

	dedup    *dedupSet // used by the writer, and by the publisher under mu
	nextLine uint64    // number of the next line; used by the writer
	lastSlot uint64    // the journal's last slot; used by the writer

	hasLoggedStop bool // used by the writer

	// lastPublishedLine is the number of this journal's last line that is in a split. It is set
	// only if the manifest was rebuilt, and is 0 otherwise. A normal manifest records the last
	// published slot, but a rebuilt one knows only line numbers.
	lastPublishedLine uint64

	untimedLines []uint64 // the lines of the last slot that have no timestamp; used by the writer

	mu            sync.RWMutex
	builder       *split.Builder    // guarded by mu
	generations   []*generation     // unpublished; new lines go to the last one; guarded by mu
	lastPublished *generation       // the last published generation, retained for Tail; guarded by mu
	manifest      *catalog.Manifest // consistent with generations; guarded by mu
	changed       chan struct{}     // closed when lines are added or published; guarded by mu
	lastBlockID   atomic.Uint64     // the ID of the last sealed block

	merging sync.Mutex
	damaged map[string]bool // IDs of damaged splits, which merges skip; guarded by merging

	timestampCache timestampCache // used by Check
	lost           []Failure      // data lost from damaged journals; every result reports it

	active atomic.Pointer[activeDeletions] // the manifest's deletions; Check reads them without locking mu
	// recheckUntil is a time in Unix ns. Lines that arrive before it may have passed Check without
	// being tested against the newest deletion, so poll publishes them early. It is guarded by mu.
	recheckUntil int64

	// retentionTime is the time by which lines expire, in Unix ns. Only start and maintain use
	// the two fields after it; see clock.go.
	retentionTime     atomic.Int64
	steady            sharedlog.Steady
	isRetentionPaused bool

	cleaning sync.Mutex
	// appliedRules maps a split's ID to the number of retention rules whose expired lines have
	// already been removed from that split. It is guarded by cleaning.
	appliedRules map[string]int

	// These count splits for Stats.
	splitsPublished atomic.Int64
	splitsMerged    atomic.Int64
	splitsRemoved   atomic.Int64
}

func (o *Options) setDefaults() {
	o.PublishAfter = cmp.Or(o.PublishAfter, 5*time.Minute)
	o.PublishBytes = cmp.Or(o.PublishBytes, 128<<20)
	o.CacheBytes = cmp.Or(o.CacheBytes, 96<<20)
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Catalog.Now == nil {
		o.Catalog.Now = o.Now
	}
	if o.findCandidates == nil {
		o.findCandidates = (*split.BlockView).Find
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Random == nil {
		o.Random = rand.Uint64
	}
}

// Open opens a store and loads the journal's unpublished lines into memory. It repairs a damaged
// journal or manifest.
func Open(ctx context.Context, options Options) (*Store, error) {
	options.setDefaults()
	journal, report, err := openJournal(ctx, &options)
	if err != nil {
		return nil, fmt.Errorf("journal: %w", err)
	}
	lost, err := lostLines(options.Dir)
	if err != nil {
		return nil, errors.Join(err, journal.Close())
	}
	s := &Store{
		options:        options,
		journal:        journal,
		blockCache:     split.NewCache(options.CacheBytes / 4 * 3),
		splitCache:     split.NewCache(options.CacheBytes / 4),
		seed:           maphash.MakeSeed(),
		queue:          make(chan *request, maxQueuedRequests),
		sealQueue:      make(chan *memoryBlock, maxUnsealedBlocks),
		publishDue:     make(chan struct{}, 1),
		pollDue:        make(chan struct{}, 1),
		dedup:          newDedupSet(),
		nextLine:       1,
		builder:        split.NewBuilder(),
		changed:        make(chan struct{}),
		damaged:        map[string]bool{},
		appliedRules:   map[string]int{},
		timestampCache: timestampCache{seed: maphash.MakeSeed()},
		lost:           lost,
	}
	s.memoryScheduler, s.splitScheduler = newSchedulers(options.Remote)
	s.closeCtx, s.cancel = context.WithCancel(context.Background())
	if err := s.start(ctx, report); err != nil {
		s.cancel()
		close(s.sealQueue)
		s.working.Wait()
		return nil, errors.Join(err, journal.Close())
	}
	return s, nil
}

// start opens the catalog, replays the journal and starts the background goroutines.
func (s *Store) start(ctx context.Context, report filelog.Report) (err error) {
	if s.writerID, err = s.loadWriterID(report.Tail == 0); err != nil {
		return err
	}
	s.writerName = writerName(s.writerID)
	if s.catalog, err = openCatalog(ctx, &s.options); err != nil {
		return err
	}
	// Invalidate any manifest write that an earlier process still has in flight. Writes to a local
	// directory cannot outlive their process.
	if s.options.Remote {
		if _, err := s.catalog.Resume(ctx, s.writerName); err != nil {
			return err
		}
	}
	s.manifest = s.catalog.Manifest()
	s.activateDeletions()
	s.resumeRetention()
	s.working.Go(s.sealLoop)
	if err := s.replay(ctx, report.Tail); err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	if report.Cut.Bytes > 0 {
		s.options.Logger.Warn(
			"truncated an incomplete write at the end of the journal; it was never acknowledged",
			"report", report.String())
	}
	s.writing.Go(s.writeLoop)
	wait.Wake(s.publishDue)
	s.working.Go(s.publishLoop)
	s.working.Go(s.maintain)
	s.working.Go(s.reindexLoop)
	return nil
}

// loadWriterID returns the random number that identifies this journal. If the journal is empty and
// has no ID yet, it generates and saves one.
func (s *Store) loadWriterID(journalIsEmpty bool) (uint64, error) {
	path := filepath.Join(s.options.Dir, "journal", "writer")
	id, err := readWriterID(path)
	if err == nil || !journalIsEmpty {
		return id, err
	}
	id = s.options.Random()
	return id, WriteFile(path, binary.BigEndian.AppendUint64(nil, id))
}

// readWriterID reads a journal's writer ID from a file.
func readWriterID(path string) (uint64, error) {
	data, err := os.ReadFile(path)
	if err != nil || len(data) != 8 {
		return 0, fmt.Errorf(
			"%s: the journal's writer ID is missing or damaged: %w",
			path, cmp.Or(err, sharedlog.ErrDamaged))
	}
	return binary.BigEndian.Uint64(data), nil
}

// writerName returns the name of a journal in the manifest.
func writerName(id uint64) string { return fmt.Sprintf("%016x", id) }

// WriteFile writes a small file atomically and durably. Only its owner can read it.
func WriteFile(path string, data []byte) error {
	return disk.WriteFile(path, data, disk.Options{Suffix: ".new"})
}

// replay restores the deduplication state and loads the unpublished slots into memory.
func (s *Store) replay(ctx context.Context, tail uint64) error {
	lastPublishedSlot := s.manifest.Published[s.writerName]
	if lastPublishedSlot > tail {
		return fmt.Errorf(
			"the last slot is %d, but slot %d is already published; "+
				"the journal was replaced by an older copy", tail, lastPublishedSlot)
	}
	if data, err := s.journal.LoadSnapshot(ctx); err == nil {
		snapshot, err := sharedlog.DecodeSnapshot(data)
		if err != nil {
			return err
		}
		if s.dedup, s.nextLine, err = decodeState(snapshot.State); err != nil {
			return err
		}
	} else if !errors.Is(err, sharedlog.ErrAbsent) {
		return err
	}
	s.lastPublishedLine = s.manifest.Numbers[s.writerName]
	s.generations = []*generation{{after: lastPublishedSlot, first: s.nextLine, next: s.nextLine}}
	for slotNumber := max(1, s.journal.First()); slotNumber <= tail && ctx.Err() == nil; slotNumber++ {
		data, err := s.journal.Get(ctx, slotNumber)
		if err != nil {
			return err
		}
		s.lastSlot = slotNumber
		decoded, err := readSlot(data)
		if err != nil {
			return fmt.Errorf("slot %d: %w", slotNumber, err)
		}
		s.applySlot(decoded, slotNumber > lastPublishedSlot)
		s.publishWhenDue(nil, decoded.arrival, false)
	}
	s.lastSlot = tail
	return ctx.Err()
}

// Close stops the store. All acknowledged lines are then in the journal or in a split.
func (s *Store) Close() error {
	s.closing.Lock()
	closed := s.closed
	s.closed = true
	s.closing.Unlock()
	if closed {
		return nil
	}
	close(s.queue)
	s.writing.Wait()
	s.cancel()
	close(s.sealQueue)
	s.working.Wait()
	return s.journal.Close()
}
