package testsize

import (
	"slices"
	"testing"
)

func TestSeeds(t *testing.T) {
	fresh := uint64(freshSeed)
	for _, c := range []struct {
		seed, seeds string
		want        []uint64
	}{
		{want: []uint64{1, 2}},
		{seed: "7", want: []uint64{7}},
		{seed: "7", seeds: "64", want: []uint64{7, 8, 9}}, // the limit is 3
		{seed: "random", want: []uint64{fresh, fresh + 1}},
	} {
		t.Setenv("DONGNE_SEED", c.seed)
		t.Setenv("DONGNE_SEEDS", c.seeds)
		if got := Seeds(t, 2, 3); !slices.Equal(got, c.want) {
			t.Errorf("with DONGNE_SEED=%s DONGNE_SEEDS=%s, Seeds(t, 2, 3) = %v, want %v",
				c.seed, c.seeds, got, c.want)
		}
	}
}
