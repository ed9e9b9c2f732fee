package main

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"
)

// A file is one entry of an archive.
type file struct {
	name string // a relative path with forward slashes
	mode int64
	link string // the target, if the file is a symbolic link
	body []byte
}

// withPrefix returns a copy of files with their names moved under dir.
func withPrefix(dir string, files []file) []file {
	moved := slices.Clone(files)
	for i := range moved {
		moved[i].name = path.Join(dir, moved[i].name)
	}
	return moved
}

// buildTarball returns a gzip-compressed tar archive of the files and their parent directories. The
// result does not depend on the build machine: every entry is owned by root and has the given
// modification time, and the entries are sorted by name.
func buildTarball(files []file, modTime time.Time) ([]byte, error) {
	headers := map[string]*tar.Header{}
	bodies := map[string][]byte{}
	for _, f := range files {
		h := &tar.Header{
			Typeflag: tar.TypeReg,
			Name:     f.name,
			Mode:     f.mode,
			Size:     int64(len(f.body)),
			ModTime:  modTime,
		}
		if f.link != "" {
			h.Typeflag, h.Linkname, h.Mode = tar.TypeSymlink, f.link, 0o777
		}
		headers[f.name] = h
		bodies[f.name] = f.body
		for dir := path.Dir(f.name); dir != "."; dir = path.Dir(dir) {
			headers[dir] = &tar.Header{
				Typeflag: tar.TypeDir,
				Name:     dir + "/",
				Mode:     0o755,
				ModTime:  modTime,
			}
		}
	}
	var archive bytes.Buffer
	compressor := gzip.NewWriter(&archive)
	w := tar.NewWriter(compressor)
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		if err := w.WriteHeader(headers[name]); err != nil {
			return nil, err
		}
		if _, err := w.Write(bodies[name]); err != nil {
			return nil, err
		}
	}
	if err := cmp.Or(w.Close(), compressor.Close()); err != nil {
		return nil, err
	}
	return archive.Bytes(), nil
}

// buildAr returns an archive in the common format of ar(5), which Debian packages use. It starts
// with a magic line. Each file has a 60-byte header with fixed-width fields (name, time, owner,
// group, mode and size), and is padded to an even length.
func buildAr(files []file, modTime time.Time) []byte {
	const rootID, regularFile = 0, 0o100000
	var archive bytes.Buffer
	archive.WriteString("!<arch>\n")
	for _, f := range files {
		fmt.Fprintf(&archive, "%-16s%-12d%-6d%-6d%-8o%-10d`\n",
			f.name, modTime.Unix(), rootID, rootID, regularFile|f.mode, len(f.body))
		archive.Write(f.body)
		if len(f.body)%2 == 1 {
			archive.WriteByte('\n')
		}
	}
	return archive.Bytes()
}
