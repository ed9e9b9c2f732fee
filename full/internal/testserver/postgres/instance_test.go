//go:build system

package postgres

import (
	"runtime"
	"sync"
	"testing"
)

// Linux kills a child when the thread that started it exits, and Go stops a thread whenever a
// goroutine returns while it is locked to it. Auth's password workers do that.
func TestProgramsSurviveExitingThreads(t *testing.T) {
	var in instance
	var running sync.WaitGroup
	for range 200 {
		running.Go(func() {
			if err := in.runAsOwner(t.Context(), "sleep", "0.2"); err != nil {
				t.Errorf("runAsOwner(sleep) = %v, want nil", err)
			}
		})
		running.Go(runtime.LockOSThread)
	}
	running.Wait()
}
