package split

import "sync"

// Cache holds decoded data up to a size limit. It has two generations, and entries that are added
// or used go to the young one. A full cache evicts entries of the old generation. When none are
// left, the young generation becomes the old one. A Cache is safe for concurrent use. A nil Cache
// stores nothing.
type Cache struct {
	mu         sync.Mutex
	young, old map[cacheKey]cacheEntry // guarded by mu
	bytes      int                     // the size of both generations; guarded by mu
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

// get returns the value for a key, or nil if there is none.
func (c *Cache) get(key cacheKey) any { return c.getEntry(key).value }

func (c *Cache) getEntry(key cacheKey) cacheEntry {
	if c == nil {
		return cacheEntry{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if entry, ok := c.young[key]; ok {
		return entry
	}
	entry, ok := c.old[key]
	if ok {
		delete(c.old, key)
		c.young[key] = entry
	}
	return entry
}

// add stores a value, unless it is so large that it would evict much of the cache.
func (c *Cache) add(key cacheKey, value any, bytes int) {
	if c == nil || bytes > c.maxBytes/4 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.bytes+bytes > c.maxBytes {
		c.evict()
	}
	c.bytes += bytes - c.young[key].bytes - c.old[key].bytes // another query may have added it too
	delete(c.old, key)
	c.young[key] = cacheEntry{value, bytes}
}

// grow adds to the size of a value, if the cache holds it. It removes a value that has become too
// large for add.
func (c *Cache) grow(key cacheKey, value any, bytes int) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, generation := range []map[cacheKey]cacheEntry{c.young, c.old} {
		switch entry := generation[key]; {
		case entry.value != value:
		case entry.bytes+bytes > c.maxBytes/4:
			delete(generation, key)
			c.bytes -= entry.bytes
		default:
			generation[key] = cacheEntry{value, entry.bytes + bytes}
			c.bytes += bytes
		}
	}
	for c.bytes > c.maxBytes {
		c.evict()
	}
}

// evict removes arbitrary entries of the old generation. It removes many in one call, because it is
// slow to start iterating over a map that is almost empty. The caller must hold mu.
func (c *Cache) evict() {
	if len(c.old) == 0 {
		c.old, c.young = c.young, map[cacheKey]cacheEntry{}
	}
	target := c.bytes - c.maxBytes/32
	for key, entry := range c.old {
		delete(c.old, key)
		c.bytes -= entry.bytes
		if c.bytes <= target {
			return
		}
	}
}

// admits reports whether a query that has used so many bytes of decoded data may add to the cache.
// A query that needs more than the cache holds would otherwise evict its own entries, and find
// none of them when a dashboard repeats it. With this limit, it finds those that it read first.
func (c *Cache) admits(usedBytes int64) bool {
	return c != nil && usedBytes <= int64(c.maxBytes-c.maxBytes/8)
}
