package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"dongne/full/logs/split"
)

// maxTimeBuckets is the maximum number of time buckets in a result.
const maxTimeBuckets = 10_000

// Aggregate counts the matching lines by group. It returns [ErrLimitExceeded] if there are too many
// groups or time buckets.
func (s *Store) Aggregate(ctx context.Context, q Aggregation) (AggregationResult, error) {
	// The time buckets of an open-ended range cannot be counted in advance. For such a range, only
	// the limit on the number of groups applies.
	isBounded := q.From > math.MinInt64 && q.To < math.MaxInt64
	if q.Interval > 0 && isBounded && uint64(q.To-q.From)/uint64(q.Interval) > maxTimeBuckets {
		return AggregationResult{}, fmt.Errorf(
			"%w: more than %d time buckets; use a longer interval or a shorter time range",
			ErrLimitExceeded, maxTimeBuckets)
	}
	run, ctx, finish := s.startQuery(ctx, q.Query.Root, q.From, q.To)
	defer finish()
	count := split.Count{
		Filter: run.filter, Interval: q.Interval, Origin: q.Origin,
		By: q.By, Of: q.Of, Lossless: q.Lossless,
	}
	tally, err := run.countBlocks(ctx, func(tgt target, t *split.Tally) error {
		return tgt.view.Count(ctx, &count, tgt.granules, t)
	})
	if errors.Is(err, split.ErrGroups) {
		return AggregationResult{}, fmt.Errorf("%w: %w", ErrLimitExceeded, err)
	}
	if err != nil {
		return AggregationResult{}, err
	}
	out := sortGroups(tally, &q)
	out.Coverage = run.finalCoverage(ctx)
	return out, nil
}

// blockCounter adds the lines of a block to a tally.
type blockCounter func(block target, t *split.Tally) error

// countBlocks calls countBlock for every block that may contain matches, and returns the combined
// tally. It fails if there are too many groups. It records unreadable blocks in the coverage.
func (run *queryRun) countBlocks(ctx context.Context, countBlock blockCounter) (*split.Tally, error) {
	var tallies []*split.Tally
	err := run.eachBlock(ctx, func() blockReader {
		tally := split.NewTally()
		tallies = append(tallies, tally)
		return func(block target) error {
			err := countBlock(block, tally)
			if err != nil && !errors.Is(err, split.ErrGroups) {
				run.recordFailure(block.split.ID, err)
				return nil
			}
			return err
		}
	})
	if err != nil {
		return nil, err
	}
	if len(tallies) == 0 {
		return split.NewTally(), nil
	}
	for _, tally := range tallies[1:] {
		if err := tallies[0].Merge(tally); err != nil {
			return nil, err
		}
	}
	return tallies[0], nil
}

// sortGroups converts a tally to a result. It sorts the groups by time and then by descending
// count, and keeps the first q.Limit groups.
func sortGroups(t *split.Tally, q *Aggregation) AggregationResult {
	out := AggregationResult{Total: t.Total, Groups: make([]Group, 0, len(t.Groups))}
	for key, g := range t.Groups {
		by := slices.Clone(key.By[:min(len(q.By), len(key.By))])
		// A tally's key has room for only two values. If the query groups by more than two fields,
		// key.By[1] holds the values of the second and all later fields, separated by newlines.
		if len(q.By) > len(key.By) {
			by = append(by[:1], strings.Split(key.By[1], "\n")...)
		}
		group := Group{
			Time: key.Time, By: by, Count: g.Count,
			Numbers: g.N, Min: g.Min, Max: g.Max, Sum: g.Sum,
			Percentiles: g.Percentiles(q.Percentiles), Summary: g.Numbers,
		}
		if g.N == 0 {
			group.Min, group.Max, group.Sum = math.NaN(), math.NaN(), math.NaN()
		}
		out.Groups = append(out.Groups, group)
	}
	slices.SortFunc(out.Groups, func(a, b Group) int {
		return cmp.Or(cmp.Compare(a.Time, b.Time), cmp.Compare(b.Count, a.Count), slices.Compare(a.By, b.By))
	})
	if len(out.Groups) > q.Limit {
		for _, g := range out.Groups[q.Limit:] {
			out.Other += g.Count
		}
		out.Groups = out.Groups[:q.Limit]
	}
	return out
}
