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

// Query is a search, and which listings answer it.
type Query struct {
	Parameters url.Values
	Matches    func(*Listing) bool
}

// Model knows what was written to each document, and when. Only one write to a document is under way at a time.
type Model struct {
	mu       sync.Mutex
	states   map[string][]*state // by ID, the oldest first; guarded by mu, as what follows
	position uint64              // has all that was acknowledged
}

// state is how a document is from some moment between begun and done on, until the next one.
type state struct {
	listing            *Listing // nil: deleted
	sent, acknowledged time.Time
}

// begin notes writes that are about to be sent: of each document what it will be, nil to delete it. Whoever knows that they are durable, and at
// which position, calls done.
func (m *Model) begin(writes map[string]*Listing) (done func(position string) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.states == nil {
		m.states = map[string][]*state{}
	}
	pending := make([]*state, 0, len(writes))
	for id, l := range writes {
		s := &state{listing: l, sent: time.Now()}
		m.states[id], pending = append(m.states[id], s), append(pending, s)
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

// snapshot returns a moment before a question, and a position at which everything stands that was acknowledged by then.
func (m *Model) snapshot() (since time.Time, position string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Now(), strconv.FormatUint(m.position, 36)
}

// Documents returns how many there are, if nothing is under way.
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

// possibleStates returns how a document can have been at some moment between two, the newest first; nil: not there.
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

// Check says what is wrong with the answer to a question that was answered as of some moment between two: something that was not so, or
// is there twice, or, if the answer is whole, something that is missing.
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
		texts = append(texts, fmt.Sprintf("%+v", l)) // <nil> if it was not there
	}
	return strings.Join(texts, ", or before that ")
}
