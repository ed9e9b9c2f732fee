package backup

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/terminal"
)

// standalone returns the commands of a single service that supports the variable STORE.
func standalone(service string) *terminal.Set {
	return serviceCommands(service, append(serve.Common(service, 1), store.Vars...), nil)
}

func useEnvironment(t *testing.T, storeURL, dir string) {
	t.Setenv("STORE", storeURL)
	t.Setenv("DATA_DIR", dir)
}

// runService simulates one run of a service that has a single log. It appends the given items,
// takes a snapshot, and returns all items in the log, separated by spaces.
func runService(t *testing.T, storeURL, dir, service string, items ...string) (string, error) {
	t.Helper()
	s := openStore(t, storeURL, dir, service)
	if err := s.Await(t.Context(), slog.New(slog.DiscardHandler)); err != nil {
		return "", err
	}
	engine, _, err := s.Log(t.Context(), "shard-0")
	if err != nil {
		return "", err
	}
	defer engine.Close()
	var journal enginetest.Journal
	log, err := live.Open(t.Context(), engine, &journal, live.Options{})
	if err != nil {
		return "", err
	}
	defer log.Close()
	for _, item := range items {
		if _, err := log.Propose(t.Context(), item); err != nil {
			t.Fatal(err)
		}
	}
	_, err = log.Snapshot(t.Context())
	return strings.Join(journal.Items(), " "), err
}

func mustRun(t *testing.T, storeURL, dir, service string, items ...string) string {
	t.Helper()
	all, err := runService(t, storeURL, dir, service, items...)
	if err != nil {
		t.Fatalf("run %s: %v", service, err)
	}
	return all
}

// backUpChatAndPay returns a gateway's backup of chat and pay, which use the same log name. Each
// log has two items: the service's name and "second".
func backUpChatAndPay(t *testing.T, storeURL string) string {
	t.Helper()
	dir := t.TempDir()
	for _, service := range []string{"chat", "pay"} {
		mustRun(t, store.ForInstallation(storeURL), filepath.Join(dir, service), service, service, "second")
	}
	useEnvironment(t, storeURL, dir)
	return runCommand(t, testGateway("chat", "pay"), nil, "backup", "-").wantSuccess(t).stdout
}

func TestLostAndFoundIsIgnored(t *testing.T) {
	useEnvironment(t, "file", tempDirWith(t, map[string]string{"geo/a": "b", "lost+found/#12": "old"}))
	backup := mustBackUp(t, testGateway("geo"))
	if strings.Contains(backup.stderr, "lost+found") {
		t.Errorf("the backup reports lost+found:\n%s", backup.stderr)
	}
	var earlier bytes.Buffer // an archive as earlier versions wrote it, with lost+found
	writer, err := newArchiveWriter(&earlier, nil)
	must(t, err)
	content := tar.NewWriter(writer)
	for _, name := range []string{"files/geo/a", "files/lost+found/#12"} {
		err = errors.Join(err, content.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: 1}))
		io.WriteString(content, "b") // if this fails, Close returns the error
	}
	must(t, errors.Join(err, content.Close(), writer.Close()))
	for _, archive := range []string{backup.stdout, earlier.String()} {
		dir := tempDirWith(t, map[string]string{"lost+found/#34": "new"})
		useEnvironment(t, "file", dir)
		restoreFrom(t, testGateway("geo"), archive).wantSuccess(t)
		want := map[string]string{"geo/a": "b", "lost+found/#34": "new"}
		wantTree(t, dir, want)
	}
}

// A restore that is killed while it cleans up leaves the directory .restoring.done behind. A later
// backup includes that directory, and restoring that backup must still work.
func TestLeftoverOfCompletedRestore(t *testing.T) {
	useEnvironment(t, "file", tempDirWith(t, map[string]string{"geo/a": "b", ".restoring.done/id": "x"}))
	archive := mustBackUp(t, testGateway("geo")).stdout
	useEnvironment(t, "file", t.TempDir())
	restoreFrom(t, testGateway("geo"), archive).wantSuccess(t)
}

func TestInterruptedRestoreIntoFiles(t *testing.T) {
	archive := backUpChatAndPay(t, "file")
	// Simulate a restore that was killed after it had moved chat into place, but before it moved
	// pay.
	dir := tempDirWith(t, map[string]string{
		".restoring/moved": "chat\x00pay", ".restoring/files/pay/half": "", "chat/old": "",
	})
	useEnvironment(t, "file", dir)
	restoreFrom(t, testGateway("chat", "pay"), archive[:len(archive)-1]).wantFailure(t, "truncated")
	if _, err := runService(t, "file", filepath.Join(dir, "pay"), "pay"); err == nil {
		t.Error("pay starts although the restore is incomplete")
	}
	restoreFrom(t, testGateway("chat", "pay"), archive).wantSuccess(t)
	for name := range readTree(t, dir) {
		if strings.HasPrefix(name, ".restoring") || name == "chat/old" || name == "pay/half" {
			t.Errorf("%s is left from the interrupted restore, want it removed", name)
		}
	}
	if got := mustRun(t, "file", filepath.Join(dir, "pay"), "pay"); got != "pay second" {
		t.Errorf("pay has the items %q, want \"pay second\"", got)
	}
}
