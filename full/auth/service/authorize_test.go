package service

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"html"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
)

const (
	pkceVerifier    = "a verifier of forty-three characters or more"
	shopRedirectURI = "https://shop.example/back"
)

// appClients is a value for CLIENTS with a third-party app (shop), a first-party app (board) and a
// public client (cli).
const appClients = `[{"client_id":"shop","client_name":"Shop","client_secret":"` + clientSecret + `",
		"redirect_uris":["` + shopRedirectURI + `"],"post_logout_redirect_uris":["https://shop.example/"]},
	{"client_id":"board","client_secret":"` + clientSecret + `",
		"redirect_uris":["https://board.example/in?a=b"],"first_party":true},
	{"client_id":"cli","token_endpoint_auth_method":"none","redirect_uris":["http://127.0.0.1/back"]}]`

// A browser stores cookies, and does not follow redirects.
type browser struct {
	servetest.Client
	server *testServer
}

func (a *testServer) browser() *browser {
	b := &browser{a.Client, a}
	b.HTTP = &http.Client{Transport: a.HTTP.Transport, CheckRedirect: a.HTTP.CheckRedirect,
		Jar: must(cookiejar.New(nil))}
	return b
}

// browserOf returns a browser in which a user has logged in.
func (a *testServer) browserOf(login string) *browser {
	b := a.browser()
	b.logIn(login)
	return b
}

// logIn stores a new session of a user in the browser.
func (b *browser) logIn(login string) {
	b.server.advance(time.Second)
	b.Post("/session", object{"refresh_token": b.server.logIn(login).Refresh}).Want(204)
}

// redirectTarget returns the target of a response's redirect or refresh tag, or nil.
func redirectTarget(r reply) *url.URL {
	to := r.Header.Get("Location")
	if found := refreshTag.FindStringSubmatch(r.Body); found != nil {
		to = html.UnescapeString(found[1])
	}
	if to == "" {
		return nil
	}
	return must(r.Request.URL.Parse(to))
}

var refreshTag = regexp.MustCompile(`http-equiv="refresh" content="0; url=([^"]*)"`)

// open requests a page, and returns the URL to which it redirects, or nil.
func (b *browser) open(path string) *url.URL { return redirectTarget(b.Get(path)) }

// authorize sends a client's authorization request, and returns the URL to which it redirects.
func (b *browser) authorize(client string, overrides ...string) *url.URL {
	return b.open("/authorize?" + authQuery(client, overrides...))
}

// submitDialog posts a dialog's form to the given path, and returns the URL to which the response
// redirects. The request is the query string of the app's original request, and the answer is "yes"
// or "no".
func (b *browser) submitDialog(path, request, answer string) *url.URL {
	return redirectTarget(b.Post(path, form("request", request, "answer", answer)))
}

// authQuery returns the query of an authorization request. The overrides are pairs of name and
// value that replace the defaults. An empty value removes the parameter.
func authQuery(client string, overrides ...string) string {
	sum := sha256.Sum256([]byte(pkceVerifier))
	q := form(
		"client_id", client,
		"response_type", "code",
		"scope", "openid email",
		"state", "x y",
		"nonce", "n",
		"code_challenge", base64.RawURLEncoding.EncodeToString(sum[:]),
		"code_challenge_method", "S256",
	)
	for i := 0; i < len(overrides); i += 2 {
		q.Set(overrides[i], overrides[i+1])
		if overrides[i+1] == "" {
			q.Del(overrides[i])
		}
	}
	return q.Encode()
}

// redeem requests the tokens for an authorization code. The redirect URI is "" if the authorization
// request had none. The overrides are pairs of form field and value.
func (a *testServer) redeem(client, code, redirect string, overrides ...string) reply {
	fields := []string{"code", code, "code_verifier", pkceVerifier, "redirect_uri", redirect,
		"client_id", client, "client_secret", clientSecret}
	return a.grant("authorization_code", append(fields, overrides...)...)
}

// claimsOf returns a token's claims without verifying it.
func claimsOf(token string) (claims object) {
	json.Unmarshal(must(base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[1])), &claims)
	return claims
}

// TestAuthorize logs in to a third-party app, which receives only the claims that the user allows.
func TestAuthorize(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	bo, request := a.browser(), "/authorize?"+authQuery("shop", "redirect_uri", shopRedirectURI)
	to := bo.open(request)
	isLoginPage := to.Path == "/login" && to.Query().Get("app") == "Shop"
	if !isLoginPage || !strings.HasPrefix(to.Query().Get("next"), "/authorize?") {
		t.Fatalf("without a session, redirected to %v, want the login page", to)
	}
	bo.logIn("bo")
	next := to.Query().Get("next")
	page := bo.Get(next).Want(200).WantText("Shop wants to access your account", "e-mail address")
	if redirectTarget(page) != nil || strings.Contains(page.Body, "your username and name") {
		t.Fatalf("got %v, want a consent page without the scope profile", page)
	}
	_, query, _ := strings.Cut(next, "?")
	to = bo.submitDialog("/consent", query, "no")
	isDenied := to.Query().Get("error") == "access_denied"
	if !isDenied || to.Query().Get("state") != "x y" || to.Host != "shop.example" {
		t.Errorf("after Deny, redirected to %v, want the shop with access_denied and the state", to)
	}
	to = bo.submitDialog("/consent", query, "yes")
	code := to.Query().Get("code")
	wantQuery := form("code", code, "state", "x y", "iss", a.URL)
	if diff := cmp.Diff(wantQuery, to.Query()); diff != "" || code == "" {
		t.Errorf("response mismatch (-want +got):\n%s", diff)
	}
	got := decodeTokens(a.redeem("shop", code, shopRedirectURI))
	id := claimsOf(got.ID)
	for _, name := range []string{"iat", "exp", "sid", "auth_time"} {
		if id[name] == nil {
			t.Errorf("the ID token has no %s", name)
		}
		delete(id, name)
	}
	wantID := object{
		"iss": a.URL, "aud": "shop", "sub": "bo",
		"email": "bo@example.com", "email_verified": false, "nonce": "n",
	}
	if diff := cmp.Diff(wantID, id); diff != "" {
		t.Errorf("ID token mismatch (-want +got):\n%s", diff)
	}
	shop := a.Bearer(got.Access)
	shop.Post("/userinfo", nil).Want(200).WantBody(`{"email":"bo@example.com","email_verified":false,"sub":"bo"}`)
	shop.Get("/sessions").WantProblem(401, "token-invalid") // the token is only for /userinfo

	to = bo.open(request) // the consent is stored
	if to == nil || to.Query().Get("code") == "" {
		t.Errorf("with a stored consent, redirected to %v, want a code", to)
	}
	wantOAuthError(a.refresh(got.Refresh), "invalid_client")
	refreshed := decodeTokens(a.refreshAs("shop", got.Refresh, ""))
	wantOAuthError(a.redeem("shop", code, shopRedirectURI), "invalid_grant") // reuse revokes the code's session
	a.wantRejected(refreshed.Access)
}

// TestAuthorizeErrors checks that an error is sent to the app only if its redirect URI is registered.
func TestAuthorizeErrors(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	for _, q := range []struct{ query, code string }{
		{authQuery("nobody"), "client-unknown"},
		{authQuery("mailer"), "client-unknown"},
		{"%", "query-invalid"},
		{authQuery("shop", "redirect_uri", shopRedirectURI+"/"), "redirect-unknown"},
		{authQuery("shop", "redirect_uri", "https://shop.example:8443/back"), "redirect-unknown"},
		{authQuery("cli", "redirect_uri", "http://localhost/back"), "redirect-unknown"},
		{authQuery("cli", "redirect_uri", "http://127.0.0.1:x/back"), "redirect-unknown"},
		{authQuery("cli", "redirect_uri", "http://evil@127.0.0.1/back"), "redirect-unknown"},
		{authQuery("cli", "redirect_uri", "http://127.0.0.1.evil.example/back"), "redirect-unknown"},
		{authQuery("shop") + "&redirect_uri=a&redirect_uri=b", "redirect-unknown"},
	} {
		a.Get("/authorize?"+q.query).WantProblem(400, q.code)
	}
	bo := a.browserOf("bo")
	for _, q := range []struct{ query, code string }{
		{authQuery("cli", "redirect_uri", "http://127.0.0.1:5000/back", "code_challenge", ""), "invalid_request"},
		{authQuery("shop", "code_challenge", ""), "invalid_request"},
		{authQuery("shop", "code_challenge_method", "plain"), "invalid_request"},
		{authQuery("shop", "code_challenge_method", ""), "invalid_request"},
		{authQuery("shop", "code_challenge", "c2hvcnQ"), "invalid_request"}, // too short for a hash
		{authQuery("shop", "response_type", "token"), "unsupported_response_type"},
		{authQuery("shop", "response_type", ""), "invalid_request"},
		{authQuery("shop", "response_mode", "fragment"), "invalid_request"},
		{authQuery("shop", "request", "e30"), "request_not_supported"}, // "{}" in base64url
		{authQuery("shop", "request_uri", "https://a.example"), "request_uri_not_supported"},
		{authQuery("shop", "max_age", "-1"), "invalid_request"},
		{authQuery("shop", "prompt", "none login"), "invalid_request"},
		{authQuery("shop", "prompt", "none"), "consent_required"},
		{authQuery("shop", "nonce", strings.Repeat("n", 513)), "invalid_request"},
		{authQuery("shop") + "&scope=openid", "invalid_request"}, // a repeated parameter
	} {
		to := bo.open("/authorize?" + q.query)
		if to == nil || to.Query().Get("error") != q.code || to.Query().Get("iss") != a.URL ||
			to.Query().Get("state") != "x y" {
			t.Errorf("%s: redirected to %v, want the error %s", q.query, to, q.code)
		}
	}
	cli := authQuery("cli", "redirect_uri", "http://127.0.0.1:5000/back")
	if to := bo.submitDialog("/consent", cli, "yes"); to.Query().Get("code") == "" || to.Port() != "5000" {
		t.Errorf("after consent for a loopback client, redirected to %v, want a code at port 5000", to)
	}
	if to := bo.open("/authorize?" + cli + "&prompt=none"); to.Query().Get("error") != "consent_required" {
		t.Errorf("a loopback client needs consent every time, but redirected to %v", to)
	}
	to := a.browser().authorize("board", "prompt", "none")
	if to.Query().Get("error") != "login_required" || to.Query().Get("a") != "b" {
		t.Errorf("without a session, redirected to %v, want login_required and the registered query", to)
	}
}

// TestCrossSiteFormCannotAnswerDialog checks that another site can post an app's request, but not
// the user's answer.
func TestCrossSiteFormCannotAnswerDialog(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	for _, q := range []struct {
		path, form string
		status     int
	}{
		{"/authorize", "client_id=board", 303},
		{"/logout", "client_id=board", 303},
		{"/logout", "answer=yes&request=", 403},
		{"/consent", "answer=yes&request=", 403},
		{"/oauth2/token", "grant_type=refresh_token", 403},
	} {
		r := a.Post(q.path, q.form, "Content-Type", "application/x-www-form-urlencoded",
			"Sec-Fetch-Site", "cross-site")
		if r.Want(q.status).Status == 303 {
			r.WantHeader("Location", a.URL+q.path+"?"+q.form)
		}
	}
}

// TestReauthentication checks that an app can demand a new login for each request, and that the ID
// token has the time of that login.
func TestReauthentication(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	ana := a.browserOf("ana")
	for _, overrides := range [][]string{
		{"prompt", "login"}, {"max_age", "60"}, {"max_age", "0"}, {"prompt", "select_account"},
	} {
		a.advance(2 * time.Minute)
		request := "/authorize?" + authQuery("board", overrides...)
		to := ana.open(request)
		next := to.Query().Get("next")
		if again := ana.open(next); again.Path != "/login" {
			t.Errorf("%s: without a new login, redirected to %v, want the login page", overrides, again)
		}
		ana.logIn("ana")
		back := ana.open(next)
		got := decodeTokens(a.redeem("board", back.Query().Get("code"), ""))
		if at := claimsOf(got.ID)["auth_time"].(float64); a.now().Unix()-int64(at) > 5 {
			t.Errorf("%s: auth_time is %v, want about %v", overrides, at, a.now().Unix())
		}
		a.advance(2 * time.Minute)
		if overrides[0] == "prompt" {
			if to := ana.open(request); to.Path != "/login" {
				t.Errorf("%s: for a second request, redirected to %v, want the login page", overrides, to)
			}
		}
	}
	if to := ana.authorize("board", "max_age", "3600"); to.Query().Get("code") == "" {
		t.Errorf("after a recent login, redirected to %v, want a code", to)
	}
}

// TestAuthorizationCodeIsBoundToRequest checks that a code is bound to its request, and that a
// first-party app gets only the groups that it requests.
func TestAuthorizationCodeIsBoundToRequest(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	root := a.browserOf("root")
	code := func(client string, overrides ...string) string {
		return root.authorize(client, overrides...).Query().Get("code")
	}
	wantOAuthError(a.redeem("board", code("board"), shopRedirectURI), "invalid_grant")
	wantOAuthError(a.redeem("shop", code("board"), ""), "invalid_grant")
	for _, verifier := range []string{strings.ToUpper(pkceVerifier), ""} {
		wantOAuthError(a.redeem("board", code("board"), "", "code_verifier", verifier), "invalid_grant")
	}
	withoutPKCE := code("board", "code_challenge", "", "code_challenge_method", "")
	wantOAuthError(a.redeem("board", withoutPKCE, ""), "invalid_grant") // redeem sends a verifier
	wrongSecret := strings.ToUpper(clientSecret)
	wantOAuthError(a.redeem("board", code("board"), "", "client_secret", wrongSecret), "invalid_client")
	wantOAuthError(a.redeem("nobody", code("board"), ""), "invalid_client")
	wantOAuthError(a.redeem("board", "", ""), "invalid_request")
	wantOAuthError(a.redeem("board", "made up", ""), "invalid_grant")
	old := code("board")
	a.advance(time.Minute)
	wantOAuthError(a.redeem("board", old, ""), "invalid_grant")

	got := decodeTokens(a.redeem("board", code("board", "scope", "openid pay:write nonsense"), ""))
	board := a.Bearer(got.Access)
	claims := claimsOf(got.Access)
	if claims["client_id"] != "board" || claims["aud"] != "dongne" || got.Scope != "openid pay:write" {
		t.Errorf(`access token has claims %v and scope %q, want client board and "openid pay:write"`,
			claims, got.Scope)
	}
	board.Get("/events").WantProblem(403, "scope-missing") // the app did not request admin
	board.Get("/userinfo").Want(200).WantBody(`{"sub":"root"}`)
	if client := claimsOf(a.logIn("root").Access)["client_id"]; client != "dongne" {
		t.Errorf("a login session's client_id is %v, want dongne", client)
	}
	// An app must not get a service token, because the token's subject "shop" could be mistaken for
	// a user.
	wantOAuthError(a.grant("client_credentials", "client_id", "shop", "client_secret", clientSecret),
		"unauthorized_client")
}

// TestLogoutFromApp checks that a logout needs the user's ID token or their confirmation.
func TestLogoutFromApp(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	bo := a.browserOf("bo")
	bo.submitDialog("/consent", authQuery("shop"), "yes")
	to := bo.authorize("shop")
	got := decodeTokens(a.redeem("shop", to.Query().Get("code"), ""))
	request := form("post_logout_redirect_uri", "https://shop.example/", "client_id", "shop", "state", "s")
	bo.Get("/logout?" + request.Encode()).Want(200).WantText("Log out?")
	if to := bo.submitDialog("/logout", request.Encode(), "no"); to.Host != "shop.example" {
		t.Errorf("after Cancel, redirected to %v, want the shop", to)
	}
	a.Get("/logout?client_id=shop&post_logout_redirect_uri=https://evil.example/").
		WantProblem(400, "redirect-unknown")
	forged := got.ID[:len(got.ID)-9] + "AAAAAAAAA" // overwrites the end of the signature
	if to := bo.open("/logout?id_token_hint=" + forged); to != nil {
		t.Errorf("with a forged hint, redirected to %v, want no redirect", to)
	}
	shop := a.Bearer(got.Access)
	shop.Get("/userinfo").Want(200)
	request.Set("id_token_hint", got.ID)
	a.advance(time.Hour) // an expired hint is accepted
	if to := bo.open("/logout?" + request.Encode()); to == nil || to.String() != "https://shop.example/?state=s" {
		t.Errorf("with a valid hint, redirected to %v, want the shop with the state", to)
	}
	shop.Get("/userinfo").WantProblem(401, "token-invalid")
	if to := bo.authorize("shop"); to == nil || to.Path != "/login" {
		t.Errorf("after the logout, redirected to %v, want the login page", to)
	}
}

func TestRegisterChangeAndRemoveApp(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	root, bo := a.clientOf("root"), a.browser()
	type client struct {
		Secret    string   `json:"client_secret"`
		Redirects []string `json:"redirect_uris"`
	}
	for _, body := range []object{
		{},
		{"redirect_uris": []string{}},
		{"redirect_uris": []string{"javascript:alert(1)"}},
		{"redirect_uris": []string{"https://a.example/#b"}},
		{"redirect_uris": []string{"/back"}},
		{"redirect_uris": []string{"http://a.example/"}, "token_endpoint_auth_method": "none"},
		{"redirect_uris": []string{shopRedirectURI}, "scope": "admin"},
		{"redirect_uris": []string{shopRedirectURI}, "id_token_signed_response_alg": "HS256"},
	} {
		root.Put("/clients/new", body).WantProblem(400, "client-invalid")
	}
	valid := object{"redirect_uris": []string{shopRedirectURI}}
	root.Put("/clients/shop", valid).WantProblem(400, "client-invalid")   // defined in CLIENTS
	root.Put("/clients/dongne", valid).WantProblem(400, "client-invalid") // a reserved ID
	a.clientOf("bo").Put("/clients/new", valid).WantProblem(403, "scope-missing")

	body := object{"redirect_uris": []string{"com.example.app:/back"}, "first_party": true}
	first := decode[client](root.Put("/clients/new", body))
	if again := decode[client](root.Put("/clients/new", body)); first.Secret == "" || again.Secret != "" {
		t.Errorf("the secrets are %q and then %q, want one only in the first response", first.Secret, again.Secret)
	}
	bo.logIn("bo")
	to := bo.authorize("new")
	if to.Scheme != "com.example.app" {
		t.Fatalf("redirected to %v, want the scheme com.example.app", to)
	}
	got := decodeTokens(a.redeem("new", to.Query().Get("code"), "", "client_secret", first.Secret))
	body["new_secret"] = true
	second := decode[client](root.Put("/clients/new", body))
	refresh := func(secret string) reply {
		return a.refresh(got.Refresh, "client_id", "new", "client_secret", secret)
	}
	wantOAuthError(refresh(first.Secret), "invalid_client")
	got = decodeTokens(refresh(second.Secret))
	if n := len(decode[pageOf[client]](root.Get("/clients")).Items); n != 4 {
		t.Errorf("GET /clients has %d items, want 4: the three in CLIENTS and the new one", n)
	}
	root.Delete("/clients/new").Want(204)
	root.Delete("/clients/new").WantProblem(404, "client-unknown")
	wantOAuthError(refresh(second.Secret), "invalid_client")
	a.advance(time.Second)
	third := decode[client](root.Put("/clients/new", body))
	// A new registration does not inherit the old sessions.
	wantOAuthError(refresh(third.Secret), "invalid_grant")
}

// TestDialogsInKorean checks that the Korean pages contain no English except names.
func TestDialogsInKorean(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	bo := a.browserOf("bo")
	bo.Client = bo.With("Accept-Language", "ko-KR,ko;q=0.9,en;q=0.8")
	ignored := regexp.MustCompile(`(?s)<style>.*</style>|<[^>]*>|Shop|shop\.example|bo\b`)
	english := regexp.MustCompile(`[A-Za-z].*`)
	for _, page := range []reply{
		bo.Get("/authorize?" + authQuery("shop", "scope", "openid profile email phone groups")),
		bo.Post("/consent", form("request", authQuery("shop"), "answer", "yes")),
		bo.Get("/logout"),
		bo.Post("/logout", form("answer", "no")),
		bo.Post("/logout", form("answer", "yes")),
	} {
		page.WantText(`<html lang="ko">`)
		untranslated := english.FindAllString(ignored.ReplaceAllString(page.Body, ""), -1)
		if len(untranslated) > 0 {
			t.Errorf("%s: not in Korean: %q", page.Request.URL, untranslated)
		}
	}
}

func TestListAndWithdrawConsent(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	browser, bo := a.browser(), a.clientOf("bo")
	browser.logIn("bo")
	to := browser.submitDialog("/consent", authQuery("shop"), "yes")
	got := decodeTokens(a.redeem("shop", to.Query().Get("code"), ""))
	bo.Get("/consents").Want(200).WantText(`[{"client_id":"shop","client_name":"Shop","scope":"email openid"}]`)
	bo.Delete("/consents/shop").Want(204)
	bo.Delete("/consents/shop").Want(204)
	a.wantRejected(got.Access)
	browser.Get("/authorize?" + authQuery("shop")).Want(200).WantText("wants to access your account")
}
