package split

import (
	"math/rand/v2"
	"testing"
)

// TestMatchNarrow compares matchNarrow with a test of one cell at a time. The positions are random
// bits, so some are beyond the dictionary, as in a damaged file.
func TestMatchNarrow(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for width := range 9 {
		for _, cells := range []int{1, 2, 3, 7, 8, 9, 63, 64, 65, BlockRows - 1, BlockRows} {
			ids := &dictIndexes{width: width, n: cells, distinct: 1<<width - random.IntN(1<<width)/2}
			for range (width*cells+7)/8 + 8 {
				ids.data = append(ids.data, byte(random.Uint32()))
			}
			verdicts := make([]uint64, ids.distinct)
			for i := range verdicts {
				verdicts[i] = random.Uint64N(2)
			}
			var candidates, got lineSet
			for i := range candidates {
				candidates[i] = random.Uint64()
				got[i] = random.Uint64() & random.Uint64()
			}
			want := got
			for cell := range cells {
				if candidates.has(cell) && verdicts[ids.at(cell)] == 1 {
					want.add(cell)
				}
			}
			ids.matchNarrow(verdicts, &candidates, &got)
			if got != want {
				t.Errorf("matchNarrow(%d cells of %d bits) = %x, want %x", cells, width, got, want)
			}
		}
	}
}
