package api

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"runtime"
	"sync"
)

const (
	maxTileCacheBytes = 64 << 20
	tileOverheadBytes = 200 // the memory for an entry, in addition to the tile

	// maxEncoders limits how many tiles are encoded concurrently. A tile with 35,000 regions needs
	// about 50 MB while it is encoded.
	maxEncoders = 4
)

// tileCache holds encoded tiles. It stores them gzip-compressed, because nearly every client
// accepts gzip.
type tileCache struct {
	encodingSlots chan struct{} // a semaphore; holds one element for each tile being encoded

	mu    sync.RWMutex
	tiles map[tileKey][]byte // guarded by mu
	bytes int                // guarded by mu
}

func newTileCache() *tileCache {
	return &tileCache{
		encodingSlots: make(chan struct{}, min(maxEncoders, runtime.GOMAXPROCS(0))),
		tiles:         map[tileKey][]byte{},
	}
}

// load returns a compressed tile, and calls encode if the tile is not cached. If all encoding slots
// are in use, load waits for one, and fails if ctx is done first.
func (c *tileCache) load(
	ctx context.Context, k tileKey, encode func(tileKey) ([]byte, error),
) ([]byte, error) {
	if compressed, ok := c.get(k); ok {
		return compressed, nil
	}
	select {
	case c.encodingSlots <- struct{}{}:
		defer func() { <-c.encodingSlots }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if compressed, ok := c.get(k); ok { // another request has encoded it in the meantime
		return compressed, nil
	}
	encoded, err := encode(k)
	if err != nil {
		return nil, err
	}
	compressed := compress(encoded)
	c.put(k, compressed)
	return compressed, nil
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
