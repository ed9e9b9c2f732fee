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
	name string // with slashes, and none before it
	mode int64
	link string // where it points to, if it is a symbolic link
	body []byte
}

// withPrefix returns the files as they are called when they lie in folder.
func withPrefix(dir string, files []file) []file {
	moved := slices.Clone(files)
	for i := range moved {
		moved[i].name = path.Join(dir, moved[i].name)
	}
	return moved
}

// buildTarball returns a compressed tar archive of the files and their folders. It holds nothing of the machine that makes it: all belongs to
// root, is of one time, and stands in the order of its names.
func buildTarball(files []file, modTime time.Time) ([]byte, error) {
	headers := map[string]*tar.Header{}
	bodies := map[string][]byte{}
	for _, f := range files {
		h := &tar.Header{Typeflag: tar.TypeReg, Name: f.name, Mode: f.mode, Size: int64(len(f.body)), ModTime: modTime}
		if f.link != "" {
			h.Typeflag, h.Linkname, h.Mode = tar.TypeSymlink, f.link, 0o777
		}
		headers[f.name], bodies[f.name] = h, f.body
		for dir := path.Dir(f.name); dir != "."; dir = path.Dir(dir) {
			headers[dir] = &tar.Header{Typeflag: tar.TypeDir, Name: dir + "/", Mode: 0o755, ModTime: modTime}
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

// buildAr returns an archive of the files in the common format of ar(5), which is that of Debian packages: a magic line, and before each file a head of 60
// bytes in columns. Files begin at even bytes.
func buildAr(files []file, modTime time.Time) []byte {
	var archive bytes.Buffer
	archive.WriteString("!<arch>\n")
	for _, f := range files {
		fmt.Fprintf(&archive, "%-16s%-12d%-6d%-6d%-8o%-10d`\n", f.name, modTime.Unix(), 0, 0, 0o100000|f.mode, len(f.body))
		archive.Write(f.body)
		if len(f.body)%2 == 1 {
			archive.WriteByte('\n')
		}
	}
	return archive.Bytes()
}
