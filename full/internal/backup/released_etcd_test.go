package backup

import (
	"strings"
	"testing"

	"dongne/full/internal/terminal"
	"dongne/full/internal/testserver/etcd/etcdtest"

	"github.com/google/go-cmp/cmp"
)

// The archives in testdata were written by the released version 0.2.0. In each, pay has two
// accounts and one transfer.
func TestRestoreReleasedBackups(t *testing.T) { etcdtest.RunVirtual(t, testRestoreReleasedBackups) }

func testRestoreReleasedBackups(t *testing.T, etcd string) {
	dongne := testGateway("auth", "chat", "geo", "logs", "pay", "search")
	for name, c := range map[string]struct {
		commands *terminal.Set
		storeURL string   // the target of the restore
		backup   string   // selects the file testdata/69627d4-<backup>.backup
		want     []string // the summary that a backup of the restored data prints
	}{
		"one prefix": {dongne, etcd + "/a", "prefix",
			[]string{"auth: 1 record", "pay: 3 records, 1 file"}},
		"one prefix, pay": {standalone("pay"), etcd + "/b", "prefix", []string{"pay: 3 records, 1 file"}},
		"default prefix": {dongne, etcd + "/c", "etcd",
			[]string{"chat: 2 records, 1 file", "pay: 3 records, 1 file"}},
		"etcd into files": {standalone("pay"), "file", "prefix", []string{"pay: 3 records, 1 file"}},
		"files":           {standalone("pay"), "file", "files", []string{"pay: 3 records, 1 file"}},
		"files into etcd": {standalone("pay"), etcd + "/e", "files", []string{"pay: 3 records, 1 file"}},
	} {
		useEnvironment(t, c.storeURL, t.TempDir())
		runCommand(t, c.commands, nil, "restore", "testdata/69627d4-"+c.backup+".backup").wantSuccess(t)
		lines := strings.Split(runCommand(t, c.commands, nil, "backup", "-").wantSuccess(t).stderr, "\n")
		// Drop the lines with the total and the hash, and the empty string after the last newline.
		lines = lines[:len(lines)-3]
		for i := range lines {
			lines[i], _, _ = strings.Cut(lines[i], " (")
		}
		if diff := cmp.Diff(c.want, lines); diff != "" {
			t.Errorf("%s: restored data (-want +got):\n%s", name, diff)
		}
	}
	useEnvironment(t, etcd+"/d", t.TempDir())
	runCommand(t, standalone("chat"), nil, "restore", "testdata/69627d4-prefix.backup").
		wantFailure(t, "no data for chat")
	useEnvironment(t, "file", t.TempDir())
	runCommand(t, dongne, nil, "restore", "testdata/69627d4-without-store.backup").
		wantFailure(t, "lacks the data of pay")
}
