package archive

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"dongne/full/internal/testutil/testcheck"
)

// TestWithdrawAndDelete checks that a version must be withdrawn before it is deleted, and that both
// the withdrawal and the deletion survive a restart.
func TestWithdrawAndDelete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		a := openArchive(t, dir)
		first := buildAndActivate(t, a, "a 가동 100\n", Options{ValidFrom: "1998-01-01"}).Version
		second := buildAndActivate(t, a, "a 나동 100\n", Options{ValidFrom: "1999-01-01"}).Version
		future := buildAndActivate(t, a, "a 다동 100\n", Options{ValidFrom: "2000-06-01"}).Version
		// wantNowAndLater checks which version is active today, and which is active on 2000-06-01.
		wantNowAndLater := func(now, later string) {
			t.Helper()
			wantActive(t, a, "", now)
			wantActive(t, a, "2000-06-01", later)
		}
		wantError(t, a.Delete(second), ErrTimeline)
		testcheck.NoError(t, a.Withdraw(second))
		wantNowAndLater(first, future)
		wantError(t, a.Withdraw(second), ErrTimeline)
		wantError(t, a.Withdraw(first), ErrTimeline) // no dataset would be active today
		testcheck.NoError(t, a.Rollback(second))
		wantNowAndLater(second, future)

		testcheck.NoError(t, a.Withdraw(future))
		wantNowAndLater(second, second)
		testcheck.NoError(t, a.Delete(future))
		wantError(t, a.Rollback(future), ErrRollback)
		wantError(t, a.Delete(future), ErrNotFound)
		wantError(t, a.Activate(future, true), ErrNotFound)
		wantError(t, a.Delete("../runs"), ErrNotFound)
		// A reader that finds the file missing just after the deletion must not report damage.
		wantError(t, a.markUnreadable(future, fs.ErrNotExist), ErrNotFound)
		if len(a.Damaged()) > 0 {
			t.Errorf("Damaged = %v, want nothing", a.Damaged())
		}
		testcheck.NoError(t, a.Close())
		a = openArchive(t, dir)
		wantNowAndLater(second, second)
		if _, err := os.Stat(a.path(future)); err == nil || len(a.Versions()) != 2 || len(a.Damaged()) > 0 {
			t.Errorf("Versions = %+v, Damaged = %v, Stat = %v; want two versions, no damage and no file",
				a.Versions(), a.Damaged(), err)
		}

		wrong := buildAndActivate(t, a, "a 라동 100\n", Options{ValidFrom: "1999-01-01"}).Version
		testcheck.NoError(t, a.Rollback(wrong))
		testcheck.NoError(t, a.Delete(wrong))
		testcheck.NoError(t, a.Close())
		flipBit(t, filepath.Join(dir, timelineName))
		a = openArchive(t, dir)
		// The archive has fallen back to the timeline's backup, which must not contain the deleted
		// version.
		wantNowAndLater(second, second)
	})
}
