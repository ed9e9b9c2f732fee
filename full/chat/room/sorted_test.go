package room

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSortedIDs(t *testing.T) {
	const count = 2 * maxBlockIDs
	var s sortedIDs
	if got := slices.Collect(s.after(0)); got != nil {
		t.Errorf("after(0) on the empty set = %v, want nil", got)
	}
	var all []ID // 2, 4, 6 and so on
	for i, shuffled := range rand.New(rand.NewPCG(1, 1)).Perm(count) {
		all = append(all, ID(2*i+2))
		s.add(ID(2*shuffled + 2))
	}
	for id := range ID(2*count + 2) {
		if got, want := slices.Collect(s.after(id)), all[id/2:]; !slices.Equal(got, want) {
			t.Fatalf("after returned %d IDs for the argument %d, which are not the %d expected IDs",
				len(got), id, len(want))
		}
	}
	for _, ids := range s.blocks {
		if len(ids) >= maxBlockIDs {
			t.Errorf("a block has %d IDs, want fewer than %d", len(ids), maxBlockIDs)
		}
	}
}
