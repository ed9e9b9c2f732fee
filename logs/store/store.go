// Package store stores and searches log lines. Lines are durable and searchable when Append
// returns, and remain so until they expire or are deleted. Start with [Open] and [Store], and then
// read write.go, publish.go and search.go.
//
//	Append → journal (fsync) → blocks in memory → splits in the bucket → larger splits → expired
//
// The journal is a filelog that belongs to this process. Its lines are also held in memory as
// blocks of columns, which are searched in the same way as the blocks of a split. When the blocks
// are large or old enough, they are published: they are written to the bucket as one split, and a
// single swap adds that split and its last journal slot to the manifest. After a crash, the later
// slots hold exactly the unpublished lines, so no line is lost or duplicated.
//
// Several processes can share a bucket. Each publishes the lines that it received, and can search
// all published lines.
//
// If the same process receives a batch with a known idempotency key, or a line with a known ID, it
// does not store it again. Keys and IDs are saved in the journal (see seen), so they survive
// restarts.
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

	"dongne/internal/bucket"
	"dongne/internal/disk"
	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/filelog"
	"dongne/internal/wait"
	"dongne/logs/catalog"
	"dongne/logs/split"
)

// Options of Open. The zero value of a field takes the default.
type Options struct {
	Dir            string        // of the journal
	Bucket         bucket.Bucket // of the splits
	Remote         bool          // the bucket is behind a network: read much at a time, few times
	PublishAfter   time.Duration // how long a line waits at the most to be published; 5 minutes
	PublishBytes   int64         // of lines, that are published as one split; 128 MiB
	Retention      Retention     // how old lines get; nil: any age
	RetentionBytes int64         // of splits, beyond which the oldest go; 0: any number
	CacheBytes     int           // of what is read and decoded; 96 MiB
	Catalog        catalog.Options
	Now            func() time.Time
	Random         func() uint64 // names this journal
	Logger         *slog.Logger

	segmentBytes int64 // of the journal; tests take less than usual
	// findCandidates nominates lines for deletion and retention. Tests replace it with one that lies.
	findCandidates func(*split.Piece, context.Context, *split.Question, uint8, bool) ([]split.Row, error)
}

// Store may be used by any number of goroutines.
type Store struct {
	options         Options
	journal         *filelog.Log
	catalog         *catalog.Catalog
	blockCache      *split.Cache // of blocks
	splitCache      *split.Cache // of what whole splits share
	writerID        uint64       // of this journal
	name            string       // of the writer in the manifest
	seed            maphash.Seed
	memoryScheduler *queryScheduler // of questions
	splitScheduler  *queryScheduler // those at splits

	queue       chan *request
	queuedBytes atomic.Int64 // bytes in queue
	sealQueue   chan *memoryBlock
	publishDue  chan struct{} // the publisher has something to look at
	pollDue     chan struct{} // makes maintain run within pollInterval
	closeCtx    context.Context
	cancel      context.CancelFunc
	writing     sync.WaitGroup // the writer
	working     sync.WaitGroup // everybody else
	closing     sync.RWMutex   // held to read while a request is queued
	closed      bool           // guarded by closing

	dedup    *dedupSet // used by the writer, and by the publisher under mu
	nextLine uint64    // number of the next line; used by the writer
	lastSlot uint64    // last slot; used by the writer

	lastPublishedLine uint64 // lines up to this one are in splits, if the manifest was rebuilt; else 0

	untimed []uint64 // numbers of the lines in it that do not say their time; used by the writer

	mu          sync.RWMutex
	builder     *split.Builder    // guarded by mu
	generations []*generation     // not published yet, the last one takes lines; guarded by mu
	recent      *generation       // what was published last, for tails; guarded by mu
	manifest    *catalog.Manifest // that goes with generations; guarded by mu
	changed     chan struct{}     // closed when lines come; guarded by mu
	lastBlockID atomic.Uint64     // counts sealed blocks

	merging sync.Mutex
	damaged map[string]bool // splits that are not merged; guarded by merging

	stampCache stampCache // of lines whose age is checked
	lost       []Failure  // what damaged journals had, and no answer can rest on

	active atomic.Pointer[activeDeletions] // of manifest; Check reads it without waiting for mu
	// Lines that arrive before this time (Unix ns) may match a new deletion. Guarded by mu.
	recheckUntil int64

	cleaning     sync.Mutex
	appliedRules map[string]int // by split, how many rules of the retention have run out and were applied; guarded by cleaning

	published atomic.Int64
	merged    atomic.Int64
	retained  atomic.Int64
}

func (o *Options) setDefaults() {
	o.PublishAfter = cmp.Or(o.PublishAfter, 5*time.Minute)
	o.PublishBytes = cmp.Or(o.PublishBytes, 128<<20)
	o.CacheBytes = cmp.Or(o.CacheBytes, 96<<20)
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.findCandidates == nil {
		o.findCandidates = (*split.Piece).Find
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Random == nil {
		o.Random = rand.Uint64
	}
}

// Open opens a store, and reads what its journal has that is in no split yet.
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
		options: options, journal: journal, blockCache: split.NewCache(options.CacheBytes / 2), splitCache: split.NewCache(options.CacheBytes / 2), seed: maphash.MakeSeed(),
		queue: make(chan *request, maxQueuedRequests), sealQueue: make(chan *memoryBlock, maxUnsealedBlocks), publishDue: make(chan struct{}, 1),
		dedup: newDedupSet(), nextLine: 1, builder: split.NewBuilder(), changed: make(chan struct{}), damaged: map[string]bool{}, appliedRules: map[string]int{},
		stampCache: stampCache{seed: maphash.MakeSeed()}, lost: lost,
		pollDue: make(chan struct{}, 1),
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

func (s *Store) start(ctx context.Context, report filelog.Report) (err error) {
	if s.writerID, err = s.loadWriterID(report.Tail == 0); err != nil {
		return err
	}
	s.name = writerName(s.writerID)
	if s.catalog, err = openCatalog(ctx, &s.options); err != nil {
		return err
	}
	if s.options.Remote { // what an earlier process left on its way now comes too late; in a directory nothing outlives its process
		if _, err := s.catalog.Resume(ctx, s.name); err != nil {
			return err
		}
	}
	s.manifest = s.catalog.Manifest()
	s.activateDeletions()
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
	return nil
}

// loadWriterID returns the number that tells this journal from all others. It is drawn before the first line is written.
func (s *Store) loadWriterID(isEmpty bool) (uint64, error) {
	path := filepath.Join(s.options.Dir, "journal", "writer")
	id, err := readWriterID(path)
	if err == nil || !isEmpty {
		return id, err
	}
	id = s.options.Random()
	return id, WriteFile(path, binary.BigEndian.AppendUint64(nil, id))
}

// readWriterID returns the number in the file that names a journal.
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

// WriteFile writes a small file, which this user alone may read, so that it is there whole and for good, or not at all.
func WriteFile(path string, data []byte) error {
	return disk.WriteFile(path, data, disk.Options{Suffix: ".new"})
}

// replay takes in the slots that are in no split.
func (s *Store) replay(ctx context.Context, tail uint64) error {
	published := s.manifest.Published[s.name]
	if published > tail {
		return fmt.Errorf(
			"the last slot is %d, but slot %d is already published; "+
				"the journal was replaced by an older copy", tail, published)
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
	s.lastPublishedLine = s.manifest.Numbers[s.name]
	s.generations = []*generation{{after: published, first: s.nextLine, next: s.nextLine}}
	for slotNumber := max(1, s.journal.First()); slotNumber <= tail && ctx.Err() == nil; slotNumber++ {
		data, err := s.journal.Get(ctx, slotNumber)
		if err != nil {
			return err
		}
		s.lastSlot = slotNumber
		b, err := readSlot(data)
		if err != nil {
			return fmt.Errorf("slot %d: %w", slotNumber, err)
		}
		s.applySlot(b, slotNumber > published)
		s.publishWhenDue(nil, b.arrival, false)
	}
	s.lastSlot = tail
	return ctx.Err()
}

// Close ends the store. What was acknowledged is in the journal or in a split.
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
