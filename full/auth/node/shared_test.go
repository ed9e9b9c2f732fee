package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"dongne/full/auth/realm"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/token/verify"
)

func storeOf(c etcdtest.Cluster) string { return "etcd://" + strings.Join(c.Endpoints(), ",") }

// openThreeNodes starts three nodes with fake clocks on one etcd.
func openThreeNodes(t *testing.T, configure func(c *Config)) []*testNode {
	t.Helper()
	cluster := etcdtest.Start(t, 1)
	var nodes []*testNode
	for i := range 3 {
		nodes = append(nodes, openTestNode(t, func(c *Config) {
			c.Store, c.Rand = storeOf(cluster), newLockedRand(byte(1+i))
			if configure != nil {
				configure(c)
			}
		}))
	}
	return nodes
}

// Logins, refreshes, revocations, password changes and sign-ups at one process take effect
// immediately at the others.
func TestWritesAreVisibleAtOtherProcesses(t *testing.T) {
	n := openThreeNodes(t, withMailer)
	for i := range testsize.Fewer(20) {
		a, b, c := n[i%3], n[(i+1)%3], n[(i+2)%3]
		p := a.logIn(ana)
		b.wantValid("a token from another process", p.Access, true)
		caller, err := c.Identify(t.Context(), "chat", Credentials{Bearer: p.Access})
		if err != nil || caller.User != ana {
			t.Errorf("Identify at another process = %+v, %v; want ana", caller, err)
		}
		next := b.rotate(p.Refresh)
		retry, err := c.Refresh(t.Context(), p.Refresh, fromIP(1))
		if err != nil || retry.Refresh != next.Refresh {
			t.Errorf("a retry at another process returned %v, want nil and the same successor", err)
		}
		for _, other := range n {
			if info, err := other.Introspect(t.Context(), next.Refresh); err != nil || !info.Active {
				t.Errorf("Introspect at another process = %+v, %v; want an active token", info, err)
			}
		}
		last := a.logIn(ana)
		c.revoke(last.Refresh)
		c.revoke(next.Refresh)
		wantError(t, "refresh of a token that another process revoked", a.tryRefresh(next.Refresh), ErrGrant)
		wantError(t, "CatchUp", b.CatchUp(t.Context()), nil)
		b.wantValid("revoked elsewhere", next.Access, false)
		oldPassword, newPassword := testPassword, otherPassword
		if i%2 == 1 {
			oldPassword, newPassword = otherPassword, testPassword
		}
		guest := SignUp{Login: fmt.Sprint("guest", i), Password: testPassword}
		wantError(t, "sign up", a.SignUp(t.Context(), guest, fromIP(i)), nil)
		b.logIn(guest.Login)
		err = a.SetPassword(t.Context(), "bo", oldPassword, newPassword, realm.SessionID{}, fromIP(1))
		wantError(t, "change a password", err, nil)
		wantError(t, "log-in with the new password elsewhere", b.tryLogIn("bo", newPassword, 1), nil)
		wantError(t, "log-in with the old password elsewhere", c.tryLogIn("bo", oldPassword, 1), ErrCredentials)
	}
}

func TestRefreshAndRevokeAreOrderedAcrossProcesses(t *testing.T) {
	n := openThreeNodes(t, nil)
	runRaces(t, func(ctx context.Context, rng *rand.Rand) error {
		p, err := n[0].openSessionDirectly(ctx)
		if err != nil {
			return err
		}
		var pairs [3]Pair
		var errs [3]error
		revoker := rng.IntN(4) // the node that revokes instead of refreshing, or 3 for none
		var group sync.WaitGroup
		for i := range n {
			group.Go(func() {
				if i == revoker {
					errs[i] = n[i].Revoke(ctx, p.Refresh, fromIP(1))
				} else {
					pairs[i], errs[i] = n[i].Refresh(ctx, p.Refresh, fromIP(1))
				}
			})
		}
		group.Wait()
		successor := ""
		for i := range n {
			isRefresh := i != revoker
			sameSuccessor := successor == "" || successor == pairs[i].Refresh
			switch {
			case !isRefresh && errs[i] == nil:
				// The revocation succeeded.
			case isRefresh && errs[i] == nil && sameSuccessor:
				successor = pairs[i].Refresh
			case isRefresh && errors.Is(errs[i], ErrGrant) && revoker < len(n):
				// The refresh came after the revocation.
			default:
				return fmt.Errorf(
					"process %d, with process %d revoking: got %q and an unexpected successor or error: %w",
					i, revoker, pairs[i].Refresh, errs[i])
			}
		}
		if revoker == len(n) {
			return n[rng.IntN(3)].Revoke(ctx, successor, fromIP(1))
		}
		if successor == "" {
			return nil
		}
		if _, err := n[rng.IntN(3)].Refresh(ctx, successor, fromIP(1)); !errors.Is(err, ErrGrant) {
			return fmt.Errorf("Refresh with the successor of a revoked session = %w, want ErrGrant", err)
		}
		return nil
	})
	for _, s := range n {
		wantError(t, "CatchUp", s.CatchUp(t.Context()), nil)
		s.checkInvariants()
	}
}

func TestRevocationReachesOtherVerifier(t *testing.T) {
	n := openThreeNodes(t, nil)
	p := n[0].logIn(ana)
	n[1].wantValid("a new token", p.Access, true)
	n[0].revoke(p.Refresh)
	testwait.Eventually(t, "the revocation arrives", func() bool {
		_, err := n[1].verifier.Verify(p.Access)
		return errors.Is(err, verify.ErrRevoked)
	})
}

// An audit log position from one process is valid at the other processes. A change at one process
// wakes the subscribers of another.
func TestStatusChangesAreShared(t *testing.T) {
	n := openThreeNodes(t, nil)
	n[0].logIn(ana)
	position := n[0].StatusChangesAfter(realm.AuditPosition{}).Position
	if err := n[1].CatchUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	before := n[1].StatusChangesAfter(position)
	if _, err := n[2].Do(t.Context(), &realm.SetDisabled{User: ana, Disabled: true}); err != nil {
		t.Fatal(err)
	}
	<-before.More
	after := n[1].StatusChangesAfter(position)
	if before.Reset || len(before.Events) != 0 || len(after.Events) != 1 || after.Events[0].User != ana {
		t.Errorf("StatusChangesAfter = %+v before the change and %+v after it, "+
			"want no event and then one for ana", before, after)
	}
}
