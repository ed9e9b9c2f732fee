package backup

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// write adds the files to an archive, with prefix before each name.
func (c *capture) write(ctx context.Context, archive *tar.Writer, prefix string) error {
	for _, captured := range c.files {
		if err := ctx.Err(); err != nil {
			return err
		}
		if captured.omit {
			continue
		}
		header := &tar.Header{
			Format:  tar.FormatPAX,
			Name:    prefix + captured.name,
			Mode:    int64(captured.info.Mode().Perm()),
			ModTime: captured.info.ModTime(),
		}
		if captured.file == nil {
			header.Typeflag = tar.TypeDir
			if err := archive.WriteHeader(header); err != nil {
				return err
			}
			continue
		}
		header.Size = captured.size
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		if n, err := io.Copy(archive, captured.content()); err != nil {
			return fmt.Errorf("%s: %w", captured.file.Name(), err)
		} else if n < captured.size {
			return fmt.Errorf("%s was truncated to %d bytes while it was being copied; run the backup again",
				captured.file.Name(), n)
		}
	}
	return nil
}

// extract creates a file or directory from an archive under root. It syncs a file's content, but
// not its directory entry.
func extract(root, name string, header *tar.Header, data io.Reader) error {
	target := filepath.Join(root, filepath.FromSlash(name))
	if header.Typeflag == tar.TypeDir {
		return os.MkdirAll(target, fs.FileMode(header.Mode).Perm()|0o700)
	}
	if err := os.MkdirAll(filepath.Dir(target), 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(target, os.O_WRONLY|os.O_CREATE|os.O_EXCL, fs.FileMode(header.Mode).Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(file, data)
	if err == nil {
		err = file.Sync()
	}
	return errors.Join(err, file.Close(), os.Chtimes(target, header.ModTime, header.ModTime))
}
