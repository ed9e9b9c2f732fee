//go:build system && unix

package terminal

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"dongne/internal/serve/servetest"
)

// TestDispatchWithoutCommandDoesNotCatchSignals: a service that is told to end while it looks for a command does end. The child does nothing but look.
func TestDispatchWithoutCommandDoesNotCatchSignals(t *testing.T) {
	const child = "DONGNE_TEST_CHILD"
	if os.Getenv(child) != "" {
		time.AfterFunc(time.Millisecond, func() { fmt.Println("looking") }) // at any moment of it
		for start := time.Now(); time.Since(start) < 20*time.Second; {      // which a test that passes does not wait for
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
			t.Fatalf("exit code %d, want that the signal ends it", code)
		}
	}
}
