// Package checkpoint keeps the history of a state machine in a directory, so that neither its memory
// use nor its startup time grows with its log. A checkpoint consists of:
//
//   - the files of a [history.Store],
//   - the live state, such as accounts or rooms, in an encoding that its owner chooses, and
//   - for each log, the last slot that was applied to that history and live state.
//
// All of this is derived from the logs, which must never be trimmed. If the directory is missing or
// damaged, or has another format, the owner (the service whose state is saved) starts empty and
// replays the logs.
//
// An owner uses a [Dir] like this:
//
//	dir, err := checkpoint.Open(ctx, config) // calls config.Load
//	log, err := live.Start(ctx, engine, machine, live.Options{Resume: dir.Position(0)})
//
//	// in the machine's Apply, which also runs during live.Start:
//	mu.Lock()
//	err := dir.Guard(func() { results = state.Apply(batch) })
//	dir.Applied(0, batch, clock)
//	mu.Unlock()
//	dir.Throttle()
//
//	// to read:
//	mu.RLock()
//	err := dir.Guard(func() { page = state.Statement(account) })
//	mu.RUnlock()
//
//	log.Close()
//	dir.Close() // saves a last checkpoint
//
// Start reading at [Open], and then read save.go. manifest.go describes the files. share.go uploads
// a checkpoint to a shared store, from which a process without a checkpoint downloads it.
package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"dongne/full/internal/disk"
	"dongne/full/internal/history"
	"dongne/full/internal/history/header"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
)

const (
	// DirName is the subdirectory of a data directory that contains all of its checkpoints.
	DirName = header.DirName
	// SaveBytes is the default for Config.SaveBytes.
	SaveBytes = 16 << 20

	// verifyOnOpenBytes is the largest total size of the history files for which Open verifies all
	// checksums. In a larger history, damage is found only when the damaged data is read.
	verifyOnOpenBytes = 128 << 20
)

// Config configures a Dir. RebuildIfAhead and the fields after it are optional.
type Config struct {
	// DataDir and Name select the directory, which is DataDir/history/Name. If another process is
	// using that directory, a number is added to the name.
	DataDir, Name string
	// Format identifies the encoding of the live state and of the history. Change it whenever
	// either encoding changes. A checkpoint with another format is discarded.
	Format string
	// Logs are the engines of the logs that the owner applies. If the first engine implements
	// [Remote], the Dir uses that engine to share checkpoints with other processes.
	Logs []live.Engine

	// Load replaces the owner's state with one that is built from the given history and encoded
	// live state. If there is no checkpoint, the history is empty and the state argument is nil. If
	// Load fails for a checkpoint, Open discards that checkpoint and calls Load again with the
	// shared checkpoint or an empty history.
	Load func(h *history.Store, state []byte) error
	// Lock excludes all readers and writers of the owner's state.
	Lock sync.Locker
	// Capture takes a snapshot of the live state, and is called with Lock held. It returns a
	// function that encodes the snapshot, which is called without Lock.
	Capture func() (encode func() []byte)
	// OnFailure tells the owner that it must stop. It is called at most once, on any goroutine, and
	// possibly with Lock held. If the error wraps history.ErrDamaged, the next Open rebuilds the
	// history.
	OnFailure func(error)

	// RebuildIfAhead applies to a checkpoint that includes slots that are not in the logs. By
	// default, Open fails for such a checkpoint. With this option, Open discards the checkpoint.
	// Set it only if the owner has another way to detect or repair a log that has lost slots.
	RebuildIfAhead bool
	// SaveBytes is the amount of unsaved history at which a checkpoint is due. For a large live
	// state, the Dir raises this threshold to twice the size of the live state.
	SaveBytes int
	Logger    *slog.Logger
}

// A Dir is an open checkpoint directory. Its methods are safe for concurrent use.
type Dir struct {
	config Config
	path   string
	// fileLock keeps other processes out of the directory. It is nil while the disk has no space
	// for the directory. saveMu guards it.
	fileLock *os.File
	files    *mappedFiles
	history  *history.Store
	salt     uint32
	failure  atomic.Pointer[error]

	// Config.Lock guards these fields.
	logs         []logPosition
	replacedRuns []string // files that merges have replaced since the last checkpoint began

	unsavedBytes atomic.Int64 // the size of the history that is only in memory
	unsavedSlots atomic.Int64
	stateBytes   atomic.Int64 // the size of the live state in the last checkpoint
	saveFailed   atomic.Bool  // the last attempt to save a checkpoint failed

	// saveMu is held while a checkpoint is saved, and while the checkpoint's files are opened for
	// an upload.
	saveMu    sync.Mutex
	saveDue   chan struct{}
	mergeDue  chan struct{}
	shareDue  chan struct{}
	stop      context.CancelFunc
	running   sync.WaitGroup
	closeOnce func() error

	// These describe the last checkpoint since Open, and are guarded by saveMu.
	savedPosition sharedlog.Position // in the first log
	savedBytes    int64
}

// Open loads the checkpoint from the directory, or from the shared store if the directory has no
// usable checkpoint. It then starts to save new checkpoints in the background. It fails if the
// directory's checkpoint includes slots that are not in the logs; see live.CheckSnapshot. If the
// disk is full, the history stays in memory until it can be saved.
//
// A background save can start before Open returns, so always hold Config.Lock while you use the
// history, even during startup.
func Open(ctx context.Context, config Config) (*Dir, error) {
	config.Logger = cmp.Or(config.Logger, slog.Default())
	config.SaveBytes = cmp.Or(config.SaveBytes, SaveBytes)
	d := &Dir{
		config:   config,
		saveDue:  make(chan struct{}, 1),
		mergeDue: make(chan struct{}, 1),
		shareDue: make(chan struct{}, 1),
	}
	err := d.chooseDirectory()
	d.files = newFiles(d.path)
	switch {
	case err == nil:
		d.clearAbandoned()
		err = d.loadOrReset(ctx)
	case disk.IsFull(err):
		config.Logger.Warn("keeping the history in memory until the disk has space", "error", err)
		err = d.loadEmpty()
	default:
		err = fmt.Errorf("DATA_DIR: %w", err)
	}
	if err != nil {
		return nil, errors.Join(err, d.release())
	}
	d.closeOnce = sync.OnceValue(d.close)
	d.startBackgroundWork()
	return d, nil
}

// errUnusable marks an error which means that the checkpoint must be discarded and rebuilt from the
// logs.
var errUnusable = errors.New("the checkpoint cannot be used")

func unusable(cause error) error { return fmt.Errorf("%w: %w", errUnusable, cause) }

// loadOrReset passes the local checkpoint to the owner. If that checkpoint is missing or unusable,
// it tries the shared checkpoint, and finally passes an empty history.
func (d *Dir) loadOrReset(ctx context.Context) error {
	err := d.load(ctx)
	if !errors.Is(err, errUnusable) {
		return err
	}
	if _, statErr := os.Stat(d.manifestPath()); !errors.Is(statErr, fs.ErrNotExist) {
		d.config.Logger.Warn("rebuilding the history from the log", "dir", d.path, "error", err)
	}
	loaded := d.loadShared(ctx)
	if loaded {
		return nil
	}
	if err := d.clear(); err != nil {
		return fmt.Errorf("DATA_DIR: %w", err)
	}
	return d.loadEmpty()
}

// loadEmpty passes an empty history to the owner.
func (d *Dir) loadEmpty() error {
	d.salt = rand.Uint32()
	d.history = history.Load(d.salt, nil)
	d.logs = make([]logPosition, len(d.config.Logs))
	return d.config.Load(d.history, nil)
}

// load verifies the checkpoint in the directory and passes it to the owner.
func (d *Dir) load(ctx context.Context) error {
	m, err := readManifest(d.manifestPath())
	if err != nil {
		return unusable(err)
	}
	if m.format != d.config.Format || len(m.logs) != len(d.config.Logs) {
		return unusable(fmt.Errorf("it has the format %q and %d logs, want %q and %d",
			m.format, len(m.logs), d.config.Format, len(d.config.Logs)))
	}
	for i, lastApplied := range m.logs {
		advice := "delete " + d.path
		err := live.CheckSnapshot(ctx, d.config.Logs[i], lastApplied, advice)
		mismatch := errors.Is(err, sharedlog.ErrAhead) || errors.Is(err, sharedlog.ErrDamaged)
		if mismatch && d.config.RebuildIfAhead {
			return unusable(fmt.Errorf("the log does not match it at slot %d", lastApplied.Slot))
		}
		if err != nil {
			return err
		}
	}
	files, err := d.files.open(m)
	if err == nil && m.fileBytes() <= verifyOnOpenBytes {
		err = verify(files, m.salt)
	}
	if err != nil {
		return unusable(err)
	}
	d.files.setReadAhead(m.names(), false)
	d.salt = m.salt
	d.history = history.Load(m.salt, files)
	var loadErr error
	damage := catchDamage(func() { loadErr = d.config.Load(d.history, m.state) })
	if err := cmp.Or(damage, loadErr); err != nil {
		return unusable(err)
	}
	d.logs = nil
	for _, lastApplied := range m.logs {
		d.logs = append(d.logs, logPosition{loaded: lastApplied})
	}
	d.stateBytes.Store(int64(len(m.state)))
	return d.files.removeAllExcept(m.names()...)
}

// clear deletes the checkpoint and all of its files.
func (d *Dir) clear() error {
	if err := d.removeManifest(); err != nil {
		return err
	}
	return errors.Join(d.files.close(), d.files.removeAllExcept())
}

func (d *Dir) manifestPath() string { return filepath.Join(d.path, manifestName) }

func (d *Dir) removeManifest() error {
	err := os.Remove(d.manifestPath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Path returns the path of the directory.
func (d *Dir) Path() string { return d.path }

// Close saves a checkpoint if slots have been applied since the last one, and releases the files.
// Close the logs first. Once Close has returned, Guard fails with sharedlog.ErrClosed.
func (d *Dir) Close() error { return d.closeOnce() }

func (d *Dir) close() error {
	d.stop()
	d.running.Wait()
	if d.Err() == nil && d.unsavedSlots.Load() > 0 {
		if err := d.Save(); err != nil {
			d.config.Logger.Warn("cannot save a checkpoint; the next start will be slower", "error", err)
		}
	}
	var err error
	if errors.Is(d.Err(), history.ErrDamaged) {
		// A save that ran during the failure might have written a new manifest.
		err = d.removeManifest()
	}
	d.config.Lock.Lock()
	defer d.config.Lock.Unlock()
	closed := sharedlog.ErrClosed
	d.failure.CompareAndSwap(nil, &closed)
	return errors.Join(err, d.release())
}

// Remove closes the directory without saving a checkpoint, and deletes it. It is for commands that
// replay a log only once.
func (d *Dir) Remove() error {
	d.unsavedSlots.Store(0) // so that Close saves nothing
	return errors.Join(d.Close(), os.RemoveAll(d.path))
}

func (d *Dir) release() error {
	if d.fileLock == nil {
		return nil
	}
	return errors.Join(d.files.close(), d.fileLock.Close())
}
