package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"dongne/auth/realm"
	"dongne/internal/testserver/etcd/etcdtest"
	"dongne/internal/testsize"
	"dongne/internal/testutil/testwait"
	"dongne/internal/verify"
)

func storeOf(c etcdtest.Cluster) string { return "etcd://" + strings.Join(c.Endpoints(), ",") }

// three brings up three nodes on one etcd, whose clocks stand still.
func three(t *testing.T, change func(c *Config)) []*setting {
	t.Helper()
	cluster := etcdtest.Start(t, 1)
	var nodes []*setting
	for i := range 3 {
		nodes = append(nodes, open(t, func(c *Config) {
			c.Store, c.Rand = storeOf(cluster), newLuck(byte(1+i))
			if change != nil {
				change(c)
			}
		}))
	}
	return nodes
}

// TestShared: what is done at one process counts at once at the others: a log-in, a refresh, a revocation, a changed password,
// a second factor, a sign-up.
func TestShared(t *testing.T) {
	n := three(t, withMailer)
	for i := range testsize.Fewer(20) {
		a, b, c := n[i%3], n[(i+1)%3], n[(i+2)%3]
		p := a.logIn(ana)
		b.wantGood("from elsewhere", p.Access, true)
		if v, err := c.Identify(t.Context(), "chat", Credentials{Bearer: p.Access}); err != nil || v.User != ana {
			t.Errorf("judged elsewhere: %+v, %v", v, err)
		}
		next := b.rotate(p.Refresh)
		if again, err := c.Refresh(t.Context(), p.Refresh, at(1)); err != nil || again.Refresh != next.Refresh {
			t.Errorf("a retry elsewhere: %v, or another successor", err)
		}
		for _, other := range n {
			if i, err := other.Introspect(t.Context(), next.Refresh); err != nil || !i.Active {
				t.Errorf("introspected elsewhere: %+v, %v", i, err)
			}
		}
		last := a.logIn(ana)
		c.revoke(last.Refresh)
		c.revoke(next.Refresh)
		wantError(t, "refresh of what was revoked elsewhere", a.tryRefresh(next.Refresh), ErrGrant)
		wantError(t, "fresh", b.Fresh(t.Context()), nil)
		b.wantGood("revoked elsewhere", next.Access, false)
		old, fresh := passes, other
		if i%2 == 1 {
			old, fresh = other, passes
		}
		wantError(t, "sign up", a.SignUp(t.Context(), SignUp{Login: fmt.Sprint("guest", i), Password: passes}, at(i)), nil)
		b.logIn(fmt.Sprint("guest", i))
		wantError(t, "change a password", a.SetPassword(t.Context(), "bo", old, fresh, realm.SessionID{}, at(1)), nil)
		wantError(t, "log-in with the new password elsewhere", b.tryLogIn("bo", fresh, 1), nil)
		wantError(t, "log-in with the old password elsewhere", c.tryLogIn("bo", old, 1), ErrCredentials)
	}
}

// TestSharedRaces: refreshes and ends of one session at different processes are in one order. DONGNE_SEEDS says in how many rounds.
func TestSharedRaces(t *testing.T) {
	n := three(t, nil)
	race(t, func(ctx context.Context, luck *rand.Rand) error {
		p, err := n[0].session(ctx)
		if err != nil {
			return err
		}
		var pairs [3]Pair
		var errs [3]error
		end := luck.IntN(4) // one of them ends it instead, or none
		var group sync.WaitGroup
		for i := range n {
			group.Go(func() {
				if i == end {
					errs[i] = n[i].Revoke(ctx, p.Refresh, at(1))
				} else {
					pairs[i], errs[i] = n[i].Refresh(ctx, p.Refresh, at(1))
				}
			})
		}
		group.Wait()
		successor := ""
		for i := range n {
			switch {
			case errs[i] == nil && i != end && (successor == "" || successor == pairs[i].Refresh):
				successor = pairs[i].Refresh
			case i != end && errors.Is(errs[i], ErrGrant) && end < len(n): // it came later
			case i != end || errs[i] != nil:
				return fmt.Errorf("process %d, end at %d: %q, %w", i, end, pairs[i].Refresh, errs[i])
			}
		}
		if end == len(n) {
			return n[luck.IntN(3)].Revoke(ctx, successor, at(1))
		}
		if successor == "" {
			return nil
		}
		if _, err := n[luck.IntN(3)].Refresh(ctx, successor, at(1)); !errors.Is(err, ErrGrant) {
			return fmt.Errorf("the successor of a session that ended: %w", err)
		}
		return nil
	})
	for _, s := range n {
		wantError(t, "fresh", s.Fresh(t.Context()), nil)
		s.check()
	}
}

// TestSharedFeed: a revocation at one process reaches the verifier of another one.
func TestSharedFeed(t *testing.T) {
	n := three(t, nil)
	p := n[0].logIn(ana)
	n[1].wantGood("a new token", p.Access, true)
	n[0].revoke(p.Refresh)
	testwait.Eventually(t, "the revocation arrives", func() bool {
		_, err := n[1].verifier.Verify(p.Access)
		return errors.Is(err, verify.ErrRevoked)
	})
}

// TestStatusNewsIsShared: a position from one process is valid at the others, and a change at one
// process wakes the followers of another.
func TestStatusNewsIsShared(t *testing.T) {
	n := three(t, nil)
	n[0].logIn(ana)
	position := n[0].StatusNews(realm.AuditPosition{}).Position
	if err := n[1].Fresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	before := n[1].StatusNews(position)
	if _, err := n[2].Do(t.Context(), &realm.SetDisabled{User: ana, Disabled: true}); err != nil {
		t.Fatal(err)
	}
	<-before.More
	after := n[1].StatusNews(position)
	if before.Reset || len(before.Events) != 0 || len(after.Events) != 1 || after.Events[0].User != ana {
		t.Errorf("before the change: %+v; after it: %+v", before, after)
	}
}
