// Command minimal is an HTTP service in one file that uses only the standard library.
// Replace its example resource, profiles, with your own, and keep the rest.
package main

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"runtime/debug"
	"sync"
	"syscall"
	"time"
)

const (
	maxBodyBytes    = 1 << 20
	maxNameBytes    = 100
	shutdownTimeout = 15 * time.Second
)

//go:embed openapi.yaml
var openapi []byte

func main() {
	if err := run(context.Background(), os.Getenv, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run serves until ctx is canceled or a signal arrives, and then lets open requests finish.
func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()

	host := cmp.Or(getenv("HOST"), "127.0.0.1")
	port := cmp.Or(getenv("PORT"), "8000")
	listener, err := net.Listen("tcp", net.JoinHostPort(host, port))
	if err != nil {
		return fmt.Errorf("cannot use HOST=%q and PORT=%q: %w; stop any process on that port, or set PORT",
			host, port, err)
	}

	log := slog.New(slog.NewJSONHandler(stdout, nil))
	server := &http.Server{
		Handler:      newMux(log, routes(&profileAPI{})),
		ReadTimeout:  10 * time.Second,
		WriteTimeout: 30 * time.Second,
		IdleTimeout:  3 * time.Minute, // longer than a proxy's, or a request could be lost
		ErrorLog:     slog.NewLogLogger(log.Handler(), slog.LevelError),
	}
	log.Info("listening", "address", listener.Addr().String())
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}

	stop() // A second signal now exits immediately.
	log.Info("shutting down")
	shutdownCtx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	return server.Shutdown(shutdownCtx)
}

// A handler writes a successful response or returns an error. Use problemf for an error that the
// client should see. Any other error is logged, and the client receives a 500.
type handler func(http.ResponseWriter, *http.Request) error

// routes returns the whole API. A test compares it with openapi.yaml.
func routes(profiles *profileAPI) map[string]handler {
	return map[string]handler{
		"GET /health":          getHealth,
		"GET /openapi.yaml":    getOpenAPI,
		"GET /profiles/{user}": profiles.get,
		"PUT /profile":         profiles.put,
	}
}

// getHealth reports the version and commit that go build recorded from Git.
func getHealth(w http.ResponseWriter, _ *http.Request) error {
	health := map[string]string{"version": "unknown", "commit": "unknown"}
	if build, ok := debug.ReadBuildInfo(); ok {
		health["version"] = build.Main.Version
		for _, setting := range build.Settings {
			if setting.Key == "vcs.revision" {
				health["commit"] = setting.Value
			}
		}
	}
	return writeJSON(w, http.StatusOK, health)
}

func getOpenAPI(w http.ResponseWriter, _ *http.Request) error {
	w.Header().Set("Content-Type", "application/yaml")
	_, err := w.Write(openapi)
	return err
}

type profile struct {
	User string `json:"user"`
	Name string `json:"name"`
}

// profileAPI holds profiles in memory, so a restart loses them. Your database goes here.
type profileAPI struct{ byUser sync.Map }

func (p *profileAPI) get(w http.ResponseWriter, r *http.Request) error {
	found, ok := p.byUser.Load(r.PathValue("user"))
	if !ok {
		return problemf(http.StatusNotFound, "user %q has no profile", r.PathValue("user"))
	}
	return writeJSON(w, http.StatusOK, found)
}

func (p *profileAPI) put(w http.ResponseWriter, r *http.Request) error {
	// A proxy authenticates the user and sets this header. Clients must not bypass the proxy.
	user := r.Header.Get("X-Auth-Request-User")
	if user == "" {
		w.Header().Set("WWW-Authenticate", "Bearer")
		return problemf(http.StatusUnauthorized, "log in to change your profile")
	}
	var body struct{ Name string }
	if err := readJSON(r, &body); err != nil {
		return err
	}
	if body.Name == "" || len(body.Name) > maxNameBytes {
		return problemf(http.StatusBadRequest, "name must be 1 to %d bytes long", maxNameBytes)
	}
	saved := profile{User: user, Name: body.Name}
	p.byUser.Store(user, saved)
	return writeJSON(w, http.StatusOK, saved)
}

// newMux serves the routes, and responds to any other request with a 404 or 405 problem.
func newMux(log *slog.Logger, routes map[string]handler) *http.ServeMux {
	mux := http.NewServeMux()
	for pattern, h := range routes {
		mux.Handle(pattern, serve(log, h))
	}
	mux.Handle("/", serve(log, func(w http.ResponseWriter, r *http.Request) error {
		status := http.StatusNotFound // unless the path matches a route with another method
		for _, method := range []string{"GET", "POST", "PUT", "PATCH", "DELETE"} {
			if _, pattern := mux.Handler(&http.Request{Method: method, URL: r.URL}); pattern != "/" {
				status = http.StatusMethodNotAllowed
				w.Header().Add("Allow", method)
			}
		}
		return problemf(status, "no route matches %s %s", r.Method, r.URL.Path)
	}))
	return mux
}

// serve runs h with a body limit, turns its error into a response, and logs the request.
func serve(log *slog.Logger, h handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		start := time.Now()
		// If r.Body itself were replaced, net/http would wait for a rejected upload that a client
		// with "Expect: 100-continue" never sends.
		limited := *r
		limited.Body = http.MaxBytesReader(w, r.Body, maxBodyBytes)
		response := &recorder{ResponseWriter: w, status: http.StatusOK}
		err := callHandler(h, response, &limited)
		r.MultipartForm = limited.MultipartForm // so that net/http removes its temporary files
		incomplete := err != nil && response.started
		if err != nil && !response.started {
			writeProblem(response, err)
		}

		level := slog.LevelInfo
		if incomplete || response.status >= 500 {
			level = slog.LevelError
		}
		// The client's text is shortened, so that long requests cannot fill the disk.
		attrs := []any{"client", r.RemoteAddr,
			"method", fmt.Sprintf("%.20s", r.Method), "path", fmt.Sprintf("%.200s", r.URL.Path),
			"status", response.status, "bytes", response.bytes, "seconds", time.Since(start).Seconds()}
		if err != nil {
			attrs = append(attrs, "error", err)
		}
		log.Log(r.Context(), level, "request", attrs...)
		if incomplete {
			panic(http.ErrAbortHandler) // Disconnect, so that the client sees the failure.
		}
	}
}

// callHandler calls h. If h panics, it returns an error with the stack trace.
func callHandler(h handler, w http.ResponseWriter, r *http.Request) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v\n%s", value, debug.Stack())
		}
	}()
	return h(w, r)
}

// A recorder remembers whether a response has started, its status, and the size of its body.
type recorder struct {
	http.ResponseWriter
	started bool
	status  int
	bytes   int
}

func (r *recorder) WriteHeader(status int) {
	r.started, r.status = true, status
	r.ResponseWriter.WriteHeader(status)
}

func (r *recorder) Write(data []byte) (int, error) {
	r.started = true
	n, err := r.ResponseWriter.Write(data)
	r.bytes += n
	return n, err
}

// FlushError is called by http.ResponseController. A flush starts the response, even without data.
func (r *recorder) FlushError() error {
	r.started = true
	return http.NewResponseController(r.ResponseWriter).Flush()
}

// Unwrap lets http.ResponseController set deadlines.
func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// A problem is an error that the client may see, in the format of RFC 9457.
type problem struct {
	Status int    `json:"status"`
	Title  string `json:"title"`
	Detail string `json:"detail"`
}

// Error returns the text for the log. It shortens the detail, which can quote the request.
func (p problem) Error() string { return fmt.Sprintf("%.300s", p.Detail) }

func problemf(status int, format string, args ...any) problem {
	return problem{status, http.StatusText(status), fmt.Sprintf(format, args...)}
}

// writeProblem responds with err if it is a problem, and otherwise with a 500 that hides it.
func writeProblem(w http.ResponseWriter, err error) {
	p, ok := errors.AsType[problem](err)
	if !ok {
		p = problemf(http.StatusInternalServerError, "see the server's log for the cause")
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(p) // This fails only if the client is gone.
}

func readJSON(r *http.Request, value any) error {
	body, err := io.ReadAll(r.Body)
	if err == nil {
		err = json.Unmarshal(body, value)
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return problemf(http.StatusRequestEntityTooLarge, "the body exceeds %d bytes", maxBodyBytes)
	}
	if err != nil {
		return problemf(http.StatusBadRequest, "cannot read the body as JSON: %v", err)
	}
	return nil
}

func writeJSON(w http.ResponseWriter, status int, value any) error {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	return json.NewEncoder(w).Encode(value)
}
