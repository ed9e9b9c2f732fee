//go:build system

package dynamolog_test

import (
	"testing"
	"testing/synctest"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
)

// TestRandomFaults must catch an engine that guesses unknown outcomes.
func TestRandomFaultsCatchGuesser(t *testing.T) {
	for _, guess := range []sharedlog.Outcome{sharedlog.NotApplied, sharedlog.Created} {
		t.Run(guess.String(), func(t *testing.T) {
			const seeds = 20
			for seed := range uint64(seeds) {
				caught := false
				synctest.Test(t, func(t *testing.T) {
					caught = runWithRandomFaults(t, seed, func(e live.Engine) live.Engine {
						return enginetest.Guesser{Engine: e, Guess: guess}
					}) != nil
				})
				if caught {
					return
				}
			}
			t.Errorf("%d seeds found no violation, want the mutant to be caught", seeds)
		})
	}
}
