package disk

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

func TestGlobTakesDirectoryLiterally(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range []string{"data1", "data[1]", "data?", "data*", `data\1`, "x[a-]"} {
		want := filepath.Join(dir, "a.log")
		testcheck.NoError(t, os.MkdirAll(want, 0o700))
		got, err := Glob(dir, "*.log")
		if !slices.Equal(got, []string{want}) || err != nil {
			t.Errorf("Glob(%q) = %q, %v; want only %q", dir, got, err, want)
		}
	}
}

func TestGlobEqualsFilepathGlobForPlainDirectory(t *testing.T) {
	root := t.TempDir()
	t.Chdir(root)
	testcheck.NoError(t, os.MkdirAll("a/b/.c", 0o700))
	testcheck.NoError(t, os.WriteFile("a/b/file", nil, 0o600))
	testcheck.NoError(t, os.Symlink("a/b", "link"))
	testcheck.NoError(t, os.Symlink("missing", "a/file"))
	dirs := []string{root, "", ".", "..", "./a/", "missing", "link", "link/..", "a/b/file"}
	for _, dir := range dirs {
		for _, pattern := range []string{"*", "link/*", "*/file", "a/*/*"} {
			want, _ := filepath.Glob(filepath.Join(dir, pattern))
			got, err := Glob(dir, pattern)
			if !slices.Equal(got, want) || err != nil {
				t.Errorf("Glob(%q, %q) = %q, %v; want %q", dir, pattern, got, err, want)
			}
		}
	}
}
