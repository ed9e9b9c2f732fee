//go:build system

package test

import "testing"

func TestAuthLogsOnlyFailedChecks(t *testing.T) {
	p := startService(t, "auth", "ADMIN_PASSWORD="+authPassword)
	c := p.Client(t)
	c.Bearer(authLogIn(c, "admin").Access).Get("/authz/auth-request").Want(200)
	c.Get("/authz/auth-request").Want(401)
	if got := p.AwaitLine(t, `auth-request","status":(\d+)`)[1]; got != "401" {
		t.Errorf("the first logged check is a %s, want 401", got)
	}
}

func TestAuthSurvivesKill(t *testing.T) {
	p := startService(t, "auth")
	c := p.Client(t)
	c.Post("/signup", authCredentials("anna", authPassword)).Want(202)
	loggedOut := authLogIn(c, "anna")
	c.Bearer(loggedOut.Access).Post("/logout", nil).Want(204)
	sessions := make(chan authTokens, 4) // the last acknowledged tokens of each session
	for range cap(sessions) {
		sessions <- authLogIn(c, "anna")
	}

	killUnderLoad(t, p, 200, func(c Client, _ int) (*Reply, error) {
		tokens := <-sessions
		reply, err := authForm(c).Try("POST", "/oauth2/token", tokens.grant())
		if reply.Status == 200 {
			tokens = decode[authTokens](reply)
		}
		sessions <- tokens
		return reply, err
	})

	// If a refresh had been lost, its token would be ahead of the session and would be rejected.
	c = p.Client(t)
	close(sessions)
	for tokens := range sessions {
		tokens.refresh(c, 200)
		c.Bearer(tokens.Access).Get("/userinfo").Want(200)
	}
	loggedOut.refresh(c, 400)
	authLogIn(c, "anna")
}
