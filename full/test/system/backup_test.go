//go:build system

package system

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testutil/testcheck"
)

// backUpAndRestore backs up the data of a running gateway, and restores it into a new directory.
func backUpAndRestore(t *testing.T, binary, from string) (to string) {
	t.Helper()
	to = t.TempDir()
	file := filepath.Join(t.TempDir(), "backup")
	source := &servetest.Process{Binary: binary, Env: []string{"DATA_DIR=" + from}}
	target := &servetest.Process{Binary: binary, Env: []string{"DATA_DIR=" + to}}
	hash := strings.TrimSpace(source.MustRun(t, "backup", file))
	target.MustRun(t, "restore", "-expect", hash, file)
	for _, name := range []string{"development-logins.json", "chat/log", "auth/realm", "gateway"} {
		before, err := os.Stat(filepath.Join(from, name))
		if err != nil {
			t.Fatal(err)
		}
		if after, err := os.Stat(filepath.Join(to, name)); err != nil || after.Mode() != before.Mode() {
			t.Errorf("%s is missing or has a different mode after the restore: %v", name, err)
		}
	}
	return to
}

// backupReport runs the gateway's backup command and returns its summary of the content.
func backupReport(t *testing.T, binary string, env ...string) string {
	t.Helper()
	p := &servetest.Process{Binary: binary, Env: env}
	result := p.Run(t, "backup", filepath.Join(t.TempDir(), "backup"))
	if result.Code != 0 {
		t.Fatalf("backup = %+v, want exit code 0", result)
	}
	return result.Stderr
}

// TestBackupCountsReleasedData checks the counts that a backup reports for a release's data.
// That release did not write store.json, the file that identifies a data directory's store.
func TestBackupCountsReleasedData(t *testing.T) {
	dir := t.TempDir()
	var want []string
	for service, counts := range map[string]string{
		"auth": "3 users, 7 sessions", "chat": "4 rooms, 7 messages", "geo": "3 datasets",
		"logs": "7 lines", "pay": "5 accounts, 1,012 transfers", "search": "10 listings",
	} {
		stored := servetest.Stored(t, service+"/testdata/aa7bca6.tar.gz")
		if err := os.Symlink(stored, filepath.Join(dir, service)); err != nil {
			t.Fatal(err)
		}
		want = append(want, service+": "+counts+"\n")
	}
	slices.Sort(want)
	got := backupReport(t, install(t), "DATA_DIR="+dir)
	if !strings.HasPrefix(got, strings.Join(want, "")) {
		t.Errorf("the backup reports\n%swant\n%s", got, strings.Join(want, ""))
	}
}

// TestInstallationPrefix runs chat and pay, which use the same log names, on one etcd. Each service
// must get its own key prefix under the prefix in the gateway's STORE.
func TestInstallationPrefix(t *testing.T) {
	binary, dir := install(t), t.TempDir()
	store := "STORE=etcd://" + etcdtest.Start(t, 1).Endpoints()[0] + "/town"
	g := launch(t, binary, "chat", "pay", "DATA_DIR="+dir, store)
	g.awaitUp().AwaitReady()
	report := backupReport(t, binary, "DATA_DIR="+dir, store)
	g.stop()
	for name, counted := range map[string]string{"chat": " room", "pay": " account"} {
		marker, err := os.ReadFile(filepath.Join(dir, name, "store.json"))
		if err != nil || !strings.Contains(string(marker), `"prefix": "town/`+name+`"`) {
			t.Errorf("store.json of %s is %s, %v; want the prefix town/%[1]s", name, marker, err)
		}
		if !strings.Contains(report, counted) {
			t.Errorf("the backup reports\n%swant a count that contains %q", report, counted)
		}
	}
}

// TestMissingAuthData starts the gateway without auth's directory, as with a volume that was not
// mounted. Someone who then takes a lost user's login must not get their ID.
func TestMissingAuthData(t *testing.T) {
	binary, dir := install(t), t.TempDir()
	var ids []string
	for range 2 {
		g := launch(t, binary, "auth", "DATA_DIR="+dir, noDemo, servetest.AuthKey, noUsers, "SIGNUP=open")
		ids = append(ids, wantNewID(g.awaitUp(), "olga", "u_"))
		g.stop()
		testcheck.NoError(t, os.RemoveAll(filepath.Join(dir, "auth")))
	}
	if ids[0] == ids[1] {
		t.Errorf("both users have the ID %s", ids[0])
	}
}
