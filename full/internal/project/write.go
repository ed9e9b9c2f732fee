package project

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A fileSet is a directory tree in memory. Its keys are paths with slashes.
type fileSet map[string]copiedFile

type copiedFile struct {
	data []byte
	mode fs.FileMode
}

// read adds a file from the checkout to the set. It keeps the file's permissions, and adds read and
// write permission for the owner.
func (files fileSet) read(name string) error {
	info, err := os.Stat(name)
	if err != nil {
		return err
	}
	data, err := os.ReadFile(name)
	files[name] = copiedFile{data, info.Mode().Perm() | 0o600}
	return err
}

func (files fileSet) put(name, text string) { files[name] = copiedFile{[]byte(text), 0o644} }

func (files fileSet) names() []string { return slices.Sorted(maps.Keys(files)) }

// writeFiles writes text files into dir. The map has each file's content, by its slash-separated
// name. If a write fails, writeFiles removes everything that it has created.
func writeFiles(dir string, texts map[string]string) error {
	files := fileSet{}
	for name, text := range texts {
		files.put(name, text)
	}
	return files.write(dir, func() error { return nil })
}

// write writes the files into dir, and then calls the finish function. It creates dir if necessary.
// None of the files may exist yet. If a write or the finish function fails, write removes
// everything that it has created.
func (files fileSet) write(dir string, finish func() error) (err error) {
	created := newPaths(dir, files)
	defer func() {
		if err == nil {
			return
		}
		for _, name := range created {
			err = errors.Join(err, os.RemoveAll(name))
		}
	}()
	for name, f := range files {
		target := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(target, f.data, f.mode); err != nil {
			return err
		}
	}
	return finish()
}

// newPaths returns the paths that do not exist yet, and that will be created when the files are
// written to dir. It lists only the outermost new directories, and not their contents.
func newPaths(dir string, files fileSet) (paths []string) {
	for name := range files {
		first, _, _ := strings.Cut(name, "/")
		outermost := ""
		for ancestor := filepath.Join(dir, first); isMissing(ancestor); ancestor = filepath.Dir(ancestor) {
			outermost = ancestor
		}
		if outermost != "" && !slices.Contains(paths, outermost) {
			paths = append(paths, outermost)
		}
	}
	return paths
}

func isMissing(name string) bool {
	_, err := os.Lstat(name)
	return errors.Is(err, fs.ErrNotExist) && filepath.Dir(name) != name
}
