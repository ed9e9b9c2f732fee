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
			routes: fmt.Sprintf(
				`{"routes":{"shop":{"upstream":%q},"open":{"upstream":%[1]q,"auth":"none"}}}`, target)})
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
		g := startGateway(t, gatewaySetup{targets: targets{"chat": target}, routes: fmt.Sprintf(`{"routes":{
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

func TestWarningAboutDefaultToken(t *testing.T) {
	// Each value is the number of warnings for the ROUTES file in its key.
	for routes, want := range map[string]int{
		`{"routes":{"blog":{"upstream":"http://a"}}}`:                                1,
		`{"routes":{"blog":{"upstream":"http://a","pass_token":true}}}`:              0,
		`{"routes":{"blog":{"upstream":"http://a","pass_token":false}}}`:             0,
		`{"routes":{"blog":{"upstream":"http://a","auth":"none"}}}`:                  0,
		`{"routes":{"blog":{"upstream":"http://a"}},"defaults":{"pass_token":true}}`: 0,
	} {
		simulate(t, func(t *testWorld) {
			g := startGateway(t, gatewaySetup{targets: targets{"chat": headerEchoService(t)}, routes: routes})
			g.stop()
			log := g.log.String()
			if strings.Count(log, "pass_token") != want || strings.Count(log, `"route":"blog"`) != want {
				t.Errorf("%s: want %d warnings for blog in:\n%s", routes, want, log)
			}
		})
	}
}

func TestCandidatesAndShadowsGetOnlyUpstreamTokens(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target, seen := recordingService(t)
		g := startGateway(t, gatewaySetup{routes: fmt.Sprintf(`{"routes":{"shop":{"upstream":%q}}}`, target)})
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
		g := startGateway(t, gatewaySetup{routes: fmt.Sprintf(`{"routes":{"shop":{"upstream":%q},
	"open":{"upstream":%[1]q,"auth":"none"},"quiet":{"upstream":%[1]q,"pass_token":false}}}`, target)})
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
