package verify

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxRevocations = 1 << 18         // that are kept at a time
	minRetention   = 6 * time.Minute // the longest life of a token and the skew: no token that was good is good after that
)

// What a revocation is of, as the key in a map; of different types, so that a session and a token never meet.
type (
	sessionID string
	tokenID   string
)

// revocations is a set of them. Readers take no lock; one goroutine adds. The zero value is ready.
type revocations struct {
	entries sync.Map // sessionID or tokenID → *ending
	count   atomic.Int64
}

// retention is when a revocation may be forgotten: when the clock says so and it has been here for minRetention. The clock
// alone would forget too early when it jumps ahead and back.
type retention struct {
	expires time.Time // wall
	arrived time.Time // monotonic
}

// revokedBy says by what a token is revoked: "session", "id", or "" if it is not.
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

// add notes a revocation; of two of one thing the later end counts. It returns false, and does nothing, when there is
// no room.
func (r *revocations) add(key any, expires time.Time) bool {
	old, known := r.entries.Load(key)
	if known && old.(*retention).expires.After(expires) {
		expires = old.(*retention).expires
	}
	if !known && r.count.Load() >= maxRevocations {
		return false
	}
	r.count.Add(1) // before it can be found: of looks here first
	if _, replaced := r.entries.Swap(key, &retention{expires, time.Now()}); replaced {
		r.count.Add(-1)
	}
	return true
}

// sweep forgets what is over at now, in wall time.
func (r *revocations) sweep(now time.Time) {
	for key, value := range r.entries.Range {
		e := value.(*retention)
		obsolete := !now.Before(e.expires) && time.Since(e.arrived) >= minRetention
		if obsolete && r.entries.CompareAndDelete(key, e) {
			r.count.Add(-1)
		}
	}
}

// watches are the streams that want to know. The zero value is ready.
type watches struct {
	mu    sync.Mutex
	byKey map[any]map[*watch]struct{} // guarded by mu: sessionID or tokenID → who watches it
	count int                         // guarded by mu
}

// watch is one stream's.
type watch struct {
	callback func()
	done     bool // guarded by watches.mu: f was called, or is not wanted any more
	counted  bool // guarded by watches.mu: it is counted
}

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

// notify tells who watches a session or a token.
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
