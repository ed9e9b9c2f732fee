package disk

import (
	"io"
	"os"
	"path/filepath"
)

// A cache directory is marked by a file named cacheTagName, whose content starts with
// cacheTagSignature. Backup programs such as tar and restic can skip such directories. See
// https://bford.info/cachedir/.
const (
	cacheTagName      = "CACHEDIR.TAG"
	cacheTagSignature = "Signature: 8a477f597d28d172789f06886806bc55"
)

// MarkCache creates dir if necessary, and marks it as containing only data that can be rebuilt.
func MarkCache(dir string) error {
	if IsCache(dir) {
		return nil
	}
	if err := MkdirAll(dir, 0o755); err != nil {
		return err
	}
	tag := cacheTagSignature + "\n# The files in this directory can be rebuilt, and need no backup.\n"
	return WriteFile(filepath.Join(dir, cacheTagName), []byte(tag), Options{Unique: true, Perm: 0o644})
}

// IsCache reports whether dir has the mark that MarkCache writes.
func IsCache(dir string) bool {
	f, err := os.Open(filepath.Join(dir, cacheTagName))
	if err != nil {
		return false
	}
	defer f.Close()
	signature := make([]byte, len(cacheTagSignature))
	_, err = io.ReadFull(f, signature)
	return err == nil && string(signature) == cacheTagSignature
}
