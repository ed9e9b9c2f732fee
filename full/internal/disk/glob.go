package disk

import (
	"io/fs"
	"os"
	"path/filepath"
)

// Glob is like [filepath.Glob] for filepath.Join(dir, pattern), but takes dir literally, so that
// "data[1]" never means "data1". The pattern uses slashes. A missing or unreadable directory has no
// matches. Glob fails only if the pattern is malformed.
func Glob(dir, pattern string) ([]string, error) {
	dir = filepath.Clean(dir) // os.DirFS does not accept "" for the working directory
	paths, err := fs.Glob(os.DirFS(dir), pattern)
	for i, name := range paths {
		paths[i] = filepath.Join(dir, name)
	}
	return paths, err
}
