//go:build system && unix

package terminal

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
)

// SIGTERM must terminate a service that is still checking its arguments for a command. The child
// process calls Dispatch in a loop, so that the signal arrives at an arbitrary point in it.
func TestDispatchWithoutCommandDoesNotCatchSignals(t *testing.T) {
	const child = "DONGNE_TEST_CHILD"
	if os.Getenv(child) != "" {
		time.AfterFunc(time.Millisecond, func() { fmt.Println("looking") })
		// A passing test kills the child long before this.
		for start := time.Now(); time.Since(start) < 20*time.Second; {
			new(Set).Dispatch(nil)
		}
		return
	}
	for range 10 {
		p := &servetest.Process{
			Binary: os.Args[0],
			Args:   []string{"-test.run=^" + t.Name() + "$"},
			Env:    []string{child + "=1"},
		}
		p.Launch(t)
		p.AwaitLine(t, "looking")
		p.Signal(t, syscall.SIGTERM)
		if code := p.Wait(t); code != -1 {
			t.Fatalf("exit code %d, want -1 (terminated by the signal)", code)
		}
	}
}
