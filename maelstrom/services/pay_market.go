package services

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"dongne/maelstrom/services/books"
)

const recentPaymentsMax = 24 // of a kind, that clients may do something with

// A market is what all clients know: the accounts, and what can still be done with earlier payments. They do it to one and
// the same now and then, all at once.
type market struct {
	mu       sync.Mutex
	accounts []string            // guarded by mu
	recent   map[string][]string // guarded by mu: the last transfers that each of the actions below applies to
	expiry   time.Time           // guarded by mu: of the hold that ends last by its time
}

// Actions that clients can apply to an earlier transfer.
const (
	toCapture = "capture" // a hold
	toClaim   = "claim"   // a claimable
	toRefund  = "refund"  // a payment or a captured hold
	toCancel  = "cancel"  // a transfer that was seen on its way between shards
)

func newMarket() *market { return &market{recent: map[string][]string{}} }

// remember notes that an action applies to a transfer.
func (m *market) remember(action, id string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	ids := append(m.recent[action], id)
	m.recent[action] = ids[max(0, len(ids)-recentPaymentsMax):]
}

// learn notes a transfer that was made.
func (m *market) learn(t books.Transfer) {
	switch t.Kind {
	case "hold":
		m.remember(toCapture, t.ID)
	case "claimable":
		m.remember(toClaim, t.ID)
	case "transfer":
		m.remember(toRefund, t.ID)
	case "capture":
		m.remember(toRefund, t.Parent)
	}
}

// pick returns a transfer that the action applies to, or "" if there is none yet. It is the newest
// one to cancel, and a random one otherwise.
func (m *market) pick(r *rand.Rand, action string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	ids := m.recent[action]
	switch {
	case len(ids) == 0:
		return ""
	case action == toCancel:
		return ids[len(ids)-1]
	}
	return ids[r.IntN(len(ids))]
}

// add notes an account that was opened.
func (m *market) add(id string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.accounts = append(m.accounts, id)
}

func (m *market) opened() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.accounts)
}

// expires notes a hold's time.
func (m *market) expires(at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if at.After(m.expiry) {
		m.expiry = at
	}
}

func (m *market) lastExpiry() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.expiry
}
