package services

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"dongne/full/maelstrom/services/paycheck"
)

const maxRecentTransfers = 24 // how many transfers the pool keeps for each action

// A targetPool lists the accounts and the recent transfers that clients can act on. All clients
// share it, so they sometimes act on the same transfer concurrently.
type targetPool struct {
	mu       sync.Mutex // guards all other fields
	accounts []string
	recent   map[string][]string // for each action, the IDs of the latest transfers that it applies to
	expiry   time.Time           // the latest expiry time of any hold
}

// Actions that clients can apply to an earlier transfer.
const (
	toCapture = "capture" // applies to a hold
	toClaim   = "claim"   // applies to a claimable transfer
	toRefund  = "refund"  // applies to a payment or a captured hold
	toCancel  = "cancel"  // applies to a transfer that was seen in transit between shards
)

func newTargetPool() *targetPool { return &targetPool{recent: map[string][]string{}} }

// addTarget records that an action applies to a transfer.
func (p *targetPool) addTarget(action, id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	ids := append(p.recent[action], id)
	p.recent[action] = ids[max(0, len(ids)-maxRecentTransfers):]
}

// addTransfer records the action that a newly acknowledged transfer makes possible.
func (p *targetPool) addTransfer(t paycheck.Transfer) {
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

// pick returns a transfer that the action applies to, or "" if there is none yet. For toCancel it
// returns the newest transfer, and otherwise a random one.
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

// addExpiry records the expiry time of a hold.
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
