package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"dongne/full/internal/history"
	"dongne/full/internal/sharedlog/live"
)

// Inspect passes the checkpoint in a directory to config.Load, and changes nothing on disk. The
// history is valid only until config.Load returns. Inspect does nothing if there is no checkpoint
// in the format config.Format. It fails if the checkpoint is damaged, or includes slots that are
// not in config.Logs. Do not call it while a process is using the directory.
func Inspect(ctx context.Context, config Config) error {
	path := filepath.Join(config.DataDir, DirName, config.Name)
	damaged := func(err error) error {
		return fmt.Errorf("the checkpoint is damaged; delete %s to rebuild it from the log: %w", path, err)
	}
	m, err := readManifest(filepath.Join(path, manifestName))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case errors.Is(err, fs.ErrPermission):
		return err
	case err != nil:
		return damaged(err)
	case m.format != config.Format || len(m.logs) != len(config.Logs):
		return nil
	}
	for i, last := range m.logs {
		if err := live.CheckSnapshot(ctx, config.Logs[i], last, "delete "+path); err != nil {
			return err
		}
	}
	mapped := newFiles(path)
	defer mapped.close()
	files, err := mapped.open(m)
	if err == nil {
		err = verify(files, m.salt)
	}
	if err != nil {
		return damaged(err)
	}
	damage := catchDamage(func() { err = config.Load(history.Load(m.salt, files), m.state) })
	if err := cmp.Or(damage, err); err != nil {
		return damaged(err)
	}
	return nil
}
