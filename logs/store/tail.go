package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/internal/wait"
	"dongne/logs/query"
	"dongne/logs/split"
)

const (
	tailPause    = 100 * time.Millisecond // between two looks, however fast lines come
	maxTailHits  = 1000                   // lines that are handed over at once,
	maxTailBytes = 1 << 20                // and bytes of them, but for the last
)

// Tail calls emit with lines of this process that match, in the order in which they came: those after the position last, or from now on if
// that is "", until ctx or the store ends or emit fails. at is the position after them, and moves on without hits too; from now on begins
// with a call that says no more than it. reset says that last was too long ago, or of another store: lines were skipped.
func (s *Store) Tail(ctx context.Context, q *query.Query, last string, emit func(hits []Hit, position string, reset bool) error) error {
	next, reset := s.resumeFrom(last)
	if last == "" { // so that whoever is cut off before the first line comes can go on from here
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
			after, skipped := next, false // and they stay so if no turn comes in time: then it is the next look that sees the lines
			s.memoryScheduler.runStep(ctx, new(queryUsage), func() { hits, after, skipped, err = s.readTail(ctx, q, next, end) })
			if err != nil {
				return err
			}
			if err := emit(hits, s.formatPosition(after), reset || skipped); err != nil {
				return err
			}
			next, reset = after, false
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

// formatPosition names the place before a line.
func (s *Store) formatPosition(number uint64) string { return fmt.Sprintf("%s-%d", s.name, number) }

// resumeFrom reads where a tail goes on: the number of the next line. reset says that this is not where last was.
func (s *Store) resumeFrom(last string) (next uint64, reset bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	end := s.currentGeneration().next
	if last == "" {
		return end, false
	}
	writer, number, _ := strings.Cut(last, "-")
	next, err := strconv.ParseUint(number, 10, 64)
	if err != nil || writer != s.name || next > end || next < s.oldestTailLine() {
		return end, true
	}
	return next, false
}

// oldestTailLine returns the number of the first line that a tail can still show. It needs mu.
func (s *Store) oldestTailLine() uint64 {
	if s.recent != nil {
		return s.recent.first
	}
	return s.generations[0].first
}

// readTail returns the lines from number next up to end that match, the first maxTailHits of them, and the number after what was looked at. It
// looks at memory alone: the lines that were published last are still there. reset says that some had gone already.
func (s *Store) readTail(ctx context.Context, q *query.Query, next, end uint64) (hits []Hit, after uint64, reset bool, err error) {
	run := s.newRun(q.Root, 0, 0)
	s.mu.RLock()
	if oldest := s.oldestTailLine(); next < oldest {
		next, reset = oldest, true
	}
	if s.recent != nil && next < s.generations[0].first {
		run.memory = s.inMemory(append([]*generation{s.recent}, s.generations...))
	}
	s.mu.RUnlock()
	// Of all that is in memory hardly anything is new, and there may be many who follow.
	run.memory.Blocks = slices.DeleteFunc(run.memory.Blocks, func(b *split.Sealed) bool { return !b.Has(s.writerID, next, end) })
	targets, err := run.candidateBlocks(ctx, run.memory, nil)
	if err != nil {
		return nil, 0, reset, err
	}
	bytes := 0
	slices.SortFunc(targets, func(a, b target) int { return cmp.Compare(a.piece.Runs[0].First, b.piece.Runs[0].First) })
	for _, p := range targets {
		if !p.piece.Has(s.writerID, next, end) {
			continue
		}
		rows, err := p.piece.Find(ctx, &run.filter, p.granules, true)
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
			if bytes += len(raw); len(hits) == maxTailHits || bytes > maxTailBytes {
				return hits, row.Number + 1, reset, nil
			}
		}
	}
	return hits, end, reset, nil
}
