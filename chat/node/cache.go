package node

import "sync"

// A cache keeps what is costly to make and is soon wanted again, such as what all clients of a node missed when it comes back. It is two
// generations: what nobody wanted while the later one filled up is forgotten.
type cache[K comparable, V any] struct {
	bytesMax int // of a generation

	mu           sync.Mutex
	now, earlier map[K]V // guarded by mu
	bytes        int     // guarded by mu; in now
}

// get returns what is kept under a key, or what make makes, which has size bytes. Who wants the same at the same time may make it, too.
func (c *cache[K, V]) get(key K, make func() (v V, size int, err error)) (V, error) {
	c.mu.Lock()
	v, kept := c.now[key]
	if !kept {
		v, kept = c.earlier[key]
	}
	c.mu.Unlock()
	if kept {
		return v, nil
	}
	v, size, err := make()
	if err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.bytes += size
		if c.bytes > c.bytesMax || c.now == nil {
			c.turn()
			c.bytes = size
		}
		c.now[key] = v
	}
	return v, err
}

// age forgets what came before the last age.
func (c *cache[K, V]) age() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.turn()
}

// turn begins another generation. The caller holds mu.
func (c *cache[K, V]) turn() {
	c.earlier, c.now, c.bytes = c.now, map[K]V{}, 0
}
