package archive

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"dongne/full/geo/dataset"
)

// Activate adds a version to the timeline at its start date, and replaces any version with the same
// start date.
//
// Unless force is set, Activate first checks how much land the version changes. It returns
// ErrTooManyChanges if the amount exceeds Config.MaxChanged or Config.MaxRepaired, and ErrMemory if
// there is not enough memory for the check.
//
// After an error the timeline is unchanged. The one exception is a disk failure while the timeline
// is being saved, after which the version might be active at the next start.
func (a *Archive) Activate(version string, force bool) error {
	a.changeMu.Lock()
	defer a.changeMu.Unlock()
	d, err := a.loadVerified(version)
	if err != nil {
		return err
	}
	if _, err := time.Parse(time.DateOnly, d.ValidFrom); err != nil {
		return fmt.Errorf("archive: activate version %s: start date %q: %w",
			version, d.ValidFrom, ErrInvalidDate)
	}
	before := currentTimeline(a.timelines).Entries
	entries := withEntry(before, Entry{version, d.ValidFrom})
	if slices.Equal(entries, before) {
		// The timeline already has this version. Refresh the view anyway, because the version's
		// file might have just been repaired, and a view omits versions whose files were damaged.
		a.view.Store(a.newView(a.timelines))
		return nil
	}
	if len(entries) > maxEntries {
		return fmt.Errorf("archive: the timeline is limited to %d datasets; withdraw one first", maxEntries)
	}
	if !force {
		if err := a.checkChanges(d); err != nil {
			return fmt.Errorf("archive: activate version %s: %w", version, err)
		}
	}
	return a.replaceTimelines(append(a.timelines, timeline{version, entries}))
}

// checkChanges returns ErrTooManyChanges if the repairs of d affect too much land, or if d differs
// too much from the dataset that is active on d's start date. The caller holds a.changeMu.
func (a *Archive) checkChanges(d *dataset.Dataset) error {
	if r := d.Report.Repaired; r.Share > a.MaxRepaired {
		return fmt.Errorf("%w: %v; REPAIR_MAX allows %.0f %%; "+
			"fix the defects that the report lists, or force the activation",
			ErrTooManyChanges, r, 100*a.MaxRepaired)
	}
	v := a.View()
	i := entryOn(v.Entries, d.ValidFrom)
	if i < 0 {
		return nil
	}
	previous := v.Entries[i].Version
	previousPath, previousErr := a.verifyFile(previous)
	nextPath, nextErr := a.verifyFile(d.Version)
	if err := errors.Join(previousErr, nextErr); err != nil {
		return err
	}
	changes, err := a.Compare(a.ctx, previousPath, nextPath)
	if errors.Is(err, ErrMemory) {
		return fmt.Errorf("%w; give geo more memory, or force the activation to skip the comparison", err)
	}
	if err != nil {
		return err
	}
	if changes.Changed > a.MaxChanged {
		return fmt.Errorf("%w: %.1f %% of the land would be reassigned compared with version %s; "+
			"CHANGE_MAX allows %.1f %%; check the diff, and force the activation if it is correct",
			ErrTooManyChanges, 100*changes.Changed, previous, 100*a.MaxChanged)
	}
	return nil
}

// Rollback undoes the last change to the timeline. It returns ErrRollback unless that change
// activated or withdrew the given version.
func (a *Archive) Rollback(version string) error {
	a.changeMu.Lock()
	defer a.changeMu.Unlock()
	last := len(a.timelines) - 1
	switch {
	case last < 0 || a.timelines[last].Activated != version:
		return fmt.Errorf("archive: roll back version %q: %w: "+
			"it was not the last one to be activated or withdrawn", version, ErrRollback)
	case last == 0:
		return fmt.Errorf("archive: roll back version %s: %w: there is no earlier timeline",
			version, ErrRollback)
	}
	return a.replaceIfReadable(a.timelines[:last])
}

// replaceIfReadable is like replaceTimelines, but fails if the dataset that would be active today
// cannot be read.
func (a *Archive) replaceIfReadable(timelines []timeline) error {
	entries := currentTimeline(timelines).Entries
	if i := entryOn(entries, a.View().Today); i >= 0 {
		if _, err := a.loadVerified(entries[i].Version); err != nil {
			return err
		}
	}
	return a.replaceTimelines(timelines)
}

// replaceTimelines replaces the history of timelines, whose last element becomes the current
// timeline. It saves the history before readers can see the change, and keeps only the last
// maxTimelines elements.
func (a *Archive) replaceTimelines(timelines []timeline) error {
	timelines = slices.Clone(timelines[max(0, len(timelines)-maxTimelines):])
	v := a.newView(timelines)
	if err := a.saveJSON(timelineName, timelines); err != nil {
		return fmt.Errorf("archive: change the timeline: %w", err)
	}
	a.timelines = timelines
	a.view.Store(v)
	return nil
}
