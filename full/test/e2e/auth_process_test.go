package e2e

import (
	"net/url"
	"testing"

	"dongne/full/internal/serve/servetest"
)

// These are the users that startAuth creates.
const (
	adminPassword = "the keys of the house"
	minjiPassword = "by the river at seven"
	seedUsers     = `[{"login":"admin","password":"` + adminPassword + `","name":"","email":"","groups":["admin"]},
		{"login":"minji","password":"` + minjiPassword +
		`","name":"민지","email":"minji@example.com","groups":["book,club","neighbours"]}]`
)

// An authProcess is a running auth service. It is behind a relay, so that its issuer URL is known
// before the process starts.
type authProcess struct {
	*servetest.Process
	issuer string
}

// startAuth runs auth with the users in seedUsers. It is not a demo unless env has -demo.
func startAuth(t *testing.T, env ...string) *authProcess {
	t.Helper()
	front := newRelay(t)
	defaults := []string{servetest.AuthKey, "ISSUER=" + front.url(), "SEED=" + seedUsers}
	p := startWithoutDemo(t, "auth", append(defaults, env...)...)
	front.forwardTo(p.Addr)
	return &authProcess{p, front.url()}
}

// tokens is the response to a login or a refresh.
type tokens struct {
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
}

func (a *authProcess) logIn(t *testing.T, login, password string) tokens {
	t.Helper()
	return a.requestTokens(t, "/login", map[string]string{"login": login, "password": password})
}

// refresh exchanges a refresh token for new tokens.
func (a *authProcess) refresh(t *testing.T, old tokens) tokens {
	t.Helper()
	form := url.Values{"grant_type": {"refresh_token"}, "refresh_token": {old.Refresh}}
	return a.requestTokens(t, "/oauth2/token", form)
}

func (a *authProcess) requestTokens(t *testing.T, path string, body any) tokens {
	t.Helper()
	reply := servetest.NewClient(t, a.issuer).Post(path, body).Want(200)
	return servetest.Decode[tokens](reply.WantText(`"access_token"`, `"refresh_token"`))
}

// mustPost sends a POST request without a body, and fails the test unless it succeeds.
func (a *authProcess) mustPost(t *testing.T, path, accessToken string) {
	t.Helper()
	if reply := servetest.NewClient(t, a.issuer).Bearer(accessToken).Post(path, nil); reply.Status >= 300 {
		t.Fatalf("POST %s = %v, want success", path, reply)
	}
}
