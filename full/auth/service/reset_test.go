package service

import (
	"crypto/rand"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/serve/servetest"
)

type resetCodeResponse struct {
	Code    string
	Expires time.Time `json:"expires_at"`
	Login   string    `json:"preferred_username"`
	Email   string
}

// An administrator creates a reset code, and the user sets a new password with it.
func TestForgottenPassword(t *testing.T) {
	a := startAuth(t)
	root, before := a.clientOf("root"), a.logIn("bo")
	issued := createResetCode(root, "bo")
	remaining := issued.Expires.Sub(a.now())
	expiryOK := remaining > 0 && remaining <= time.Hour
	if issued.Login != "bo" || issued.Email != "bo@example.com" || !expiryOK {
		t.Errorf("reset code = %+v, want bo's login and address, and an expiry within an hour", issued)
	}

	wrong := a.reset("bo", "x4k7-0m2p-9tqw-3bnd", otherPassword).WantProblem(401, "reset-code-wrong")
	unknown := a.reset("nobody", issued.Code, otherPassword).WantProblem(401, "reset-code-wrong")
	if problemOf(unknown) != problemOf(wrong) {
		t.Errorf("a wrong code got %s and an unknown login %s, want the same problem", wrong.Body, unknown.Body)
	}
	a.reset("bo", issued.Code, "short").WantProblem(400, "password-short")
	a.reset("bo", issued.Code, otherPassword).Want(204)
	a.reset("bo", issued.Code, otherPassword).WantProblem(401, "reset-code-wrong")
	a.wantRejected(before.Access)
	a.tryLogIn("bo", otherPassword).Want(200)

	root.Post("/users/nobody/reset-code", object{}).WantProblem(404, "user-unknown")
	type event struct{ Kind, By string }
	got := decode[pageOf[event]](root.Get("/events?user=bo")).Items
	want := []event{ // newest first
		{Kind: "log-in"},
		{Kind: "password-reset-refused"},
		{Kind: "session-ended"},
		{Kind: "password-reset"},
		{Kind: "password-reset-refused"},
		{Kind: "reset-code-made", By: "root"},
		{Kind: "log-in"},
	}
	if !slices.Equal(got, want) {
		t.Errorf("GET /events?user=bo = %+v, want %+v", got, want)
	}
}

// problemOf returns the text of a problem, without its trace ID.
func problemOf(r reply) string {
	p := servetest.Decode[struct{ Title, Detail, Code string }](r)
	return p.Title + p.Detail + p.Code
}

// mailer returns a client with a service token of the OAuth client mailer.
func (a *testServer) mailer() servetest.Client { return a.Bearer(a.serviceToken("mailer", "")) }

func createResetCode(c servetest.Client, user string) resetCodeResponse {
	c.T.Helper()
	return created[resetCodeResponse](c.Post("/users/"+user+"/reset-code", object{}))
}

func (a *testServer) reset(login, code, password string) reply {
	return a.Post("/password/reset", object{"login": login, "code": code, "new_password": password})
}

// A service with auth:reset can create codes only for enabled users whose groups are within its own
// scope.
func TestResetScopeIsLimitedToOrdinaryUsers(t *testing.T) {
	a := startAuth(t, "CLIENTS", "mailer:"+clientSecret+":auth:reset sellers")
	mailer := a.mailer()
	a.signUp("minji@example.com").Want(202)
	issued := createResetCode(mailer, "Minji@example.com%20")
	if issued.Email != "minji@example.com" || strings.Count(issued.Code, "-") != 3 {
		t.Errorf("reset code = %+v, want the login as the e-mail address and a code in four groups", issued)
	}
	for login, body := range map[string]object{"ana": {"remove_second_factor": true}, "root": {}} {
		mailer.Post("/users/"+login+"/reset-code", body).WantProblem(403, "scope-missing")
	}
	root := a.clientOf("root")
	root.Put("/users/ana/groups", object{"groups": []string{"sellers"}}).Want(204)
	mailer.Post("/users/ana/reset-code", object{}).Want(201)
	root.Put("/users/ana/groups", object{"groups": []string{"pay:write", "sellers"}}).Want(204)
	mailer.Post("/users/ana/reset-code", object{}).WantProblem(403, "scope-missing")
	root.Put("/users/bo/disabled", nil).Want(204)
	mailer.Post("/users/bo/reset-code", object{}).WantProblem(403, "scope-missing")
	mailer.Get("/users/ana").WantProblem(403, "scope-missing")
	a.clientOf("ana").Post("/users/bo/reset-code", object{}).WantProblem(403, "scope-missing")
	a.Post("/users/bo/reset-code", object{}).WantProblem(401, "unauthenticated")
}

func TestResetCodeEndsWithDisablingOrNewGroups(t *testing.T) {
	a := startAuth(t, "CLIENTS", "mailer:"+clientSecret+":auth:reset")
	mailer, root := a.mailer(), a.clientOf("root")
	wantInvalidatedBy := func(login string, change func()) {
		code := createResetCode(mailer, login).Code
		change()
		a.reset(login, code, otherPassword).WantProblem(401, "reset-code-wrong")
	}
	wantInvalidatedBy("ana", func() {
		root.Put("/users/ana/disabled", nil).Want(204)
		root.Delete("/users/ana/disabled").Want(204)
	})
	wantInvalidatedBy("bo", func() { root.Put("/users/bo/groups", object{"groups": []string{"admin"}}).Want(204) })
}

// A thief who has the password can invalidate each new reset code by changing the password.
// Disabling the user locks the thief out, and the disabled user can still set a new password with a
// code.
func TestDisabledUserRecoversStolenAccount(t *testing.T) {
	a := startAuth(t)
	root, thief := a.clientOf("root"), a.clientOf("ana")
	code := createResetCode(root, "ana").Code
	thief.Post("/password", object{"password": testPassword, "new_password": "six old trams turn"}).Want(204)
	a.reset("ana", code, otherPassword).WantProblem(401, "reset-code-wrong")
	root.Put("/users/ana/disabled", nil).Want(204)
	a.reset("ana", createResetCode(root, "ana").Code, otherPassword).Want(204)

	a.tryLogIn("ana", otherPassword).WantProblem(401, "credentials-wrong")
	root.Delete("/users/ana/disabled").Want(204)
	a.tryLogIn("ana", "six old trams turn").WantProblem(401, "credentials-wrong")
	a.tryLogIn("ana", otherPassword).Want(200)
}

// A hookedRand is a source of randomness that calls a hook before each read from crypto/rand.
type hookedRand func()

func (hook hookedRand) Read(p []byte) (int, error) {
	hook()
	return rand.Read(p)
}

// A service must not get a code for a user who becomes an administrator during the request.
func TestResetCodeIsWithheldAfterConcurrentPromotion(t *testing.T) {
	a := startAuth(t, "CLIENTS", "mailer:"+clientSecret+":auth:reset")
	var armed atomic.Bool
	random := hookedRand(func() { // the code is generated after the first permission check
		if armed.Load() {
			promote := &realm.SetGroups{User: "bo", Groups: []string{"admin"}}
			if _, err := a.node.Do(t.Context(), promote); err != nil {
				t.Error(err)
			}
		}
	})
	a.adjustConfig = func(c *node.Config) { c.Rand = random }
	a.restart()
	mailer := a.mailer()
	armed.Store(true)
	mailer.Post("/users/bo/reset-code", object{}).WantProblem(403, "scope-missing")
}
