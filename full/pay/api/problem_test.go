package api

import (
	"context"
	"errors"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
)

func TestFailedReads(t *testing.T) {
	for cause, want := range map[error]string{
		sharedlog.ErrStopped:     "log-stopped",
		context.DeadlineExceeded: "store-unreachable",
	} {
		err := mapReadError(&sharedlog.Error{Outcome: sharedlog.NotApplied, Err: cause})
		if problem, ok := errors.AsType[*serve.Error](err); !ok || problem.Code() != want {
			t.Errorf("mapReadError(%v) = %v, want %s", cause, err, want)
		}
	}
}
