package api

import (
	"bytes"
	"compress/gzip"
	"io"
	"sync"
)

const (
	maxTileCacheBytes = 64 << 20
	tileOverheadBytes = 200 // the memory for an entry, in addition to the tile
)

// tileCache holds tiles with gzip compression, which nearly every client accepts. The zero value is
// an empty cache.
type tileCache struct {
	mu    sync.RWMutex
	tiles map[tileKey][]byte // guarded by mu
	bytes int                // guarded by mu
}

func (c *tileCache) get(k tileKey) ([]byte, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	compressed, ok := c.tiles[k]
	return compressed, ok
}

// put adds a tile. If the cache is full, it evicts random tiles.
func (c *tileCache) put(k tileKey, compressed []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tiles == nil {
		c.tiles = map[tileKey][]byte{}
	}
	if _, ok := c.tiles[k]; ok {
		return
	}
	c.bytes += len(compressed) + tileOverheadBytes
	for other, evicted := range c.tiles {
		if c.bytes <= maxTileCacheBytes {
			break
		}
		c.bytes -= len(evicted) + tileOverheadBytes
		delete(c.tiles, other)
	}
	c.tiles[k] = compressed
}

func compress(data []byte) []byte {
	var buffer bytes.Buffer
	w := gzip.NewWriter(&buffer)
	w.Write(data) // A bytes.Buffer never fails.
	w.Close()
	return buffer.Bytes()
}

func decompress(data []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}
