package bucket

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// tempFiles returns the temporary files of the bucket in dir.
func tempFiles(t *testing.T, dir string) []os.DirEntry {
	t.Helper()
	entries, err := os.ReadDir(filepath.Join(dir, tempDirName))
	must(t, err)
	return entries
}

func TestOpenRemovesOnlyAbandonedTempFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data[1]") // must not be read as a pattern
	d := mustOpen(t, "dir", dir, nil).(*directory)
	writing, err := d.writeTemp([]byte("alive"))
	must(t, err)
	defer writing.Close()
	must(t, os.WriteFile(filepath.Join(dir, tempDirName, "dead"), []byte("half"), 0o600))
	mustOpen(t, "dir", dir, nil)
	if all := tempFiles(t, dir); len(all) != 1 || all[0].Name() != filepath.Base(writing.Name()) {
		t.Errorf("temporary files = %v, want only %s", all, writing.Name())
	}
}

// Another process can replace or delete a cached file. The cache must notice that, even if the old
// file still exists because a backup has a hard link to it. Two Buckets on the same directory stand
// for the two processes.
func TestFileCacheIsBoundedAndNeverStale(t *testing.T) {
	dir := t.TempDir()
	reader, writer := mustOpen(t, "dir", dir, nil), mustOpen(t, "dir", dir, nil)
	get := func(name string) string {
		data, _, err := reader.Get(t.Context(), name, 0, -1)
		if err != nil && !errors.Is(err, ErrAbsent) {
			t.Error(err)
		}
		return string(data)
	}
	for i := range maxOpenFiles + 10 {
		name := fmt.Sprint("f", i)
		put(t, writer, name, name, When{})
		if got := get(name); got != name {
			t.Errorf("Get(%s) = %q, want the name as its content", name, got)
		}
	}
	if n := len(reader.(*directory).files); n > maxOpenFiles {
		t.Errorf("%d files are open, want %d at most", n, maxOpenFiles)
	}
	put(t, writer, "a", "old", When{})
	get("a") // caches the file
	must(t, os.Link(filepath.Join(dir, "a"), filepath.Join(dir, "backup")))
	put(t, writer, "a", "new", When{})
	if got := get("a"); got != "new" {
		t.Errorf("Get after another process's Put = %q, want new", got)
	}
	must(t, writer.Delete(t.Context(), "a"))
	if got := get("a"); got != "" {
		t.Errorf("Get after another process's Delete = %q, want no data", got)
	}
}
