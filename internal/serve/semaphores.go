package serve

import (
	"context"
	"sync"
)

// Semaphores has a semaphore for each key that is in use, so that the requests of one user, or for
// one listing, wait only for each other. Its zero value is ready, and safe for concurrent use.
type Semaphores[K comparable] struct {
	mu    sync.Mutex
	byKey map[K]*semaphore
}

type semaphore struct {
	slots   chan bool // has one element for each holder
	callers int       // who hold a slot or wait for one
}

// Acquire takes one of a key's slots. If none is free, it waits in line, and fails when ctx is
// canceled. It is safe to call release more than once.
func (s *Semaphores[K]) Acquire(ctx context.Context, key K, slots int) (release func(), err error) {
	sem := s.join(key, slots)
	select {
	case sem.slots <- true: // The next select could choose ctx, although a slot is free.
	default:
		select {
		case sem.slots <- true:
		case <-ctx.Done():
			s.leave(key)
			return nil, ctx.Err()
		}
	}
	return sync.OnceFunc(func() {
		<-sem.slots
		s.leave(key)
	}), nil
}

func (s *Semaphores[K]) join(key K, slots int) *semaphore {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byKey == nil {
		s.byKey = map[K]*semaphore{}
	}
	if s.byKey[key] == nil {
		s.byKey[key] = &semaphore{slots: make(chan bool, slots)}
	}
	s.byKey[key].callers++
	return s.byKey[key]
}

func (s *Semaphores[K]) leave(key K) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byKey[key].callers--
	if s.byKey[key].callers == 0 {
		delete(s.byKey, key)
	}
}
