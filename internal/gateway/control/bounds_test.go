//go:build system

package control

import (
	"testing"

	"dongne/internal/gossip"
)

func TestHistoryIsBoundedWhileAPeerIsAway(t *testing.T) {
	h, w := newHistory(), newWriter(3)
	none := func() gossip.Vector { return gossip.Vector{} }
	most := 0
	for range 3 * keptMax {
		add(t, h, w.write(5))
		h.compact(none)
		most = max(most, h.count)
	}
	if most > 2*keptMax+compactStep {
		t.Errorf("%d entries were kept for a peer that is away, want about %d at most", most, keptMax)
	}
}
