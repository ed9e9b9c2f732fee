//go:build system

package service

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog/etcdlog"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testwait"
)

// startProcess starts the program with the user ana.
func startProcess(t *testing.T, env ...string) *servetest.Process {
	p := &servetest.Process{Binary: servetest.Program(t, ".."), Env: append(env, "DATA_DIR="+t.TempDir(),
		"ISSUER=http://auth.test", "SIGNUP=open", "AUTH_KEY="+clientSecret,
		fmt.Sprintf(`SEED=[{"login":"ana","password":%q}]`, testPassword))}
	p.Start(t)
	return p
}

// connect waits until a process is ready, and returns a testServer for it. That server can only
// send requests: it has no fake clock, and cannot be restarted.
func connect(t *testing.T, p *servetest.Process) *testServer {
	p.Client(t).AwaitReady()
	return &testServer{Client: p.Client(t)}
}

// A sessionChain records what one client has sent and received in its session.
type sessionChain struct {
	received       []tokenResponse // all token responses, oldest first
	logoutSent     bool            // the client has started to log out
	loggedOut      bool            // the logout was acknowledged
	outcomeUnknown bool            // the last request got no response
}

func (c *sessionChain) last() tokenResponse { return c.received[len(c.received)-1] }

// step sends the chain's next request, which is a refresh or the logout. If the last request got no
// response, step repeats it.
func (c *sessionChain) step(a *testServer) {
	var r reply
	if c.logoutSent {
		r, _ = a.Bearer(c.last().Access).Try("POST", "/logout", nil)
	} else {
		r, _ = a.Try("POST", "/oauth2/token",
			form("grant_type", "refresh_token", "refresh_token", c.last().Refresh))
	}
	c.outcomeUnknown = r.Status == 0 || r.Status == 503
	switch {
	case c.outcomeUnknown:
	case c.logoutSent && (r.Status == 204 || r.Status == 401):
		// A 401 means that an earlier attempt succeeded, although it got no response.
		c.loggedOut = true
	case !c.logoutSent && r.Status == 200 && decodeTokens(r).Session == c.last().Session:
		c.received = append(c.received, decodeTokens(r))
	default:
		a.T.Errorf("%v; want a successful refresh or logout, or an unknown outcome", r)
		c.loggedOut = true
	}
}

// checkLatestToken checks that the newest access token is valid unless the session has ended.
func (c *sessionChain) checkLatestToken(a *testServer) {
	if c.loggedOut {
		a.wantRejected(c.last().Access)
	} else {
		a.Bearer(c.last().Access).Get("/userinfo").Want(200)
	}
}

// TestKilled kills a process under load, as many times as the variable DONGNE_KILLS says. After
// each restart, it repeats the requests that got no response, and checks that no acknowledged
// token, logout or user is lost. At the end, reusing an old refresh token must revoke its session.
// That shows that no refresh token ever got two different successors.
func TestKilled(t *testing.T) {
	rng := rand.New(rand.NewPCG(testsize.Seed(t), 0))
	p := startProcess(t)
	a := connect(t, p)
	var all []*sessionChain
	live := make([]*sessionChain, 6)
	for n := range min(testsize.Kills(t), 50) { // each kill takes a second, mostly for password hashing
		var load sync.WaitGroup
		var steps atomic.Int64
		var signUp reply
		guest, logoutIndex := fmt.Sprint("guest", n), rng.IntN(len(live))
		for i, c := range live {
			if c == nil || c.logoutSent {
				live[i] = &sessionChain{received: []tokenResponse{a.logIn("ana")}}
				all = append(all, live[i])
			}
		}
		load.Go(func() { signUp, _ = a.Try("POST", "/signup", object{"login": guest, "password": testPassword}) })
		for i, c := range live {
			logoutAfter := len(c.received) + 20 + rng.IntN(200)
			load.Go(func() {
				for ; !c.outcomeUnknown && !c.loggedOut; steps.Add(1) {
					c.logoutSent = i == logoutIndex && len(c.received) >= logoutAfter
					c.step(a)
				}
			})
		}
		stepsBeforeKill := 100 + rng.Int64N(1500)
		testwait.Eventually(t, "the load runs", func() bool {
			return steps.Load() >= stepsBeforeKill || t.Failed()
		})
		p.Kill()
		load.Wait()

		p.Start(t)
		a = connect(t, p)
		for _, c := range live {
			testwait.Eventually(t, "a repeated request gets a response", func() bool {
				if c.outcomeUnknown {
					c.step(a)
				}
				return !c.outcomeUnknown
			})
		}
		for _, c := range all {
			c.checkLatestToken(a)
		}
		if signUp.Status == 202 {
			a.logIn(guest)
		}
	}
	for _, c := range live {
		if n := len(c.received); n > 2 && !c.loggedOut {
			// Reuse the token from two refreshes ago. The previous token would count as a retry.
			wantOAuthError(a.refresh(c.received[n-3].Refresh), "invalid_grant")
			a.wantRejected(c.last().Access)
		}
	}
}

// A process loses its disk, and etcd no longer has the start of the log. The process continues from
// the snapshot that it stored in etcd.
func TestEmptyDiskRecoversFromSharedSnapshot(t *testing.T) {
	endpoints := etcdtest.Start(t, 1).Endpoints()
	p := startProcess(t, "STORE=etcd://"+endpoints[0])
	login := connect(t, p).logIn("ana")
	p.End(t) // saves a snapshot, which the process uploads after its restart
	p.Start(t)
	cluster := must(etcdlog.Connect(etcdlog.Config{Endpoints: endpoints}))
	var names []string
	testwait.Eventually(t, "there is a snapshot in etcd", func() bool {
		names = must(cluster.Objects("dongne/auth/realm/snapshots").Names(t.Context(), "head/", "head/~"))
		return len(names) > 0
	})
	p.Kill()
	var slot uint64
	if _, err := fmt.Sscanf(names[0], "head/%d-", &slot); err != nil || slot < 2 {
		t.Fatalf("snapshot names = %q (%v), want one of slot 2 or later", names, err)
	}
	if err := must(cluster.Log("dongne/auth/realm")).Trim(t.Context(), slot); err != nil {
		t.Fatal(err)
	}
	p.Env = append(p.Env, "DATA_DIR="+t.TempDir())
	p.Start(t)
	connect(t, p).refresh(login.Refresh).Want(200)
}

// TestStoredPasswords logs in with a password hash and a recovery code that release 0.1.0 stored.
// It is a system test because each of those hashes takes the full 600,000 rounds.
func TestStoredPasswords(t *testing.T) {
	a, record := openStored(t, "aa7bca6", false)
	a.logIn("ana")
	a.Post("/login", object{"login": "bo", "password": testPassword, "code": record.Secrets["recovery"]}).Want(200)
}
