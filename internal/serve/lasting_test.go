package serve

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"dongne/internal/token"
)

// A stream may outlive its token, but neither its session nor the time for which the end of one would be heard of.
func TestSessionOver(t *testing.T) {
	const opened = time.Hour + time.Minute/2
	for _, tt := range []struct {
		name string
		do   func(f *fake, c *token.Claims) // before the stream, whose token ends after 5 minutes
		then func(f *fake, s *Server)       // when it has been open for a while
		want time.Duration
	}{
		{"nothing happens", nil, func(*fake, *Server) {}, sessionMax + 6*time.Minute},
		{"revoked", nil, func(f *fake, _ *Server) { f.revoke("s_ana") }, opened},
		{"shutdown", nil, func(_ *fake, s *Server) { s.drain() }, opened},
		{"auth was away from the start", func(f *fake, _ *token.Claims) { f.setAge(sessionUnknownMax + 1) }, nil, 5 * time.Minute},
		{"auth goes away", nil, func(f *fake, _ *Server) { f.setAge(sessionUnknownMax + 1) }, opened + time.Minute/2},
		{"no session", func(_ *fake, c *token.Claims) { c.Session = "" }, nil, 5 * time.Minute},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, took := time.Now(), time.Duration(0)
				f := newFake(map[string]*token.Claims{"ana": claims("ana")})
				if tt.do != nil {
					tt.do(f, f.tokens["ana"])
				}
				s, err := newServer(env(), io.Discard, Service{Verifier: f, Streams: []string{"GET /stream"}, Routes: map[string]Handler{
					"GET /stream": func(w http.ResponseWriter, r *http.Request) error {
						if _, err := User(r); err != nil {
							return err
						}
						<-SessionOver(r.Context())
						took = time.Since(began)
						return nil
					}}}, defaultLimits)
				if err != nil {
					t.Fatal(err)
				}
				defer s.drain()
				r := httptest.NewRequest("GET", "/stream", nil)
				r.Header.Set("Authorization", "Bearer ana")
				go s.ServeHTTP(httptest.NewRecorder(), r)
				time.Sleep(opened)
				if tt.then != nil {
					synctest.Wait()
					tt.then(f, s)
				}
				time.Sleep(2 * sessionMax)
				synctest.Wait()
				if took != tt.want || f.watched() != 0 {
					t.Errorf("it ended after %v, want %v; %d watches are left", took, tt.want, f.watched())
				}
			})
		})
	}
}

// An export that is not a stream stops when its caller's session ends, and does not look complete.
func TestLongResponseIsAborted(t *testing.T) {
	for _, tt := range []struct {
		name    string
		pause   time.Duration // between the two parts of the response
		revoke  bool
		want    string
		aborted bool
	}{
		{"revoked", time.Minute, true, "first ", true},
		{"still valid", time.Minute, false, "first second", false},
		{"short response that ends its own session", 0, true, "first second", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFake(map[string]*token.Claims{"ana": claims("ana")})
				export := func(w http.ResponseWriter, r *http.Request) error {
					if _, err := User(r); err != nil {
						return err
					}
					io.WriteString(w, "first ")
					time.Sleep(tt.pause)
					if tt.revoke {
						f.revoke("s_ana")
					}
					io.WriteString(w, "second") // like a handler that ignores write errors
					return nil
				}
				service := Service{Verifier: f, Routes: map[string]Handler{"GET /export": export}}
				s, err := newServer(env(), io.Discard, service, defaultLimits)
				if err != nil {
					t.Fatal(err)
				}
				defer s.drain()
				r := httptest.NewRequest("GET", "/export", nil)
				r.Header.Set("Authorization", "Bearer ana")
				w := httptest.NewRecorder()
				defer func() {
					aborted := recover() == http.ErrAbortHandler
					if w.Body.String() != tt.want || aborted != tt.aborted {
						t.Errorf("body %q, aborted %v; want %q, %v", w.Body, aborted, tt.want, tt.aborted)
					}
				}()
				s.ServeHTTP(w, r)
			})
		})
	}
}
