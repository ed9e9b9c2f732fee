//go:build system

package system

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// A bank is an installation with only pay. Its operator follows docs/operate-backups.md.
type bank struct {
	t       *testing.T
	pay     *servetest.Process
	shell   *operatorShell
	repair  string
	replace string
}

var bankUsers = []string{"sam", "bea", "cy", "dee"}

// newBank returns a stopped bank. Its backup has a payout of all the money in sam's wallet, and the
// directory sunday has its data from before that payout.
func newBank(t *testing.T, settings ...string) *bank {
	page := readManual(t, "docs/operate-backups.md", "Repair", "Restore one service")
	w := newTown(t, settings...)
	b := &bank{t: t, shell: w.openShell("bash"), repair: page["Repair"][0]}
	b.replace = strings.Replace(page["Restore one service"][0], "auth", "pay", 1)
	b.pay = &servetest.Process{
		Binary: filepath.Join(filepath.Dir(w.binary), "pay"), Dir: w.dir,
		Env: append([]string{"DEMO=true", "DATA_DIR=data/pay"}, settings...),
	}
	b.use(func() {
		b.openAccounts()
		b.move("cash", "acct_sam:KRW", 500).Want(201)
	})
	b.shell.run("cp -a data sunday")
	b.use(func() { b.move("acct_sam:KRW", "cash", 500).Want(201) })
	b.backUp()
	return b
}

func (b *bank) backUp() {
	b.shell.run("rm -f monday.backup; HASH=$(dongne backup monday.backup)")
	b.shell.values[exampleHash] = b.shell.variable("HASH")
}

// use runs pay while requests runs.
func (b *bank) use(requests func()) {
	b.pay.Start(b.t)
	b.pay.Client(b.t).AwaitReady()
	requests()
	b.pay.End(b.t)
}

func (b *bank) post(path string, body any) *servetest.Reply {
	return b.pay.Client(b.t).As("admin").Post(path, body, "Idempotency-Key", rand.Text())
}

func (b *bank) openAccounts() {
	b.post("/accounts", `{"id":"cash","currency":"KRW","kind":"asset"}`).Want(201)
	for _, user := range bankUsers {
		b.post("/accounts", map[string]string{"user": user, "currency": "KRW"}).Want(201)
	}
}

func (b *bank) move(from, to string, won int) *servetest.Reply {
	amount := map[string]string{"amount": fmt.Sprint(won), "currency": "KRW"}
	return b.post("/transfers", map[string]any{"from": from, "to": to, "amount": amount})
}

// wantFailure runs a command, which must fail with all of the texts, and never mention -force.
func (b *bank) wantFailure(command string, texts ...string) {
	b.t.Helper()
	b.shell.wantFailure(command + " 2> errors")
	got := readFile(b.t, filepath.Join(b.pay.Dir, "errors"))
	for _, text := range texts {
		if !strings.Contains(got, text) || strings.Contains(got, "-force") {
			b.t.Errorf("%s printed %q, want %q and no -force", command, got, text)
		}
	}
}

// wantBalances starts pay, and checks the balances of the first users.
func (b *bank) wantBalances(want ...int) {
	b.t.Helper()
	b.use(func() {
		for i, won := range want {
			reply := b.pay.Client(b.t).As("admin").Get("/accounts/acct_" + bankUsers[i] + ":KRW").Want(200)
			got := servetest.Decode[struct{ Posted struct{ Amount string } }](reply).Posted.Amount
			if got != fmt.Sprint(won) {
				b.t.Errorf("%s has %s won, want %d", bankUsers[i], got, won)
			}
		}
	})
}

var twoCauses = []string{"wrong backup", "used again", "last readable entry is from 2", "the backup's from 2"}

// The payout in the backup must not be paid again.
func TestReplaceOldLedger(t *testing.T) {
	for name, c := range map[string]struct {
		lose       string
		use        func(*bank)
		needsForce bool
	}{
		"older": {"rm -r data && cp -a sunday data", func(*bank) {}, false},
		"older, and used again": {"rm -r data && cp -a sunday data", func(b *bank) {
			b.move("acct_sam:KRW", "acct_bea:KRW", 100).Want(201)
		}, true},
		"empty":                {"rm -r data", func(*bank) {}, false},
		"empty, with accounts": {"rm -r data", (*bank).openAccounts, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBank(t)
			b.shell.run(c.lose)
			b.use(func() { c.use(b) })
			b.shell.run("cp -a data/pay/shard-0 old-shard")
			if c.needsForce {
				b.wantFailure(b.repair, twoCauses...)
				b.wantFailure(b.replace, twoCauses...)
				b.replace = strings.Replace(b.replace, "pay", "pay -force", 1)
			} else {
				b.wantFailure(b.repair, "run restore -replace pay")
			}
			b.shell.run(b.replace, b.repair, "diff -r -x LOCK old-shard data/pay/before-restore-*/shard-0")
			b.wantBalances(0, 0)
		})
	}
}

func TestWrongBackupKeepsIntactLedger(t *testing.T) {
	other, b := newBank(t), newBank(t)
	b.use(func() { b.move("cash", "acct_bea:KRW", 70).Want(201) })
	b.wantFailure(b.replace, "only undo those transfers")

	b.shell.run("cp " + filepath.Join(other.pay.Dir, "monday.backup") + " .")
	b.shell.values[exampleHash] = other.shell.values[exampleHash]
	b.wantFailure(b.repair, twoCauses...)
	b.wantFailure(b.replace, twoCauses...)
	b.wantBalances(0, 70)
	b.backUp()
	b.shell.run(b.repair)
}

func TestRestoreRefusesWhilePayRuns(t *testing.T) {
	b := newBank(t)
	b.use(func() {
		b.wantFailure(b.repair, "stop the services")
		b.wantFailure(strings.Replace(b.replace, "pay", "pay -force", 1), "stop the services")
		b.move("cash", "acct_bea:KRW", 70).Want(201)
	})
	b.wantBalances(0, 70)
}

// If one shard kept a transfer that the other has lost, the wallets would not add up to the cash.
func TestTwoShardsWithALostEnd(t *testing.T) {
	for _, shard := range []string{"shard-0", "shard-1"} {
		b := newBank(t, "SHARDS=2")
		b.use(func() { b.move("cash", "acct_sam:KRW", 1000).Want(201) })
		b.backUp()
		path := filepath.Join(b.pay.Dir, strings.Replace(ledgerFile, "shard-0", shard, 1))
		backedUp := len(bytes.TrimRight([]byte(readFile(t, path)), "\x00"))
		b.use(func() {
			for _, user := range bankUsers[1:] {
				b.move("acct_sam:KRW", "acct_"+user+":KRW", 100).Want(201)
			}
		})
		content := []byte(readFile(t, path))
		clear(content[backedUp+100:])
		testcheck.NoError(t, os.WriteFile(path, content, 0o600))

		if got := b.pay.Run(t); got.Code == 0 || !strings.Contains(got.Stderr+got.Stdout, "restore pay") {
			t.Errorf("the start = %+v, want the advice to restore pay", got)
		}
		b.wantFailure(b.repair, "run restore -replace pay")
		b.shell.run(b.replace, "DATA_DIR=data/pay pay verify")
		b.wantBalances(1000, 0, 0, 0)
	}
}

// TestCheckShards follows the numbered steps of "Check pay's shards". Sam has 1,000 won in the
// backup, and then pays 100 to each other user.
func TestCheckShards(t *testing.T) {
	const heading = "Check pay's shards"
	commands := readManual(t, "docs/operate-backups.md", heading)[heading]
	verify, restore := commands[0]+" 2> errors", commands[1]
	kept, restored := []int{700, 100, 100, 100}, []int{1000, 0, 0, 0}
	for name, c := range map[string]struct {
		fault string
		want  []int
	}{
		"no fault":          {"true", kept},
		"a damaged history": {"echo damage | dd of=data/pay/history/shard-0/records conv=notrunc", kept},
		"a lost end":        {"cp early/shard-1/*.log data/pay/shard-1/", restored},
		"a copy of a running pay": {
			"rm -r data/pay/history && cp early/shard-0/*.log data/pay/shard-0/", restored,
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBank(t, "SHARDS=2")
			b.use(func() { b.move("cash", "acct_sam:KRW", 1000).Want(201) })
			b.backUp()
			b.shell.run("cp -a data/pay early")
			b.use(func() {
				for _, user := range bankUsers[1:] {
					b.move("acct_sam:KRW", "acct_"+user+":KRW", 100).Want(201)
				}
			})
			b.shell.run(c.fault)

			if !b.shell.succeeds(verify) {
				message := readFile(t, filepath.Join(b.pay.Dir, "errors"))
				if dir := regexp.MustCompile(`data/pay/history/shard-\d`).FindString(message); dir != "" {
					b.shell.run("rm -r " + dir)
				}
				hasAlarm := b.startAndCompareShards()
				if b.shell.succeeds(verify) == hasAlarm {
					t.Errorf("pay's alarm is %v, but the second verify says otherwise", hasAlarm)
				}
				if hasAlarm {
					b.shell.run("grep 'the shards disagree' errors", restore, verify)
				}
			}
			b.wantBalances(c.want...)
			if b.startAndCompareShards() {
				t.Error("the shards disagree after the steps")
			}
		})
	}
}

// Shards that have all lost a payout still agree, so step 1 also asks for a repair.
func TestValidShardsWithoutAPayout(t *testing.T) {
	b := newBank(t, "SHARDS=2")
	b.shell.run("rm -r data && cp -a sunday data", "DATA_DIR=data/pay pay verify")
	b.wantFailure(b.repair, "run restore -replace pay")
	b.shell.run(b.replace)
	b.wantBalances(0)
}

// startAndCompareShards runs pay until it has compared its shards, and reports whether they disagree.
func (b *bank) startAndCompareShards() (disagree bool) {
	b.use(func() {
		b.pay.AwaitLog(b.t, "shards compared")
		metrics := b.pay.Client(b.t).Get("/metrics").Want(200).Body
		disagree = strings.Contains(metrics, "\npay_shards_disagree 1\n")
	})
	return disagree
}

// undoReplace runs the page's commands that undo a restore -replace. The right backup is
// tuesday.backup.
func undoReplace(t *testing.T, shell *operatorShell, service string) {
	t.Helper()
	const heading = "Restore one service"
	shell.run("OLD=$(ls -dt data/" + service + "/before-restore-* | head -n 1); OLD=${OLD##*-}")
	shell.values[exampleOldFiles] = shell.variable("OLD")
	for _, command := range readManual(t, "docs/operate-backups.md", heading)[heading][1:] {
		shell.run(strings.ReplaceAll(command, "auth", service))
	}
}

// The operator restores a stale backup, although a newer one could have repaired the ledger.
func TestUndoReplaceOfLedger(t *testing.T) {
	b := newBank(t)
	deposit := func() { b.move("cash", "acct_bea:KRW", 70).Want(201) }
	for round := 1; round <= 2; round++ {
		b.backUp()
		path := filepath.Join(b.pay.Dir, ledgerFile)
		backedUp := len(bytes.TrimRight([]byte(readFile(t, path)), "\x00"))
		b.use(deposit)
		b.shell.run("rm -f tuesday.backup; dongne backup tuesday.backup")
		b.use(deposit)
		content := []byte(readFile(t, path))
		clear(content[backedUp+50:][:50])
		testcheck.NoError(t, os.WriteFile(path, content, 0o600))
		b.shell.run(b.replace)
		b.wantBalances(0, (round-1)*140)

		undoReplace(t, b.shell, "pay")
		b.wantBalances(0, round*140)
	}
}

// An undo also brings back a lost end, so the page asks for a check of the shards.
func TestUndoReplaceOfShardsThatDisagree(t *testing.T) {
	b := newBank(t, "SHARDS=2")
	b.shell.run("dongne backup tuesday.backup", "cp -a data/pay early")
	b.use(func() {
		for _, user := range bankUsers {
			b.move("cash", "acct_"+user+":KRW", 100).Want(201)
		}
	})
	b.shell.run("rm -r data/pay/history && cp early/shard-0/*.log data/pay/shard-0/")
	b.shell.run(strings.Replace(b.replace, "pay", "pay -force", 1))

	undoReplace(t, b.shell, "pay")
	b.wantFailure("DATA_DIR=data/pay pay verify", "the shards disagree")
}

// strace kills the restore, or reports a full disk, at a rename of each old and new file.
func TestInterruptedReplace(t *testing.T) {
	b := newBank(t)
	for _, name := range []string{"history", "shard-0", "store.json", ".restoring/files/pay/shard-0"} {
		for _, fault := range []string{"signal=KILL", "error=ENOSPC"} {
			b.shell.run("rm -r data && cp -a sunday data")
			const trace = "strace -f -o /dev/null -P data/pay/%s -e inject=/^rename:%s "
			b.shell.wantFailure(fmt.Sprintf(trace, name, fault) + b.replace)
			b.wantFailure(b.repair, "run the same restore command again")
			if got := b.pay.Run(t); got.Code == 0 || !strings.Contains(got.Stderr+got.Stdout, "not complete") {
				t.Fatalf("after %s at %s, the start = %+v, want a failure", fault, name, got)
			}
			b.shell.run(b.replace, "diff -r -x LOCK sunday/pay data/pay/before-restore-*")
			b.wantBalances(0)
		}
	}
}
