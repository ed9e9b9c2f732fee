package archive

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"dongne/full/internal/disk"
)

// Withdraw removes a version from the timeline, so that the preceding version stays active longer.
// Rollback can undo that. Withdraw returns ErrTimeline if the version is not in the timeline, or if
// no dataset would be active today.
func (a *Archive) Withdraw(version string) error {
	a.changeMu.Lock()
	defer a.changeMu.Unlock()
	before, today := currentTimeline(a.timelines).Entries, a.View().Today
	entries := slices.DeleteFunc(slices.Clone(before), func(e Entry) bool { return e.Version == version })
	switch {
	case len(entries) == len(before):
		return fmt.Errorf("archive: withdraw version %q: %w: it is not active on any date",
			version, ErrTimeline)
	case entryOn(before, today) >= 0 && entryOn(entries, today) < 0:
		return fmt.Errorf("archive: withdraw version %s: %w: no dataset would be active today",
			version, ErrTimeline)
	}
	return a.replaceIfReadable(append(a.timelines, timeline{version, entries}))
}

// Delete deletes a version's file. It returns ErrTimeline if the version is in the current
// timeline. If an earlier timeline contains the version, Rollback can no longer restore that
// timeline or any older one.
func (a *Archive) Delete(version string) error {
	a.changeMu.Lock()
	defer a.changeMu.Unlock()
	if !a.hasVersion(version) {
		return fmt.Errorf("archive: delete version %q: %w", version, ErrNotFound)
	}
	obsolete := 0 // the number of old timelines that can no longer be restored
	for i, t := range a.timelines {
		if slices.ContainsFunc(t.Entries, func(e Entry) bool { return e.Version == version }) {
			obsolete = i + 1
		}
	}
	if obsolete > 0 && obsolete == len(a.timelines) {
		return fmt.Errorf("archive: delete version %s: %w: it is still in use; withdraw it first",
			version, ErrTimeline)
	}
	// Save the timelines even if none of them contains the version, because the backup copy,
	// timeline.json.before, might still contain it. If no timeline contains the version, a failure
	// to save is ignored, so that Delete can free space on a full disk.
	if err := a.replaceTimelines(a.timelines[obsolete:]); err != nil && obsolete > 0 {
		return err
	}
	a.mu.Lock()
	err := a.removeVersion(version)
	a.mu.Unlock()
	if err == nil {
		err = disk.SyncDir(filepath.Join(a.Dir, versionsDir))
	}
	if err != nil {
		return fmt.Errorf("archive: delete version %s: %w", version, err)
	}
	return nil
}

// removeVersion deletes a version's file and metadata. The caller holds a.changeMu and a.mu. A
// concurrent reader that finds the file missing must wait for a.mu before it can check the
// metadata. By then the metadata is gone too, so the reader reports the version as deleted rather
// than damaged.
func (a *Archive) removeVersion(version string) error {
	if err := os.Remove(a.path(version)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	delete(a.versions, version)
	delete(a.damaged, version+datasetSuffix)
	return nil
}
