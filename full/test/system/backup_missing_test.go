//go:build system

package system

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/search/base"
)

// TestBackupOfReleasedData backs up every data directory that a release has written.
func TestBackupOfReleasedData(t *testing.T) {
	binary := servetest.Program(t, "dongne/full")
	for _, pattern := range []string{"*/testdata/*.tar.gz", "examples/*/testdata/*.tar.gz"} {
		archives, err := filepath.Glob(pattern)
		if len(archives) == 0 {
			t.Fatalf("Glob(%q) found nothing: %v", pattern, err)
		}
		for _, archive := range archives {
			dir, service := t.TempDir(), path.Base(path.Dir(path.Dir(archive)))
			testcheck.NoError(t, os.Symlink(servetest.Stored(t, archive), filepath.Join(dir, service)))
			backupReport(t, binary, "DATA_DIR="+dir, "PATH=")
		}
	}
}

// TestBackupWithMissingFiles removes each kind of file from each program's data directory. The
// backup must fail if the program does not start, and must otherwise restore to data that starts.
func TestBackupWithMissingFiles(t *testing.T) {
	peer := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(peer.Close)
	for _, test := range []struct {
		program, release string // without a release, the data is from a first start
		words            []string
		losses           string // the program starts without these, but has lost data
	}{
		{program: "auth"},
		{program: "chat", release: "c12b911c", losses: "log log/*.log"},
		{program: "pay", release: "c12b911c", words: []string{"SHARDS=2"}},
		{program: "search", release: "69627d4"},
		{program: "logs", release: "69627d4", losses: "journal/*.log journal/*.snapshot"},
		{program: "geo", release: "52a2603a"},
		{program: "examples/market", release: "c12b911c"},
		{program: "examples/desk", release: "c12b911c"},
		{program: "examples/photos", release: "c12b911c"},
		{program: "internal/project/testdata/example"},
		{program: ".", words: []string{"geo", noDemo, "GEO_URL=" + peer.URL, "AUTH_URL=" + peer.URL}},
	} {
		t.Run(path.Base(path.Join("dongne", test.program)), func(t *testing.T) {
			t.Parallel()
			p := newProcess(t, servetest.Program(t, path.Join("dongne/full", test.program)), test.words...)
			p.Env = append(p.Env, "GATEWAY_URL="+peer.URL)
			intact := t.TempDir()
			if test.release != "" {
				intact = servetest.Stored(t, test.program+"/testdata/"+test.release+".tar.gz")
			}
			if test.program == "." {
				control := servetest.Stored(t, "internal/gateway/control/testdata/69627d4.tar.gz")
				testcheck.NoError(t, os.Rename(control, filepath.Join(intact, "gateway")))
			}
			first := withDataDir(p, intact)
			first.Start(t)
			if path.Base(test.program) == "example" {
				first.Client(t).As("minji").Post("/items", `{"text":"hello"}`).Want(201)
			}
			first.End(t)
			for _, kind := range fileKinds(t, intact) {
				t.Run(kind, func(t *testing.T) {
					isLoss := slices.Contains(strings.Fields(test.losses), kind)
					checkBackupWithout(t, p, intact, kind, isLoss)
				})
			}
		})
	}
}

// These files are neither segments nor snapshots, but their services cannot rebuild them.
func TestBackupWithDamagedFiles(t *testing.T) {
	t.Parallel()
	cutOff := func(b []byte) []byte { return b[:len(b)-1] }
	for _, test := range []struct {
		service, file string
		damage        func([]byte) []byte
	}{
		{"logs", "journal/writer", cutOff},
		{"search", "log/base", cutOff},
		{"search", "log/base", func(b []byte) []byte { return append(b, 0) }},
		{"search", "log/base", func(b []byte) []byte { return slices.Replace(b, 30, 31, ^b[30]) }},
	} {
		dir := servetest.Stored(t, test.service+"/testdata/69627d4.tar.gz")
		name := filepath.Join(dir, test.file)
		if test.service == "search" {
			file, err := base.Create(name, 1, func(uint64) (uint64, []base.Write, error) {
				return 1, []base.Write{{Seq: 1, Data: []byte("some listing")}}, nil
			})
			testcheck.NoError(t, err)
			file.Close()
		}
		p := newProcess(t, servetest.Program(t, "dongne/full/"+test.service), "DATA_DIR="+dir)
		p.MustRun(t, "backup", filepath.Join(t.TempDir(), "backup"))
		content, err := os.ReadFile(name)
		testcheck.NoError(t, err)
		testcheck.NoError(t, os.WriteFile(name, test.damage(content), 0o600))
		result := p.Run(t, "backup", filepath.Join(t.TempDir(), "backup"))
		if want := path.Base(test.file) + " is damaged"; result.Code == 0 || !strings.Contains(result.Stderr, want) {
			t.Errorf("%s backup = %+v, want a failure with %q", test.service, result, want)
		}
	}
}

func withDataDir(p *servetest.Process, dir string) *servetest.Process {
	env := append(slices.Clone(p.Env), "DATA_DIR="+dir)
	return &servetest.Process{Binary: p.Binary, Args: p.Args, Env: env}
}

var (
	numberedName = regexp.MustCompile(`[^/.]*\d[^/.]*$|\d{20}|[0-9a-f-]{12,}|\w+@\w+`)
	// skippedName matches locks, pay's second shard, the tests' own files, and the files that are
	// removed only with their directory.
	skippedName = regexp.MustCompile(`(LOCK|\.lock|\.txt)$|shard-1|^settings/|^history/.*/[a-z]`)
)

// fileKinds returns a glob pattern for each kind of file in dir, and the names of its subdirectories.
func fileKinds(t *testing.T, dir string) (kinds []string) {
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == "." || skippedName.MatchString(name):
		case !strings.Contains(name, "/"):
			kinds = append(kinds, name)
		case !entry.IsDir():
			kinds = append(kinds, numberedName.ReplaceAllString(name, "*"))
		}
		return err
	})
	testcheck.NoError(t, err)
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

func checkBackupWithout(t *testing.T, p *servetest.Process, intact, kind string, isLoss bool) {
	dir, file := t.TempDir(), filepath.Join(t.TempDir(), "backup")
	testcheck.NoError(t, os.CopyFS(dir, os.DirFS(intact)))
	names, err := fs.Glob(os.DirFS(dir), kind)
	testcheck.NoError(t, err)
	for _, name := range names {
		testcheck.NoError(t, os.RemoveAll(filepath.Join(dir, name)))
	}
	damaged := withDataDir(p, dir)
	result := damaged.Run(t, "backup", file)
	if result.Code == 0 {
		if isLoss {
			t.Fatal("the backup succeeded, although data is lost")
		}
		restored := withDataDir(p, t.TempDir())
		restored.MustRun(t, "restore", file)
		restored.Start(t)
		damaged.Start(t)
		return
	}
	if _, err := os.Stat(file); err == nil {
		t.Error("the failed backup left a file")
	}
	if strings.Contains(result.Stderr, "no data") {
		return // nothing is left to back up
	}
	for _, want := range []string{strings.TrimPrefix(path.Base(kind), "*"), "Keep your last backup"} {
		if !strings.Contains(result.Stderr, want) {
			t.Errorf("the backup reports %q, want it to contain %q", result.Stderr, want)
		}
	}
	if !isLoss {
		damaged.Launch(t)
		if damaged.Wait(t) == 0 {
			t.Error("the backup failed, but the program accepts the directory")
		}
	}
}
