package backup

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/internal/serve"
	"dongne/internal/sharedlog/store"
	"dongne/internal/terminal"
	"dongne/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

// said is what a command did.
type said struct {
	code     int
	out, err string
}

func say(t *testing.T, set *terminal.Set, in io.Reader, args ...string) said {
	t.Helper()
	var out, err bytes.Buffer
	handled, code := set.Run(t.Context(), args, os.Getenv, in, &out, &err)
	if !handled {
		t.Fatalf("%q is no command", args)
	}
	return said{code, out.String(), err.String()}
}

func (s said) good(t *testing.T) said {
	t.Helper()
	if s.code != 0 {
		t.Fatalf("exit code %d: %s", s.code, s.err)
	}
	return s
}

func (s said) bad(t *testing.T, want string) {
	t.Helper()
	if s.code == 0 || !strings.Contains(s.err, want) {
		t.Errorf("exit code %d, %q; want %q", s.code, s.err, want)
	}
}

// tree returns the files below a folder, with what is in them.
func tree(t *testing.T, dir string) map[string]string {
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

func fill(t *testing.T, files map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, []byte(text), 0o600))
	}
	return dir
}

// gateway returns the commands of a gateway that has no executables of its services.
func gateway(services ...string) *terminal.Set {
	find := func(context.Context, string) (string, func(), error) { return "", nil, fs.ErrNotExist }
	return all([]serve.Var{{Name: "DATA_DIR"}}, services, find)
}

// TestCommands backs up all services, and restores all or one, with and without a key. What is not the expected backup, or would overwrite
// something, is refused, and leaves nothing.
func TestCommands(t *testing.T) {
	files := map[string]string{"logins.json": "{}", "geo/today": "land", "geo/deep/er/file": strings.Repeat("x", 3*chunkBytes), "pay/empty": ""}
	with := map[string]string{"programs/CACHEDIR.TAG": "", "programs/pay": "built", "pay/LOCK": "17"}
	for name, text := range files {
		with[name] = text
	}
	dongne, geo := gateway("geo", "pay"), withoutStore("geo")
	t.Setenv("DATA_DIR", fill(t, with))
	out := t.TempDir()
	file, secret := filepath.Join(out, "backup"), filepath.Join(out, "key")
	hash := strings.TrimSpace(say(t, dongne, nil, "backup", file).good(t).out)
	say(t, dongne, nil, "backup", file).bad(t, "exists")
	say(t, dongne, nil, "restore", file).bad(t, "not empty")

	to := filepath.Join(out, "below", "data")
	t.Setenv("DATA_DIR", to)
	say(t, dongne, nil, "restore", file, "-expect", strings.Repeat("0", 64)).bad(t, hash)
	say(t, dongne, nil, "restore", secret).bad(t, "no such file")
	if entries, _ := os.ReadDir(filepath.Dir(to)); len(entries) > 0 {
		t.Errorf("a refused restore left %v", entries)
	}
	say(t, dongne, nil, "restore", "-expect", hash, file).good(t)
	wantTree(t, to, files)
	if _, err := os.Stat(filepath.Join(to, "programs")); err == nil {
		t.Error("a folder for built programs was restored")
	}

	public := strings.TrimSpace(say(t, dongne, nil, "backup-key", secret).good(t).out)
	say(t, dongne, nil, "backup-key", secret).bad(t, "exists")
	stream := say(t, dongne, nil, "backup", "-to", public, "-").good(t)
	t.Setenv("DATA_DIR", t.TempDir())
	restoreFrom(t, geo, stream.out).bad(t, "-key")
	say(t, geo, strings.NewReader(stream.out[:len(stream.out)-9]), "restore", "-key", secret,
		"-").bad(t, "it is truncated")
	say(t, geo, strings.NewReader(stream.out), "restore", "-key", secret, "-").good(t)
	want := map[string]string{"today": "land", "deep/er/file": files["geo/deep/er/file"]}
	wantTree(t, os.Getenv("DATA_DIR"), want)
	t.Setenv("DATA_DIR", filepath.Join(out, "nowhere"))
	say(t, geo, nil, "backup", filepath.Join(out, "other")).bad(t, "no such file")
	say(t, withoutStore("chat"), nil, "restore", file).bad(t, "no data for chat")
	if left := tree(t, out); len(left) != 2+len(files) {
		t.Errorf("there are %d files at the end", len(left))
	}
}

// TestInPlace: a folder that has to stay itself, as it holds programs that were built, gets the files.
func TestInPlace(t *testing.T) {
	geo := withoutStore("geo")
	t.Setenv("DATA_DIR", fill(t, map[string]string{"a/b": "c"}))
	stream := save(t, geo)
	t.Setenv("DATA_DIR", fill(t, map[string]string{"programs/CACHEDIR.TAG": ""}))
	restoreFrom(t, geo, stream.out).good(t)
	wantTree(t, os.Getenv("DATA_DIR"), map[string]string{"a/b": "c", "programs/CACHEDIR.TAG": ""})
}

var must = testcheck.NoError

// save runs the command backup, which must succeed. Its output is the archive.
func save(t *testing.T, set *terminal.Set) said {
	t.Helper()
	return say(t, set, nil, "backup", "-").good(t)
}

func restoreFrom(t *testing.T, set *terminal.Set, archive string) said {
	t.Helper()
	return say(t, set, strings.NewReader(archive), "restore", "-")
}

func wantTree(t *testing.T, dir string, want map[string]string) {
	t.Helper()
	if diff := cmp.Diff(want, tree(t, dir)); diff != "" {
		t.Errorf("files in %s (-want +got):\n%s", dir, diff)
	}
}

func openStore(t *testing.T, where, dir, service string) *store.Store {
	t.Helper()
	s, err := store.Open(where, dir, service)
	must(t, err)
	return s
}

// openLog opens a log in the store that STORE names, until the test ends.
func openLog(t *testing.T, service, name string) store.Log {
	t.Helper()
	log, _, err := openStore(t, os.Getenv("STORE"), t.TempDir(), service).Log(t.Context(), name)
	must(t, err)
	t.Cleanup(func() { log.Close() })
	return log
}

// withoutStore returns the commands of a service that has only files.
func withoutStore(service string) *terminal.Set { return one(service, serve.Common(service, 1), nil) }
