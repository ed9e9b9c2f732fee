package archive

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"dongne/internal/disk"
)

// Withdraw takes a version out of the timeline: what holds before its first day holds on. Rollback undoes that, too. It is refused if nothing would
// hold today any more (ErrTimeline).
func (a *Archive) Withdraw(version string) error {
	a.changeMu.Lock()
	defer a.changeMu.Unlock()
	before, today := currentTimeline(a.timelines).Entries, a.View().Today
	entries := slices.DeleteFunc(slices.Clone(before), func(e Entry) bool { return e.Version == version })
	switch {
	case len(entries) == len(before):
		return fmt.Errorf("archive: withdraw version %q: %w: it is not active on any date", version, ErrTimeline)
	case entryOn(before, today) >= 0 && entryOn(entries, today) < 0:
		return fmt.Errorf("archive: withdraw version %s: %w: no dataset would be active today",
			version, ErrTimeline)
	}
	return a.replaceIfReadable(append(a.timelines, timeline{version, entries}))
}

// Delete removes a version that holds on no day; one that does is refused (ErrTimeline). What was before that cannot be rolled back to any more.
func (a *Archive) Delete(version string) error {
	a.changeMu.Lock()
	defer a.changeMu.Unlock()
	if !a.hasVersion(version) {
		return fmt.Errorf("archive: delete version %q: %w", version, ErrAbsent)
	}
	obsolete := 0 // timelines, up to the last one that has it
	for i, t := range a.timelines {
		if slices.ContainsFunc(t.Entries, func(e Entry) bool { return e.Version == version }) {
			obsolete = i + 1
		}
	}
	if obsolete > 0 && obsolete == len(a.timelines) {
		return fmt.Errorf("archive: delete version %s: %w: it is still in use; withdraw it first",
			version, ErrTimeline)
	}
	// Where no timeline has it, this is for timeline.json.before alone, and a full disk is no hindrance.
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

// removeVersion removes a version. The caller has locked change, and mu: whoever misses the file meanwhile asks then whether it should be there.
func (a *Archive) removeVersion(version string) error {
	if err := os.Remove(a.path(version)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	delete(a.versions, version)
	delete(a.damaged, version+datasetSuffix)
	return nil
}
