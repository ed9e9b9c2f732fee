// Auth: central authentication in front of every service: users and their passwords, sessions with rotating refresh tokens,
// access tokens that every service verifies by itself, revocations that reach it at once, and forward authentication for
// proxies that verify nothing.
//
//	PORT           8081       port to listen on
//	DATA_DIR       data/auth  folder of the log and its snapshots
//	STORE          file       file, or etcd://host:port,host:port[/prefix]; -h says how with users and TLS
//	ISSUER                    the URL by which clients know this service; http://127.0.0.1:PORT if empty, so set it with PORT=0
//	COOKIE_DOMAIN             domain whose hosts share one log-in, as the gateway has it
//	TOKEN_ALG      ES256      what signs access tokens: ES256 or EdDSA
//	AUTH_KEY                  a secret of 32 bytes or more that seals private keys in the log; empty: they lie open there
//	PEPPERS                   id:secret,… that passwords are hashed with, the first of them from now on
//	CLIENTS                   id:secret:scope scope,… of services that have tokens of their own, or JSON, also of apps that people log in
//	                          to: [{"client_id","client_secret","redirect_uris",…}]
//	SEED                      JSON: [{"login","password","name","email","groups"}], users to make at the start, unless they are there;
//	                          administrators have the group admin
//	LEGACY_COOKIE  session    cookie in which the older system keeps its token
//	NAME_KEPT      720h       for which nobody gets the login of a user who has left, or taken another
//	LOGIN_URL                 page where browsers log in that a proxy asks about; the gateway's if empty, or this service's own if ISSUER
//	                          does not end in /auth
//	KEY_CACHE      1m         for which verifiers keep the set of keys; a new key signs after it
//
// the ways to log in, whose settings are in node.Vars, and what every service has.
package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"embed"
	"errors"
	"fmt"
	"io"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"time"

	"dongne/auth/api"
	"dongne/auth/node"
	"dongne/auth/password"
	"dongne/auth/realm"
	"dongne/internal/backup"
	"dongne/internal/serve"
	"dongne/internal/sharedlog/store"
	"dongne/internal/token"
	"dongne/internal/web"
)

//go:embed openapi.yaml
var openapi []byte

//go:embed page.html page.css page.js
var pageFiles embed.FS

var page = web.Page(pageFiles)

const secretBytesMin = 32 // of AUTH_KEY

var vars = append(slices.Concat(serve.Common("auth", 8081), store.Vars, node.Vars),
	serve.Var{Name: "ISSUER", Help: "the URL by which clients know this service; empty: http://127.0.0.1:PORT, so set it with PORT=0"},
	serve.Var{Name: "COOKIE_DOMAIN", Help: "domain whose hosts share one log-in, as the gateway has it"},
	serve.Var{Name: "TOKEN_ALG", Default: "ES256", Help: "what signs access tokens: ES256 or EdDSA"},
	serve.Var{Name: "AUTH_KEY", Help: "a secret of 32 bytes or more that seals private keys in the log; empty: they lie open there", Secret: true},
	serve.Var{Name: "PEPPERS", Help: "id:secret,… that passwords are hashed with, the first of them from now on", Secret: true},
	serve.Var{Name: "CLIENTS", Help: `id:secret:scope scope,… of services that have tokens of their own, or JSON, also of apps that people log in to: [{"client_id","client_secret","redirect_uris",…}]`, Secret: true},
	serve.Var{Name: "SEED", Help: `users to make at the start: [{"login","password","name","email","groups"}]; administrators have the group admin`, Secret: true},
	serve.Var{Name: "LEGACY_COOKIE", Default: "session", Help: "cookie in which the older system keeps its token"},
	serve.Var{Name: "NAME_KEPT", Default: "720h", Help: "for which nobody gets the login of a user who has left, or taken another"},
	serve.Var{Name: "LOGIN_URL", Help: "page where browsers log in that a proxy asks about; empty: the gateway's, or this service's own if ISSUER does not end in /auth"},
	serve.Var{Name: "KEY_CACHE", Default: "1m", Help: "for which verifiers keep the set of keys; a new key signs after it"},
)

func main() {
	backup.MainWithCounter("auth", vars, node.NewCounter())
	serve.Main("auth: log-ins, tokens, and who may come in\n\n"+backup.Help, vars, run)
}

func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	if runtime.GOMAXPROCS(0) == 1 {
		runtime.GOMAXPROCS(2) // or nobody is answered while a password is hashed: see password.Workers
	}
	config, err := configure(getenv, stdout)
	if err != nil {
		return err
	}
	proxies, err := api.ReadProxies(getenv, config.Issuer)
	if err != nil {
		return err
	}
	n, err := node.Open(ctx, config)
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil // asked to end while it hashed the passwords of SEED
	}
	if err != nil {
		return err
	}
	return errors.Join(serve.Run(ctx, getenv, stdout, service(n, config, proxies)), n.Close())
}

func configure(getenv func(string) string, stdout io.Writer) (c node.Config, err error) {
	c = node.Config{Domain: getenv("COOKIE_DOMAIN"), Store: store.Where(getenv), Dir: getenv("DATA_DIR"), Alg: token.Alg(getenv("TOKEN_ALG")), Now: time.Now, Rand: rand.Reader,
		Issuer: strings.TrimSuffix(cmp.Or(getenv("ISSUER"), "http://127.0.0.1:"+getenv("PORT")), "/")}
	if _, err := serve.Int(getenv, "PORT", 0, 65535); err != nil { // or the error would be about ISSUER
		return c, err
	}
	if u, err := url.Parse(c.Issuer); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.RawQuery != "" || u.Fragment != "" {
		return c, fmt.Errorf("ISSUER=%q: want an http or https URL without query and fragment", c.Issuer)
	}
	if c.Alg != token.ES256 && c.Alg != token.EdDSA {
		return c, fmt.Errorf("TOKEN_ALG=%q: want ES256 or EdDSA", c.Alg)
	}
	if secret := getenv("AUTH_KEY"); secret != "" {
		if len(secret) < secretBytesMin {
			return c, fmt.Errorf("AUTH_KEY: it has %d bytes, want %d or more", len(secret), secretBytesMin)
		}
		c.Secret = []byte(secret)
	}
	var err1, err2, err3 error
	c.Clients, err1 = node.ReadClients(getenv("CLIENTS"))
	c.Hasher, err2 = peppers(getenv("PEPPERS"))
	if text := getenv("SEED"); text != "" {
		if err := serve.Unmarshal([]byte(text), &c.Seeds); err != nil {
			err3 = fmt.Errorf("SEED: %s", serve.Detail(err))
		}
	}
	var err4, err5 error
	c.KeyCache, err4 = serve.Duration(getenv, "KEY_CACHE", time.Second, time.Hour)
	c.Logger, err5 = serve.NewLogger(getenv, stdout)
	var err6 error
	c.NameKept, err6 = serve.Duration(getenv, "NAME_KEPT", 0, realm.ReservedMax)
	return c, cmp.Or(err1, err2, err3, err4, err5, err6, c.ReadWays(getenv))
}

func peppers(text string) (c password.Config, err error) {
	for i, item := range strings.Split(text, ",") {
		if text == "" {
			return c, nil
		}
		id, secret, ok := strings.Cut(item, ":")
		if !ok {
			return c, fmt.Errorf("PEPPERS: item %d is not id:secret", i+1)
		}
		if c.Peppers == nil {
			c.Peppers = map[string][]byte{}
		}
		if c.Peppers[id] != nil {
			return c, fmt.Errorf("PEPPERS: item %d has the id of another", i+1)
		}
		c.Peppers[id], c.Pepper = []byte(secret), cmp.Or(c.Pepper, id)
	}
	return c, nil
}

func service(n *node.Node, config node.Config, proxies api.Proxies) serve.Service {
	h := api.Handlers{Node: n, Cookies: api.CookiesOf(config.Issuer, config.Domain)}
	metadata := api.Metadata(config.Issuer, config.Alg)
	forward := api.Forward(n, proxies)
	routes := map[string]serve.Handler{
		"GET /{$}":                                    serve.Page(page),
		"POST /signup":                                h.SignUp,
		"POST /login":                                 h.LogIn,
		"POST /logout":                                h.LogOut,
		"POST /password":                              h.ChangePassword,
		"POST /password/reset":                        h.ResetPassword,
		"POST /password/forgotten":                    h.Forgotten,
		"GET /login/ways":                             h.Ways,
		"POST /login/code":                            h.AskCode,
		"POST /login/by-code":                         h.LogInByCode,
		"POST /login/providers/{provider}":            h.Depart,
		"GET /login/callback":                         h.Arrive,
		"GET /identities":                             h.Identities,
		"POST /identities":                            h.AddIdentity,
		"DELETE /identities/{identity}":               h.RemoveIdentity,
		"GET /sessions":                               h.Sessions,
		"DELETE /sessions":                            h.EndSessions,
		"DELETE /sessions/{session}":                  h.EndSession,
		"POST /api-keys":                              h.AddAPIKey,
		"GET /api-keys":                               h.APIKeys,
		"DELETE /api-keys/{key}":                      h.RevokeAPIKey,
		"POST /session":                               h.Keep,
		"PATCH /account":                              h.ChangeProfile,
		"DELETE /account":                             h.DeleteAccount,
		"GET /departures":                             h.Departures,
		"POST /invitations":                           h.Invite(config.Issuer),
		"GET /invitations":                            h.Invitations,
		"DELETE /invitations/{invitation}":            h.RemoveInvitation,
		"POST /invitations/accept":                    h.Accept,
		"GET /users":                                  h.Users,
		"DELETE /users/{user}":                        h.RemoveUser,
		"GET /userinfo":                               h.UserInfo,
		"POST /userinfo":                              h.UserInfo,
		"GET /authorize":                              h.Authorize,
		"POST /authorize":                             h.AuthorizeForm,
		"POST /consent":                               h.Consent,
		"GET /logout":                                 h.Leave,
		"GET /consents":                               h.Consents,
		"DELETE /consents/{client}":                   h.LeaveClient,
		"GET /clients":                                h.Clients,
		"PUT /clients/{client}":                       h.SetClient,
		"DELETE /clients/{client}":                    h.RemoveClient,
		"POST /second-factor":                         h.Enrol,
		"POST /second-factor/confirm":                 h.Confirm,
		"DELETE /second-factor":                       h.Unenrol,
		"POST /oauth2/token":                          api.Token(n),
		"POST /oauth2/revoke":                         api.Revoke(n),
		"POST /oauth2/introspect":                     api.Introspect(n),
		"GET /.well-known/jwks.json":                  api.Keys(n, config.KeyCache),
		"GET /.well-known/openid-configuration":       metadata,
		"GET /.well-known/oauth-authorization-server": metadata,
		"GET /.well-known/oauth-authorization-server/{path...}": api.MetadataBehind(config.Issuer, config.Alg),
		"GET /revocations":                    api.Revocations(n),
		"GET /revocations/sessions/{session}": h.SessionStatus,
		"/authz/ext-authz/{path...}":          forward,
		"/authz/auth-request":                 forward,
		"/authz/traefik":                      forward,
		"/authz/caddy":                        forward,
		"GET /users/{user}":                   h.User,
		"PUT /users/{user}/disabled":          h.Disable(true),
		"DELETE /users/{user}/disabled":       h.Disable(false),
		"PUT /users/{user}/groups":            h.SetGroups,
		"PUT /users/{user}/email":             h.SetEmail,
		"POST /users/{user}/reset-code":       h.AddReset,
		"POST /keys/rotate":                   h.RotateKey,
		"GET /events":                         h.Events,
		"POST /migrate":                       h.Migrate,
		"GET /migrate":                        h.Migration,
		"PUT /migrate/routes/{route}":         h.SetStage,
	}
	for pattern, handler := range routes {
		routes[pattern] = api.Handle(h.Protect(pattern, handler))
	}
	return serve.Service{Name: "auth", OpenAPI: openapi, Routes: routes, Verifier: n.Verifier(), Metrics: n.Metrics, Guard: h.Guard, AnyOrigin: true,
		Ready: n.Ready, Lost: n.Lost,
		Strict: []string{"POST /users/{user}/reset-code"},
		Quiet: []string{"/authz/ext-authz/{path...}", "/authz/auth-request", "/authz/traefik", "/authz/caddy", // and what every service asks:
			"GET /.well-known/jwks.json", "GET /.well-known/oauth-authorization-server", "GET /revocations",
			"GET /revocations/sessions/{session}"}}
}
