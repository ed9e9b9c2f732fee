package node

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"

	"dongne/auth/realm"
)

// together are the log-ins under way. Those that say the same from the same address are one attempt, however many they are, as when a
// program starts all its workers at once: the password is hashed once, and who says it often learns no more than who says it once.
type together struct {
	mu       sync.Mutex
	attempts map[[sha256.Size]byte]*shared // by what is said; guarded by mu
}

// shared is what came of the first log-in of several.
type shared struct {
	done chan struct{} // closed when the rest is there
	open realm.LogIn
	err  error
}

// join returns the attempt at which this is said; first: it has to be made, and to end.
func (t *together) join(said [sha256.Size]byte) (a *shared, first bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if a = t.attempts[said]; a != nil {
		return a, false
	}
	if t.attempts == nil {
		t.attempts = map[[sha256.Size]byte]*shared{}
	}
	a = &shared{done: make(chan struct{}), err: context.Canceled} // unless it ends otherwise
	t.attempts[said] = a
	return a, true
}

func (t *together) end(said [sha256.Size]byte, a *shared) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.attempts, said)
	close(a.done)
}

// LogIn opens a session. The error is ErrCredentials, ErrFactorNeeded, ErrFactor, a *Throttled, password.ErrBusy, or that
// of the log. It takes the same time for users that there are and that there are not.
func (n *Node) LogIn(ctx context.Context, q LogIn, from From) (Pair, error) {
	said := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %s", anyLogin(q.Login), q.Password, q.Code, from.IP()))
	for {
		a, first := n.together.join(said)
		if first {
			defer n.together.end(said, a)
			var p Pair
			p, a.open, a.err = n.logIn(ctx, q, from)
			return p, a.err
		}
		select {
		case <-a.done:
		case <-ctx.Done():
			return Pair{}, ctx.Err()
		}
		switch {
		case a.err == nil:
			return n.enter(ctx, a.open, from)
		case !errors.Is(a.err, context.Canceled) && !errors.Is(a.err, context.DeadlineExceeded): // or its client has gone, and this one has not
			return Pair{}, a.err
		}
	}
}
