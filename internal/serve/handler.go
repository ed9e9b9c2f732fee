package serve

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"dongne/internal/journal"
)

// A Route is one operation of a service's API.
type Route struct {
	Pattern string // as for http.ServeMux
	Handle  HandlerFunc
	Query   string // the names of the allowed query parameters, separated by spaces
}

// NewMux serves spec at /openapi.yaml, and a redirect to that from /. To replace the redirect, add
// "GET /{$}".
func NewMux(spec []byte) *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("/{$}", redirectTo("openapi.yaml"))
	mux.HandleFunc("GET /openapi.yaml", func(w http.ResponseWriter, _ *http.Request) {
		// The spec is public, so a viewer on any origin may read it.
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.Write(spec) // as text/plain, because a browser would download application/yaml
	})
	return mux
}

// redirectTo keeps a path relative, unlike http.Redirect, because a proxy may add a prefix.
func redirectTo(path string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", path)
		w.WriteHeader(302)
	}
}

// Handler adds the routes to [NewMux], and limits their bodies. It adds "GET /health", unless the
// routes have their own.
func Handler(spec []byte, maxBodyBytes int64, routes []Route) http.Handler {
	var stuck stuckHandlers
	mux := NewMux(spec)
	health := func(w http.ResponseWriter, _ *http.Request) error { return WriteHealth(w, nil) }
	for _, route := range routes {
		if route.Pattern == healthPattern {
			health = route.Handle
		} else {
			mux.Handle(route.Pattern, stuck.watch(route.call))
		}
	}
	mux.Handle(healthPattern, stuck.checkBefore(stuck.watch(health)))
	// This limits the body in a copy of the request. If Body itself were replaced, net/http would
	// wait for a rejected upload that a client with "Expect: 100-continue" never sends.
	return http.MaxBytesHandler(RecordRoutes(mux), maxBodyBytes)
}

// call checks the query, so that no parameter is ignored, and runs the handler.
func (route Route) call(w http.ResponseWriter, r *http.Request) error {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return Errorf(400, "query-invalid", "%v", err)
	}
	for name, values := range query {
		if len(values) > 1 || !slices.Contains(strings.Fields(route.Query), name) {
			return Errorf(400, "query-invalid", "%q is repeated or is not supported; remove it", name)
		}
	}
	return route.Handle(w, r)
}

// WriteJSON responds with a status and a value.
func WriteJSON(w http.ResponseWriter, status int, value any) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return writeEncoded(w, status, body)
}

func writeEncoded(w http.ResponseWriter, status int, body []byte) error {
	body = append(body, '\n')
	w.Header().Set("Content-Type", "application/json")
	// Without a length, the gateway's proxy would flush each part of a long body, as for a stream.
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	_, err := w.Write(body)
	return err
}

// NoContent responds with 204 if err is nil, and returns err.
func NoContent(w http.ResponseWriter, err error) error {
	if err == nil {
		w.WriteHeader(204)
	}
	return err
}

// A Problem is an error for the client, in the format of RFC 9457. Journals store it too.
type Problem struct {
	Status int    `json:"status"`
	Code   string `json:"code"`
	Detail string `json:"detail"`
}

// Error returns the text for the log. It shortens the detail, which can quote the request.
func (p Problem) Error() string { return fmt.Sprintf("%d %s: %.300s", p.Status, p.Code, p.Detail) }

// Errorf returns a Problem whose detail is formatted as by fmt.Sprintf.
func Errorf(status int, code, format string, args ...any) Problem {
	return Problem{status, code, fmt.Sprintf(format, args...)}
}

// problemOf returns what the client may learn about an error.
func problemOf(err error) Problem {
	if p, ok := errors.AsType[Problem](err); ok {
		return p
	}
	if errors.Is(err, journal.ErrFailed) { // Unlike after a 500, a client should repeat the request.
		return Errorf(503, "outcome-unknown", "a write has failed, but may still take effect")
	}
	return Errorf(500, "internal", "see the server's log for the cause")
}

// A HandlerFunc writes a response or returns an error. The client sees only a [Problem]. Any other
// error or a panic becomes a 500, and the log gets its text.
type HandlerFunc func(http.ResponseWriter, *http.Request) error

// ServeHTTP calls h, and responds with its error. If the response has started, it is too late for
// that, so it breaks the connection.
func (h HandlerFunc) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	result := &Recorder{ResponseWriter: w}
	err := h.call(result, r)
	if err == nil {
		return
	}
	if result.Status != 0 {
		logLineOf(w).err = err
		panic(http.ErrAbortHandler)
	}
	writeError(w, err)
}

func writeError(w http.ResponseWriter, err error) {
	logLineOf(w).err = err
	p := problemOf(err)
	w.Header().Set("Content-Type", "application/problem+json")
	w.Header().Set("Cache-Control", "no-store") // The handler may have set one for its success.
	w.WriteHeader(p.Status)
	json.NewEncoder(w).Encode(p)
}

// call turns a panic into an error, unless the panic is meant to break the connection.
func (h HandlerFunc) call(w http.ResponseWriter, r *http.Request) (err error) {
	defer func() {
		value := recover()
		if value == http.ErrAbortHandler {
			panic(value)
		}
		if value != nil {
			err = fmt.Errorf("panic: %v\n%s", value, debug.Stack())
		}
	}()
	return h(w, r)
}
