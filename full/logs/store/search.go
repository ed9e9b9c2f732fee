package store

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"dongne/full/logs/catalog"
	"dongne/full/logs/query"
	"dongne/full/logs/split"
)

const (
	maxPageBytes = 32 << 20 // a page ends early after this many bytes

	maxTargetsPerRound = 64      // splits or blocks that a search reads in one round
	remoteGapBytes     = 1 << 20 // a read may span a gap of this size to save a network request
	remoteConcurrency  = 32      // concurrent network requests for one query
	// localGapBytes is the largest gap of unneeded bytes that one read from the local disk may
	// span.
	localGapBytes = 16 << 10
)

// queryRun is a running query. It holds a snapshot of the store, and records what has been read.
type queryRun struct {
	store       *Store
	memory      *split.Memory
	splits      []catalog.Split
	cost        *split.Cost // a pointer, because cached columns refer to it and outlive the run
	concurrency int
	filter      split.Filter
	memoryUsage *queryUsage // the query's state in memoryScheduler
	splitUsage  *queryUsage // the query's state in splitScheduler

	mu       sync.Mutex
	coverage Coverage // guarded by mu
}

// newRun returns a query run on a snapshot of the store. Unlike startQuery, it does not register
// the query with the schedulers.
func (s *Store) newRun(root *query.Node, from, to int64) *queryRun {
	run := &queryRun{
		cost:        new(split.Cost),
		store:       s,
		concurrency: runtime.GOMAXPROCS(0),
		filter:      split.Filter{Root: root, From: from, To: to},
	}
	if from == 0 && to == 0 {
		run.filter.From, run.filter.To = math.MinInt64, math.MaxInt64
	}
	if s.options.Remote {
		run.concurrency = remoteConcurrency
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	run.memory = s.inMemory(s.generations)
	run.splits = s.manifest.Splits
	run.coverage = Coverage{Splits: len(run.splits), Failed: append([]Failure{}, s.lost...)}
	return run
}

// inMemory returns the blocks of some generations, and the open block. The caller must hold mu.
func (s *Store) inMemory(generations []*generation) *split.Memory {
	m := &split.Memory{Cache: s.blockCache}
	for _, g := range generations {
		for _, block := range g.blocks {
			if block.sealed != nil {
				m.Blocks = append(m.Blocks, block.sealed)
			} else {
				m.Open = append(m.Open, block.open)
			}
		}
	}
	if s.builder.Lines() > 0 {
		m.Open = append(m.Open, s.builder.Peek())
	}
	return m
}

// openSplit opens a published split. Splits and blocks in memory share a cache, so the split's
// cache ID has its top bit set to distinguish it from the ID of any block.
func (s *Store) openSplit(ctx context.Context, info *catalog.Split) (*split.File, error) {
	source := split.Source{
		Name:   info.ID,
		ID:     1<<63 | maphash.String(s.seed, info.ID),
		Cache:  s.blockCache,
		Shared: s.splitCache,
		Gap:    localGapBytes,
		Get: func(ctx context.Context, offset, length int64) ([]byte, error) {
			return s.catalog.Read(ctx, info.ID, offset, length)
		},
		IgnoreIndex: !s.catalog.IndexIsCurrent(info.ID),
	}
	if s.options.Remote {
		source.Gap = remoteGapBytes
	}
	return split.OpenFile(ctx, source, info.Bytes, info.Footer)
}

// recordFailure records that a split is missing from the result. id is "" for a block in memory.
func (run *queryRun) recordFailure(id string, err error) {
	id = cmp.Or(id, "memory")
	run.mu.Lock()
	defer run.mu.Unlock()
	if !slices.ContainsFunc(run.coverage.Failed, func(f Failure) bool { return f.Split == id }) {
		run.coverage.Failed = append(run.coverage.Failed, Failure{id, err.Error()})
	}
}

// countSplit adds a split to the coverage. It counts the split as searched, unless pruned is true,
// which means that the split was ruled out without reading its lines.
func (run *queryRun) countSplit(pruned bool) {
	run.mu.Lock()
	defer run.mu.Unlock()
	if pruned {
		run.coverage.Pruned++
	} else {
		run.coverage.Searched++
	}
}

// finalCoverage returns the query's coverage.
func (run *queryRun) finalCoverage(ctx context.Context) Coverage {
	run.mu.Lock()
	defer run.mu.Unlock()
	run.coverage.Gets, run.coverage.BytesRead = run.cost.Gets.Load(), run.cost.Bytes.Load()
	run.coverage.Complete = len(run.coverage.Failed) == 0 && ctx.Err() == nil
	return run.coverage
}

// target is an unopened split or a block that may contain matches.
type target struct {
	min, max int64            // the times of the oldest and the newest line, in Unix ns
	split    *catalog.Split   // has no ID for a block in memory
	view     *split.BlockView // nil for an unopened split
	granules uint8            // a bit mask of the block's granules that may contain matches
}

// targets returns the blocks in memory and the splits that may contain matches.
func (run *queryRun) targets(ctx context.Context) ([]target, error) {
	if err := cancelCause(ctx); err != nil {
		return nil, err
	}
	targets, err := run.candidateBlocks(ctx, run.memory, &catalog.Split{})
	for i := range run.splits {
		info := &run.splits[i]
		if info.Max < run.filter.From || info.Min >= run.filter.To {
			run.countSplit(true)
			continue
		}
		targets = append(targets, target{min: info.Min, max: info.Max, split: info})
	}
	return targets, err
}

// candidateBlocks returns the blocks of a set that may contain matches.
func (run *queryRun) candidateBlocks(
	ctx context.Context, set split.Set, info *catalog.Split,
) (targets []target, err error) {
	candidates, err := split.Candidates(ctx, set, run.filter.Root)
	if err != nil {
		return nil, err
	}
	for i, granules := range candidates {
		if granules == 0 {
			continue
		}
		if view := set.View(i); view.Max >= run.filter.From && view.Min < run.filter.To {
			targets = append(targets, target{
				min: view.Min, max: view.Max, split: info, view: view, granules: granules,
			})
		}
	}
	return targets, nil
}

// expandSplit opens a split and returns the blocks in it that may contain matches. If the split
// is unreadable, it records the failure and returns nil.
func (run *queryRun) expandSplit(ctx context.Context, tgt target) []target {
	file, err := run.store.openSplit(ctx, tgt.split)
	if err != nil {
		run.recordFailure(tgt.split.ID, err)
		return nil
	}
	targets, err := run.candidateBlocks(ctx, file, tgt.split)
	if err != nil {
		run.recordFailure(tgt.split.ID, err)
		return nil
	}
	run.countSplit(len(targets) == 0)
	return targets
}

// Search returns a page of matching lines. It reads blocks in time order, and stops when the page
// cannot change any more.
func (s *Store) Search(ctx context.Context, q Search) (SearchResult, error) {
	run, ctx, finish := s.startQuery(ctx, q.Query.Root, q.From, q.To)
	defer finish()
	f := finder{queryRun: run, limit: q.Limit, ascending: q.Ascending, accept: q.Accept}
	if q.Cursor != "" {
		previous, err := readCursor(q.Cursor)
		if err != nil {
			return SearchResult{}, err
		}
		f.after = previous
		if q.Ascending {
			run.filter.From = max(run.filter.From, previous.Time)
		} else {
			run.filter.To = min(run.filter.To, previous.Time+1)
		}
	}
	var err error
	if f.targets, err = run.targets(ctx); err != nil {
		return SearchResult{}, cmp.Or(cancelCause(ctx), err)
	}
	// Each round adds to f.rows.
	for f.readRound(ctx) {
	}
	if err := cancelCause(ctx); err != nil {
		return SearchResult{}, err
	}
	var found SearchResult
	splitID := "" // stays empty if the entire page is in memory
	for i := range f.rows {
		splitID = cmp.Or(splitID, f.rows[i].Source())
	}
	err = run.runStep(context.WithoutCancel(ctx), splitID, func() { found = f.readPage(ctx) })
	if err = cmp.Or(err, cancelCause(ctx)); err != nil {
		return SearchResult{}, err
	}
	found.Coverage = run.finalCoverage(ctx)
	return found, nil
}

// finder collects the rows for one page of a search, in the requested order.
type finder struct {
	*queryRun
	limit     int
	ascending bool
	accept    func(time int64, raw []byte) bool // nil accepts all lines
	after     *split.Row                        // the last line of the previous page, or nil
	targets   []target                          // not read yet
	sorted    bool                              // targets is sorted by sortKey
	rows      []split.Row
	rounds    int
}

// compare compares rows in the requested order.
func (f *finder) compare(a, b *split.Row) int {
	if f.ascending {
		return a.Compare(b)
	}
	return b.Compare(a)
}

// sortKey returns a key that puts targets in the requested order.
func (f *finder) sortKey(tgt *target) int64 {
	if f.ascending {
		return tgt.min
	}
	return -tgt.max
}

// readRound reads the next few targets concurrently. It returns false if the page cannot change any
// more.
func (f *finder) readRound(ctx context.Context) bool {
	if len(f.targets) == 0 || ctx.Err() != nil {
		return false
	}
	if !f.sorted {
		slices.SortFunc(f.targets, func(a, b target) int { return cmp.Compare(f.sortKey(&a), f.sortKey(&b)) })
		f.sorted = true
	}
	n := 0
	for n < len(f.targets) && n < f.roundSize(&f.targets[n]) && f.mayAffectPage(&f.targets[n]) {
		n++
	}
	if n == 0 {
		return false
	}
	batch := f.targets[:n]
	f.targets = f.targets[n:]
	found := make([][]split.Row, n)
	splitBlocks := make([][]target, n)
	readTarget := func(i int) {
		if batch[i].view == nil {
			splitBlocks[i] = f.expandSplit(ctx, batch[i])
			return
		}
		rows, err := batch[i].view.Find(ctx, &f.filter, batch[i].granules, true /* prefetch */)
		if err == nil && f.accept != nil {
			rows, err = split.FilterRows(ctx, rows, f.accept)
		}
		if err != nil {
			f.recordFailure(batch[i].split.ID, err)
		}
		found[i] = rows
	}
	runParallel(f.concurrency, n, func(_, i int) {
		f.runStep(ctx, batch[i].split.ID, func() { readTarget(i) })
	})
	for i := range batch {
		if len(splitBlocks[i]) > 0 {
			f.targets, f.sorted = append(f.targets, splitBlocks[i]...), false
		}
	}
	f.add(slices.Concat(found...))
	f.rounds++
	return true
}

// roundSize returns how many targets to read in this round. The size starts small and doubles with
// each round, because the first few targets may fill the page. Remote splits are opened in large
// batches from the start, because each round costs a network round trip.
func (f *finder) roundSize(tgt *target) int {
	if tgt.view == nil && f.store.options.Remote {
		return maxTargetsPerRound
	}
	return min(maxTargetsPerRound, 2<<min(f.rounds, 8))
}

// runParallel calls do for each i from 0 to n-1, on at most the given number of goroutines, which
// are numbered from 0.
func runParallel(workers, n int, do func(worker, i int)) {
	var next atomic.Int64
	work := func(worker int) {
		for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
			do(worker, i)
		}
	}
	var group sync.WaitGroup
	for worker := 1; worker < min(workers, n); worker++ {
		group.Go(func() { work(worker) })
	}
	work(0)
	group.Wait()
}

// mayAffectPage reports whether a target may contain lines for the page. Once the page is full,
// that is the case only if the target's time range reaches the time of the last row that was kept.
func (f *finder) mayAffectPage(tgt *target) bool {
	if len(f.rows) <= f.limit {
		return true
	}
	last := f.rows[f.limit].Time
	if f.ascending {
		return tgt.min <= last
	}
	return tgt.max >= last
}

// add adds rows to the page. It keeps one row more than the limit, because the presence of that row
// shows that there is a next page.
func (f *finder) add(rows []split.Row) {
	for i := range rows {
		if f.after == nil || f.compare(&rows[i], f.after) > 0 {
			f.rows = append(f.rows, rows[i])
		}
	}
	slices.SortFunc(f.rows, func(a, b split.Row) int { return f.compare(&a, &b) })
	f.rows = f.rows[:min(len(f.rows), f.limit+1)]
}

// readPage reconstructs the lines of the rows that were found. If more rows follow the page, it
// sets the cursor for the next page.
func (f *finder) readPage(ctx context.Context) (found SearchResult) {
	bytes := 0
	for i := range f.rows {
		row := &f.rows[i]
		if i == f.limit || bytes > maxPageBytes {
			found.Next = cursorOf(&f.rows[i-1])
			break
		}
		raw, err := row.Line(ctx)
		if err != nil {
			f.recordFailure(row.Source(), err)
			continue
		}
		bytes += len(raw)
		found.Hits = append(found.Hits, hitOf(row, raw))
	}
	return found
}

func hitOf(row *split.Row, raw []byte) Hit {
	return Hit{Time: row.Time, ID: fmt.Sprintf("%016x-%d", row.Writer, row.Number), Line: raw}
}

// cursorOf returns the cursor of the page that starts after a row.
func cursorOf(row *split.Row) string {
	data := binary.BigEndian.AppendUint64(nil, uint64(row.Time))
	data = binary.BigEndian.AppendUint64(data, row.Writer)
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint64(data, row.Number))
}

// readCursor decodes the output of cursorOf: a row's time, writer ID and line number, of 8 bytes
// each.
func readCursor(text string) (*split.Row, error) {
	data, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(data) != 24 {
		return nil, fmt.Errorf("%w: %.40q", ErrInvalidCursor, text)
	}
	return &split.Row{
		Time:   int64(binary.BigEndian.Uint64(data)),
		Writer: binary.BigEndian.Uint64(data[8:]),
		Number: binary.BigEndian.Uint64(data[16:]),
	}, nil
}
