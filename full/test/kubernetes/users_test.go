package kubernetes

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/wait"
)

const (
	password = "sunny day in seoul"

	// With this many users, a canary step practically always sends some of them to the candidate
	// and some to the primary.
	loadUsers       = 40
	loadInterval    = 20 * time.Millisecond
	maxLoadRequests = 50_000
)

// A user authenticates with an API key, because an access token could expire during a slow test.
type user struct {
	name, password, key string
	id                  string
	room                string // the path of a channel that the user owns
}

func (u user) authenticate(server servetest.Client) servetest.Client { return server.Bearer(u.key) }

func (u user) wallet() string { return "acct_" + u.id + ":KRW" }

type session struct {
	Token string `json:"access_token"`
	User  string
}

func (c *cluster) startSession(u user) session {
	c.Helper()
	login := c.gateway().Post("/auth/login", map[string]string{"login": u.name, "password": u.password})
	return servetest.Decode[session](login.Want(200))
}

// token logs a user in, and returns the access token.
func (c *cluster) token(u user) string { return c.startSession(u).Token }

func (c *cluster) logIn(name, password string, scopes ...string) user {
	c.Helper()
	u := user{name: name, password: password}
	session := c.startSession(u)
	u.id = session.User
	request := map[string]any{"name": "test", "scope": append([]string{}, scopes...)}
	key := c.gateway().Bearer(session.Token).Post("/auth/api-keys", request).Want(201)
	u.key = servetest.Decode[struct{ Key string }](key).Key
	return u
}

func (c *cluster) logInAsRoot() user {
	return c.logIn("root", c.rootPassword(), "admin", "logs:read", "pay:write", "search:write")
}

// signUp creates a user with an invitation from root, after it has verified that they need one.
func (c *cluster) signUp(root user, name string) user {
	c.Helper()
	request := map[string]string{"login": name, "password": password}
	c.gateway().Post("/auth/signup", request).Want(403)
	invitation := root.authenticate(c.gateway()).Post("/auth/invitations", "{}").Want(201)
	request["code"] = servetest.Decode[struct{ Code string }](invitation).Code
	c.gateway().Post("/auth/invitations/accept", request).Want(201)
	return c.logInWithChannel(name)
}

func (c *cluster) logInWithChannel(name string) user {
	c.Helper()
	u := c.logIn(name, password)
	channel := u.authenticate(c.gateway()).Post("/chat/rooms", map[string]string{"kind": "channel", "name": name})
	u.room = "/chat/rooms/" + idOf(channel.Want(201))
	return u
}

// seedUsers adds the users that logInMany needs to the Secret. They cannot sign up instead, because
// sign-ups are rate limited.
func (c *cluster) seedUsers() {
	secret := get[corev1.Secret](c, "dongne")
	seed := bytes.TrimSuffix(secret.Data["SEED"], []byte("]"))
	for i := range loadUsers {
		seed = fmt.Appendf(seed, `,{"login":"user%d","password":%q}`, i, password)
	}
	secret.Data["SEED"] = append(seed, ']')
	testcheck.NoError(c, c.api.Update(c.Context(), secret))
}

func (c *cluster) logInMany() (users []user) {
	for i := range loadUsers {
		users = append(users, c.logInWithChannel(fmt.Sprint("user", i)))
	}
	return users
}

func idOf(reply *servetest.Reply) string {
	reply.T.Helper()
	return servetest.Decode[struct{ ID string }](reply).ID
}

// A load sends chat messages through the gateway. The users take turns.
type load struct {
	cluster  *cluster
	stop     func()
	sent     map[user][]string // the IDs of the acknowledged messages
	failures []string
}

func (c *cluster) startLoad(users []user) *load {
	ctx, cancel := context.WithTimeout(c.Context(), 4*testwait.Timeout)
	var running sync.WaitGroup
	l := &load{cluster: c, sent: map[user][]string{}}
	l.stop = func() {
		cancel()
		running.Wait()
	}
	c.Cleanup(l.stop)
	gateway := c.gateway()
	running.Go(func() {
		for i := 0; i < maxLoadRequests && wait.Sleep(ctx, loadInterval) == nil; i++ {
			u := users[i%len(users)]
			key := fmt.Sprint(c.Name(), i)
			reply, err := u.authenticate(gateway).Try("POST", u.room+"/messages", `{"text":"hello"}`,
				"Idempotency-Key", key)
			if err != nil || reply.Status != 201 {
				l.failures = append(l.failures, fmt.Sprint(reply.Status, " ", reply.Body, err))
				continue
			}
			l.sent[u] = append(l.sent[u], idOf(reply))
		}
	})
	return l
}

// finish stops the load, verifies that each user's last 100 acknowledged messages are stored, and
// returns a description of each request that failed.
func (l *load) finish() (failures []string) {
	l.stop()
	total := 0
	for u, ids := range l.sent {
		ids = ids[max(0, len(ids)-100):]
		history := u.authenticate(l.cluster.gateway()).Get(u.room + "/messages?limit=100").Want(200)
		history.WantText(ids...)
		total += len(l.sent[u])
	}
	if total == 0 {
		l.cluster.Error("the load sent no message")
	}
	l.cluster.Logf("load: %d requests succeeded and %d failed", total, len(l.failures))
	return l.failures
}

// finishWithoutFailures is like finish, but fails the test if any request failed.
func (l *load) finishWithoutFailures() {
	if failures := l.finish(); len(failures) > 0 {
		l.cluster.Errorf("%d requests failed; the first: %s", len(failures), failures[0])
	}
}
