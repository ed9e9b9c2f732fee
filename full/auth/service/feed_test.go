package service

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/token"
	"dongne/full/internal/token/verify"
)

// A retryingVerifier retries after ErrUnavailable. A plain verifier waits only a second for a new
// signing key and two for an API key, which may be too short on a busy machine.
type retryingVerifier struct{ *verify.Verifier }

func (v retryingVerifier) Verify(raw string) (*token.Claims, error) {
	for start := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		claims, err := v.Verifier.Verify(raw)
		if !errors.Is(err, verify.ErrUnavailable) || time.Since(start) > testwait.Timeout {
			return claims, err
		}
	}
}

// A remoteVerifier fetches keys and revocations over HTTP, as other services do.
type remoteVerifier struct {
	retryingVerifier
	t           testing.TB
	transport   http.RoundTripper
	mu          sync.RWMutex // held for reading by every request
	partitioned bool         // requests to auth fail; guarded by mu
}

// setPartitioned blocks or unblocks the requests to auth. It waits for running requests to return.
func (v *remoteVerifier) setPartitioned(partitioned bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.partitioned = partitioned
}

// RoundTrip implements http.RoundTripper.
func (v *remoteVerifier) RoundTrip(r *http.Request) (*http.Response, error) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if v.partitioned {
		return nil, errors.New("cut off")
	}
	return v.transport.RoundTrip(r)
}

func (a *testServer) startVerifier() *remoteVerifier {
	a.T.Helper()
	v := &remoteVerifier{t: a.T, transport: a.HTTP.Transport}
	v.Verifier = verify.Start(a.T.Context(), verify.HTTP(must(url.Parse(a.URL)), v),
		verify.Options{Audience: "dongne", Now: a.now})
	a.T.Cleanup(v.Close)
	testwait.Eventually(a.T, "a verifier is ready", func() bool { return v.Ready() == nil })
	return v
}

// wantValid fails the test unless the verifier's verdict on a token equals valid. It returns the
// token's claims. The label identifies the case in the failure message.
func (v *remoteVerifier) wantValid(label, raw string, valid bool) *token.Claims {
	v.t.Helper()
	claims, err := v.Verify(raw)
	if (err == nil) != valid {
		v.t.Fatalf("%s: Verify = %v, want valid = %v", label, err, valid)
	}
	return claims
}

func (v *remoteVerifier) awaitRevoked(raw string) {
	v.t.Helper()
	testwait.Eventually(v.t, "the verifier rejects the token", func() bool {
		_, err := v.Verify(raw)
		return errors.Is(err, verify.ErrRevoked) || errors.Is(err, verify.ErrAPIKey)
	})
}

// Every way to revoke a session or a token reaches a remote verifier.
func TestRevocationIsPushed(t *testing.T) {
	a := startAuth(t)
	v := a.startVerifier()
	for name, revoke := range map[string]func(token string){
		"logout":            func(token string) { a.Bearer(token).Post("/logout", nil).Want(204) },
		"logout everywhere": func(token string) { a.Bearer(token).Delete("/sessions").Want(204) },
		"revocation":        func(token string) { a.revoke(token).Want(200) },
		"disabling":         func(string) { a.clientOf("root").Put("/users/ana/disabled", nil).Want(204) },
	} {
		access, revoked := a.logIn("ana").Access, make(chan struct{})
		claims := v.wantValid("a new token", access, true)
		stop := v.AfterRevoked(claims, sync.OnceFunc(func() { close(revoked) }))
		defer stop()
		nextRevocation := a.node.RevocationsAfter(0).More
		revoke(access)
		testwait.Receive(t, name+" wakes the feed", nextRevocation)
		testwait.Receive(t, name+" reaches the verifier", revoked)
		v.wantValid(name, access, false)
		a.clientOf("root").Delete("/users/ana/disabled").Want(204)
	}
}

// A verifier catches up on the revocations that it missed while it was disconnected or auth was
// restarting.
func TestRevocationAfterRestart(t *testing.T) {
	a := startAuth(t)
	v := a.startVerifier()
	ana, bo, root := a.logIn("ana"), a.logIn("bo"), a.logIn("root")
	for _, p := range []tokenResponse{ana, bo, root} {
		v.wantValid("a new token", p.Access, true)
	}
	a.stop()
	v.setPartitioned(true)
	a.open()
	a.Bearer(ana.Access).Post("/logout", nil).Want(204)
	v.wantValid("revoked while the verifier was cut off", ana.Access, true)
	a.stop()
	v.setPartitioned(false)
	a.open()
	v.awaitRevoked(ana.Access)
	a.Bearer(bo.Access).Post("/logout", nil).Want(204)
	v.awaitRevoked(bo.Access)
	v.wantValid("an active session", root.Access, true)
	newVerifier := a.startVerifier()
	newVerifier.wantValid("revoked before this verifier started", ana.Access, false)
	newVerifier.wantValid("an active session", root.Access, true)
}

// The list and the stream return the same revocations in order, starting after any sequence number.
// An unknown number causes a reset, in which the client gets the complete list. Revocations are
// dropped once their tokens have expired.
func TestRevocationListAndStream(t *testing.T) {
	a := startAuth(t)
	type revocation struct {
		Seq      uint64
		Kind, ID string
	}
	list := func(after string) pageOf[revocation] {
		t.Helper()
		return decode[pageOf[revocation]](a.Get("/revocations" + after))
	}
	var want []revocation
	events := a.Stream("/revocations")
	for i := range 5 {
		p := a.logIn("ana")
		a.Bearer(p.Access).Post("/logout", nil).Want(204)
		want = append(want, revocation{Seq: uint64(i + 1), Kind: "session", ID: p.Session})
	}
	for after := range 6 {
		got := list(fmt.Sprint("?after=", after))
		wantPage := pageOf[revocation]{Items: append([]revocation{}, want[after:]...), Seq: 5}
		if diff := cmp.Diff(wantPage, got); diff != "" {
			t.Errorf("after %d mismatch (-want +got):\n%s", after, diff)
		}
	}
	if got := list("?after=6"); !got.Reset || len(got.Items) != 5 || got.Seq != 5 {
		t.Errorf("after=6 gave %+v, want a reset with all 5 items", got)
	}
	for _, r := range want {
		e := nextNamedEvent(events, "revocation")
		if e.ID != fmt.Sprint(r.Seq) || !strings.Contains(e.Data, r.ID) {
			t.Errorf("the stream has %+v, want %+v", e, r)
		}
	}
	nextNamedEvent(events, "alive")
	for _, from := range []string{"?after=3", "?after=100"} {
		stream := a.Stream("/revocations" + from)
		if from == "?after=100" {
			nextNamedEvent(stream, "reset")
		} else if e := nextNamedEvent(stream, "revocation"); e.ID != "4" {
			t.Errorf("the stream after 3 starts with %+v, want ID 4", e)
		}
		if e := nextNamedEvent(stream, "alive"); e.Data != `{"seq":5}` {
			t.Errorf("the alive event has %s, want seq 5", e.Data)
		}
	}
	a.advance(6*time.Minute + time.Second) // revocations are retained for six minutes
	a.logIn("bo")                          // a write advances the realm's time
	if got := list("?after=2"); !got.Reset || len(got.Items) != 0 || got.Seq != 5 {
		t.Errorf("after=2 gave %+v once the revocations expired, want a reset without items", got)
	}
	if got := list("?after=5"); got.Reset || got.Seq != 5 {
		t.Errorf("after=5 gave %+v, want seq 5 and no reset", got)
	}
	a.stop()
	events.Rest() // waits for the stream to end
}

// No verification fails while keys are rotated and tokens are continuously issued and verified.
func TestKeyRotationUnderLoad(t *testing.T) {
	a := startAuth(t)
	verifiers := []*remoteVerifier{a.startVerifier(), a.startVerifier()}
	first := a.logIn("ana")
	var done atomic.Bool

	// Each key has its own JWT header, so the number of distinct headers shows how many keys have
	// signed.
	headers := sync.Map{}
	var load sync.WaitGroup
	for range 4 {
		load.Go(func() {
			for p := a.logIn("ana"); !done.Load(); {
				headers.Store(strings.SplitN(p.Access, ".", 2)[0], true)
				for _, v := range verifiers {
					for _, raw := range []string{p.Access, first.Access} {
						if _, err := v.Verify(raw); err != nil {
							t.Errorf("a verification failed: %v", err)
							return
						}
					}
				}
				r := a.refresh(p.Refresh)
				if r.Status != 200 {
					t.Errorf("refresh: %v, want status 200", r)
					return
				}
				p = decodeTokens(r)
			}
		})
	}
	countKeys := func() (n int) {
		headers.Range(func(any, any) bool { n++; return true })
		return n
	}
	root := a.clientOf("root")
	for n := 1; n <= 3; n++ {
		testwait.Eventually(t, "a new key signs", func() bool { return countKeys() >= n || t.Failed() })
		if n < 3 {
			root.Post("/keys/rotate", nil).Want(201)
			a.advance(time.Minute) // a new key signs after KEY_CACHE
		}
	}
	done.Store(true)
	load.Wait()
}
