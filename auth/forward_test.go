package main

import (
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/auth/api"
	"dongne/internal/serve"
	"dongne/internal/session"
)

// TestForwardBrowser: a proxy hears whose a browser's session is, for as long as that lives, and where a browser without one is to go.
func TestForwardBrowser(t *testing.T) {
	a := start(t, "COOKIE_DOMAIN", "example.com", "LOGIN_URL", "https://dongne.example.com/gateway/login")
	p := a.logIn("bo")
	cookies := func(domain string) string {
		w := httptest.NewRecorder()
		session.New(a.env["ISSUER"], domain).Set(w, session.Tokens{Access: p.Access, Refresh: p.Refresh}, true)
		var pairs []string
		for _, line := range w.Header()["Set-Cookie"] {
			pair, _, _ := strings.Cut(line, ";")
			pairs = append(pairs, pair)
		}
		return strings.Join(pairs, "; ")
	}
	ask := func(method, host string, header ...string) answer {
		return a.nobody().do("GET", "/authz/auth-request", nil, append(header, "X-Original-URL", "https://"+host+"/rooms?a=b", "X-Original-Method", method)...)
	}
	shared, own := cookies("example.com"), cookies("")
	a.advance(time.Hour) // so long that the access token is over
	for _, c := range []struct {
		what, host, cookie string
		status             int
	}{
		{"a host of the domain", "shop.example.com", shared, 200},
		{"its port does not matter", "shop.example.com:8443", shared, 200},
		{"the cookie of one host alone", "shop.example.com", own, 401},
		{"another host", "localhost", own, 200},
		{"another host, with the domain's", "localhost", shared, 401},
	} {
		answer := ask("GET", c.host, "Cookie", "theme=dark; "+c.cookie+"; a=b").want(c.status, "")
		if c.status == 200 && (answer.header.Get("X-Auth-Request-User") != "bo" || answer.header.Get("Cookie") != "theme=dark; a=b") {
			t.Errorf("%s: %v", c.what, answer.header)
		}
	}
	ask("POST", "shop.example.com", "Cookie", shared, "Origin", "https://shop.example.com").want(200, "")
	ask("POST", "shop.example.com", "Cookie", shared, "Origin", "https://blog.example.com").want(403, "")
	ask("POST", "shop.example.com", "Authorization", "Bearer "+a.logIn("bo").Access, "Origin", "https://blog.example.com").want(200, "")
	const page = "https://dongne.example.com/gateway/login?next=https%3A%2F%2Fshop.example.com%2Frooms%3Fa%3Db"
	if to := ask("GET", "shop.example.com", "Sec-Fetch-Mode", "navigate").want(401, "").header.Get("Location"); to != page {
		t.Errorf("nginx is to send a browser to %q", to)
	}
	if to := ask("GET", "shop.example.com").want(401, "").header.Get("Location"); to != "" {
		t.Errorf("a program is sent to %q", to)
	}
	as{a, a.logIn("bo").Access, ""}.do("DELETE", "/sessions", nil).want(204, "")
	ask("GET", "shop.example.com", "Cookie", shared).want(401, "")
}

// TestLogInPageOf: behind a gateway the log-in page is the gateway's, unless something else is said; auth has one of its own.
func TestLogInPageOf(t *testing.T) {
	for _, c := range []struct{ issuer, set, want string }{
		{"https://dongne.example/auth", "", "https://dongne.example/gateway/login"},
		{"https://dongne.example/auth", "https://a.example/in?x=y", "https://a.example/in?x=y"},
		{"http://127.0.0.1:8081", "", "http://127.0.0.1:8081/"},
		{"http://127.0.0.1:8081", "/login", "LOGIN_URL="},
	} {
		env := map[string]string{"LOGIN_URL": c.set}
		p, err := api.ReadProxies(serve.Env(vars, func(name string) string { return env[name] }), c.issuer)
		got := ""
		if err != nil {
			got, _, _ = strings.Cut(err.Error(), `"`)
		} else {
			got = p.LogIn.String()
		}
		if got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// forwardAuth sends a request for /rooms in each dialect, and returns the headers of the successes.
func forwardAuth(c as, header ...string) (all []http.Header) {
	forwarded := []string{"X-Forwarded-Method", "GET", "X-Forwarded-Proto", "https",
		"X-Forwarded-Host", "shop.example", "X-Forwarded-Uri", "/rooms"}
	for path, own := range map[string][]string{
		"ext-authz/rooms": nil, "traefik": forwarded, "caddy": forwarded,
		"auth-request": {"X-Original-Method", "GET", "X-Original-URL", "https://shop.example/rooms"},
	} {
		all = append(all, c.do("GET", "/authz/"+path, nil, slices.Concat(own, header)...).want(200, "").header)
	}
	return all
}

// cookieHeader returns the cookies of a browser that holds the tokens, under TLS.
func cookieHeader(a *auth, tokens session.Tokens) string {
	w := httptest.NewRecorder()
	session.New(a.env["ISSUER"], "").Set(w, tokens, true)
	var pairs []string
	for _, c := range w.Result().Cookies() {
		pairs = append(pairs, c.Name+"="+c.Value)
	}
	return strings.Join(pairs, "; ")
}

func TestForwardPassesOnlyTrustedNames(t *testing.T) {
	a := start(t, "LOGIN_URL", "https://shop.example/login")
	for _, login := range []string{"eve", "boss@corp.example"} {
		body := map[string]string{"login": login, "password": passes, "name": "bo", "email": "boss@corp.example"}
		a.nobody().do("POST", "/signup", body).want(202, "")
	}
	for login, want := range map[string][2]string{
		"bo": {"bo", "bo@example.com"}, "eve": {"eve", ""}, "boss@corp.example": {"", ""},
	} {
		p := a.logIn(login)
		for _, h := range slices.Concat(
			forwardAuth(as{a, p.Access, ""}),
			forwardAuth(a.nobody(), "Cookie", cookieHeader(a, session.Tokens{Refresh: p.Refresh})),
		) {
			name, email := h["X-Auth-Request-Preferred-Username"], h["X-Auth-Request-Email"]
			if !slices.Equal(name, want[:1]) || !slices.Equal(email, want[1:]) {
				t.Errorf("%s: name %q and e-mail %q, want %q", login, name, email, want)
			}
		}
	}
}

func TestForwardPassesOnlyUpstreamTokens(t *testing.T) {
	a := start(t, "LOGIN_URL", "https://shop.example/login")
	p := a.logIn("bo")
	upstream := forwardAuth(as{a, p.Access, ""})[0].Get("Authorization")
	raw := strings.TrimPrefix(upstream, "Bearer ")
	if claims, err := a.node.Verify(t.Context(), raw); err != nil || claims.Actor == "" || claims.Subject != "bo" {
		t.Fatalf("the app gets %+v, %v, want an upstream token", claims, err)
	}
	cookie := cookieHeader(a, session.Tokens{Access: p.Access})
	for _, c := range []struct{ header, want []string }{
		{[]string{"Authorization", "Bearer " + p.Access}, []string{upstream}},
		{[]string{"Authorization", upstream}, []string{upstream}},
		{[]string{"Cookie", cookie}, nil},
		{[]string{"Cookie", cookie, "Authorization", "Basic YTpi"}, []string{"Basic YTpi"}},
	} {
		for _, h := range forwardAuth(a.nobody(), c.header...) {
			if got := h["Authorization"]; !slices.Equal(got, c.want) {
				t.Errorf("%.40q: Authorization is %q, want %q", c.header, got, c.want)
			}
		}
	}
	a.nobody().do("GET", "/authz/ext-authz/rooms", nil, "Cookie", cookieHeader(a, session.Tokens{Access: raw})).want(401, "")
}

func TestForwardWithAPIKeys(t *testing.T) {
	a := start(t, "LOGIN_URL", "https://shop.example/login")
	create := func(limited bool) string {
		body := map[string]any{"name": "script", "scope": []string{"admin"}, "limited": limited}
		return decode[struct{ Key string }](a.as("root").do("POST", "/api-keys", body).want(201, "")).Key
	}
	key := create(false)
	basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("x:"+key))
	for _, authorization := range []string{"Bearer " + key, basic} {
		for _, h := range forwardAuth(a.nobody(), "Authorization", authorization) {
			as{a, strings.TrimPrefix(h.Get("Authorization"), "Bearer "), ""}.do("GET", "/users", nil).want(403, "scope-missing")
		}
	}
	a.nobody().do("GET", "/authz/ext-authz/rooms", nil, "Cookie", cookieHeader(a, session.Tokens{Access: key})).want(401, "")
	as{a, create(true), ""}.do("GET", "/authz/ext-authz/rooms", nil).want(401, "")
}
