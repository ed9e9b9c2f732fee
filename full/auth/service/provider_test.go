package service

import (
	"encoding/json"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"dongne/full/auth/node"
	"dongne/full/auth/provider/providertest"
	"dongne/full/internal/serve/servetest"
)

// startWithProvider starts auth with one social login provider, whose ID is "work".
func startWithProvider(t *testing.T, env ...string) (*testServer, *providertest.Provider) {
	t.Helper()
	upstream := providertest.Start(t, time.Now)
	setting := must(json.Marshal([]object{{
		"id":            "work",
		"issuer":        upstream.URL,
		"email_proven":  true,
		"client_id":     providertest.ClientID,
		"client_secret": providertest.Secret,
	}}))
	return startAuth(t, append(env, "PROVIDERS", string(setting))...), upstream
}

// visitProvider logs in at the provider, and returns the body for POST /login/by-code.
func (a *testServer) visitProvider(returnPath string) object {
	a.T.Helper()
	id := a.node.LoginMethods().Providers[0].ID
	login := created[node.SocialLogin](a.Post("/login/providers/"+id, object{"return": returnPath}))
	callback := redirectTarget(a.Get(login.URL))
	page := redirectTarget(a.Get(callback.String()))
	if !strings.HasPrefix(page.String(), a.URL+returnPath+"#") {
		a.T.Errorf("the browser returns to %s, want the requested page", page)
	}
	return object{"challenge": login.Secret, "code": must(url.ParseQuery(page.Fragment)).Get("code")}
}

// The first login creates an account with the profile from userinfo, and later logins find it.
func TestSocialLogin(t *testing.T) {
	a, upstream := startWithProvider(t)
	upstream.Claims = object{"sub": "1158"}
	upstream.UserInfo = object{
		"sub": "1158", "name": "민지", "email": "Minji@example.com", "email_verified": true,
	}
	proof := a.visitProvider("/")
	first := decodeTokens(a.Post("/login/by-code", proof))
	a.Bearer(first.Access).Get("/userinfo").
		WantText(`"sub":"u_`, `"name":"민지"`, `"email":"minji@example.com"`, `"email_verified":true`)
	a.Post("/login/by-code", proof).WantProblem(401, "login-code-wrong")

	upstream.Requests.Store(0)
	again := decodeTokens(a.Post("/login/by-code", a.visitProvider("/somewhere/")))
	if again.User != first.User {
		t.Errorf("the second login is for %s, want %s", again.User, first.User)
	}
	if got := upstream.Requests.Load(); got != 1 {
		t.Errorf("the second login sent %d requests, want only the token request", got)
	}

	// Another person with the same address can create a separate account, but does not get the
	// first user's account.
	upstream.Claims = object{"sub": "666"}
	upstream.UserInfo = object{"sub": "666", "email": "minji@example.com", "email_verified": true}
	proof = a.visitProvider("/")
	a.Post("/login/by-code", proof).WantProblem(409, "address-elsewhere")
	proof["new"] = true
	second := decodeTokens(a.Post("/login/by-code", proof))
	a.Bearer(second.Access).Get("/userinfo").WantText(`"email_verified":false`)
	if second.User == first.User {
		t.Error("the second user got the first user's account")
	}

	// The provider's userinfo still describes the previous subject, so auth cannot use it. That
	// does not prevent a login.
	upstream.Claims = object{"sub": "7", "name": "Junho"}
	third := decodeTokens(a.Post("/login/by-code", a.visitProvider("/")))
	a.Bearer(third.Access).Get("/userinfo").WantText(`"name":"Junho"`)
}

// A provider's username becomes the user ID only if anyone could have signed up with it.
func TestSocialLoginUsername(t *testing.T) {
	a, upstream := startWithProvider(t)
	a.clientOf("ana").Patch("/account", object{"login": "anna"}).Want(200)
	a.clientOf("root").Delete("/users/bo").Want(204)
	logIn := func(subject, username string) string {
		upstream.Claims = object{"sub": subject, "preferred_username": username}
		return decodeTokens(a.Post("/login/by-code", a.visitProvider("/"))).User
	}
	if got := logIn("1", "Kim.Lee"); got != "kim.lee" {
		t.Errorf("got the user %q, want kim.lee", got)
	}
	if got := logIn("1", "renamed"); got != "kim.lee" {
		t.Errorf("after a rename at the provider: got the user %q, want kim.lee", got)
	}
	// Each of these usernames is unavailable or invalid, for the reason in its key. The reason also
	// serves as a unique subject at the provider.
	for reason, username := range map[string]string{
		"the first user's":         "kim.lee",
		"an administrator":         "ROOT",
		"a login":                  "anna",
		"the ID of a renamed user": "ana",
		"a deleted user":           "bo",
		"a client":                 "mailer",
		"a generated ID":           "u_1",
		"an e-mail address":        "kim@example.com",
		"a phone number":           "010-1234-5678",
		"a Cyrillic letter":        "r\u043e\u043et",
		"a path segment":           "..",
		"too long":                 strings.Repeat("a", 5000),
	} {
		if got := logIn(reason, username); !strings.HasPrefix(got, "u_") || got == username {
			t.Errorf("%s: got the user %q, want a generated ID", reason, got)
		}
	}
}

func TestSocialLoginFormPost(t *testing.T) {
	a, upstream := startWithProvider(t)
	upstream.Claims = object{"sub": "1158"}
	login := created[node.SocialLogin](a.Post("/login/providers/work", object{}))
	form := redirectTarget(a.Get(login.URL)).Query()
	form.Set("user", `{"name":{"firstName":"민지","lastName":"김"}}`)
	browser := a.With("Origin", "https://provider.example", "Sec-Fetch-Site", "cross-site")
	page := redirectTarget(browser.Post("/login/callback", form).Want(303))
	proof := object{"challenge": login.Secret, "code": must(url.ParseQuery(page.Fragment)).Get("code")}
	a.Bearer(decodeTokens(a.Post("/login/by-code", proof)).Access).Get("/userinfo").WantText(`"name":"김민지"`)

	browser.Post("/login/callback", form).WantHeader("Location", a.URL+"/#refused=login-code-wrong")
	form.Add("state", "another")
	browser.Post("/login/callback", form).WantProblem(400, "request-invalid")
}

// A user can link a provider's account, but cannot be tricked into linking another user's.
func TestLinkProvider(t *testing.T) {
	a, upstream := startWithProvider(t)
	ana := a.clientOf("ana")
	upstream.Claims = object{"sub": "666"}
	forged := a.visitProvider("/")
	// The victim's browser combines the attacker's code with the challenge of her own social login.
	forged["challenge"] = created[node.SocialLogin](ana.Post("/login/providers/work", object{})).Secret
	ana.Post("/identities", forged).WantProblem(401, "login-code-wrong")

	upstream.Claims = object{"sub": "1158"}
	ana.Post("/identities", a.visitProvider("/")).Want(204)
	if got := decodeTokens(a.Post("/login/by-code", a.visitProvider("/"))).User; got != "ana" {
		t.Errorf("the linked account logs in %s, want ana", got)
	}
}

func TestSocialLoginFailures(t *testing.T) {
	a, upstream := startWithProvider(t)
	a.Post("/login/providers/google", object{}).WantProblem(404, "provider-unknown")
	login := created[node.SocialLogin](a.Post("/login/providers/work", object{"return": "/x"}))
	valid := redirectTarget(a.Get(login.URL)).Query()
	state := "&state=" + valid.Get("state")
	for query, want := range map[string]string{
		"error=access_denied" + state:                 "/x#refused=provider-refused",
		"code=x" + state:                              "/x#refused=provider-refused",
		"iss=https://other.example&" + valid.Encode(): "/x#refused=provider-refused",
		"code=x&state=x":                              "/#refused=login-code-wrong",
		"":                                            "/#refused=login-code-wrong",
	} {
		a.Get("/login/callback?"+query).WantHeader("Location", a.URL+want)
	}
	a.env["PROVIDERS"] = strings.ReplaceAll(a.env["PROVIDERS"], upstream.URL, "http://"+servetest.Nobody(t))
	a.restart()
	a.Post("/login/providers/work", object{}).WantProblem(502, "provider-away")
}

// A second instance of auth can serve as the social login provider, with a client that has no
// secret.
func TestAuthAsProvider(t *testing.T) {
	upstream := startAuth(t)
	// The value 0 selects the default key size. The auth under test rejects the smaller keys that
	// the tests normally use.
	upstream.adjustConfig = func(c *node.Config) { c.RSAKeyBits = 0 }
	upstream.restart()
	a := startAuth(t, "PROVIDERS", `[{"id":"work","issuer":"`+upstream.URL+`","client_id":"app"}]`)
	upstream.clientOf("root").Put("/clients/app", object{
		"redirect_uris":              []string{a.URL + "/login/callback"},
		"token_endpoint_auth_method": "none",
		"first_party":                true,
	}).Want(200)
	login := created[node.SocialLogin](a.Post("/login/providers/work", object{}))
	_, query, _ := strings.Cut(login.URL, "?")
	callback := upstream.browserOf("bo").submitDialog("/consent", query, "yes")
	if callback == nil || !strings.HasPrefix(callback.String(), a.URL+"/login/callback?") {
		t.Fatalf("the browser is redirected to %v, want the callback", callback)
	}
	page := a.browser().open(callback.RequestURI())
	proof := object{"challenge": login.Secret, "code": must(url.ParseQuery(page.Fragment)).Get("code")}
	// The auth under test has its own user bo, so the provider's user bo gets a generated ID there.
	a.Bearer(decodeTokens(a.Post("/login/by-code", proof)).Access).Get("/userinfo").
		WantText(`"sub":"u_`, `"email":"bo@example.com"`, `"email_verified":false`)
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
		a, _ := startWithProvider(t, "LOGIN_HOSTS", "shop.example, Wiki.example")
		a.env["DEMO"], a.env["ISSUER"] = "false", test.issuer
		a.restart()
		for _, page := range test.allowed {
			a.Post("/login/providers/work", object{"return": page}).Want(201)
		}
		for _, page := range test.rejected {
			a.Post("/login/providers/work", object{"return": page}).WantProblem(400, "return-invalid")
		}
	}
}

func TestSocialLoginOfDisabledUser(t *testing.T) {
	a, upstream := startWithProvider(t)
	upstream.Claims = object{"sub": "1158"}
	user := decodeTokens(a.Post("/login/by-code", a.visitProvider("/"))).User
	a.clientOf("root").Put("/users/"+user+"/disabled", nil).Want(204)
	proof := a.visitProvider("/")
	guess := object{"challenge": proof["challenge"], "code": "123456"}
	a.Post("/login/by-code", guess).WantProblem(401, "login-code-wrong")
	a.Post("/login/by-code", proof).WantProblem(409, "user-disabled")
}

// The code goes to another host only after a click on a page that cannot be framed.
func TestSocialLoginOnAnotherHost(t *testing.T) {
	a, upstream := startWithProvider(t, "LOGIN_HOSTS", "shop.example")
	upstream.Claims = object{"sub": "1158"}
	body := object{"return": "https://shop.example/login"}
	login := created[node.SocialLogin](a.Post("/login/providers/work", body))
	page := a.Get(redirectTarget(a.Get(login.URL)).String()).Want(200)
	page.WantText("Continue to shop.example?").WantHeader("Cache-Control", "no-store")
	if to := redirectTarget(page); to != nil {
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
	login = created[node.SocialLogin](a.Post("/login/providers/work", body))
	state := must(url.Parse(login.URL)).Query().Get("state")
	a.Get("/login/callback?error=access_denied&state="+state).
		WantHeader("Location", "https://shop.example/login#refused=provider-refused")
}

// Google does not vouch for a work address, but its owner must not silently get a second account.
func TestGoogleLoginWithAnotherAccountsAddress(t *testing.T) {
	a, upstream := startWithProvider(t)
	a.env["PROVIDERS"] = strings.Replace(a.env["PROVIDERS"], `"work"`, `"google"`, 1)
	a.restart()
	upstream.Claims = object{"sub": "7", "email": "bo@example.com", "email_verified": true}
	upstream.UserInfo = upstream.Claims
	a.Post("/login/by-code", a.visitProvider("/")).WantProblem(409, "address-elsewhere")
}
