//go:build system

package control

import (
	"testing"

	"dongne/full/internal/gossip"
)

func TestHistoryIsBoundedWhileAPeerIsDown(t *testing.T) {
	h, generator := newHistory(), newEntryGenerator(3)
	nothingAcknowledged := func() gossip.Vector { return gossip.Vector{} }
	peak := 0
	for range 3 * maxRetained {
		mustAdd(t, h, generator.next(5))
		h.compact(nothingAcknowledged)
		peak = max(peak, h.retainedCount)
	}
	if peak > 2*maxRetained+compactStep {
		t.Errorf("retained %d entries for a peer that is down, want at most about %d", peak, maxRetained)
	}
}
