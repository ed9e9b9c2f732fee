package service

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dongne/full/auth/api"
	"dongne/full/auth/node"
	"dongne/full/internal/edge/session"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
)

// A privilege is a group of routes that a credential is allowed to call. The privileges, and the
// credentials that have them, restate docs/auth-credentials.md. They deliberately do not depend on
// the table in package api.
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
	lookUpPeople
	introspect
)

var routePrivileges = map[privilege][]string{
	anyone: {
		"GET /{$}", "POST /signup", "POST /password/reset", "POST /password/forgotten",
		"GET /login", "POST /login", "GET /login/ways", "POST /login/by-code",
		"POST /login/providers/{provider}", "GET /login/callback", "POST /login/callback",
		"POST /session", "POST /invitations/accept", "POST /oauth2/token", "POST /oauth2/revoke",
		"GET /.well-known/jwks.json", "GET /.well-known/openid-configuration",
		"GET /.well-known/oauth-authorization-server", "GET /.well-known/oauth-authorization-server/{path...}",
		"GET /revocations", "GET /revocations/sessions/{session}",
		"/authz/ext-authz/{path...}", "/authz/auth-request", "/authz/traefik", "/authz/caddy",
		"/authz/groups/{groups}/{endpoint...}", "/authz/pass-token/{endpoint...}",
		// These pages accept any credential. TestOnlyLoginAuthorizesApps checks which credentials
		// they treat as logged in.
		"GET /authorize", "POST /authorize", "POST /consent", "GET /logout",
	},
	loginOrNobody: {"POST /login/code"},
	loginOnly: {"PATCH /account", "DELETE /account", "POST /password", "POST /api-keys",
		"POST /second-factor", "POST /second-factor/confirm", "DELETE /second-factor",
		"GET /identities", "POST /identities", "DELETE /identities/{identity}",
		"PUT /identities/{identity}/primary",
		"GET /sessions", "DELETE /sessions", "DELETE /sessions/{session}",
		"GET /consents", "DELETE /consents/{client}"},
	logOut:       {"POST /logout"},
	identifyUser: {"GET /userinfo", "POST /userinfo"},
	administer: {"GET /users", "GET /users/{user}", "DELETE /users/{user}", "PUT /users/{user}/groups",
		"PUT /users/{user}/email", "PUT /users/{user}/disabled", "DELETE /users/{user}/disabled",
		"GET /users/{user}/identities", "DELETE /users/{user}/identities/{identity}",
		"GET /api-keys", "DELETE /api-keys/{key}", "GET /invitations", "POST /invitations",
		"DELETE /invitations/{invitation}", "GET /clients", "PUT /clients/{client}", "DELETE /clients/{client}",
		"POST /keys/rotate", "GET /events", "GET /migrate", "POST /migrate", "PUT /migrate/routes/{route}",
		"GET /health/process"},
	resetPasswords: {"POST /users/{user}/reset-code"},
	readDepartures: {"GET /departures", "GET /people/events"},
	lookUpPeople:   {"GET /people"},
	introspect:     {"POST /oauth2/introspect"},
}

// A testCredential is one kind of credential and its privileges. Every credential also has the
// "anyone" privilege, which is not listed.
type testCredential struct {
	name       string
	create     func(a *testServer) string
	privileges []privilege
}

const allScopes = "admin introspect auth:reset auth:departures"

// startWithAllScopes starts a service in which the user "root" and the client "robot" have every
// scope that auth checks.
func startWithAllScopes(t *testing.T) *testServer {
	robot := fmt.Sprintf(`[{"client_id":"robot","client_secret":%q,"scope":%q},`, clientSecret, allScopes)
	// Insert robot at the start of the JSON array in appClients.
	a := startAuth(t, "CLIENTS", robot+appClients[1:])
	groups := strings.Fields(allScopes + " pay:write")
	a.clientOf("root").Put("/users/root/groups", object{"groups": groups}).Want(204)
	return a
}

// appTokens logs the browser's user in to an app whose secret is clientSecret, and returns the
// app's tokens.
func (b *browser) appTokens(client, scope string) tokenResponse {
	b.T.Helper()
	to := b.submitDialog("/consent", authQuery(client, "scope", scope), "yes")
	return decodeTokens(b.server.redeem(client, to.Query().Get("code"), ""))
}

// refreshAs sends a refresh request on behalf of a client. If the client is "", the request names
// no client. If the scope is "", the request asks for the session's full scope.
func (a *testServer) refreshAs(client, token, scope string) reply {
	return a.refresh(token, "client_id", client, "client_secret", clientSecret, "scope", scope)
}

// testCredentials returns one credential of each kind. Most belong to root or robot.
func testCredentials() []testCredential {
	type create = func(*testServer) string
	login := func(a *testServer) string { return a.logIn("root").Access }
	narrowed := func(a *testServer) string {
		return decodeTokens(a.refreshAs("", a.logIn("root").Refresh, "pay:write")).Access
	}
	app := func(client, scope string) create {
		return func(a *testServer) string {
			b := a.browserOf("root")
			return b.appTokens(client, scope).Access
		}
	}
	key := func(scope string, limited bool) create {
		return func(a *testServer) string {
			return createKey(a.clientOf("root"), object{"scope": strings.Fields(scope), "limited": limited}).Key
		}
	}
	service := func(scope string) create {
		return func(a *testServer) string { return a.serviceToken("robot", scope) }
	}
	upstream := func(subject create) create {
		return func(a *testServer) string { return a.upstreamToken(subject(a)) }
	}
	// formerAdmin returns a function that makes ana an administrator, creates a credential for her,
	// and then takes away her rights. Root does the last step by sending the given body with PUT to
	// "/users/ana/" followed by the given path.
	formerAdmin := func(
		createCredential func(a *testServer, ana tokenResponse) string, path string, body any,
	) create {
		return func(a *testServer) string {
			root := a.clientOf("root")
			root.Delete("/users/ana/disabled").Want(204)
			setGroups(root, "ana", strings.Fields(allScopes)...)
			token := createCredential(a, a.logIn("ana"))
			root.Put("/users/ana/"+path, body).Want(204)
			return token
		}
	}
	ownLogin := func(_ *testServer, ana tokenResponse) string { return ana.Access }
	keyToken := func(a *testServer, ana tokenResponse) string {
		key := createKey(a.Bearer(ana.Access), object{"scope": strings.Fields(allScopes)})
		return decodeTokens(a.refresh(key.Key)).Access
	}
	noGroups := object{"groups": []string{}}
	adminPrivilegesAnd := func(others ...privilege) []privilege {
		return append(others, administer, resetPasswords, readDepartures, lookUpPeople, introspect)
	}
	return []testCredential{
		{"none", func(*testServer) string { return "" }, []privilege{loginOrNobody}},
		{"login", login, adminPrivilegesAnd(loginOrNobody, loginOnly, logOut, identifyUser)},
		{"demoted administrator", formerAdmin(ownLogin, "groups", noGroups),
			[]privilege{loginOrNobody, loginOnly, logOut, identifyUser, lookUpPeople}},
		{"key of a demoted administrator", formerAdmin(keyToken, "groups", noGroups),
			[]privilege{identifyUser, lookUpPeople}},
		{"disabled administrator", formerAdmin(ownLogin, "disabled", nil), nil},
		{"narrowed login", narrowed, []privilege{logOut, identifyUser, lookUpPeople}},
		{"app with openid", app("board", "openid"), []privilege{logOut, identifyUser, lookUpPeople}},
		{"app with all scopes", app("board", allScopes), adminPrivilegesAnd(logOut, identifyUser)},
		{"third-party app", app("shop", "openid "+allScopes), []privilege{identifyUser}},
		{"key without scope", key("", false), []privilege{identifyUser, lookUpPeople}},
		{"key with all scopes", key(allScopes, false), adminPrivilegesAnd(identifyUser)},
		{"limited key for pay", key("pay:write", true), []privilege{lookUpPeople}},
		{"limited key for resets", key("auth:reset", true), []privilege{resetPasswords}},
		{"limited key with admin", key("admin", true),
			[]privilege{administer, resetPasswords, readDepartures, lookUpPeople}},
		{"service with all scopes", service(allScopes), adminPrivilegesAnd()},
		{"service with auth:reset", service("auth:reset"), []privilege{resetPasswords, lookUpPeople}},
		{"service with auth:departures", service("auth:departures"),
			[]privilege{readDepartures, lookUpPeople}},
		{"upstream of a login", upstream(login), []privilege{identifyUser, lookUpPeople}},
		{"upstream of an app", upstream(app("board", allScopes)), []privilege{identifyUser, lookUpPeople}},
		{"upstream of a key", upstream(key(allScopes, false)), []privilege{identifyUser, lookUpPeople}},
		{"upstream of a limited key", upstream(key(allScopes, true)), nil},
		{"upstream of a service", upstream(service(allScopes)), []privilege{lookUpPeople}},
	}
}

// callRoute calls a route with placeholders in its path and an empty body.
func callRoute(c servetest.Client, pattern string, headers ...string) reply {
	method, path, found := strings.Cut(pattern, " ")
	if !found {
		method, path = "GET", pattern
	}
	path = regexp.MustCompile(`\{.*?\}`).ReplaceAllString(strings.TrimSuffix(path, "{$}"), "unknown")
	if strings.HasPrefix(path, "/oauth2/") {
		return c.Do(method, path, form(), headers...)
	}
	if pattern == "GET /people/events" { // a valid request would never end
		return c.Do(method, path+"?invalid", nil, headers...)
	}
	if pattern == "POST /migrate" { // an empty body would succeed, although openapi.yaml requires one
		return c.Do(method, path, "invalid", headers...)
	}
	return c.Do(method, path, nil, headers...)
}

// cookies returns the Cookie header of a browser that holds the given tokens. If domain is "", the
// cookies are host-only. If secure is true, they are the cookies of an HTTPS site.
func (a *testServer) cookies(cookieTokens session.Tokens, domain string, secure bool) string {
	w := httptest.NewRecorder()
	browser := session.Manager{Issuer: func() string { return a.URL }, Domain: domain}
	browser.CookiesAt(session.Site{Host: domain, Secure: secure}).Set(w, cookieTokens)
	var pairs []string
	for _, c := range w.Result().Cookies() {
		pairs = append(pairs, c.Name+"="+c.Value)
	}
	return strings.Join(pairs, "; ")
}

// denied reports whether a response rejects the request's credential. It returns false for a
// success, and for an error about any other part of the request.
func denied(r reply) bool {
	codes := []string{"unauthenticated", "token-invalid", "not-a-session", "scope-missing", "invalid_client"}
	return slices.Contains(codes, errorCode(r))
}

// Each credential is sent both as a header and as a cookie.
func TestEveryRouteWithEveryCredential(t *testing.T) {
	needs := map[string]privilege{}
	for needed, patterns := range routePrivileges {
		for _, pattern := range patterns {
			needs[pattern] = needed
		}
	}
	for pattern := range Describe(nil, &node.Node{}, node.Config{}, api.Proxies{}).Routes {
		if _, listed := needs[pattern]; !listed {
			t.Errorf("%s: add the route to routePrivileges, and to the table in api/access.go", pattern)
		}
	}
	for _, credential := range testCredentials() {
		t.Run(credential.name, func(t *testing.T) {
			a := startWithAllScopes(t)
			token := credential.create(a)
			// Confirm that a valid cookie works, or the cookie checks below would prove nothing.
			if credential.name == "login" {
				cookie := a.cookies(session.Tokens{Access: token}, "", false)
				callRoute(a.Client, "GET /sessions", "Cookie", cookie).Want(200)
			}
			for _, pattern := range slices.Sorted(maps.Keys(needs)) {
				if strings.HasPrefix(pattern, "/authz/") {
					continue // forward auth checks the proxy's client instead; see forward_test.go
				}
				allowed := needs[pattern] == anyone || slices.Contains(credential.privileges, needs[pattern])
				got := callRoute(a.Bearer(token), pattern)
				if denied(got) == allowed || got.Status >= 500 {
					t.Errorf("%v; want allowed = %v", got, allowed)
				}
				if got.Status == http.StatusNoContent { // the route may have revoked the credential
					token = credential.create(a)
				}
				// An invalid cookie counts as no credential, which loginOrNobody routes accept.
				if allowed || needs[pattern] == loginOrNobody {
					continue
				}
				cookie := a.cookies(session.Tokens{Access: token}, "", false)
				if got := callRoute(a.Client, pattern, "Cookie", cookie); !denied(got) {
					t.Errorf("with the token as a cookie: %v; want a denial", got)
				}
			}
		})
	}
}

// A route that is missing from the table in api/access.go rejects even an administrator's login.
func TestRouteWithoutRuleRejectsEveryone(t *testing.T) {
	a := startAuth(t)
	handler := api.Handlers{Node: a.node}.Protect("GET /new",
		func(http.ResponseWriter, *http.Request) error { return nil })
	server := must(serve.New(t.Context(), getenv(nil), t.Output(),
		serve.Service{Name: "auth", Verifier: a.node.Verifier(),
			Routes: map[string]serve.Handler{"GET /new": handler}}))
	servetest.Serve(t, server).Bearer(a.logIn("root").Access).Get("/new").Want(403)
}

// The pages for browsers treat a caller as logged in only if the credential is a login session. No
// other credential can be turned into a browser's session cookies.
func TestOnlyLoginAuthorizesApps(t *testing.T) {
	a := startWithAllScopes(t)
	for _, credential := range testCredentials() {
		token, isLogin := credential.create(a), slices.Contains(credential.privileges, loginOnly)
		b := a.browser()
		b.Client = b.Bearer(token)
		redirect := b.authorize("board")
		if redirect.Query().Has("code") != isLogin {
			t.Errorf("%s: /authorize redirects to %v, want a code only for a login session",
				credential.name, redirect)
		}
		redirect = b.submitDialog("/consent", authQuery("shop"), "yes")
		if redirect.Query().Has("code") != isLogin {
			t.Errorf("%s: /consent redirects to %v, want a code only for a login session",
				credential.name, redirect)
		}
		a.Post("/session", object{"refresh_token": token}).WantProblem(400, "refresh-token-invalid")
		before := a.lastSlot()
		b.submitDialog("/logout", "", "yes")
		if ended := a.lastSlot() != before; ended != isLogin {
			t.Errorf("%s: the logout page ended a session = %v, want that only for a login session",
				credential.name, ended)
		}
	}
	b := a.browserOf("root")
	appRefresh := b.appTokens("board", "openid").Refresh
	a.Post("/session", object{"refresh_token": appRefresh}).WantProblem(400, "refresh-token-invalid")
}

// With the admin scope, a key or an app can manage other users. It cannot obtain a login session
// for its own owner or change the owner's account, even with the owner's password.
func TestAdminCredentialCannotChangeItsOwner(t *testing.T) {
	a := startWithAllScopes(t)
	a.clientOf("root").Patch("/account", object{"login": "boss"}).Want(200)
	login := decodeTokens(a.tryLogIn("boss", testPassword))
	root, b := a.Bearer(login.Access), a.browser()
	b.Client = b.Bearer(login.Access)
	key := createKey(root, object{"scope": []string{"admin"}})
	limited := createKey(root, object{"scope": []string{"admin"}, "limited": true})
	for i, token := range []string{key.Key, limited.Key, b.appTokens("board", "admin").Access} {
		script := a.Bearer(token)
		script.Post("/users/ana/reset-code", object{}).Want(201)
		script.Put("/users/ana/groups", object{"groups": []string{"staff"}}).Want(204)
		script.Post("/password", object{"password": testPassword, "new_password": otherPassword}).
			WantProblem(403, "not-a-session")
		script.Delete("/api-keys/"+key.Session.ID).WantProblem(403, "not-a-session")
		for _, owner := range []string{"root", "Boss"} { // by id and by login
			for _, route := range []string{
				"POST /reset-code", "PUT /groups", "PUT /email", "PUT /disabled",
				"DELETE ", // deletes the user
				"DELETE /identities/unknown",
			} {
				method, path, _ := strings.Cut(route, " ")
				script.Do(method, "/users/"+owner+path, object{}).WantProblem(403, "not-a-session")
			}
			line := func(user string) string {
				token := fmt.Sprintf("%s-%s-%d", user, owner, i) // unique in this test
				return fmt.Sprintf(`{"token":%q,"user":%q,"expires_at":"2100-01-01T00:00:00Z"}`+"\n", token, user)
			}
			lines := line(owner) + line("ana")
			response := script.Post("/migrate", lines, "Content-Type", "application/x-ndjson")
			counts := decode[map[string]int](response)
			if counts["added"] != 1 || counts["refused"] != 1 {
				t.Errorf("imported sessions of %s and ana: %v, want only ana's", owner, counts)
			}
		}
	}
	root.Post("/users/root/reset-code", object{}).Want(201)
}
