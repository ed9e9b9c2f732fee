package serve

import (
	"cmp"
	"net/http"

	"dongne/internal/journal"
)

// withGate returns a handler that calls [journal.Dir.Sync] before each part of a response. After a
// failure, memory can have a record that the disk lacks, and a retry would see it as a success. The
// client then gets a 503, or a broken connection if its response has started. A status of 500 or
// more reveals no state, so it always passes.
func withGate(dir *journal.Dir, next http.Handler) HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) error {
		gate := &gatedWriter{ResponseWriter: w, dir: dir}
		next.ServeHTTP(gate, r)
		if !gate.hasStarted {
			gate.pass() // An empty response is a success too.
		}
		return nil
	}
}

// A gatedWriter holds the status back until the body starts, so that both wait for the same sync.
type gatedWriter struct {
	http.ResponseWriter
	dir    *journal.Dir
	status int

	hasStarted bool
	isReplaced bool // by a 503
}

// pass waits for the disk, starts the response, and reports whether the handler's body may follow.
func (w *gatedWriter) pass() bool {
	if w.isReplaced {
		return false
	}
	var err error
	if w.status < 500 {
		err = w.dir.Sync()
	}
	switch {
	case err != nil && w.hasStarted:
		panic(http.ErrAbortHandler)
	case err != nil:
		w.isReplaced = true
		clear(w.Header())
		writeError(w.ResponseWriter, err)
	case !w.hasStarted && w.status != 0:
		w.ResponseWriter.WriteHeader(w.status)
	}
	w.hasStarted = true
	return err == nil
}

func (w *gatedWriter) WriteHeader(status int) {
	if status < 200 { // An interim status reveals no state.
		w.ResponseWriter.WriteHeader(status)
		return
	}
	w.status = cmp.Or(w.status, status)
}

func (w *gatedWriter) Write(data []byte) (int, error) {
	if !w.pass() {
		return len(data), nil // After an error, the handler would break the connection.
	}
	return w.ResponseWriter.Write(data)
}

// FlushError is called by http.ResponseController.
func (w *gatedWriter) FlushError() error {
	if !w.hasStarted {
		w.pass()
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

func (w *gatedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
