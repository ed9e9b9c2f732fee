package journal

import (
	"cmp"
	"io"
	"net/http"
)

// These repeat package serve, because neither package imports the other.
const (
	requestIDHeader = "X-Request-Id"
	failedResponse  = `{"status":503,"code":"outcome-unknown",` +
		`"detail":"a write has failed, but may still take effect"}` + "\n"
)

// Gate returns a handler that calls [Dir.Sync] before each part of a response. After a failure,
// memory can have a record that the disk lacks, and a retry would see it as a success. The client
// then gets a 503, or a broken connection if its response has started. A status of 500 or more
// reveals no state, so it always passes.
func (d *Dir) Gate(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		gate := &gatedWriter{ResponseWriter: w, dir: d}
		next.ServeHTTP(gate, r)
		if !gate.hasStarted {
			gate.pass() // An empty response is a success too.
		}
	})
}

// A gatedWriter holds the status back until the body starts, so that both wait for the same sync.
type gatedWriter struct {
	http.ResponseWriter
	dir    *Dir
	status int

	hasStarted bool
	isReplaced bool // by failedResponse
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
		id := w.Header().Get(requestIDHeader)
		w.dir.log.Error("replacing a response with 503", "request_id", id, "error", err)
		w.isReplaced = true
		clear(w.Header())
		w.Header().Set(requestIDHeader, id)
		w.Header().Set("Content-Type", "application/problem+json")
		w.ResponseWriter.WriteHeader(503)
		io.WriteString(w.ResponseWriter, failedResponse)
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
