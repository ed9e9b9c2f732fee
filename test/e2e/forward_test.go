package e2e

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/google/go-cmp/cmp"

	"dongne/internal/serve/servetest"
	"dongne/internal/session"
	"dongne/internal/testwait"
)

// Real proxies that ask auth, configured as docs/auth-proxies.md says.

// A proxy is a program that stands in front of a service and asks auth. The file has ADDRESS, DIR, UPSTREAM and RULES to be filled in;
// the rules are the documentation's.
type proxy struct {
	name    string
	args    []string // with DIR
	file    string   // name of the configuration
	config  string
	heading string // of the rules in the documentation
	listen  string // what the documentation says of where the proxy listens
	here    string // what is to stand there, with ADDRESS
}

var proxies = []proxy{
	{"nginx", []string{"-p", "DIR", "-c", "DIR/nginx.conf"}, "nginx.conf", `
daemon off;
master_process off;
pid DIR/pid;
error_log stderr;
events {}
http {
	access_log off;
	client_body_temp_path DIR/body;
	proxy_temp_path DIR/proxy;
	fastcgi_temp_path DIR/fastcgi;
	uwsgi_temp_path DIR/uwsgi;
	scgi_temp_path DIR/scgi;
RULES
}
`, "nginx", "listen 443 ssl;", "listen ADDRESS reuseport;"},
	{"caddy", []string{"run", "--config", "DIR/Caddyfile", "--adapter", "caddyfile"}, "Caddyfile", `{
	admin off
	auto_https off
}
RULES
`, "Caddy", "shop.example.com {", "http://ADDRESS {"},
	{"traefik", []string{"--global.checknewversion=false", "--global.sendanonymoususage=false",
		"--entrypoints.web.Address=ADDRESS", "--entrypoints.web.reuseport=true",
		"--providers.file.filename=DIR/routes.yml",
		"--entrypoints.web.http.sanitizepath=false"}, // so that auth sees the tricks
		"routes.yml", `RULES
  routers:
    shop: { rule: 'PathPrefix("/")', service: shop, middlewares: [dongne] }
  services:
    shop: { loadBalancer: { servers: [{ url: "http://UPSTREAM" }] } }
`, "Traefik", "", ""},
}

// documented returns the first code block under a heading of docs/auth-proxies.md.
func documented(t *testing.T, heading string) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/auth-proxies.md")
	if err != nil {
		t.Fatal(err)
	}
	_, after, _ := strings.Cut(string(page), "\n### "+heading+"\n")
	_, after, _ = strings.Cut(after, "\n```")
	_, after, found := strings.Cut(after, "\n")
	code, _, closed := strings.Cut(after, "\n```\n")
	if !found || !closed {
		t.Fatalf("docs/auth-proxies.md has no example under %q", heading)
	}
	return code
}

// reserve returns an address that is this process's until the test ends, and that others may share with SO_REUSEPORT: it is
// bound, and takes no connections.
func reserve(t *testing.T) string {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Close(fd) })
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1); err != nil {
		t.Fatal(err)
	}
	if err := unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatal(err)
	}
	bound, err := unix.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("127.0.0.1:%d", bound.(*unix.SockaddrInet4).Port)
}

// start starts the proxy in front of upstream and returns its address. What spoil says is replaced in the rules first.
func (p *proxy) start(t *testing.T, auth, upstream string, spoil ...string) string {
	t.Helper()
	dir, address := t.TempDir(), reserve(t)
	rules := strings.NewReplacer(spoil...).Replace(documented(t, p.heading))
	for old, new := range map[string]string{"127.0.0.1:8081": auth, "127.0.0.1:8082": upstream, p.listen: p.here} {
		if old == "" || old == "127.0.0.1:8082" && strings.Contains(p.config, "UPSTREAM") {
			continue // the documented rules are only a middleware
		}
		if !strings.Contains(rules, old) {
			t.Fatalf("the documented %s has no %s", p.name, old)
		}
		rules = strings.ReplaceAll(rules, old, new)
	}
	rules = strings.ReplaceAll(rules, "ADDRESS", address)
	fill := strings.NewReplacer("DIR", dir, "ADDRESS", address, "UPSTREAM", upstream, "RULES", rules)
	if err := os.WriteFile(filepath.Join(dir, p.file), []byte(fill.Replace(p.config)), 0o600); err != nil {
		t.Fatal(err)
	}
	args := make([]string, len(p.args))
	for i, arg := range p.args {
		args[i] = fill.Replace(arg)
	}
	env := []string{"HOME=" + dir, "XDG_DATA_HOME=" + dir, "XDG_CONFIG_HOME=" + dir}
	(&servetest.Process{Binary: p.name, Args: args, Env: env}).Launch(t)
	testwait.Eventually(t, p.name+" listens", func() bool {
		reply, err := servetest.NewClient(t, "http://"+address).Try("GET", "/ready", nil)
		return err == nil && reply.Status != 404 // Traefik listens before it has its routes
	})
	return address
}

// A house is the service behind a proxy: it keeps the headers of what came.
type house struct {
	*httptest.Server
	mu   sync.Mutex
	came []http.Header // guarded by mu
}

func newHouse(t *testing.T) *house {
	t.Helper()
	h := &house{}
	h.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		header := r.Header.Clone()
		header.Set("Host", r.Host)
		h.mu.Lock()
		h.came = append(h.came, header)
		h.mu.Unlock()
		if r.Header.Get("Upgrade") == "websocket" {
			echo(w)
			return
		}
		io.WriteString(w, "welcome")
	}))
	t.Cleanup(h.Close)
	return h
}

// echo takes a connection over and sends back what comes.
func echo(w http.ResponseWriter) {
	conn, both, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer conn.Close()
	io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
	io.Copy(conn, both)
}

// take returns what came since the last time.
func (h *house) take() []http.Header {
	h.mu.Lock()
	defer h.mu.Unlock()
	came := h.came
	h.came = nil
	return came
}

// raw sends a GET with a target and header lines just as they are, and returns the answer.
func raw(t *testing.T, address, target string, lines ...string) *http.Response {
	t.Helper()
	conn, err := net.DialTimeout("tcp", address, testwait.Timeout)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(testwait.Timeout))
	head := append([]string{"GET " + target + " HTTP/1.1", "Host: " + address, "Connection: close"}, lines...)
	if _, err := io.WriteString(conn, strings.Join(head, "\r\n")+"\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatalf("GET %s: %v", target, err)
	}
	answer.Body.Close()
	return answer
}

// forged are headers that only a proxy, or auth, may write.
var forged = []string{
	"X-Auth-Request-User: admin", "X-Auth-Request-Email: admin@example.com", "X-Auth-Request-Groups: admin",
	"X-Auth-Request-Preferred-Username: admin", "x-auth-request-preferred-username: root",
	"X-Original-URL: http://example.com/public", "X-Original-Method: OPTIONS", "X-Real-IP: 10.0.0.1",
	"X-Forwarded-Uri: /public", "X-Forwarded-Method: OPTIONS", "X-Forwarded-Host: example.com", "X-Forwarded-Proto: https",
	"X-Forwarded-For: 10.0.0.1", "X-Envoy-External-Address: 10.0.0.1",
}

// tricks are targets that two programs could read as two paths.
var tricks = []string{
	"/public/../secret", "/public/%2e%2e/secret", "/public/%2E%2E%2Fsecret", "/public%2fsecret", "/public/..;/secret", "/./secret",
	"//secret", "/public//secret", `/public\..\secret`, "/public%5csecret", "/secret%00", "/%252e%252e/secret", "/%73ecret%ff", "/a%zz",
}

// An attempt is a request, and what must come of it.
type attempt struct {
	what, target string
	lines        []string
	statuses     []int             // any of them
	identity     map[string]string // that reaches the service; nil: the request does not
}

// attempts are made with the tokens of minji, and of admin, who has no address for mail.
func attempts(minji, admin tokens) (all []attempt) {
	bearer := func(access string) string { return "Authorization: Bearer " + access }
	ok, unauthorized := []int{http.StatusOK}, []int{http.StatusUnauthorized}
	asMinji := map[string]string{"User": "minji", "Preferred-Username": "minji", "Email": "minji@example.com", "Groups": "book%2Cclub,neighbours"}
	asAdmin := map[string]string{"User": "admin", "Preferred-Username": "admin", "Email": "", "Groups": "admin"}
	with := func(line string, more ...string) []string { return append([]string{line}, more...) }
	all = []attempt{
		{"minji", "/rooms?limit=1", with(bearer(minji.Access)), ok, asMinji},
		{"minji, with forged headers", "/rooms?limit=1", with(bearer(minji.Access), forged...), ok, asMinji},
		{"admin", "/rooms", with(bearer(admin.Access)), ok, asAdmin},
		{"admin, with forged headers", "/rooms", with(bearer(admin.Access), forged...), ok, asAdmin},
		{"nobody", "/rooms", nil, unauthorized, nil},
		{"nobody, with forged headers", "/rooms", forged, unauthorized, nil},
		{"a token that was changed", "/rooms", with(bearer(spoilt(minji.Access))), unauthorized, nil},
		{"a refresh token", "/rooms", with(bearer(minji.Refresh)), unauthorized, nil},
		{"minji's browser", "/rooms", with(minji.cookies(), forged...), ok, asMinji},
		{"minji's browser, when a page elsewhere opens a WebSocket", "/rooms",
			with(minji.cookies(), "Sec-Fetch-Site: same-site", "Sec-Fetch-Mode: websocket", "Sec-WebSocket-Key: x"), []int{http.StatusForbidden}, nil},
		{"a browser without a session", "/rooms", []string{"Sec-Fetch-Mode: navigate"}, []int{http.StatusSeeOther}, nil},
		{"two tokens", "/rooms", with(bearer(minji.Access), bearer(admin.Access)), []int{400, 401, 403}, nil},
	}
	for _, target := range tricks {
		all = append(all,
			attempt{target, target, with(bearer(minji.Access)), []int{400, 403}, nil},
			attempt{target + " with forged headers", target, with(bearer(minji.Access), forged...), []int{400, 403}, nil})
	}
	return all
}

// try makes an attempt, and returns what is wrong with what came of it; "" for nothing.
func (a *attempt) try(t *testing.T, front string, home *house) string {
	t.Helper()
	answer := raw(t, front, a.target, a.lines...)
	came := home.take()
	switch {
	case !slices.Contains(a.statuses, answer.StatusCode):
		return fmt.Sprintf("%s: %s, want one of %v", a.what, answer.Status, a.statuses)
	case a.identity == nil && len(came) == 0:
		return ""
	case a.identity == nil || len(came) != 1:
		return fmt.Sprintf("%s: %d requests came through", a.what, len(came))
	}
	for name, values := range came[0] {
		if strings.Contains(name, "_") || name == "Cookie" && strings.Contains(values[0], "dongne_") {
			return fmt.Sprintf("%s: %s reaches the service: %q", a.what, name, values)
		}
	}
	if problem := a.checkAuthorization(came[0]["Authorization"]); problem != "" {
		return a.what + ": " + problem
	}
	got := map[string]string{}
	for name := range a.identity {
		got[name] = strings.Join(came[0].Values("X-Auth-Request-"+name), " and ")
	}
	if diff := cmp.Diff(a.identity, got); diff != "" {
		return fmt.Sprintf("%s: X-Auth-Request-… mismatch (-want +got):\n%s", a.what, diff)
	}
	return ""
}

// checkAuthorization returns what is wrong with the Authorization headers that reached the service. A
// bearer token must have become an upstream token, and a browser's request must have none.
func (a *attempt) checkAuthorization(got []string) string {
	if !strings.HasPrefix(a.lines[0], "Authorization: ") {
		if len(got) > 0 {
			return fmt.Sprintf("the service gets the Authorization %q", got)
		}
		return ""
	}
	parts := strings.Split(strings.Join(got, ""), ".")
	if len(parts) != 3 {
		return fmt.Sprintf("the service gets the Authorization %q, want one token", got)
	}
	claims, _ := base64.RawURLEncoding.DecodeString(parts[1])
	if !strings.Contains(string(claims), `"act":`) {
		return fmt.Sprintf("the service gets a token that is no upstream token: %s", claims)
	}
	return ""
}

// cookies is what the browser sends that has logged in. Its access token is over, as it mostly is where nobody renews it.
func (t tokens) cookies() string {
	w := httptest.NewRecorder()
	browser := session.Manager{Issuer: func() string { return t.issuer }}
	browser.CookiesAt(session.Site{}).Set(w, session.Tokens{Access: "over", Refresh: t.Refresh})
	var pairs []string
	for _, c := range w.Result().Cookies() {
		pairs = append(pairs, c.Name+"="+c.Value)
	}
	return "Cookie: " + strings.Join(pairs, "; ")
}

// identityHeaders has a name of each family that apps take for the caller's identity, and other spellings.
var identityHeaders = []string{
	"X_Auth_Request_User", "X-Auth_Request-User", "x_auth-request_groups", "X.Auth.Request.User",
	"X_Auth_Request_Preferred_Username", "X-Auth-Request-Access-Token", "X-Auth-Request-Authorization", "X-Auth-Request-Cookie",
	"X-User", "X_User", "X-User-Id", "X-Email", "X-Groups", "X-Roles", "X-Forwarded-User", "X_Forwarded_User", "X-Forwarded-Email",
	"X-Forwarded-Client-Cert", "X-Forwarded-Tls-Client-Cert", "X-Auth-User", "X-Authenticated-User", "X-Authentik-Username",
	"X-Remote-User", "X-Webauth-User", "X-Pomerium-Claim-Email", "X-Goog-Authenticated-User-Email", "X-Goog-Iap-Jwt-Assertion",
	"X-Amzn-Oidc-Identity", "X-Ms-Client-Principal-Name", "X-Client-Cert", "X-Ssl-Client-Dn", "Ssl-Client-Cert",
	"Remote-User", "remote_user", "Cf-Access-Authenticated-User-Email", "Tailscale-User-Login",
}

// Envoy is not run here, but its configuration must show auth every identity header.
func TestEnvoySendsIdentityHeadersToAuth(t *testing.T) {
	_, allowed, _ := strings.Cut(documented(t, "Envoy"), "allowed_headers:")
	allowed, _, _ = strings.Cut(allowed, "http_service:")
	prefixes := regexp.MustCompile(`prefix: (\S+)`).FindAllStringSubmatch(allowed, -1)
	for _, name := range identityHeaders {
		matches := func(prefix []string) bool { return strings.HasPrefix(strings.ToLower(name), prefix[1]) }
		if !slices.ContainsFunc(prefixes, matches) {
			t.Errorf("no allowed_headers pattern matches %s", name)
		}
	}
}

// spoofed sends each identity header, also as a hop-by-hop header that auth may not see. Either the
// request is rejected, or the header is removed.
func spoofed(t *testing.T, front string, home *house, minji tokens) {
	t.Helper()
	var all [][]string
	for _, name := range identityHeaders {
		all = append(all, []string{name + ": admin"}, []string{name + ": admin", "Connection: " + name},
			[]string{name + ":", name + ": admin"})
	}
	for _, lines := range all {
		name := strings.Join(lines, ", ")
		answer := raw(t, front, "/rooms", append(lines, minji.cookies())...)
		came := home.take()
		for _, header := range came {
			for got, values := range header {
				if slices.Contains(values, "admin") {
					t.Errorf("%s comes through as %s", name, got)
				}
			}
		}
		if answer.StatusCode != http.StatusOK && len(came) > 0 || answer.StatusCode >= 500 {
			t.Errorf("with %s: %s", name, answer.Status)
		}
	}
}

// talk opens a WebSocket, and looks whether the service is told the host that the client named.
func talk(t *testing.T, front string, home *house, minji tokens) {
	t.Helper()
	conn, err := net.DialTimeout("tcp", front, testwait.Timeout)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(testwait.Timeout))
	io.WriteString(conn, "GET /rooms HTTP/1.1\r\nHost: "+front+"\r\nConnection: keep-alive, Upgrade\r\nUpgrade: websocket\r\n"+
		"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\nOrigin: http://"+front+"\r\n"+minji.cookies()+"\r\n\r\n")
	r := bufio.NewReader(conn)
	answer, err := http.ReadResponse(r, nil)
	if err != nil || answer.StatusCode != http.StatusSwitchingProtocols {
		t.Fatalf("a WebSocket: %v, %v", answer, err)
	}
	io.WriteString(conn, "hello\n")
	if line, err := r.ReadString('\n'); line != "hello\n" {
		t.Errorf("the WebSocket answers %q, %v", line, err)
	}
	if came := home.take(); len(came) != 1 || came[0].Get("Host") != front || came[0].Get("X-Auth-Request-User") != "minji" {
		t.Errorf("for the WebSocket there came %v", came)
	}
}

// TestProxies: behind a real proxy a service hears of whom auth knows, as auth names him, and of nobody else.
func TestProxies(t *testing.T) {
	t.Parallel()
	for _, p := range proxies {
		need(t, p.name, p.name)
	}
	auth, home := startAuth(t, "LOGIN_URL=https://dongne.example/login"), newHouse(t)
	minji, admin := auth.logIn(t, "minji", minjiPassword), auth.logIn(t, "admin", adminPassword)
	for _, p := range proxies {
		t.Run(p.name, func(t *testing.T) {
			front := p.start(t, auth.Addr, home.Listener.Addr().String())
			minji, admin := auth.logIn(t, "minji", minjiPassword), auth.logIn(t, "admin", adminPassword) // older tokens may have expired
			for _, a := range attempts(minji, admin) {
				if wrong := a.try(t, front, home); wrong != "" {
					t.Error(wrong)
				}
			}
			if challenge := raw(t, front, "/rooms").Header.Get("WWW-Authenticate"); challenge != `Bearer realm="dongne"` {
				t.Errorf("WWW-Authenticate: %q", challenge)
			}
			to := raw(t, front, "/rooms?a=b", "Accept: text/html").Header.Get("Location")
			if want := "https://dongne.example/login?next=" + url.QueryEscape("http://"+front+"/rooms?a=b"); to != want {
				t.Errorf("a browser is sent to %s, want %s", to, want)
			}
			spoofed(t, front, home, minji)
			talk(t, front, home, minji)
			again := auth.logIn(t, "minji", minjiPassword)
			bearer := "Authorization: Bearer " + again.Access
			if answer := raw(t, front, "/rooms", bearer); answer.StatusCode != http.StatusOK {
				t.Fatalf("before the log-out: %s", answer.Status)
			}
			auth.order(t, "/logout", again.Access)
			began := time.Now()
			testwait.Eventually(t, "401 after the log-out", func() bool {
				return raw(t, front, "/rooms", bearer).StatusCode == http.StatusUnauthorized
			})
			t.Logf("%s answers 401 %v after the log-out", p.name, time.Since(began).Round(time.Millisecond))
			home.take()
		})
	}
	for _, m := range []struct {
		p                *proxy
		mutant, old, new string
	}{
		{&proxies[0], "asks nobody", "auth_request /_auth;", ""},
		{&proxies[0], "leaves the header for mail", "proxy_set_header X-Auth-Request-Email $auth_email;", ""},
		{&proxies[0], "asks about another path", "$request_uri", "$uri"},
		{&proxies[0], "lets the client say the path", "proxy_set_header X-Original-URL $scheme://$http_host$request_uri;", ""},
		{&proxies[0], "hands the session on", "proxy_set_header Cookie $auth_cookie;", ""},
		{&proxies[0], "leaves the header for the name", "proxy_set_header X-Auth-Request-Preferred-Username $auth_name;", ""},
		{&proxies[0], "hands the token on", "proxy_set_header Authorization $auth_token;", ""},
		{&proxies[1], "hands the token on", "request_header @token Authorization {header.X-Auth-Request-Authorization}", ""},
		{&proxies[2], "hands the token on", ", Authorization]", "]"},
		{&proxies[2], "leaves the header for the name", "X-Auth-Request-Preferred-Username,", ""},
		{&proxies[1], "hands the session on", "request_header Cookie {header.X-Auth-Request-Cookie}", ""},
		{&proxies[1], "clears the headers after it copied them", "route {", "handle {"},
		{&proxies[1], "copies no user", "copy_headers X-Auth-Request-User", "copy_headers"},
	} {
		t.Run(m.p.name+" that "+m.mutant, func(t *testing.T) {
			if !strings.Contains(documented(t, m.p.heading), m.old) {
				t.Fatalf("the documentation has no %q", m.old)
			}
			front := m.p.start(t, auth.Addr, home.Listener.Addr().String(), m.old, m.new)
			home.take()
			caught := 0
			for _, a := range attempts(minji, admin) {
				if a.try(t, front, home) != "" {
					caught++
				}
			}
			if caught == 0 {
				t.Error("nothing is wrong with it")
			}
			t.Logf("%d attempts show it", caught)
		})
	}
}
