package node

import "sync"

// A cache stores values that are expensive to compute and likely to be needed again soon. It has
// two generations, the current and the previous one. New values go into the current generation.
// When that is full, the previous generation is dropped and the current one takes its place. A
// cache is safe for concurrent use.
type cache[K comparable, V any] struct {
	maxBytes int // per generation

	mu                sync.Mutex // guards the fields below
	current, previous map[K]V
	bytes             int // total size of the values in current
}

// get returns the cached value for a key. If there is none, it calls load, which returns the value
// and its size in bytes. Errors are not cached. Concurrent calls for one key may each call load.
func (c *cache[K, V]) get(key K, load func() (v V, size int, err error)) (V, error) {
	c.mu.Lock()
	v, ok := c.current[key]
	if !ok {
		v, ok = c.previous[key]
	}
	c.mu.Unlock()
	if ok {
		return v, nil
	}
	v, size, err := load()
	if err != nil {
		return v, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current == nil || c.bytes+size > c.maxBytes {
		c.rotateLocked()
	}
	c.current[key] = v
	c.bytes += size
	return v, nil
}

// rotate drops the previous generation and starts a new one.
func (c *cache[K, V]) rotate() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rotateLocked()
}

// rotateLocked is like rotate, but the caller must hold c.mu.
func (c *cache[K, V]) rotateLocked() {
	c.previous = c.current
	c.current = map[K]V{}
	c.bytes = 0
}
