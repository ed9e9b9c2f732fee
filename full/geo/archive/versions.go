package archive

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dongne/full/geo/dataset"
)

// A Version describes a stored dataset.
type Version struct {
	Version   string   `json:"version"`
	ValidFrom string   `json:"valid_from"`
	Active    bool     `json:"active"`  // it is active today
	Undo      bool     `json:"undo"`    // it was activated or withdrawn last, and can be rolled back
	Regions   int      `json:"regions"` // the number of regions in the finest layer
	Layers    []string `json:"layers"`
	Bytes     int      `json:"bytes"`
	Run       string   `json:"run,omitempty"` // the ID of the run that built it
}

// Versions returns all readable versions, the latest start date first.
func (a *Archive) Versions() []Version {
	view := a.View()
	a.mu.Lock()
	defer a.mu.Unlock()
	all := []Version{}
	for _, info := range a.versions {
		if info == nil {
			continue
		}
		v := Version{
			Version:   info.Version,
			ValidFrom: info.ValidFrom,
			Regions:   info.Layers[0].Regions,
			Bytes:     info.fileBytes,
			Active:    view.active != nil && view.active.Version == info.Version,
			Undo:      view.rollbackVersion == info.Version,
		}
		for _, l := range info.Layers {
			v.Layers = append(v.Layers, l.Name)
		}
		for _, r := range a.runs {
			if r.Version == v.Version {
				v.Run = r.ID
			}
		}
		all = append(all, v)
	}
	slices.SortFunc(all, func(v, w Version) int {
		return strings.Compare(w.ValidFrom+w.Version, v.ValidFrom+v.Version)
	})
	return all
}

func (a *Archive) path(version string) string {
	return filepath.Join(a.Dir, versionsDir, version+datasetSuffix)
}

// Dataset returns the dataset of a version, which need not be in the timeline. It returns
// ErrNotFound if the version does not exist, and dataset.ErrDamaged if its file is damaged.
func (a *Archive) Dataset(version string) (*dataset.Dataset, error) {
	if v := a.View(); v != nil && v.active != nil && v.active.Version == version {
		return v.active.Dataset, nil
	}
	if !a.hasVersion(version) {
		return nil, fmt.Errorf("archive: version %q: %w", version, ErrNotFound)
	}
	return a.datasetCache.get(version, func() (*dataset.Dataset, error) {
		data, err := os.ReadFile(a.path(version))
		if err != nil {
			return nil, a.markUnreadable(version, err)
		}
		d, err := dataset.Decode(data)
		if err != nil {
			return nil, a.markUnreadable(version, err)
		}
		return d, nil
	})
}

// loadVerified is like Dataset, but if the version's file is marked as damaged, it first checks the
// file again, because the file might have been repaired. Other files need no extra check. They were
// verified when the archive found them, and are verified whenever they are read.
func (a *Archive) loadVerified(version string) (*dataset.Dataset, error) {
	a.mu.Lock()
	isReadable := a.versions[version] != nil
	a.mu.Unlock()
	if !isReadable {
		if err := a.inspectVersion(version); err != nil {
			return nil, err
		}
	}
	return a.Dataset(version)
}

func (a *Archive) hasVersion(version string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, ok := a.versions[version]
	return ok
}

// isVersion reports whether name has the form of a version, which is 12 hexadecimal digits.
func isVersion(name string) bool {
	return len(name) == 12 && strings.Trim(name, "0123456789abcdef") == ""
}

// inspectVersion verifies a version's file, and records either its metadata or the damage. The
// caller holds a.changeMu, so that the version cannot be deleted meanwhile.
func (a *Archive) inspectVersion(version string) error {
	var info *versionInfo
	err := fs.ErrNotExist
	if isVersion(version) {
		info, err = a.readVersionInfo(version)
	}
	if err != nil {
		return a.markUnreadable(version, err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.versions[version] = info
	delete(a.damaged, version+datasetSuffix)
	return nil
}

// readVersionInfo verifies a version's entire file, and returns its metadata.
func (a *Archive) readVersionInfo(version string) (*versionInfo, error) {
	f, err := os.Open(a.path(version))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	s, err := dataset.Inspect(f, int(info.Size()))
	if err == nil && s.Version != version {
		err = fmt.Errorf("%w: the file contains version %s", dataset.ErrDamaged, s.Version)
	}
	return &versionInfo{s, int(info.Size())}, err
}

// markUnreadable records that reading a version failed with err, and returns the error to report.
// If the file is missing and the archive has no record of the version, nothing is recorded, and the
// result is ErrNotFound. The active version stays usable, because it is in memory.
func (a *Archive) markUnreadable(version string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		if !a.hasVersion(version) {
			return fmt.Errorf("archive: version %q: %w", version, ErrNotFound)
		}
		err = fmt.Errorf("%w: its file is missing", dataset.ErrDamaged)
	}
	a.recordDamage(version+datasetSuffix, err)
	if v := a.View(); v == nil || v.active == nil || v.active.Version != version {
		a.mu.Lock()
		a.versions[version] = nil
		a.mu.Unlock()
	}
	return fmt.Errorf("archive: version %s: %w", version, err)
}

// recordDamage records a damaged file, and logs each distinct error once.
func (a *Archive) recordDamage(file string, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.damaged[file] != err.Error() {
		a.damaged[file] = err.Error()
		a.Logger.Error("damaged file", "dir", a.Dir, "file", file, "error", err)
	}
}

// inspectAll verifies the files of all versions. If the file of the active edition is damaged, it
// is rewritten from memory.
func (a *Archive) inspectAll(active *Edition) error {
	files, err := os.ReadDir(filepath.Join(a.Dir, versionsDir))
	a.mu.Lock()
	versions := slices.Collect(maps.Keys(a.versions))
	a.mu.Unlock()
	for _, f := range files {
		if version := strings.TrimSuffix(f.Name(), datasetSuffix); isVersion(version) {
			versions = append(versions, version)
		}
	}
	slices.Sort(versions)
	for _, version := range slices.Compact(versions) {
		if a.inspectVersion(version) != nil && active != nil && active.Version == version {
			_, storeErr := a.storeLocked(active.Dataset)
			err = errors.Join(err, storeErr)
		}
	}
	return err
}

// store writes a dataset's file and returns its version. It also caches the dataset, which is
// usually activated next.
func (a *Archive) store(d *dataset.Dataset) (version string, err error) {
	a.changeMu.Lock()
	defer a.changeMu.Unlock()
	return a.storeLocked(d)
}

// storeLocked is like store, but the caller holds a.changeMu.
func (a *Archive) storeLocked(d *dataset.Dataset) (version string, err error) {
	file, stored := dataset.Encode(d), *d
	stored.Version = dataset.VersionOf(file)
	if err := writeFile(a.path(stored.Version), bytes.NewReader(file), nil); err != nil {
		return "", fmt.Errorf("archive: store version %s: %w", stored.Version, err)
	}
	a.datasetCache.get(stored.Version, func() (*dataset.Dataset, error) { return &stored, nil })
	return stored.Version, a.inspectVersion(stored.Version)
}
