//go:build system

package catalog

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
)

func TestMutantsAreCaught(t *testing.T) {
	for name, mutant := range map[string]struct {
		unconditional, skipResume bool
		collect                   func(*actor) error
	}{
		"a bucket that ignores conditions": {unconditional: true, collect: collect},
		"a writer that does not resume":    {skipResume: true, collect: collect},
		"a collector that ignores Floor":   {collect: collectImmediately},
	} {
		caught := false
		for seed := uint64(0); seed < 100 && !caught; seed++ {
			synctest.Test(t, func(t *testing.T) {
				w := &world{failureRate: 0.05, unconditional: mutant.unconditional, skipResume: mutant.skipResume}
				simulate(seed, w, mutant.collect)
				caught = len(w.problems) > 0
			})
		}
		if !caught {
			t.Errorf("%s was not caught in 100 runs", name)
		}
	}
}

// collectImmediately is a mutant of Collect that deletes every unlisted file without waiting.
func collectImmediately(a *actor) error {
	m, err := a.Refresh(context.Background())
	if err != nil {
		return err
	}
	files, err := a.world.List(context.Background(), splitsPrefix)
	for _, f := range files {
		if !m.lists(strings.TrimPrefix(f.Name, splitsPrefix)) {
			a.world.Delete(context.Background(), f.Name)
		}
	}
	return err
}
