package main

import (
	"crypto/rand"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dongne/auth/node"
	"dongne/auth/realm"
	"dongne/internal/serve/servetest"
)

type resetCode struct {
	Code    string
	Expires time.Time `json:"expires_at"`
	Login   string    `json:"preferred_username"`
	Email   string
}

// TestForgottenPassword: an administrator makes a code, and the user sets a new password with it.
func TestForgottenPassword(t *testing.T) {
	a := start(t)
	root, before := a.as("root"), a.logIn("bo")
	made := createResetCode(root, "bo")
	if left := made.Expires.Sub(a.now()); made.Login != "bo" || made.Email != "bo@example.com" || left <= 0 || left > time.Hour {
		t.Errorf("a code for bo: %+v", made)
	}

	wrong := a.reset("bo", "x4k7-0m2p-9tqw-3bnd", other).WantProblem(401, "reset-code-wrong")
	if unknown := a.reset("nobody", made.Code, other).WantProblem(401,
		"reset-code-wrong"); problemOf(unknown) != problemOf(wrong) {
		t.Errorf("a wrong code is answered %s, an unknown login %s", wrong.Body, unknown.Body)
	}
	a.reset("bo", made.Code, "short").WantProblem(400, "password-short")
	a.reset("bo", made.Code, other).Want(204)
	a.reset("bo", made.Code, other).WantProblem(401, "reset-code-wrong")
	a.wantRejected(before.Access)
	a.tryLogIn("bo", other).Want(200)

	root.Post("/users/nobody/reset-code", object{}).WantProblem(404, "user-unknown")
	kinds := ""
	for _, e := range decode[pageOf[struct{ Kind, By string }]](root.Get("/events?user=bo")).Items {
		kinds += e.Kind + " " + e.By + ","
	}
	if want := "log-in ,password-reset-refused ,session-ended ,password-reset ,password-reset-refused ,reset-code-made root,log-in ,"; kinds != want {
		t.Errorf("events of bo: %s, want %s", kinds, want)
	}
}

// problemOf is what a problem says, but for its trace id.
func problemOf(a reply) string {
	p := servetest.Decode[struct{ Title, Detail, Code string }](a)
	return p.Title + p.Detail + p.Code
}

// mailer is the client of that name.
func (a *auth) mailer() servetest.Client { return a.Bearer(a.serviceToken("mailer", "")) }

func createResetCode(c servetest.Client, user string) resetCode {
	c.T.Helper()
	return created[resetCode](c.Post("/users/"+user+"/reset-code", object{}))
}

func (a *auth) reset(login, code, password string) reply {
	return a.Post("/password/reset", object{"login": login, "code": code, "new_password": password})
}

// TestMailer: a service that mails codes has a scope for it, which gives it no rights that it has not.
func TestMailer(t *testing.T) {
	a := start(t, "CLIENTS", "mailer:"+secret+":auth:reset sellers")
	mailer := a.mailer()
	a.signUp("minji@example.com").Want(202)
	made := createResetCode(mailer, "Minji@example.com%20")
	if made.Email != "minji@example.com" || strings.Count(made.Code, "-") != 3 {
		t.Errorf("a code for a login that is an address: %+v", made)
	}
	for login, wish := range map[string]object{"ana": {"remove_second_factor": true}, "root": {}} {
		mailer.Post("/users/"+login+"/reset-code", wish).WantProblem(403, "scope-missing")
	}
	root := a.as("root")
	root.Put("/users/ana/groups", object{"groups": []string{"sellers"}}).Want(204)
	mailer.Post("/users/ana/reset-code", object{}).Want(201)
	root.Put("/users/ana/groups", object{"groups": []string{"pay:write", "sellers"}}).Want(204)
	mailer.Post("/users/ana/reset-code", object{}).WantProblem(403, "scope-missing")
	root.Put("/users/bo/disabled", nil).Want(204)
	mailer.Post("/users/bo/reset-code", object{}).WantProblem(403, "scope-missing")
	mailer.Get("/users/ana").WantProblem(403, "scope-missing")
	a.as("ana").Post("/users/bo/reset-code", object{}).WantProblem(403, "scope-missing")
	a.Post("/users/bo/reset-code", object{}).WantProblem(401, "unauthenticated")
}

// TestResetAfterwards: a code gives nobody rights that came later, and does not outlive a disabling.
func TestResetAfterwards(t *testing.T) {
	a := start(t, "CLIENTS", "mailer:"+secret+":auth:reset")
	mailer, root := a.mailer(), a.as("root")
	refused := func(login string, change func()) {
		code := createResetCode(mailer, login).Code
		change()
		a.reset(login, code, other).WantProblem(401, "reset-code-wrong")
	}
	refused("ana", func() {
		root.Put("/users/ana/disabled", nil).Want(204)
		root.Delete("/users/ana/disabled").Want(204)
	})
	refused("bo", func() { root.Put("/users/bo/groups", object{"groups": []string{"admin"}}).Want(204) })
}

// TestStolenAccount: whoever stole a password can change it, and so make codes useless, until the user is disabled; meanwhile the
// user sets a new one.
func TestStolenAccount(t *testing.T) {
	a := start(t)
	root, thief := a.as("root"), a.as("ana")
	code := createResetCode(root, "ana").Code
	thief.Post("/password", object{"password": passes, "new_password": "six old trams turn"}).Want(204)
	a.reset("ana", code, other).WantProblem(401, "reset-code-wrong")
	root.Put("/users/ana/disabled", nil).Want(204)
	a.reset("ana", createResetCode(root, "ana").Code, other).Want(204)

	a.tryLogIn("ana", other).WantProblem(401, "credentials-wrong")
	root.Delete("/users/ana/disabled").Want(204)
	a.tryLogIn("ana", "six old trams turn").WantProblem(401, "credentials-wrong")
	a.tryLogIn("ana", other).Want(200)
}

// luck is crypto/rand, and calls something before.
type luck func()

func (l luck) Read(p []byte) (int, error) {
	l()
	return rand.Read(p)
}

// TestResetRace: nor does a code that is made while the user is given rights.
func TestResetRace(t *testing.T) {
	a := start(t, "CLIENTS", "mailer:"+secret+":auth:reset")
	var checked atomic.Bool
	random := luck(func() { // the code is drawn after the user was looked at
		if checked.Load() {
			if _, err := a.node.Do(t.Context(), &realm.SetGroups{User: "bo", Groups: []string{"admin"}}); err != nil {
				t.Error(err)
			}
		}
	})
	a.adjust = func(c *node.Config) { c.Rand = random }
	a.restart()
	mailer := a.mailer()
	checked.Store(true)
	mailer.Post("/users/bo/reset-code", object{}).WantProblem(403, "scope-missing")
}
