package store

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"dongne/full/logs/query"
	"dongne/full/logs/split"
)

// Scan selects the lines that [Store.ScanValues] reads.
type Scan struct {
	Query    *query.Query
	From, To int64 // Unix ns, To exclusive; both 0 for all time

	// Needed, if it is not nil, lets the scan skip values that the visitors do not use. It is called
	// concurrently.
	Needed split.Needed

	// If OneIn is greater than 1, the scan reads only a sample of the blocks, about one in every
	// OneIn.
	OneIn int
}

// ScanValues passes every matching line and its time to a visitor function, once and in no
// particular order. It may pass identical lines in a single call, along with the time of each. That
// is common if q.Needed selects few values, because the others are left blank. The scan shares the
// processors with other queries, and holds one block per worker in memory.
//
// It calls newVisitor at most once for each of its workers, and never concurrently. Different
// visitors run concurrently, but none runs after the scan returns. A visitor must not modify or
// retain raw. It also must not block or call the store's methods.
//
// The scan stops at the first error of a visitor and returns it. It also fails if ctx is canceled.
// If too many queries are running, it fails with [ErrTooManyQueries]. If a split is unreadable or
// the deadline of ctx passes, it skips lines, and returns a nil error and an incomplete coverage.
func (s *Store) ScanValues(
	ctx context.Context, q Scan, newVisitor func() func(times []int64, raw []byte) error,
) (Coverage, error) {
	run, ctx, finish := s.startQuery(ctx, q.Query.Root, q.From, q.To)
	defer finish()
	err := run.eachBlock(ctx, func() blockReader {
		visit := newVisitor()
		lines := split.LineReader{Needed: q.Needed}
		return func(block target) error {
			if q.OneIn > 1 && !block.view.IsSampled(q.OneIn) {
				return nil
			}
			if err := lines.Open(ctx, block.view, &run.filter, block.granules); err != nil {
				run.recordFailure(block.split.ID, err)
				return nil
			}
			return lines.Each(visit)
		}
	})
	if err != nil {
		return Coverage{}, err
	}
	return run.finalCoverage(ctx), nil
}

// blockReader processes one block. An error stops the query.
type blockReader func(block target) error

// eachBlock passes every block that may contain matches to a reader. Each worker has its own
// reader, and the calls of newReader are not concurrent. eachBlock returns the first error of a
// reader, or the reason why the query was canceled.
func (run *queryRun) eachBlock(ctx context.Context, newReader func() blockReader) error {
	targets, err := run.targets(ctx)
	if err != nil {
		return cmp.Or(cancelCause(ctx), err)
	}
	readers := make([]blockReader, run.concurrency)
	var newReaderMu sync.Mutex
	var failure atomic.Pointer[error]
	stopped := func() bool { return failure.Load() != nil || ctx.Err() != nil }
	read := func(worker int, block target) {
		if readers[worker] == nil {
			newReaderMu.Lock()
			readers[worker] = newReader()
			newReaderMu.Unlock()
		}
		if err := readers[worker](block); err != nil {
			failure.CompareAndSwap(nil, &err)
		}
	}
	for len(targets) > 0 && !stopped() {
		var blocks []target
		blocks, targets = run.nextBlocks(ctx, targets)
		runParallel(run.concurrency, len(blocks), func(worker, i int) {
			block := blocks[i]
			blocks[i] = target{} // release the decoded columns when the block is done
			if !stopped() {
				run.runStep(ctx, block.split.ID, func() { read(worker, block) })
			}
		})
	}
	if err := failure.Load(); err != nil {
		return *err
	}
	return cancelCause(ctx)
}

// nextBlocks returns the blocks of the first few targets, and the remaining targets. It opens at
// most one split per worker, so that a query does not hold the footers of all splits.
func (run *queryRun) nextBlocks(ctx context.Context, targets []target) (blocks, rest []target) {
	inMemory := 0
	for inMemory < len(targets) && targets[inMemory].view != nil {
		inMemory++
	}
	if inMemory > 0 {
		return targets[:inMemory], targets[inMemory:]
	}
	opened := make([][]target, min(run.concurrency, len(targets)))
	runParallel(run.concurrency, len(opened), func(_, i int) {
		run.runStep(ctx, targets[i].split.ID, func() { opened[i] = run.expandSplit(ctx, targets[i]) })
	})
	return slices.Concat(opened...), targets[len(opened):]
}
