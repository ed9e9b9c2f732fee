//go:build system

package backup

import (
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/terminal"
)

// Outside a checkout, the gateway knows neither the market nor photos, but they use its store.
func TestBackupIncludesServicesThatRunElsewhere(t *testing.T) {
	etcd, dir, marketDir := newEtcd(t), t.TempDir(), t.TempDir()
	dongne, market := testGateway("pay"), standalone("market")
	mustRun(t, etcd, filepath.Join(dir, "pay"), "pay", "wallet")
	mustRun(t, etcd, t.TempDir(), "photos", "photo")
	mustRun(t, etcd, marketDir, "market", "bike")
	useEnvironment(t, etcd, dir)
	all := mustBackUp(t, dongne)
	if got := strings.Count(all.stderr, "warning:"); got != 1 || !strings.Contains(all.stderr, "photos backup") {
		t.Errorf("the backup printed %q, want only a warning about the files of photos", all.stderr)
	}
	mustRun(t, etcd, marketDir, "market", "lamp")
	useEnvironment(t, etcd, marketDir)
	separate := mustBackUp(t, market).stdout

	restore := func(commands *terminal.Set, prefix, archive string) result {
		useEnvironment(t, etcd+prefix, t.TempDir())
		return restoreFrom(t, commands, archive)
	}
	wantItems := func(prefix, service, want string) {
		t.Helper()
		if got := mustRun(t, etcd+prefix+"/"+service, t.TempDir(), service); got != want {
			t.Errorf("under %s, %s has the items %q, want %q", prefix, service, got, want)
		}
	}
	warnings := restore(dongne, "/all", all.stdout).wantSuccess(t).stderr
	if got := strings.Count(warnings, "the restored ledger of pay ends at 2"); got != 1 {
		t.Errorf("the restore printed %q, want one warning with the time of pay's last slot", warnings)
	}
	wantItems("/all", "market", "bike")
	wantItems("/all", "photos", "photo")

	// An operator who backs up the market separately restores it first.
	restore(market, "/two/market", separate).wantSuccess(t)
	warnings = restore(dongne, "/two", all.stdout).wantSuccess(t).stderr
	if !strings.Contains(warnings, "market was not restored") {
		t.Errorf("the restore printed %q, want a warning that it skipped the market", warnings)
	}
	wantItems("/two", "market", "bike lamp")
	wantItems("/two", "pay", "wallet")
	restore(dongne, "/two", all.stdout).wantFailure(t, "already has data of pay")
}

func TestRepairRejectsBackupFromSharedStore(t *testing.T) {
	l := newTestLog(t)
	l.appendSlots(5, 'a')
	l.zeroSlots(2)
	archive := backUpChatAndPay(t, newEtcd(t))
	l.wantRejection(archive, "from a shared store")
	l.repair(archive).wantFailure(t, "cannot repair chat")
}
