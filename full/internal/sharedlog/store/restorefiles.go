package store

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
)

// writeFileLog writes a log to the store's directory, and opens the copy.
func (r *Restore) writeFileLog(ctx context.Context, log *SourceLog) (*Source, error) {
	dir := filepath.Join(r.store.dir, log.Name)
	builder, err := filelog.Build(dir, log.First)
	if err != nil {
		return nil, err
	}
	err = log.Read(ctx, func(_ uint64, data []byte) error { return builder.Append(data) })
	if err = errors.Join(err, builder.Close()); err != nil {
		return nil, err
	}
	if log.Snapshot != nil {
		if err := writeSnapshotFile(ctx, builder, log.Snapshot); err != nil {
			return nil, err
		}
	}
	if log.Base != nil {
		write := func(file *os.File) error { return log.Base.Copy(ctx, file) }
		if err := disk.Write(filepath.Join(dir, baseName), uniqueTemp, write); err != nil {
			return nil, err
		}
	}
	copied := &Source{}
	opened, err := copied.openFileLog(ctx, r.store.service, dir)
	if err != nil {
		return nil, errors.Join(err, copied.Close())
	}
	if opened != nil {
		copied.Logs = []*SourceLog{opened}
	}
	return copied, nil
}

func writeSnapshotFile(ctx context.Context, builder *filelog.Builder, snapshot *Blob) error {
	content := snapshot.Open(ctx)
	start, err := io.ReadAll(io.LimitReader(content, sharedlog.HeadBytesMax))
	content.Close()
	if err != nil {
		return err
	}
	head, err := sharedlog.DecodeHead(start)
	if err != nil {
		return err
	}
	return builder.WriteSnapshot(head.Slot, func(to io.Writer) error { return snapshot.Copy(ctx, to) })
}
