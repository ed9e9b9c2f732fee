package archive

import (
	"context"
	"errors"
)

// A Comparison describes the changes from one dataset to another.
type Comparison struct {
	Changed float64 // the share of the land that is reassigned, from 0 to 1
	Diff    []byte  // all changes, as JSON
}

// Diff compares two versions without loading them into this process. It returns ErrNotFound,
// dataset.ErrDamaged or ErrMemory if it cannot compare them.
func (a *Archive) Diff(ctx context.Context, from, to string) (Comparison, error) {
	a.changeMu.Lock()
	fromPath, fromErr := a.verifyFile(from)
	toPath, toErr := a.verifyFile(to)
	a.changeMu.Unlock()
	if err := errors.Join(fromErr, toErr); err != nil {
		return Comparison{}, err
	}
	return a.Compare(ctx, fromPath, toPath)
}

// StartDate returns the first day of a version. It returns ErrNotFound or dataset.ErrDamaged if the
// version cannot be read.
func (a *Archive) StartDate(version string) (string, error) {
	a.mu.Lock()
	info := a.versions[version]
	a.mu.Unlock()
	if info != nil {
		return info.ValidFrom, nil
	}
	d, err := a.Dataset(version)
	if err != nil {
		return "", err
	}
	return d.ValidFrom, nil
}

// previousFile returns the path of the dataset that is active on a day. A new dataset that starts
// on that day takes its region IDs from this file. For a day before the timeline starts, the result
// is the path of the first dataset. It is "" if the timeline is empty.
func (a *Archive) previousFile(day string) (string, error) {
	a.changeMu.Lock()
	defer a.changeMu.Unlock()
	entries := a.View().Entries
	if len(entries) == 0 {
		return "", nil
	}
	return a.verifyFile(entries[max(0, entryOn(entries, day))].Version)
}

// verifyFile checks the file of a version and returns its path. If the file is damaged and belongs
// to the active dataset, verifyFile rewrites it from memory. The caller holds a.changeMu.
func (a *Archive) verifyFile(version string) (string, error) {
	err := a.inspectVersion(version)
	active := a.View().active
	if err != nil && active != nil && active.Version == version {
		_, err = a.storeLocked(active.Dataset)
	}
	return a.path(version), err
}
