//go:build system

package system

import (
	"testing"

	"dongne/internal/testserver/postgres/postgrestest"
	"dongne/internal/testutil/testcheck"
)

// TestRecoveryAfterFailover promotes a standby that lacks the last writes of several services, and
// runs the commands of "After the store lost data" in docs/operate-stores.md.
func TestRecoveryAfterFailover(t *testing.T) {
	page := readManual(t, "docs/operate-stores.md",
		"Save the lost writes", "List the lost transfers", "Continue after a loss")
	primary := postgrestest.Start(t)
	standby := postgrestest.StartReplica(t, primary)
	w := newTown(t, "STORE="+primary.URL())
	w.start()
	w.fillBeforeBackup()
	testcheck.NoError(t, standby.CatchUp(t.Context(), primary))
	testcheck.NoError(t, standby.Promote(t.Context()))
	w.fillAfterBackup()
	w.gateway.stop()

	w.settings = []string{"STORE=" + standby.URL()}
	shell := w.openShell("bash")
	shell.values[exampleOldPrimary] = primary.URL()
	shell.values[exampleNewPrimary] = standby.URL()
	shell.wantFailure("dongne backup standby.backup")
	shell.run(page["Save the lost writes"]...)
	shell.run(page["List the lost transfers"]...)
	w.wantLaterEvents(shell)
	shell.wantFailure("test -s $LIST/only-new.jsonl")

	testcheck.NoError(t, primary.Stop())
	shell.run(page["Continue after a loss"]...)
	w.settings = []string{"STORE=" + shell.variable("STORE")}
	w.start()
	w.want(intactTown)
	w.wantNothingTwice()
	w.gateway.stop()
}
