//go:build system

package small

import (
	"fmt"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
)

const authPassword = "sunny day in seoul"

type authTokens struct {
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
}

func authCredentials(login, password string) map[string]string {
	return map[string]string{"login": login, "password": password}
}

func authLogIn(c servetest.Client, login string) authTokens {
	return servetest.Decode[authTokens](c.Post("/login", authCredentials(login, authPassword)).Want(200))
}

func authForm(c servetest.Client) servetest.Client {
	return c.With("Content-Type", "application/x-www-form-urlencoded")
}

func (a authTokens) grant() string { return "grant_type=refresh_token&refresh_token=" + a.Refresh }

func (a authTokens) refresh(c servetest.Client, wantStatus int) authTokens {
	return servetest.Decode[authTokens](authForm(c).Post("/oauth2/token", a.grant()).Want(wantStatus))
}

func TestAuthMatchesFullService(t *testing.T) {
	small := startSmall(t, "auth", "ADMIN_PASSWORD="+authPassword)
	full := startFull(t, "auth", "TOKEN_ALG=EdDSA", "ISSUER=http://localhost",
		fmt.Sprintf(`SEED=[{"login":"admin","password":%q}]`, authPassword))

	compare(t, small, full, func(c servetest.Client) {
		for _, body := range []any{
			authCredentials(" Anna", authPassword),
			authCredentials("anna", "another long phrase"),
			authCredentials("admin", "another long phrase"),
			authCredentials("a b", authPassword),
			authCredentials("bo", "short"),
			authCredentials("bo", strings.Repeat("가나", 129)),
			`{"login":`, `{"login":1}`, `{"color":"red"}`,
		} {
			c.Post("/signup", body)
			c.Post("/login", body)
		}
		for _, form := range []string{
			"a=b", "%", "grant_type=password", "grant_type=refresh_token",
			"grant_type=refresh_token&refresh_token=a",
			"grant_type=refresh_token&refresh_token=a&refresh_token=b",
		} {
			authForm(c).Post("/oauth2/token", form).Want(400)
		}
		c.Get("/.well-known/jwks.json").Want(200)

		proxy := c.With("X-Original-Method", "GET", "X-Original-URL", "http://localhost/rooms")
		first := authLogIn(c, "anna")
		second := first.refresh(c, 200)
		if retry := first.refresh(c, 200); retry.Refresh != second.Refresh {
			t.Errorf("a retry returned %q, want %q", retry.Refresh, second.Refresh)
		}
		third := second.refresh(c, 200)
		c.Bearer(first.Access).Get("/userinfo").Want(200)
		proxy.Bearer(third.Access).Get("/authz/auth-request").WantHeader("X-Auth-Request-User", "anna")
		first.refresh(c, 400)
		third.refresh(c, 400)

		phone, laptop := authLogIn(c, "anna"), authLogIn(c, "anna")
		authForm(c).Post("/oauth2/token", phone.grant()+"&client_id=app&other=1").Want(200)
		const changed = "rainy night in busan"
		for _, pair := range [][2]string{
			{"wrong", changed}, {authPassword, "short"}, {authPassword, changed},
		} {
			body := map[string]string{"password": pair[0], "new_password": pair[1]}
			c.Bearer(laptop.Access).Post("/password", body)
		}
		c.Bearer(phone.Access).Get("/userinfo").Want(401).
			WantHeader("WWW-Authenticate", `Bearer error="invalid_token"`)
		laptop.refresh(c, 200)
		c.Post("/login", authCredentials("anna", changed)).Want(200)

		admin := authLogIn(c, "admin")
		c.Bearer(admin.Access).Post("/logout", nil).Want(204)
		admin.refresh(c, 400)
		for _, token := range []string{"", "a.b.c", third.Access, admin.Access} {
			c.Bearer(token).Get("/userinfo").Want(401)
			c.Bearer(token).Post("/logout", nil).Want(401)
			proxy.Bearer(token).Get("/authz/auth-request").Want(401)
		}
	}, "access_token", "refresh_token", "error_description", "kid", "x")
}

func authResetCode(admin servetest.Client, login string) string {
	reply := admin.Post("/users/"+login+"/reset-code", "{}").Want(201)
	return servetest.Decode[struct{ Code string }](reply).Code
}

func authReset(c servetest.Client, login, code, password string) *servetest.Reply {
	body := map[string]string{"login": login, "code": code, "new_password": password}
	return c.Post("/password/reset", body)
}

func TestAuthResetsAndBansMatchFullService(t *testing.T) {
	small := startSmall(t, "auth", "ADMIN_PASSWORD="+authPassword)
	full := startFull(t, "auth", "ISSUER=http://localhost",
		fmt.Sprintf(`SEED=[{"login":"admin","password":%q,"groups":["admin"]}]`, authPassword))

	compare(t, small, full, func(c servetest.Client) {
		c.Post("/signup", authCredentials("anna", authPassword)).Want(202)
		admin := c.Bearer(authLogIn(c, "admin").Access)
		anna := authLogIn(c, "anna")
		for _, caller := range []servetest.Client{c, c.Bearer(anna.Access), admin} {
			caller.Post("/users/unknown/reset-code", "{}")
			caller.Put("/users/unknown/disabled", nil)
			caller.Delete("/users/unknown/disabled")
		}
		admin.Post("/users/anna/reset-code", nil)
		admin.Post("/users/anna/reset-code", `{"color":"red"}`).Want(400)

		code := authResetCode(admin, "anna")
		authReset(c, "unknown", code, authPassword).Want(401)
		authReset(c, "anna", "wrong", authPassword).Want(401)
		authReset(c, "anna", code, "short").Want(400)
		authReset(c, " Anna", " "+code+" ", authPassword).Want(204)
		authReset(c, "anna", code, authPassword).Want(401)
		anna.refresh(c, 400)

		anna = authLogIn(c, "anna")
		code = authResetCode(admin, "anna")
		for range 2 {
			admin.Put("/users/anna/disabled", nil).Want(204)
		}
		anna.refresh(c, 400)
		authReset(c, "anna", code, authPassword).Want(401)
		authReset(c, "anna", authResetCode(admin, "anna"), authPassword).Want(204)
		c.Post("/login", authCredentials("anna", authPassword)).Want(401)
		code = authResetCode(admin, "anna")
		for range 2 {
			admin.Delete("/users/anna/disabled").Want(204)
		}
		authLogIn(c, "anna")
		authReset(c, "anna", code, authPassword).Want(204)
	}, "access_token", "refresh_token", "error_description", "code", "expires_at")
}
