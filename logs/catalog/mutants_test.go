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
		unconditional, careless bool
		collect                 func(*actor) error
	}{
		"a bucket that ignores conditions":       {true, false, collect},
		"a writer that does not resume":          {false, true, collect},
		"a collector that does not decide first": {false, false, impatient},
	} {
		caught := false
		for seed := uint64(0); seed < 100 && !caught; seed++ {
			synctest.Test(t, func(t *testing.T) {
				w := &world{rate: 0.05, unconditional: mutant.unconditional, careless: mutant.careless}
				live(seed, w, mutant.collect)
				caught = len(w.problems) > 0
			})
		}
		if !caught {
			t.Errorf("%s was not caught in 100 runs", name)
		}
	}
}

// impatient is a mutant of Collect: what the manifest does not name is deleted at once.
func impatient(a *actor) error {
	m, err := a.Refresh(context.Background())
	if err != nil {
		return err
	}
	files, err := a.world.List(context.Background(), splitsPrefix)
	for _, f := range files {
		if !m.knows(strings.TrimPrefix(f.Name, splitsPrefix)) {
			a.world.Delete(context.Background(), f.Name)
		}
	}
	return err
}
