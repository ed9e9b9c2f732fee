//go:build system

package small

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// This file runs nginx and Caddy with the blocks in the small auth's README, and with the changes
// that docs/move-from-small.md makes to them.

const (
	proxyAsset  = `{"id":"cash","currency":"KRW","kind":"asset"}` // only the admin may open it
	proxyWallet = `{"user":"anna","currency":"KRW"}`
	proxyLogin  = `{"login":"anna","password":"sunny day in seoul"}`
)

var proxyHeadings = map[string]string{"nginx": "### nginx\n", "caddy": "### Caddy\n"}

// startProxiedAuth starts the full auth without -demo. SEED makes anna's login her ID.
func startProxiedAuth(t *testing.T) *servetest.Process {
	return startFull(t, "auth", "DEMO=false", servetest.AuthKey, "SIGNUP=open", "SEED=["+proxyLogin+"]")
}

// A demo trusts X-User, so the proxy must not let a client use one.
func TestProxyRejectsAllForADemo(t *testing.T) {
	forEachProxy(t, func(t *testing.T, proxy string) {
		pay := startFull(t, "pay")
		c := startProxy(t, proxy, startProxiedAuth(t), pay, pay)
		c = c.Bearer(logInAtProxy(c)).As("admin").With("Idempotency-Key", "1")
		c.Post("/accounts", proxyAsset).WantProblem(403, "demo-proxied")
		c.Post("/pay/accounts", proxyAsset).WantProblem(403, "demo-proxied")
	})
}

func TestProxyServesTheFullServices(t *testing.T) {
	forEachProxy(t, func(t *testing.T, proxy string) {
		auth := startProxiedAuth(t)
		authURL := "AUTH_URL=" + auth.URL()
		chat := startFull(t, "chat", "DEMO=false", authURL)
		c := startProxy(t, proxy, auth, chat, startFull(t, "pay", "DEMO=false", authURL))
		token := logInAtProxy(c)
		c.Stream("/stream?last_event_id=", "Cookie", "token="+token).Next()
		anna := c.Bearer(token).As("admin")
		anna.Post("/pay/accounts", proxyWallet, "Idempotency-Key", "1").Want(201)
		anna.Post("/pay/accounts", proxyAsset, "Idempotency-Key", "2").Want(403)
	})
}

func forEachProxy(t *testing.T, test func(t *testing.T, proxy string)) {
	for _, proxy := range []string{"nginx", "caddy"} {
		t.Run(proxy, func(t *testing.T) { test(t, proxy) })
	}
}

// logInAtProxy signs anna up, and returns her access token.
func logInAtProxy(c servetest.Client) string {
	c.Post("/auth/signup", proxyLogin).Want(202)
	tokens := servetest.Decode[map[string]any](c.Post("/auth/login", proxyLogin).Want(200))
	return tokens["access_token"].(string)
}

// startProxy runs nginx or caddy with first at / and second at /pay/, and checks the public page.
func startProxy(t *testing.T, proxy string, auth, first, second *servetest.Process) servetest.Client {
	t.Helper()
	if _, err := exec.LookPath(proxy); err != nil {
		t.Skipf("install the package %s: %v", proxy, err)
	}
	dir, port := t.TempDir(), reserveProxyPort(t)
	_, block, _ := strings.Cut(readFile(t, repository+"/auth/README.md"), "```"+proxy+"\n")
	block, _, _ = strings.Cut(block, "```")
	_, changes, _ := strings.Cut(readFile(t, movePage), proxyHeadings[proxy])
	block = applyEdits(t, block, firstDiff(changes))
	block = strings.NewReplacer(":8080", port, "/var/www", dir, "127.0.0.1:8081", auth.Addr,
		"127.0.0.1:8082", first.Addr, "127.0.0.1:8085", second.Addr).Replace(block)

	p := &servetest.Process{Binary: proxy, Dir: dir}
	p.Args = []string{"-p", dir, "-e", "stderr", "-c", "config"}
	config := `daemon off; master_process off; pid pid; events {} http {
		access_log off; client_body_temp_path tmp; proxy_temp_path tmp;
		fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;` + block + "}"
	if proxy == "caddy" {
		p.Args = []string{"run", "--adapter", "caddyfile", "--config", "config"}
		p.Env = []string{"XDG_DATA_HOME=" + dir, "XDG_CONFIG_HOME=" + dir}
		config = "{\nadmin off\n}\n" + block
	}
	testcheck.NoError(t, os.WriteFile(filepath.Join(dir, "config"), []byte(config), 0o600))
	testcheck.NoError(t, os.Mkdir(filepath.Join(dir, "app"), 0o700))
	testcheck.NoError(t, os.WriteFile(filepath.Join(dir, "app/index.html"), []byte("hello"), 0o600))
	p.Launch(t)

	c := servetest.NewClient(t, "http://127.0.0.1"+port)
	testwait.Eventually(t, proxy+" listens", func() bool {
		_, err := c.Try("GET", "/app/", nil)
		return err == nil
	})
	c.Get("/app/").Want(200).WantBody("hello")
	return c
}

// reserveProxyPort binds a free port until the test ends, and returns it as ":PORT". Linux lets a
// program that also sets SO_REUSEADDR listen on it.
func reserveProxyPort(t *testing.T) string {
	t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	testcheck.NoError(t, err)
	t.Cleanup(func() { syscall.Close(fd) })
	testcheck.NoError(t, syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
	testcheck.NoError(t, syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	bound, err := syscall.Getsockname(fd)
	testcheck.NoError(t, err)
	return fmt.Sprintf(":%d", bound.(*syscall.SockaddrInet4).Port)
}
