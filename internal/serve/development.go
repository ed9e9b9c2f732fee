package serve

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"dongne/internal/disk"
)

// DevelopmentMarker is a file in DATA_DIR. It exists if the service created its data in development
// mode and has never run in another mode, so that no user of auth appears in that data. The gateway
// relies on it to distinguish a first start from an auth that has lost its users.
const DevelopmentMarker = "development-data"

const developmentMarkerText = "This data was created in development mode. " +
	"The service deletes this file when it first runs in another mode.\n"

// updateMarkerKey is the context key of a func() that creates or removes the DevelopmentMarker.
type updateMarkerKey struct{}

// withDevelopmentMarker returns a context with which Run updates the marker in dir. Call it before
// the service opens its data. The update is left to Run, because the service has then opened and
// locked its data. A start that fails earlier therefore changes nothing.
func withDevelopmentMarker(
	ctx context.Context, dir string, isDevelopment bool, log *slog.Logger,
) context.Context {
	marker := filepath.Join(dir, DevelopmentMarker)
	entries, _ := os.ReadDir(dir) // the service reports a directory that it cannot read
	isNew := len(entries) == 0
	return context.WithValue(ctx, updateMarkerKey{}, func() {
		var err error
		switch {
		case !isDevelopment:
			err = removeMarker(marker)
		case isNew:
			err = disk.WriteFile(marker, []byte(developmentMarkerText), disk.Options{Perm: 0o644})
		}
		// If the directory does not exist, the service stores nothing.
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			log.Warn("cannot update the marker of development data", "error", err)
		}
	})
}

// removeMarker removes a file durably. It fails with fs.ErrNotExist if there is none, also on a
// read-only file system.
func removeMarker(path string) error {
	if _, err := os.Stat(path); err != nil {
		return fs.ErrNotExist
	}
	if err := os.Remove(path); err != nil {
		return err
	}
	return disk.SyncDir(filepath.Dir(path))
}

// updateDevelopmentMarker does nothing unless ctx is derived from withDevelopmentMarker's.
func updateDevelopmentMarker(ctx context.Context) {
	if update, ok := ctx.Value(updateMarkerKey{}).(func()); ok {
		update()
	}
}
