package store

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"

	"dongne/full/logs/query"
)

// HasField reports whether any line in a time range has the field with the given path. If from and
// to are both 0, it checks all lines. It skips unreadable splits. Usually the metadata of the
// newest block is enough, and no lines are read.
func (s *Store) HasField(ctx context.Context, path string, from, to int64) (bool, error) {
	run, ctx, finish := s.startQuery(ctx, query.Has(path), from, to)
	defer finish()
	targets, err := run.targets(ctx)
	if err != nil {
		return false, cmp.Or(cancelCause(ctx), err)
	}
	slices.SortStableFunc(targets, func(a, b target) int { return cmp.Compare(b.max, a.max) })
	var found atomic.Bool
	// Check the newest target first, because it usually has the field. Then check the other targets
	// in concurrent batches.
	for batchSize := 1; len(targets) > 0 && !found.Load() && ctx.Err() == nil; batchSize = maxTargetsPerRound {
		batch := targets[:min(batchSize, len(targets))]
		targets = targets[len(batch):]
		runParallel(run.concurrency, len(batch), func(_, i int) {
			run.runStep(ctx, batch[i].split.ID, func() {
				if run.hasField(ctx, batch[i], path) {
					found.Store(true)
				}
			})
		})
	}
	return found.Load(), cancelCause(ctx)
}

// hasField reports whether a line of the target has the field. If the target is an unopened split,
// hasField opens it and checks its blocks.
func (run *queryRun) hasField(ctx context.Context, tgt target, path string) bool {
	if tgt.view == nil {
		return slices.ContainsFunc(run.expandSplit(ctx, tgt), func(inner target) bool {
			return run.hasField(ctx, inner, path)
		})
	}
	has, err := tgt.view.HasField(ctx, &run.filter, path)
	return has && err == nil
}
