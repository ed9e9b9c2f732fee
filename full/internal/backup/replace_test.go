package backup

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/store"
)

func (l testLog) replace(archive string, flags ...string) result {
	l.t.Helper()
	useEnvironment(l.t, "file", l.dataDir)
	args := slices.Concat([]string{"restore", "-replace", "pay"}, flags, []string{"-"})
	return runCommand(l.t, testGateway("pay"), strings.NewReader(archive), args...)
}

// wantKept checks that exactly one earlier copy of the log remains, with these files.
func (l testLog) wantKept(files map[string]sharedlog.Hash) {
	l.t.Helper()
	kept, _ := filepath.Glob(filepath.Join(l.dataDir, "pay", store.ReplacedPrefix+"*"))
	if len(kept) != 1 {
		l.t.Fatalf("the old files are in %q, want one directory", kept)
	}
	old := newTestLog(l.t)
	must(l.t, os.CopyFS(filepath.Join(old.dataDir, "pay"), os.DirFS(kept[0])))
	old.wantFiles(files)
}

// A command of only these bytes opens an account. Those of 'a' and 'b' count as transfers.
const onlyAccounts = 1

// The backup has the slots 1 to 6, and the ledger has 1 to 9 before each change.
func TestReplaceLedger(t *testing.T) {
	goBack := func(later int, history byte) func(testLog) {
		return func(l testLog) {
			l.zeroSlots(5, 6, 7, 8, 9)
			l.appendSlots(later, history)
		}
	}
	startEmpty := func(later int, history byte) func(testLog) {
		return func(l testLog) {
			must(l.t, os.RemoveAll(l.dir()))
			l.appendSlots(later, history)
		}
	}
	const twoCauses = "from 1970-01-01T05:00:00Z, and the backup's from 1970-01-01T06:00:00Z. " +
		"Either this is the wrong backup, or the ledger lost data and was used again"
	const replace = "pay: run restore -replace pay"
	const replaceIfEmpty = "Only if pay has started without its data, run restore -replace pay"
	for name, c := range map[string]struct {
		change  func(testLog)
		advice  string // from the repair, or "" if that succeeds
		refusal string // from -replace, or "" if that needs no -force
	}{
		"intact":                 {func(testLog) {}, "", "only undo those transfers"},
		"the backup's":           {func(l testLog) { l.zeroSlots(7, 8, 9) }, "", ""},
		"repairable":             {func(l testLog) { l.zeroSlots(2) }, "", "-repair can repair"},
		"newer damage":           {func(l testLog) { l.zeroSlots(8) }, replace, ""},
		"older":                  {goBack(0, 'b'), replace, ""},
		"older, and started":     {goBack(9, onlyAccounts), replace, ""},
		"older, and used":        {goBack(1, 'b'), twoCauses, twoCauses},
		"older, and used longer": {goBack(9, 'b'), "wrong backup", "wrong backup"},
		"empty":                  {startEmpty(0, 'b'), replaceIfEmpty, ""},
		"empty, and started":     {startEmpty(9, onlyAccounts), replaceIfEmpty, ""},
		"another log, damaged": {func(l testLog) {
			startEmpty(5, 'b')(l)
			l.zeroSlots(1)
		}, "wrong backup", "wrong backup"},
		"empty, and used": {startEmpty(5, 'b'), twoCauses, twoCauses},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTestLog(t)
			l.appendSlots(6, 'a')
			archive, backedUp := l.backUp(), l.files()
			l.appendSlots(3, 'a')
			c.change(l)
			history := filepath.Join(l.dataDir, "pay", "history")
			must(t, os.CopyFS(history, fstest.MapFS{cacheTag: {}}))
			before := l.files()

			other := newTestLog(t)
			must(t, os.CopyFS(other.dataDir, os.DirFS(l.dataDir)))
			repair := other.repair(archive)
			if c.advice == "" {
				repair.wantSuccess(t)
			} else {
				repair.wantFailure(t, c.advice)
			}

			l.replace(archive, "-force", "-expect", "00").wantFailure(t, "not the expected backup")
			var flags []string
			if c.refusal != "" {
				refusal := l.replace(archive)
				refusal.wantFailure(t, c.refusal)
				if output := repair.stderr + refusal.stderr; strings.Contains(output, "-force") ||
					strings.Contains(repair.stderr, "-replace") {
					t.Errorf("the commands printed %q, want no advice to replace the ledger", output)
				}
				flags = []string{"-force"}
			}
			l.wantFiles(before)
			must(t, store.CheckRestored(filepath.Join(l.dataDir, "pay")))

			got := l.replace(archive, flags...).wantSuccess(t).stderr
			if !strings.Contains(got, "pay has lost its changes after 1970-01-01T06:00:00Z") {
				t.Errorf("the restore printed %q, want the time of the backup's last slot", got)
			}
			if !isEmptyDir(history) {
				t.Error("the old history remains, and would keep pay from starting")
			}
			l.wantFiles(backedUp)
			l.wantKept(before)
			l.wantRepair(archive, backedUp)
			if len(l.backUp()) > len(archive)+2048 {
				t.Error("a later backup includes the old files")
			}
		})
	}
}

// A backup with more shards is no proof that the ledger has lost one.
func TestReplaceKeepsLedgerWithFewerShards(t *testing.T) {
	other, l := newTestLog(t), newTestLog(t)
	other.appendSlots(3, 'a')
	must(t, os.CopyFS(filepath.Join(other.dataDir, "pay", "shard-1"), os.DirFS(other.dir())))
	l.appendSlots(3, 'b')
	archive := other.backUp()
	l.replace(archive).wantFailure(t, "wrong backup")
	if got := other.repair(archive).wantSuccess(t).stderr; !strings.Contains(got, "pay verify") {
		t.Errorf("the repair of two shards printed %q, want the advice to compare them", got)
	}
}

func TestRepairKeepsLedgerIfOnlyWebhooksAreLost(t *testing.T) {
	l := newTestLog(t)
	l.appendSlots(3, 'a')
	webhooks := filepath.Join(l.dataDir, "pay", "webhooks")
	must(t, os.CopyFS(webhooks, os.DirFS(l.dir())))
	archive := l.backUp()
	must(t, os.RemoveAll(webhooks))
	l.repair(archive).wantFailure(t, "pay: keep the ledger")
}

func TestReplaceRejectsWrongTargets(t *testing.T) {
	l := newTestLog(t)
	l.appendSlots(3, 'a')
	archive, before := l.backUp(), l.files()
	l.open(func(*filelog.Log) { l.replace(archive, "-force").wantFailure(t, "stop the services") })
	for args, want := range map[string]string{
		"-replace auth":              "no data for auth",
		"-replace ..":                "the name of one service",
		"-replace pay -repair":       "either",
		"-replace chat -replace pay": "one service at a time",
		"-force":                     "needs -replace",
		"":                           "add -repair",
	} {
		command := strings.Fields("restore " + args + " -")
		runCommand(t, testGateway("pay"), strings.NewReader(archive), command...).wantFailure(t, want)
	}
	// The service's own command must not take the gateway's directory for its own.
	runCommand(t, standalone("pay"), strings.NewReader(archive), "restore", "-replace", "pay", "-").
		wantFailure(t, "is not the directory of pay")
	runCommand(t, standalone("pay"), strings.NewReader(archive), "restore", "-repair", "-").
		wantFailure(t, "is not the directory of pay")
	missing := testLog{t, filepath.Join(l.dataDir, "typo")}
	missing.replace(archive).wantFailure(t, "DATA_DIR")
	missing.repair(archive).wantFailure(t, "restore without -repair")
	l.wantFiles(before)
	if entries, _ := os.ReadDir(l.dataDir); len(entries) != 1 {
		t.Errorf("DATA_DIR has %v, want only pay", entries)
	}
}

func TestReplaceKeepsTheOwner(t *testing.T) {
	l := newTestLog(t)
	l.appendSlots(3, 'a')
	archive, owner := l.backUp(), os.Geteuid()
	if owner == 0 { // Only root can give a file away.
		owner = 4711
	}
	must(t, os.RemoveAll(filepath.Join(l.dataDir, "pay")))
	must(t, os.Chown(l.dataDir, owner, -1))
	for range 2 { // The second one has old files to keep.
		l.replace(archive).wantSuccess(t)
	}
	must(t, filepath.Walk(l.dataDir, func(path string, info os.FileInfo, err error) error {
		if err == nil && int(info.Sys().(*syscall.Stat_t).Uid) != owner {
			t.Errorf("%s does not belong to the owner of DATA_DIR", path)
		}
		return err
	}))
}
