package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dongne/full/internal/bucket"
	"dongne/full/internal/disk"
	"dongne/full/internal/wait"
)

// swap calls change with a copy of the newest manifest, and writes the modified copy conditionally.
// If the write's outcome is unknown, or another process wrote first, swap reads the manifest and
// calls change again. The function change must therefore detect that an earlier attempt has already
// taken effect. If change returns errUnchanged, swap succeeds without writing.
func (c *Catalog) swap(ctx context.Context, change func(m *Manifest) error) error {
	select {
	case c.swapLock <- struct{}{}:
		defer func() { <-c.swapLock }()
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	var lastErr error
	for attempt := range maxSwapAttempts {
		if attempt > 0 {
			if err := c.backOff(ctx, attempt); err != nil {
				return errors.Join(err, lastErr)
			}
			if _, err := c.Refresh(ctx); err != nil {
				lastErr = err
				continue
			}
		}
		current := c.current()
		next := current.manifest.nextVersion(c.random())
		if err := change(next); errors.Is(err, errUnchanged) {
			return nil
		} else if err != nil {
			return err
		}
		data, err := next.encode()
		if err != nil {
			return err
		}
		tag, err := c.bucket.Put(ctx, manifestName, data, bucket.When{Tag: current.tag})
		if err == nil {
			c.storeIfNewer(taggedManifest{next, tag})
			return nil
		}
		if disk.IsFull(err) {
			return err
		}
		lastErr = err
	}
	return fmt.Errorf("catalog: gave up after %d attempts: %w", maxSwapAttempts, lastErr)
}

// backOff waits for a random time that grows with each attempt, so that all competing processes
// eventually succeed.
func (c *Catalog) backOff(ctx context.Context, attempt int) error {
	limit := wait.Backoff{Min: minBackoff, Max: maxBackoff}.Delay(attempt)
	return wait.Sleep(ctx, time.Duration(c.random()%uint64(limit)))
}

// PendingSplit is a split to add. The catalog sets its ID and Bytes.
type PendingSplit struct {
	Split
	Data []byte
}

// Resume returns a writer's last published slot. A process must call it after opening a journal and
// before building splits. An earlier process might still have a publication in flight. To make that
// publication's conditional write fail, Resume writes a new version of the manifest with the same
// contents.
func (c *Catalog) Resume(ctx context.Context, writer string) (upto uint64, err error) {
	err = c.swap(ctx, func(*Manifest) error { return nil })
	return c.Manifest().Published[writer], err
}

// Publish adds the splits that contain a writer's journal slots in the range (after, upto]. It does
// nothing if these slots are already published. Pass no splits if the slots have no lines to keep.
// A writer's name must always refer to the same journal.
//
// Publish fails with [ErrOutOfSequence] if the writer's last published slot is less than upto, but
// differs from the argument after. In that case an earlier call succeeded although its response was
// lost, and the caller must leave out that call's lines. This cannot happen to a writer that starts
// with Resume and retries failed calls unchanged.
func (c *Catalog) Publish(ctx context.Context, writer string, after, upto uint64, splits []PendingSplit) error {
	if upto <= after {
		panic(fmt.Sprintf("catalog: Publish called with an empty slot range: after %d, up to %d",
			after, upto))
	}
	return c.addSplits(ctx, splits, func(m *Manifest, _ []Split) error {
		switch last := m.Published[writer]; {
		case last >= upto:
			return errUnchanged
		case last != after:
			return fmt.Errorf(
				"%w: writer %s has published up to slot %d, but these splits cover slots %d to %d",
				ErrOutOfSequence, writer, last, after+1, upto)
		}
		m.Published[writer] = upto
		delete(m.Numbers, writer)
		return nil
	})
}

// Replace replaces the old splits with merged ones, or just drops them if merged is empty. It fails
// with [ErrGone], and changes nothing, if an old split is no longer in the manifest.
func (c *Catalog) Replace(ctx context.Context, old []string, merged []PendingSplit) error {
	return c.addSplits(ctx, merged, func(m *Manifest, added []Split) error {
		// If the merged splits are already listed, an earlier attempt of this swap succeeded.
		if len(added) > 0 && m.lists(added[0].ID) {
			return errUnchanged
		}
		for _, id := range old {
			i := slices.IndexFunc(m.Splits, func(s Split) bool { return s.ID == id })
			if i < 0 {
				return fmt.Errorf("%w: %s", ErrGone, id)
			}
			m.Splits = slices.Delete(m.Splits, i, i+1)
			m.Dropped = append(m.Dropped, Dropped{ID: id, At: c.now().UnixNano()})
		}
		return nil
	})
}

// Drop removes a split whose lines are no longer wanted. It is like Replace without merged splits,
// but also works on a full disk. There it deletes the split's file first, to make space for the new
// manifest. Queries report the file as missing until a call of Drop succeeds.
func (c *Catalog) Drop(ctx context.Context, id string) error {
	err := c.Replace(ctx, []string{id}, nil)
	if !disk.IsFull(err) {
		return err
	}
	if err := c.bucket.Delete(ctx, splitsPrefix+id); err != nil {
		return err
	}
	return c.Replace(ctx, []string{id}, nil)
}

// lists reports whether a split is in Splits or Dropped.
func (m *Manifest) lists(id string) bool {
	return slices.ContainsFunc(m.Splits, func(s Split) bool { return s.ID == id }) ||
		slices.ContainsFunc(m.Dropped, func(d Dropped) bool { return d.ID == id })
}

// addSplits uploads splits, and then makes one swap that both calls change and adds the splits. An
// upload is expensive, so addSplits first tries change on a copy of the current manifest. It
// uploads nothing if that call fails or returns errUnchanged.
func (c *Catalog) addSplits(
	ctx context.Context, splits []PendingSplit, change func(m *Manifest, added []Split) error,
) error {
	for range maxUploadAttempts {
		m, err := c.Refresh(ctx)
		if err != nil {
			return err
		}
		if err := change(m.nextVersion(0), nil); errors.Is(err, errUnchanged) {
			return nil
		} else if err != nil {
			return err
		}
		added, err := c.upload(ctx, m.Version, splits)
		if err != nil {
			return err
		}
		err = c.swap(ctx, func(m *Manifest) error {
			if err := change(m, added); err != nil {
				return err
			}
			for _, s := range added {
				if version, _ := parseVersion(s.ID); version < m.Floor {
					return errBelowFloor
				}
			}
			m.Splits = append(m.Splits, added...)
			return nil
		})
		if !errors.Is(err, errBelowFloor) {
			return err
		}
	}
	return fmt.Errorf("catalog: %w in each of %d attempts; the time limit is %v",
		errBelowFloor, maxUploadAttempts, c.grace)
}

// upload stores the splits' files under new IDs. It does not add them to the manifest.
func (c *Catalog) upload(ctx context.Context, version uint64, splits []PendingSplit) ([]Split, error) {
	var added []Split
	for _, n := range splits {
		s := n.Split
		s.ID, s.Bytes = newID(version, c.random()), int64(len(n.Data))
		if _, err := c.bucket.Put(ctx, splitsPrefix+s.ID, n.Data, bucket.When{}); err != nil {
			return nil, fmt.Errorf("catalog: upload: %w", err)
		}
		added = append(added, s)
	}
	return added, nil
}
