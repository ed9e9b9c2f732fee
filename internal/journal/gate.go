package journal

import "net/http"

// Gate returns a handler that breaks the connection instead of responding after a journal has
// failed. Memory can then have a record that the disk lacks, and a retry would see it as a success.
// Only a status of 500 or more still passes.
func (d *Dir) Gate(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		gate := &gatedWriter{ResponseWriter: w, dir: d}
		next.ServeHTTP(gate, r)
		gate.check() // An empty response is a success too.
	})
}

type gatedWriter struct {
	http.ResponseWriter
	dir    *Dir
	status int
}

func (w *gatedWriter) check() {
	if w.status < 500 && w.dir.Err() != nil {
		panic(http.ErrAbortHandler)
	}
}

func (w *gatedWriter) WriteHeader(status int) {
	if status >= 200 { // A proxy sends an interim status from a goroutine that must not panic.
		w.status = status
		w.check()
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *gatedWriter) Write(data []byte) (int, error) {
	w.check()
	return w.ResponseWriter.Write(data)
}

func (w *gatedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
