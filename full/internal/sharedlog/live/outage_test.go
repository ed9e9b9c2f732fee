package live_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
)

// During an outage, the log warns once a minute, and a request that times out reports the cause.
// The error that stops the log is logged once.
func TestOutageIsExplained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines strings.Builder
		var failure atomic.Pointer[error]
		fail := func(err error) { failure.Store(&err) }
		fail(nil)
		engine := enginetest.NewMemory()
		engine.OnGet = func(uint64) error { return *failure.Load() }
		log, _ := startSum(t, engine, live.Options{Logger: slog.New(slog.NewTextHandler(&lines, nil))})
		log.PollEvery(time.Second)

		fail(fmt.Errorf("%w: wrong password", sharedlog.ErrRefused))
		time.Sleep(150 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := log.Propose(ctx, 1)
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "wrong password") {
			t.Errorf("Propose() = %v, want a timeout and its reason", err)
		}

		fail(fmt.Errorf("%w: failed over", sharedlog.ErrStopped))
		time.Sleep(time.Hour)
		log.Close()
		if strings.Count(lines.String(), "wrong password") != 3 ||
			strings.Count(lines.String(), "failed over") != 1 {
			t.Errorf("want a warning for each minute of the outage, and one error:\n%s", &lines)
		}
	})
}
