package node

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"dongne/auth/realm"
	"dongne/auth/throttle"
)

// Throttled is the error after too many recent failures.
type Throttled struct{ Wait time.Duration }

// Error returns a message with the time to wait, rounded up to seconds.
func (t *Throttled) Error() string {
	wait := (t.Wait + time.Second - 1).Truncate(time.Second)
	return fmt.Sprintf("too many attempts; try again in %v", wait)
}

// An attempt is a check of credentials that the throttle has admitted. Only its first result counts.
type attempt struct {
	node  *Node
	login string
	from  From
	over  bool
}

// admit starts an attempt, or returns a *Throttled. The caller must call the attempt's end method.
func (n *Node) admit(login string, from From) (*attempt, error) {
	now := n.config.Now()
	knownAddress := false // the sessions also show logins that another process has handled
	n.Read(func(s *realm.State) {
		u, _ := s.UserByLogin(login)
		knownAddress = slices.ContainsFunc(s.Sessions(u.ID, now.UnixMilli()),
			func(x realm.Session) bool { return x.Address == from.IP() })
	})
	n.throttleMu.Lock()
	defer n.throttleMu.Unlock()
	if knownAddress {
		n.throttle.Remember(login, from.Address, now)
	}
	if wait := n.throttle.Check(login, from.Address, now); wait > 0 {
		return nil, &Throttled{wait}
	}
	return &attempt{node: n, login: login, from: from}, nil
}

func (a *attempt) close(how func(t *throttle.Throttle, login string, address netip.Addr, now time.Time)) {
	a.node.throttleMu.Lock()
	defer a.node.throttleMu.Unlock()
	if !a.over {
		a.over = true
		how(a.node.throttle, a.login, a.from.Address, a.node.config.Now())
	}
}

// failed records that the credentials were wrong.
func (a *attempt) failed() {
	a.close(func(t *throttle.Throttle, login string, address netip.Addr, now time.Time) {
		t.Failed(login, address, now)
	})
}

// succeeded records that the credentials were correct.
func (a *attempt) succeeded() { a.close((*throttle.Throttle).Succeeded) }

// left records a failure if the client has disconnected during the check. Otherwise, a client could
// avoid the throttle by disconnecting.
func (a *attempt) left(ctx context.Context) {
	if ctx.Err() != nil {
		a.failed()
	}
}

// end releases an attempt, and does not count it if it has no result.
func (a *attempt) end() { a.close((*throttle.Throttle).Dropped) }
