package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/bucket"
)

const (
	damagedName = "manifest.damaged" // Rebuild saves a damaged manifest under this name
	// rebuildVersionGap is added to the highest version in any file name, to get the rebuilt
	// manifest's version. That version should be higher than the lost manifest's version, which is
	// unknown.
	rebuildVersionGap = 1 << 20
)

// ErrLost means that the manifest is damaged, or is missing although there are splits. [Rebuild]
// creates a new one.
var ErrLost = errors.New("the manifest is missing or damaged")

// File describes a split's file in the bucket.
type File struct {
	ID       string
	Bytes    int64
	Modified time.Time
}

// Files returns all split files, newest first, whether or not the manifest lists them.
func Files(ctx context.Context, b bucket.Bucket) ([]File, error) {
	objects, err := b.List(ctx, splitsPrefix)
	var files []File
	for _, o := range objects {
		if id := strings.TrimPrefix(o.Name, splitsPrefix); isSplitID(id) {
			files = append(files, File{id, o.Bytes, o.Modified})
		}
	}
	slices.SortFunc(files, func(a, b File) int {
		va, _ := parseVersion(a.ID)
		vb, _ := parseVersion(b.ID)
		return cmp.Or(cmp.Compare(vb, va), b.Modified.Compare(a.Modified), cmp.Compare(a.ID, b.ID))
	})
	return files, err
}

func isSplitID(id string) bool {
	_, ok := parseVersion(id)
	return ok
}

// Rebuild replaces a lost manifest. It builds the new manifest from these arguments:
//
//   - splits are the splits whose files already exist.
//   - added are new splits, which Rebuild uploads.
//   - redundant has the IDs of the files to mark as dropped.
//   - lastLines maps each writer to the number of its last line that is in a split, so that the
//     writer does not publish those lines again.
func Rebuild(
	ctx context.Context, b bucket.Bucket, o Options, splits []Split, added []PendingSplit, redundant []string,
	lastLines map[string]uint64,
) error {
	c := newCatalog(b, o)
	old, tag, err := b.Get(ctx, manifestName, 0, -1)
	when := bucket.When{Tag: tag}
	if errors.Is(err, bucket.ErrAbsent) {
		when = bucket.When{Absent: true}
	} else if err != nil {
		return err
	} else if _, err := decode(old); err == nil {
		return nil // another process has rebuilt it
	} else if _, err := b.Put(ctx, damagedName, old, bucket.When{}); err != nil {
		return err
	}
	now, version := c.now().UnixNano(), uint64(0)
	m := &Manifest{
		Format:    formatDeletions,
		Splits:    slices.Clone(splits),
		Published: map[string]uint64{},
		Numbers:   lastLines,
	}
	for _, s := range splits {
		v, _ := parseVersion(s.ID)
		version = max(version, v)
	}
	for _, id := range redundant {
		v, _ := parseVersion(id)
		version = max(version, v)
		m.Dropped = append(m.Dropped, Dropped{ID: id, At: now})
	}
	m.Version = version + rebuildVersionGap
	m.Mark = Mark{Version: m.Version, At: now}
	written, err := c.upload(ctx, m.Version, added)
	if err != nil {
		return err
	}
	m.Splits = append(m.Splits, written...)
	data, err := m.nextVersion(c.random()).encode()
	if err != nil {
		return err
	}
	_, err = b.Put(ctx, manifestName, data, when)
	if err != nil && !errors.Is(err, bucket.ErrPrecondition) {
		return fmt.Errorf("catalog: rebuild the manifest: %w", err)
	}
	return nil
}

// Adopt records that a writer has published its slots up to and including upto. A rebuilt manifest
// lacks this information. Adopt fails with [ErrOutOfSequence] if the manifest already has a
// different last slot for the writer.
func (c *Catalog) Adopt(ctx context.Context, writer string, upto uint64) error {
	return c.swap(ctx, func(m *Manifest) error {
		if last, ok := m.Published[writer]; ok && last != upto {
			return fmt.Errorf("%w: writer %s has published up to slot %d, not %d",
				ErrOutOfSequence, writer, last, upto)
		} else if ok {
			return errUnchanged
		}
		m.Published[writer] = upto
		return nil
	})
}
