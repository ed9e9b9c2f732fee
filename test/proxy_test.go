//go:build system

package test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// This file runs nginx and Caddy with the blocks in auth's README.

const (
	proxyUserHeader = "USER_HEADER=X-Auth-Request-User"
	proxyAsset      = `{"id":"cash","currency":"KRW","kind":"asset"}` // only the admin may open it
	proxyWallet     = `{"user":"anna","currency":"KRW"}`
)

func TestProxyIdentifiesTheCaller(t *testing.T) {
	forEachProxy(t, func(t *testing.T, proxy string) {
		chat, pay := startService(t, "chat", proxyUserHeader), startService(t, "pay", proxyUserHeader)
		c := startProxy(t, proxy, startService(t, "auth"), chat, pay)
		token := logInAtProxy(c)
		c = c.With("X-User", "admin", "X-Auth-Request-User", "admin")
		c.Get("/rooms").Want(401)
		c.Get("/pay/accounts/cash").Want(401)
		c.Bearer("wrong").Get("/rooms").Want(401).
			WantHeader("WWW-Authenticate", `Bearer error="invalid_token"`)

		anna := c.Bearer(token)
		anna.Post("/rooms", `{"kind":"group"}`).Want(201).WantText(`"owner":"anna"`)
		anna.Get("/rooms?limit=5").Want(200)
		anna.Post("/pay/accounts", proxyWallet, "Idempotency-Key", "1").Want(201)
		anna.Post("/pay/accounts", proxyAsset, "Idempotency-Key", "2").WantProblem(403, "forbidden")
	})
}

func TestProxyGivesTheTokenOnlyToAuth(t *testing.T) {
	forEachProxy(t, func(t *testing.T, proxy string) {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, r.Header.Get("X-Auth-Request-User"), r.Header.Get("Authorization"))
		}))
		defer server.Close()
		echo := &Process{}
		echo.addr.Store(server.Listener.Addr().String())
		c := startProxy(t, proxy, startService(t, "auth"), echo, echo)
		c = c.Bearer(logInAtProxy(c))
		c.Get("/rooms").WantBody("anna")
		c.Get("/pay/accounts").WantBody("anna")
	})
}

func TestProxyAcceptsTheCookieOnlyForTheStream(t *testing.T) {
	forEachProxy(t, func(t *testing.T, proxy string) {
		chat := startService(t, "chat", proxyUserHeader)
		c := startProxy(t, proxy, startService(t, "auth"), chat, chat)
		token := logInAtProxy(c)
		c.Get("/stream").Want(401)
		c.Bearer(token).Stream("/stream", "Cookie", "token=expired").Next()

		c = c.With("Cookie", "token="+token)
		c.Stream("/stream").Next()
		for _, path := range []string{"/rooms", "/rooms?/stream", "/stream/../rooms", "/pay/stream"} {
			c.Get(path).Want(401)
		}
		c.Post("/stream", nil).Want(401)
		c.Post("/rooms", `{"kind":"group"}`).Want(401)
	})
}

func TestProxyRejectsAllAfterAMissedSetting(t *testing.T) {
	forEachProxy(t, func(t *testing.T, proxy string) {
		pay := startService(t, "pay")
		c := startProxy(t, proxy, startService(t, "auth"), pay, pay)
		c = c.Bearer(logInAtProxy(c)).With("X-User", "admin", "Idempotency-Key", "1")
		c.Get("/health").Want(200) // The proxy accepts the token.
		c.Post("/accounts", proxyAsset).Want(401).WantText("access-key")
		c.Post("/pay/accounts", proxyAsset).Want(401).WantText("access-key")
	})
}

func TestPlainProxyCreatesNoMoney(t *testing.T) {
	forEachProxy(t, func(t *testing.T, proxy string) {
		block := map[string]string{ // With HTTP/1.1, nothing shows that nginx has sent a request.
			"nginx": "server { listen 127.0.0.1:8080; location / { proxy_http_version 1.1; proxy_pass %s; } }",
			"caddy": ":8080 {\nbind 127.0.0.1\nreverse_proxy %s\n}",
		}[proxy]
		c := launchProxy(t, proxy, t.TempDir(), fmt.Sprintf(block, startService(t, "pay").URL()))
		c = c.With("X-User", "admin", "Idempotency-Key", "1")
		c.Post("/accounts", proxyAsset).WantProblem(401, "unauthenticated")
		c.Get("/debug/vars").WantProblem(401, "unauthenticated")
	})
}

func TestProxyPassesTheLargestUpload(t *testing.T) {
	forEachProxy(t, func(t *testing.T, proxy string) {
		geo := startService(t, "geo", proxyUserHeader, "ADMIN=anna")
		c := startProxy(t, proxy, startService(t, "auth"), geo, geo)
		c = c.Bearer(logInAtProxy(c)).With("Content-Type", "application/geo+json")
		const regions = `{"type":"FeatureCollection","features":[{"type":"Feature",
			"properties":{"id":"1","name":"one"},
			"geometry":{"type":"Polygon","coordinates":[[[0,0],[1,0],[1,1],[0,0]]]}}]}`
		body := strings.Repeat(" ", 64<<20-len(regions)) + regions
		// The second service inherits the limit of the first, so this checks both.
		c.Post("/pay/datasets?id=id&name=name", body).Want(204)
	})
}

func TestProxyThrottlesWith429(t *testing.T) {
	auth := startService(t, "auth")
	c := startProxy(t, "nginx", auth, auth, auth)
	var reply *Reply
	eventually(t, "nginx rejects a request", func() bool {
		reply = c.Get("/auth/health")
		return reply.Status != 200
	})
	reply.Want(429)
}

func TestWrongPasswordsBlockOnlyTheirClientOfTheProxy(t *testing.T) {
	forEachProxy(t, func(t *testing.T, proxy string) {
		auth := startService(t, "auth", "TRUSTED_PROXIES=127.0.0.1")
		c := startProxy(t, proxy, auth, auth, auth)
		logInAtProxy(c)
		for i := range 10 {
			forged := fmt.Sprint("192.0.2.", i)
			c.Post("/auth/login", authCredentials("anna", "wrong"), "X-Forwarded-For", forged).Want(401)
		}
		c.Post("/auth/login", authCredentials("anna", authPassword)).WantProblem(429, "throttled")
		if got := logInVia(c.URL+"/auth/login", "127.0.0.2", "", "anna"); got != 200 {
			t.Errorf("a login from another address = %d, want 200", got)
		}
	})
}

func forEachProxy(t *testing.T, test func(t *testing.T, proxy string)) {
	for _, proxy := range []string{"nginx", "caddy"} {
		t.Run(proxy, func(t *testing.T) { test(t, proxy) })
	}
}

// logInAtProxy signs anna up, and returns her access token.
func logInAtProxy(c Client) string {
	const credentials = `{"login":"anna","password":"sunny day in seoul"}`
	c.Post("/auth/signup", credentials).Want(202)
	tokens := decode[map[string]any](c.Post("/auth/login", credentials).Want(200))
	return tokens["access_token"].(string)
}

// startProxy runs nginx or caddy with first at / and second at /pay/, and checks the public page.
func startProxy(t *testing.T, proxy string, auth, first, second *Process) Client {
	t.Helper()
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "app"), 0o700))
	must(t, os.WriteFile(filepath.Join(dir, "app/index.html"), []byte("hello"), 0o600))
	_, block, _ := strings.Cut(readSource(t, "auth/README.md"), "```"+proxy+"\n")
	block, _, _ = strings.Cut(block, "```")
	block = strings.NewReplacer("/var/www", dir, "127.0.0.1:8081", auth.Addr(),
		"127.0.0.1:8082", first.Addr(), "127.0.0.1:8085", second.Addr()).Replace(block)
	c := launchProxy(t, proxy, dir, block)
	c.Get("/app/").Want(200).WantBody("hello")
	return c
}

// launchProxy runs nginx or caddy with a block of settings, and a free port in place of 8080.
func launchProxy(t *testing.T, proxy, dir, block string) Client {
	t.Helper()
	if _, err := exec.LookPath(proxy); err != nil {
		t.Skipf("install the package %s: %v", proxy, err)
	}
	port := reserveProxyPort(t)
	block = strings.ReplaceAll(block, ":8080", port)
	p := &Process{Binary: proxy, Dir: dir}
	p.Args = []string{"-p", dir, "-e", "stderr", "-c", "config"}
	config := `daemon off; master_process off; pid pid; events {} http {
		access_log off; client_body_temp_path tmp; proxy_temp_path tmp;
		fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;` + block + "}"
	if proxy == "caddy" {
		p.Args = []string{"run", "--adapter", "caddyfile", "--config", "config"}
		p.Env = []string{"XDG_DATA_HOME=" + dir, "XDG_CONFIG_HOME=" + dir}
		config = "{\nadmin off\n}\n" + block
	}
	must(t, os.WriteFile(filepath.Join(dir, "config"), []byte(config), 0o600))
	p.Launch(t)

	c := newClient(t, "http://127.0.0.1"+port)
	eventually(t, proxy+" listens", func() bool {
		_, err := c.Try("GET", "/app/", nil)
		return err == nil
	})
	return c
}

// reserveProxyPort binds a free port until the test ends, and returns it as ":PORT". Linux lets a
// program that also sets SO_REUSEADDR listen on it.
func reserveProxyPort(t *testing.T) string {
	t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	must(t, err)
	t.Cleanup(func() { syscall.Close(fd) })
	must(t, syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
	must(t, syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	bound, err := syscall.Getsockname(fd)
	must(t, err)
	return fmt.Sprintf(":%d", bound.(*syscall.SockaddrInet4).Port)
}
