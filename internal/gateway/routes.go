package gateway

import (
	"bufio"
	"crypto/sha256"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"dongne/internal/serve"
)

func (g *Gateway) routes() *http.ServeMux {
	mux := serve.NewMux(g.Spec)
	mux.Handle("GET /health", serve.HandlerFunc(g.getHealth))
	mux.Handle("PUT /admin/routes/{service}/switch", g.withAdmin(g.putSwitch))
	mux.Handle("GET /metrics", g.withOperator(serve.WriteMetrics))
	debug := serve.DebugRoute(g.withOperator)
	mux.Handle(debug.Pattern, debug.Handle)
	for name, public := range g.Services {
		proxy := func(w http.ResponseWriter, r *http.Request, user string) error {
			return g.Forward(w, r, name, user)
		}
		anonymous := serve.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
			return proxy(w, r, "")
		})
		asAdmin := func(w http.ResponseWriter, r *http.Request) error {
			return proxy(w, r, g.Admin)
		}
		scrape := func(w http.ResponseWriter, r *http.Request) error {
			serve.SetLogLevel(w, slog.LevelDebug) // Prometheus would fill the log.
			return asAdmin(w, r)
		}
		prefix := "/" + name
		mux.Handle(prefix+"/", g.WithUser(proxy))
		mux.Handle("GET "+prefix+"/openapi.yaml", anonymous)
		mux.Handle("GET "+prefix+"/metrics", g.withOperator(scrape))
		mux.Handle("GET "+prefix+"/debug/", g.withOperator(asAdmin))
		for _, route := range public {
			method, path, _ := strings.Cut(route, " ")
			mux.Handle(method+" "+prefix+path, anonymous)
		}
	}
	mux.Handle("/", serve.HandlerFunc(func(http.ResponseWriter, *http.Request) error {
		return serve.Errorf(404, "not-found", "no route matches; see /openapi.yaml")
	}))
	return mux
}

// WithUser returns a handler that calls handle only if the request has a valid access token.
func (g *Gateway) WithUser(handle serve.UserHandler) serve.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) error {
		user, err := g.authenticate(w.Header(), r)
		if err != nil {
			return err
		}
		isLogout := r.URL.Path == "/auth/logout"
		if r.ContentLength != 0 && !isLogout { // A logout revokes its own token.
			r = g.withCheckedBody(r)
		}
		release := func() {}
		// A user must be able to log out a thief who uses up their limits.
		if g.IsGuarded && user != g.Admin && !isLogout {
			release, err = g.admit(w, r, user)
			if err != nil {
				return err
			}
			defer release()
		}

		onStart := func(status int) {
			if isStream(w.Header()) || status == http.StatusSwitchingProtocols {
				release() // Otherwise eight open pages would block their user.
			}
			if g.IsGuarded && isWrite(r.Method) {
				g.logWrite(r, user, status)
			}
		}
		result := &serve.Recorder{ResponseWriter: privateWriter{w, onStart}}
		serve.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
			err := handle(w, r, user)
			if p, _ := errors.AsType[serve.Problem](err); p.Code == "token-invalid" {
				w.Header().Set("WWW-Authenticate", `Bearer error="invalid_token"`)
			}
			return err
		}).ServeHTTP(result, r)
		result.Start() // An empty response is private too.
		return nil
	}
}

// withAdmin returns a handler that calls handle only for the administrator's token.
func (g *Gateway) withAdmin(handle serve.HandlerFunc) serve.HandlerFunc {
	return g.WithUser(func(w http.ResponseWriter, r *http.Request, user string) error {
		if user != g.Admin {
			return serve.ErrNotAdmin
		}
		return handle(w, r)
	})
}

// withOperator is like withAdmin, but also admits anyone with the gateway's access key.
func (g *Gateway) withOperator(handle serve.HandlerFunc) serve.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) error {
		if serve.HasToken(r) {
			return g.withAdmin(handle)(w, r)
		}
		if err := g.key.Check(r); err != nil {
			return err
		}
		return handle(w, r)
	}
}

// authenticate returns the user of the request's token. Unless the token is cached, it sends only
// that token to auth. If auth rejects it, response gets auth's challenge.
func (g *Gateway) authenticate(response http.Header, r *http.Request) (user string, err error) {
	hash := sha256.Sum256([]byte(r.Header.Get("Authorization")))
	if user := g.tokens.find(hash); user != "" {
		return user, nil
	}
	started := time.Now()
	token := http.Header{"Authorization": r.Header["Authorization"]}
	header, err := g.Call(r.Context(), "auth", "GET /authz/auth-request", token, "", nil)
	if err != nil {
		response["Www-Authenticate"] = header["Www-Authenticate"]
		return "", err
	}
	g.tokens.add(hash, header, started)
	return header.Get("X-Auth-Request-User"), nil
}

// A privateWriter keeps a user's response out of the browser's cache, where it would outlast a
// logout. It needs a [serve.Recorder] on top, so that it sees each response's WriteHeader.
type privateWriter struct {
	http.ResponseWriter
	onStart func(status int) // called before the client can see the response
}

func (w privateWriter) WriteHeader(status int) {
	if status >= 200 { // A status such as 100 only precedes the response.
		// This default cannot be set earlier, because ReverseProxy would add a service's value to it.
		if w.Header().Get("Cache-Control") == "" {
			w.Header().Set("Cache-Control", "no-store")
		}
		w.onStart(status)
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w privateWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	w.onStart(http.StatusSwitchingProtocols)
	return http.NewResponseController(w.ResponseWriter).Hijack()
}

func (w privateWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
