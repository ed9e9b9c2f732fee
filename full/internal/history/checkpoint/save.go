package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"dongne/full/internal/history"
	"dongne/full/internal/metrics"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wait"
)

const (
	// slotBytes is added to the amount of unsaved data for each slot since the last checkpoint.
	// Replaying a slot takes about as long as replaying this many bytes of history. Because slots
	// are counted, the startup time stays limited even if the slots add nothing to the history.
	slotBytes = 64

	// These are multiples of the amount of unsaved data at which a checkpoint is due.
	throttleFactor = 2 // at this multiple, Throttle waits for the checkpoint in progress
	failFactor     = 8 // at this multiple, a failed save stops the service, to limit its memory

	retryPause = 5 * time.Second
)

// A logPosition records how far a log has been applied.
type logPosition struct {
	batch  *sharedlog.Batch // the last slot, or nil if none has been applied since Open
	clock  sharedlog.Clock
	loaded *sharedlog.Snapshot // the position in the checkpoint that Open loaded, or nil
}

func (p logPosition) snapshot() *sharedlog.Snapshot {
	if p.batch == nil {
		return cmp.Or(p.loaded, &sharedlog.Snapshot{})
	}
	b := *p.batch
	b.Commands = slices.Clone(b.Commands) // Encode modifies the commands
	return &sharedlog.Snapshot{
		Position: sharedlog.Position{Slot: b.Slot, Time: b.Time},
		Hash:     sharedlog.Sum(b.Encode()),
		Clock:    p.clock,
	}
}

// Position returns the last applied slot of the log with the given index, for live.Options.Resume.
// The result's State is empty. Do not call Position with Config.Lock held.
func (d *Dir) Position(log int) *sharedlog.Snapshot {
	d.config.Lock.Lock()
	defer d.config.Lock.Unlock()
	return d.logs[log].snapshot()
}

// Applied records that the owner has applied the slot b of the log with the given index. The
// argument clock is the log's clock after that slot. The caller must hold Config.Lock from before
// it applies the slot until Applied returns.
func (d *Dir) Applied(log int, b *sharedlog.Batch, clock sharedlog.Clock) {
	d.logs[log] = logPosition{batch: b, clock: clock}
	d.unsavedSlots.Add(1)
	d.unsavedBytes.Store(int64(d.history.UnsavedBytes()))
	if d.unsavedReaches(1) {
		wait.Wake(d.saveDue)
	}
}

// unsavedReaches reports whether the unsaved data is at least factor times the amount at which a
// checkpoint is due.
func (d *Dir) unsavedReaches(factor int64) bool {
	unsaved := d.unsavedBytes.Load() + slotBytes*d.unsavedSlots.Load()
	return unsaved >= factor*d.dueBytes()
}

// dueBytes returns the amount of unsaved data at which a checkpoint is due.
func (d *Dir) dueBytes() int64 { return max(int64(d.config.SaveBytes), 2*d.stateBytes.Load()) }

// Throttle waits for the checkpoint in progress if slots arrive faster than they can be saved, which
// limits the memory for unsaved history. Call it after Applied, without Config.Lock.
func (d *Dir) Throttle() {
	if !d.unsavedReaches(throttleFactor) {
		return
	}
	d.saveMu.Lock()
	defer d.saveMu.Unlock()
	if d.unsavedReaches(failFactor) && d.Err() == nil {
		if err := d.save(); err != nil {
			d.fail(fmt.Errorf("cannot save the history; free some disk space or repair the disk: %w", err))
		}
	}
}

func (d *Dir) startBackgroundWork() {
	ctx, stop := context.WithCancel(context.Background())
	d.stop = stop
	d.onSignal(ctx, d.saveDue, "cannot save a checkpoint", d.saveIfDue)
	d.onSignal(ctx, d.mergeDue, "cannot merge history files", d.mergeAll)
	d.onSignal(ctx, d.shareDue, "cannot upload the checkpoint to the store", d.share)
	wait.Wake(d.mergeDue)
}

// onSignal starts a goroutine that runs the task whenever it receives from the signal channel. If
// the task fails, the goroutine logs failureMessage and pauses for retryPause.
func (d *Dir) onSignal(ctx context.Context, signal <-chan struct{}, failureMessage string,
	task func(context.Context) error) {
	d.running.Go(func() {
		for {
			select {
			case <-signal:
			case <-ctx.Done():
				return
			}
			err := task(ctx)
			if d.Err() != nil || ctx.Err() != nil {
				return
			}
			if err != nil {
				d.config.Logger.Error(failureMessage, "dir", d.path, "error", err)
				wait.Sleep(ctx, retryPause)
			}
		}
	})
}

func (d *Dir) saveIfDue(context.Context) error {
	if !d.unsavedReaches(1) && !d.saveFailed.Load() {
		return nil
	}
	err := d.Save()
	if err == nil {
		wait.Wake(d.shareDue)
	}
	return err
}

// Save saves a checkpoint now. Do not call it with Config.Lock held. If it fails, the previous
// checkpoint stays valid, no data is lost, and the Dir keeps trying in the background.
func (d *Dir) Save() error {
	d.saveMu.Lock()
	defer d.saveMu.Unlock()
	err := d.save()
	d.saveFailed.Store(err != nil)
	if err != nil {
		wait.Wake(d.saveDue)
	}
	return err
}

// Metrics writes a Prometheus gauge that shows whether any of the directories is failing to save
// checkpoints.
func Metrics(w io.Writer, dirs ...*Dir) {
	failing := slices.ContainsFunc(dirs, func(d *Dir) bool { return d.saveFailed.Load() })
	metrics.Gauge(w, "history_checkpoint_failing",
		"1 while checkpoints cannot be saved in DATA_DIR, otherwise 0. The log has the reason.",
	).Sample(failing)
}

// save saves a checkpoint. The caller must hold d.saveMu. The owner can continue to read and write
// its state while the files are written.
func (d *Dir) save() error {
	start := time.Now()
	if err := d.lockDirectory(); err != nil {
		return err
	}
	d.config.Lock.Lock()
	if err := d.Err(); err != nil {
		d.config.Lock.Unlock()
		return err
	}
	locked := time.Now()
	flush := d.history.Freeze()
	encodeState := d.config.Capture()
	logs := slices.Clone(d.logs)
	slots := d.unsavedSlots.Load()
	replacedRuns := slices.Clone(d.replacedRuns)
	d.config.Lock.Unlock()
	if pause := time.Since(locked); pause > time.Second {
		d.config.Logger.Warn("a snapshot blocked writes for over a second",
			"dir", d.path, "duration", pause.String())
	}

	m := &manifest{format: d.config.Format, salt: d.salt, state: encodeState()}
	for _, log := range logs {
		m.logs = append(m.logs, log.snapshot())
	}
	writer := d.files.newWriter(context.Background())
	if err := flush.Write(writer); err != nil {
		writer.discard()
		if errors.Is(err, history.ErrDamaged) {
			d.fail(err)
		}
		return err
	}
	m.setFiles(flush.Files())

	// The history files are complete, so the memory that held their data can be released even if
	// the manifest cannot be written.
	d.config.Lock.Lock()
	flush.Commit()
	d.unsavedBytes.Store(int64(d.history.UnsavedBytes()))
	d.config.Lock.Unlock()
	wait.Wake(d.mergeDue)

	if err := m.write(d.manifestPath()); err != nil {
		return err
	}
	d.config.Lock.Lock()
	d.replacedRuns = d.replacedRuns[len(replacedRuns):]
	d.config.Lock.Unlock()
	d.unsavedSlots.Add(-slots)
	d.savedPosition = m.logs[0].Position
	d.savedBytes = int64(len(m.state) + m.fileBytes())
	d.stateBytes.Store(int64(len(m.state)))
	d.config.Logger.Debug("checkpoint saved", "dir", d.path, "slot", m.logs[0].Slot,
		"history_bytes", m.fileBytes(), "state_bytes", len(m.state), "took", time.Since(start).String())
	return d.files.remove(replacedRuns)
}

// mergeAll merges index runs until no merge is due. The files of the replaced runs stay on disk
// until the next checkpoint, because the current checkpoint still lists them. If those files are
// large, mergeAll saves a checkpoint immediately to free their space.
func (d *Dir) mergeAll(ctx context.Context) error {
	for {
		d.config.Lock.Lock()
		merge := d.history.PlanMerge()
		d.config.Lock.Unlock()
		if merge == nil {
			return nil
		}
		d.files.setReadAhead(merge.Inputs(), true)
		writer := d.files.newWriter(ctx)
		var err error
		damage := d.Guard(func() { err = merge.Write(writer) })
		if err := cmp.Or(damage, err); err != nil {
			writer.discard()
			d.files.setReadAhead(merge.Inputs(), false)
			return err
		}
		d.config.Lock.Lock()
		merge.Commit()
		d.replacedRuns = append(d.replacedRuns, merge.Inputs()...)
		d.config.Lock.Unlock()
		if int64(merge.InputBytes()) >= d.dueBytes() {
			if err := d.Save(); err != nil {
				return err
			}
			wait.Wake(d.shareDue)
		}
	}
}
