package checkpoint

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"dongne/full/internal/history"
	"dongne/full/internal/serve"
)

func TestRunWithRebuild(t *testing.T) {
	other := errors.New("another failure")
	for name, test := range map[string]struct {
		failure               error
		failingRuns, wantRuns int
		want                  error
	}{
		"damaged once": {failure: history.ErrDamaged, failingRuns: 1, wantRuns: 2},
		"always damaged": {
			failure: history.ErrDamaged, failingRuns: 100,
			wantRuns: 1 + maxRebuilds, want: history.ErrDamaged,
		},
		"another failure": {failure: other, failingRuns: 1, wantRuns: 1, want: other},
	} {
		runs := 0
		err := RunWithRebuild(t.Context(), slog.New(slog.DiscardHandler), func(ctx context.Context) error {
			runs++
			if runs <= test.failingRuns {
				serve.Abort(ctx, test.failure)
			}
			return nil
		})
		if !errors.Is(err, test.want) || runs != test.wantRuns {
			t.Errorf("%s: RunWithRebuild = %v after %d runs, want %v after %d", name, err, runs, test.want, test.wantRuns)
		}
	}
}
