// Package store keeps log lines: durable when Append returns, found at once, and for as long as they are wanted.
//
//	Append → journal (fsync) → blocks in memory → splits in the bucket → larger splits → gone after their time
//
// The journal is a filelog of this process. Lines become blocks of columns in memory, which are searched like those of splits. When there
// are enough of them, or after a while, they are published: written to the bucket as one split, which the manifest names together with
// the last slot of the journal that is in it, in one swap. So after a crash the journal's slots after that one are just those that are in
// no split: nothing is lost and nothing doubled. Several processes may use one bucket: each publishes what it took in, all find everything
// that is published.
//
// A batch with a key, or a line with an ID, that comes again to the same process is not kept again: both are remembered with the journal
// (see seen), across restarts.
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
	options Options
	journal *filelog.Log
	catalog *catalog.Catalog
	cache   *split.Cache // of blocks
	shared  *split.Cache // of what whole splits share
	writer  uint64       // of this journal
	name    string       // of the writer in the manifest
	seed    maphash.Seed
	turns   *turns // of questions
	far     *turns // those at splits

	queue   chan *request
	waiting atomic.Int64 // bytes in queue
	sealing chan *part
	wake    chan struct{} // the publisher has something to look at
	ended   context.Context
	end     context.CancelFunc
	writing sync.WaitGroup // the writer
	working sync.WaitGroup // everybody else
	closing sync.RWMutex   // held to read while a request is queued
	closed  bool           // guarded by closing

	seen *seen  // used by the writer, and by the publisher under mu
	next uint64 // number of the next line; used by the writer
	tail uint64 // last slot; used by the writer

	numbers uint64 // lines up to this one are in splits, if the manifest was rebuilt; else 0

	untimed []uint64 // numbers of the lines in it that do not say their time; used by the writer

	mu          sync.RWMutex
	builder     *split.Builder    // guarded by mu
	generations []*generation     // not published yet, the last one takes lines; guarded by mu
	recent      *generation       // what was published last, for tails; guarded by mu
	manifest    *catalog.Manifest // that goes with generations; guarded by mu
	changed     chan struct{}     // closed when lines come; guarded by mu
	checked     checked           // guarded by mu
	blocks      atomic.Uint64     // counts sealed blocks

	merging sync.Mutex
	damaged map[string]bool // splits that are not merged; guarded by merging

	stamps stamps    // of lines whose age is checked
	lost   []Failure // what damaged journals had, and no answer can rest on

	cleaning sync.Mutex
	expired  map[string]int // by split, how many rules of the retention have run out and were applied; guarded by cleaning

	published atomic.Int64
	merged    atomic.Int64
	retained  atomic.Int64
}

func (o *Options) defaults() {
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
	options.defaults()
	journal, report, err := openJournal(ctx, &options)
	if err != nil {
		return nil, fmt.Errorf("journal: %w", err)
	}
	lost, err := lostLines(options.Dir)
	if err != nil {
		return nil, errors.Join(err, journal.Close())
	}
	s := &Store{
		options: options, journal: journal, cache: split.NewCache(options.CacheBytes / 2), shared: split.NewCache(options.CacheBytes / 2), seed: maphash.MakeSeed(),
		queue: make(chan *request, queueMax), sealing: make(chan *part, unsealedMax), wake: make(chan struct{}, 1),
		seen: newSeen(), next: 1, builder: split.NewBuilder(), changed: make(chan struct{}), damaged: map[string]bool{}, expired: map[string]int{},
		stamps: stamps{seed: maphash.MakeSeed()}, lost: lost,
	}
	s.turns, s.far = newTurns(options.Remote)
	s.ended, s.end = context.WithCancel(context.Background())
	if err := s.start(ctx, report); err != nil {
		s.end()
		close(s.sealing)
		s.working.Wait()
		return nil, errors.Join(err, journal.Close())
	}
	return s, nil
}

func (s *Store) start(ctx context.Context, report filelog.Report) (err error) {
	if s.writer, err = s.identity(report.Tail == 0); err != nil {
		return err
	}
	s.name = writerName(s.writer)
	if s.catalog, err = openCatalog(ctx, &s.options); err != nil {
		return err
	}
	if s.options.Remote { // what an earlier process left on its way now comes too late; in a directory nothing outlives its process
		if _, err := s.catalog.Resume(ctx, s.name); err != nil {
			return err
		}
	}
	s.manifest = s.catalog.Manifest()
	s.working.Go(s.seal)
	if err := s.replay(ctx, report.Tail); err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	if report.Cut.Bytes > 0 {
		s.options.Logger.Warn("the end of the journal was cut off: it was never acknowledged", "report", report.String())
	}
	s.writing.Go(s.write)
	wait.Wake(s.wake)
	s.working.Go(s.publish)
	s.working.Go(s.maintain)
	return nil
}

// identity returns the number that tells this journal from all others. It is drawn before the first line is written.
func (s *Store) identity(fresh bool) (uint64, error) {
	path := filepath.Join(s.options.Dir, "journal", "writer")
	id, err := readWriter(path)
	if err == nil || !fresh {
		return id, err
	}
	id = s.options.Random()
	return id, WriteFile(path, binary.BigEndian.AppendUint64(nil, id))
}

// readWriter returns the number in the file that names a journal.
func readWriter(path string) (uint64, error) {
	data, err := os.ReadFile(path)
	if err != nil || len(data) != 8 {
		return 0, fmt.Errorf("%s: the journal has lost its name: %w", path, cmp.Or(err, sharedlog.ErrDamaged))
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
		return fmt.Errorf("it ends with slot %d, but slot %d was published: it was replaced by an older one", tail, published)
	}
	if data, err := s.journal.LoadSnapshot(ctx); err == nil {
		snapshot, err := sharedlog.DecodeSnapshot(data)
		if err != nil {
			return err
		}
		if s.seen, s.next, err = readState(snapshot.State); err != nil {
			return err
		}
	} else if !errors.Is(err, sharedlog.ErrAbsent) {
		return err
	}
	s.numbers = s.manifest.Numbers[s.name]
	s.generations = []*generation{{after: published, first: s.next, next: s.next}}
	for at := max(1, s.journal.First()); at <= tail && ctx.Err() == nil; at++ {
		data, err := s.journal.Get(ctx, at)
		if err != nil {
			return err
		}
		s.tail = at
		b, err := readSlot(data)
		if err != nil {
			return fmt.Errorf("slot %d: %w", at, err)
		}
		s.takeIn(b, at > published)
		s.publishWhenDue(nil, b.arrival, false)
	}
	s.tail = tail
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
	s.end()
	close(s.sealing)
	s.working.Wait()
	return s.journal.Close()
}
