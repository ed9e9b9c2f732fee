package api

import "testing"

func TestTilesAreBounded(t *testing.T) {
	var cache tileCache
	const size = 1 << 20
	for x := range 3 * maxTileCacheBytes / size {
		k := tileKey{version: "v", layer: allLayers, z: 10, x: x}
		cache.put(k, make([]byte, size))
		cache.put(k, nil) // another request encoded it too
		if tile, ok := cache.get(k); !ok || len(tile) != size {
			t.Fatalf("tile %d is not there", x)
		}
	}
	bytes := 0
	for _, tile := range cache.tiles {
		bytes += len(tile) + tileOverheadBytes
	}
	if bytes != cache.bytes || bytes > maxTileCacheBytes || bytes < maxTileCacheBytes/2 {
		t.Errorf("%d bytes are cached, and %d counted; at most %d", bytes, cache.bytes, maxTileCacheBytes)
	}
}
