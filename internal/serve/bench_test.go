package serve

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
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

// BenchmarkShip measures the cost of shipping a log line to LOGS_URL, for a single Write and for an
// entire request.
func BenchmarkShip(b *testing.B) {
	logs := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
	}))
	defer logs.Close()
	base, err := url.Parse(logs.URL)
	if err != nil {
		b.Fatal(err)
	}
	s := Ship(base, "", "chat", io.Discard)
	defer s.Close()
	b.Run("line", func(b *testing.B) {
		line := []byte(
			`{"time":"2026-01-02T12:00:00.123456789Z","level":"INFO","msg":"request","method":"GET","route":"GET /rooms/{room}",` +
				`"status":200,"bytes":11,"duration_ms":0.003,"trace_id":"0123456789abcdef0123456789abcdef","user":"minji"}` + "\n")
		b.ReportAllocs()
		for b.Loop() {
			s.Write(line)
		}
	})
	b.Run("request", func(b *testing.B) { inProcess(b, frameworkHandler(b, s)) })
	b.ReportMetric(float64(s.dropped.Load()), "dropped")
}

func BenchmarkDecode(b *testing.B) {
	body := []byte(
		`{"text":"안녕하세요, 아직 판매 중인가요?","attachments":[{"url":"https://example.com/a.jpg","size":12345}],"labels":{"a":"b"}}`)
	b.SetBytes(int64(len(body)))
	b.ReportAllocs()
	for range b.N {
		var m message
		if err := Unmarshal(body, &m); err != nil {
			b.Fatal(err)
		}
	}
}
