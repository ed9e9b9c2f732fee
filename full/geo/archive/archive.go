// Package archive stores datasets and the timeline that determines which of them is active on each
// date.
//
// [Archive.Add] saves an uploaded file and queues a [Run], which builds a dataset in the
// background. [Archive.Activate] changes the timeline atomically. Readers use a [View], which is an
// immutable snapshot of the timeline. Start reading at [Open].
//
// The data directory contains these files:
//
//	uploads/1              the input of run 1, removed when the run finishes
//	versions/VERSION.geo   a dataset; see package dataset
//	timeline.json          the current timeline, and earlier ones for rollbacks
//	runs.json              the most recent runs
//	*.json.before          the previous copy, used if the current file is damaged
//	*.damaged              a damaged file, set aside for inspection
//	*.tmp                  an unfinished file, removed at the next start
//	LOCK                   held with flock by the process that uses the directory
//
// Every file is written under a temporary name, synced, and then renamed. A killed process or a
// full disk therefore leaves the previous contents intact. An interrupted run restarts from the
// beginning.
package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/geo/dataset"
	"dongne/full/internal/disk"
)

var (
	// ErrNoDataset means that no dataset is active on the requested date.
	ErrNoDataset = errors.New("no dataset is active on this date")
	// ErrInvalidDate means that a date is invalid.
	ErrInvalidDate = errors.New("want a date such as 2026-01-31 or a time such as 2026-01-31T09:00:00Z")
	// ErrNotFound means that a version or a run does not exist.
	ErrNotFound = errors.New("not found")
	// ErrTooManyChanges means that a dataset moves too much land to other regions, or that the
	// repairs of its geometry affect too much land.
	ErrTooManyChanges = errors.New("too many changes")
	// ErrRollback means that the change to roll back was not the last one, or that there is no
	// earlier timeline.
	ErrRollback = errors.New("cannot be undone")
	// ErrTimeline means that the timeline does not allow a dataset to be withdrawn or deleted.
	ErrTimeline = errors.New("conflict with the timeline")
	// ErrUpload means that an upload is truncated or does not match its digest.
	ErrUpload = errors.New("the upload is incomplete or corrupt")
	// ErrTooLarge means that an upload exceeds MaxUploadBytes.
	ErrTooLarge = errors.New("the upload is too large")
	// ErrBusy means that the queue of runs is full.
	ErrBusy = errors.New("too many runs are queued; try again later")
	// ErrDiskFull means that the disk has no space left.
	ErrDiskFull = errors.New("the disk is full")
	// ErrMemory means that a build or a comparison needs more memory than is available.
	ErrMemory = errors.New("out of memory")
)

// Config configures an archive.
type Config struct {
	Dir string
	// Build builds a dataset from an uploaded file. If the process exits before the run finishes,
	// Build is called again for the same file after the restart.
	Build func(ctx context.Context, file io.Reader, o Options,
		progress func(stage string, share float64)) (*dataset.Dataset, error)
	// Compare compares the dataset files at two paths.
	Compare func(ctx context.Context, previous, next string) (Comparison, error)

	MaxChanged    float64 // the share of the land that can be reassigned, unless activation is forced
	MaxRepaired   float64 // the share of the land that repairs can affect, unless activation is forced
	Schedule      Schedule
	Source        string           // the directory whose newest file is built on schedule
	SourceCharset string           // the encoding of that file, or "" if none is declared
	Now           func() time.Time // time.Now by default; its location determines when a day starts
	Logger        *slog.Logger     // discards everything by default
}

// An Archive stores datasets in a directory. Its methods may be called concurrently.
type Archive struct {
	Config
	lock       io.Closer
	ctx        context.Context // canceled by Close
	cancel     context.CancelFunc
	background sync.WaitGroup
	wake       chan struct{} // signals that a run is queued

	view         atomic.Pointer[View]
	datasetCache lruCache[*dataset.Dataset]

	changeMu  sync.Mutex // held while the timeline changes; lock it before mu
	timelines []timeline // the last one is current; guarded by changeMu

	saveMu sync.Mutex // held while runs are written; lock it before mu

	mu            sync.Mutex              // guards the following fields
	versions      map[string]*versionInfo // keyed by version; the value is nil if the file is unreadable
	damaged       map[string]string       // the error of each damaged file
	runs          []*Run                  // newest first
	lastRunID     int                     // the highest run number
	activeUploads int                     // the number of uploads in progress
}

// versionInfo holds the metadata of a version. Unlike the dataset itself, the metadata is always in
// memory.
type versionInfo struct {
	*dataset.Summary
	fileBytes int
}

const (
	versionsDir   = "versions"
	uploadsDir    = "uploads"
	datasetSuffix = ".geo"
	timelineName  = "timeline.json"
	runsName      = "runs.json"
	// maxTimelines limits the timelines that are kept: the current one, and earlier ones for
	// rollbacks. maxEntries limits the datasets in one timeline.
	maxTimelines = 20
	maxEntries   = 1000
)

// MaxLoaded is the number of datasets that an archive holds in memory: the active one, and the
// most recently used other ones.
const MaxLoaded = 3

// Open opens the archive in c.Dir, which it creates if necessary, and restarts interrupted runs.
// It skips damaged files; see [Archive.Damaged].
func Open(c Config) (*Archive, error) {
	a := &Archive{
		Config:       c,
		wake:         make(chan struct{}, 1),
		datasetCache: lruCache[*dataset.Dataset]{capacity: MaxLoaded - 1},
		versions:     map[string]*versionInfo{},
		damaged:      map[string]string{},
	}
	if a.Now == nil {
		a.Now = time.Now
	}
	if a.Logger == nil {
		a.Logger = slog.New(slog.DiscardHandler)
	}
	if err := a.open(); err != nil {
		return nil, fmt.Errorf("archive: open %s: %w", c.Dir, err)
	}
	a.ctx, a.cancel = context.WithCancel(context.Background())
	a.background.Go(func() { a.processRuns(a.ctx) })
	a.background.Go(func() { a.runTicks(a.ctx) })
	return a, nil
}

// open locks the directory and reads its files.
func (a *Archive) open() (err error) {
	for _, dir := range []string{versionsDir, uploadsDir} {
		if err := disk.MkdirAll(filepath.Join(a.Dir, dir), 0o700); err != nil {
			return err
		}
	}
	a.lock, err = disk.LockWithPID(filepath.Join(a.Dir, "LOCK"))
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			a.lock.Close()
		}
	}()
	err = errors.Join(a.loadJSON(timelineName, &a.timelines), a.loadJSON(runsName, &a.runs),
		a.removeLeftovers())
	if err != nil {
		return err
	}
	for _, e := range currentTimeline(a.timelines).Entries {
		a.versions[e.Version] = nil // so that a missing file is reported as damaged
	}
	err = a.inspectAll(nil)
	a.view.Store(a.newView(a.timelines))
	return err
}

// removeLeftovers removes temporary files and the uploads of finished runs. It also sets
// a.lastRunID.
func (a *Archive) removeLeftovers() error {
	unfinished := map[string]bool{}
	for _, r := range a.runs {
		number, _ := strconv.Atoi(r.ID)
		a.lastRunID = max(a.lastRunID, number)
		unfinished[r.ID] = r.State == Running
	}
	return errors.Join(
		removeFiles(a.Dir, isTemporary),
		removeFiles(filepath.Join(a.Dir, versionsDir), isTemporary),
		removeFiles(filepath.Join(a.Dir, uploadsDir), func(name string) bool { return !unfinished[name] }),
	)
}

// Close stops the background work. An unfinished run restarts after the next Open.
func (a *Archive) Close() error {
	a.cancel()
	a.background.Wait()
	return a.lock.Close()
}

// Damaged returns the error of each damaged file, by file name.
func (a *Archive) Damaged() map[string]string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.damaged)
}
