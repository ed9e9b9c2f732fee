//go:build system

package system

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/testserver/postgres"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcheck"
)

const storesPage = "docs/operate-stores.md"

// A failover is a running town on a primary, and two stores that have less than that primary.
type failover struct {
	*town
	primary *postgres.Server
	standby *postgres.Server // was promoted before fillAfterBackup
	empty   string           // the URL of a database without tables
}

// startFailover also writes the file early.backup, which has the same events as the standby.
func startFailover(t *testing.T) *failover {
	primary := postgrestest.Start(t)
	empty, err := primary.CreateDatabase(t.Context(), "empty")
	testcheck.NoError(t, err)
	standby := postgrestest.StartReplica(t, primary)
	w := newTown(t, "STORE="+primary.URL())
	w.start()
	w.fillBeforeBackup()
	w.openShell("bash").run("dongne backup early.backup")
	testcheck.NoError(t, standby.CatchUp(t.Context(), primary))
	testcheck.NoError(t, standby.Promote(t.Context()))
	w.fillAfterBackup()
	return &failover{w, primary, standby, empty}
}

// openShellFor starts a shell in which the page's two primaries are the given stores.
func (f *failover) openShellFor(name, oldPrimary, newPrimary string) *operatorShell {
	shell := f.openShell(name)
	shell.values[exampleOldPrimary] = oldPrimary
	shell.values[exampleNewPrimary] = newPrimary
	shell.run("export STORE=" + newPrimary)
	return shell
}

// wantRejected runs commands of which the last must fail with the given text. It checks that the
// directory data is still the same one, or still absent.
func wantRejected(shell *operatorShell, text string, commands ...string) {
	shell.t.Helper()
	last := len(commands) - 1
	shell.run("BEFORE=$(ls -di data; true)")
	shell.run(commands[:last]...)
	shell.wantFailure("{ " + commands[last] + "; } > rejected.out 2>&1")
	shell.run("cat rejected.out", "grep -qE '"+text+"' rejected.out")
	shell.run(`test "$BEFORE" = "$(ls -di data)"`)
}

// TestRecoveryAfterFailover promotes a standby that lacks the last writes of several services, and
// runs the commands of "After the store lost data".
func TestRecoveryAfterFailover(t *testing.T) {
	page := readManual(t, storesPage,
		"Save the lost writes", "List the lost transfers", "Continue after a loss")
	save, list := page["Save the lost writes"], page["List the lost transfers"]
	resume := page["Continue after a loss"]
	f := startFailover(t)
	primary, standby := f.primary.URL(), f.standby.URL()
	shellNames := []string{"bash", "zsh"}

	for _, name := range shellNames {
		shell := f.openShellFor(name, primary, standby)
		shell.run("BACKUP=" + name + ".backup && STORE=" + primary + " dongne backup $BACKUP")
		shell.run(list...)
		wantRejected(shell, "in use", resume...)
	}
	f.gateway.stop()

	for _, name := range shellNames {
		for old, text := range map[string]string{standby: "has lost writes", f.empty: "has no data"} {
			shell := f.openShellFor(name, old, primary)
			wantRejected(shell, text, save...)
			wantRejected(shell, "before-failover", list...)
			wantRejected(shell, "cmp: ", resume...)
		}

		// The backup is older than the new primary.
		shell := f.openShellFor(name, standby, primary)
		shell.run("BACKUP=early.backup")
		shell.run(list...)
		wantRejected(shell, "differ|EOF", resume...)

		// The new primary has grown since the list.
		shell = f.openShellFor(name, primary, standby)
		shell.run("BACKUP=" + name + ".backup")
		shell.run(list...)
		shell.run("STORE=" + primary)
		wantRejected(shell, "differ|EOF", resume...)

		// The list is for another backup. Only this case uses up its prefix.
		shell.run("STORE="+standby, "BACKUP=early.backup", resume[0], "NEW=$NEW-"+name)
		wantRejected(shell, "differ|EOF", resume[1:]...)
	}

	shell := f.openShellFor("bash", primary, standby)
	shell.wantFailure("dongne backup standby.backup")
	shell.run(save...)
	shell.run(list...)
	f.wantLostEvents(shell)
	shell.wantFailure("test -s $LIST/only-new.jsonl")

	// An empty new primary needs the page's extra step.
	other := f.openShellFor("zsh", primary, f.empty)
	other.run("BACKUP=$PWD/zsh.backup", "mkdir other && cp -a data other/ && cd other")
	wantRejected(other, "no ledger", list...)
	wantRejected(other, "EOF", resume...)
	other.run(inlineCommand(t, "cp "))
	other.run(resume...)

	testcheck.NoError(t, f.primary.Stop())
	shell.run(resume...)
	f.settings = []string{"STORE=" + shell.variable("STORE")}
	f.wantIntactAfterStart()
}

// TestRecoveryWithSharedStore runs the steps of "Restore with a shared store".
func TestRecoveryWithSharedStore(t *testing.T) {
	const heading = "If the database survives the server"
	page := readManual(t, storesPage, heading, "Continue after a loss")
	takeFiles := page[heading]
	checkStopped, _, _ := strings.Cut(page["Continue after a loss"][1], " &&")
	f := startFailover(t)
	shell := f.openShell("bash")
	shell.run("mkdir -p data/photos/originals && echo picture > data/photos/originals/lamp")
	shell.run("dongne backup monday.backup")
	wantRejected(shell, "mkdir: ", takeFiles...)
	wantRejected(shell, "in use", checkStopped)
	f.gateway.stop()

	for _, name := range []string{"bash", "zsh"} {
		shell = f.openShell(name)
		for store, text := range map[string]string{f.standby.URL(): "differ", f.empty: "no ledger"} {
			shell.run("rm -rf data scratch", "STORE="+store)
			wantRejected(shell, text, takeFiles...)
		}
		shell.run("rm -r scratch", "STORE="+f.primary.URL())
		shell.run(takeFiles...)
		shell.run("test -s data/photos/originals/lamp")
		f.wantIntactAfterStart()
	}

	// The trial rejects a wrong backup while the store still has auth's data.
	shell.run("HASH=$(dongne backup tuesday.backup)", "DATA_DIR=data/pay pay backup pay.backup")
	placeholders := strings.NewReplacer("HASH", "$HASH", "FILE", "$FILE")
	trial := placeholders.Replace(inlineCommand(t, "STORE=file DATA_DIR=trial "))
	restore := placeholders.Replace(inlineCommand(t, "DATA_DIR=data/auth "))
	shell.run("FILE=pay.backup")
	shell.wantFailure(trial)
	shell.run("FILE=tuesday.backup", trial, checkStopped)
	wantRejected(shell, "not empty", restore)
	wantRejected(shell, "STORE: ", "mkdir old-auth && mv data/auth/* old-auth/", restore)
	slots := inlineCommand(t, "DELETE FROM dongne_slots ")
	floors := strings.ReplaceAll(slots, "dongne_slots", "dongne_floors")
	postgrestest.SQL(t, f.primary, slots, floors, inlineCommand(t, "DELETE FROM dongne_objects "))
	shell.run(restore)
	f.wantIntactAfterStart()
}

// inlineCommand returns the page's first code span that has the given prefix.
func inlineCommand(t *testing.T, prefix string) string {
	t.Helper()
	span := regexp.MustCompile("`(" + regexp.QuoteMeta(prefix) + "[^`]*)`")
	match := span.FindStringSubmatch(readFile(t, storesPage))
	if match == nil {
		t.Fatalf("%s has no command that starts with %q", storesPage, prefix)
	}
	return match[1]
}

func (w *town) wantIntactAfterStart() {
	w.t.Helper()
	w.start()
	w.want(intactTown)
	w.wantNothingTwice()
	w.gateway.stop()
}

// wantLostEvents checks that the shell's list has the events of fillAfterBackup.
func (w *town) wantLostEvents(shell *operatorShell) {
	w.t.Helper()
	want := []string{
		"account.opened " + w.danasWallet, "transfer.posted 10000",
		"transfer.held 30000", "transfer.captured 30000", "transfer.held 40000", "transfer.held 5000",
		"transfer.refunded 20000", "transfer.held 80000", "transfer.captured 80000",
	}
	shell.run(`EVENTS=$(jq -rs 'sort_by(.time) | map("\(.type[11:]) \(.data.amount.amount // .subject)")
		| join(",")' $LIST/later.jsonl)`)
	got := strings.Split(shell.variable("EVENTS"), ",")
	if !slices.Equal(got, want) {
		w.t.Errorf("later.jsonl has %q, want %q", got, want)
	}
}
