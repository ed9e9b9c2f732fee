package node

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"

	"dongne/full/auth/realm"
)

// A loginGroup merges concurrent logins with the same credentials and IP address into one attempt,
// as the package golang.org/x/sync/singleflight does for function calls. A client that starts many
// workers concurrently is therefore not throttled, and its password is hashed once. This does not
// help an attacker, because only identical guesses are merged.
type loginGroup struct {
	mu       sync.Mutex
	attempts map[[sha256.Size]byte]*sharedLogin // by a hash of the credentials and address; guarded by mu
}

// A sharedLogin holds the result of the first of several identical logins.
type sharedLogin struct {
	done    chan struct{} // closed when command and err are set
	command realm.LogIn
	err     error
}

// join returns the shared attempt for the given key, and reports whether the caller is the first to
// join it. The first caller must run the attempt and then call finish.
func (t *loginGroup) join(key [sha256.Size]byte) (shared *sharedLogin, first bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if running := t.attempts[key]; running != nil {
		return running, false
	}
	if t.attempts == nil {
		t.attempts = map[[sha256.Size]byte]*sharedLogin{}
	}
	shared = &sharedLogin{done: make(chan struct{}), err: context.Canceled} // replaced by the real result
	t.attempts[key] = shared
	return shared, true
}

func (t *loginGroup) finish(key [sha256.Size]byte, shared *sharedLogin) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.attempts, key)
	close(shared.done)
}

// LogIn checks a password and opens a session. It takes the same time whether or not the user
// exists. It fails with ErrCredentials, ErrFactorNeeded, ErrFactorWrong, a *ThrottledError,
// password.ErrBusy or a storage error.
func (n *Node) LogIn(ctx context.Context, req LogIn, from Requester) (Pair, error) {
	key := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %s",
		normalizeLoginOrPlaceholder(req.Login), req.Password, req.Code, from.IP()))
	for {
		shared, first := n.logins.join(key)
		if first {
			defer n.logins.finish(key, shared)
			var p Pair
			p, shared.command, shared.err = n.checkAndLogIn(ctx, req, from)
			return p, shared.err
		}
		select {
		case <-shared.done:
		case <-ctx.Done():
			return Pair{}, ctx.Err()
		}
		switch {
		case shared.err == nil:
			return n.openSession(ctx, shared.command, from)
		case !errors.Is(shared.err, context.Canceled) && !errors.Is(shared.err, context.DeadlineExceeded):
			return Pair{}, shared.err
		}
		// The shared attempt was canceled or timed out, but this caller is still waiting, so try
		// again.
	}
}
