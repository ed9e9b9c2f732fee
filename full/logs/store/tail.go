package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/wait"
	"dongne/full/logs/query"
	"dongne/full/logs/split"
)

const (
	tailPause    = 100 * time.Millisecond // the minimum time between two reads
	maxTailHits  = 1000                   // lines in one call of emit
	maxTailBytes = 1 << 20                // bytes in one call of emit; its last line may exceed this
)

// Tail calls emit with the matching lines that this process receives, in arrival order. It returns
// when ctx is canceled, the store is closed or emit fails. To resume an earlier call, set
// lastPosition to the last position that emit received. If lastPosition is "", Tail starts with new
// lines, and its first call of emit has no hits and only reports the current position.
//
// The position that emit receives is the one after the hits. It advances even if no line matches.
// The argument reset is true if lines were skipped, because lastPosition is too old or belongs to
// another store.
func (s *Store) Tail(
	ctx context.Context, q *query.Query, lastPosition string,
	emit func(hits []Hit, position string, reset bool) error,
) error {
	next, reset := s.resumeFrom(lastPosition)
	if lastPosition == "" {
		// Report the position, so that a client can resume even if it disconnects before the first
		// line.
		if err := emit(nil, s.formatPosition(next), false); err != nil {
			return err
		}
	}
	for ctx.Err() == nil && s.closeCtx.Err() == nil {
		s.mu.RLock()
		changed, end := s.changed, s.currentGeneration().next
		s.mu.RUnlock()
		if next < end || reset {
			var hits []Hit
			var err error
			// If the scheduler does not run the step, the two variables below keep their initial
			// values, and the next iteration tries again.
			resumeAt, skipped := next, false
			s.memoryScheduler.runStep(ctx, new(queryUsage), func() {
				hits, resumeAt, skipped, err = s.readTail(ctx, q, next, end)
			})
			if err != nil {
				return err
			}
			if err := emit(hits, s.formatPosition(resumeAt), reset || skipped); err != nil {
				return err
			}
			next, reset = resumeAt, false
			wait.Sleep(ctx, tailPause)
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
		case <-s.closeCtx.Done():
		}
	}
	return cmp.Or(ctx.Err(), ErrStopped)
}

// formatPosition returns the position just before the line with the given number.
func (s *Store) formatPosition(number uint64) string {
	return fmt.Sprintf("%s-%d", s.writerName, number)
}

// resumeFrom returns the number of the first line after a position. If the position is invalid or
// too old, it returns the number of the next new line, and reset is true.
func (s *Store) resumeFrom(position string) (next uint64, reset bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	end := s.currentGeneration().next
	if position == "" {
		return end, false
	}
	writer, number, _ := strings.Cut(position, "-")
	next, err := strconv.ParseUint(number, 10, 64)
	if err != nil || writer != s.writerName || next > end || next < s.oldestTailLine() {
		return end, true
	}
	return next, false
}

// oldestTailLine returns the number of the first line that Tail can still read. The caller must
// hold mu.
func (s *Store) oldestTailLine() uint64 {
	if s.lastPublished != nil {
		return s.lastPublished.first
	}
	return s.generations[0].first
}

// readTail returns up to maxTailHits matching lines with numbers in [next, end), and the line
// number at which to continue. It reads only the generations in memory, including the last
// published one. reset is true if some of the requested lines are no longer in memory.
func (s *Store) readTail(
	ctx context.Context, q *query.Query, next, end uint64,
) (hits []Hit, resumeAt uint64, reset bool, err error) {
	run := s.newRun(q.Root, 0, 0)
	s.mu.RLock()
	if oldest := s.oldestTailLine(); next < oldest {
		next, reset = oldest, true
	}
	if s.lastPublished != nil && next < s.generations[0].first {
		run.memory = s.inMemory(append([]*generation{s.lastPublished}, s.generations...))
	}
	s.mu.RUnlock()
	// Drop the blocks without requested lines before searching them. This matters because most
	// blocks have no new lines, and many clients may be tailing.
	run.memory.Blocks = slices.DeleteFunc(run.memory.Blocks, func(b *split.Sealed) bool {
		return !b.Has(s.writerID, next, end)
	})
	targets, err := run.candidateBlocks(ctx, run.memory, nil)
	if err != nil {
		return nil, 0, reset, err
	}
	bytes := 0
	slices.SortFunc(targets, func(a, b target) int {
		return cmp.Compare(a.view.Runs[0].First, b.view.Runs[0].First)
	})
	for _, tgt := range targets {
		if !tgt.view.Has(s.writerID, next, end) {
			continue
		}
		rows, err := tgt.view.Find(ctx, &run.filter, tgt.granules, true /* prefetch */)
		if err != nil {
			return nil, 0, reset, err
		}
		for i := range rows {
			row := &rows[i]
			if row.Writer != s.writerID || row.Number < next || row.Number >= end {
				continue
			}
			raw, err := row.Line(ctx)
			if err != nil {
				return nil, 0, reset, err
			}
			hits = append(hits, hitOf(row, raw))
			bytes += len(raw)
			if len(hits) == maxTailHits || bytes > maxTailBytes {
				return hits, row.Number + 1, reset, nil
			}
		}
	}
	return hits, end, reset, nil
}
