package serve

import (
	"context"
	"log/slog"
	"net/http"
	"runtime/debug"
	"sync/atomic"
	"time"
)

// healthHandler responds with check's error, or with the version and commit that go build recorded
// from Git.
func healthHandler(check func(context.Context) error) HandlerFunc {
	build, _ := debug.ReadBuildInfo()
	health := map[string]string{"status": "ok", "version": build.Main.Version, "commit": "unknown"}
	for _, setting := range build.Settings {
		if setting.Key == "vcs.revision" {
			health["commit"] = setting.Value
		}
	}
	return func(w http.ResponseWriter, r *http.Request) error {
		if err := check(r.Context()); err != nil {
			return err
		}
		SetLogLevel(w, slog.LevelDebug) // A monitor would fill the log.
		return WriteJSON(w, 200, health)
	}
}

const stuckAfter = 10 * time.Second

// stuckHandlers counts the handlers that still run long after their client has given up, as in a
// deadlock or on a hung disk. Without it, /health would succeed, because it needs no lock.
type stuckHandlers struct{ count atomic.Int64 }

func (s *stuckHandlers) watch(handle HandlerFunc) HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) error {
		returned := make(chan struct{})
		defer close(returned)
		stop := context.AfterFunc(r.Context(), func() {
			select {
			case <-returned:
			case <-time.After(stuckAfter):
				s.count.Add(1)
				<-returned
				s.count.Add(-1)
			}
		})
		defer stop()
		return handle(w, r)
	}
}

func (s *stuckHandlers) check(context.Context) error {
	if count := s.count.Load(); count > 0 {
		return Errorf(503, "unhealthy", "requests that are stuck: %d", count)
	}
	return nil
}
