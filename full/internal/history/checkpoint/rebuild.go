package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"dongne/full/internal/history"
	"dongne/full/internal/serve"
)

// maxRebuilds limits how many times one process rebuilds its history, because a failing disk would
// also damage every rebuilt history.
const maxRebuilds = 3

// RunWithRebuild calls the function run, which must open a service, serve requests and close the
// service. If the service stops because its history is damaged, RunWithRebuild calls the function
// again, and opening the service then rebuilds the history. Config.OnFailure must pass its error to
// serve.Abort, with the context that the function received.
func RunWithRebuild(ctx context.Context, logger *slog.Logger, run func(context.Context) error) error {
	for rebuilds := 0; ; rebuilds++ {
		err := serve.Abortable(ctx, run)
		if !errors.Is(err, history.ErrDamaged) || ctx.Err() != nil {
			return err
		}
		if rebuilds == maxRebuilds {
			return fmt.Errorf("the history was damaged again after %d rebuilds; "+
				"check the disk of DATA_DIR: %w", maxRebuilds, err)
		}
		logger.Error("restarting to rebuild the history from the log", "error", err)
	}
}
