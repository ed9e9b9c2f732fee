//go:build system

package backup

import (
	"context"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/terminal"

	"github.com/google/go-cmp/cmp"
)

func TestMoveArguments(t *testing.T) {
	dir := t.TempDir()
	useEnvironment(t, "file", dir)
	pay, etcd := standalone("pay"), newEtcd(t)
	runCommand(t, pay, nil, "move").wantFailure(t, "needs the new store")
	runCommand(t, pay, nil, "move", "").wantFailure(t, "needs the new store")
	runCommand(t, pay, nil, "move", "file").wantFailure(t, "already selects the new store")
	runCommand(t, pay, nil, "move", etcd).wantFailure(t, "found no data to move")
	runCommand(t, withoutStore("geo"), nil, "move", etcd).wantFailure(t, "always stores its data in files")
	rejected := runCommand(t, pay, nil, "move", "mysql://me:hush@db")
	rejected.wantFailure(t, "invalid new store")
	if strings.Contains(rejected.stderr, "hush") {
		t.Errorf("the error shows the password: %s", rejected.stderr)
	}
	t.Setenv("NEW_STORE_CA", "missing.pem")
	runCommand(t, pay, nil, "move", "etcds://127.0.0.1:1").wantFailure(t, "missing.pem")
	wantTree(t, dir, map[string]string{})

	mustRun(t, "file", dir, "pay", "a")
	runCommand(t, testGateway("pay"), nil, "move", etcd).wantFailure(t, "run `pay move`")
	t.Setenv("NEW_STORE", etcd)
	// It is an error to specify the new store both as an argument and in NEW_STORE.
	runCommand(t, pay, nil, "move", etcd).wantFailure(t, "needs the new store")
	report := runCommand(t, pay, nil, "move").wantSuccess(t).stdout
	if !strings.HasPrefix(report, "pay: 1 record (1 slot, ") {
		t.Errorf("the move reports\n%s\nwant one record of pay", report)
	}
}

// The gateway moves every service that uses STORE, even one that its executable does not contain.
// It leaves all other files alone.
func TestMoveInstallation(t *testing.T) {
	etcd := newEtcd(t) + "/town"
	dir := tempDirWith(t, map[string]string{
		"geo/versions/1": "land", "photos/originals/1": "sent", "logins.json": "{}",
	})
	mustRun(t, "file", filepath.Join(dir, "pay"), "pay", "money")
	must(t, os.CopyFS(filepath.Join(dir, "pay.old"), os.DirFS(filepath.Join(dir, "pay"))))
	writeSlot(t, dir, "photos", "journal", []byte("photo"))
	writeSlot(t, dir, "logs", "journal", []byte("line"))
	must(t, os.WriteFile(filepath.Join(dir, "logs/journal/writer"), []byte("12345678"), 0o600))
	otherFiles := func() map[string]string {
		files := readTree(t, dir)
		maps.DeleteFunc(files, func(name, _ string) bool {
			return strings.HasPrefix(name, "pay/") ||
				strings.HasPrefix(name, "photos/") && name != "photos/originals/1"
		})
		return files
	}
	before, dongne := otherFiles(), testGateway("auth", "geo", "logs", "pay")
	for _, pair := range [][2]string{{"file", etcd}, {etcd, "file"}} { // the old and the new store
		useEnvironment(t, pair[0], dir)
		// The second run of the same command finds that the data has been copied already.
		for _, want := range []string{" verified in ", " already copied to "} {
			moved := runCommand(t, dongne, nil, "move", pair[1]).wantSuccess(t)
			// Two services are moved, pay and photos, so the text must appear twice.
			if strings.Count(moved.stdout, want) != 2 ||
				!strings.Contains(moved.stderr, "pay.old is another directory") {
				t.Errorf("the move to %s reports\n%s%s\nwant %q twice, and a warning about pay.old",
					pair[1], moved.stderr, moved.stdout, want)
			}
		}
		if got := mustRun(t, pair[1], filepath.Join(dir, "pay"), "pay"); got != "money" {
			t.Errorf("pay has the items %q, want \"money\"", got)
		}
	}
	if diff := cmp.Diff(before, otherFiles()); diff != "" {
		t.Errorf("the other files (-before +after):\n%s", diff)
	}
	archive := backUpFiles(t, dir)
	useEnvironment(t, "file", t.TempDir())
	restoreFrom(t, dongne, archive).wantSuccess(t)
	for name := range readTree(t, os.Getenv("DATA_DIR")) {
		if strings.Contains(name, "before-move") {
			t.Errorf("the backup contains %s, want no data from before the move", name)
		}
	}
}

// A move between two prefixes is interrupted at each of its writes in turn.
func TestInterruptedMoveCommand(t *testing.T) {
	etcd, services := newEtcd(t), []string{"auth", "pay"}
	for write := int64(1); ; write++ {
		from, dir := "/from"+strings.Repeat("x", int(write)), t.TempDir()
		to := strings.Replace(from, "from", "to", 1)
		for _, service := range services {
			mustRun(t, etcd+from+"/"+service, filepath.Join(dir, service), service, service)
		}
		ctx, cancel := context.WithCancel(t.Context())
		proxy := interruptingProxy(t, etcd, write, cancel)
		useEnvironment(t, proxy+from, dir)
		_, code := testGateway(services...).Run(ctx, []string{"move", proxy + to}, os.Getenv, nil,
			io.Discard, io.Discard)
		cancel()
		if code == terminal.ExitOK {
			if write < 10 {
				t.Errorf("the move finished after %d writes, want at least 9", write-1)
			}
			return
		}
		for _, service := range services {
			_, oldErr := runService(t, etcd+from, filepath.Join(dir, service), service)
			got, newErr := runService(t, etcd+to, filepath.Join(dir, service), service)
			if newErr == nil && (oldErr == nil || got != service) {
				t.Errorf("write %d: %s starts on the new store with %q, and on the old with error %v; "+
					"want complete data in only one store", write, service, got, oldErr)
			}
		}
		runCommand(t, testGateway(services...), nil, "move", proxy+to).wantSuccess(t)
		for _, service := range services {
			if got := mustRun(t, etcd+to, filepath.Join(dir, service), service); got != service {
				t.Errorf("write %d: after the second attempt %s has %q, want its item", write, service, got)
			}
		}
	}
}
