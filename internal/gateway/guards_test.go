package gateway

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/internal/serve"
)

func TestLimitsPerUser(t *testing.T) {
	for _, route := range []string{"POST /chat/rooms", "POST /auth/oauth2/token"} {
		synctest.Test(t, func(t *testing.T) {
			c := startInMemory(t, time.Hour, func(http.ResponseWriter, *http.Request) {}, io.Discard)
			anna, admin := c.with("Authorization", "anna"), c.with("Authorization", "admin")
			for range maxWrites {
				anna.want(route, "", 200, "")
				admin.want(route, "", 200, "")
			}
			c.want("POST /auth/oauth2/token", "", 200, "") // Auth names no user for a wrong token.
			anna.want(route, "", 429, "throttled")
			admin.want(route, "", 200, "")
			c.with("Authorization", "bo").want(route, "", 200, "") // a neighbor with the same address
			anna.want("GET /chat/rooms", "", 200, "")
			anna.want("POST /auth/logout", "", 200, "")

			time.Sleep(time.Minute + time.Second)
			anna.want(route, "", 200, "")
		})
	}
}

func TestWritesAreLoggedIfTheyMayHaveSucceeded(t *testing.T) {
	for _, test := range []struct {
		route  string
		result error
		want   string
	}{
		{"PUT /%6bey?secret", nil, `"status":200,"method":"PUT","path":"/key"}`},
		{"POST /own", ErrServiceDown, `"status":502`},
		{"POST /own", serve.Errorf(503, "outcome-unknown", ""), `"status":503`},
		{"POST /own", errPath, ""},
		{"POST /auth/logout", ErrServiceDown, ""},
		{"GET /own", nil, ""},
	} {
		var out strings.Builder
		g := newTestGateway(t)
		g.IsGuarded, g.Out, g.Client.Transport = true, &out, &tokenIsLogin{}
		handler := g.WithUser(func(http.ResponseWriter, *http.Request, string) error { return test.result })
		method, path, _ := strings.Cut(test.route, " ")
		handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(method, path, nil))
		if got := out.String(); !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%s with the result %v printed %q, want %q", test.route, test.result, got, test.want)
		}
	}
}

func TestSlots(t *testing.T) {
	nothing := func(http.ResponseWriter) {}
	write := func(w http.ResponseWriter) { fmt.Fprint(w, "a") }
	flush := func(w http.ResponseWriter) { http.NewResponseController(w).Flush() }
	hijack := func(w http.ResponseWriter) { http.NewResponseController(w).Hijack() }
	const stream = "text/event-stream"

	// The holder opens eight requests that start in some way, and then stay open for some seconds.
	for name, test := range map[string]struct {
		holder, contentType string
		start               func(http.ResponseWriter)
		seconds             time.Duration
		user, path          string // of the ninth request
		want                string
	}{
		"waits":          {"anna", "", write, 9, "anna", "/", "200 after 9s"},
		"gives up":       {"anna", "", flush, 60, "anna", "/", "429 after 10s"},
		"client leaves":  {"anna", "", nothing, 60, "anna", "/leave", "429 after 1s"},
		"token revoked":  {"anna", "", nothing, 5, "anna", "/revoke", "401 after 5s"},
		"other user":     {"anna", "", nothing, 60, "bo", "/", "200 after 0s"},
		"logout":         {"anna", "", nothing, 60, "anna", "/auth/logout", "200 after 0s"},
		"administrator":  {"admin", "", nothing, 60, "admin", "/", "200 after 0s"},
		"written stream": {"anna", stream, write, 60, "anna", "/", "200 after 0s"},
		"flushed stream": {"anna", stream, flush, 60, "anna", "/", "200 after 0s"},
		"upgrade":        {"anna", "", hijack, 60, "anna", "/", "200 after 0s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			g, auth := newTestGateway(t), &tokenIsLogin{}
			g.IsGuarded = true
			g.Client.Transport = auth
			handler := g.WithUser(func(w http.ResponseWriter, r *http.Request, _ string) error {
				if r.URL.Path == "/hold" {
					w.Header().Set("Content-Type", test.contentType)
					test.start(w)
					time.Sleep(test.seconds * time.Second)
				}
				return nil
			})
			get := func(ctx context.Context, user, path string) int {
				r, w := httptest.NewRequestWithContext(ctx, "GET", path, nil), httptest.NewRecorder()
				r.Header.Set("Authorization", user)
				handler.ServeHTTP(w, r)
				if w.Code == 429 && ctx.Err() == nil && w.Header().Get("Retry-After") == "" {
					t.Errorf("%s: the 429 lacks Retry-After", name)
				}
				return w.Code
			}
			for range maxSlots {
				go get(t.Context(), test.holder, "/hold")
			}
			synctest.Wait()

			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			time.AfterFunc(time.Second, func() {
				auth.isRevoked.Store(test.path == "/revoke")
				if test.path == "/leave" {
					leave()
				}
			})
			start := time.Now()
			status := get(ctx, test.user, test.path)
			if got := fmt.Sprint(status, " after ", time.Since(start)); got != test.want {
				t.Errorf("%s: got %s, want %s", name, got, test.want)
			}
			time.Sleep(time.Hour)
			wantFreeSlots(t, g, slotKey{user: test.user})
		})
	}
}

func wantFreeSlots(t *testing.T, g *Gateway, key slotKey) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range maxSlots {
		release, err := g.slots.Acquire(ctx, key, maxSlots)
		if err != nil {
			t.Fatalf("a slot of %v is still taken", key)
		}
		defer release()
	}
}
