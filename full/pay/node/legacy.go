package node

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
)

// Earlier releases saved the entire state of a shard in a snapshot file. That state is no longer
// needed, because it can be rebuilt from the log. However, the snapshot's header records the last
// slot that the snapshot includes. If the log no longer has that slot, the log has lost data.

// checkOldSnapshots returns the paths of a shard's snapshot files. It fails if a snapshot includes
// a slot that is missing from the log. A damaged snapshot is listed but not checked.
func checkOldSnapshots(
	ctx context.Context, dataDir string, shard int, engine live.Engine,
) ([]string, error) {
	dir := filepath.Join(dataDir, logName(shard))
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var paths []string
	for _, entry := range entries {
		if entry.Name() != "snapshot" && !strings.HasSuffix(entry.Name(), ".snapshot") {
			continue
		}
		path := filepath.Join(dir, entry.Name())
		paths = append(paths, path)
		head, err := readSnapshotHead(path)
		if err != nil {
			continue
		}
		if err := live.CheckSnapshot(ctx, engine, &head.Snapshot, "delete "+path); err != nil {
			return nil, err
		}
	}
	return paths, nil
}

func readSnapshotHead(path string) (*sharedlog.Head, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return sharedlog.ReadHead(f)
}

// replaceOldSnapshots saves a checkpoint and then deletes the snapshot files, if there are any.
func (sh *shard) replaceOldSnapshots(paths []string) error {
	if len(paths) == 0 {
		return nil
	}
	if err := sh.dir.Save(); err != nil {
		return err
	}
	for _, path := range paths {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
