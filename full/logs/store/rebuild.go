package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"

	"dongne/full/internal/bucket"
	"dongne/full/logs/catalog"
	"dongne/full/logs/split"
)

const initialFooterBytes = 64 << 10 // the first guess at a footer's size; usually large enough

// openCatalog opens the catalog, and rebuilds its manifest if that is missing or damaged.
func openCatalog(ctx context.Context, o *Options) (*catalog.Catalog, error) {
	if o.Remote {
		if err := checkConditions(ctx, o); err != nil {
			return nil, err
		}
	}
	c, err := catalog.Open(ctx, o.Bucket, o.Catalog)
	if !errors.Is(err, catalog.ErrLost) {
		return c, err
	}
	o.Logger.Error(
		"the manifest is missing or damaged; rebuilding it from the splits, "+
			"so repeat any deletions of the last 30 days", "error", err)
	if err := rebuildManifest(ctx, o); err != nil {
		return nil, err
	}
	return catalog.Open(ctx, o.Bucket, o.Catalog)
}

// checkConditions fails if the bucket accepts a write whose condition is false. Other errors are
// only logged, because a full or read-only bucket can still be searched.
func checkConditions(ctx context.Context, o *Options) error {
	// Only the first write may succeed. The object stays, because other processes may be using it.
	for i, when := range []bucket.When{{Absent: true}, {Absent: true}, {Tag: `"never"`}} {
		_, err := o.Bucket.Put(ctx, "probe", []byte("\n"), when)
		if err == nil && i > 0 {
			return fmt.Errorf("the storage ignores the PUT condition %+v, so concurrent updates "+
				"could be lost; use a server that supports If-Match and If-None-Match", when)
		}
		if err != nil && !errors.Is(err, bucket.ErrPrecondition) {
			o.Logger.Warn("cannot check that the storage supports conditional writes", "error", err)
			break
		}
	}
	return nil
}

// rebuildManifest creates a manifest from the split files in the bucket. The bucket may contain
// both a split and its merged or rewritten replacement. A line that is in several files is kept
// only in the newest of them. Unreadable splits are added to the manifest too, so that searches
// report them as failed.
func rebuildManifest(ctx context.Context, o *Options) error {
	files, err := catalog.Files(ctx, o.Bucket)
	if err != nil {
		return err
	}
	var splits []catalog.Split
	var added []catalog.PendingSplit
	var redundantIDs []string
	known := lineSet{}
	for _, f := range files {
		info := catalog.Split{ID: f.ID, Bytes: f.Bytes, Min: math.MinInt64, Max: f.Modified.UnixNano()}
		footer, err := readFooter(ctx, o.Bucket, &info)
		if errors.Is(err, split.ErrDamaged) {
			splits = append(splits, info)
			continue
		} else if err != nil {
			return err
		}
		var runs []split.Run
		for i := range footer.Blocks {
			runs = append(runs, footer.Blocks[i].Runs...)
		}
		switch duplicates := known.count(runs); duplicates {
		case 0:
			splits = append(splits, info)
		case info.Rows:
			redundantIDs = append(redundantIDs, f.ID)
		default:
			// Some of the split's lines are already in a newer file.
			rest, err := copyUnknownLines(ctx, o.Bucket, &info, known)
			if errors.Is(err, split.ErrDamaged) { // duplicates are better than lost lines
				splits = append(splits, info)
				break
			} else if err != nil {
				return fmt.Errorf("%s: %w", f.ID, err)
			}
			added = append(added, rest)
			redundantIDs = append(redundantIDs, f.ID)
		}
		known.add(runs)
	}
	lastLines := map[string]uint64{}
	for writer, runs := range known {
		lastLines[writerName(writer)] = runs[len(runs)-1].end - 1
	}
	return catalog.Rebuild(ctx, o.Bucket, o.Catalog, splits, added, redundantIDs, lastLines)
}

// readFooter reads a split's footer, and fills in info from it. The footer's size is unknown, so
// readFooter reads longer and longer suffixes of the file until one of them can be decoded.
func readFooter(
	ctx context.Context, splitBucket bucket.Bucket, info *catalog.Split,
) (footer *split.Split, err error) {
	for info.Footer = min(initialFooterBytes, info.Bytes); ; info.Footer = min(8*info.Footer, info.Bytes) {
		tail, _, err := splitBucket.Get(ctx, "splits/"+info.ID, -info.Footer, 0)
		if err != nil {
			return nil, err
		}
		if footer, err = split.Read(tail); err == nil {
			break
		} else if info.Footer == info.Bytes {
			return nil, err
		}
	}
	info.Min, info.Max = math.MaxInt64, math.MinInt64
	for i := range footer.Blocks {
		addBlock(info, &footer.Blocks[i])
	}
	return footer, nil
}

// copyUnknownLines returns a copy of a split without the lines that are already in the given set.
func copyUnknownLines(
	ctx context.Context, splitBucket bucket.Bucket, info *catalog.Split, known lineSet,
) (catalog.PendingSplit, error) {
	data, _, err := splitBucket.Get(ctx, "splits/"+info.ID, 0, -1)
	if err != nil {
		return catalog.PendingSplit{}, err
	}
	file, err := split.OpenBytes(data)
	if err != nil {
		return catalog.PendingSplit{}, err
	}
	unknown := split.NewCopier()
	isUnknown := func(id split.LineID) bool { return !known.has(id) }
	for i := range file.Len() {
		if err := unknown.Copy(ctx, file.View(i), isUnknown); err != nil {
			return catalog.PendingSplit{}, err
		}
	}
	blocks := unknown.Blocks()
	data, footer := split.Write(blocks)
	return newSplit(data, footer, blocks), nil
}

// lineSet is a set of lines. It maps a writer ID to sorted ranges of line numbers that neither
// overlap nor touch.
type lineSet map[uint64][]span

// span is the range of line numbers [first, end).
type span struct{ first, end uint64 }

// add adds the lines of runs to the set, and merges ranges that overlap or touch.
func (l lineSet) add(runs []split.Run) {
	changed := map[uint64]bool{}
	for _, r := range runs {
		l[r.Writer] = append(l[r.Writer], span{r.First, r.First + uint64(r.Lines)})
		changed[r.Writer] = true
	}
	for writer := range changed {
		all := l[writer]
		slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a.first, b.first) })
		joined := all[:1]
		for _, next := range all[1:] {
			if last := &joined[len(joined)-1]; next.first <= last.end {
				last.end = max(last.end, next.end)
			} else {
				joined = append(joined, next)
			}
		}
		l[writer] = joined
	}
}

// count returns how many lines of runs are in the set.
func (l lineSet) count(runs []split.Run) (n int64) {
	for _, r := range runs {
		end := r.First + uint64(r.Lines)
		all := l[r.Writer]
		first := sort.Search(len(all), func(i int) bool { return all[i].end > r.First })
		for i := first; i < len(all) && all[i].first < end; i++ {
			n += int64(min(all[i].end, end) - max(all[i].first, r.First))
		}
	}
	return n
}

func (l lineSet) has(id split.LineID) bool {
	return l.count([]split.Run{{Writer: id.Writer, First: id.Number, Lines: 1}}) > 0
}
