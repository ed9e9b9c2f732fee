package serve

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"dongne/internal/journal"
)

func TestGateHidesTheStateAfterAFailure(t *testing.T) {
	const replaced = `complete 503 {"status":503,"code":"outcome-unknown",` +
		`"detail":"a write has failed, but may still take effect"}` + "\n"
	for name, test := range map[string]struct {
		before, after func(http.ResponseWriter)
		want          string
	}{
		"empty":    {after: nothing, want: replaced},
		"success":  {after: respond(201, "a"), want: replaced},
		"conflict": {after: respond(409, ""), want: replaced},
		"flush":    {after: flush, want: replaced},
		"status":   {respond(201, ""), write, replaced},
		"twice":    {after: func(w http.ResponseWriter) { write(w); write(w) }, want: replaced},
		"stream":   {respond(200, "a"), write, "broken 200 a"},
		"flushed":  {flush, write, "broken 200 "},
		"complete": {respond(201, "a"), nothing, "complete 201 a"},
		"failure":  {after: respond(500, "a"), want: "complete 500 a"},
	} {
		var log strings.Builder
		dir, w := journal.NewDir(t.TempDir(), discard), httptest.NewRecorder()
		failing := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "1")
			if test.before != nil {
				test.before(w)
			}
			dir.Close() // It now fails as after a disk's error.
			test.after(w)
		})
		handler := Wrap(slog.New(slog.NewJSONHandler(&log, nil)), dir, failing)
		outcome := "broken"
		func() {
			defer func() { recover() }()
			handler.ServeHTTP(w, get("/"))
			outcome = "complete"
		}()
		if got := fmt.Sprint(outcome, " ", w.Code, " ", w.Body); got != test.want {
			t.Errorf("%s: the response is %s, want %s", name, got, test.want)
		}
		if w.Code == 503 {
			wantLine(t, log.String(), line{"ERROR", 503})
			if w.Header().Get("Content-Length") != "" || w.Header().Get(RequestIDHeader) == "" {
				t.Errorf("%s: the 503 has the header %v, want the ID, and no length", name, w.Header())
			}
		}
	}
}

type statusWriter struct {
	*httptest.ResponseRecorder
	statuses []int
}

func (w *statusWriter) WriteHeader(status int) { w.statuses = append(w.statuses, status) }

func TestGateSendsEachStatusOnce(t *testing.T) {
	w := &statusWriter{ResponseRecorder: httptest.NewRecorder()}
	Wrap(discard, noJournals, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(103)
		w.WriteHeader(201)
		w.WriteHeader(409)
		write(w)
		write(w)
	})).ServeHTTP(w, get("/"))
	if want := []int{103, 201}; !slices.Equal(w.statuses, want) {
		t.Errorf("the statuses are %v, want %v", w.statuses, want)
	}
}

// A reader must wait too, because it may see another request's record.
func TestGateWaitsForTheDisk(t *testing.T) {
	for name, test := range map[string]struct{ before, after func(http.ResponseWriter) }{
		"empty":  {nothing, nothing},
		"status": {nothing, respond(204, "")},
		"body":   {respond(201, ""), write},
		"flush":  {respond(201, ""), flush},
		"stream": {respond(200, "a"), write},
	} {
		dir := journal.NewDir(t.TempDir(), discard)
		defer dir.Close()
		j, err := journal.Open(dir, "journal", func(string) {})
		must(t, err)
		w := watchedWriter{httptest.NewRecorder(), func() {
			if journal.FileSize(dir.Path+"/journal") < j.Size() {
				t.Errorf("%s: the response has passed before the record was written", name)
			}
		}}
		Wrap(discard, dir, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			test.before(w)
			must(t, j.Add(strings.Repeat("a", 3*journal.MaxSyncBytes))) // This takes four syncs.
			test.after(w)
		})).ServeHTTP(w, get("/"))
		w.check()
	}
}

// A watchedWriter calls check before it sends anything.
type watchedWriter struct {
	*httptest.ResponseRecorder
	check func()
}

func (w watchedWriter) WriteHeader(int) { w.check() }
func (w watchedWriter) Flush()          { w.check() }

func (w watchedWriter) Write(data []byte) (int, error) {
	w.check()
	return len(data), nil
}

func flush(w http.ResponseWriter) { http.NewResponseController(w).Flush() }
func write(w http.ResponseWriter) { fmt.Fprint(w, "b") }

func nothing(http.ResponseWriter) {}

func respond(status int, body string) func(http.ResponseWriter) {
	return func(w http.ResponseWriter) {
		w.WriteHeader(status)
		if body != "" {
			fmt.Fprint(w, body)
		}
	}
}
