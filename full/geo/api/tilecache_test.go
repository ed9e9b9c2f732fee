package api

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// If many requests ask for the same uncached tile, at most maxEncoders of them encode it. The other
// requests reuse the result.
func TestEncodersAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cache, release := newTileCache(), make(chan struct{})
		var calls, served atomic.Int32
		encode := func(tileKey) ([]byte, error) {
			calls.Add(1)
			<-release
			return []byte("tile"), nil
		}
		const requests = 20
		for range requests {
			go func() {
				tile, err := cache.load(t.Context(), tileKey{}, encode)
				if err == nil && len(tile) > 0 {
					served.Add(1)
				}
			}()
		}
		synctest.Wait()
		close(release)
		synctest.Wait()
		if calls.Load() > maxEncoders || served.Load() != requests {
			t.Errorf("encoded %d tiles and served %d; want at most %d encoded and %d served",
				calls.Load(), served.Load(), maxEncoders, requests)
		}
	})
}

func TestTilesAreBounded(t *testing.T) {
	cache := newTileCache()
	const size = 1 << 20
	for x := range 3 * maxTileCacheBytes / size {
		k := tileKey{version: "v", layer: allLayers, z: 10, x: x}
		cache.put(k, make([]byte, size))
		cache.put(k, nil) // A second put, as from a concurrent request, must not replace the tile.
		if tile, ok := cache.get(k); !ok || len(tile) != size {
			t.Fatalf("get after put did not return tile %d", x)
		}
	}
	bytes := 0
	for _, tile := range cache.tiles {
		bytes += len(tile) + tileOverheadBytes
	}
	if bytes != cache.bytes || bytes > maxTileCacheBytes || bytes < maxTileCacheBytes/2 {
		t.Errorf("the cache holds %d bytes and counts %d; "+
			"want them equal, and between half of %d and that limit",
			bytes, cache.bytes, maxTileCacheBytes)
	}
}
