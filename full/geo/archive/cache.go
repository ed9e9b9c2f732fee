package archive

import (
	"slices"
	"sync"
)

// An lruCache holds a few recently used values. It loads only one value at a time, and all other
// callers wait until that load has finished.
type lruCache[T any] struct {
	capacity int
	mu       sync.Mutex
	items    []cacheItem[T] // the most recently used last
}

type cacheItem[T any] struct {
	key   string
	value T
	idle  bool // not used since the last evictIdle
}

// get returns the value for key, and calls load if it is not cached. Errors are not cached.
func (s *lruCache[T]) get(key string, load func() (T, error)) (T, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.items, func(it cacheItem[T]) bool { return it.key == key })
	if i >= 0 {
		it := s.items[i]
		s.items = append(slices.Delete(s.items, i, i+1), cacheItem[T]{key: key, value: it.value})
		return it.value, nil
	}
	if len(s.items) == s.capacity { // evict first, to limit the peak memory
		s.items = slices.Delete(s.items, 0, 1)
	}
	value, err := load()
	if err == nil {
		s.items = append(s.items, cacheItem[T]{key: key, value: value})
	}
	return value, err
}

// evictIdle removes the values that were not used since its previous call.
func (s *lruCache[T]) evictIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.items = slices.DeleteFunc(s.items, func(it cacheItem[T]) bool { return it.idle })
	for i := range s.items {
		s.items[i].idle = true
	}
}
