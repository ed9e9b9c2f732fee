package gateway

import (
	"encoding/base64"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"dongne/internal/token"
)

// recording is an upstream that reports the Authorization and Cookie headers of each request.
func recording(t *testing.T) (*url.URL, chan string) {
	seen := make(chan string, 100)
	return service(t, func(w http.ResponseWriter, r *http.Request) {
		seen <- strings.Join(r.Header["Authorization"], " and ") + r.Header.Get("Cookie")
		io.WriteString(w, "ok")
	}), seen
}

// wantUpstreamToken checks that an upstream received nothing but an upstream token of minji.
func wantUpstreamToken(t *testing.T, g *gate, what string, seen <-chan string) {
	t.Helper()
	select {
	case got := <-seen:
		claims, err := g.verifier.Verify(strings.TrimPrefix(got, "Bearer "))
		if err != nil || claims.Actor == "" || claims.Subject != "minji" {
			t.Errorf("%s: the upstream received %q: %+v, %v", what, got, claims, err)
		}
	case <-time.After(patience):
		t.Fatalf("%s: the upstream received nothing", what)
	}
}

func TestThirdPartyGetsOnlyUpstreamTokens(t *testing.T) {
	target, seen := recording(t)
	to := `"upstream":"` + target.String() + `"`
	g := open(t, setup{targets: map[string]*url.URL{"chat": target},
		routes: `{"routes":{"shop":{` + to + `},"open":{` + to + `,"auth":"none"}}}`})
	advance := g.freeze()
	access := g.auth.mint("minji", time.Hour, "admin")
	g.auth.set(func() { g.auth.apiKeys = map[string]string{"dk_1": access} })
	basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("x:dk_1"))
	for _, value := range []string{"Bearer " + access, "bearer  " + access, "Bearer dk_1", basic, "Bearer " + g.auth.upstreamToken(access)} {
		for _, path := range []string{"/shop/", "/open/"} {
			get(t, g.url+path, "Authorization: "+value)
			wantUpstreamToken(t, g, path+" with "+value, seen)
		}
	}
	get(t, g.url+"/shop/", "Cookie: "+accessCookie+"="+access)
	wantUpstreamToken(t, g, "cookie", seen)
	if n := g.auth.count("exchange"); n != 2 {
		t.Errorf("%d exchanges for a token and a key, want 2", n)
	}
	advance(fakeExchangeLife)
	get(t, g.url+"/shop/", "Authorization: Bearer dk_1")
	wantUpstreamToken(t, g, "later", seen)
	if n := g.auth.count("exchange"); n != 3 {
		t.Errorf("%d exchanges after the key's upstream token expired, want 3", n)
	}
	get(t, g.url+"/open/", "Authorization: token "+access)
	wantUpstreamToken(t, g, "another scheme", seen)
	for path, value := range map[string]string{"/open/": "Bearer dk_of_the_app", "/chat/": "Bearer " + access} {
		if _, body := get(t, g.url+path, "Authorization: "+value); body != "ok" || <-seen != value {
			t.Errorf("%s did not receive %.20s unchanged: %s", path, value, body)
		}
	}
}

func TestLimitedKeyNeedsAGroupOfTheRoute(t *testing.T) {
	target, seen := recording(t)
	to := `"upstream":"` + target.String() + `"`
	g := open(t, setup{routes: `{"routes":{"shop":{` + to + `},"private":{` + to + `,"auth":"required"},
		"board":{` + to + `,"groups":["board"]},"staff":{` + to + `,"groups":["staff"]},"open":{` + to + `,"auth":"none"}}}`})
	claims := g.auth.claimsOf(g.auth.mint("minji", time.Hour, "staff"))
	claims.Audience = []string{token.LimitedAudience}
	limited := g.auth.signClaims(claims)
	for _, path := range []string{"/shop/", "/private/", "/board/"} {
		response, body := get(t, g.url+path, "Authorization: Bearer "+limited)
		wantProblem(t, response, body, http.StatusForbidden, "scope-missing")
	}
	for _, path := range []string{"/staff/", "/open/"} {
		get(t, g.url+path, "Authorization: Bearer "+limited)
		wantUpstreamToken(t, g, path, seen)
	}
	if response, _ := get(t, g.url+"/staff/", "Cookie: "+accessCookie+"="+limited); response.StatusCode != http.StatusUnauthorized {
		t.Errorf("as a cookie it gets status %d, want 401", response.StatusCode)
	}
}

func TestCandidatesAndShadowsGetOnlyUpstreamTokens(t *testing.T) {
	target, seen := recording(t)
	other := target.String() + "/other"
	g := open(t, setup{routes: `{"routes":{"shop":{"upstream":"` + target.String() + `"}}}`})
	change := func(method, what, body string) {
		response, text := call(t, method, g.url+"/admin/routes/shop/"+what, body, g.auth.bearer("root", "admin"), asJSON)
		if response.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s", body, text)
		}
	}
	change("POST", "canary", `{"do":"lock"}`)
	change("POST", "canary", `{"do":"stage","candidate":"`+other+`"}`)
	change("POST", "canary", `{"do":"canary","weight":100}`)
	get(t, g.url+"/shop/", g.auth.bearer("minji"))
	wantUpstreamToken(t, g, "candidate", seen)
	change("PUT", "strangler", `{"legacy":"`+other+`","weight":0,"shadow":true}`)
	get(t, g.url+"/shop/", g.auth.bearer("minji"))
	wantUpstreamToken(t, g, "legacy or shadow", seen)
	wantUpstreamToken(t, g, "legacy or shadow", seen)
}

func TestFailedExchangeSendsNothing(t *testing.T) {
	target, seen := recording(t)
	to := `"upstream":"` + target.String() + `"`
	g := open(t, setup{routes: `{"routes":{"shop":{` + to + `},"open":{` + to + `,"auth":"none"},"quiet":{` + to + `,"pass_token":false}}}`})
	bearer := g.auth.bearer("minji")
	for _, breakAuth := range []func(){
		func() { g.auth.noExchange = true },
		func() { g.auth.answers["/oauth2/token"] = http.StatusInternalServerError },
	} {
		g.auth.set(breakAuth)
		for _, path := range []string{"/shop/", "/open/"} {
			response, body := call(t, "POST", g.url+path, "", bearer)
			if got := wantProblem(t, response, body, http.StatusServiceUnavailable, "token-exchange-failed"); got != "not_applied" {
				t.Errorf("the outcome is %q, want not_applied", got)
			}
		}
	}
	response, body := get(t, g.url+"/open/", "Authorization: Bearer dk_unchecked")
	wantProblem(t, response, body, http.StatusServiceUnavailable, "token-exchange-failed")
	if len(seen) > 0 {
		t.Errorf("the upstream received %q", <-seen)
	}
	for path, header := range map[string]string{"/quiet/": bearer, "/open/": "Authorization: Bearer of-the-app"} {
		if _, body := get(t, g.url+path, header); body != "ok" {
			t.Errorf("%s needs no exchange, but got %s", path, body)
		}
	}
	g.stop()
	if !strings.Contains(g.log.String(), "upgrade auth") {
		t.Errorf("the log does not say what to do:\n%s", g.log)
	}
}

func TestUpstreamTokenCannotOperateTheGateway(t *testing.T) {
	g := open(t, setup{})
	bearer := "Authorization: Bearer " + g.auth.upstreamToken(g.auth.mint("root", time.Hour, "admin"))
	for pattern := range g.operators.Routes() {
		method, path, _ := strings.Cut(strings.Replace(pattern, "{route}", "auth", 1), " ")
		response, body := call(t, method, g.url+path, "", bearer)
		wantProblem(t, response, body, http.StatusForbidden, "scope-missing")
	}
	_, public := get(t, g.url+"/status")
	if _, got := get(t, g.url+"/status", bearer); got != public {
		t.Errorf("the status is %s, want the public one: %s", got, public)
	}
	g.auth.set(func() { g.auth.answers["/logout"] = http.StatusForbidden })
	response, body := call(t, "POST", g.url+"/logout", "", bearer)
	wantProblem(t, response, body, http.StatusForbidden, "not-a-session")
}

func TestOnlyLoginTokensCountAsCookies(t *testing.T) {
	g := open(t, setup{targets: map[string]*url.URL{"chat": echo(t)}})
	access := g.auth.mint("minji", time.Hour)
	g.auth.set(func() { g.auth.apiKeys = map[string]string{"dk_1": access} })
	app := g.auth.claimsOf(access)
	app.Client = "wiki"
	for _, cookie := range []string{
		accessCookie + "=" + g.auth.upstreamToken(access), "dongne_access=" + g.auth.upstreamToken(access),
		accessCookie + "=" + g.auth.signClaims(app), accessCookie + "=dk_1", refreshCookie + "=dk_1",
	} {
		response, got := get(t, g.url+"/chat/", "Cookie: "+cookie)
		if got != insider || cookieLine(response) != "Cookie: " {
			t.Errorf("%.40s: the service received %q, and the browser %q", cookie, got, cookieLine(response))
		}
	}
}
