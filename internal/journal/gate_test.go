package journal

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"
)

func TestGateHidesTheStateAfterAFailure(t *testing.T) {
	const replaced = "complete 503 " + failedResponse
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
		dir, w := NewDir(t.TempDir(), discard), httptest.NewRecorder()
		handler := dir.Gate(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "1")
			w.Header().Set("X-Request-Id", "r1")
			if test.before != nil {
				test.before(w)
			}
			dir.fail(errors.New("the disk is full"))
			test.after(w)
		}))
		outcome := "broken"
		func() {
			defer func() { recover() }()
			handler.ServeHTTP(w, nil)
			outcome = "complete"
		}()
		if got := fmt.Sprint(outcome, " ", w.Code, " ", w.Body); got != test.want {
			t.Errorf("%s: the response is %s, want %s", name, got, test.want)
		}
		got := fmt.Sprint(w.Header())
		if w.Code == 503 && got != "map[Content-Type:[application/problem+json] X-Request-Id:[r1]]" {
			t.Errorf("%s: the 503 has the header %s, want only its type and the ID", name, got)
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
	NewDir(t.TempDir(), discard).Gate(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(103)
		w.WriteHeader(201)
		w.WriteHeader(409)
		write(w)
		write(w)
	})).ServeHTTP(w, nil)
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
		path := newPath(t)
		s := mustStart[int](t, path)
		w := watchedWriter{httptest.NewRecorder(), func() {
			if FileSize(path) < s.Size() {
				t.Errorf("%s: the response has passed before the record was written", name)
			}
		}}
		s.dir.Gate(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			test.before(w)
			time.AfterFunc(10*time.Millisecond, holdWrites(s.dir)) // a slow disk
			must(t, s.Add(1))
			test.after(w)
		})).ServeHTTP(w, nil)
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
