package service

import (
	"encoding/base32"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/auth/password"
)

func TestSignUpLogInRefreshAndLogOut(t *testing.T) {
	a := startAuth(t)
	first := a.Post("/signup",
		object{"login": "Minji", "password": testPassword, "name": "민지", "email": "minji@example.com"}).Want(202)
	again := a.Post("/signup", object{"login": "minji", "password": otherPassword}).Want(202)
	if first.Body != again.Body {
		t.Errorf("a taken login got %s and a free one %s, want the same response", again.Body, first.Body)
	}
	p := decodeTokens(a.Post("/login", object{"login": "minji", "password": testPassword},
		"User-Agent", "a browser"))
	if p.Type != "Bearer" || p.Expires != 300 || p.User != "minji" || p.Session == "" || p.Scope != "" {
		t.Errorf("POST /login = %+v, want a 300 s bearer token for minji with a session and no scope", p)
	}
	minji := a.Bearer(p.Access)
	info := decode[object](minji.Get("/userinfo"))
	delete(info, "created_at")
	delete(info, "logged_in_at")
	wantInfo := object{
		"sub": "minji", "preferred_username": "minji", "name": "민지",
		"email": "minji@example.com", "email_verified": false, "groups": []any{},
		"second_factor": false, "recovery_codes_left": 0.0, "disabled": false,
	}
	if diff := cmp.Diff(wantInfo, info); diff != "" {
		t.Errorf("userinfo mismatch (-want +got):\n%s", diff)
	}
	otherLogin := a.logIn("minji")
	type session struct {
		ID, Address string
		Agent       string `json:"user_agent"`
		Current     bool
	}
	sessions := decode[pageOf[session]](minji.Get("/sessions")).Items
	wantSessions := []session{
		{ID: p.Session, Address: "192.0.2.1", Agent: "a browser", Current: true},
		{ID: otherLogin.Session, Address: "192.0.2.1", Agent: "Go-http-client/1.1"},
	}
	if diff := cmp.Diff(wantSessions, sessions); diff != "" {
		t.Errorf("sessions mismatch (-want +got):\n%s", diff)
	}
	minji.Delete("/sessions/" + otherLogin.Session).Want(204)
	minji.Delete("/sessions/" + otherLogin.Session).Want(204)
	minji.Delete("/sessions/s_AAAAAAAAAAAAAAAAAAAAAA").WantProblem(404, "unknown")
	minji.Delete("/sessions/x").WantProblem(404, "unknown")
	a.clientOf("bo").Delete("/sessions/"+p.Session).WantProblem(404, "unknown")
	a.wantRejected(otherLogin.Access)
	wantOAuthError(a.refresh(otherLogin.Refresh), "invalid_grant")

	next := decodeTokens(a.refresh(p.Refresh).WantHeader("Cache-Control", "no-store"))
	if retry := decodeTokens(a.refresh(p.Refresh)); retry.Refresh != next.Refresh {
		t.Error("a retry got another successor")
	}
	minji = a.Bearer(next.Access)
	minji.Post("/logout", nil).Want(204)
	minji.Post("/logout", nil).WantProblem(401, "token-invalid")
	minji.Get("/userinfo").WantProblem(401, "token-invalid")
	wantOAuthError(a.refresh(next.Refresh), "invalid_grant")

	for range 3 {
		p = a.logIn("minji")
	}
	minji = a.Bearer(p.Access)
	minji.Delete("/sessions").Want(204)
	wantOAuthError(a.refresh(p.Refresh), "invalid_grant")
	a.Get("/userinfo").WantProblem(401, "unauthenticated")
	a.Get("/").Want(200)
}

// Malformed and invalid requests are rejected, whatever their size.
func TestBadRequests(t *testing.T) {
	a := startAuth(t)
	root := a.clientOf("root")
	// The limit of a request body is 1 MiB.
	justFits, tooLarge := strings.Repeat("x", 1<<20-100), strings.Repeat("x", 1<<20)
	for _, test := range []struct {
		method, path string
		body         any
		status       int
		code         string
	}{
		{"POST", "/signup", object{"login": "a b", "password": testPassword}, 400, "login-invalid"},
		{"POST", "/signup", object{"login": "minji", "password": "short"}, 400, "password-short"},
		{"POST", "/signup", object{"login": "minji", "password": justFits}, 400, "password-long"},
		{"POST", "/signup", object{"login": "minji", "password": tooLarge}, 413, "body-too-large"},
		{"POST", "/signup", object{"login": "minji", "password": testPassword, "email": "no"},
			400, "email-invalid"},
		{"POST", "/signup", object{"login": "minji", "password": testPassword, "admin": true},
			400, "json-unknown-field"},
		{"POST", "/login", object{"login": "ana", "password": justFits}, 401, "credentials-wrong"},
		{"POST", "/login", object{"login": "ana", "password": tooLarge}, 413, "body-too-large"},
		{"POST", "/login", object{"login": strings.Repeat("x", 1<<19), "password": "x"}, 401, "credentials-wrong"},
		{"POST", "/login", `{"login":"ana","password":"x","password":"y"}`, 400, "json-duplicate"},
		{"POST", "/oauth2/token", `{}`, 400, "invalid_request"},
		{"POST", "/oauth2/token", form(), 400, "invalid_request"},
		{"POST", "/oauth2/token", form("grant_type", "password", "username", "ana", "password", testPassword),
			400, "unsupported_grant_type"},
		{"POST", "/oauth2/token", form("grant_type", "refresh_token"), 400, "invalid_request"},
		{"POST", "/oauth2/token", form("grant_type", "refresh_token", "refresh_token", "dr_x"),
			400, "invalid_grant"},
		{"POST", "/oauth2/token", url.Values{"grant_type": {"refresh_token"}, "refresh_token": {"a", "b"}},
			400, "invalid_request"},
		{"POST", "/oauth2/token", form("grant_type", strings.Repeat("x", 64<<10)), 413, "body-too-large"},
		{"POST", "/oauth2/revoke", form(), 400, "invalid_request"},
		{"PUT", "/users/ana/groups", object{"groups": []string{"a b"}}, 400, "groups-invalid"},
		{"PUT", "/users/ana/groups", object{}, 400, "groups-invalid"},
		{"PUT", "/users/nobody/groups", object{"groups": []string{"a"}}, 404, "user-unknown"},
		{"PUT", "/users/nobody/disabled", nil, 404, "user-unknown"},
		{"GET", "/users/nobody", nil, 404, "user-unknown"},
		{"GET", "/revocations?after=x", nil, 400, "query-invalid"},
		{"GET", "/revocations?after=-1", nil, 400, "query-invalid"},
		{"GET", "/events?cursor=0", nil, 400, "query-invalid"},
		{"GET", "/events?since=today", nil, 400, "query-invalid"},
		{"GET", "/events?limit=501", nil, 400, "query-invalid"},
		{"PUT", "/migrate/routes/chat", object{"stage": "later"}, 400, "stage-unknown"},
		{"PUT", "/migrate/routes/%20", object{"stage": "dual"}, 400, "invalid"},
		{"PUT", "/migrate/routes/chat:rooms", object{"stage": "dual"}, 400, "invalid"},
		{"PUT", "/migrate/routes/" + strings.Repeat("x", 65), object{"stage": "dual"}, 400, "invalid"},
		{"PUT", "/migrate/routes/v1.2_a-b", object{"stage": "dual"}, 204, ""},
		{"PUT", "/users/" + strings.Repeat("x", 100) + "/disabled", nil, 404, "user-unknown"},
		{"GET", "/events?users=ana", nil, 400, "query-invalid"},
	} {
		if r := root.Do(test.method, test.path, test.body).Want(test.status); errorCode(r) != test.code {
			t.Errorf("%v; want the code %q", r, test.code)
		}
	}
}

func TestChangePasswordAndSecondFactor(t *testing.T) {
	a := startAuth(t)
	ana := a.clientOf("ana")
	logIn := func(password, code string) reply {
		return a.Post("/login", object{"login": "ana", "password": password, "code": code})
	}
	ana.Post("/password", object{"password": otherPassword, "new_password": otherPassword}).
		WantProblem(401, "credentials-wrong")
	ana.Post("/password", object{"password": testPassword, "new_password": "short"}).
		WantProblem(400, "password-short")
	ana.Post("/password", object{"password": testPassword, "new_password": otherPassword}).Want(204)
	ana.Get("/userinfo").Want(200)
	logIn(testPassword, "").WantProblem(401, "credentials-wrong")

	ana.Post("/second-factor/confirm", object{"code": "000000"}).WantProblem(409, "not-pending")
	ana.Do("DELETE", "/second-factor", object{"password": otherPassword}).WantProblem(409, "not-pending")
	enrollment := created[struct{ Secret, URI string }](ana.Post("/second-factor",
		object{"password": otherPassword}))
	key, err := base32.StdEncoding.WithPadding(base32.NoPadding).DecodeString(enrollment.Secret)
	uri, parseErr := url.Parse(enrollment.URI)
	isValidURI := parseErr == nil && uri.Scheme == "otpauth"
	if err != nil || !isValidURI || uri.Query().Get("secret") != enrollment.Secret {
		t.Fatalf("POST /second-factor = %+v (%v), want a base32 secret and its otpauth URI", enrollment, err)
	}
	code := func() string { return password.TOTPCode(key, password.TOTPStep(a.now())) }
	ana.Post("/second-factor/confirm", object{"code": "x"}).WantProblem(401, "second-factor-wrong")
	confirmed := ana.Post("/second-factor/confirm", object{"code": code()})
	codes := decode[map[string][]string](confirmed)["recovery_codes"]
	logIn(otherPassword, "").WantProblem(401, "second-factor-needed")
	logIn(testPassword, "").WantProblem(401, "credentials-wrong")
	logIn(otherPassword, "123").WantProblem(401, "second-factor-wrong")
	a.advance(30 * time.Second)
	logIn(otherPassword, code()[:3]+" "+code()[3:]).Want(200) // with a space, as authenticator apps show it
	logIn(otherPassword, codes[0]).Want(200)
	logIn(otherPassword, codes[0]).WantProblem(401, "second-factor-wrong")
	remaining := decode[object](ana.Get("/userinfo"))["recovery_codes_left"]
	if remaining != float64(len(codes)-1) {
		t.Errorf("recovery_codes_left = %v, want one less than %d", remaining, len(codes))
	}
	// A short password is allowed only with a second factor, so it prevents the removal of the
	// factor.
	ana.Post("/password", object{"password": otherPassword, "new_password": "ten birds"}).Want(204)
	ana.Do("DELETE", "/second-factor", object{"password": "ten birds"}).WantProblem(400, "password-short")
	ana.Post("/password", object{"password": "ten birds", "new_password": testPassword}).Want(204)
	ana.Do("DELETE", "/second-factor", object{"password": testPassword}).Want(204)
	logIn(testPassword, "").Want(200)
}

// An app can replace an entry that has the same name, even if it is for another site.
func TestSecondFactorIsNamedAfterTheSite(t *testing.T) {
	for issuer, want := range map[string]string{
		"https://staging.example.com/auth": "staging.example.com",
		"https://shop.example.com:8443":    "shop.example.com",
		"http://[::1]:8081":                "--1",
	} {
		ana := startAuth(t, "DEMO", "false", "ISSUER", issuer).clientOf("ana")
		response := ana.Post("/second-factor", object{"password": testPassword})
		uri := must(url.Parse(created[struct{ URI string }](response).URI))
		if uri.Path != "/"+want+":ana" || uri.Query().Get("issuer") != want {
			t.Errorf("with ISSUER=%s, the URI is %s, want the issuer %s", issuer, uri, want)
		}
	}
}

func TestGuessingGets429ExceptAtKnownAddress(t *testing.T) {
	a := startAuth(t)
	a.logIn("ana")
	var last reply
	for i := range 30 {
		last = a.Post("/login", object{"login": "ana", "password": otherPassword},
			"X-Forwarded-For", fmt.Sprint("198.51.100.", i))
		if last.Status == 429 {
			break
		}
	}
	last.WantProblem(429, "throttled")
	if last.Header.Get("Retry-After") == "" {
		t.Error("429 without Retry-After")
	}
	a.logIn("ana")
}

// Neither the audit log nor the service's log may contain a secret.
func TestGroupsDisablingAndAuditLog(t *testing.T) {
	a := startAuth(t)
	root, p := a.clientOf("root"), a.logIn("ana")
	root.Put("/users/ana/groups", object{"groups": []string{"z", "pay:write", "z"}}).Want(204)
	if got := decode[object](root.Get("/users/ana"))["groups"]; !cmp.Equal(got, []any{"pay:write", "z"}) {
		t.Errorf("groups = %v, want [pay:write z]", got)
	}
	next := decodeTokens(a.refresh(p.Refresh))
	if next.Scope != "pay:write z" {
		t.Errorf("scope after a refresh = %q, want the new groups", next.Scope)
	}
	for range 2 {
		root.Put("/users/ana/disabled", nil).Want(204)
	}
	a.wantRejected(next.Access)
	wantOAuthError(a.refresh(next.Refresh), "invalid_grant")
	a.tryLogIn("ana", testPassword).WantProblem(401, "credentials-wrong")
	root.Delete("/users/ana/disabled").Want(204)
	ana := a.logIn("ana")
	// A password that is typed into the login field must not be logged either.
	a.tryLogIn(testPassword, otherPassword).WantProblem(401, "credentials-wrong")

	type entry struct {
		Seq                                 int
		Kind, User, By, Address, Detail, At string
		Session                             string
	}
	var all []entry
	for cursor := ""; ; {
		list := decode[pageOf[entry]](root.Get("/events?limit=3" + cursor))
		all = append(all, list.Items...)
		cursor = "&cursor=" + list.Next
		if list.Next == "" {
			break
		}
	}
	for i, e := range all {
		if i > 0 && e.Seq != all[i-1].Seq-1 {
			t.Errorf("event %d follows event %d, want consecutive numbers", e.Seq, all[i-1].Seq)
		}
	}
	const filter = "user=ana&kind=user-disabled&since=2020-01-01T00:00:00Z&until=2100-01-01T00:00:00Z"
	anaEvents := decode[pageOf[entry]](root.Get("/events?" + filter)).Items
	if len(anaEvents) != 1 || anaEvents[0].By != "root" || anaEvents[0].Address != "192.0.2.1" {
		t.Errorf("ana's user-disabled events = %+v, want one by root from 192.0.2.1", anaEvents)
	}
	a.stop()
	text := must(json.Marshal(all))
	// "heron" and "magpie" are words from the two passwords.
	for _, hidden := range []string{"heron", "magpie", ana.Access, ana.Refresh, p.Refresh, clientSecret} {
		if strings.Contains(string(text), hidden) || strings.Contains(a.logs.String(), hidden) {
			t.Errorf("%q is in the audit trail or in the logs", hidden)
		}
	}
	if !strings.Contains(a.logs.String(), "/login") {
		t.Error("the log has no line for /login, so the check for secrets proves nothing")
	}
}

// A user whose login is an e-mail address has a generated ID, so administrators need to find them
// by login.
func TestAdminRoutesAcceptLoginInsteadOfID(t *testing.T) {
	a := startAuth(t)
	root, login := a.clientOf("root"), "minji@example.com"
	a.signUp(login).Want(202)
	id, _ := decode[object](root.Get("/users/Minji@example.com"))["sub"].(string)
	if !strings.HasPrefix(id, "u_") {
		t.Errorf("%s has the ID %q, want a generated one", login, id)
	}
	root.Put("/users/"+login+"/groups", object{"groups": []string{"a"}}).Want(204)
	root.Put("/users/"+login+"/disabled", nil).Want(204)
	root.Delete("/users/" + id + "/disabled").Want(204)
	events := decode[pageOf[object]](root.Get("/events?user=" + login)).Items
	if len(events) != 4 || events[0]["user"] != id {
		t.Errorf("events of %s = %v, want 4 with the user's ID", login, events)
	}
	events = decode[pageOf[object]](root.Get("/events?until=1970-01-01T00:00:00Z")).Items
	if len(events) != 0 {
		t.Errorf("got %d events before 1970, want 0", len(events))
	}
	// Import two tokens. The first names its user by login. The second names an unknown user.
	row := `{"token":"%s","user":"%s","expires_at":"2099-01-01T00:00:00Z"}` + "\n"
	rows := fmt.Sprintf(row+row, "old", login, "odd", strings.Repeat("x", 65)+"@example.com")
	root.Post("/migrate", rows, "Content-Type", "application/x-ndjson").
		Want(200).WantText(`"added":1,"kept":0,"refused":1`)
	// Append an invalid third line. The keys are texts that the error must contain.
	for wantText, line := range map[string]string{
		"set exactly one of token": `{"user":"ana"}`,
		"bytes":                    strings.Repeat("x", 20_000),
		"invalid character":        "x",
	} {
		got := root.Post("/migrate", rows+line, "Content-Type", "application/x-ndjson").
			WantProblem(400, "line-invalid").Body
		repeatsStatus := strings.Contains(got, "400 ")
		if !strings.Contains(got, `"line 3: `) || !strings.Contains(got, wantText) || repeatsStatus {
			t.Errorf("importing the line %.20s gave %s, want a problem about line 3", line, got)
		}
	}
}

// Introspection follows RFC 7662, and revocation follows RFC 7009.
func TestClientCredentialsIntrospectionAndRevocation(t *testing.T) {
	a := startAuth(t)
	grant := form("grant_type", "client_credentials")
	withForm := form("grant_type", "client_credentials",
		"client_id", "mailer", "client_secret", clientSecret, "scope", "mail")
	basic := func(id, secret string) string {
		return "Basic " + base64.StdEncoding.EncodeToString([]byte(id+":"+url.QueryEscape(secret)))
	}
	token := decodeTokens(a.Post("/oauth2/token", withForm))
	if token.Scope != "mail" || token.Refresh != "" || token.Session != "" {
		t.Errorf("service token = %+v, want scope mail, and no refresh token or session", token)
	}
	token = decodeTokens(a.Post("/oauth2/token", grant, "Authorization", basic("mailer", clientSecret)))
	if token.Scope != "introspect mail" {
		t.Errorf("service token = %+v, want all of the client's scopes", token)
	}
	wantOAuthError(a.Post("/oauth2/token", grant), "invalid_client")
	wantOAuthError(a.Post("/oauth2/token", grant, "Authorization", basic("mailer", "x")), "invalid_client")
	wantOAuthError(a.Post("/oauth2/token", withForm, "Authorization", basic("mailer", clientSecret)),
		"invalid_request")
	withForm.Set("scope", "admin")
	wantOAuthError(a.Post("/oauth2/token", withForm), "invalid_scope")
	client := a.Bearer(token.Access)
	client.Get("/sessions").WantProblem(403, "not-a-session")

	p := a.logIn("root")
	introspect := func(text string) object {
		t.Helper()
		byBasic := a.Post("/oauth2/introspect", form("token", text),
			"Authorization", basic("mailer", clientSecret)).Want(200)
		byToken := client.Post("/oauth2/introspect",
			form("token", text, "token_type_hint", "access_token")).Want(200)
		if byBasic.Body != byToken.Body {
			t.Errorf("introspection gave %s with a client secret and %s with a token, want the same",
				byBasic.Body, byToken.Body)
		}
		return decode[object](byBasic)
	}
	got := introspect(p.Access)
	for name, want := range (object{
		"active":     true,
		"sub":        "root",
		"username":   "root",
		"scope":      "admin pay:write",
		"iss":        a.URL,
		"sid":        p.Session,
		"token_type": "Bearer",
	}) {
		if got[name] != want {
			t.Errorf("introspection of an access token: %s = %v, want %v", name, got[name], want)
		}
	}
	if life := got["exp"].(float64) - got["iat"].(float64); life != 300 {
		t.Errorf("introspection of an access token: exp - iat = %v, want 300", life)
	}
	if got := introspect(p.Refresh); got["active"] != true || got["token_type"] != "refresh_token" {
		t.Errorf("introspection of a refresh token = %v, want an active refresh_token", got)
	}
	inactive := object{"active": false}
	if got := introspect("x"); !cmp.Equal(got, inactive) {
		t.Errorf("introspection of an invalid token = %v, want inactive", got)
	}
	wantOAuthError(a.Post("/oauth2/introspect", form("token", p.Access)), "invalid_client")
	wantOAuthError(a.Bearer(p.Access).Post("/oauth2/introspect", form("token", p.Access)), "invalid_client")
	wantOAuthError(client.Post("/oauth2/introspect", form()), "invalid_request")
	a.Post("/oauth2/introspect", form("token", "x"), "Authorization", "bearer "+token.Access).Want(200)

	a.revoke("nonsense").Want(200)
	a.Post("/oauth2/revoke", form("token", p.Access, "token_type_hint", "access_token")).Want(200)
	if got := introspect(p.Access); !cmp.Equal(got, inactive) {
		t.Errorf("introspection of a revoked token = %v, want inactive", got)
	}
	next := decodeTokens(a.refresh(p.Refresh))
	a.revoke(next.Refresh).Want(200)
	if got := introspect(next.Access); !cmp.Equal(got, inactive) {
		t.Errorf("introspection of a token of a revoked session = %v, want inactive", got)
	}
	wantOAuthError(a.refresh(next.Refresh), "invalid_grant")
}

func TestDiscoveryDocumentsAndKeySet(t *testing.T) {
	for _, alg := range []string{"ES256", "EdDSA"} {
		a := startAuth(t, "TOKEN_ALG", alg)
		oauth := a.Get("/.well-known/oauth-authorization-server").Want(200)
		openID := a.Get("/.well-known/openid-configuration").Want(200)
		if oauth.Body != openID.Body {
			t.Error("the OAuth and OpenID Connect discovery documents differ, want the same")
		}
		// This issuer has no path.
		a.Get("/.well-known/oauth-authorization-server/auth").WantProblem(404, "issuer-unknown")
		doc := decode[object](oauth)
		for _, name := range []string{
			"issuer", "jwks_uri", "token_endpoint", "revocation_endpoint", "introspection_endpoint",
			"userinfo_endpoint",
		} {
			if text, _ := doc[name].(string); !strings.HasPrefix(text, a.URL) {
				t.Errorf("%s = %v, want a URL under the issuer", name, doc[name])
			}
		}
		keys := a.Get(strings.TrimPrefix(doc["jwks_uri"].(string), a.URL)).Want(200)
		keys.WantHeader("Cache-Control", "public, max-age=60")
		set := decode[struct{ Keys []map[string]string }](keys).Keys
		if len(set) != 1 || set[0]["alg"] != alg || set[0]["d"] != "" { // "d" would be the private key
			t.Errorf("JWKS = %v, want one public key with the configured algorithm", set)
		}
		kid := created[map[string]string](a.clientOf("root").Post("/keys/rotate", nil))["kid"]
		set = decode[struct{ Keys []map[string]string }](a.Get("/.well-known/jwks.json")).Keys
		if len(set) != 2 || set[1]["kid"] != kid {
			t.Errorf("JWKS after a rotation = %v, want the old key and the new one", set)
		}
	}
}

// Each dialect's subrequest is sent with a valid token, without a token and with an invalid one.
func TestForwardAuthInEachDialect(t *testing.T) {
	a := startAuth(t)
	p := a.logIn("bo")
	for _, dialect := range []struct {
		path    string
		headers []string
	}{
		{"/authz/ext-authz/chat/rooms", nil},
		{"/authz/auth-request", []string{
			"X-Original-URL", "https://dongne.example/chat/rooms", "X-Original-Method", "POST",
		}},
		{"/authz/traefik", []string{
			"X-Forwarded-Method", "POST", "X-Forwarded-Proto", "https",
			"X-Forwarded-Host", "dongne.example", "X-Forwarded-Uri", "/chat/rooms",
		}},
		{"/authz/caddy", []string{
			"X-Forwarded-Method", "POST", "X-Forwarded-Proto", "https",
			"X-Forwarded-Host", "dongne.example", "X-Forwarded-Uri", "/chat/rooms",
		}},
	} {
		methods := []string{"GET"}
		if dialect.headers == nil { // Envoy's subrequest has the client's method
			methods = []string{"GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"}
		}
		for _, method := range methods {
			allowed := a.Bearer(p.Access).Do(method, dialect.path, nil, dialect.headers...).Want(200)
			for name, want := range map[string]string{
				"X-Auth-Request-User": "bo", "X-Auth-Request-Email": "bo@example.com", "X-Auth-Request-Groups": "",
			} {
				if got, present := allowed.Header[name]; !present || len(got) != 1 || got[0] != want {
					t.Errorf("%s %s: %s = %q, want exactly bo's value", method, dialect.path, name, got)
				}
			}
			anonymous := a.Do(method, dialect.path, nil, dialect.headers...).Want(401)
			invalid := a.Bearer(p.Access+"x").Do(method, dialect.path, nil, dialect.headers...).Want(401)
			users := anonymous.Header.Get("X-Auth-Request-User") + invalid.Header.Get("X-Auth-Request-User")
			if users != "" || !strings.Contains(invalid.Header.Get("WWW-Authenticate"), "invalid_token") {
				t.Errorf("%s %s: the denials have the headers %v and %v, "+
					"want no user, and invalid_token in the second",
					method, dialect.path, anonymous.Header, invalid.Header)
			}
		}
	}
	bo := a.Bearer(p.Access)
	// nginx's endpoint ignores X-Forwarded-Uri, which belongs to another dialect.
	bo.Get("/authz/auth-request", "X-Forwarded-Uri", "/chat/rooms").Want(403)
	for _, path := range []string{"//../rooms", "/chat/../rooms", "/%2e/rooms"} {
		bo.Get("/authz/ext-authz" + path).Want(400) // not a redirect, which a proxy would pass on
	}
	bo.Post("/logout", nil).Want(204)
	bo.Get("/authz/ext-authz/rooms").Want(401)
}

// The test covers the import of legacy tokens, the migration stages, legacy cookies and the token
// exchange.
func TestLegacyMigrationOverHTTP(t *testing.T) {
	a := startAuth(t, "LEGACY_COOKIE", "SESSID")
	root := a.clientOf("root")
	var rows strings.Builder
	const count = 2500
	for i := range count {
		fmt.Fprintf(&rows, `{"token":"old-%d","user":%q,"expires_at":"2099-01-01T00:00:00Z"}`+"\n",
			i, []string{"ana", "bo"}[i%2])
	}
	rows.WriteString("\n" + `{"token_sha256":"` + strings.Repeat("ab", 32) +
		`","user":"nobody","expires_at":"2099-01-01T00:00:00Z"}`)
	ndjson := []string{"Content-Type", "application/x-ndjson"}
	root.Post("/migrate", rows.String(), ndjson...).Want(200).WantBody(`{"added":2500,"kept":0,"refused":1}`)
	root.Post("/migrate", rows.String(), ndjson...).Want(200).WantBody(`{"added":0,"kept":2500,"refused":1}`)
	root.Post("/migrate", `{"token":"x","user":"ana"}`, ndjson...).WantProblem(400, "line-invalid")

	stage := func(stage string) {
		t.Helper()
		root.Put("/migrate/routes/rooms", object{"stage": stage}).Want(204)
	}
	for _, s := range []string{"new", "legacy", "shadow", "dual", "new", "dual", "legacy"} {
		stage(s)
		want := "bo"
		if s == "new" {
			want = "" // the legacy cookie no longer counts
		}
		// The legacy token old-1 belongs to bo.
		a.Get("/authz/ext-authz/rooms", "Cookie", "SESSID=old-1").WantHeader("X-Auth-Request-User", want)
	}
	a.Bearer("old-1").Get("/authz/ext-authz/rooms").WantHeader("Authorization", "Bearer old-1")
	got := decode[struct {
		Stages map[string]string
		Tokens int
		Shadow map[string]int
	}](root.Get("/migrate"))
	if got.Stages["rooms"] != "legacy" || got.Tokens != count || got.Shadow["only_legacy"] != 1 {
		t.Errorf("GET /migrate = %+v, want the stage legacy, all tokens and one only_legacy result", got)
	}

	first := decodeTokens(a.exchangeLegacy("old-1"))
	if again := decodeTokens(a.exchangeLegacy("old-1")); again.Refresh != first.Refresh || first.User != "bo" {
		t.Errorf("exchanging twice gave %+v and %+v, want the same session for bo", first, again)
	}
	wantOAuthError(a.exchangeLegacy("old-none"), "invalid_grant")
	a.advance(2 * time.Minute)
	if late := decodeTokens(a.exchangeLegacy("old-1")); late.Refresh != first.Refresh {
		t.Error("a retry of the exchange minutes later got a different session, want the same")
	}
	a.refresh(first.Refresh).Want(200)
	wantOAuthError(a.exchangeLegacy("old-1"), "invalid_grant")
	stage("new")
	a.Bearer(first.Access).Get("/authz/ext-authz/rooms").Want(200)
}
