package backup

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/terminal"
	"dongne/full/internal/testutil/testcheck"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings

	"github.com/google/go-cmp/cmp"
)

// result is the exit code and output of a command.
type result struct {
	exitCode       int
	stdout, stderr string
}

func runCommand(t *testing.T, set *terminal.Set, in io.Reader, args ...string) result {
	t.Helper()
	var stdout, stderr bytes.Buffer
	handled, code := set.Run(t.Context(), args, os.Getenv, in, &stdout, &stderr)
	if !handled {
		t.Fatalf("Run(%q) did not find the command", args)
	}
	return result{exitCode: code, stdout: stdout.String(), stderr: stderr.String()}
}

func (s result) wantSuccess(t *testing.T) result {
	t.Helper()
	if s.exitCode != 0 {
		t.Fatalf("exit code %d, want 0; stderr: %s", s.exitCode, s.stderr)
	}
	return s
}

func (s result) wantFailure(t *testing.T, want string) {
	t.Helper()
	if s.exitCode == 0 || !strings.Contains(s.stderr, want) {
		t.Errorf("exit code %d, stderr %q; want a failure that mentions %q", s.exitCode, s.stderr, want)
	}
}

// readTree returns the contents of all files under dir, by relative path.
func readTree(t *testing.T, dir string) map[string]string {
	t.Helper()
	found := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		found[name] = string(text)
		return err
	})
	must(t, err)
	return found
}

func tempDirWith(t *testing.T, files map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, []byte(text), 0o600))
	}
	return dir
}

// testGateway returns the backup commands of a gateway with the given services. The gateway cannot
// find their executables, so its backups report only generic counts.
func testGateway(services ...string) *terminal.Set {
	find := func(context.Context, string) (string, func(), error) { return "", nil, fs.ErrNotExist }
	return gatewayCommands([]serve.Var{{Name: "DATA_DIR"}}, services, find)
}

// The test backs up all services. It then restores all of them from a plain backup, and one of them
// from an encrypted backup. A restore must fail and leave nothing behind if the backup has the
// wrong hash or the target has data.
func TestBackupAndRestoreCommands(t *testing.T) {
	files := map[string]string{
		"logins.json": "{}", "geo/today": "land",
		"geo/deep/er/file": strings.Repeat("x", 3*chunkBytes), "pay/empty": "",
	}
	// A backup must exclude the cache directory "programs" and the lock file.
	withExcluded := map[string]string{"programs/CACHEDIR.TAG": "", "programs/pay": "built", "pay/LOCK": "17"}
	for name, text := range files {
		withExcluded[name] = text
	}
	dongne, geo := testGateway("geo", "pay"), withoutStore("geo")
	t.Setenv("DATA_DIR", tempDirWith(t, withExcluded))
	outDir := t.TempDir()
	file, keyFile := filepath.Join(outDir, "backup"), filepath.Join(outDir, "key")
	hash := strings.TrimSpace(runCommand(t, dongne, nil, "backup", file).wantSuccess(t).stdout)
	runCommand(t, dongne, nil, "backup", file).wantFailure(t, "exists")
	runCommand(t, dongne, nil, "restore", file).wantFailure(t, "not empty")

	target := filepath.Join(outDir, "below", "data")
	t.Setenv("DATA_DIR", target)
	runCommand(t, dongne, nil, "restore", file, "-expect", strings.Repeat("0", 64)).wantFailure(t, hash)
	runCommand(t, dongne, nil, "restore", keyFile).wantFailure(t, syscall.ENOENT.Error())
	if entries, _ := os.ReadDir(filepath.Dir(target)); len(entries) > 0 {
		t.Errorf("a rejected restore left %v, want no files", entries)
	}
	runCommand(t, dongne, nil, "restore", "-expect", hash, file).wantSuccess(t)
	wantTree(t, target, files)
	if _, err := os.Stat(filepath.Join(target, "programs")); err == nil {
		t.Error("the cache directory programs was restored, want it excluded")
	}

	public := strings.TrimSpace(runCommand(t, dongne, nil, "backup-key", keyFile).wantSuccess(t).stdout)
	runCommand(t, dongne, nil, "backup-key", keyFile).wantFailure(t, "exists")
	stream := runCommand(t, dongne, nil, "backup", "-to", public, "-").wantSuccess(t)
	t.Setenv("DATA_DIR", t.TempDir())
	restoreFrom(t, geo, stream.stdout).wantFailure(t, "-key")
	truncated := strings.NewReader(stream.stdout[:len(stream.stdout)-9])
	runCommand(t, geo, truncated, "restore", "-key", keyFile, "-").wantFailure(t, "it is truncated")
	runCommand(t, geo, strings.NewReader(stream.stdout), "restore", "-key", keyFile, "-").wantSuccess(t)
	want := map[string]string{"today": "land", "deep/er/file": files["geo/deep/er/file"]}
	wantTree(t, os.Getenv("DATA_DIR"), want)
	t.Setenv("DATA_DIR", filepath.Join(outDir, "nowhere"))
	runCommand(t, geo, nil, "backup", filepath.Join(outDir, "other")).wantFailure(t, syscall.ENOENT.Error())
	runCommand(t, withoutStore("chat"), nil, "restore", file).wantFailure(t, "no data for chat")
	// Only the backup, the key file and the restored files may remain.
	if left := readTree(t, outDir); len(left) != 2+len(files) {
		t.Errorf("%d files are left at the end, want %d", len(left), 2+len(files))
	}
}

// A restore accepts a target that contains only a cache directory, and leaves that directory in
// place.
func TestRestoreKeepsCacheDirectory(t *testing.T) {
	geo := withoutStore("geo")
	t.Setenv("DATA_DIR", tempDirWith(t, map[string]string{"a/b": "c"}))
	stream := mustBackUp(t, geo)
	t.Setenv("DATA_DIR", tempDirWith(t, map[string]string{"programs/CACHEDIR.TAG": ""}))
	restoreFrom(t, geo, stream.stdout).wantSuccess(t)
	wantTree(t, os.Getenv("DATA_DIR"), map[string]string{"a/b": "c", "programs/CACHEDIR.TAG": ""})
}

func TestBackupOmitsEarlierBackups(t *testing.T) {
	geo := withoutStore("geo")
	files := map[string]string{"today": "land", "uploads/file": magic}
	dir := tempDirWith(t, files)
	t.Setenv("DATA_DIR", dir)
	runCommand(t, geo, nil, "backup", filepath.Join(dir, "monday")).wantSuccess(t)
	runCommand(t, geo, nil, "backup", filepath.Join(dir, "tuesday")).wantSuccess(t)
	t.Setenv("DATA_DIR", t.TempDir())
	runCommand(t, geo, nil, "restore", filepath.Join(dir, "tuesday")).wantSuccess(t)
	wantTree(t, os.Getenv("DATA_DIR"), files)
}

func TestBackupRejectsDanglingLink(t *testing.T) {
	dir := tempDirWith(t, map[string]string{"a": "b"})
	target := filepath.Join(t.TempDir(), "disk")
	must(t, os.Symlink(target, filepath.Join(dir, "originals")))
	t.Setenv("DATA_DIR", dir)
	runCommand(t, withoutStore("geo"), nil, "backup", "-").wantFailure(t, "mount its disk")
	must(t, os.Mkdir(target, 0o700))
	mustBackUp(t, withoutStore("geo"))
}

var must = testcheck.NoError

// mustBackUp runs the backup command, which must succeed. The result's stdout is the archive.
func mustBackUp(t *testing.T, set *terminal.Set) result {
	t.Helper()
	return runCommand(t, set, nil, "backup", "-").wantSuccess(t)
}

func restoreFrom(t *testing.T, set *terminal.Set, archive string) result {
	t.Helper()
	return runCommand(t, set, strings.NewReader(archive), "restore", "-")
}

func wantTree(t *testing.T, dir string, want map[string]string) {
	t.Helper()
	if diff := cmp.Diff(want, readTree(t, dir)); diff != "" {
		t.Errorf("files in %s (-want +got):\n%s", dir, diff)
	}
}

func openStore(t *testing.T, storeURL, dir, service string) *store.Store {
	t.Helper()
	s, err := store.Open(storeURL, dir, service)
	must(t, err)
	return s
}

// openLog opens a log in the store that STORE names. The log is closed when the test ends.
func openLog(t *testing.T, service, name string) store.Log {
	t.Helper()
	log, _, err := openStore(t, os.Getenv("STORE"), t.TempDir(), service).Log(t.Context(), name)
	must(t, err)
	t.Cleanup(func() { log.Close() })
	return log
}

// withoutStore returns the backup commands of a service that has no variable STORE, and therefore
// stores everything in files.
func withoutStore(service string) *terminal.Set {
	return serviceCommands(service, serve.Common(service, 1), nil)
}
