package serve

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"dongne/full/internal/disk"
)

// DevelopmentMarker is a file in DATA_DIR. It exists if the service created its data in development
// mode and has never run in another mode, so that no user of auth appears in that data. The gateway
// relies on it to distinguish a first start from an auth that has lost its users.
const DevelopmentMarker = "development-data"

const developmentMarkerText = "This data was created in development mode. " +
	"The service deletes this file when it first runs in another mode.\n"

// A marker maintains the DevelopmentMarker during one run of a service.
type marker struct {
	dir           string
	isDevelopment bool
	wasEmpty      bool // dir had no data before the service started
	log           *slog.Logger
	once          sync.Once
}

type markerKey struct{}

// runWithMarker calls a service's run function, and updates the DevelopmentMarker in dir. [Run] does
// the update, because the service has then opened and locked its data. A start that fails earlier
// never removes the marker.
func runWithMarker(ctx context.Context, dir string, isDevelopment bool, log *slog.Logger,
	run func(context.Context) error) error {
	m := &marker{dir: dir, isDevelopment: isDevelopment, wasEmpty: isEmptyDir(dir), log: log}
	err := run(context.WithValue(ctx, markerKey{}, m))
	// A start that failed or was interrupted may have created data too. If the data is locked,
	// another process has created it.
	if isDevelopment && !isEmptyDir(dir) && !errors.Is(err, disk.ErrLocked) {
		m.once.Do(m.update)
	}
	return err
}

// updateMarker does nothing unless ctx comes from runWithMarker.
func updateMarker(ctx context.Context) {
	if m, ok := ctx.Value(markerKey{}).(*marker); ok {
		m.once.Do(m.update)
	}
}

func (m *marker) update() {
	path := filepath.Join(m.dir, DevelopmentMarker)
	_, statErr := os.Stat(path)
	var err error
	switch {
	case m.isDevelopment && m.wasEmpty:
		err = disk.WriteFile(path, []byte(developmentMarkerText), disk.Options{Perm: 0o644})
	case !m.isDevelopment && statErr == nil:
		err = errors.Join(os.Remove(path), disk.SyncDir(m.dir))
	}
	// If the directory does not exist, the service stores nothing.
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		m.log.Warn("cannot update the marker of development data", "error", err)
	}
}

// isEmptyDir reports whether a directory is empty or missing.
func isEmptyDir(dir string) bool {
	entries, err := os.ReadDir(dir)
	return len(entries) == 0 && (err == nil || errors.Is(err, fs.ErrNotExist))
}
