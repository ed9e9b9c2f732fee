package split

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"dongne/internal/testutil/testcheck"
)

// TestCacheStaysWithinLimit compares a cache with a map that never evicts.
func TestCacheStaysWithinLimit(t *testing.T) {
	const maxBytes = 1000
	random := rand.New(rand.NewPCG(1, 1))
	cache, latest := NewCache(maxBytes), map[cacheKey]any{}
	for step := range 5000 {
		key := cacheKey{part: random.IntN(40)}
		if got := cache.get(key); got != nil && got != latest[key] {
			t.Fatalf("get(%v) = %v, want %v or nil", key, got, latest[key])
		}
		key.part = random.IntN(40)
		cache.add(key, step, random.IntN(maxBytes/4))
		latest[key] = step
		bytes := 0
		for key := range latest {
			bytes += cache.young[key].bytes + cache.old[key].bytes
		}
		if bytes != cache.bytes || bytes > maxBytes {
			t.Fatalf("the cache holds %d bytes and counts %d, want equal numbers up to %d",
				bytes, cache.bytes, maxBytes)
		}
	}
}

// TestRepeatedScanUsesCache checks that a scan finds cached blocks when it is repeated, even if the
// cache cannot hold all of its blocks.
func TestRepeatedScanUsesCache(t *testing.T) {
	const blockCount = 40
	builder, sealer := NewBuilder(), NewSealer()
	var blocks []*Sealed
	for n := range uint64(blockCount * 100) {
		testcheck.NoError(t, builder.AddAt(1, n, fmt.Appendf(nil, `{"n":%d}`, n), int64(n)))
		if builder.Lines() == 100 {
			blocks = append(blocks, sealer.Seal(builder.Take()))
		}
	}
	data, _ := Write(blocks)
	file, err := OpenBytes(data)
	testcheck.NoError(t, err)
	scan := func() *Cost {
		cost := new(Cost)
		for i := range file.Len() {
			testcheck.NoError(t, file.View(i).loadAll(WithCost(t.Context(), cost)))
		}
		return cost
	}
	totalBytes := int(scan().decodedBytes.Load())
	for _, test := range []struct{ cacheBytes, maxReads int }{
		{totalBytes * 5 / 4, 0},
		{totalBytes * 3 / 4, blockCount / 2},
	} {
		file.Cache = NewCache(test.cacheBytes)
		scan()
		for range 3 {
			if got := int(scan().Gets.Load()); got > test.maxReads {
				t.Errorf("a repeated scan of %d bytes with a cache of %d made %d reads, want at most %d",
					totalBytes, test.cacheBytes, got, test.maxReads)
			}
		}
	}
}
