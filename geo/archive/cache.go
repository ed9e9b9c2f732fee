package archive

import (
	"slices"
	"sync"
)

// lruCache keeps the few things that were used last. One is made at a time, and whoever wants another one waits.
type lruCache[T any] struct {
	size  int
	mu    sync.Mutex
	items []cacheItem[T] // the one used last comes last
}

type cacheItem[T any] struct {
	key   string
	value T
	idle  bool // since the last call of sweep
}

func (s *lruCache[T]) get(key string, load func() (T, error)) (T, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.items, func(it cacheItem[T]) bool { return it.key == key })
	if i >= 0 {
		it := s.items[i]
		s.items = append(slices.Delete(s.items, i, i+1), cacheItem[T]{key, it.value, false})
		return it.value, nil
	}
	if len(s.items) == s.size { // before another takes memory
		s.items = slices.Delete(s.items, 0, 1)
	}
	value, err := load()
	if err == nil {
		s.items = append(s.items, cacheItem[T]{key, value, false})
	}
	return value, err
}

// evictIdle forgets what was not used since the last call.
func (s *lruCache[T]) evictIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.items = slices.DeleteFunc(s.items, func(it cacheItem[T]) bool { return it.idle })
	for i := range s.items {
		s.items[i].idle = true
	}
}
