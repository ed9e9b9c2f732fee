package checkpoint

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"dongne/full/internal/history"
	"dongne/full/internal/sharedlog"
)

// A Remote is a log in a shared store that can also hold one checkpoint. A process without a
// checkpoint of its own downloads this shared checkpoint. The logs of package store implement
// Remote.
//
// A shared checkpoint is one byte stream. It consists of the size of the manifest (8 bytes, little
// endian), the manifest, and the history files in the manifest's order.
type Remote interface {
	// WantsCheckpoint reports whether a checkpoint at this position, with about this size in
	// bytes, should replace the shared one.
	WantsCheckpoint(ctx context.Context, at sharedlog.Position, size int64) (bool, error)
	// ShareCheckpoint uploads a checkpoint that includes the given slot of this log. It must not
	// use another goroutine to call the content function or to read from the returned reader.
	// Reading a damaged file causes a panic, which the Dir can recover only on the calling
	// goroutine.
	ShareCheckpoint(ctx context.Context, logger *slog.Logger, slot uint64, size int64,
		content func() io.Reader) error
	// FetchCheckpoint writes the shared checkpoint to w. The error wraps sharedlog.ErrAbsent if there
	// is none.
	FetchCheckpoint(ctx context.Context, w io.Writer) error
}

// share uploads the last checkpoint if the first log is a Remote whose WantsCheckpoint returns
// true.
func (d *Dir) share(ctx context.Context) error {
	remote, ok := d.config.Logs[0].(Remote)
	if !ok {
		return nil
	}
	d.saveMu.Lock()
	position, savedBytes := d.savedPosition, d.savedBytes
	d.saveMu.Unlock()
	if position.Slot == 0 {
		return nil
	}
	wanted, err := remote.WantsCheckpoint(ctx, position, savedBytes)
	if err != nil || !wanted {
		return err
	}

	// Map the files separately from d.files, so that the mappings stay valid if a later checkpoint
	// deletes the files during the upload.
	mapped := newFiles(d.path)
	defer mapped.close()
	m, files, err := d.openSaved(mapped)
	if err != nil || m.logs[0].Slot == 0 {
		return err
	}
	encoded := m.encode()
	header := binary.LittleEndian.AppendUint64(nil, uint64(len(encoded)))
	verified := false
	content := func() io.Reader {
		// Verify the files only when the store asks for their content. The store might decline the
		// upload for lack of space, and the work of reading all files would then be wasted.
		if !verified {
			for _, f := range files {
				f.Verify(m.salt)
			}
			verified = true
		}
		parts := []io.Reader{bytes.NewReader(header), bytes.NewReader(encoded)}
		for _, f := range files {
			parts = append(parts, bytes.NewReader(f.Content))
		}
		return io.MultiReader(parts...)
	}
	size := int64(len(header) + len(encoded) + m.fileBytes())
	damage := d.Guard(func() {
		err = remote.ShareCheckpoint(ctx, d.config.Logger, m.logs[0].Slot, size, content)
	})
	return errors.Join(damage, err)
}

// openSaved reads the manifest of the last checkpoint and maps its files.
func (d *Dir) openSaved(mapped *mappedFiles) (*manifest, []history.File, error) {
	d.saveMu.Lock()
	defer d.saveMu.Unlock()
	m, err := readManifest(d.manifestPath())
	if err != nil {
		return nil, nil, err
	}
	files, err := mapped.open(m)
	return m, files, err
}

// loadShared downloads the shared checkpoint and passes it to the owner. It reports whether it
// succeeded. It logs a failure instead of returning an error, because the owner can get the same
// state by replaying the logs.
func (d *Dir) loadShared(ctx context.Context) bool {
	remote, ok := d.config.Logs[0].(Remote)
	if !ok {
		return false
	}
	err := d.clear()
	if err == nil {
		err = d.download(ctx, remote)
	}
	if err == nil {
		err = d.load(ctx)
	}
	if err == nil {
		d.config.Logger.Info("shared checkpoint loaded", "dir", d.path, "slot", d.logs[0].loaded.Slot)
	} else if !errors.Is(err, sharedlog.ErrAbsent) {
		d.config.Logger.Warn("cannot use the shared checkpoint; replaying the log instead", "error", err)
	}
	return err == nil
}

// download writes the shared checkpoint to the empty directory.
func (d *Dir) download(ctx context.Context, remote Remote) error {
	r, w := io.Pipe()
	fetched := make(chan error, 1)
	go func() {
		err := remote.FetchCheckpoint(ctx, w)
		w.CloseWithError(err)
		fetched <- err
	}()
	m, err := d.unpack(ctx, r)
	r.Close()
	fetchErr := <-fetched // wait, because FetchCheckpoint verifies a hash after the last byte
	if err != nil {
		return err
	}
	if fetchErr != nil {
		return fetchErr
	}
	return m.write(d.manifestPath())
}

// unpack writes the history files of a shared checkpoint, and returns its manifest.
func (d *Dir) unpack(ctx context.Context, stream io.Reader) (*manifest, error) {
	var manifestBytes int64
	if err := binary.Read(stream, binary.LittleEndian, &manifestBytes); err != nil {
		return nil, err
	}
	encoded, err := io.ReadAll(io.LimitReader(stream, manifestBytes))
	if err != nil {
		return nil, err
	}
	m, err := decodeManifest(encoded)
	if err != nil {
		return nil, err
	}
	if m.format != d.config.Format {
		return nil, fmt.Errorf("it has the format %q, want %q", m.format, d.config.Format)
	}
	writer := d.files.newWriter(ctx)
	for _, f := range m.files {
		_, err := writer.Write(f.Name(), func(file io.WriterAt) (int, error) {
			_, err := io.CopyN(io.NewOffsetWriter(file, 0), stream, int64(f.size))
			return f.size, err
		})
		if err != nil {
			return nil, err
		}
	}
	return m, nil
}
