package e2e

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
)

// A specClient sends requests to the gateway, and validates every response against the gateway's
// merged OpenAPI spec.
type specClient struct {
	t    *testing.T
	base string
	spec *apiSpec
	seen map[string]int // the number of responses by operation ID
}

func newSpecClient(t *testing.T, base string) *specClient {
	t.Helper()
	c, err := loadSpec([]byte(servetest.NewClient(t, base).Get("/openapi.yaml").Want(200).Body))
	if err != nil {
		t.Fatal(err)
	}
	return &specClient{t: t, base: base, spec: c, seen: map[string]int{}}
}

// request sends a request, and checks the response's status and its conformance to the spec. It
// reads only the start of a stream.
func (v *specClient) request(
	wantStatus int, method, path, body string, headerLines ...string,
) (header http.Header, responseBody string) {
	v.t.Helper()
	e := v.exchange(method, path, body, headerLines)
	e.Route = method + " " + path
	v.validate(wantStatus, e)
	return e.Response.Header, e.Response.Body
}

// requestUnrouted sends a request that matches no route, or that the gateway rejects before
// routing. It checks the response's status, and that the response is a valid problem.
func (v *specClient) requestUnrouted(wantStatus int, method, path string, headerLines ...string) {
	v.t.Helper()
	v.validate(wantStatus, v.exchange(method, path, "", headerLines))
}

func (v *specClient) validate(wantStatus int, e servetest.Exchange) {
	v.t.Helper()
	operation, err := v.spec.check(e)
	if err == nil {
		err = v.spec.checkDeclared(e)
	}
	if err != nil || e.Response.Status != wantStatus {
		v.t.Errorf("%s %s %s: status %d, want %d; validation error: %v\n%s",
			e.Method, e.URL, e.Request.Body, e.Response.Status, wantStatus, err, e.Response.Body)
	}
	v.seen[operation]++
}

func (v *specClient) exchange(method, path, body string, headerLines []string) servetest.Exchange {
	v.t.Helper()
	r := servetest.NewClient(v.t, v.base).Request(method, "", body)
	target, query, _ := strings.Cut(path, "?")
	r.URL.Opaque, r.URL.RawQuery = "//"+r.URL.Host+target, query // Send the path without normalizing it.
	for _, line := range headerLines {
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Set(name, value)
	}
	response, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		v.t.Fatalf("sending %s %s: %v", method, path, err)
	}
	defer response.Body.Close()
	e := servetest.Exchange{Method: method, URL: path, Request: servetest.Message{Header: r.Header, Body: body}}
	e.Response.Status, e.Response.Header = response.StatusCode, response.Header
	var data []byte
	e.Stream = response.Header.Get("Content-Type") == "text/event-stream"
	if e.Stream {
		e.Response.Truncated = true
		data = make([]byte, 64)
		_, err = io.ReadFull(response.Body, data)
	} else {
		data, err = io.ReadAll(response.Body)
	}
	if err != nil {
		v.t.Fatalf("reading the response to %s %s: %v", method, path, err)
	}
	e.Response.Body = string(data)
	return e
}

// logIn logs in through the gateway and returns an Authorization header line.
func (v *specClient) logIn(login, password string) string {
	v.t.Helper()
	body, err := json.Marshal(map[string]string{"login": login, "password": password, "code": ""})
	if err != nil {
		v.t.Fatal(err)
	}
	_, response := v.request(http.StatusOK, "POST", "/auth/login", string(body))
	var pair tokens
	if err := json.Unmarshal([]byte(response), &pair); err != nil {
		v.t.Fatal(err)
	}
	return "Authorization: Bearer " + pair.Access
}

// TestGatewayResponsesMatchSpec calls every one of the gateway's own operations and some of the
// services' operations.
func TestGatewayResponsesMatchSpec(t *testing.T) {
	t.Parallel()
	sys := startSystem(t)
	v := newSpecClient(t, sys.base)
	admin, minji := v.logIn("admin", sys.passwords["admin"]), v.logIn("minji", sys.passwords["minji"])
	v.checkPublicRoutes(sys)
	v.checkServiceRoutes(minji)
	v.checkKillSwitch(admin, minji)
	v.checkReleases(admin)
	for _, operation := range gatewayOperations(t) {
		if v.seen[operation] == 0 {
			t.Errorf("this test does not call the operation %s", operation)
		}
	}
	for _, operation := range slices.Sorted(maps.Keys(v.seen)) {
		t.Logf("%6d %s", v.seen[operation], operation)
	}
	sys.End(t)
}

// checkPublicRoutes requests the public routes, and logs in and out like a browser.
func (v *specClient) checkPublicRoutes(sys *fullSystem) {
	v.t.Helper()
	for _, path := range []string{
		"/", "/login", "/status", "/health", "/ready", "/openapi.yaml", "/openapi.json",
		"/.well-known/oauth-authorization-server/auth",
	} {
		v.request(http.StatusOK, "GET", path, "")
	}
	v.request(http.StatusOK, "GET", "/status", "", "Accept: text/event-stream")
	v.request(http.StatusUnauthorized, "GET", "/whoami", "")
	for want, e := range map[int]servetest.Exchange{
		http.StatusOK: v.exchange("GET", "/gateway/auth/login/ways", "", nil),
		http.StatusBadRequest: v.exchange("POST", "/gateway/auth/session", "{}",
			[]string{"Content-Type: application/json"}),
	} {
		e.Route = e.Method + " /gateway/auth/{endpoint...}"
		v.validate(want, e)
	}
	v.request(http.StatusUnauthorized, "POST", "/gossip", "signed by nobody",
		"Content-Type: application/octet-stream")
	v.request(http.StatusUnauthorized, "POST", "/peer/process", "signed by nobody",
		"Content-Type: application/octet-stream")
	v.request(http.StatusForbidden, "POST", "/login", "login=minji",
		"Content-Type: application/x-www-form-urlencoded", "Sec-Fetch-Site: cross-site")
	const form = "Content-Type: application/x-www-form-urlencoded"
	fields := url.Values{"login": {"minji"}, "password": {"not her password"}, "next": {"/chat/"}}
	header, _ := v.request(http.StatusSeeOther, "POST", "/login", fields.Encode(), form)
	const loginWithError = "/login?next=%2Fchat%2F&refused=credentials-wrong"
	if to := header.Get("Location"); to != loginWithError || len(header["Set-Cookie"]) > 0 {
		v.t.Errorf("a wrong password redirects to %q with the cookies %q, "+
			"want the login page and no cookies", to, header["Set-Cookie"])
	}
	fields.Set("password", sys.passwords["minji"])
	header, _ = v.request(http.StatusSeeOther, "POST", "/login", fields.Encode(), form)
	if to := header.Get("Location"); to != "/chat/" || len(header["Set-Cookie"]) != 2 {
		v.t.Errorf(
			"the right password redirects to %q with the cookies %q, want /chat/ and two cookies",
			to, header["Set-Cookie"])
	}
	var cookies []string
	for _, c := range header["Set-Cookie"] {
		if !strings.Contains(c, "; HttpOnly; SameSite=Lax") {
			v.t.Errorf("the cookie is %q, want HttpOnly and SameSite=Lax", c)
		}
		pair, _, _ := strings.Cut(c, ";")
		cookies = append(cookies, pair)
	}
	session := "Cookie: " + strings.Join(cookies, "; ")
	v.request(http.StatusOK, "GET", "/whoami", "", session)
	v.request(http.StatusForbidden, "POST", "/logout", "", session, "Sec-Fetch-Site: cross-site")
	v.request(http.StatusSeeOther, "POST", "/logout", "", session)
	v.request(http.StatusUnauthorized, "GET", "/auth/userinfo", "", session)
	for _, path := range []string{"/chat/../pay/", "/chat%2frooms", "//chat", "/chat/%00", "/chat/%252e"} {
		v.requestUnrouted(http.StatusBadRequest, "GET", path)
	}
	v.requestUnrouted(http.StatusNotFound, "GET", "/nothing")
	v.requestUnrouted(http.StatusMethodNotAllowed, "TRACE", "/chat/")
	v.requestUnrouted(http.StatusMethodNotAllowed, "DELETE", "/login")
}

// checkServiceRoutes calls the services through the gateway, with and without a valid token.
func (v *specClient) checkServiceRoutes(minji string) {
	v.t.Helper()
	for _, path := range []string{"/auth/userinfo", "/auth/sessions", "/chat/rooms", "/pay/accounts"} {
		v.request(http.StatusOK, "GET", path, "", minji)
		v.request(http.StatusUnauthorized, "GET", path, "")
		v.request(http.StatusUnauthorized, "GET", path, "", "X-User: minji")
		v.request(http.StatusUnauthorized, "GET", path, "", corruptSignature(minji))
	}
	for _, path := range []string{"/auth/.well-known/jwks.json", "/auth/.well-known/openid-configuration"} {
		v.request(http.StatusOK, "GET", path, "")
	}
	// These are HTML pages, which the spec omits.
	for _, path := range []string{"/chat/", "/pay/", "/auth/"} {
		e := v.exchange("GET", path, "", nil)
		isHTML := strings.HasPrefix(e.Response.Header.Get("Content-Type"), "text/html")
		if e.Response.Status != http.StatusOK || !isHTML {
			v.t.Errorf("GET %s = %d with the type %s, want 200 and HTML",
				path, e.Response.Status, e.Response.Header.Get("Content-Type"))
		}
	}
}

// checkKillSwitch sets chat's kill switch to every mode.
func (v *specClient) checkKillSwitch(admin, minji string) {
	v.t.Helper()
	for _, path := range []string{"/admin/routes", "/admin/inventory", "/health/process", "/metrics"} {
		v.request(http.StatusUnauthorized, "GET", path, "")
		v.request(http.StatusForbidden, "GET", path, "", minji)
		v.request(http.StatusOK, "GET", path, "", admin)
	}
	const path = "/admin/routes/chat/switch"
	v.request(http.StatusForbidden, "PUT", path, `{"mode":"off"}`, minji)
	header, _ := v.request(http.StatusOK, "PUT", path, `{"mode":"off","expires":"2100-01-01T00:00:00Z"}`, admin)
	v.request(http.StatusServiceUnavailable, "GET", "/chat/rooms", "", minji)
	v.request(http.StatusOK, "GET", "/status", "", admin)
	v.request(http.StatusOK, "PUT", path, `{"mode":"on"}`, admin, "If-Match: "+header.Get("ETag"))
	v.request(http.StatusPreconditionFailed, "PUT", path, `{"mode":"on"}`, admin, "If-Match: "+header.Get("ETag"))
	v.request(http.StatusOK, "PUT", path,
		`{"mode":"static","status":200,"content_type":"application/json","body":"{\"items\":[]}"}`, admin)
	v.request(http.StatusOK, "GET", "/chat/rooms", "", minji)
	v.request(http.StatusOK, "PUT", path, `{"mode":"over","upstream":"`+v.base+`"}`, admin)
	v.request(http.StatusOK, "PUT", path, `{"mode":"redirect","upstream":"https://cdn.example.com"}`, admin)
	v.request(http.StatusOK, "PUT", path, `{"mode":"on"}`, admin)
	v.request(http.StatusBadRequest, "PUT", path, `{"mode":"over"}`, admin)
	v.request(http.StatusBadRequest, "PUT", path, `{"mode":"sideways"}`, admin)
	v.request(http.StatusNotFound, "PUT", "/admin/routes/nothing/switch", `{"mode":"off"}`, admin)
}

// checkReleases performs every step of a canary release of chat, sets up a strangler migration for
// pay, and reads the audit log.
func (v *specClient) checkReleases(admin string) {
	v.t.Helper()
	const path = "/admin/routes/chat/canary"
	step := func(want int, body string) {
		v.t.Helper()
		v.request(want, "POST", path, body, admin)
		v.request(http.StatusOK, "GET", "/admin/routes", "", admin)
	}
	step(http.StatusConflict, `{"do":"all"}`)
	step(http.StatusOK, `{"do":"lock"}`)
	step(http.StatusLocked, `{"do":"lock"}`)
	step(http.StatusBadRequest, `{"do":"stage","candidate":"somewhere"}`)
	step(http.StatusOK, `{"do":"stage","candidate":"`+v.base+`","guard":{"samples_min":200}}`)
	step(http.StatusOK, `{"do":"canary","weight":0.5}`)
	step(http.StatusBadRequest, `{"do":"canary","weight":101}`)
	step(http.StatusOK, `{"do":"all"}`)
	step(http.StatusOK, `{"do":"unlock"}`)
	step(http.StatusOK, `{"do":"rollback","reason":"it was a trial"}`)
	step(http.StatusConflict, `{"do":"rollback"}`)
	const strangler = "/admin/routes/pay/strangler"
	v.request(http.StatusOK, "PUT", strangler, `{"legacy":"`+v.base+`","weight":100,"shadow":true}`, admin)
	v.request(http.StatusOK, "GET", "/admin/routes", "", admin)
	v.request(http.StatusBadRequest, "PUT", strangler, `{"legacy":"`+v.base+`","weight":-1}`, admin)
	v.request(http.StatusOK, "PUT", strangler, `{}`, admin)
	v.request(http.StatusOK, "GET", "/admin/audit?limit=3", "", admin)
	v.request(http.StatusBadRequest, "GET", "/admin/audit?limit=none", "", admin)
}
