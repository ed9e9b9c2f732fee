package split

import "sync"

// Cache holds decoded data up to a size limit. It has two generations, and entries that are added
// or used go to the young one. When the young generation fills half of the capacity, it becomes the
// old generation, and the previous old generation is evicted. A Cache is safe for concurrent use. A
// nil Cache stores nothing.
type Cache struct {
	mu         sync.Mutex
	young, old map[cacheKey]cacheEntry // guarded by mu
	bytes      int                     // the size of young; guarded by mu
	maxBytes   int
}

// cacheKey identifies a part of a file, or of a sealed block in memory. For a part of a block, the
// field part is a column number, partTimes or partShapes. For data that belongs to the entire file,
// the field block is one of the negative constants below.
type cacheKey struct {
	sourceID    uint64
	block, part int
}

const (
	indexPageKey = -1
	footerKey    = -2
	lexiconKey   = -3
)

type cacheEntry struct {
	value any
	bytes int
}

// NewCache returns a Cache that holds about maxBytes bytes.
func NewCache(maxBytes int) *Cache {
	return &Cache{young: map[cacheKey]cacheEntry{}, maxBytes: maxBytes}
}

func (c *Cache) get(key cacheKey) any {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if entry, ok := c.young[key]; ok {
		return entry.value
	}
	entry, ok := c.old[key]
	if ok {
		c.put(key, entry) // promote it to the young generation
	}
	return entry.value
}

func (c *Cache) add(key cacheKey, value any, bytes int) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.put(key, cacheEntry{value, bytes})
}

// put adds an entry to the young generation, unless the entry is so large that it would evict much
// of the cache. The caller must hold mu.
func (c *Cache) put(key cacheKey, value cacheEntry) {
	if value.bytes > c.maxBytes/8 {
		return
	}
	if c.bytes+value.bytes > c.maxBytes/2 {
		c.old = c.young
		c.young = map[cacheKey]cacheEntry{}
		c.bytes = 0
	}
	if _, ok := c.young[key]; !ok {
		c.bytes += value.bytes
	}
	c.young[key] = value
}
