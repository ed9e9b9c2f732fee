package project

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testutil/testcheck"
)

// Release 0.12.0 wrote this archive for the standalone example.
func TestStoredBase(t *testing.T) {
	b, err := readBase("testdata/cafa20c8")
	testcheck.NoError(t, err)
	want := record{"new", []string{"-module", "example.com/hello", "-from", ""}, "0.12.0", "dongne"}
	if diff := cmp.Diff(want, b.record); diff != "" {
		t.Errorf("the record (-want +got):\n%s", diff)
	}
	const names = ".gitattributes .github/workflows/ci.yml .gitignore Dockerfile LICENSE.dongne README.md " +
		"go.mod main.go main_test.go openapi.yaml"
	if got := strings.Join(b.files.names(), " "); got != names {
		t.Errorf("the files are %s, want %s", got, names)
	}
	wantText(t, string(b.files["go.mod"].data), "module example.com/hello\n")

	// Its options must still be valid.
	testcheck.NoError(t, runNew(append(b.Options, "-standalone", t.TempDir()), fakeStarter, io.Discard))
}

// The modes of a checkout's files depend on the umask, and go mod edit changes a file on disk.
func TestSameOutputGivesTheSameBase(t *testing.T) {
	var archives []string
	for _, umask := range []os.FileMode{0o022, 0o077} {
		dir := t.TempDir()
		files := fileSet{"go.mod": {nil, 0o666 &^ umask}, "a/run": {[]byte("#!"), 0o777 &^ umask}}
		testcheck.NoError(t, files.writeCopy(dir, newRecord("take"), func() error {
			return os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module m"), 0)
		}))
		b, err := readBase(dir)
		testcheck.NoError(t, err)
		want := fileSet{
			"go.mod":       {[]byte("module m"), 0o644},
			"a/run":        {[]byte("#!"), 0o755},
			attributesName: {[]byte(baseRule), 0o644},
		}
		if diff := cmp.Diff(want, b.files, cmp.AllowUnexported(copiedFile{})); diff != "" {
			t.Errorf("the archived files (-want +got):\n%s", diff)
		}
		archives = append(archives, string(b.archive))
	}
	if archives[0] != archives[1] {
		t.Error("the two archives differ")
	}
}
