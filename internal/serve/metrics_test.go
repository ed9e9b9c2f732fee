package serve

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/internal/journal"
)

// A measured is a service with a route for its metrics.
type measured struct{ http.Handler }

func newMeasured(dir *journal.Dir, routes ...Route) measured {
	routes = append(routes, Route{Pattern: "GET /metrics", Handle: WriteMetrics})
	return measured{Wrap(slog.New(slog.DiscardHandler), dir, Handler(nil, maxBodyBytes, routes))}
}

func (m measured) send(method, path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	m.ServeHTTP(w, httptest.NewRequest(method, path, nil))
	return w
}

// wantSamples compares the lines that match a pattern, in any order.
func (m measured) wantSamples(t *testing.T, pattern string, want ...string) {
	t.Helper()
	text := m.send("GET", "/metrics").Body.String()
	got := regexp.MustCompile(`(?m)^`+pattern+`.*`).FindAllString(text, -1)
	slices.Sort(got)
	slices.Sort(want)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the samples of %s (-want +got):\n%s", pattern, diff)
	}
}

func TestNoClientCreatesASeries(t *testing.T) {
	broken := func(w http.ResponseWriter, _ *http.Request) error {
		w.WriteHeader(200)
		return fmt.Errorf("the rest is lost")
	}
	m := newMeasured(noJournals,
		Route{Pattern: "GET /rooms/{id}", Handle: returning(nil)},
		Route{Pattern: "/files/{id}/", Handle: returning(Errorf(409, "stale", ""))},
		Route{Pattern: "GET /broken", Handle: broken},
	)
	for i := range 3 {
		own := fmt.Sprint("own", i)
		m.send("GET", "/rooms/"+own)
		m.send("HEAD", "/rooms/"+own)
		m.send("GET", "/rooms/1?"+own)
		m.send("GET", "/"+own)
		m.send("GET", "//"+own)
		m.send(own, "/rooms/1")
		m.send(own, "/files/"+own+"/"+own)
		m.send("GET", "/files/"+own)
		m.send("CONNECT", "/files/"+own)
	}
	func() {
		defer func() { recover() }() // A broken connection is a panic.
		m.send("GET", "/broken")
	}()
	m.wantSamples(t, "http_requests_total",
		`http_requests_total{route="GET /rooms/{id}",status="200"} 6`,
		`http_requests_total{route="GET /rooms/{id}",status="400"} 3`,
		`http_requests_total{route="GET /broken",status="500"} 1`,
		`http_requests_total{route="/files/{id}/",status="307"} 3`,
		`http_requests_total{route="/files/{id}/",status="409"} 3`,
		`http_requests_total{route="none",status="307"} 6`,
		`http_requests_total{route="none",status="404"} 3`,
		`http_requests_total{route="none",status="405"} 3`,
	)
	m.wantSamples(t, "http_open_requests", "http_open_requests 1")
}

func TestClientThatLeavesDuringAResponseIsNoFault(t *testing.T) {
	endless := func(w http.ResponseWriter, _ *http.Request) (err error) {
		for err == nil {
			_, err = w.Write(make([]byte, 1<<16))
		}
		return err
	}
	m := newMeasured(noJournals, Route{Pattern: "GET /long", Handle: endless})
	server := httptest.NewServer(m)
	response, err := http.Get(server.URL + "/long")
	must(t, err)
	response.Body.Close()
	server.Close() // This waits for the handler.
	m.wantSamples(t, "http_requests_total", `http_requests_total{route="GET /long",status="499"} 1`)
}

func TestDurationsAndOpenRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sleep := func(_ http.ResponseWriter, r *http.Request) error {
			duration, err := time.ParseDuration(r.PathValue("duration"))
			time.Sleep(duration)
			return err
		}
		m := newMeasured(journal.NewDir("", nil), Route{Pattern: "GET /sleep/{duration}", Handle: sleep})
		for _, duration := range []string{"0s", "250ms", "500ms", "1m"} {
			go m.send("GET", "/sleep/"+duration)
		}
		synctest.Wait()
		m.wantSamples(t, "http_open_requests", "http_open_requests 4") // including the scrape
		time.Sleep(time.Hour)

		const name, labels = "http_request_duration_seconds", `{route="GET /sleep/{duration}",status="200"`
		want := []string{name + "_sum" + labels + "} 60.75", name + "_count" + labels + "} 4"}
		for count, bounds := range map[int]string{
			1: "0.0005 0.001 0.0025 0.005 0.01 0.025 0.05 0.1", 2: "0.25", 3: "0.5 1 2.5 10", 4: "+Inf",
		} {
			for bound := range strings.FieldsSeq(bounds) {
				want = append(want, fmt.Sprintf("%s_bucket%s,le=%q} %d", name, labels, bound, count))
			}
		}
		m.wantSamples(t, name+".*sleep", want...)
	})
}

func TestJournalAndProcessMetrics(t *testing.T) {
	dir := journal.NewDir(t.TempDir(), slog.New(slog.DiscardHandler))
	defer dir.Close()
	records, err := journal.Open(dir, "journal", func(string) {})
	must(t, err)
	must(t, records.Append("first"))
	must(t, records.Append("second"))
	m := newMeasured(dir)
	m.wantSamples(t, "journal_",
		"journal_syncs_total 2", fmt.Sprint("journal_written_bytes_total ", records.Size()))

	text := m.send("GET", "/metrics").Body.String()
	for _, want := range []string{`\ngo_goroutines [1-9]\d{0,3}\n`, `\ngo_memory_bytes [1-9]\d{6,9}\n`} {
		if !regexp.MustCompile(want).MatchString(text) {
			t.Errorf("the metrics lack %s:\n%s", want, text)
		}
	}
}
