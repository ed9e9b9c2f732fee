// Package searchtest provides helpers for testing search under concurrent load. A Process runs a
// search server, a Load writes listings and searches for them concurrently, and a Model records the
// writes and checks that each response could be correct. Start reading at NewLoad.
package searchtest

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Listing is a document as clients write and read it.
type Listing struct {
	ID       string  `json:"id"`
	Title    string  `json:"title"`
	Body     string  `json:"body,omitempty"`
	Category string  `json:"category"`
	Price    int64   `json:"price"`
	Region   string  `json:"region"`
	Lon      float64 `json:"lon"`
	Lat      float64 `json:"lat"`
	Created  string  `json:"created_at"`
}

// A Query is a search, with a predicate for the listings that match it.
type Query struct {
	Parameters url.Values
	Matches    func(*Listing) bool
}

// A Model records the writes to each listing, with their times. Only one write to a listing may be
// in progress at a time.
type Model struct {
	mu       sync.Mutex
	states   map[string][]*state // by ID, oldest first; guarded by mu
	position uint64              // includes all acknowledged writes; guarded by mu
}

// A state is a version of a listing. It takes effect at some moment between the time when its write
// was sent and the time when it was acknowledged.
type state struct {
	listing            *Listing // nil: deleted
	sent, acknowledged time.Time
}

// begin records writes that are about to be sent. A nil listing is a deletion. When the server
// acknowledges the writes, the caller must call done with the log position from the response.
func (m *Model) begin(writes map[string]*Listing) (done func(position string) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.states == nil {
		m.states = map[string][]*state{}
	}
	pending := make([]*state, 0, len(writes))
	for id, l := range writes {
		s := &state{listing: l, sent: time.Now()}
		m.states[id] = append(m.states[id], s)
		pending = append(pending, s)
	}
	return func(position string) error {
		at, err := strconv.ParseUint(position, 36, 64)
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, s := range pending {
			s.acknowledged = time.Now()
		}
		m.position = max(m.position, at)
		return err
	}
}

// snapshot returns the current time, and a log position that includes all writes acknowledged so
// far. Call it before a search.
func (m *Model) snapshot() (since time.Time, position string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Now(), strconv.FormatUint(m.position, 36)
}

// Documents returns the number of listings. It is exact only if no write is in progress.
func (m *Model) Documents() (n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, states := range m.states {
		if states[len(states)-1].listing != nil {
			n++
		}
	}
	return n
}

// possibleStates returns the versions that a listing might have had in the given time range, newest
// first. A nil element means that the listing did not exist.
func (m *Model) possibleStates(id string, since, until time.Time) (all []*Listing) {
	states := m.states[id]
	for _, s := range slices.Backward(states) {
		if s.sent.After(until) {
			continue
		}
		all = append(all, s.listing)
		if !s.acknowledged.IsZero() && !s.acknowledged.After(since) {
			return all
		}
	}
	return append(all, nil)
}

// Check verifies the results of a search that ran in the given time range. It returns an error if:
//
//   - a listing appears twice
//   - a listing appears in a version that it cannot have had in that time range
//   - a listing does not match the query
//   - complete is set, and a listing is missing
func (m *Model) Check(q *Query, since, until time.Time, got []Listing, complete bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	seen := make(map[string]bool, len(got))
	for i := range got {
		l := &got[i]
		possible := m.possibleStates(l.ID, since, until)
		switch {
		case seen[l.ID]:
			return fmt.Errorf("%s was returned twice", l.ID)
		case !slices.ContainsFunc(possible, func(p *Listing) bool { return p != nil && *p == *l }):
			return fmt.Errorf("%s was returned as %+v, but was %s", l.ID, *l, describe(possible))
		case !q.Matches(l):
			return fmt.Errorf("%s was returned, but does not match the query: %+v", l.ID, *l)
		}
		seen[l.ID] = true
	}
	for id := range m.states {
		if !complete || seen[id] {
			continue
		}
		possible := m.possibleStates(id, since, until)
		if !slices.ContainsFunc(possible, func(p *Listing) bool { return p == nil || !q.Matches(p) }) {
			return fmt.Errorf("%s is missing, though it was %s", id, describe(possible))
		}
	}
	return nil
}

func describe(possible []*Listing) string {
	var texts []string
	for _, l := range possible {
		texts = append(texts, fmt.Sprintf("%+v", l)) // <nil> if the listing did not exist
	}
	return strings.Join(texts, ", or before that ")
}
