package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dongne/auth/api"
	"dongne/auth/node"
	"dongne/internal/serve"
	"dongne/internal/session"
)

// A privilege is what a credential may be used for. The privileges and their holders restate
// docs/auth.md, and do not depend on the table in package api.
type privilege int

const (
	anyone        privilege = iota // the route ignores the Authorization header
	loginOrNobody                  // a login session, or no credential
	loginOnly
	logOut
	identifyUser
	administer
	resetPasswords
	readDepartures
	introspect
)

var routePrivileges = map[privilege][]string{
	anyone: {"GET /{$}", "POST /signup", "POST /login", "POST /password/reset", "POST /password/forgotten",
		"GET /login/ways", "POST /login/by-code", "POST /login/providers/{provider}", "GET /login/callback",
		"POST /session", "POST /invitations/accept", "POST /oauth2/token", "POST /oauth2/revoke",
		"GET /.well-known/jwks.json", "GET /.well-known/openid-configuration",
		"GET /.well-known/oauth-authorization-server", "GET /.well-known/oauth-authorization-server/{path...}",
		"GET /revocations", "GET /revocations/sessions/{session}",
		"/authz/ext-authz/{path...}", "/authz/auth-request", "/authz/traefik", "/authz/caddy",
		// TestOnlyLoginAuthorizesApps checks whom these pages treat as logged in.
		"GET /authorize", "POST /authorize", "POST /consent", "GET /logout"},
	loginOrNobody: {"POST /login/code"},
	loginOnly: {"PATCH /account", "DELETE /account", "POST /password", "POST /api-keys",
		"POST /second-factor", "POST /second-factor/confirm", "DELETE /second-factor",
		"GET /identities", "POST /identities", "DELETE /identities/{identity}",
		"GET /sessions", "DELETE /sessions", "DELETE /sessions/{session}",
		"GET /consents", "DELETE /consents/{client}"},
	logOut:       {"POST /logout"},
	identifyUser: {"GET /userinfo", "POST /userinfo"},
	administer: {"GET /users", "GET /users/{user}", "DELETE /users/{user}", "PUT /users/{user}/groups",
		"PUT /users/{user}/email", "PUT /users/{user}/disabled", "DELETE /users/{user}/disabled",
		"GET /api-keys", "DELETE /api-keys/{key}", "GET /invitations", "POST /invitations",
		"DELETE /invitations/{invitation}", "GET /clients", "PUT /clients/{client}", "DELETE /clients/{client}",
		"POST /keys/rotate", "GET /events", "GET /migrate", "POST /migrate", "PUT /migrate/routes/{route}",
		"GET /health/process"},
	resetPasswords: {"POST /users/{user}/reset-code"},
	readDepartures: {"GET /departures"},
	introspect:     {"POST /oauth2/introspect"},
}

// A testCredential is one kind of credential, and the privileges that it has besides anyone.
type testCredential struct {
	name       string
	create     func(a *auth) string
	privileges []privilege
}

const allScopes = "admin introspect auth:reset auth:departures"

// startWithAllScopes starts a service in which root and the client robot have every scope of auth.
func startWithAllScopes(t *testing.T) *auth {
	robot := fmt.Sprintf(`[{"client_id":"robot","client_secret":%q,"scope":%q},`, secret, allScopes)
	a := start(t, "CLIENTS", robot+apps[1:])
	groups := strings.Fields(allScopes + " pay:write")
	a.as("root").do("PUT", "/users/root/groups", object{"groups": groups}).want(204, "")
	return a
}

// appTokens logs a user's browser in to an app that has the common secret.
func (b *browser) appTokens(client, scope string) pair {
	b.auth.t.Helper()
	to, _ := b.open("/consent", url.Values{"request": {question(client, "scope", scope)}, "answer": {"yes"}})
	return decode[pair](b.auth.nobody().redeem(client, to.Query().Get("code"), "").want(200, ""))
}

// refreshAs refreshes as a client ("" for none) with a scope ("" for all).
func (a *auth) refreshAs(client, token, scope string) answer {
	a.t.Helper()
	return a.nobody().do("POST", "/oauth2/token", url.Values{"grant_type": {"refresh_token"},
		"refresh_token": {token}, "client_id": {client}, "client_secret": {secret}, "scope": {scope}})
}

// testCredentials returns root's and robot's credentials.
func testCredentials() []testCredential {
	type create = func(*auth) string
	login := func(a *auth) string { return a.logIn("root").Access }
	narrowed := func(a *auth) string {
		return decode[pair](a.refreshAs("", a.logIn("root").Refresh, "pay:write").want(200, "")).Access
	}
	app := func(client, scope string) create {
		return func(a *auth) string {
			b := a.browser()
			b.logIn("root")
			return b.appTokens(client, scope).Access
		}
	}
	key := func(scope string, limited bool) create {
		return func(a *auth) string {
			return a.as("root").createKey(object{"scope": strings.Fields(scope), "limited": limited}).Key
		}
	}
	service := func(scope string) create {
		return func(a *auth) string {
			form := url.Values{"grant_type": {"client_credentials"}, "client_id": {"robot"},
				"client_secret": {secret}, "scope": {scope}}
			return decode[pair](a.nobody().do("POST", "/oauth2/token", form).want(200, "")).Access
		}
	}
	upstream := func(subject create) create {
		return func(a *auth) string { return a.upstreamToken(subject(a)) }
	}
	operate := func(more ...privilege) []privilege {
		return append(more, administer, resetPasswords, readDepartures, introspect)
	}
	return []testCredential{
		{"none", func(*auth) string { return "" }, []privilege{loginOrNobody}},
		{"login", login, operate(loginOrNobody, loginOnly, logOut, identifyUser)},
		{"narrowed login", narrowed, []privilege{logOut, identifyUser}},
		{"app with openid", app("board", "openid"), []privilege{logOut, identifyUser}},
		{"app with all scopes", app("board", allScopes), operate(logOut, identifyUser)},
		{"third-party app", app("shop", "openid "+allScopes), []privilege{identifyUser}},
		{"key without scope", key("", false), []privilege{identifyUser}},
		{"key with all scopes", key(allScopes, false), operate(identifyUser)},
		{"limited key for pay", key("pay:write", true), nil},
		{"limited key with admin", key("admin", true), []privilege{administer, resetPasswords, readDepartures}},
		{"service with all scopes", service(allScopes), operate()},
		{"service with auth:reset", service("auth:reset"), []privilege{resetPasswords}},
		{"service with auth:departures", service("auth:departures"), []privilege{readDepartures}},
		{"upstream of a login", upstream(login), []privilege{identifyUser}},
		{"upstream of an app", upstream(app("board", allScopes)), []privilege{identifyUser}},
		{"upstream of a key", upstream(key(allScopes, false)), []privilege{identifyUser}},
		{"upstream of a limited key", upstream(key(allScopes, true)), nil},
		{"upstream of a service", upstream(service(allScopes)), nil},
	}
}

// probe calls a route with placeholders in its path and an empty body.
func probe(c as, pattern string, headers ...string) answer {
	method, path, found := strings.Cut(pattern, " ")
	if !found {
		method, path = "GET", pattern
	}
	path = regexp.MustCompile(`\{.*\}`).ReplaceAllString(strings.TrimSuffix(path, "{$}"), "unknown")
	if strings.HasPrefix(path, "/oauth2/") {
		return c.do(method, path, url.Values{}, headers...)
	}
	if pattern == "POST /migrate" { // an empty body would succeed, although openapi.yaml requires one
		return c.do(method, path, "invalid", headers...)
	}
	return c.do(method, path, nil, headers...)
}

// cookie returns the Cookie header of a browser that holds an access token.
func (a *auth) cookie(access string) string {
	w := httptest.NewRecorder()
	api.CookiesOf(a.front.URL, "").Set(w, session.Tokens{Access: access}, false)
	return w.Result().Cookies()[0].Name + "=" + access
}

// denied reports whether a response rejects the credential, as opposed to the rest of the request.
func (a answer) denied() bool {
	var problem struct{ Code, Error string }
	_ = json.Unmarshal([]byte(a.body), &problem) // a page has no code
	codes := []string{"unauthenticated", "token-invalid", "not-a-session", "scope-missing", "invalid_client"}
	return slices.Contains(codes, problem.Code+problem.Error)
}

// TestAccess calls every route with every kind of credential, as a header and as a cookie.
func TestAccess(t *testing.T) {
	needs := map[string]privilege{}
	for needed, patterns := range routePrivileges {
		for _, pattern := range patterns {
			needs[pattern] = needed
		}
	}
	for pattern := range service(&node.Node{}, node.Config{}, api.Proxies{}).Routes {
		if _, listed := needs[pattern]; !listed {
			t.Errorf("%s: add the route to routePrivileges, and to the table in api/access.go", pattern)
		}
	}
	for _, credential := range testCredentials() {
		t.Run(credential.name, func(t *testing.T) {
			a := startWithAllScopes(t)
			token := credential.create(a)
			if credential.name == "login" { // or the checks with cookies would prove nothing
				probe(a.nobody(), "GET /sessions", "Cookie", a.cookie(token)).want(200, "")
			}
			for _, pattern := range slices.Sorted(maps.Keys(needs)) {
				allowed := needs[pattern] == anyone || slices.Contains(credential.privileges, needs[pattern])
				got := probe(as{a, token, ""}, pattern)
				if got.denied() == allowed || got.status >= 500 {
					t.Errorf("%s: %d %s; want allowed = %v", pattern, got.status, got.body, allowed)
				}
				if got.status == http.StatusNoContent { // it may have logged out
					token = credential.create(a)
				}
				if allowed || needs[pattern] == loginOrNobody { // an invalid cookie is no credential
					continue
				}
				if got := probe(a.nobody(), pattern, "Cookie", a.cookie(token)); !got.denied() {
					t.Errorf("%s with the token as a cookie: %d %s", pattern, got.status, got.body)
				}
			}
		})
	}
}

// TestRouteWithoutRow: a route that is missing from the table rejects even an administrator's login.
func TestRouteWithoutRow(t *testing.T) {
	a := start(t)
	handler := api.Handlers{Node: a.node}.Protect("GET /new", func(http.ResponseWriter, *http.Request) error { return nil })
	server, err := serve.New(t.Context(), serve.Env(vars, func(string) string { return "" }), t.Output(),
		serve.Service{Name: "auth", Verifier: a.node.Verifier(), Routes: map[string]serve.Handler{"GET /new": handler}})
	if err != nil {
		t.Fatal(err)
	}
	r, w := httptest.NewRequest("GET", "/new", nil), httptest.NewRecorder()
	r.Header.Set("Authorization", "Bearer "+a.logIn("root").Access)
	server.ServeHTTP(w, r)
	if w.Code != http.StatusForbidden {
		t.Errorf("status %d, want 403", w.Code)
	}
}

// TestOnlyLoginAuthorizesApps: the pages for browsers treat any other credential as not logged in,
// and no other credential becomes a browser's session.
func TestOnlyLoginAuthorizesApps(t *testing.T) {
	a := startWithAllScopes(t)
	for _, credential := range testCredentials() {
		token, isLogin := credential.create(a), credential.name == "login"
		b := a.browser()
		b.http.Transport = withHeader{"Authorization", "Bearer " + token}
		to, _ := b.open("/authorize?"+question("board"), nil)
		if to.Query().Has("code") != isLogin {
			t.Errorf("%s: /authorize leads to %v", credential.name, to)
		}
		to, _ = b.open("/consent", url.Values{"request": {question("shop")}, "answer": {"yes"}})
		if to.Query().Has("code") != isLogin {
			t.Errorf("%s: /consent leads to %v", credential.name, to)
		}
		a.nobody().do("POST", "/session", object{"refresh_token": token}).want(400, "refresh-token-invalid")
		before := a.lastSlot()
		b.open("/logout", url.Values{"request": {""}, "answer": {"yes"}})
		if ended := a.lastSlot() != before; ended != isLogin {
			t.Errorf("%s: the logout page ended a session: %v", credential.name, ended)
		}
	}
	b := a.browser()
	b.logIn("root")
	appRefresh := b.appTokens("board", "openid").Refresh
	a.nobody().do("POST", "/session", object{"refresh_token": appRefresh}).want(400, "refresh-token-invalid")
}

type withHeader struct{ name, value string }

func (h withHeader) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set(h.name, h.value)
	return http.DefaultTransport.RoundTrip(r)
}

// TestAdminCredentialAndItsOwner: with the scope admin, a key or an app manages other users. It
// cannot get a login of its owner or change that account, even with the owner's password.
func TestAdminCredentialAndItsOwner(t *testing.T) {
	a := startWithAllScopes(t)
	a.as("root").do("PATCH", "/account", object{"login": "boss"}).want(200, "")
	login := decode[pair](a.nobody().do("POST", "/login", object{"login": "boss", "password": passes}).want(200, ""))
	root, b := as{a, login.Access, ""}, a.browser()
	b.http.Transport = withHeader{"Authorization", "Bearer " + login.Access}
	key := root.createKey(object{"scope": []string{"admin"}})
	limited := root.createKey(object{"scope": []string{"admin"}, "limited": true})
	for i, token := range []string{key.Key, limited.Key, b.appTokens("board", "admin").Access} {
		script := as{a, token, ""}
		script.do("POST", "/users/ana/reset-code", object{}).want(201, "")
		script.do("PUT", "/users/ana/groups", object{"groups": []string{"staff"}}).want(204, "")
		script.do("POST", "/password", object{"password": passes, "new_password": other}).want(403, "not-a-session")
		script.do("DELETE", "/api-keys/"+key.Session.ID, nil).want(403, "not-a-session")
		for _, owner := range []string{"root", "Boss"} { // by id and by login
			for _, route := range []string{"POST /reset-code", "PUT /groups", "PUT /email", "PUT /disabled", "DELETE "} {
				method, path, _ := strings.Cut(route, " ")
				script.do(method, "/users/"+owner+path, object{}).want(403, "not-a-session")
			}
			const line = `{"token":"%[1]s-%[2]s-%[3]d","user":%[1]q,"expires_at":"2100-01-01T00:00:00Z"}` + "\n"
			lines := fmt.Sprintf(line, owner, owner, i) + fmt.Sprintf(line, "ana", owner, i)
			response := script.do("POST", "/migrate", lines, "Content-Type", "application/x-ndjson")
			counts := decode[map[string]int](response.want(200, ""))
			if counts["added"] != 1 || counts["refused"] != 1 {
				t.Errorf("imported sessions of %s and ana: %v, want only ana's", owner, counts)
			}
		}
	}
	root.do("POST", "/users/root/reset-code", object{}).want(201, "")
}
