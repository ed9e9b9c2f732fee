package service

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"dongne/full/auth/node"
	"dongne/full/auth/provider/providertest"
	"dongne/full/auth/realm"
)

// wantNewID signs up and logs in, and checks whether the new user's ID is generated or the login.
func (a *testServer) wantNewID(login string, generated bool) {
	a.T.Helper()
	a.advance(time.Minute) // sign-ups are throttled
	a.signUp(login).Want(202)
	tokens := a.logIn(login)
	if generated && !strings.HasPrefix(tokens.User, "u_") || !generated && tokens.User != login {
		a.T.Errorf("%s has the ID %s; want a generated ID: %t", login, tokens.User, generated)
	}
	a.Bearer(tokens.Access).Get("/userinfo").WantText(`"preferred_username":"` + login + `"`)
}

// wantFailedStart stops the service, and checks that it does not start with its current settings.
func (a *testServer) wantFailedStart(text string) {
	a.T.Helper()
	a.stop()
	config, _, err := configure(a.env)
	if err == nil {
		config.Logger = slog.New(slog.DiscardHandler)
		var n *node.Node
		n, err = node.Open(a.T.Context(), config)
		if err == nil {
			n.Close()
		}
	}
	if err == nil || !strings.Contains(err.Error(), text) {
		a.T.Errorf("the start returned %v, want an error with %q", err, text)
	}
}

func TestEveryKindOfSignUpGetsGeneratedID(t *testing.T) {
	a, upstream := startWithProvider(t, "DEMO", "false", "SIGNUP", "open")
	a.wantNewID("olga", true)
	root := a.clientOf("root")
	root.Get("/userinfo").WantText(`"sub":"root"`)

	code := created[object](root.Post("/invitations", object{}))["code"]
	a.Post("/invitations/accept", object{"code": code, "login": "nari", "password": testPassword})
	root.Get("/users/nari").WantText(`"sub":"u_`)

	upstream.Claims = object{"sub": "7", "preferred_username": "Kim", "name": "K", "email": "k@example.com"}
	a.Post("/login/by-code", a.visitProvider("/")).Want(200)
	root.Get("/users/kim").WantText(`"sub":"u_`, `"name":"K"`, `"email":"k@example.com"`)
}

// By default, every way to create an account needs an invitation, and no code is logged.
func TestDefaultsWithoutDemo(t *testing.T) {
	a, upstream := startWithProvider(t, "DEMO", "false")
	a.Get("/login/ways").WantText(`"sign_up":"invited"`, `"codes_logged":false`, `"email":false`)
	a.signUp("olga").WantProblem(403, "sign-up-closed")
	upstream.Claims = object{"sub": "7", "preferred_username": "kim"}
	a.Post("/login/by-code", a.visitProvider("/")).WantProblem(403, "sign-up-closed")

	code := created[object](a.clientOf("root").Post("/invitations", object{}))["code"]
	a.Post("/invitations/accept", object{"code": code, "login": "olga", "password": testPassword})
	a.logIn("olga")
}

func TestReservedIDsInDemo(t *testing.T) {
	a := startAuth(t)
	for _, login := range []string{"admin", "system", "support", "dongne-market", "mailer"} {
		a.wantNewID(login, true)
	}
	a.wantNewID("anna", false)
}

func TestSeedDoesNotGetIDOfFormerClient(t *testing.T) {
	a := startAuth(t)
	root := a.clientOf("root")
	root.Put("/clients/wiki", object{"redirect_uris": []string{"https://wiki.example/back"}})
	root.Delete("/clients/wiki").Want(204)
	must(a.node.Do(t.Context(), &realm.Note{Kind: "client-token", By: "shop"})) // as in an older release
	a.env["CLIENTS"] = ""
	a.env["SEED"] = "[" + seedOf("", "mailer") + "," + seedOf("", "wiki") + "," + seedOf("", "shop") + "]"
	a.restart()
	for _, login := range []string{"mailer", "wiki", "shop"} {
		if id := a.logIn(login).User; !strings.HasPrefix(id, "u_") {
			t.Errorf("%s has the ID %s, want a generated ID", login, id)
		}
	}
}

func seedOf(id, login string) string {
	return fmt.Sprintf(`{"id":%q,"login":%q,"password":%q}`, id, login, testPassword)
}

func TestSeedGivesAccountBack(t *testing.T) {
	a, upstream := startWithProvider(t)
	for seeds, want := range map[string]string{
		seedOf("olga", "ana"):                       `the login "ana" is taken`,
		seedOf("mailer", "olga"):                    "the ID of a client",
		seedOf("acct_olga:KRW", "olga"):             "must not contain ':'",
		seedOf("o/a", "olga"):                       "id contains '/'",
		seedOf("x1", "y1") + "," + seedOf("", "x1"): "the same id or login",
	} {
		a.env["SEED"] = "[" + seeds + "]"
		a.wantFailedStart(want)
	}
	a.env["SEED"] = "[" + seedOf("olga", "olga2") + "," + seedOf("u_1", "nari") + "," + seedOf("", "admin") + "]"
	a.restart()
	a.restart()
	upstream.Claims = object{"sub": "7", "preferred_username": "olga"}
	a.Post("/login/by-code", a.visitProvider("/")).WantText(`"user":"u_`)
	for login, id := range map[string]string{"olga2": "olga", "nari": "u_1", "admin": "admin"} {
		if got := a.logIn(login).User; got != id {
			t.Errorf("%s has the ID %s, want %s", login, got, id)
		}
	}
}

func TestSeedUserDoesNotReturn(t *testing.T) {
	seeds := []string{seedOf("", "boss@example.com"), seedOf("", "old@example.com"), seedOf("u_1", "nari")}
	a := startAuth(t, "NAME_KEPT", "0s", "SEED", "["+strings.Join(seeds, ",")+"]")
	a.clientOf("boss@example.com").Do("DELETE", "/account", object{}).Want(204)
	a.clientOf("nari").Do("DELETE", "/account", object{}).Want(204)
	a.clientOf("old@example.com").Patch("/account", object{"login": "renamed"}).Want(200)
	a.restart()
	for _, login := range []string{"boss@example.com", "old@example.com", "nari"} {
		a.tryLogIn(login, testPassword).Want(401)
	}
}

func TestProviderIssuerChanges(t *testing.T) {
	a, first := startWithProvider(t)
	original := a.env["PROVIDERS"]
	move := func(formerIssuer string) *providertest.Provider {
		next := providertest.Start(t, time.Now)
		next.Claims = object{"sub": "7"}
		a.env["PROVIDERS"] = strings.Replace(original, first.URL, next.URL+`","former_issuer":"`+formerIssuer, 1)
		return next
	}
	second := move("") // no user has a link yet
	a.restart()
	a.clientOf("ana").Post("/identities", a.visitProvider("/")).Want(204)

	move("")
	a.wantFailedStart(`"former_issuer": "` + second.URL)
	third := move(second.URL)
	a.restart()
	a.Post("/login/by-code", a.visitProvider("/")).WantText(`"user":"ana"`)

	move(second.URL) // a confirmation that was left in the settings does not cover the next change
	a.wantFailedStart(`"former_issuer": "` + third.URL)
}
