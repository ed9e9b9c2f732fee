package split

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testcheck"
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
		key.part = random.IntN(40)
		if value, ok := latest[key]; ok {
			cache.grow(key, value, random.IntN(maxBytes/8))
		}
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

// TestCacheCountsDecodedVariables also checks variables that span several pages.
func TestCacheCountsDecodedVariables(t *testing.T) {
	builder := NewBuilder()
	var lines []string
	textBytes := 0
	for n := range 200 {
		length := 1000 + n
		if n < 3 { // stored verbatim; the first one ends with the last byte of a page
			length = (n+1)*variablePageBytes - len("sent 0\n")
		}
		textBytes += length
		lines = append(lines, fmt.Sprintf(`{"msg":"sent %d%s"}`, n, strings.Repeat("x", length)))
		testcheck.NoError(t, builder.AddAt(1, uint64(n), []byte(lines[n]), int64(n)))
	}
	data, _ := Write([]*Sealed{NewSealer().Seal(builder.Take())})
	file, err := OpenBytes(data)
	testcheck.NoError(t, err)
	for maxBytes, fits := range map[int]bool{8 * textBytes: true, textBytes / 2: false} {
		file.Cache = NewCache(maxBytes)
		view := file.View(0)
		testcheck.NoError(t, view.loadAll(t.Context()))
		if got := file.Cache.bytes; got > textBytes/10 {
			t.Errorf("the cache counts %d bytes before decoding, want at most %d", got, textBytes/10)
		}
		for row, want := range lines {
			if got := string(view.appendLine(nil, row)); got != want {
				t.Fatalf("line %d = %.30q (%d bytes), want %.30q (%d)", row, got, len(got), want, len(want))
			}
		}
		if got := file.Cache.bytes; got > maxBytes || fits && got < textBytes {
			t.Errorf("a cache of %d bytes counts %d after decoding %d", maxBytes, got, textBytes)
		}
	}
}
