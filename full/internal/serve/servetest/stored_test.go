package servetest_test

import (
	"archive/tar"
	"compress/gzip"
	"os"
	"path/filepath"
	"testing"

	"dongne/full/internal/serve/servetest"
)

func TestStored(t *testing.T) {
	archive := filepath.Join(t.TempDir(), "aa7bca6.tar.gz")
	f, err := os.Create(archive)
	if err != nil {
		t.Fatal(err)
	}
	compressed := gzip.NewWriter(f)
	files := tar.NewWriter(compressed)
	for _, h := range []tar.Header{
		{Typeflag: tar.TypeDir, Name: "./", Mode: 0o755},
		{Typeflag: tar.TypeDir, Name: "./log/", Mode: 0o755},
		{Typeflag: tar.TypeReg, Name: "./log/1", Mode: 0o600, Size: 3},
	} {
		if err := files.WriteHeader(&h); err != nil {
			t.Fatal(err)
		}
		if h.Size > 0 {
			if _, err := files.Write([]byte("one")); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, c := range []interface{ Close() error }{files, compressed, f} {
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
	}

	first, second := servetest.Stored(t, archive), servetest.Stored(t, archive)
	if first == second {
		t.Errorf("Stored returned %s twice, want separate directories", first)
	}
	file := filepath.Join(second, "log", "1")
	if data, err := os.ReadFile(file); err != nil || string(data) != "one" {
		t.Errorf("log/1 = %q, %v, want \"one\"", data, err)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("Stat(log/1) = %v, %v, want mode 0600", info, err)
	}
}
