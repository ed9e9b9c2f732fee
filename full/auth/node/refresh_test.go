package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/testsize"
)

// A retried refresh gets the same new refresh token, called the successor. Once the successor has
// been used, a replay of the old token revokes the session and all of its tokens. A forged token
// revokes nothing.
func TestRefreshReplay(t *testing.T) {
	s := openTestNode(t, nil)
	first := s.logIn(ana)
	second := s.rotate(first.Refresh)
	s.clock.advance(9 * time.Second)
	if retry := s.rotate(first.Refresh); retry.Refresh != second.Refresh || retry.Session != second.Session {
		t.Error("a retry got another successor")
	}
	forged, _ := realm.ParseToken(second.Refresh)
	forged[len(forged)-1] ^= 1
	wantError(t, "a token whose tag is wrong", s.tryRefresh(forged.String()), ErrGrant)
	third := s.rotate(second.Refresh) // still within the first token's grace period
	err := s.tryRefresh(first.Refresh)
	wantError(t, "a token two generations old", err, ErrGrant)
	wantRejected(t, "a token two generations old", err, realm.Reuse)
	wantError(t, "the successor after a reuse", s.tryRefresh(third.Refresh), ErrGrant)
	s.wantValid("after a reuse", third.Access, false)

	idle := s.logIn(ana)
	s.clock.advance(realm.IdleLife)
	wantRejected(t, "a session that was idle too long", s.tryRefresh(idle.Refresh), realm.SessionExpired)
}

// A client that lost a response can retry with its old token while the session lives, even after a
// restart. Two tabs that share a token also get the same successor. Once the successor has been
// used, the old token revokes the session.
func TestRefreshRetryGetsSameSuccessor(t *testing.T) {
	s := openTestNode(t, nil)
	first := s.logIn(ana)
	lost := s.rotate(first.Refresh)
	for _, later := range []time.Duration{realm.Grace, time.Hour, 29 * 24 * time.Hour} {
		s.clock.advance(later - realm.Grace/2)
		s.restart()
		if retry := s.rotate(first.Refresh); retry.Refresh != lost.Refresh {
			t.Errorf("a retry after %v got a different successor, want the same", later)
		}
	}
	second := s.rotate(lost.Refresh)
	s.clock.advance(time.Hour)
	if retry := s.rotate(lost.Refresh); retry.Refresh != second.Refresh {
		t.Error("a retry of the second refresh got a different successor, want the same")
	}
	for range 3 { // two tabs
		next := s.rotate(second.Refresh)
		s.clock.advance(time.Hour)
		if other := s.rotate(second.Refresh); other.Refresh != next.Refresh {
			t.Error("two tabs got different successors, want the same")
		}
		second = next
	}
	late := s.events("refresh-late")
	// Two retries of the first refresh were late, as were the retry of the second refresh and the
	// three requests of the second tab.
	const want = 2 + 1 + 3
	if len(late) != want {
		t.Fatalf("refresh-late events = %+v, want %d", late, want)
	}
	oldest := late[want-1]
	if oldest.User != ana || oldest.Address != fromIP(1).IP() || oldest.Detail != "generation 1" {
		t.Errorf("the oldest refresh-late event is %+v, want ana, her address and generation 1", oldest)
	}
	wantRejected(t, "a token whose successor was used", s.tryRefresh(lost.Refresh), realm.Reuse)
	s.wantValid("after a reuse", second.Access, false)
}

const racers = 32 // the number of concurrent goroutines in runRaces

// runRaces calls the given function repeatedly in many goroutines, each with its own random source.
// Their requests are concurrent, so they share the log's slots. The total number of calls is about
// four times the variable DONGNE_SEEDS, which defaults to 25.
func runRaces(t *testing.T, round func(ctx context.Context, rng *rand.Rand) error) {
	t.Helper()
	seed := testsize.Seed(t)
	roundsPerRacer := max(1, 4*testsize.Number(t, "DONGNE_SEEDS", 25)/racers)
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	var group sync.WaitGroup
	for i := range racers {
		group.Go(func() {
			rng := rand.New(rand.NewPCG(seed, uint64(i)))
			for n := range roundsPerRacer {
				if err := round(ctx, rng); err != nil {
					cancel(fmt.Errorf("racer %d, round %d: %w", i, n, err))
					return
				}
			}
		})
	}
	group.Wait()
	if err := context.Cause(ctx); err != nil {
		t.Fatal(err)
	}
}

// openSessionDirectly opens a session for ana without checking a password.
func (s *testNode) openSessionDirectly(ctx context.Context) (Pair, error) {
	params, refresh := s.newSessionParams("", nil, fromIP(1))
	result, err := s.Do(ctx, &realm.LogIn{User: ana, Checked: s.User(ana).Version, SessionParams: params})
	if err != nil {
		return Pair{}, err
	}
	return s.sessionTokens(result, refresh, nil)
}

func TestConcurrentRefreshesGetSameSuccessor(t *testing.T) {
	s := openTestNode(t, nil)
	runRaces(t, func(ctx context.Context, rng *rand.Rand) error {
		p, err := s.openSessionDirectly(ctx)
		if err != nil {
			return err
		}
		pairs, errs := make([]Pair, 2+rng.IntN(3)), make([]error, 5)
		var group sync.WaitGroup
		for i := range pairs {
			group.Go(func() { pairs[i], errs[i] = s.Refresh(ctx, p.Refresh, fromIP(1)) })
		}
		group.Wait()
		for i := range pairs {
			if errs[i] != nil || pairs[i].Refresh != pairs[0].Refresh {
				return fmt.Errorf(
					"%d concurrent refreshes returned %q and %q, want the same successor: %w",
					len(pairs), pairs[0].Refresh, pairs[i].Refresh, errs[i])
			}
			if _, err := s.Verify(ctx, pairs[i].Access); err != nil {
				return err
			}
		}
		next, err := s.Refresh(ctx, pairs[0].Refresh, fromIP(1))
		if err != nil {
			return fmt.Errorf("refresh with the shared successor: %w", err)
		}
		return s.Revoke(ctx, next.Refresh, fromIP(1))
	})
	s.checkInvariants()
}

// A refresh races with the revocation of its session. In either order, no token of the session is
// valid afterwards.
func TestRevocationWinsOverConcurrentRefresh(t *testing.T) {
	s := openTestNode(t, nil)

	runRaces(t, func(ctx context.Context, rng *rand.Rand) error {
		p, err := s.openSessionDirectly(ctx)
		if err != nil {
			return err
		}
		var next Pair
		var refreshErr, revokeErr error
		var group sync.WaitGroup
		refresh := func() { next, refreshErr = s.Refresh(ctx, p.Refresh, fromIP(1)) }
		revoke := func() { revokeErr = s.Revoke(ctx, p.Refresh, fromIP(1)) }
		calls := []func(){refresh, revoke}
		rng.Shuffle(2, func(i, j int) { calls[i], calls[j] = calls[j], calls[i] })
		group.Go(calls[0])
		if rng.IntN(4) == 0 { // sometimes wait, so that both orders occur with any scheduler
			group.Wait()
		}
		group.Go(calls[1])
		group.Wait()
		refreshOK := refreshErr == nil || errors.Is(refreshErr, ErrGrant)
		if revokeErr != nil || !refreshOK {
			return fmt.Errorf("Revoke = %w, Refresh = %w; want nil, and nil or ErrGrant", revokeErr, refreshErr)
		}

		for _, pair := range []Pair{p, next} {
			if pair.Access == "" {
				continue
			}
			if _, err := s.Verify(ctx, pair.Access); err == nil {
				return errors.New("an access token of the revoked session is still valid")
			}
			if _, err := s.Refresh(ctx, pair.Refresh, fromIP(1)); !errors.Is(err, ErrGrant) {
				return fmt.Errorf("Refresh of the revoked session = %w, want ErrGrant", err)
			}
		}
		return nil
	})
	s.checkInvariants()
}

func (s *testNode) checkInvariants() {
	s.t.Helper()
	s.Read(func(st *realm.State) {
		if err := st.Check(); err != nil {
			s.t.Error(err)
		}
	})
}
