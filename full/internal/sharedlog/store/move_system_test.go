//go:build system

package store_test

import (
	"fmt"
	"testing"
)

// After each step, the service starts on at most one store, and the same move can be run again.
func TestInterruptedMove(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		storeURL := newCluster()
		for steps := 1; steps < allSteps; steps++ {
			first, second := storeURL(fmt.Sprint("/first", steps)), storeURL(fmt.Sprint("/second", steps))
			dir := writeNotes(t, "file")
			for _, pair := range [][2]string{{"file", first}, {first, second}, {second, "file"}} {
				from, to := pair[0], pair[1]
				runMove(t, from, to, dir, steps)
				if to != "file" {
					wantRejected(t, to, t.TempDir(), "notes", "is not complete")
				}
				wantRejected(t, to, dir, "notes", "")
				_, err := startService(t, from, dir, "notes")
				// The service can start on a shared source until Fence has run, and on a source in
				// files until Commit has run.
				usable := steps < upToFence || steps < upToCommit && from == "file"
				if usable != (err == nil) {
					t.Errorf("after %d steps, a start on the source = %v, want success: %v", steps, err, usable)
				}
				if steps == upToCommit {
					wantMoveRejected(t, from, newCluster()("/other"), dir, "run it again with that target")
				}
				runMove(t, from, to, dir, allSteps)
			}
			wantNotes(t, "file", dir)
		}
	})
}
