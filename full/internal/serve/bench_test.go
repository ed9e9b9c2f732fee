package serve

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// nullWriter is a ResponseWriter that discards everything.
type nullWriter struct{ header http.Header }

func (w nullWriter) Header() http.Header         { return w.header }
func (w nullWriter) Write(p []byte) (int, error) { return len(p), nil }
func (w nullWriter) WriteHeader(int)             {}

var benchBody = []byte(`{"ok":true}`)

func bareHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /rooms/{room}", func(w http.ResponseWriter, r *http.Request) { w.Write(benchBody) })
	return mux
}

func frameworkHandler(b *testing.B, stdout io.Writer) http.Handler {
	s, err := New(b.Context(), env(), stdout, Service{Routes: map[string]Handler{
		"GET /rooms/{room}": func(w http.ResponseWriter, r *http.Request) error {
			_, err := w.Write(benchBody)
			return err
		},
	}})
	if err != nil {
		b.Fatal(err)
	}
	return s
}

// inProcess times requests without a network.
func inProcess(b *testing.B, h http.Handler) {
	r := httptest.NewRequest("GET", "http://localhost/rooms/a", nil)
	r.Header.Set("User-Agent", "bench")
	r.Header.Set("Accept-Encoding", "gzip")
	b.ReportAllocs()
	b.ResetTimer()
	for range b.N {
		h.ServeHTTP(nullWriter{http.Header{}}, r)
	}
}

// overLoopback times the requests of one client over a keep-alive connection.
func overLoopback(b *testing.B, h http.Handler) {
	srv := httptest.NewServer(h)
	defer srv.Close()
	b.ReportAllocs()
	b.ResetTimer()
	for range b.N {
		resp, err := http.Get(srv.URL + "/rooms/a")
		if err != nil {
			b.Fatal(err)
		}
		io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
	}
}

// BenchmarkShell measures the overhead of the server framework (tracing, limits, access log and
// metrics) compared with a bare http.ServeMux.
func BenchmarkShell(b *testing.B) {
	for _, kind := range []struct {
		name string
		run  func(*testing.B, http.Handler)
	}{{"in-process", inProcess}, {"loopback", overLoopback}} {
		var bare float64
		b.Run(kind.name+"/bare", func(b *testing.B) {
			kind.run(b, bareHandler())
			bare = float64(b.Elapsed().Nanoseconds()) / float64(b.N)
		})
		b.Run(kind.name+"/shell", func(b *testing.B) {
			kind.run(b, frameworkHandler(b, io.Discard))
			withFramework := float64(b.Elapsed().Nanoseconds()) / float64(b.N)
			if bare > 0 {
				b.ReportMetric(withFramework/bare, "x-bare")
				b.ReportMetric(withFramework-bare, "ns-more/op")
			}
		})
	}
}
