package services

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"dongne/maelstrom/services/books"
)

const maxRecentTransfers = 24 // of a kind, that clients may do something with

// A targetPool is what all clients know: the accounts, and what can still be done with earlier payments. They do it to one and
// the same now and then, all at once.
type targetPool struct {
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

func newTargetPool() *targetPool { return &targetPool{recent: map[string][]string{}} }

// addTarget notes that an action applies to a transfer.
func (p *targetPool) addTarget(action, id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	ids := append(p.recent[action], id)
	p.recent[action] = ids[max(0, len(ids)-maxRecentTransfers):]
}

// addTransfer notes a transfer that was made.
func (p *targetPool) addTransfer(t books.Transfer) {
	switch t.Kind {
	case "hold":
		p.addTarget(toCapture, t.ID)
	case "claimable":
		p.addTarget(toClaim, t.ID)
	case "transfer":
		p.addTarget(toRefund, t.ID)
	case "capture":
		p.addTarget(toRefund, t.Parent)
	}
}

// pick returns a transfer that the action applies to, or "" if there is none yet. It is the newest
// one to cancel, and a random one otherwise.
func (p *targetPool) pick(rng *rand.Rand, action string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	ids := p.recent[action]
	switch {
	case len(ids) == 0:
		return ""
	case action == toCancel:
		return ids[len(ids)-1]
	}
	return ids[rng.IntN(len(ids))]
}

// addAccount notes an account that was opened.
func (p *targetPool) addAccount(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.accounts = append(p.accounts, id)
}

func (p *targetPool) accountIDs() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.accounts)
}

// addExpiry notes a hold's time.
func (p *targetPool) addExpiry(at time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if at.After(p.expiry) {
		p.expiry = at
	}
}

func (p *targetPool) lastExpiry() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.expiry
}
