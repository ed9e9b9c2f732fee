package e2e

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dongne/full/auth/provider/providertest"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// TestTraefikExample follows the example in docs/auth-proxies.md in a browser. It changes only the
// ports, the directory of the files, and the provider.
func TestTraefikExample(t *testing.T) {
	t.Parallel()
	requireProgram(t, "openssl", "openssl")
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s for %s, cookies: %q",
			r.URL, r.Header.Get("X-Auth-Request-Email"), r.Header.Get("Cookie"))
	}))
	t.Cleanup(app.Close)
	provider := providertest.Start(t, time.Now)
	provider.Claims = map[string]any{"sub": "1158", "email": "junho@example.com", "email_verified": true}
	registerRedirectURI(provider, documentedBlocks(t, "Register dongne with the provider", "text")[0])

	settings := mustReplace(t, documentedBlocks(t, "Start dongne", "sh")[0], "'", "", "AUTH_PORT=8081\n", "",
		"https://sso.example.com", provider.URL,
		"CLIENT_ID", providertest.ClientID, "CLIENT_SECRET", providertest.Secret)
	env := strings.Split(strings.TrimSpace(settings), "\n")
	gateway, auth := startGatewayWithAuth(t, append(env, "SEED="+seedUsers)...)

	dir := t.TempDir()
	command := documentedBlocks(t, "Get a certificate", "sh")[0]
	runIn(t, dir, nil, "sh", "-c", mustReplace(t, command, "/etc/traefik", dir))
	config := documentedBlocks(t, "Configure Traefik", "yaml")
	writeConfig(t, dir, "routes.yml", mustReplace(t, config[1], "/etc/traefik", dir, "127.0.0.1:8080", gateway,
		"127.0.0.1:8081", auth, "http://127.0.0.1:8082", app.URL))
	traefik := launchTraefik(t, mustReplace(t, config[0], "/etc/traefik", dir))

	browser, stop := launchBrowser(t,
		chromedp.Flag("host-resolver-rules",
			"MAP *.example.com "+traefik+", MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
		chromedp.Flag("ignore-certificate-errors-spki-list", awaitCertificate(t, traefik, dir)))
	t.Cleanup(stop)

	admin := newTab(t, browser, "admin", "https://id.example.com/auth/")
	admin.logIn("admin", adminPassword)
	guest := newTab(t, browser, "guest", admin.createInvitation())
	guest.pressProvider()
	guest.waitFor("the name field", "$('new-name').checkVisibility()")
	guest.fill("new-name", "Junho")
	guest.waitFor("the new user's session", "$('site-logout')")

	const target = "https://shop.example.com/orders/a%2Fb?page=2"
	p := newTab(t, browser, "junho", target)
	p.waitFor("the login page",
		"location.host === 'id.example.com' && $('providers').innerText === 'Continue with Work'")
	p.screenshot("login")
	p.do(chromedp.Click(chromedp.CSS("#providers button")))
	p.waitFor("the app", "location.href === "+quoted(target)+" && document.body.textContent === "+
		quoted(`/orders/a%2Fb?page=2 for junho@example.com, cookies: ""`))

	p.do(chromedp.Navigate("https://id.example.com/auth/"))
	p.waitFor("the account page", "!$('app').hidden")
	p.waitFor("the menu", "$('site-logout')")
	p.press("site-more")
	p.press("site-logout")
	p.waitFor("the start page", "$('log-in-link').checkVisibility()")
	p.do(chromedp.Navigate(target))
	p.waitFor("the login page after the logout", "location.host === 'id.example.com'")
}

// registerRedirectURI makes the provider reject logins with any other redirect URI.
func registerRedirectURI(provider *providertest.Provider, uri string) {
	routes := provider.Config.Handler
	provider.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		got := r.URL.Query().Get("redirect_uri")
		if r.URL.Path == "/authorize" && got != strings.TrimSpace(uri) {
			http.Error(w, "the redirect URI is not registered: "+got, http.StatusBadRequest)
			return
		}
		routes.ServeHTTP(w, r)
	})
}

// awaitCertificate waits until Traefik serves the certificate in dir. It returns the hash of the
// certificate's public key. The caller passes the hash to Chromium, so that Chromium trusts this
// one certificate.
func awaitCertificate(t *testing.T, traefik, dir string) string {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"))
	testcheck.NoError(t, err)
	roots := x509.NewCertPool()
	roots.AddCert(pair.Leaf)
	client := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: shopHost},
	}}
	front := servetest.Client{T: t, URL: "https://" + traefik, HTTP: client}
	testwait.Eventually(t, "Traefik has its certificate and routes", func() bool {
		reply, err := front.Try("GET", "/", nil, "Host", shopHost)
		return err == nil && reply.Status == http.StatusUnauthorized
	})
	sum := sha256.Sum256(pair.Leaf.RawSubjectPublicKeyInfo)
	return base64.StdEncoding.EncodeToString(sum[:])
}
