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
	for content := tar.NewReader(archive); ; {
		header, err := content.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return nil, err
		}
		kind, name, _ := strings.Cut(header.Name, "/")
		service, key, _ := strings.Cut(name, "/")
		switch {
		case !filepath.IsLocal(name) || kind != filesDir && kind != keysDir:
			err = fmt.Errorf("the backup has an unexpected entry %q", header.Name)
		case kind == keysDir:
			// Stage the keys of all services, because an old archive can list a log under the wrong
			// service.
			err = keys.add(service, key, content)
		case slices.Contains(strings.Split(name, "/"), lostFound): // skip it; earlier versions backed it up
		case p.service == "" || p.service == service:
			u.files++
			err = extract(s.files(), name, header, content)
		}
		if err != nil {
			return nil, err
		}
	}
	_, err = io.Copy(io.Discard, archive) // also verify the chunks after the end of the tar data
	return u, err
}
