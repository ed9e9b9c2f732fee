package main

import (
	"encoding/json"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"dongne/auth/node"
	"dongne/auth/provider/providertest"
)

// elsewhere brings up a service where people can log in with an account at another provider.
func elsewhere(t *testing.T, env ...string) (*auth, *providertest.Provider) {
	t.Helper()
	other := providertest.Start(t, time.Now)
	setting := must(json.Marshal([]object{{"id": "own", "name": "Work", "issuer": other.URL, "email_proven": true,
		"client_id": providertest.ClientID, "client_secret": providertest.Secret}}))
	return start(t, append(env, "PROVIDERS", string(setting))...), other
}

// goThere logs in at the other provider, and returns the body with which to log in here.
func (a *auth) goThere(back string) object {
	a.T.Helper()
	left := created[struct{ Challenge, URL string }](a.Post("/login/providers/own", object{"return": back}))
	callback := destination(a.Get(left.URL))
	page := destination(a.Get(callback.String()))
	if !strings.HasPrefix(page.String(), a.URL+back+"#") {
		a.T.Errorf("the browser comes back to %s", page)
	}
	return object{"challenge": left.Challenge, "code": must(url.ParseQuery(page.Fragment)).Get("code")}
}

// TestLogInElsewhere: an account at another provider is one's own from the first log-in on, and its address, if it is free.
func TestLogInElsewhere(t *testing.T) {
	a, other := elsewhere(t)
	other.Claims = object{"sub": "1158", "name": "민지", "email": "Minji@example.com", "email_verified": true}
	proof := a.goThere("/")
	first := tokens(a.Post("/login/by-code", proof))
	info := decode[person](a.Bearer(first.Access).Get("/userinfo"))
	if info.Email != "minji@example.com" || !info.Proven || info.Sub == "1158" {
		t.Errorf("who comes from there is %+v", info)
	}
	a.Post("/login/by-code", proof).WantProblem(401, "login-code-wrong")
	proof = a.goThere("/somewhere/")
	if again := tokens(a.Post("/login/by-code", proof)); again.User != first.User {
		t.Errorf("the second time it is %s, not %s", again.User, first.User)
	}

	// Somebody else there says the same address. He gets an account of his own, if he wants, and not that one.
	other.Claims = object{"sub": "666", "email": "minji@example.com", "email_verified": true}
	proof = a.goThere("/")
	a.Post("/login/by-code", proof).WantProblem(409, "address-elsewhere")
	proof["new"] = true
	second := tokens(a.Post("/login/by-code", proof))
	if info := decode[person](a.Bearer(second.Access).Get("/userinfo")); second.User == first.User || info.Proven {
		t.Errorf("somebody else is %+v", info)
	}
}

// TestLinkElsewhere: who is logged in adds the account there to his ways, and nobody can make him add another's.
func TestLinkElsewhere(t *testing.T) {
	a, other := elsewhere(t)
	ana := a.as("ana")
	other.Claims = object{"sub": "666"}
	forged := a.goThere("/")
	mine := created[struct{ Challenge string }](ana.Post("/login/providers/own", object{}))
	ana.Post("/identities", object{"challenge": mine.Challenge, "code": forged["code"]}).WantProblem(401,
		"login-code-wrong")

	other.Claims = object{"sub": "1158"}
	proof := a.goThere("/")
	ana.Post("/identities", proof).Want(204)
	proof = a.goThere("/")
	if p := tokens(a.Post("/login/by-code", proof)); p.User != "ana" {
		t.Errorf("ana's account there logs %s in", p.User)
	}
}

// TestElsewhereRefused: who changes his mind there, or comes with what is none of ours, is sent to a page that says so.
func TestElsewhereRefused(t *testing.T) {
	a, other := elsewhere(t)
	a.Post("/login/providers/google", object{}).WantProblem(404, "provider-unknown")
	for _, back := range []string{"//evil.example/", "https://evil.example/", `/\evil.example`, "evil", "/#"} {
		a.Post("/login/providers/own", object{"return": back}).WantProblem(400, "return-invalid")
	}
	left := created[struct{ URL string }](a.Post("/login/providers/own", object{"return": "/x"}))
	state := "&state=" + must(url.Parse(left.URL)).Query().Get("state")
	for query, want := range map[string]string{
		"error=access_denied" + state:             "/x#refused=provider-refused",
		"code=x" + state:                          "/x#refused=provider-refused",
		"code=x&iss=https://evil.example" + state: "/x#refused=provider-refused",
		"code=x&state=x":                          "/#refused=login-code-wrong",
		"":                                        "/#refused=login-code-wrong",
	} {
		a.Get("/login/callback?"+query).WantHeader("Location", a.URL+want)
	}
	other.Close()
	a.restart()
	a.Post("/login/providers/own", object{}).WantProblem(502, "provider-away")
}

// TestOtherAuth: another auth is the provider, which signs with RS256.
func TestOtherAuth(t *testing.T) {
	there := start(t)
	there.adjust = func(c *node.Config) { c.RSAKeyBits = 0 } // a smaller key is rejected
	there.restart()
	here := start(t, "PROVIDERS", `[{"id":"there","issuer":"`+there.URL+`","client_id":"here"}]`)
	there.as("root").Put("/clients/here", object{"redirect_uris": []string{here.URL + "/login/callback"},
		"token_endpoint_auth_method": "none", "first_party": true}).Want(200)
	left := created[struct{ Challenge, URL string }](here.Post("/login/providers/there", object{}))
	bo := there.browserOf("bo")
	_, query, _ := strings.Cut(left.URL, "?")
	back := bo.answer("/consent", query, "yes") // which programs on this machine ask for each time
	if back == nil || !strings.HasPrefix(back.String(), here.URL+"/login/callback?") {
		t.Fatalf("bo is sent to %v", back)
	}
	back = here.browser().open(back.RequestURI())
	said := must(url.ParseQuery(back.Fragment))
	p := tokens(here.Post("/login/by-code", object{"challenge": left.Challenge, "code": said.Get("code")}))
	if info := decode[person](here.Bearer(p.Access).Get("/userinfo")); info.Email != "bo@example.com" ||
		info.Proven || info.Sub == "bo" {
		t.Errorf("who comes from there is %+v", info)
	}
}

func TestSocialLoginReturnHosts(t *testing.T) {
	tests := []struct {
		issuer            string
		allowed, rejected []string
	}{{
		issuer: "https://id.example/auth",
		allowed: []string{"", "/login", "https://id.example:8443/login", "https://shop.example",
			"https://SHOP.example:8443/gateway/login", "https://wiki.example/"},
		rejected: []string{"http://id.example/", "http://shop.example/", "https://other.example/",
			"https://a.shop.example/", "https://shop.example.other.example/", "https://localhost/",
			"https://shop.example@other.example/", `https://other.example\@shop.example/`,
			"https://shop.example/?a=b", "https://shop.example/#a", "//shop.example/", `/\other.example`,
			"shop.example", "javascript:alert(1)", "/login\n", "/" + strings.Repeat("a", 400)},
	}, {
		issuer: "http://127.0.0.1:8080/auth",
		allowed: []string{"http://localhost:3000/", "http://shop.localhost/login", "http://[::1]:1/",
			"http://shop.example/"},
		rejected: []string{"http://other.example/", "http://localhost.other.example/", "http://[:]/",
			`http://other.example\.localhost/`},
	}}
	for _, test := range tests {
		a, _ := elsewhere(t, "LOGIN_HOSTS", "shop.example, Wiki.example")
		a.env["ISSUER"] = test.issuer
		a.restart()
		for _, page := range test.allowed {
			a.Post("/login/providers/own", object{"return": page}).Want(201)
		}
		for _, page := range test.rejected {
			a.Post("/login/providers/own", object{"return": page}).WantProblem(400, "return-invalid")
		}
	}
}

// The code goes to another host only after a click on a page that cannot be framed.
func TestSocialLoginOnAnotherHost(t *testing.T) {
	a, upstream := elsewhere(t, "LOGIN_HOSTS", "shop.example")
	upstream.Claims = object{"sub": "1158"}
	start := object{"return": "https://shop.example/login"}
	login := created[node.SocialLogin](a.Post("/login/providers/own", start))
	page := a.Get(destination(a.Get(login.URL)).String()).Want(200)
	page.WantText("Continue to shop.example?").WantHeader("Cache-Control", "no-store")
	if to := destination(page); to != nil {
		t.Errorf("the browser goes to %s without a click", to)
	}
	policy := page.Header.Get("Content-Security-Policy")
	if !strings.Contains(policy, "frame-ancestors 'none'") {
		t.Errorf("the page can be framed: %s", policy)
	}
	link := regexp.MustCompile(`href="https://shop.example/login#code=(.+?)"`)
	match := link.FindStringSubmatch(page.Body)
	if match == nil {
		t.Fatalf("the page has no link with the code: %s", page.Body)
	}
	a.Post("/login/by-code", object{"challenge": login.Secret, "code": match[1]}).Want(200)

	// A failed login has no code to protect.
	login = created[node.SocialLogin](a.Post("/login/providers/own", start))
	state := must(url.Parse(login.URL)).Query().Get("state")
	a.Get("/login/callback?error=access_denied&state="+state).
		WantHeader("Location", "https://shop.example/login#refused=provider-refused")
}
