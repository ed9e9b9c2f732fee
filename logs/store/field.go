package store

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"

	"dongne/logs/query"
)

// HasField says whether any line from one time up to another has a field; both 0: of all time. What cannot be read has none. Mostly the
// newest block answers that, without a look at its lines.
func (s *Store) HasField(ctx context.Context, path string, from, to int64) (bool, error) {
	l, ctx, end := s.ask(ctx, query.Has(path), from, to)
	defer end()
	places, err := l.places(ctx)
	if err != nil {
		return false, cmp.Or(over(ctx), err)
	}
	slices.SortStableFunc(places, func(a, b place) int { return cmp.Compare(b.max, a.max) })
	var found atomic.Bool
	for n := 1; len(places) > 0 && !found.Load() && ctx.Err() == nil; n = widthMax {
		now := places[:min(n, len(places))]
		places = places[len(now):]
		together(l.atATime, len(now), func(_, i int) {
			l.do(ctx, now[i].split.ID, func() {
				if l.hasField(ctx, now[i], path) {
					found.Store(true)
				}
			})
		})
	}
	return found.Load(), over(ctx)
}

func (l *look) hasField(ctx context.Context, p place, path string) bool {
	if p.piece == nil {
		return slices.ContainsFunc(l.expand(ctx, p), func(inside place) bool { return l.hasField(ctx, inside, path) })
	}
	has, err := p.piece.HasField(ctx, &l.question, path)
	return has && err == nil
}
