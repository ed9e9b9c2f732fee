package node

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/auth/throttle"
)

// ThrottledError is returned for an attempt that is rejected because of too many recent failures.
// Wait is the time until the next attempt is allowed.
type ThrottledError struct{ Wait time.Duration }

// Error returns a message with the time to wait, rounded up to seconds.
func (t *ThrottledError) Error() string {
	roundedWait := (t.Wait + time.Second - 1).Truncate(time.Second)
	return fmt.Sprintf("too many attempts; try again in %v", roundedWait)
}

// A loginAttempt is a check of credentials that the throttle has admitted. Only the first outcome
// that is reported for it counts.
type loginAttempt struct {
	node        *Node
	throttleKey string
	from        Requester
	finished    bool
}

// startAttempt asks the throttle to admit a check of credentials, and returns a *ThrottledError if
// there were too many failures. throttleKey is a user's login, or a synthetic key such as "code IP"
// for an attempt that has no login. The caller must call the attempt's release method.
func (n *Node) startAttempt(throttleKey string, from Requester) (*loginAttempt, error) {
	now := n.config.Now()
	// The throttle is more lenient with an address from which the user has logged in before. The
	// throttle sees only the logins at this process, so also look for the address in the user's
	// sessions.
	knownAddress := false
	n.Read(func(s *realm.State) {
		u, _ := s.UserByLogin(throttleKey)
		knownAddress = slices.ContainsFunc(s.Sessions(u.ID, now.UnixMilli()),
			func(sess realm.Session) bool { return sess.Address == from.IP() })
	})
	n.throttleMu.Lock()
	defer n.throttleMu.Unlock()
	if knownAddress {
		n.throttle.Remember(throttleKey, from.Address, now)
	}
	if retryAfter := n.throttle.Check(throttleKey, from.Address, now); retryAfter > 0 {
		return nil, &ThrottledError{retryAfter}
	}
	return &loginAttempt{node: n, throttleKey: throttleKey, from: from}, nil
}

// finish reports the outcome to the throttle, unless one has already been reported.
func (a *loginAttempt) finish(
	report func(t *throttle.Throttle, login string, address netip.Addr, now time.Time),
) {
	a.node.throttleMu.Lock()
	defer a.node.throttleMu.Unlock()
	if !a.finished {
		a.finished = true
		report(a.node.throttle, a.throttleKey, a.from.Address, a.node.config.Now())
	}
}

// failed records that the credentials were wrong.
func (a *loginAttempt) failed() {
	a.finish(func(t *throttle.Throttle, login string, address netip.Addr, now time.Time) {
		t.Failed(login, address, now)
	})
}

// succeeded records that the credentials were correct.
func (a *loginAttempt) succeeded() { a.finish((*throttle.Throttle).Succeeded) }

// failIfCanceled records a failure if the client has disconnected during the check. Without this, a
// client could avoid the throttle by disconnecting.
func (a *loginAttempt) failIfCanceled(ctx context.Context) {
	if ctx.Err() != nil {
		a.failed()
	}
}

// release ends an attempt. If no outcome was reported, the throttle does not count the attempt.
func (a *loginAttempt) release() { a.finish((*throttle.Throttle).Dropped) }
