//go:build system

package dynamolog_test

import (
	"testing"
	"testing/synctest"

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/enginetest"
	"dongne/internal/sharedlog/live"
)

// An engine that claims to know is caught.
func TestHostileCatches(t *testing.T) {
	for _, belief := range []sharedlog.Outcome{sharedlog.NotApplied, sharedlog.Created} {
		t.Run(belief.String(), func(t *testing.T) {
			const tries = 20
			for seed := range uint64(tries) {
				caught := false
				synctest.Test(t, func(t *testing.T) {
					caught = hostile(t, seed, func(e live.Engine) live.Engine {
						return enginetest.Guesser{Engine: e, Guess: belief}
					}) != nil
				})
				if caught {
					return
				}
			}
			t.Errorf("%d seeds find nothing", tries)
		})
	}
}
