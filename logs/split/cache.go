package split

import "sync"

// Cache keeps what was read and decoded, up to a number of bytes. What was not used while half of that came in is forgotten. Its
// methods may be called by any number of goroutines; nil keeps nothing.
type Cache struct {
	mu         sync.Mutex
	young, old map[cacheKey]cacheEntry // guarded by mu
	bytes      int                     // of young; guarded by mu
	maxBytes   int
}

// cacheKey is a part of a file or of a block in memory: a column of a block by its number, its times and shapes by negative ones, or a
// page of the index in block -1.
type cacheKey struct {
	sourceID    uint64
	block, part int
}

type cacheEntry struct {
	value any
	bytes int
}

// NewCache returns one for maxBytes bytes, about.
func NewCache(maxBytes int) *Cache {
	return &Cache{young: map[cacheKey]cacheEntry{}, maxBytes: maxBytes}
}

func (c *Cache) get(key cacheKey) any {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	found, ok := c.young[key]
	if !ok {
		if found, ok = c.old[key]; ok {
			c.put(key, found)
		}
	}
	return found.value
}

func (c *Cache) add(key cacheKey, value any, bytes int) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.put(key, cacheEntry{value, bytes})
}

// put needs mu. It keeps nothing that would drive out all the rest.
func (c *Cache) put(key cacheKey, value cacheEntry) {
	if value.bytes > c.maxBytes/8 {
		return
	}
	if c.bytes+value.bytes > c.maxBytes/2 {
		c.old, c.young, c.bytes = c.young, map[cacheKey]cacheEntry{}, 0
	}
	if _, ok := c.young[key]; !ok {
		c.bytes += value.bytes
	}
	c.young[key] = value
}
