package service

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dongne/geo/archive"
	"dongne/geo/demo"
	"dongne/internal/serve"
	"dongne/internal/serve/servetest"
	"dongne/internal/testsize"
)

// A nullWriter is a ResponseWriter that discards the response.
type nullWriter struct{ header http.Header }

func (w nullWriter) Header() http.Header         { return w.header }
func (w nullWriter) Write(p []byte) (int, error) { return len(p), nil }
func (w nullWriter) WriteHeader(int)             {}

// BenchmarkHTTP measures lookups, and a handler that does nothing as a baseline. It measures both
// in process and over a loopback connection. It also measures tiles and batches.
func BenchmarkHTTP(b *testing.B) {
	handler := benchService(b)
	places := make([]string, 1024)
	random := rand.New(rand.NewPCG(1, 1))
	for i := range places {
		places[i] = fmt.Sprintf("%.7f,%.7f", 127.3+random.Float64()*1.4, 35.4+random.Float64()*1.4)
	}
	b.Run("empty", func(b *testing.B) { benchRequests(b, handler, []string{"/empty"}) })
	var lookups []string
	for _, p := range places {
		lon, lat, _ := strings.Cut(p, ",")
		lookups = append(lookups, "/lookup?lon="+lon+"&lat="+lat)
	}
	b.Run("lookup", func(b *testing.B) { benchRequests(b, handler, lookups) })
	server := httptest.NewServer(handler)
	defer server.Close()
	b.Run("loopback/empty", func(b *testing.B) {
		benchLoopback(b, server.Listener.Addr().String(), []string{"/empty"})
	})
	b.Run("loopback/lookup", func(b *testing.B) { benchLoopback(b, server.Listener.Addr().String(), lookups) })
	b.Run("tile", func(b *testing.B) { benchRequests(b, handler, []string{"/tiles/all/8/218/99.mvt"}) })
	for name, layers := range map[string]string{"finest": `["block"]`, "all": `[]`} {
		b.Run("batch/"+name, func(b *testing.B) {
			body := []byte(`{"layers":` + layers + `,"points":[[` + strings.Join(places, "],[") + `]]}`)
			b.ReportAllocs()
			startCPU := testsize.CPUTime(b)
			for b.Loop() {
				r := httptest.NewRequest("POST", "http://localhost/lookup:batch", bytes.NewReader(body))
				r.Header.Set("Content-Type", "application/json")
				handler.ServeHTTP(nullWriter{http.Header{}}, r)
			}
			b.ReportMetric(float64(b.N*len(places))/(testsize.CPUTime(b)-startCPU).Seconds(), "points/cpu-s")
		})
	}
}

func benchRequests(b *testing.B, handler http.Handler, urls []string) {
	requests := make([]*http.Request, len(urls))
	for i, url := range urls {
		requests[i] = httptest.NewRequest("GET", "http://localhost"+url, nil)
	}
	b.ReportAllocs()
	defer testsize.ReportCPU(b, testsize.CPUTime(b))
	for i := 0; b.Loop(); i++ {
		handler.ServeHTTP(nullWriter{http.Header{}}, requests[i%len(requests)])
	}
}

// benchLoopback sends requests over one connection, with a minimal client.
func benchLoopback(b *testing.B, address string, urls []string) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close()
	response := make([]byte, 4096)
	defer testsize.ReportCPU(b, testsize.CPUTime(b))
	for i := 0; b.Loop(); i++ {
		fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: localhost\r\n\r\n", urls[i%len(urls)])
		if n, err := conn.Read(response); err != nil || string(response[9:12]) != "200" {
			b.Fatalf("Read: error %v, response %s; want status 200", err, response[:n])
		}
	}
}

// benchService returns geo's handler with the demo country, and with an extra route that does
// nothing.
func benchService(b *testing.B) http.Handler {
	empty := func(http.ResponseWriter, *http.Request) error { return nil }
	handler := newHandler(b, b.TempDir(), map[string]serve.Handler{"GET /empty": empty})
	country := demoFile(b, demo.Options{Seed: 1, Regions: 300, Buildings: 5000})
	geo{servetest.Serve(b, handler)}.publish("activate=true", country, archive.Done)
	return handler
}
