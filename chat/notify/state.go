package notify

import (
	"sync"

	"dongne/internal/sharedlog"
)

// state is the registry behind a lock, for readers beside the log.
type state struct {
	mu      sync.RWMutex
	r       registry      // guarded by mu; only the log's goroutine changes it
	slots   int           // applied since the last snapshot; guarded by mu
	changed chan struct{} // closed and replaced with every slot; guarded by mu
}

func newState() *state { return &state{changed: make(chan struct{})} }

// Prepare implements sharedlog.Machine.
func (s *state) Prepare(at sharedlog.Position, requests []command) []sharedlog.Prepared[answer] {
	return s.r.Prepare(at, requests)
}

// Apply implements sharedlog.Machine.
func (s *state) Apply(b *sharedlog.Batch) []answer {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.slots++
	s.tellChange()
	return s.r.Apply(b)
}

// Abandon implements sharedlog.Machine.
func (s *state) Abandon() {}

// Snapshot implements sharedlog.Machine.
func (s *state) Snapshot() ([]byte, bool) { return s.r.Snapshot() }

// Restore implements sharedlog.Machine.
func (s *state) Restore(data []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.slots = 0
	s.tellChange()
	return s.r.Restore(data)
}

// tellChange wakes those who wait for one. mu is held.
func (s *state) tellChange() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// due says whether there are enough slots for a snapshot, and begins to count anew.
func (s *state) due(slots int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.slots < slots {
		return false
	}
	s.slots = 0
	return true
}

func (s *state) key() []byte {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.r.Key
}

// place returns the place from which on somebody has to decide, and who did last.
func (s *state) place() (place, by string) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.r.Place, s.r.By
}

func (s *state) hasBrowsers() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.r.Browsers) > 0
}

func (s *state) browsers(user string) []browser {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.r.Browsers[user]
}

func (s *state) browser(user, id string) (browser, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.r.find(user, id)
}

// decisions returns the events that are retained, the number of earlier ones, and a place in chat
// that is after all their messages. changed is closed at the next change.
func (s *state) decisions() (events []event, dropped uint64, place string, changed <-chan struct{}) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.r.Events, s.r.Told - uint64(len(s.r.Events)), s.r.Place, s.changed
}
