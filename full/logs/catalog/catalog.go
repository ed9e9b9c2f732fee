// Package catalog tracks which splits (immutable files of log lines) exist in a bucket. Any number
// of writers, mergers and searchers can share the bucket without a database and without contacting
// each other. They agree on a single object, the manifest. It is replaced only by a swap, which is
// a conditional write that succeeds if the manifest has not changed since it was read. The swaps
// therefore put all changes in one order.
//
// Start with [Open], [Catalog] and [Manifest]. The bucket contains:
//
//	manifest.json.gz   the splits, each writer's last published slot, deletions, and Collect's state
//	splits/VERSION-…   immutable files; VERSION is at most the manifest's version when the upload started
//	checked            the IDs of older splits whose index is current; see [Catalog.IndexIsCurrent]
//	probe              an object on which package store tests a remote bucket's conditional writes
//
// # Publishing exactly once
//
// A writer uploads the splits for a range of its journal's slots. It then adds the splits and
// records the new last slot in one swap, which requires that the range starts right after the
// writer's previous last slot. A publication thus takes effect at most once, even if its response
// is lost, it is repeated after a crash, or it arrives late.
//
// # Deleting files without trusting clocks
//
// A file that is not in the manifest might be an upload in progress or an abandoned upload, and the
// two look the same. [Catalog.Collect] tells them apart by raising Manifest.Floor. After that swap,
// a file whose VERSION is below Floor can never be added. A slow writer notices this in its own
// swap, and uploads again under a new name. An unlisted file below Floor is therefore garbage
// forever. Deleting it is safe even if it was found with an outdated manifest or listing, or if the
// delete request is delayed. A file is in one of three states:
//
//	listed                        must not be deleted, unless it has expired and the disk is full
//	not listed, VERSION ≥ Floor   may be an upload in progress, so must not be deleted
//	not listed, VERSION < Floor   any process may delete it, at any time, even repeatedly
//
// The clock decides only when to raise Floor. Floor is raised to the manifest version that was
// current one grace period (Options.Grace) ago.
//
// A split that was replaced or has expired moves from Manifest.Splits to Manifest.Dropped. It can
// never be added again, but its file is retained for the grace period because running queries might
// still read it. This is the only step that relies on the processes' clocks, which must differ by
// less than the grace period.
//
// # Deletions
//
// A deletion is a query whose matching lines must be removed, including lines that arrive later or
// are still in a writer's journal. Deletions are numbered, and each split records the number of the
// last deletion that was applied to it. Any process can thus see which work remains. If a writer
// publishes a split before it has seen a new deletion, the split has a lower number, so the
// deletion is applied to it later. A deletion is removed after 30 days, or earlier by
// [Catalog.Withdraw], but only after it has been applied to every split.
package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"dongne/full/internal/bucket"
)

const (
	defaultGrace      = 15 * time.Minute
	probeBytes        = 64 << 10 // the size of the first read of the manifest, which is usually all of it
	maxManifestReads  = 3        // attempts to read a manifest that arrives damaged
	maxSwapAttempts   = 40
	minBackoff        = 10 * time.Millisecond
	maxBackoff        = time.Second
	maxUploadAttempts = 5 // an upload is repeated if Floor rises above the file's version
)

var (
	// ErrGone means that a split to be replaced is no longer in the manifest.
	ErrGone = errors.New("catalog: a split no longer exists")
	// ErrOutOfSequence means that the new splits do not start right after the writer's last
	// published slot, which is in Manifest.Published.
	ErrOutOfSequence = errors.New("catalog: the splits do not follow the writer's last published slot")

	errUnchanged  = errors.New("nothing to change")
	errBelowFloor = errors.New("an upload took too long")
)

// Options configures a Catalog. Zero fields select the defaults.
type Options struct {
	// Grace is the grace period. The file of a dropped split is retained for this long, for running
	// queries. An upload that takes longer than this might have to be repeated. The default is 15
	// minutes.
	Grace time.Duration
	// Now returns the current time. The default is time.Now.
	Now func() time.Time
	// Random generates file names. The default is rand.Uint64. Two catalogs that use the same
	// sequence of numbers would overwrite each other's files.
	Random func() uint64
}

// Catalog reads and updates the manifest in a bucket. It is safe for concurrent use.
type Catalog struct {
	bucket   bucket.Bucket
	grace    time.Duration
	now      func() time.Time
	random   func() uint64
	swapLock chan struct{} // held during a swap, so that this process's goroutines do not race
	checked  sync.Map      // a set of split IDs; see checkedName

	mu     sync.Mutex
	latest taggedManifest // guarded by mu
}

// taggedManifest is a manifest with the ETag of its object.
type taggedManifest struct {
	manifest *Manifest
	tag      string
}

func newCatalog(b bucket.Bucket, o Options) *Catalog {
	c := &Catalog{
		bucket:   b,
		grace:    cmp.Or(o.Grace, defaultGrace),
		now:      o.Now,
		random:   o.Random,
		swapLock: make(chan struct{}, 1),
		latest:   taggedManifest{manifest: &Manifest{}},
	}
	if c.now == nil {
		c.now = time.Now
	}
	if c.random == nil {
		c.random = rand.Uint64
	}
	return c
}

// Open reads the manifest, or creates one if the bucket is empty. If the error wraps [ErrLost],
// [Rebuild] can repair the bucket.
func Open(ctx context.Context, b bucket.Bucket, o Options) (*Catalog, error) {
	c := newCatalog(b, o)
	_, err := c.Refresh(ctx)
	if errors.Is(err, bucket.ErrAbsent) {
		err = c.create(ctx)
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

// create writes the first manifest. It fails with ErrLost if the bucket has split files but no
// manifest.
func (c *Catalog) create(ctx context.Context) error {
	files, err := c.bucket.List(ctx, splitsPrefix)
	if err != nil {
		return err
	}
	if len(files) == 0 {
		first := &Manifest{
			Format:    format,
			Published: map[string]uint64{},
			Mark:      Mark{Version: 1, At: c.now().UnixNano()},
		}
		data, err := first.nextVersion(c.random()).encode()
		if err != nil {
			return err
		}
		_, err = c.bucket.Put(ctx, manifestName, data, bucket.When{Absent: true})
		// ErrPrecondition means that another process created the manifest first.
		if err != nil && !errors.Is(err, bucket.ErrPrecondition) {
			return err
		}
	}
	// Split files are always written after the manifest. If the bucket has any, then either another
	// process has just created the manifest, or the manifest was lost.
	if _, err = c.Refresh(ctx); errors.Is(err, bucket.ErrAbsent) {
		return fmt.Errorf(
			"%w: catalog: found %d split files but no %s; restore it, or empty the bucket",
			ErrLost, len(files), manifestName)
	}
	return err
}

// Manifest returns the newest manifest that this Catalog has read or written.
func (c *Catalog) Manifest() *Manifest { return c.current().manifest }

func (c *Catalog) current() taggedManifest {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.latest
}

// Refresh reads the manifest again and returns it. If the manifest is unchanged, Refresh costs only
// one small read.
func (c *Catalog) Refresh(ctx context.Context) (*Manifest, error) {
	before := c.current()
	var lastErr error
	for range maxManifestReads {
		// A negative offset reads the last bytes of the object. The read also returns the ETag.
		data, tag, err := c.bucket.Get(ctx, manifestName, -probeBytes, 0)
		if err == nil && tag != "" && tag == before.tag {
			return c.Manifest(), nil
		}
		if err == nil && len(data) == probeBytes { // the file might be longer, so read all of it
			data, tag, err = c.bucket.Get(ctx, manifestName, 0, -1)
		}
		if err != nil {
			return nil, fmt.Errorf("catalog: read the manifest: %w", err)
		}
		m, err := decode(data)
		if err != nil { // the data might have been damaged in transit, so read it again
			lastErr = fmt.Errorf("catalog: cannot load %s: %w", manifestName, err)
			continue
		}
		if m.Version < before.manifest.Version {
			return nil, fmt.Errorf(
				"catalog: %s went back from version %d to %d; restart all processes that use this bucket",
				manifestName, before.manifest.Version, m.Version)
		}
		return c.storeIfNewer(taggedManifest{m, tag}), nil
	}
	return nil, lastErr
}

// storeIfNewer caches a manifest unless a newer one is cached, and returns the newer of the two.
func (c *Catalog) storeIfNewer(loaded taggedManifest) *Manifest {
	c.mu.Lock()
	defer c.mu.Unlock()
	if loaded.manifest.Version >= c.latest.manifest.Version {
		c.latest = loaded
	}
	return c.latest.manifest
}

// Read returns a byte range of a split's file. The arguments offset and length have the same
// meaning as in [bucket.Bucket.Get].
func (c *Catalog) Read(ctx context.Context, id string, offset, length int64) ([]byte, error) {
	data, _, err := c.bucket.Get(ctx, splitsPrefix+id, offset, length)
	return data, err
}
