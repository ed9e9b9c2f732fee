//go:build system

package system

import (
	"syscall"
	"testing"

	"dongne/full/internal/testutil/testwait"
)

// prSetChildSubreaper is PR_SET_CHILD_SUBREAPER of prctl(2). It makes orphaned descendants of this
// process become its children, so that it can wait for them.
const prSetChildSubreaper = 36

// A gateway that is killed cannot stop its services, so the kernel must stop them.
func TestNoOrphans(t *testing.T) {
	if _, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, prSetChildSubreaper, 1, 0); errno != 0 {
		t.Fatal(errno)
	}
	defer syscall.RawSyscall(syscall.SYS_PRCTL, prSetChildSubreaper, 0, 0)

	g := launch(t, install(t), noUsers, "auth")
	auth := g.awaitChild("auth")
	g.awaitUp()
	g.Signal(t, syscall.SIGKILL)
	g.Wait(t)
	g.wantNoTempFiles()
	testwait.Eventually(t, "the service exits", func() bool {
		// Reap the service. This call fails if the gateway's last thread has already reaped it.
		syscall.Wait4(auth, nil, syscall.WNOHANG, nil)
		return !isRunning(auth)
	})
}
