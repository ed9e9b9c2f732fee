package node

import (
	"context"
	"crypto/subtle"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/token"
)

const serviceTokenEvent = "client-token"

// IssueServiceToken issues a service token (RFC 6749, section 4.4). An empty scope requests all of
// the client's scopes. It fails with ErrClient, ErrNotService, ErrScope or a storage error.
func (n *Node) IssueServiceToken(
	ctx context.Context, id, secret, scope string, from Requester,
) (Pair, error) {
	c, err := n.AuthenticateClient(ctx, id, secret, from)
	if err == nil && c.App.Redirects != nil && len(c.Scope) == 0 {
		err = ErrNotService
	}
	if err != nil {
		return Pair{}, err
	}
	requested := strings.Fields(scope)
	if err := checkScope(requested, c.Scope); err != nil {
		return Pair{}, err
	}
	wanted := narrow(token.Claims{Scope: c.Scope}, requested).Scope // without duplicates
	result, err := n.propose(ctx, &realm.Note{
		Kind:    serviceTokenEvent,
		By:      id,
		Address: from.IP(),
		Detail:  truncate(strings.Join(wanted, " "), realm.MaxDetailBytes),
	})
	if err != nil {
		return Pair{}, err
	}
	return n.issueAccessToken(token.Claims{Subject: c.ID, Client: c.ID, Scope: wanted}, result.At)
}

// clientFailures counts failed client authentications. Anyone can cause failures at any rate, so
// only the first maxAuditedClientFailures of each minute are written to the audit trail. The metric
// counts all of them.
type clientFailures struct {
	mu              sync.Mutex
	minuteStart     time.Time // guarded by mu
	countThisMinute int       // guarded by mu
	total           atomic.Uint64
}

const maxAuditedClientFailures = 60 // per minute

// count adds a failure, and reports whether to write it to the audit trail.
func (r *clientFailures) count(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.total.Add(1)
	if age := now.Sub(r.minuteStart); age < 0 || age >= time.Minute {
		r.minuteStart = now
		r.countThisMinute = 0
	}
	r.countThisMinute++
	return r.countThisMinute <= maxAuditedClientFailures
}

// AuthenticateClient authenticates a client by its secret, or returns ErrClient. Failures are not throttled,
// because a secret of 32 bytes cannot be guessed.
func (n *Node) AuthenticateClient(ctx context.Context, id, secret string, from Requester) (Client, error) {
	var c Client
	n.Read(func(s *realm.State) { c = n.findClient(s, id) })
	got := realm.HashOf(secret)
	// A public or unknown client has the zero hash, which no secret matches.
	if subtle.ConstantTimeCompare(c.App.Secret[:], got[:]) == 1 {
		return c, nil
	}
	if !n.clientFailures.count(n.config.Now()) {
		return Client{}, ErrClient
	}
	_, err := n.propose(ctx, &realm.Note{
		Kind:    "client-refused",
		Address: from.IP(),
		Detail:  printable(truncate(id, realm.MaxClientBytes)),
	})
	return Client{}, errors.Join(ErrClient, err)
}
