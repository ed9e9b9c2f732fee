//go:build system

package filelog

import (
	"testing"
)

// A disk that lies is a mutant that TestPowerFailures must catch.
func TestPowerFailuresCatches(t *testing.T) {
	for name, lie := range map[string]func(*memory){
		"sync does nothing":                 func(m *memory) { m.syncLies = true },
		"directory sync does nothing":       func(m *memory) { m.syncDirLies = true },
		"what a dead process left unsynced": func(m *memory) { m.openSyncLies = true },
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(500) {
				v := newLife(seed)
				lie(v.files)
				if err := v.generations(20); err != nil {
					t.Logf("seed %d: %v", seed, err)
					return
				}
			}
			t.Error("not caught")
		})
	}
}
