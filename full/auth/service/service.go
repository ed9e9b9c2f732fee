// Package service wires auth together for main.go: it reads the settings, and describes the routes
// to the server framework. Its tests use the entire service through HTTP.
package service

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"dongne/full/auth/api"
	"dongne/full/auth/node"
	"dongne/full/auth/page"
	"dongne/full/auth/password"
	"dongne/full/auth/realm"
	"dongne/full/internal/authsetup"
	"dongne/full/internal/edge/session"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/token"
)

// Vars lists the settings, which are environment variables.
var Vars = slices.Concat(serve.Common("auth", 8081), store.Vars, authsetup.Vars, node.Vars, []serve.Var{
	{Name: "ISSUER",
		Help: "public URL of auth, and the issuer of its tokens; " +
			"if unset, http://127.0.0.1:PORT is used; set it if PORT is 0 or HOST is not loopback"},
	{Name: "COOKIE_DOMAIN", Help: "domain whose hosts share one login session; must match the gateway's"},
	{Name: "TOKEN_ALG", Default: "ES256", Help: "algorithm that signs access tokens: ES256 or EdDSA"},
	{Name: "PEPPERS", Secret: true,
		Help: "secrets that are mixed into password hashes, as id:secret,…; new hashes use the first"},
	{Name: "CLIENTS", Secret: true,
		Help: "OAuth clients, either as comma-separated service accounts (id:secret:scopes, " +
			"with spaces between the scopes), or as a JSON array of services and apps: " +
			`[{"client_id","client_secret","redirect_uris",…}]`},
	{Name: "MINIAUTH_JOURNAL",
		Help: "the small auth's journal file, whose users are imported at startup; needs STORE=file"},
	{Name: "LEGACY_COOKIE", Default: "session",
		Help: "name of the cookie that holds the legacy system's token during a migration"},
	{Name: "NAME_KEPT", Default: "720h",
		Help: "how long a username stays reserved after its account is deleted or renamed"},
	{Name: "LOGIN_URL",
		Help: "login page to which forward auth redirects browsers; " +
			"if unset, dongne's login page on the host of ISSUER is used"},
	{Name: "KEY_CACHE", Default: "1m",
		Help: "how long verifiers cache the JWKS; a new signing key is used only after this time"},
})

// ReadConfig returns the node's configuration and the settings of forward auth. It fails if a
// setting is invalid.
func ReadConfig(getenv func(string) string, stdout io.Writer) (node.Config, api.Proxies, error) {
	env := serve.NewSettings(getenv)
	env.OptionalAuthURL = true // auth verifies its own tokens
	c := node.Config{
		Demo:             env.Demo(),
		Store:            store.Read(env),
		Dir:              env.String("DATA_DIR"),
		Issuer:           fmt.Sprint("http://127.0.0.1:", env.Int("PORT", 0, 65535)),
		Domain:           session.ReadDomain(env),
		Alg:              token.Alg(env.OneOf("TOKEN_ALG", "ES256", "EdDSA")),
		Hasher:           serve.Parse(env, "PEPPERS", password.ParsePeppers),
		Clients:          serve.Parse(env, "CLIENTS", node.ParseClients),
		KeyCache:         env.Duration("KEY_CACHE", time.Second, time.Hour),
		LoginReservation: env.Duration("NAME_KEPT", 0, realm.MaxReservation),
		Logger:           env.Logger(stdout),
		Now:              time.Now,
		Rand:             rand.Reader,
	}
	c.Issuer = strings.TrimSuffix(cmp.Or(env.String("ISSUER"), c.Issuer), "/")
	authsetup.Check(env, c.Dir)
	if secret := env.String("AUTH_KEY"); secret != "" {
		c.Secret = []byte(secret)
	}
	c.ReadLoginMethods(env)
	c.Seeds = serve.Parse(env, "SEED", c.ReadSeeds)
	c.MiniauthHashes = serve.Parse(env, "MINIAUTH_JOURNAL", node.ReadMiniauth)
	proxies := api.ReadProxies(env)
	return c, proxies, env.Err()
}

// Describe returns auth's routes and its options for the server framework. Every handler is wrapped
// in the credential check of api/access.go.
func Describe(openapi []byte, n *node.Node, config node.Config, proxies api.Proxies) serve.Service {
	h := api.NewHandlers(n, config)
	metadata := api.Metadata(config.Issuer, config.Alg)
	metadataWithPath := api.MetadataWithPath(config.Issuer, config.Alg)
	forward := h.Forward(proxies)
	routes := map[string]serve.Handler{
		"GET /{$}":                         serve.Page(page.HTML),
		"POST /signup":                     h.SignUp,
		"GET /login":                       h.LoginPage,
		"POST /login":                      h.LogIn,
		"POST /logout":                     h.LogOut,
		"POST /password":                   h.ChangePassword,
		"POST /password/reset":             h.ResetPassword,
		"POST /password/forgotten":         h.SendResetCode,
		"GET /login/ways":                  h.LoginMethods,
		"POST /login/code":                 h.SendLoginCode,
		"POST /login/by-code":              h.LogInByCode,
		"POST /login/providers/{provider}": h.StartSocialLogin,
		"GET /login/callback":              h.SocialLoginCallback,
		"POST /login/callback":             h.SocialLoginCallback,
		"GET /identities":                  h.Identities,
		"POST /identities":                 h.AddIdentity,
		"DELETE /identities/{identity}":    h.RemoveIdentity,

		"PUT /identities/{identity}/primary":         h.SetPrimary,
		"GET /users/{user}/identities":               h.Identities,
		"DELETE /users/{user}/identities/{identity}": h.RemoveIdentity,

		"GET /sessions":              h.Sessions,
		"DELETE /sessions":           h.EndSessions,
		"DELETE /sessions/{session}": h.EndSession,
		"POST /api-keys":             h.AddAPIKey,
		"GET /api-keys":              h.APIKeys,
		"DELETE /api-keys/{key}":     h.RevokeAPIKey,
		"POST /session":              h.Browser.HandleStart,
		"PATCH /account":             h.ChangeProfile,
		"DELETE /account":            h.DeleteAccount,
		"GET /departures":            h.Departures,
		"GET /people":                h.People,
		"GET /people/events":         h.PeopleEvents,

		"POST /invitations":                h.Invite,
		"GET /invitations":                 h.Invitations,
		"DELETE /invitations/{invitation}": h.RemoveInvitation,
		"POST /invitations/accept":         h.AcceptInvitation,
		"GET /users":                       h.Users,
		"DELETE /users/{user}":             h.RemoveUser,

		"GET /userinfo":             h.UserInfo,
		"POST /userinfo":            h.UserInfo,
		"GET /authorize":            h.Authorize,
		"POST /authorize":           h.AuthorizeForm,
		"POST /consent":             h.Consent,
		"GET /logout":               h.LogOutFromApp,
		"GET /consents":             h.Consents,
		"DELETE /consents/{client}": h.RevokeConsent,
		"GET /clients":              h.Clients,
		"PUT /clients/{client}":     h.SetClient,
		"DELETE /clients/{client}":  h.RemoveClient,

		"POST /second-factor":         h.AddSecondFactor,
		"POST /second-factor/confirm": h.ConfirmSecondFactor,
		"DELETE /second-factor":       h.RemoveSecondFactor,

		"POST /oauth2/token":      api.OAuth(h.Token),
		"POST /oauth2/revoke":     api.OAuth(h.Revoke),
		"POST /oauth2/introspect": api.OAuth(h.Introspect),

		"GET /.well-known/jwks.json":                            api.Keys(n, config.KeyCache),
		"GET /.well-known/openid-configuration":                 metadata,
		"GET /.well-known/oauth-authorization-server":           metadata,
		"GET /.well-known/oauth-authorization-server/{path...}": metadataWithPath,

		"GET /revocations":                     h.Revocations,
		"GET /revocations/sessions/{session}":  h.SessionStatus,
		"/authz/ext-authz/{path...}":           forward,
		"/authz/auth-request":                  forward,
		"/authz/traefik":                       forward,
		"/authz/caddy":                         forward,
		"/authz/groups/{groups}/{endpoint...}": forward,
		"/authz/pass-token/{endpoint...}":      forward,

		"GET /users/{user}":             h.User,
		"PUT /users/{user}/disabled":    h.Disable(true),
		"DELETE /users/{user}/disabled": h.Disable(false),
		"PUT /users/{user}/groups":      h.SetGroups,
		"PUT /users/{user}/email":       h.SetEmail,
		"POST /users/{user}/reset-code": h.AddResetCode,
		"POST /keys/rotate":             h.RotateKey,
		"GET /events":                   h.Events,
		"POST /migrate":                 h.Migrate,
		"GET /migrate":                  h.Migration,
		"PUT /migrate/routes/{route}":   h.SetStage,
	}
	for pattern, handler := range routes {
		routes[pattern] = api.Handle(h.Protect(pattern, handler))
	}
	return serve.Service{
		Name:                    "auth",
		OpenAPI:                 openapi,
		Routes:                  routes,
		Verifier:                n.Verifier(),
		Metrics:                 n.Metrics,
		Guard:                   h.Guard,
		DynamicRoutes:           map[string]serve.Handler{api.PreflightPattern: api.Preflight},
		AnyOrigin:               true,
		Ready:                   n.Ready,
		WriteFailure:            n.WriteFailure,
		RevocationCheckedRoutes: []string{"POST /users/{user}/reset-code"},
		DebugLogRoutes: []string{ // proxies and services call these constantly
			"/authz/ext-authz/{path...}", "/authz/auth-request", "/authz/traefik", "/authz/caddy",
			"/authz/groups/{groups}/{endpoint...}", "/authz/pass-token/{endpoint...}",
			"GET /.well-known/jwks.json", "GET /.well-known/oauth-authorization-server",
			"GET /revocations", "GET /revocations/sessions/{session}",
		},
	}
}
