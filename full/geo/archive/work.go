package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"slices"
	"time"
)

// processRuns executes the queued runs one at a time, until ctx is done.
func (a *Archive) processRuns(ctx context.Context) {
	for ctx.Err() == nil {
		if r := a.nextRun(); r != nil {
			a.executeRun(ctx, r)
			continue
		}
		select {
		case <-ctx.Done():
		case <-a.wake:
		}
	}
}

// nextRun returns the oldest unfinished run, or nil.
func (a *Archive) nextRun() *Run {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range slices.Backward(a.runs) {
		if r.State == Running {
			return r
		}
	}
	return nil
}

// executeRun finishes a run, unless the archive is closed first.
//
// executeRun saves the number of attempts before it starts the build, so that a build that crashes
// the service is not retried forever. Such a crash is possible although the build runs in a child
// process. If there is a memory limit that the service cannot read, the build can exceed it and get
// the service killed.
func (a *Archive) executeRun(ctx context.Context, r *Run) {
	a.updateRun(r, func(r *Run) { r.Attempts, r.Stage, r.Stages = r.Attempts+1, "", nil })
	err := fmt.Errorf("the process crashed or was killed %d times during this run", maxAttempts)
	if r.Attempts <= maxAttempts {
		err = a.buildRun(ctx, r)
	}
	if err != nil && ctx.Err() != nil {
		// The archive is closing. That is not a crash, so the attempt does not count.
		a.updateRun(r, func(r *Run) { r.Attempts-- })
		return
	}
	saved := a.updateRun(r, func(r *Run) {
		r.State, r.EndedAt = Done, a.Now()
		if err != nil {
			r.State, r.Error = Failed, err.Error()
		}
		if errors.Is(err, ErrTooManyChanges) {
			r.State = Refused
		}
	})
	if saved {
		os.Remove(a.uploadPath(r.ID)) // if this fails, the next start removes it
	}
	level := slog.LevelInfo
	if r.State != Done {
		// After a scheduled run, the log is the only place where anyone would notice the failure.
		level = slog.LevelWarn
	}
	a.Logger.Log(ctx, level, "run finished",
		"run", r.ID, "state", r.State, "version", r.Version, "error", r.Error)
	a.pruneRuns()
}

// updateRun changes a run, and reports whether the change was saved.
//
// It writes the change to disk before readers can see it. Otherwise, a client could see that the
// run has finished, and activate another version. If the service then crashed before the write, the
// run would restart and activate its own version, which would undo the client's activation.
func (a *Archive) updateRun(r *Run, change func(*Run)) bool {
	a.saveMu.Lock()
	defer a.saveMu.Unlock()
	changed := r.clone()
	change(&changed)
	all := a.Runs()
	for i := range all {
		if all[i].ID == r.ID {
			all[i] = changed
		}
	}
	err := a.saveJSON(runsName, all)
	if err != nil {
		a.Logger.Error("cannot save the runs", "error", err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	*r = changed
	return err == nil
}

// saveRuns writes all runs to disk.
func (a *Archive) saveRuns() error {
	a.saveMu.Lock()
	defer a.saveMu.Unlock()
	return a.saveJSON(runsName, a.Runs())
}

// buildRun builds and stores the dataset of a run, and activates it if that was requested.
func (a *Archive) buildRun(ctx context.Context, r *Run) (err error) {
	defer func() {
		if p := recover(); p != nil {
			a.Logger.Error("panic in a run", "run", r.ID, "panic", p, "stack", string(debug.Stack()))
			err = fmt.Errorf("internal error: %v", p)
		}
	}()
	f, err := os.Open(a.uploadPath(r.ID))
	if err != nil {
		return err
	}
	defer f.Close()
	progress := a.trackProgress(r)
	options, today := r.Options, r.StartedAt.Format(time.DateOnly)
	options.Previous, err = a.previousFile(cmp.Or(options.ValidFrom, today))
	if err != nil {
		return err
	}
	d, err := a.Build(ctx, f, options, progress)
	if err != nil {
		return err
	}
	d.ValidFrom = cmp.Or(r.Options.ValidFrom, d.ValidFrom, today)
	progress("store", 0)
	version, err := a.store(d)
	if err != nil {
		return err
	}
	a.mu.Lock()
	r.Version, r.Findings, r.Options.ValidFrom = version, d.Report.Counts, d.ValidFrom
	a.mu.Unlock()
	if r.Options.Activate {
		progress("activate", 0)
		if err := a.Activate(version, r.Options.Force); err != nil {
			return err
		}
	}
	progress("", 1) // ends the last stage
	return nil
}

// trackProgress returns a function that records the progress of a run and the duration of its stages.
func (a *Archive) trackProgress(r *Run) func(stage string, share float64) {
	var since time.Time
	return func(stage string, share float64) {
		now := a.Now()
		a.mu.Lock()
		defer a.mu.Unlock()
		if stage != r.Stage {
			if r.Stage != "" {
				r.Stages = append(r.Stages, Stage{r.Stage, now.Sub(since).Milliseconds()})
			}
			r.Stage, since = stage, now
		}
		r.Share = share
	}
}

// pruneRuns deletes all but the newest maxRuns runs. It also deletes the datasets of the deleted
// runs, unless a remaining run, the current timeline or an earlier timeline refers to them.
func (a *Archive) pruneRuns() {
	a.changeMu.Lock()
	defer a.changeMu.Unlock()
	needed := map[string]bool{}
	for _, t := range a.timelines {
		for _, e := range t.Entries {
			needed[e.Version] = true
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	pruned := a.runs[min(maxRuns, len(a.runs)):]
	a.runs = slices.Clone(a.runs[:len(a.runs)-len(pruned)])
	for _, r := range a.runs {
		needed[r.Version] = true
	}
	for _, r := range pruned {
		if !needed[r.Version] {
			a.removeVersion(r.Version) // if this fails, the dataset stays listed and can be deleted by hand
		}
	}
}
