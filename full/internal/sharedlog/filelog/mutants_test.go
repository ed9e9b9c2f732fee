//go:build system

package filelog

import (
	"testing"
)

// TestPowerFailures must catch each of these disks, which skip a sync but report success.
func TestPowerFailuresCatchesSkippedSyncs(t *testing.T) {
	for name, mutate := range map[string]func(*memFS){
		"sync does nothing":            func(m *memFS) { m.skipSync = true },
		"directory sync does nothing":  func(m *memFS) { m.skipSyncDir = true },
		"sync at startup does nothing": func(m *memFS) { m.skipSyncAtOpen = true },
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(500) {
				model := newCrashModel(seed)
				mutate(model.files)
				if err := model.runCrashes(20); err != nil {
					t.Logf("seed %d: %v", seed, err)
					return
				}
			}
			t.Error("500 seeds found no violation, want the mutant to be caught")
		})
	}
}
