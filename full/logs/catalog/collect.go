package catalog

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/disk"
)

// Collect deletes unused files, and returns how many it deleted. It deletes the file of a dropped
// split after one grace period, and an abandoned upload after one or two grace periods. Call it
// periodically. Any number of processes can call it concurrently.
func (c *Catalog) Collect(ctx context.Context) (deleted int, err error) {
	if _, err := c.Refresh(ctx); err != nil {
		return 0, err
	}
	expired, err := c.expireDropped(ctx)
	// On a full disk, the expired splits stay in Manifest.Dropped, but their files are deleted.
	if err != nil && !disk.IsFull(err) {
		return 0, err
	}
	files, err := c.bucket.List(ctx, splitsPrefix)
	if err != nil {
		return 0, err
	}
	m := c.Manifest()
	listed := map[string]bool{}
	for _, s := range m.Splits {
		listed[s.ID] = true
	}
	for _, d := range m.Dropped {
		listed[d.ID] = !expired[d.ID]
	}
	var failures []error
	for _, f := range files {
		id := strings.TrimPrefix(f.Name, splitsPrefix)
		version, isSplit := parseVersion(id)
		mayBeUploading := version >= m.Floor && !expired[id]
		if !isSplit || listed[id] || mayBeUploading {
			continue
		}
		if err := c.bucket.Delete(ctx, f.Name); err != nil {
			failures = append(failures, err)
			continue
		}
		deleted++
	}
	return deleted, errors.Join(failures...)
}

// expireDropped removes the splits whose grace period is over from Manifest.Dropped, and returns
// their IDs. Such splits cannot be added again, so their files can be deleted even if their version
// is not below Floor. expireDropped also raises Floor, once per grace period.
func (c *Catalog) expireDropped(ctx context.Context) (expired map[string]bool, err error) {
	err = c.swap(ctx, func(m *Manifest) error {
		now := c.now().UnixNano()
		graceIsOver := func(at int64) bool { return time.Duration(now-at) >= c.grace }
		expired = map[string]bool{}
		m.Dropped = slices.DeleteFunc(m.Dropped, func(d Dropped) bool {
			if graceIsOver(d.At) {
				expired[d.ID] = true
			}
			return graceIsOver(d.At)
		})
		if graceIsOver(m.Mark.At) {
			m.Floor = m.Mark.Version
			m.Mark = Mark{Version: m.Version, At: now}
		} else if len(expired) == 0 {
			return errUnchanged
		}
		return nil
	})
	return expired, err
}
