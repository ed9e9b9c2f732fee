package e2e

import (
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// These are the paths at which Debian's packages install Apache.
const (
	apacheBinary  = "/usr/sbin/apache2"
	apacheModules = "/usr/lib/apache2/modules"
)

// apacheConfig is the start of Apache's configuration, to which the example from the docs is
// appended. ListenCoresBucketsRatio turns on SO_REUSEPORT. Apache needs that option because
// reserveAddress keeps the same address bound. User and Group apply only if the test runs as root.
const apacheConfig = `
ServerName 127.0.0.1
Listen %s
ListenCoresBucketsRatio 1000
User #65534
Group #65534
PidFile pid
DefaultRuntimeDir .
ErrorLog "|/bin/cat"
`

// TestApacheBackChannelLogout uses mod_auth_openidc as docs/auth-oidc.md configures it. Apache
// keeps its own sessions and never checks them with auth. A session therefore ends only when auth
// sends Apache a logout token.
func TestApacheBackChannelLogout(t *testing.T) {
	t.Parallel()
	for _, path := range []string{apacheBinary, apacheModules + "/mod_auth_openidc.so"} {
		if _, err := os.Stat(path); err != nil {
			reportMissing(t, path, "apache2-bin libapache2-mod-auth-openidc")
		}
	}
	auth, address := startAuth(t), reserveAddress(t)
	wiki := "http://" + address
	admin := servetest.NewClient(t, auth.issuer).Bearer(auth.logIn(t, "admin", adminPassword).Access)
	registration := documentedApache(t, `(?s)-d '(\{"client_name":"Wiki".*?\})'`)
	registration = strings.ReplaceAll(registration, "https://wiki.example.com", wiki)
	response := admin.Put("/clients/wiki", json.RawMessage(registration)).Want(200)
	secret := servetest.Decode[map[string]any](response)["client_secret"].(string)
	startApache(t, address, auth.issuer, secret)

	laptop := logInToApache(t, auth, wiki, "minji", minjiPassword)
	phone := logInToApache(t, auth, wiki, "minji", minjiPassword)
	otherUser := logInToApache(t, auth, wiki, "admin", adminPassword)

	laptop.auth.Post("/logout", url.Values{"answer": {"yes"}}).Want(200)
	laptop.awaitLogout()
	phone.wantPage("minji")

	admin.Put("/users/minji/disabled", nil).Want(204)
	phone.awaitLogout()
	otherUser.wantPage("admin")

	admin.Delete("/clients/wiki").Want(204)
	otherUser.awaitLogout()
}

// documentedApache searches docs/auth-oidc.md for a regular expression, and returns the text of its
// first capture group.
func documentedApache(t *testing.T, pattern string) string {
	page, err := os.ReadFile(root + "/docs/auth-oidc.md")
	testcheck.NoError(t, err)
	match := regexp.MustCompile(pattern).FindSubmatch(page)
	if match == nil {
		t.Fatalf("docs/auth-oidc.md has no example that matches %s", pattern)
	}
	return string(match[1])
}

// startApache runs Apache in front of an app that greets the user.
func startApache(t *testing.T, address, issuer, secret string) {
	header := documentedApache(t, "user ID in the header `(.*?)`")
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, "Hello, "+r.Header.Get(header))
	}))
	t.Cleanup(app.Close)

	config := fmt.Sprintf(apacheConfig, address)
	modules := "mpm_event authn_core authz_core authz_user proxy proxy_http auth_openidc"
	for name := range strings.FieldsSeq(modules) {
		config += fmt.Sprintf("LoadModule %s_module %s/mod_%[1]s.so\n", name, apacheModules)
	}
	config += strings.NewReplacer(
		"https://id.example.com", issuer,
		"https://wiki.example.com", "http://"+address,
		"http://127.0.0.1:3000", app.URL,
		"CLIENT_SECRET", secret,
	).Replace(documentedApache(t, "(?s)```apache\n(.*?)```"))
	dir := t.TempDir()
	testcheck.NoError(t, os.WriteFile(filepath.Join(dir, "httpd.conf"), []byte(config), 0o600))

	args := []string{"-d", dir, "-f", "httpd.conf", "-DFOREGROUND"}
	apache := &servetest.Process{Binary: apacheBinary, Args: args}
	apache.Launch(t)
	t.Cleanup(func() { apache.End(t) }) // a killed Apache would leave its shared memory behind
	apache.AwaitLine(t, "resuming normal operations")
}

// An apacheVisitor is one browser, with its cookies for auth and for the app.
type apacheVisitor struct{ auth, app servetest.Client }

// logInToApache logs a user in at auth, and then follows the redirects of a visit to the app.
func logInToApache(t *testing.T, auth *authProcess, appURL, login, password string) apacheVisitor {
	jar, err := cookiejar.New(nil)
	testcheck.NoError(t, err)
	newClient := func(base string) servetest.Client {
		c := servetest.NewClient(t, base)
		c.HTTP.Jar = jar
		return c
	}
	v := apacheVisitor{auth: newClient(auth.issuer), app: newClient(appURL).With("Accept", "text/html")}
	refreshToken := auth.logIn(t, login, password).Refresh
	v.auth.Post("/session", map[string]string{"refresh_token": refreshToken}).Want(204)

	_, request, _ := strings.Cut(v.app.Get("/page").Want(302).Header.Get("Location"), "/authorize?")
	page := v.auth.Post("/consent", url.Values{"request": {request}, "answer": {"yes"}}).Want(200)
	callback := regexp.MustCompile(`/oidc/callback\?[^"]*`).FindString(page.Body)
	v.app.Get(html.UnescapeString(callback)).Want(302)
	v.wantPage(login)
	return v
}

func (v apacheVisitor) wantPage(login string) {
	v.app.T.Helper()
	v.app.Get("/page").Want(200).WantText("Hello, " + login)
}

// awaitLogout waits until Apache sends the visitor to auth instead of serving the page.
func (v apacheVisitor) awaitLogout() {
	v.app.T.Helper()
	testwait.Eventually(v.app.T, "Apache ends the session", func() bool {
		return strings.HasPrefix(v.app.Get("/page").Header.Get("Location"), v.auth.URL+"/authorize?")
	})
}
