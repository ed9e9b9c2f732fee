package serve

import (
	"expvar"
	"net/http"
	"net/http/pprof"
)

// DebugRoute serves Go's profiles under /debug/pprof/, and its variables at /debug/vars. They show
// the program's internals and cost CPU time, so guard must admit only operators.
func DebugRoute(guard func(HandlerFunc) HandlerFunc) Route {
	mux := http.NewServeMux()
	mux.Handle("/debug/pprof", redirectTo("pprof/"))
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	mux.Handle("/debug/vars", expvar.Handler())
	handle := func(w http.ResponseWriter, r *http.Request) error {
		mux.ServeHTTP(w, r)
		return nil
	}
	return Route{Pattern: "GET /debug/", Handle: guard(handle), Query: "debug gc seconds"}
}
