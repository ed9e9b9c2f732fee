package testhttp

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"testing"
	"testing/synctest"
	"time"
)

func TestClientEncodesHeadersAndBodies(t *testing.T) {
	// The server echoes each request as "METHOD [Content-Type] [X-User][Authorization] body".
	c := Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		h := r.Header
		fmt.Fprintf(w, "%s %s %s%s %s", r.Method, h["Content-Type"], h["X-User"], h["Authorization"], body)
	}))
	c.As("minji").Get("/").WantBody("GET [] [minji][]")
	c.As("minji").Bearer("t").Delete(c.URL, "X-User", "").WantBody("DELETE [] [][Bearer t]")
	c.Post("/", []int{1}).WantBody("POST [application/json] [][] [1]")
	c.Put("/", []byte("a"), "Content-Type", "text/csv").WantBody("PUT [text/csv] [][] a")
	c.Patch("/", url.Values{"a": {"b"}}).WantBody("PATCH [application/x-www-form-urlencoded] [][] a=b")
}

// countingTest counts failures instead of failing the real test.
type countingTest struct {
	testing.TB
	failures int
}

func (c *countingTest) Errorf(string, ...any) { c.failures++ }
func (c *countingTest) Fatalf(string, ...any) { c.failures++ }

func TestReplyReportsUnmetExpectations(t *testing.T) {
	r := Serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(404)
		fmt.Fprintln(w, `{"code":"gone"}`)
	})).Get("/")
	r.Want(404).WantProblem(404, "gone").WantBody(`{"code":"gone"}`).WantText("gone").WantHeader("A", "")
	counter := &countingTest{TB: t}
	r.T = counter
	r.Want(200).WantProblem(400, "gone").WantProblem(404, "").WantBody("{}").WantText("x").WantHeader("A", "b")
	Decode[int](r)
	if counter.failures != 7 {
		t.Errorf("%d of the 7 wrong expectations were reported, want all of them", counter.failures)
	}
}

func TestStreamOnFakeClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			for i := range 3 {
				fmt.Fprintf(w, "id: %d\n\n", i)
				w.(http.Flusher).Flush()
				select {
				case <-time.After(30 * time.Second):
				case <-r.Context().Done():
					return
				}
			}
		}))
		s := c.Stream("/")
		if first, rest := s.Next(), s.Rest(); first.ID != "0" || len(rest) != 2 {
			t.Errorf("got %v and %v, want three events", first, rest)
		}
		c.Stream("/") // still open when the test ends
	})
}
