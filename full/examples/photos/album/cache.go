package album

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

const (
	// uploadPattern matches the temporary files of uploads, which are also in the cache directory.
	uploadPattern = "sent-*"
	// cacheTag is the content of CACHEDIR.TAG. Backup tools skip a directory that contains that
	// file.
	cacheTag = "Signature: 8a477f597d28d172789f06886806bc55\n" +
		"# Resized photos. They are generated again if they are deleted.\n"
	// jpegEnd is the marker at the end of every JPEG file.
	jpegEnd = "\xff\xd9"
)

// A cache is a directory of JPEGs that can be generated again. When their total size exceeds
// maxBytes, the cache evicts the least recently used files until the total is 90% of maxBytes.
type cache struct {
	dir      string
	maxBytes int64

	mu         sync.Mutex
	files      map[string]cacheEntry // by name; guarded by mu
	totalBytes int64                 // the total size of the files; guarded by mu
}

type cacheEntry struct {
	bytes    int64
	lastUsed time.Time
}

// openCache creates the directory if necessary, indexes its JPEGs, and deletes the temporary files
// of interrupted uploads.
func openCache(dir string, maxBytes int64) (*cache, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(dir, "CACHEDIR.TAG"), []byte(cacheTag), 0o600); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	c := &cache{dir: dir, maxBytes: maxBytes, files: map[string]cacheEntry{}}
	for _, entry := range entries {
		name := entry.Name()
		if isUpload, _ := filepath.Match(uploadPattern, name); isUpload {
			os.Remove(filepath.Join(dir, name))
			continue
		}
		info, err := entry.Info()
		if err == nil && filepath.Ext(name) == ".jpg" {
			c.track(name, cacheEntry{bytes: info.Size(), lastUsed: info.ModTime()})
		}
	}
	return c, nil
}

// get returns the content of a cached file, or nil if the file is missing or incomplete.
func (c *cache) get(name string) []byte {
	c.mu.Lock()
	entry, ok := c.files[name]
	if ok {
		entry.lastUsed = time.Now()
		c.files[name] = entry
	}
	c.mu.Unlock()
	if !ok {
		return nil
	}
	data, err := os.ReadFile(filepath.Join(c.dir, name))
	// Files are written without fsync, so a crash of the machine can leave one incomplete.
	if err != nil || !bytes.HasSuffix(data, []byte(jpegEnd)) {
		c.delete(name)
		return nil
	}
	return data
}

// put adds a file to the cache. It ignores write errors, because the file can be generated again.
func (c *cache) put(name string, data []byte) {
	path := filepath.Join(c.dir, name)
	if err := os.WriteFile(path, data, 0o600); err != nil {
		os.Remove(path)
		return
	}
	c.track(name, cacheEntry{bytes: int64(len(data)), lastUsed: time.Now()})
}

// track adds an existing file to the index, and evicts files if the cache is then too large.
func (c *cache) track(name string, entry cacheEntry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.totalBytes += entry.bytes - c.files[name].bytes
	c.files[name] = entry
	if c.totalBytes <= c.maxBytes {
		return
	}
	oldestFirst := slices.SortedFunc(maps.Keys(c.files), func(a, b string) int {
		return c.files[a].lastUsed.Compare(c.files[b].lastUsed)
	})
	for _, name := range oldestFirst {
		if c.totalBytes <= c.maxBytes*9/10 {
			break
		}
		c.deleteLocked(name)
	}
}

// delete removes a file from the cache, if it is there.
func (c *cache) delete(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deleteLocked(name)
}

// deleteLocked is like delete, for a caller that holds mu.
func (c *cache) deleteLocked(name string) {
	c.totalBytes -= c.files[name].bytes
	delete(c.files, name)
	os.Remove(filepath.Join(c.dir, name))
}
