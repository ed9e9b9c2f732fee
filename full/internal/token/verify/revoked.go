package verify

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxRevocations = 1 << 18 // in memory at one time
	// minRetention is the minimum time for which a revocation is kept. It is the longest token
	// lifetime plus maxSkew, so the revoked tokens have expired by then.
	minRetention = 6 * time.Minute
)

// The map keys for revocations. They have distinct types, so that a session ID never matches a
// token ID.
type (
	sessionID string
	tokenID   string
)

// revocations is a set of revoked sessions and tokens. Readers do not lock, and only one goroutine
// adds entries. The zero value is ready to use.
type revocations struct {
	entries sync.Map // sessionID or tokenID → *retention
	count   atomic.Int64
}

// retention determines when a revocation may be dropped. The revocation must have expired by the
// wall clock, and must have been held for minRetention. If only the wall clock counted, a clock
// that jumps forward and then back would drop the revocation too early.
type retention struct {
	expires time.Time // compared with the wall clock
	arrived time.Time // compared with the monotonic clock
}

// revokedBy returns "session" if the token's session is revoked, "id" if only the token's own ID is
// revoked, and "" if neither is.
func (r *revocations) revokedBy(e *entry) string {
	if r.count.Load() == 0 {
		return ""
	}
	if e.session != nil {
		if _, ok := r.entries.Load(e.session); ok {
			return "session"
		}
	}
	if _, ok := r.entries.Load(e.id); ok {
		return "id"
	}
	return ""
}

// add records a revocation. If key is already revoked, the later expiry applies. It returns false
// without changing anything if the set is full.
func (r *revocations) add(key any, expires time.Time) bool {
	old, known := r.entries.Load(key)
	if known && old.(*retention).expires.After(expires) {
		expires = old.(*retention).expires
	}
	if !known && r.count.Load() >= maxRevocations {
		return false
	}
	r.count.Add(1) // increment first, because revokedBy skips the lookup if count is 0
	if _, replaced := r.entries.Swap(key, &retention{expires: expires, arrived: time.Now()}); replaced {
		r.count.Add(-1)
	}
	return true
}

// sweep drops the revocations that are no longer needed at the wall time now.
func (r *revocations) sweep(now time.Time) {
	for key, value := range r.entries.Range {
		e := value.(*retention)
		obsolete := !now.Before(e.expires) && time.Since(e.arrived) >= minRetention
		if obsolete && r.entries.CompareAndDelete(key, e) {
			r.count.Add(-1)
		}
	}
}

// watches holds the callbacks registered with AfterRevoked. The zero value is ready to use.
type watches struct {
	mu    sync.Mutex
	byKey map[any]map[*watch]struct{} // guarded by mu: sessionID or tokenID → its watches
	count int                         // guarded by mu
}

// watch is one registered callback.
type watch struct {
	callback func()
	done     bool // guarded by watches.mu: callback has been called or canceled
	counted  bool // guarded by watches.mu: included in watches.count
}

// revocationKeys returns the keys under which a token can be revoked.
func revocationKeys(e *entry) []any {
	if e.session == nil {
		return []any{e.id}
	}
	return []any{e.session, e.id}
}

func (s *watches) add(e *entry, f func()) *watch {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := &watch{callback: f, counted: true}
	if s.byKey == nil {
		s.byKey = map[any]map[*watch]struct{}{}
	}
	for _, key := range revocationKeys(e) {
		if s.byKey[key] == nil {
			s.byKey[key] = map[*watch]struct{}{}
		}
		s.byKey[key][w] = struct{}{}
	}
	s.count++
	return w
}

func (s *watches) remove(e *entry, w *watch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range revocationKeys(e) {
		delete(s.byKey[key], w)
		if len(s.byKey[key]) == 0 {
			delete(s.byKey, key)
		}
	}
	w.done = true
	if w.counted {
		w.counted = false
		s.count--
	}
}

// notify starts the callbacks that watch a session or a token, each at most once.
func (s *watches) notify(key any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for w := range s.byKey[key] {
		if !w.done {
			w.done = true
			go w.callback()
		}
	}
}

func (s *watches) size() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.count
}
