package node

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"

	"dongne/auth/realm"
)

// loginGroup are the log-ins under way. Those that say the same from the same address are one attempt, however many they are, as when a
// program starts all its workers at once: the password is hashed once, and who says it often learns no more than who says it once.
type loginGroup struct {
	mu       sync.Mutex
	attempts map[[sha256.Size]byte]*sharedLogin // by what is said; guarded by mu
}

// sharedLogin is what came of the first log-in of several.
type sharedLogin struct {
	done    chan struct{} // closed when the rest is there
	request realm.LogIn
	err     error
}

// join returns the attempt at which this is said; first: it has to be made, and to end.
func (t *loginGroup) join(key [sha256.Size]byte) (shared *sharedLogin, first bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if shared = t.attempts[key]; shared != nil {
		return shared, false
	}
	if t.attempts == nil {
		t.attempts = map[[sha256.Size]byte]*sharedLogin{}
	}
	shared = &sharedLogin{done: make(chan struct{}), err: context.Canceled} // unless it ends otherwise
	t.attempts[key] = shared
	return shared, true
}

func (t *loginGroup) finish(key [sha256.Size]byte, shared *sharedLogin) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.attempts, key)
	close(shared.done)
}

// LogIn opens a session. The error is ErrCredentials, ErrFactorNeeded, ErrFactor, a *Throttled, password.ErrBusy, or that
// of the log. It takes the same time for users that there are and that there are not.
func (n *Node) LogIn(ctx context.Context, req LogIn, from Requester) (Pair, error) {
	key := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %s", normalizeLoginOrPlaceholder(req.Login), req.Password, req.Code, from.IP()))
	for {
		shared, first := n.logins.join(key)
		if first {
			defer n.logins.finish(key, shared)
			var p Pair
			p, shared.request, shared.err = n.checkAndLogIn(ctx, req, from)
			return p, shared.err
		}
		select {
		case <-shared.done:
		case <-ctx.Done():
			return Pair{}, ctx.Err()
		}
		switch {
		case shared.err == nil:
			return n.openSession(ctx, shared.request, from)
		case !errors.Is(shared.err, context.Canceled) && !errors.Is(shared.err, context.DeadlineExceeded): // or its client has gone, and this one has not
			return Pair{}, shared.err
		}
	}
}
