//go:build system

package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dongne/internal/etcd/etcdtest"
	"dongne/internal/serve/servetest"
)

// restored backs up the data of a gateway that runs, and returns another folder with it.
func restored(t *testing.T, path, from string) (to string) {
	t.Helper()
	to = t.TempDir()
	file := filepath.Join(t.TempDir(), "backup")
	command := func(dir string, args ...string) string {
		t.Helper()
		cmd := exec.Command(path, args...)
		var said bytes.Buffer
		cmd.Env, cmd.Stderr = append(os.Environ(), "DATA_DIR="+dir), &said
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%q: %v\n%s", args, err, &said)
		}
		return strings.TrimSpace(string(out))
	}
	command(to, "restore", "-expect", command(from, "backup", file), file)
	for _, name := range []string{"development-logins.json", "chat/log", "auth/realm", "gateway"} {
		before, err := os.Stat(filepath.Join(from, name))
		if err != nil {
			t.Fatal(err)
		}
		if after, err := os.Stat(filepath.Join(to, name)); err != nil || after.Mode() != before.Mode() {
			t.Errorf("%s was not restored as it was: %v", name, err)
		}
	}
	return to
}

// backupReport runs the gateway's backup command and returns what it says about the content.
func backupReport(t *testing.T, path string, env ...string) string {
	t.Helper()
	cmd := exec.Command(path, "backup", filepath.Join(t.TempDir(), "backup"))
	cmd.Env = append(os.Environ(), env...)
	report, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("backup: %v\n%s", err, report)
	}
	return string(report)
}

// TestBackupCounts backs up the data that a released version wrote, which has no markers.
func TestBackupCounts(t *testing.T) {
	path, dir := build(t), t.TempDir()
	var want []string
	for service, counts := range map[string]string{
		"auth": "3 users, 7 sessions", "chat": "4 rooms, 7 messages", "geo": "3 datasets",
		"logs": "7 lines", "pay": "5 accounts, 1,012 transfers", "search": "10 listings",
	} {
		if !slices.Contains(services(), service) {
			continue // a copy of the project may have fewer services
		}
		stored := servetest.Stored(t, service+"/testdata/aa7bca6.tar.gz")
		if err := os.Symlink(stored, filepath.Join(dir, service)); err != nil {
			t.Fatal(err)
		}
		want = append(want, service+": "+counts+"\n")
	}
	if len(want) == 0 {
		return
	}
	slices.Sort(want)
	if got := backupReport(t, path, "DATA_DIR="+dir); !strings.HasPrefix(got, strings.Join(want, "")) {
		t.Errorf("the backup reports\n%swant\n%s", got, strings.Join(want, ""))
	}
}

// TestInstallationPrefix: chat and pay use the same log names, and run under one gateway's prefix.
func TestInstallationPrefix(t *testing.T) {
	want := map[string]string{"chat": " room", "pay": " account"} // the demo may have written some
	names := slices.DeleteFunc(services(), func(name string) bool { return want[name] == "" })
	if len(names) == 0 {
		return // a copy of the project may have fewer services
	}
	path, dir := build(t), t.TempDir()
	env := []string{"DATA_DIR=" + dir, "STORE=etcd://" + etcdtest.Start(t, 1).Endpoints()[0] + "/town"}
	p := start(t, path, append(names, env...)...)
	servetest.AwaitReady(t, p.url())
	report := backupReport(t, path, env...)
	p.cleanEnd()
	for _, name := range names {
		marker, err := os.ReadFile(filepath.Join(dir, name, "store.json"))
		if err != nil || !strings.Contains(string(marker), `"prefix": "town/`+name+`"`) {
			t.Errorf("the marker of %s is %s, %v", name, marker, err)
		}
		if !strings.Contains(report, want[name]) {
			t.Errorf("the backup reports\n%swant %s", report, want[name])
		}
	}
}
