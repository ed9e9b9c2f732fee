package serve

import (
	"context"
	"log/slog"
	"maps"
	"net/http"
	"runtime/debug"
	"sync/atomic"
	"time"
)

const healthPattern = "GET /health"

var (
	started         = time.Now()
	version, commit = readVersion()
)

// readVersion returns what go build has recorded from Git.
func readVersion() (version, commit string) {
	build, _ := debug.ReadBuildInfo()
	for _, setting := range build.Settings {
		if setting.Key == "vcs.revision" {
			return build.Main.Version, setting.Value
		}
	}
	return build.Main.Version, "unknown"
}

// WriteHealth responds to GET /health with 200, the version, the uptime and the details. Those can
// replace the status "ok".
func WriteHealth(w http.ResponseWriter, details map[string]any) error {
	health := map[string]any{
		"status":         "ok",
		"version":        version,
		"commit":         commit,
		"uptime_seconds": int64(time.Since(started).Seconds()),
	}
	maps.Copy(health, details)
	SetLogLevel(w, slog.LevelDebug) // A monitor would fill the log.
	return WriteJSON(w, 200, health)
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

// checkBefore returns a handler that calls health only if no handler is stuck.
func (s *stuckHandlers) checkBefore(health HandlerFunc) HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) error {
		if count := s.count.Load(); count > 0 {
			return Errorf(503, "unhealthy", "requests that are stuck: %d", count)
		}
		return health(w, r)
	}
}
