package service

import (
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

var (
	formAction  = regexp.MustCompile(`<form method="post" action="([^"]*)">`)
	hiddenField = regexp.MustCompile(`<input type="hidden" name="([^"]*)" value="([^"]*)">`)
)

// postedForm returns the action and the fields of the form on a page.
func postedForm(page reply) (action string, fields url.Values) {
	page.Want(200).WantText("<form")
	fields = url.Values{}
	for _, match := range hiddenField.FindAllStringSubmatch(page.Body, -1) {
		fields.Add(match[1], html.UnescapeString(match[2]))
	}
	return html.UnescapeString(formAction.FindStringSubmatch(page.Body)[1]), fields
}

// boardTokens logs the browser's user in to the first-party app "board", and returns the app's
// tokens.
func (b *browser) boardTokens(overrides ...string) tokenResponse {
	return decodeTokens(b.server.redeem("board", b.authorize("board", overrides...).Query().Get("code"), ""))
}

// wantOutcome checks where a redirect leads. The last argument is one of:
//
//   - "login", for the login page
//   - "code", for the app with an authorization code
//   - an OAuth error code, for the app with that error
func wantOutcome(t *testing.T, to *url.URL, want string) {
	t.Helper()
	got := to.Query().Get("error")
	if to.Path == "/login" {
		got = "login"
	} else if to.Query().Has("code") {
		got = "code"
	}
	if got != want {
		t.Errorf("redirected to %v, want %s", to, want)
	}
}

func TestFormPost(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	a.Get("/.well-known/openid-configuration").WantText(`"response_modes_supported":["query","form_post"]`)
	bo := a.browserOf("bo")
	const state = `"><script>&`
	request := authQuery("board", "response_mode", "form_post", "state", state)

	page := bo.Get("/authorize?"+request).WantHeader("Cache-Control", "no-store")
	action, fields := postedForm(page)
	want := form("code", fields.Get("code"), "state", state, "iss", a.URL)
	if diff := cmp.Diff(want, fields); diff != "" || action != "https://board.example/in?a=b" {
		t.Errorf("the form posts to %s (-want +got):\n%s", action, diff)
	}
	decodeTokens(a.redeem("board", fields.Get("code"), ""))
	if policy := page.Header.Get("Content-Security-Policy"); strings.Contains(policy, "form-action") {
		t.Errorf("the policy %q restricts the app's redirects", policy)
	}

	for code, page := range map[string]reply{
		"invalid_request": bo.Get("/authorize?" + request + "&prompt=none+login"),
		"login_required":  a.Get("/authorize?" + request + "&prompt=none"),
		"access_denied":   bo.Post("/consent", form("request", request, "answer", "no")),
	} {
		if _, fields := postedForm(page); fields.Get("error") != code || fields.Get("state") != state {
			t.Errorf("the form has %v, want the error %s", fields, code)
		}
	}

	a.clientOf("root").Put("/clients/native", object{"redirect_uris": []string{"com.example.app:/back"}}).Want(200)
	wantOutcome(t, bo.authorize("native", "response_mode", "form_post"), "invalid_request")
}

func TestSeveralResources(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	request := must(url.ParseQuery(authQuery("board")))
	request["resource"] = []string{"https://a.example", "https://b.example"}
	a.Post("/authorize", request).Want(303)
	code := a.browserOf("bo").open("/authorize?" + request.Encode()).Query().Get("code")
	redemption := form("grant_type", "authorization_code", "code", code, "code_verifier", pkceVerifier,
		"client_id", "board", "client_secret", clientSecret)
	redemption["resource"] = request["resource"]
	decodeTokens(a.Post("/oauth2/token", redemption))
}

func TestErrorDescriptionIsASCII(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	name := url.QueryEscape("\"é\n")
	to := a.browser().open("/authorize?" + authQuery("board") + "&" + name + "=1&" + name + "=2")
	if got, want := to.Query().Get("error_description"), "'?? must not be repeated"; got != want {
		t.Errorf("error_description is %q, want %q", got, want)
	}
}

// The claim auth_time stays the time of the login, even after the login session has ended.
func TestAuthTimeAfterRefresh(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	login := a.logIn("bo")
	want := claimsOf(login.Access)["iat"]
	a.advance(time.Minute)
	bo := a.Bearer(login.Access)
	to := redirectTarget(bo.Get("/authorize?" + authQuery("board", "scope", "openid offline_access")))
	got := decodeTokens(a.redeem("board", to.Query().Get("code"), ""))
	bo.Get("/sessions").WantText(`"user_agent":"board"`)
	bo.Post("/logout", nil).Want(204)
	for refreshes := range 3 {
		if at := claimsOf(got.ID)["auth_time"]; at != want {
			t.Errorf("auth_time after %d refreshes = %v, want %v", refreshes, at, want)
		}
		a.advance(time.Hour)
		got = decodeTokens(a.refreshAs("board", got.Refresh, ""))
	}
}

func TestRevokedTokenAtUserInfo(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	to := a.browserOf("bo").submitDialog("/consent", authQuery("shop"), "yes")
	access := decodeTokens(a.redeem("shop", to.Query().Get("code"), "")).Access
	a.revoke(access).Want(200)
	a.Bearer(access).Get("/userinfo").WantProblem(401, "token-invalid").WantText("token: revoked").
		WantHeader("WWW-Authenticate", `Bearer error="invalid_token"`)
}

func TestIDTokenHint(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	bo, ana := a.browserOf("bo"), a.browserOf("ana")
	got := bo.boardTokens()
	wantOutcome(t, bo.authorize("board", "id_token_hint", got.ID, "prompt", "none"), "code")
	wantOutcome(t, ana.authorize("board", "id_token_hint", got.ID, "prompt", "none"), "login_required")
	wrongSignature := got.ID[:len(got.ID)-9] + "AAAAAAAAA"
	for _, invalid := range []string{"x", got.Access, wrongSignature} {
		wantOutcome(t, bo.authorize("board", "id_token_hint", invalid), "invalid_request")
	}

	to := ana.authorize("board", "id_token_hint", got.ID)
	wantOutcome(t, to, "login")
	ana.logIn("ana")
	wantOutcome(t, ana.open(to.Query().Get("next")), "login_required")
	ana.logIn("bo")
	wantOutcome(t, ana.open(to.Query().Get("next")), "code")
}

// TestLoginPromptCannotBeSkipped checks that the after_log_in parameter counts only for the request
// that it was issued for, and only after a new login.
func TestLoginPromptCannotBeSkipped(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	for _, param := range [][]string{{"prompt", "login"}, {"max_age", "0"}} {
		promptFor := func(state string) string {
			to := a.browser().authorize("board", param[0], param[1], "state", state)
			return must(url.Parse(to.Query().Get("next"))).Query().Get("after_log_in")
		}
		beforeLogin, otherRequest := promptFor("1"), promptFor("2")
		bo := a.browserOf("bo")
		a.advance(time.Second)
		afterLogin := promptFor("1")
		// A prompt has the form TIME.SESSION.MAC. Below, "0." + withoutTime is a prompt with a
		// forged time.
		_, withoutTime, _ := strings.Cut(afterLogin, ".")
		resume := func(prompt string) *url.URL {
			return bo.authorize("board", param[0], param[1], "state", "1", "after_log_in", prompt)
		}
		for _, prompt := range []string{"x", "none", "0.x.y", otherRequest, afterLogin, "0." + withoutTime} {
			wantOutcome(t, resume(prompt), "login")
		}
		a.restart()
		wantOutcome(t, resume(beforeLogin), "code")
		a.advance(10 * time.Minute)
		wantOutcome(t, resume(beforeLogin), "login")
	}
}

// TestHintAfterKeyRotation uses an ID token whose key auth has deleted.
func TestHintAfterKeyRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startVirtualAuth(t, "CLIENTS", appClients)
		bo := a.browserOf("bo")
		to := bo.submitDialog("/consent", authQuery("shop", "scope", "openid offline_access"), "yes")
		old := decodeTokens(a.redeem("shop", to.Query().Get("code"), ""))
		for range 2 {
			a.clientOf("root").Post("/keys/rotate", nil)
			a.advance(time.Hour)
		}
		ana := a.browserOf("ana")
		if hint, ok := a.node.ParseHint(old.ID); !ok || hint.Verified {
			t.Fatalf("ParseHint = %+v, %t; want an unverified hint", hint, ok)
		}
		wantOutcome(t, bo.authorize("board", "id_token_hint", old.ID, "prompt", "none"), "code")
		wantOutcome(t, ana.authorize("board", "id_token_hint", old.ID, "prompt", "none"), "login_required")

		// Anyone could have forged the hint. The app's session therefore survives a logout by an
		// anonymous browser or by ana. It is revoked only when bo, whom the hint names, confirms the
		// logout.
		const home = "https://shop.example/"
		request := form("id_token_hint", old.ID, "post_logout_redirect_uri", home).Encode()
		a.browser().Get("/logout?"+request).Want(303).WantHeader("Location", home)
		ana.submitDialog("/logout", request, "yes")
		bo.Get("/logout?" + request).Want(200).WantText("Log out?")
		refreshed := decodeTokens(a.refreshAs("shop", old.Refresh, ""))
		if to := bo.submitDialog("/logout", request, "yes"); to.String() != home {
			t.Errorf("redirected to %v, want %s", to, home)
		}
		wantOAuthError(a.refreshAs("shop", refreshed.Refresh, ""), "invalid_grant")
		wantOutcome(t, bo.authorize("board"), "login")
	})
}

func TestRevocationChecksClient(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	bo := a.browserOf("bo")
	revoke := func(token, client, secret string) reply {
		return a.Post("/oauth2/revoke", form("token", token, "client_id", client, "client_secret", secret))
	}
	got := bo.boardTokens()
	for _, token := range []string{got.Access, got.Refresh} {
		wantOAuthError(revoke(token, "board", "wrong"), "invalid_client")
		wantOAuthError(revoke(token, "shop", clientSecret), "invalid_grant")
	}
	wantOAuthError(revoke("unknown", "board", "wrong"), "invalid_client")
	revoke("unknown", "board", clientSecret).Want(200)
	a.Bearer(got.Access).Get("/userinfo").Want(200)

	// Each of these revocations succeeds. A request without a secret is anonymous, and can revoke
	// any token. A login session has no client, so any client can revoke its token.
	for _, c := range []struct {
		tokens         tokenResponse
		client, secret string
	}{
		{got, "board", clientSecret},
		{bo.boardTokens(), "", ""},
		{bo.boardTokens(), "board", ""}, // released versions accept this
		{a.logIn("ana"), "dongne", ""},  // the client_id claim of a login session
		{a.logIn("ana"), "shop", clientSecret},
	} {
		revoke(c.tokens.Refresh, c.client, c.secret).Want(200)
		a.wantRejected(c.tokens.Access)
	}
}

// TestErrorPages checks that a browser gets a page that tells the user what to do.
func TestErrorPages(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	bo := a.browserOf("bo")
	hint := bo.boardTokens().ID
	tab := bo.With("Sec-Fetch-Mode", "navigate")
	tab.Check = nil // checkError expects JSON errors, but these are pages
	const home = "post_logout_redirect_uri=https://shop.example/"
	for _, c := range []struct {
		page reply
		want string
	}{
		{tab.Get("/authorize?client_id=nobody"), "you cannot log in to this app"},
		{tab.Get("/authorize?client_id=shop&redirect_uri=x"), "you cannot log in to Shop"},
		{tab.Get("/authorize?%"), "go back to the app"},
		{tab.Post("/authorize", object{}), "go back to the app"},
		{tab.Post("/consent", object{}), "go back to the app"},
		{tab.Get("/logout?%"), "go back to the app"},
		{tab.Get("/logout?" + home), "needs a client_id"},
		{tab.Get("/logout?client_id=board&" + home), "you were not logged out"},
		{tab.Get("/logout?client_id=shop&id_token_hint=" + hint), "was not issued to"},
	} {
		c.page.Want(400).WantHeader("Content-Type", "text/html; charset=utf-8").WantText(c.want)
	}
	wantOutcome(t, bo.authorize("board"), "code")
}
