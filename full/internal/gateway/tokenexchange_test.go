package gateway

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/testutil/testwait"
)

// recordingService returns an upstream and a channel with the Authorization and Cookie headers of
// each request to it.
func recordingService(t *testWorld) (*url.URL, chan string) {
	seen := make(chan string, 100)
	return startService(t, func(w http.ResponseWriter, r *http.Request) {
		seen <- strings.Join(r.Header["Authorization"], " and ") + r.Header.Get("Cookie")
		io.WriteString(w, "ok")
	}), seen
}

// wantUpstreamToken checks that an upstream received nothing but an upstream token of minji.
func (g *testGateway) wantUpstreamToken(seen <-chan string) {
	g.t.Helper()
	got := testwait.Receive(g.t, "a request at the upstream", seen)
	claims, err := g.verifier.Verify(strings.TrimPrefix(got, "Bearer "))
	if err != nil || claims.Actor == "" || claims.Subject != "minji" {
		g.t.Errorf("the upstream received %q with claims %+v and error %v, want minji's upstream token",
			got, claims, err)
	}
}

func TestThirdPartyGetsOnlyUpstreamTokens(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target, seen := recordingService(t)
		g := startGateway(t, gatewaySetup{targets: targets{"chat": target},
			routes: fmt.Sprintf(`{"defaults":{"pass_token":true},
	"routes":{"shop":{"upstream":%q},"open":{"upstream":%[1]q,"auth":"none"}}}`, target)})
		access := t.auth.mint("minji", time.Hour, "admin")
		t.auth.update(func() { t.auth.apiKeys = stringMap{"dk_1": access} })
		basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("x:dk_1"))
		for _, value := range []string{"Bearer " + access, "bearer  " + access, "Bearer dk_1", basic,
			"Bearer " + t.auth.upstreamToken(access)} {
			for _, path := range []string{"/shop/", "/open/"} {
				g.Get(path, "Authorization", value)
				g.wantUpstreamToken(seen)
			}
		}
		g.Get("/shop/", "Cookie", accessCookie+"="+access)
		g.wantUpstreamToken(seen)
		t.wantCount("exchange", 4) // one for the token and one for the API key, on each of two routes
		advanceTime(upstreamTokenLifetime)
		g.Bearer("dk_1").Get("/shop/")
		g.wantUpstreamToken(seen)
		t.wantCount("exchange", 5)
		g.Get("/open/", "Authorization", "token "+access)
		g.wantUpstreamToken(seen)
		// An app's own credential and a token for one of dongne's services are not exchanged.
		for path, token := range map[string]string{"/open/": "dk_of_the_app", "/chat/": access} {
			g.Bearer(token).Get(path).WantBody("ok")
			if got := <-seen; got != "Bearer "+token {
				t.Errorf("%s received %.30s, want %.20s unchanged", path, got, token)
			}
		}
	})
}

// An upstream token that was issued for one app works on that app's route and at dongne's services.
// It never reaches another app.
func TestUpstreamTokenOpensNoOtherApp(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target, seen := recordingService(t)
		g := startGateway(t, gatewaySetup{targets: targets{"chat": target}, routes: fmt.Sprintf(`{
	"defaults":{"pass_token":true}, "routes":{
	"blog": {"upstream":%[1]q}, "blogs": {"upstream":%[1]q},
	"staff": {"upstream":%[1]q,"groups":["staff"]},
	"quiet": {"upstream":%[1]q,"pass_token":false},
	"open": {"upstream":%[1]q,"auth":"none"}}}`, target)})
		minji := g.asUser("minji", "staff")
		minji.Get("/staff/").Want(200) // caches a token, which the blog must not get
		<-seen
		minji.Get("/blog/").Want(200)
		blogToken := strings.TrimPrefix(<-seen, "Bearer ")
		for _, path := range []string{"/blog/", "/chat/"} {
			g.Bearer(blogToken).Get(path).Want(200)
			g.wantUpstreamToken(seen)
		}
		basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("x:"+blogToken))
		for _, path := range []string{"/blogs/", "/staff/", "/quiet/", "/open/"} {
			for _, value := range []string{"Bearer " + blogToken, "token " + blogToken, basic} {
				g.Get(path, "Authorization", value).WantProblem(403, "scope-missing")
			}
		}
		g.Get("/staff/", "Cookie", accessCookie+"="+blogToken).Want(401)
		if len(seen) > 0 {
			t.Errorf("another app received %q, want no request", <-seen)
		}
	})
}

func TestAppGetsNoCredentialByDefault(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target, seen := recordingService(t)
		g := startGateway(t, gatewaySetup{targets: targets{"chat": target}, routes: fmt.Sprintf(`{
	"defaults":{"pass_token":false}, "routes":{
	"wiki":{"upstream":%q,"auth":"required"}, "blog":{"upstream":%[1]q},
	"files":{"upstream":%[1]q,"auth":"none"}}}`, target)})
		access := t.auth.mint("minji", time.Hour)
		t.auth.update(func() { t.auth.apiKeys = stringMap{"dk_1": access} })
		g.changeRoute("PUT", "blog/strangler", fmt.Sprintf(`{"legacy":"%s/old","weight":0}`, target))
		for _, path := range []string{"/wiki/", "/blog/", "/files/"} {
			for _, header := range [][]string{
				{"Cookie", accessCookie + "=" + access},
				{"Authorization", "Bearer " + access},
				{"Authorization", "Bearer dk_1"},
				{"Authorization", "Basic " + base64.StdEncoding.EncodeToString([]byte("x:dk_1"))},
			} {
				g.Get(path, header...).WantBody("ok")
				if got := <-seen; got != "" {
					t.Errorf("%s received %.30q for %.30q, want no credential", path, got, header)
				}
			}
		}
		g.Bearer(access).Get("/chat/").WantBody("ok")
		if got := <-seen; got != "Bearer "+access {
			t.Errorf("chat received %.30q, want the caller's token", got)
		}
	})
}

// The services accept another provider's token, so it is a credential too.
func TestAppGetsNoProviderTokenByDefault(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target, seen := recordingService(t)
		g := startGateway(t, gatewaySetup{env: stringMap{"AUDIENCE": "shop"}, routes: fmt.Sprintf(`{
	"routes":{"files":{"upstream":%q,"auth":"none"},
	"asks":{"upstream":%[1]q,"auth":"none","pass_token":true}}}`, target)})
		for _, c := range []struct {
			path, audience string
			wantToken      bool
		}{{"/files/", "shop", false}, {"/files/", "files", true}, {"/asks/", "shop", true}} {
			claims := t.auth.claimsOf(t.auth.mint("minji", time.Hour))
			claims.Audience = []string{c.audience}
			g.Bearer(t.auth.signClaims(claims)).Get(c.path).WantBody("ok")
			if got := <-seen; (got != "") != c.wantToken {
				t.Errorf("%+v: the app received %.30q", c, got)
			}
		}
	})
}

func TestCandidatesAndShadowsGetOnlyUpstreamTokens(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target, seen := recordingService(t)
		g := startGateway(t, gatewaySetup{
			routes: fmt.Sprintf(`{"routes":{"shop":{"upstream":%q,"pass_token":true}}}`, target)})
		g.startCanary("shop", target.JoinPath("other"), 100)
		g.asUser("minji").Get("/shop/")
		g.wantUpstreamToken(seen)
		g.changeRoute("PUT", "shop/strangler", fmt.Sprintf(`{"legacy":"%s/old","weight":0,"shadow":true}`, target))
		g.asUser("minji").Get("/shop/")
		g.wantUpstreamToken(seen)
		g.wantUpstreamToken(seen)
	})
}

func TestFailedExchangeSendsNothing(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target, seen := recordingService(t)
		g := startGateway(t, gatewaySetup{routes: fmt.Sprintf(`{"routes":{
	"shop":{"upstream":%q,"pass_token":true}, "quiet":{"upstream":%[1]q},
	"open":{"upstream":%[1]q,"auth":"none","pass_token":true}}}`, target)})
		minji := g.asUser("minji")
		for _, breakAuth := range []func(){
			func() { t.auth.noExchange = true },
			func() { t.auth.forcedStatus["/oauth2/token"] = http.StatusInternalServerError },
		} {
			t.auth.update(breakAuth)
			for _, path := range []string{"/shop/", "/open/"} {
				minji.Post(path, nil).WantProblem(503, "token-exchange-failed").WantText(notApplied)
			}
		}
		g.Bearer("dk_unchecked").Get("/open/").WantProblem(503, "token-exchange-failed")
		if len(seen) > 0 {
			t.Errorf("the upstream received %q, want no request", <-seen)
		}
		minji.Get("/quiet/").WantBody("ok") // these need no exchange
		g.Bearer("of-the-app").Get("/open/").WantBody("ok")
		g.stop()
		if !strings.Contains(g.log.String(), "upgrade auth") {
			t.Errorf("want \"upgrade auth\" in the log:\n%s", &g.log)
		}
	})
}

// A session cookie is ignored if it holds an upstream token, an OAuth client's token or an API key.
func TestOnlyLoginTokensCountAsCookies(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithChat(t, headerEchoService(t))
		access := t.auth.mint("minji", time.Hour)
		t.auth.update(func() { t.auth.apiKeys = stringMap{"dk_1": access} })
		app := t.auth.claimsOf(access)
		app.Client = "wiki"
		for _, cookie := range []string{
			accessCookie + "=" + t.auth.upstreamToken(access), "dongne_access=" + t.auth.upstreamToken(access),
			accessCookie + "=" + t.auth.signClaims(app), accessCookie + "=dk_1", refreshCookie + "=dk_1",
		} {
			if got := cookiesOf(g.Get("/chat/", "Cookie", cookie).WantBody(forwardedHeaders)); got != "" {
				t.Errorf("%.40s: the browser received the cookies %q, want none", cookie, got)
			}
		}
	})
}
