package gateway

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

const insider = "X-Forwarded-For: 127.0.0.1\r\nX-Forwarded-Proto: http\r\n"

// Where a route looks at no token, credentials of every kind reach its upstream; but a session's cookies never do.
func TestAuthNone(t *testing.T) {
	g := open(t, setup{routes: `{"defaults":{"pass_token":false}, "routes":{
		"git": {"upstream":"` + echo(t).String() + `","auth":"none"},
		"open": {"upstream":"` + echo(t).String() + `","auth":"optional"}}}`})
	cookie := logIn(t, g)
	for _, authorization := range []string{"Basic Ym9iOnNlY3JldA==", "token ghp_16C7e42F292c6912E7", "ApiKey a", "Bearer of-somebody-else", "Bearer " + g.auth.mint("minji", -time.Minute)} {
		_, got := get(t, g.url+"/git/", "Authorization: "+authorization, "X-Api-Key: k", cookie+"; a=b")
		want := "Authorization: " + authorization + "\r\nCookie: a=b\r\nX-Api-Key: k\r\n" + insider
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: mismatch (-want +got):\n%s", authorization, diff)
		}
	}
	if answer, _ := get(t, g.url+"/open/", "Authorization: Basic Ym9iOnNlY3JldA=="); answer.StatusCode != http.StatusBadRequest {
		t.Errorf("a route that looks at tokens lets others pass: %d", answer.StatusCode)
	}
}

// Of several groups one is enough.
func TestGroups(t *testing.T) {
	g := open(t, setup{routes: `{"routes":{"books": {"upstream":"` + text(t, "").String() + `","groups":["staff","books"]}}}`})
	for _, c := range []struct {
		header, code string
		status       int
	}{
		{"", "unauthenticated", 401},
		{g.auth.bearer("minji"), "group-missing", 403},
		{g.auth.bearer("minji", "staffing", "admin"), "group-missing", 403},
		{g.auth.bearer("minji", "a", "books"), "", 200},
	} {
		answer, body := get(t, g.url+"/books/", c.header)
		if answer.StatusCode != c.status || !strings.Contains(body, c.code) {
			t.Errorf("%s: %d %s, want %d %s", c.header, answer.StatusCode, body, c.status, c.code)
		}
	}
}

// An upstream is told what its route says, and nothing that a client makes up.
func TestIdentity(t *testing.T) {
	to := `"upstream":"` + echo(t).String() + `"`
	g := open(t, setup{targets: map[string]*url.URL{"chat": echo(t)}, routes: `{"routes":{
		"all": {` + to + `,"identity":["user","name","email","groups"],"pass_token":false},
		"some": {` + to + `,"identity":["groups"],"pass_token":false},
		"nothing": {` + to + `,"identity":[],"pass_token":false}}}`})
	g.auth.set(func() {
		g.auth.profile = `{"sub":"u_1","preferred_username":"민지","trusted_email":"minji+a@example.com"}`
	})
	forged := []string{"X-Auth-Request-User: root", "x_auth_request_user: root", "X.Auth.Request.User: root", "X-Auth-Request-Preferred-Username: root",
		"X-Auth-Request-Email: root@example.com", "X-AUTH-REQUEST-GROUPS: admin", "X-Forwarded-User: root", "Connection: X-Auth-Request-User"}
	bearer := g.auth.bearer("u_1", "admin", "a,b")
	for path, want := range map[string]string{
		"/all/": "X-Auth-Request-Email: minji+a@example.com\r\nX-Auth-Request-Groups: admin,a%2Cb\r\n" +
			"X-Auth-Request-Preferred-Username: %EB%AF%BC%EC%A7%80\r\nX-Auth-Request-User: u_1\r\n",
		"/some/":    "X-Auth-Request-Groups: admin,a%2Cb\r\n",
		"/nothing/": "",
		"/chat/":    bearer + "\r\nX-Auth-Request-User: u_1\r\n",
	} {
		for range 2 {
			_, got := get(t, g.url+path, append(forged, bearer)...)
			if diff := cmp.Diff(want+insider, got); diff != "" {
				t.Errorf("%s: mismatch (-want +got):\n%s", path, diff)
			}
		}
		if _, got := get(t, g.url+path, forged...); got != insider {
			t.Errorf("%s: of nobody the upstream is told %s", path, got)
		}
	}
	if n := g.auth.count("/userinfo"); n != 1 {
		t.Errorf("auth was asked %d times about one token, want once", n)
	}
	const name, email = "X-Auth-Request-Preferred-Username: ", "X-Auth-Request-Email: "
	for profile, want := range map[string]string{
		`{"preferred_username":"junho","name":"root","email":"a@b.c","email_verified":false}`: name + "junho\r\n",
		`{"preferred_username":"junho","email":"a@b.c"}`:                                      name + "junho\r\n",
		`{"email":"a@b.c","email_verified":true}`:                                             email + "a@b.c\r\n",
		`{"preferred_username":"a@b.c","email":"a@b.c","email_verified":false}`:               "",
		`{"preferred_username":"a@b.c","trusted_email":"eve@b.c"}`:                            email + "eve@b.c\r\n",
		`{"preferred_username":"a@b.c","trusted_email":"A@b.c"}`:                              email + "A@b.c\r\n" + name + "a@b.c\r\n",
	} {
		g.auth.set(func() { g.auth.profile = profile })
		_, got := get(t, g.url+"/all/", g.auth.bearer("u_2"))
		if diff := cmp.Diff(want+"X-Auth-Request-User: u_2\r\n"+insider, got); diff != "" {
			t.Errorf("%s: mismatch (-want +got):\n%s", profile, diff)
		}
	}
	g.auth.set(func() { g.auth.profile = "" })
	answer, body := get(t, g.url+"/all/", g.auth.bearer("u_3"))
	wantProblem(t, answer, body, http.StatusServiceUnavailable, authAway)
	g.auth.set(func() { g.auth.profile = `{}` })
	if answer, _ := get(t, g.url+"/all/", g.auth.bearer("u_3")); answer.StatusCode != http.StatusOK {
		t.Errorf("after auth came back: %d", answer.StatusCode)
	}
}
