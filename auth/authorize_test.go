package main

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

	"dongne/internal/serve/servetest"
)

const (
	proof    = "a verifier of forty-three characters or more"
	shopBack = "https://shop.example/back"
)

// apps are clients that people log in to: one of others, one of ours, and one on people's own machines.
const apps = `[{"client_id":"shop","client_name":"Shop","client_secret":"` + secret + `","redirect_uris":["` + shopBack + `"],
	"post_logout_redirect_uris":["https://shop.example/"]},
	{"client_id":"board","client_secret":"` + secret + `","redirect_uris":["https://board.example/in?a=b"],"first_party":true},
	{"client_id":"cli","token_endpoint_auth_method":"none","redirect_uris":["http://127.0.0.1/back"]}]`

// A browser keeps cookies, and follows no redirection by itself.
type browser struct {
	servetest.Client
	auth *auth
}

func (a *auth) browser() *browser {
	b := &browser{a.Client, a}
	b.HTTP = &http.Client{Transport: a.HTTP.Transport, CheckRedirect: a.HTTP.CheckRedirect,
		Jar: must(cookiejar.New(nil))}
	return b
}

// browserOf returns a browser in which a user has logged in.
func (a *auth) browserOf(login string) *browser {
	b := a.browser()
	b.logIn(login)
	return b
}

// logIn makes the browser keep a session of a user.
func (b *browser) logIn(login string) {
	b.auth.advance(time.Second)
	b.Post("/session", object{"refresh_token": b.auth.logIn(login).Refresh}).Want(204)
}

// destination returns where a response leads a browser, by a redirect or from the page, or nil.
func destination(r reply) *url.URL {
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

// open opens a page, and returns where it leads.
func (b *browser) open(path string) *url.URL { return destination(b.Get(path)) }

// authorize sends the question of a client, and returns where it leads.
func (b *browser) authorize(client string, more ...string) *url.URL {
	return b.open("/authorize?" + question(client, more...))
}

// answer answers the page at path, which asked about a request, and returns where that leads.
func (b *browser) answer(path, request, answer string) *url.URL {
	return destination(b.Post(path, form("request", request, "answer", answer)))
}

// question is what a client sends the browser with; more are pairs, of which an empty value takes one away.
func question(client string, more ...string) string {
	sum := sha256.Sum256([]byte(proof))
	q := form("client_id", client, "response_type", "code", "scope", "openid email", "state", "x y", "nonce",
		"n", "code_challenge", base64.RawURLEncoding.EncodeToString(sum[:]), "code_challenge_method", "S256")
	for i := 0; i < len(more); i += 2 {
		if q.Set(more[i], more[i+1]); more[i+1] == "" {
			q.Del(more[i])
		}
	}
	return q.Encode()
}

// redeem asks for the tokens of a code.
func (a *auth) redeem(client, code, redirect string, more ...string) reply {
	fields := []string{"code", code, "code_verifier", proof, "redirect_uri", redirect,
		"client_id", client, "client_secret", secret}
	return a.grant("authorization_code", append(fields, more...)...)
}

// claimsOf is what a token says; nothing is verified.
func claimsOf(token string) (claims object) {
	json.Unmarshal(must(base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[1])), &claims)
	return claims
}

// TestAuthorize: somebody logs in to an app of others, who is asked, and learns what he allowed.
func TestAuthorize(t *testing.T) {
	a := start(t, "CLIENTS", apps)
	bo, ask := a.browser(), "/authorize?"+question("shop", "redirect_uri", shopBack)
	to := bo.open(ask)
	if to.Path != "/login" || !strings.HasPrefix(to.Query().Get("next"), "/authorize?") || to.Query().Get("app") != "Shop" {
		t.Fatalf("nobody has logged in, and the browser goes to %v", to)
	}
	bo.logIn("bo")
	next := to.Query().Get("next")
	page := bo.Get(next).Want(200).WantText("Shop wants to access your account", "e-mail address")
	if destination(page) != nil || strings.Contains(page.Body, "your username and name") {
		t.Fatalf("not the question what the app may know: %v", page)
	}
	_, query, _ := strings.Cut(next, "?")
	to = bo.answer("/consent", query, "no")
	if to.Query().Get("error") != "access_denied" || to.Query().Get("state") != "x y" || to.Host != "shop.example" {
		t.Errorf("he said no, and the browser goes to %v", to)
	}
	to = bo.answer("/consent", query, "yes")
	code := to.Query().Get("code")
	if diff := cmp.Diff(form("code", code, "state", "x y", "iss", a.URL), to.Query()); diff != "" || code == "" {
		t.Errorf("the app is answered (-want +got):\n%s", diff)
	}
	got := tokens(a.redeem("shop", code, shopBack))
	id := claimsOf(got.ID)
	for _, name := range []string{"iat", "exp", "sid", "auth_time"} {
		if id[name] == nil {
			t.Errorf("the ID token has no %s", name)
		}
		delete(id, name)
	}
	if diff := cmp.Diff(object{"iss": a.URL, "aud": "shop", "sub": "bo", "email": "bo@example.com",
		"email_verified": false, "nonce": "n"}, id); diff != "" {
		t.Errorf("ID token mismatch (-want +got):\n%s", diff)
	}
	shop := a.Bearer(got.Access)
	shop.Post("/userinfo", nil).Want(200).WantBody(`{"email":"bo@example.com","email_verified":false,"sub":"bo"}`)
	shop.Get("/sessions").WantProblem(401, "token-invalid") // or the app could do what he can

	to = bo.open(ask) // he is not asked again
	if to == nil || to.Query().Get("code") == "" {
		t.Errorf("allowed before, the browser goes to %v", to)
	}
	wantOAuthError(a.refresh(got.Refresh), "invalid_client")
	next2 := tokens(a.refreshAs("shop", got.Refresh, ""))
	wantOAuthError(a.redeem("shop", code, shopBack), "invalid_grant") // which ends what it gave
	a.wantRejected(next2.Access)
}

// TestAuthorizeRefuses: whom nobody can vouch for is answered here, and a client that is known gets an error.
func TestAuthorizeRefuses(t *testing.T) {
	a := start(t, "CLIENTS", apps)
	for _, q := range []struct{ query, code string }{
		{question("nobody"), "client-unknown"}, {question("mailer"), "client-unknown"}, {"%", "query-invalid"},
		{question("shop", "redirect_uri", shopBack+"/"), "redirect-unknown"}, {question("shop", "redirect_uri", "https://shop.example:8443/back"), "redirect-unknown"},
		{question("cli", "redirect_uri", "http://localhost/back"), "redirect-unknown"}, {question("cli", "redirect_uri", "http://127.0.0.1:x/back"), "redirect-unknown"},
		{question("cli", "redirect_uri", "http://evil@127.0.0.1/back"), "redirect-unknown"}, {question("cli", "redirect_uri", "http://127.0.0.1.evil.example/back"), "redirect-unknown"},
		{question("shop") + "&redirect_uri=a&redirect_uri=b", "redirect-unknown"},
	} {
		a.Get("/authorize?"+q.query).WantProblem(400, q.code)
	}
	bo := a.browserOf("bo")
	for _, q := range []struct{ query, code string }{
		{question("cli", "redirect_uri", "http://127.0.0.1:5000/back", "code_challenge", ""), "invalid_request"},
		{question("shop", "code_challenge", ""), "invalid_request"}, {question("shop", "code_challenge_method", "plain"), "invalid_request"},
		{question("shop", "code_challenge_method", ""), "invalid_request"}, {question("shop", "code_challenge", "c2hvcnQ"), "invalid_request"},
		{question("shop", "response_type", "token"), "unsupported_response_type"}, {question("shop", "response_type", ""), "invalid_request"},
		{question("shop", "response_mode", "fragment"), "invalid_request"}, {question("shop", "request", "e30"), "request_not_supported"},
		{question("shop", "request_uri", "https://a.example"), "request_uri_not_supported"}, {question("shop", "max_age", "-1"), "invalid_request"},
		{question("shop", "prompt", "none login"), "invalid_request"}, {question("shop", "prompt", "none"), "consent_required"},
		{question("shop", "nonce", strings.Repeat("n", 513)), "invalid_request"}, {question("shop") + "&scope=openid", "invalid_request"},
	} {
		to := bo.open("/authorize?" + q.query)
		if to == nil || to.Query().Get("error") != q.code || to.Query().Get("iss") != a.URL ||
			to.Query().Get("state") != "x y" {
			t.Errorf("%s: the browser goes to %v, want the error %s", q.query, to, q.code)
		}
	}
	cli := question("cli", "redirect_uri", "http://127.0.0.1:5000/back")
	if to := bo.answer("/consent", cli, "yes"); to.Query().Get("code") == "" || to.Port() != "5000" {
		t.Errorf("he allowed a program on his machine, and goes to %v", to)
	}
	if to := bo.open("/authorize?" + cli + "&prompt=none"); to.Query().Get("error") != "consent_required" {
		t.Errorf("any program on his machine may say that it is the one which he allowed: he goes to %v", to)
	}
	if to := a.browser().authorize("board", "prompt", "none"); to.Query().Get("error") != "login_required" ||
		to.Query().Get("a") != "b" {
		t.Errorf("nobody has logged in, and the browser goes to %v", to)
	}
}

// TestForeignForm: an app's own page may send people here with a form, but not answer for them.
func TestForeignForm(t *testing.T) {
	a := start(t, "CLIENTS", apps)
	for _, q := range []struct {
		path, form string
		status     int
	}{
		{"/authorize", "client_id=board", 303}, {"/logout", "client_id=board", 303}, {"/logout", "answer=yes&request=", 403}, {"/consent", "answer=yes&request=", 403},
		{"/oauth2/token", "grant_type=refresh_token", 403},
	} {
		r := a.Post(q.path, q.form, "Content-Type", "application/x-www-form-urlencoded", "Sec-Fetch-Site", "cross-site")
		if r.Want(q.status).Status == 303 {
			r.WantHeader("Location", a.URL+q.path+"?"+q.form)
		}
	}
}

// TestLogInAnew: an app can have the user log in again, once for each time that it asks, and learns when he did.
func TestLogInAnew(t *testing.T) {
	a := start(t, "CLIENTS", apps)
	ana := a.browserOf("ana")
	for _, more := range [][]string{{"prompt", "login"}, {"max_age", "60"}, {"max_age", "0"}, {"prompt", "select_account"}} {
		a.advance(2 * time.Minute)
		ask := "/authorize?" + question("board", more...)
		to := ana.open(ask)
		next := to.Query().Get("next")
		if again := ana.open(next); again.Path != "/login" {
			t.Errorf("%s: without a log-in the browser goes to %v", more, again)
		}
		ana.logIn("ana")
		back := ana.open(next)
		got := tokens(a.redeem("board", back.Query().Get("code"), ""))
		if at := claimsOf(got.ID)["auth_time"].(float64); a.now().Unix()-int64(at) > 5 {
			t.Errorf("%s: auth_time is %v, it is %v", more, at, a.now().Unix())
		}
		a.advance(2 * time.Minute)
		if more[0] == "prompt" {
			if to := ana.open(ask); to.Path != "/login" {
				t.Errorf("%s: asked again, the browser goes to %v", more, to)
			}
		}
	}
	if to := ana.authorize("board", "max_age", "3600"); to.Query().Get("code") == "" {
		t.Errorf("she has logged in of late, and the browser goes to %v", to)
	}
}

// TestCode: a code is for the client that asked for it, with what it asked; and a client of ours may do what its user may, as far as it asks.
func TestCode(t *testing.T) {
	a := start(t, "CLIENTS", apps)
	root := a.browserOf("root")
	code := func(client string, more ...string) string {
		return root.authorize(client, more...).Query().Get("code")
	}
	wantOAuthError(a.redeem("board", code("board"), shopBack), "invalid_grant")
	wantOAuthError(a.redeem("shop", code("board"), ""), "invalid_grant")
	wantOAuthError(a.redeem("board", code("board"), "", "code_verifier", strings.ToUpper(proof)), "invalid_grant")
	wantOAuthError(a.redeem("board", code("board"), "", "code_verifier", ""), "invalid_grant")
	wantOAuthError(a.redeem("board", code("board", "code_challenge", "", "code_challenge_method", ""), ""),
		"invalid_grant")
	wantOAuthError(a.redeem("board", code("board"), "", "client_secret", strings.ToUpper(secret)), "invalid_client")
	wantOAuthError(a.redeem("nobody", code("board"), ""), "invalid_client")
	wantOAuthError(a.redeem("board", "", ""), "invalid_request")
	wantOAuthError(a.redeem("board", "made up", ""), "invalid_grant")
	old := code("board")
	a.advance(time.Minute)
	wantOAuthError(a.redeem("board", old, ""), "invalid_grant")

	got := tokens(a.redeem("board", code("board", "scope", "openid pay:write nonsense"), ""))
	board := a.Bearer(got.Access)
	if claims := claimsOf(got.Access); claims["client_id"] != "board" ||
		claims["aud"] != "dongne" || got.Scope != "openid pay:write" {
		t.Errorf("the access token says %v, with the scope %q", claims, got.Scope)
	}
	board.Get("/events").WantProblem(403, "scope-missing") // root is an administrator, but the app did not ask for that
	board.Get("/userinfo").Want(200).WantBody(`{"sub":"root"}`)
	if client := claimsOf(a.logIn("root").Access)["client_id"]; client != "dongne" {
		t.Errorf("the token of a log-in here is of the client %v", client)
	}
	// This must fail, or the token would belong to the user "shop".
	wantOAuthError(a.grant("client_credentials", "client_id", "shop", "client_secret", secret), "unauthorized_client")
}

// TestLeave: an app can log its user out here, too; nobody else can without asking him.
func TestLeave(t *testing.T) {
	a := start(t, "CLIENTS", apps)
	bo := a.browserOf("bo")
	bo.answer("/consent", question("shop"), "yes")
	to := bo.authorize("shop")
	got := tokens(a.redeem("shop", to.Query().Get("code"), ""))
	leave := form("post_logout_redirect_uri", "https://shop.example/", "client_id", "shop", "state", "s")
	bo.Get("/logout?" + leave.Encode()).Want(200).WantText("Log out?")
	if to := bo.answer("/logout", leave.Encode(), "no"); to.Host != "shop.example" {
		t.Errorf("he does not want to, and goes to %v", to)
	}
	a.Get("/logout?client_id=shop&post_logout_redirect_uri=https://evil.example/").WantProblem(400, "redirect-unknown")
	forged := got.ID[:len(got.ID)-9] + "AAAAAAAAA"
	if to := bo.open("/logout?id_token_hint=" + forged); to != nil {
		t.Errorf("with a forged token he goes to %v", to)
	}
	shop := a.Bearer(got.Access)
	shop.Get("/userinfo").Want(200)
	leave.Set("id_token_hint", got.ID)
	a.advance(time.Hour) // an old one will do
	if to := bo.open("/logout?" + leave.Encode()); to == nil || to.String() != "https://shop.example/?state=s" {
		t.Errorf("his own app logs him out, and he goes to %v", to)
	}
	shop.Get("/userinfo").WantProblem(401, "token-invalid")
	if to := bo.authorize("shop"); to == nil || to.Path != "/login" {
		t.Errorf("he has logged out, and goes to %v", to)
	}
}

// TestRegister: an administrator registers an app, changes it, and forgets it.
func TestRegister(t *testing.T) {
	a := start(t, "CLIENTS", apps)
	root, bo := a.as("root"), a.browser()
	type client struct {
		Secret    string   `json:"client_secret"`
		Redirects []string `json:"redirect_uris"`
	}
	for _, body := range []object{{}, {"redirect_uris": []string{}}, {"redirect_uris": []string{"javascript:alert(1)"}}, {"redirect_uris": []string{"https://a.example/#b"}},
		{"redirect_uris": []string{"/back"}}, {"redirect_uris": []string{"http://a.example/"}, "token_endpoint_auth_method": "none"},
		{"redirect_uris": []string{shopBack}, "scope": "admin"}, {"redirect_uris": []string{shopBack}, "id_token_signed_response_alg": "HS256"}} {
		root.Put("/clients/new", body).WantProblem(400, "client-invalid")
	}
	// This client is defined in CLIENTS.
	root.Put("/clients/shop", object{"redirect_uris": []string{shopBack}}).WantProblem(400, "client-invalid")
	root.Put("/clients/dongne", object{"redirect_uris": []string{shopBack}}).WantProblem(400, "client-invalid")
	a.as("bo").Put("/clients/new", object{"redirect_uris": []string{shopBack}}).WantProblem(403, "scope-missing")

	body := object{"redirect_uris": []string{"com.example.app:/back"}, "first_party": true}
	first := decode[client](root.Put("/clients/new", body))
	if again := decode[client](root.Put("/clients/new", body)); first.Secret == "" || again.Secret != "" {
		t.Errorf("the secrets are %q, and then %q", first.Secret, again.Secret)
	}
	bo.logIn("bo")
	to := bo.authorize("new")
	if to.Scheme != "com.example.app" {
		t.Fatalf("the browser goes to %v", to)
	}
	got := tokens(a.redeem("new", to.Query().Get("code"), "", "client_secret", first.Secret))
	body["new_secret"] = true
	second := decode[client](root.Put("/clients/new", body))
	refresh := func(secret string) reply {
		return a.refresh(got.Refresh, "client_id", "new", "client_secret", secret)
	}
	wantOAuthError(refresh(first.Secret), "invalid_client")
	got = tokens(refresh(second.Secret))
	if n := len(decode[pageOf[client]](root.Get("/clients")).Items); n != 4 {
		t.Errorf("%d clients, want 4", n)
	}
	root.Delete("/clients/new").Want(204)
	root.Delete("/clients/new").WantProblem(404, "client-unknown")
	wantOAuthError(refresh(second.Secret), "invalid_client")
	a.advance(time.Second)
	third := decode[client](root.Put("/clients/new", body))
	wantOAuthError(refresh(third.Secret), "invalid_grant") // it is another app now
}

// TestQuestionsInKorean: who reads Korean finds no English on these pages, but for names.
func TestQuestionsInKorean(t *testing.T) {
	a := start(t, "CLIENTS", apps)
	bo := a.browserOf("bo")
	bo.Client = bo.With("Accept-Language", "ko-KR,ko;q=0.9,en;q=0.8")
	unread, english := regexp.MustCompile(`(?s)<style>.*</style>|<[^>]*>|Shop|shop\.example|bo\b`), regexp.MustCompile(`[A-Za-z].*`)
	for _, page := range []reply{
		bo.Get("/authorize?" + question("shop", "scope", "openid profile email phone groups")),
		bo.Post("/consent", form("request", question("shop"), "answer", "yes")),
		bo.Get("/logout"),
		bo.Post("/logout", form("answer", "no")),
		bo.Post("/logout", form("answer", "yes")),
	} {
		page.WantText(`<html lang="ko">`)
		if left := english.FindAllString(unread.ReplaceAllString(page.Body, ""), -1); len(left) > 0 {
			t.Errorf("%s: not in Korean: %q", page.Request.URL, left)
		}
	}
}

// TestConsents: a user sees which apps he has allowed, and takes it back.
func TestConsents(t *testing.T) {
	a := start(t, "CLIENTS", apps)
	browser, bo := a.browser(), a.as("bo")
	browser.logIn("bo")
	to := browser.answer("/consent", question("shop"), "yes")
	got := tokens(a.redeem("shop", to.Query().Get("code"), ""))
	bo.Get("/consents").Want(200).WantText(`[{"client_id":"shop","client_name":"Shop","scope":"email openid"}]`)
	bo.Delete("/consents/shop").Want(204)
	bo.Delete("/consents/shop").Want(204)
	a.wantRejected(got.Access)
	browser.Get("/authorize?" + question("shop")).Want(200).WantText("wants to access your account")
}
