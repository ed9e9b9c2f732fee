package backup

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
)

// unpackedArchive describes an archive whose content is in the staging directory.
type unpackedArchive struct {
	files int
	logs  []*stagedLog

	// ids maps each service to the ID of its data, from the service's marker. Backups of earlier
	// versions have no markers.
	ids map[string]string
	// shards maps each service to its stored setting "shards" (the log store.ShardsLog).
	shards map[string]string
	// foreignKeys counts the keys that are not part of any log.
	foreignKeys int
}

// unpack reads an archive and writes the parts that this restore needs to the staging directory. It
// always reads to the end, so that the entire archive is verified.
func (p dataLocation) unpack(
	ctx context.Context, archive io.Reader, s *stage,
) (u *unpackedArchive, err error) {
	u = &unpackedArchive{ids: map[string]string{}, shards: map[string]string{}}
	keys := &keyStager{dir: s.keys(), unpacked: u}
	defer func() { err = errors.Join(err, keys.close()) }()
	err = readEntries(ctx, archive, func(kind, name string, header *tar.Header, body io.Reader) error {
		service, key, _ := strings.Cut(name, "/")
		switch {
		case kind == keysDir:
			// Stage the keys of all services, because an old archive can list a log under the wrong
			// service.
			return keys.add(service, key, body)
		case slices.Contains(strings.Split(name, "/"), lostFound): // skip it; earlier versions backed it up
		case p.service == "" || p.service == service:
			u.files++
			return extract(s.files(), name, header, body)
		}
		return nil
	})
	return u, err
}

// readEntries calls visit for each entry of an archive. kind is filesDir or keysDir, and name is the
// rest of the entry's name. If readEntries succeeds, it has verified the entire archive.
func readEntries(
	ctx context.Context, archive io.Reader,
	visit func(kind, name string, header *tar.Header, body io.Reader) error,
) error {
	for content := tar.NewReader(archive); ; {
		header, err := content.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		kind, name, _ := strings.Cut(header.Name, "/")
		if !filepath.IsLocal(name) || kind != filesDir && kind != keysDir {
			return fmt.Errorf("the backup has an unexpected entry %q", header.Name)
		}
		if err := visit(kind, name, header, content); err != nil {
			return err
		}
	}
	_, err := io.Copy(io.Discard, archive) // also verify the chunks after the end of the tar data
	return err
}
