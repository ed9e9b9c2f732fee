package store

import (
	"context"
	"errors"
	"slices"

	"dongne/full/internal/wait"
	"dongne/full/logs/catalog"
	"dongne/full/logs/split"
)

// A split from release 0.6.0 or earlier has the words of the Go version that built that release. For
// example, Go 1.27 indexed "order\U0002EBF0alpha" as one word, whereas package line finds two. The
// file does not show which version wrote it.
//
// Invariant: searches and deletions use a split's index only if catalog.IndexIsCurrent is true, and
// otherwise scan the split. The code in this file makes that true for all splits, in the background.

// maxSplitsPerCheck is the number of splits that are checked before the progress is saved.
const maxSplitsPerCheck = 32

// reindexLoop checks older splits until the store is closed. It keeps running after the last one,
// because a process of an older release may share the bucket.
func (s *Store) reindexLoop() {
	visited := map[string]bool{}
	for s.closeCtx.Err() == nil {
		more, err := s.reindex(s.closeCtx, visited)
		if err != nil && s.closeCtx.Err() == nil {
			s.options.Logger.Warn("cannot check the indexes of older splits", "error", err)
		}
		if err != nil || !more {
			wait.Sleep(s.closeCtx, mergeInterval)
		}
	}
}

// reindex checks the newest splits whose index may be outdated, and reports whether there were any.
// It adds them to visited, so that it does not read a damaged split again.
func (s *Store) reindex(ctx context.Context, visited map[string]bool) (bool, error) {
	isDone := func(o catalog.Split) bool { return s.catalog.IndexIsCurrent(o.ID) || visited[o.ID] }
	pending := slices.DeleteFunc(slices.Clone(s.currentManifest().Splits), isDone)
	if len(pending) == 0 {
		return false, nil
	}
	if err := s.catalog.LoadChecked(ctx); err != nil {
		return false, err
	}
	pending = newestFirst(slices.DeleteFunc(pending, isDone))
	if len(pending) == 0 {
		return false, nil
	}
	batch := pending[:min(len(pending), maxSplitsPerCheck)]
	var unchanged []string
	var errs []error
	for _, info := range batch {
		affected, err := s.hasNewWordRune(ctx, info.ID)
		if affected {
			_, err = s.rewrite(ctx, split.Merge, chooseByID(info.ID))
		}
		if isDamage(err) {
			s.options.Logger.Error("a split is damaged", "split", info.ID, "error", err)
		} else if err != nil {
			errs = append(errs, err)
			continue
		}
		visited[info.ID] = true
		if !affected && err == nil {
			unchanged = append(unchanged, info.ID)
		}
	}
	errs = append(errs, s.catalog.MarkChecked(ctx, unchanged))
	if err := errors.Join(errs...); err != nil {
		return false, err
	}
	s.options.Logger.Info("checked the indexes of older splits", "left", len(pending)-len(batch))
	return true, nil
}

// hasNewWordRune reports whether a split has a character that Go 1.27 indexed differently. It
// verifies all checksums first, as a rewrite does.
func (s *Store) hasNewWordRune(ctx context.Context, id string) (bool, error) {
	data, err := s.catalog.Read(ctx, id, 0, -1)
	if err == nil {
		err = split.Verify(data)
	}
	if err != nil {
		return false, err
	}
	file, err := split.OpenBytes(data)
	if err != nil {
		return false, err
	}
	return file.HasNewWordRune(ctx)
}
