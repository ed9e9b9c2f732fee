package gateway

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"dongne/internal/serve"
)

func TestPublicRoutesAreAnonymousAndThrottled(t *testing.T) {
	auth := func(_ http.ResponseWriter, r *http.Request) {
		if user := r.Header.Get("X-User") + r.Header.Get("X-Auth-Request-User"); user != "" {
			t.Errorf("auth received the user %s", user)
		}
	}
	g := newTestGateway(t)
	g.fakeServices(t, map[string]http.HandlerFunc{"auth": auth})
	post := func(from, path string, want int) {
		t.Helper()
		r, w := httptest.NewRequest("POST", path, nil), httptest.NewRecorder()
		r.RemoteAddr = from
		r.Header.Set("X-User", "admin")
		r.Header.Set("X-Auth-Request-User", "admin")
		g.routes().ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("POST %s from %s = %d, want %d", path, from, w.Code, want)
		}
		if want == 429 && w.Header().Get("Retry-After") == "" {
			t.Error("a 429 lacks Retry-After")
		}
	}
	for range maxAttempts {
		post("192.0.2.1:1", "/auth/login", 200)
		post("[2001:db8::1]:1", "/auth/signup", 200)
	}
	post("192.0.2.1:2", "/auth/%6cogin", 429)
	post("[2001:db8::2]:1", "/auth/signup", 429)
	post("192.0.2.1:1", "/auth/password/reset", 429)
	post("192.0.2.1:1", "/auth/oauth2/token", 200)
	post("192.0.2.2:1", "/auth/login", 200)
	g.throttle.windowEnd = time.Time{}
	post("192.0.2.1:1", "/auth/login", 200)

	g.fakeServices(t, nil)
	post("192.0.2.1:1", "/chat/rooms", 502) // A 401 would make clients log out.
}

func TestOnlyOperatorsGetProfilesAndMetrics(t *testing.T) {
	c, _ := startFake(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "memstats for ", r.Header.Get("X-User"))
	})
	check := func(c client, status int) {
		t.Helper()
		want := map[int][3]string{200: {`"memstats"`, "memstats for " + c.g.Admin, "go_goroutines"}}[status]
		c.want("GET /debug/vars", "", status, want[0])
		c.want("GET /chat/debug/vars", "", status, want[1])
		c.want("GET /chat/metrics", "", status, want[1])
		c.want("GET /metrics", "", status, want[2])
	}
	withKey := func(secret string) client {
		return c.with("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte("a:"+secret)))
	}
	c.g.key = serve.Key{Secret: "secret"}
	check(c, 401)
	check(withKey("wrong"), 401)
	check(withKey("secret"), 200)
	withKey("secret").want("GET /chat/debug/%2e%2e/rooms", "", 400, "path-invalid")

	anna := c.with("Authorization", "Bearer a")
	check(anna, 403)
	c.g.Admin = "anna"
	check(anna, 200)
}

func TestServiceGetsNeitherAClientsNameNorTheToken(t *testing.T) {
	c, _ := startFake(t, func(w http.ResponseWriter, r *http.Request) { r.Header.Write(w) })
	c = c.with("Authorization", "Bearer secret").with("X-User-Agent", "kept").with("Api_key", "kept")
	for _, name := range []string{"X-User", "X_User", "x.USER", "X-Auth-Request-User", "X_auth-request_user"} {
		c = c.with(name, "admin")
	}
	for path, user := range map[string]string{"/chat/rooms": "anna", "/chat/openapi.yaml": ""} {
		got := c.want("GET "+path, "", 200, "X-User: "+user+"\r\n")
		if strings.Contains(got, "admin") || strings.Contains(got, "secret") || strings.Count(got, "kept") != 2 {
			t.Errorf("for GET %s, the service has received:\n%s", path, got)
		}
	}
}

func TestEveryRouteLimitsItsBody(t *testing.T) {
	count := func(w http.ResponseWriter, r *http.Request) error {
		body, err := serve.ReadBody(r)
		if err != nil {
			return err
		}
		return serve.WriteJSON(w, 200, len(body))
	}
	c, mux := startFake(t, serve.HandlerFunc(count).ServeHTTP)
	mux.Handle("POST /public", serve.HandlerFunc(count))
	mux.Handle("POST /own/{size}", c.g.WithUser(func(w http.ResponseWriter, r *http.Request, _ string) error {
		if r.PathValue("size") == "large" {
			SetBodyLimit(r, defaultMaxBodyBytes+1)
		}
		return count(w, r)
	}))
	for path, limit := range map[string]int{
		"/public": defaultMaxBodyBytes, "/own/small": defaultMaxBodyBytes, "/own/large": defaultMaxBodyBytes + 1,
	} {
		c.want("POST "+path, strings.Repeat("a", limit), 200, fmt.Sprint(limit))
		c.want("POST "+path, strings.Repeat("a", limit+1), 413, "body-too-large")
	}
	c.want("POST /chat/upload", strings.Repeat("a", 3_000_000), 200, "3000000") // It has its own limit.
}

func TestProductRoutes(t *testing.T) {
	c, mux := startFake(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/anna:moved":
			http.Redirect(w, r, "/bo:1", http.StatusTemporaryRedirect)
		case "/anna:1":
			fmt.Fprint(w, "7")
		case "/anna:odd": // The shop would cancel a sale if it took this for a rejection.
			http.Error(w, `{"status":409}`, http.StatusInternalServerError)
		case "/anna:text":
			fmt.Fprint(w, "not JSON")
		default:
			t.Errorf("the service received %s", r.URL)
		}
	})
	get := func(w http.ResponseWriter, r *http.Request, user string) error {
		var number int
		route := "GET /" + user + ":" + r.PathValue("key")
		if _, err := c.g.Call(r.Context(), "chat", route, http.Header{}, "", &number); err != nil {
			return err
		}
		return json.NewEncoder(w).Encode(number)
	}
	mux.Handle("GET /own/{key}", c.g.WithUser(get))
	c.want("GET /own/1", "", 200, "7")
	c.want("GET /own/x%2F..%2Fbo:1", "", 400, "path-invalid")
	c.want("GET /own/50%25", "", 400, "path-invalid")
	c.want("GET /own/moved", "", 500, "internal")
	c.want("GET /own/text", "", 500, "internal")
	c.want("GET /own/odd", "", 500, "internal")
	for service, route := range map[string]string{"missing": "GET /rooms", "chat": "/rooms"} {
		_, err := c.g.Call(canceled(), service, route, http.Header{}, "", nil)
		if _, isProblem := errors.AsType[serve.Problem](err); err == nil || isProblem {
			t.Errorf("call(%q, %q) = %v, want an internal error", service, route, err)
		}
	}

	mux.HandleFunc("GET /panic", func(http.ResponseWriter, *http.Request) { panic("boom") })
	c.want("GET /panic", "", 500, "internal")
	mux.HandleFunc("GET /half", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "half")
		panic("boom")
	})
	mux.HandleFunc("GET /abort", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	mux.Handle("GET /flush", c.g.WithUser(func(w http.ResponseWriter, _ *http.Request, _ string) error {
		http.NewResponseController(w).Flush()
		return errors.New("too late")
	}))
	for _, path := range []string{"/half", "/abort", "/flush"} {
		response, err := http.Get(c.url + path)
		if err != nil {
			continue
		}
		defer response.Body.Close()
		if _, err := io.ReadAll(response.Body); err == nil {
			t.Errorf("GET %s = %s, want a broken connection", path, response.Status)
		}
	}
}

func TestBodyAfterALogoutIsRejected(t *testing.T) {
	const first, rest = `{"amount"`, `:5}`
	for _, length := range []int64{int64(len(first + rest)), -1} { // -1 means chunks.
		started := make(chan bool)
		c, _ := startFake(t, func(_ http.ResponseWriter, r *http.Request) {
			close(started)
			if got, _ := io.ReadAll(r.Body); len(got) > len(first) {
				t.Errorf("the service has received %s", got)
			}
		})
		body, sender := io.Pipe()
		go func() {
			io.WriteString(sender, first)
			<-started
			c.want("POST /auth/logout", "{}", 200, "")
			io.WriteString(sender, rest)
			sender.Close()
		}()
		request, err := http.NewRequest("POST", c.url+"/chat/rooms", body)
		must(t, err)
		request.ContentLength = length
		response, err := http.DefaultClient.Do(request)
		must(t, err)
		response.Body.Close()
		if response.StatusCode != 401 || response.Header.Get("WWW-Authenticate") == "" {
			t.Errorf("the response is %s with %v, want 401 and a challenge", response.Status, response.Header)
		}
	}
}

func TestCacheControl(t *testing.T) {
	respond := func(w http.ResponseWriter, r *http.Request, _ string) error {
		if r.FormValue("hints") != "" { // After a 1xx, the proxy clears the response's header.
			w.WriteHeader(http.StatusEarlyHints)
		}
		if own := r.FormValue("own"); own != "" {
			w.Header().Add("Cache-Control", own)
		}
		switch r.FormValue("then") {
		case "write":
			fmt.Fprint(w, "private")
		case "flush":
			http.NewResponseController(w).Flush()
		case "fail":
			return errBusy
		case "panic":
			panic(errBusy)
		case "abort":
			panic(http.ErrAbortHandler)
		}
		return nil
	}
	c, mux := startFake(t, func(w http.ResponseWriter, r *http.Request) { respond(w, r, "") })
	mux.Handle("GET /own", c.g.WithUser(respond))
	for path, want := range map[string]string{
		"/chat/":                        "no-store",
		"/chat/?hints=1":                "no-store",
		"/chat/?then=abort":             "no-store",
		"/chat/?own=private":            "private",
		"/chat/?own=private&hints=1":    "private",
		"/own":                          "no-store",
		"/own?then=write":               "no-store",
		"/own?then=flush":               "no-store",
		"/own?own=private&then=write":   "private",
		"/own?own=private&hints=1":      "private",
		"/own?own=immutable&then=fail":  "no-store",
		"/own?own=immutable&then=panic": "no-store",
		"/chat/openapi.yaml":            "", // a public route
	} {
		response := c.send("GET "+path, "")
		response.Body.Close()
		if got := strings.Join(response.Header.Values("Cache-Control"), " and "); got != want {
			t.Errorf("GET %s has Cache-Control %q, want %q", path, got, want)
		}
	}
}
