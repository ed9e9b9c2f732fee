package e2e

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// This file runs nginx, Caddy and Traefik with the configurations in docs/auth-proxies.md.

// A site is what a proxy is configured to serve.
type site struct {
	auth, app string   // addresses
	staff     bool     // requires the group staff or ops, and responds to preflight requests
	passToken bool     // gives the app an upstream token
	mutation  []string // pairs of old and new text that turn the documented configuration into a mutant
}

// corsHeading is the heading of the section in docs/auth-proxies.md that has a preflight example
// for each proxy.
const corsHeading = "CORS preflight requests"

// documentedBlocks returns the code blocks in a language under a heading of docs/auth-proxies.md. It
// fails the test if there is none.
func documentedBlocks(t *testing.T, heading, language string) []string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(root, "docs/auth-proxies.md"))
	testcheck.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	var blocks []string
	block := regexp.MustCompile("(?s)\n```" + language + "\n(.*?\n)```\n")
	for _, match := range block.FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, match[1])
	}
	if len(blocks) == 0 {
		t.Fatalf("docs/auth-proxies.md has no %s block under %q", language, heading)
	}
	return blocks
}

// mustReplace makes replacements in text, in order. The remaining arguments alternate between an
// old text and its replacement. It fails the test if an old text is missing.
func mustReplace(t *testing.T, text string, pairs ...string) string {
	t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		if !strings.Contains(text, pair[0]) {
			t.Fatalf("%q is not in the documented configuration:\n%s", pair[0], text)
		}
		text = strings.ReplaceAll(text, pair[0], pair[1])
	}
	return text
}

// config returns a proxy's documented configuration, with the site's auth address and options.
func (s site) config(t *testing.T, heading, language string) string {
	t.Helper()
	config := mustReplace(t, documentedBlocks(t, heading, language)[0], s.mutation...)
	if s.staff {
		config = mustReplace(t, config, "/authz/", "/authz/groups/staff,ops/")
	}
	if s.passToken {
		config = mustReplace(t, config, "/authz/", "/authz/pass-token/")
	}
	return mustReplace(t, config, "127.0.0.1:8081", s.auth)
}

func startNginx(t *testing.T, s site) (address string) {
	address = reserveAddress(t)
	config := mustReplace(t, s.config(t, "nginx", "nginx"),
		"listen 443 ssl;", "listen "+address+" reuseport;", "127.0.0.1:8082", s.app,
		`shop\.example\.com`, `(shop|staff)\.example\.(com|net)`)
	if s.staff {
		const location = "location / {\n"
		config = mustReplace(t, config, location, location+documentedBlocks(t, corsHeading, "nginx")[0])
	}
	launchNginx(t, config)
	return awaitProxy(t, address)
}

// launchNginx runs nginx with config in its http block.
func launchNginx(t *testing.T, config string) {
	t.Helper()
	dir := t.TempDir()
	writeConfig(t, dir, "nginx.conf", `
		daemon off;
		master_process off;
		pid pid;
		error_log stderr;
		events {}
		http {
			access_log off;
			client_body_temp_path body;
			proxy_temp_path proxy;
			fastcgi_temp_path fastcgi;
			uwsgi_temp_path uwsgi;
			scgi_temp_path scgi;
			`+config+"}")
	launchProxy(t, dir, "nginx", "-p", dir, "-c", "nginx.conf")
}

func startCaddy(t *testing.T, s site) (address string) {
	dir, address := t.TempDir(), reserveAddress(t)
	_, port, _ := net.SplitHostPort(address)
	config := mustReplace(t, s.config(t, "Caddy", "caddy"),
		"shop.example.com {", "http://:"+port+" {\nbind 127.0.0.1", "127.0.0.1:8082", s.app)
	if s.staff {
		const route = "route {\n"
		config = mustReplace(t, config, route, route+documentedBlocks(t, corsHeading, "caddy")[0])
	}
	writeConfig(t, dir, "Caddyfile", "{\nadmin off\nauto_https off\n}\n"+config)
	launchProxy(t, dir, "caddy", "run")
	return awaitProxy(t, address)
}

func startTraefik(t *testing.T, s site) (address string) {
	routes := t.TempDir()
	middlewares := "dongne"
	if s.staff {
		middlewares = "cors, dongne"
	}
	writeConfig(t, routes, "dongne.yml", s.config(t, "Traefik", "yaml"))
	writeConfig(t, routes, "cors.yml", documentedBlocks(t, corsHeading, "yaml")[0])
	writeConfig(t, routes, "shop.yml", fmt.Sprintf(`http:
  routers:
    shop: { rule: 'PathPrefix("/")', service: shop, middlewares: [%s] }
  services:
    shop: { loadBalancer: { servers: [{ url: "http://%s" }] } }
`, middlewares, s.app))
	static := documentedBlocks(t, "Encoded paths", "yaml")[0]
	static += fmt.Sprintf("providers: { file: { directory: %q } }\n", routes)
	return awaitProxy(t, launchTraefik(t, static))
}

// launchTraefik runs Traefik with a static configuration, on a free port instead of 443.
func launchTraefik(t *testing.T, static string) (address string) {
	t.Helper()
	dir, address := t.TempDir(), reserveAddress(t)
	static = mustReplace(t, static, `":443"`, address+"\n    reusePort: true")
	static += "global: { checkNewVersion: false, sendAnonymousUsage: false }\n"
	writeConfig(t, dir, "traefik.yml", static)
	launchProxy(t, dir, "traefik", "--configfile=traefik.yml")
	return address
}

func writeConfig(t *testing.T, dir, name, text string) {
	t.Helper()
	testcheck.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
}

// launchProxy runs a program that keeps all its files in dir, until the test ends.
func launchProxy(t *testing.T, dir, program string, args ...string) {
	t.Helper()
	requireProgram(t, program, program)
	env := []string{"HOME=" + dir, "XDG_DATA_HOME=" + dir, "XDG_CONFIG_HOME=" + dir}
	process := &servetest.Process{Binary: program, Args: args, Dir: dir, Env: env}
	process.Launch(t)
}

// awaitProxy waits until a proxy has loaded its routes, and returns the proxy's address. Traefik
// starts listening before it has loaded them, and responds with 404 in the meantime.
func awaitProxy(t *testing.T, address string) string {
	t.Helper()
	client := servetest.NewClient(t, "http://"+address)
	testwait.Eventually(t, "the proxy has its routes", func() bool {
		reply, err := client.Try("GET", "/", nil)
		return err == nil && reply.Status != http.StatusNotFound
	})
	return address
}

// reserveAddress returns a free loopback address for a program that listens with SO_REUSEPORT. The
// address stays bound until the test ends, so that no other test is given the same port.
func reserveAddress(t *testing.T) string {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	testcheck.NoError(t, err)
	t.Cleanup(func() { unix.Close(fd) })
	testcheck.NoError(t, unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1))
	testcheck.NoError(t, unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	bound, err := unix.Getsockname(fd)
	testcheck.NoError(t, err)
	return fmt.Sprintf("127.0.0.1:%d", bound.(*unix.SockaddrInet4).Port)
}
