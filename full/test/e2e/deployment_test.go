package e2e

import (
	"bufio"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// A deployment is a gateway, the auth service and an app. TestProxiesMatchGateway runs its
// scenarios against one.
type deployment struct {
	gateway, auth, app string             // addresses
	key, limitedKey    string             // minji's API keys
	passToken          bool               // whether the gateway and the proxies give the app a token
	visits             chan *http.Request // the requests that reached the app
}

// deploymentUsers is the value of auth's SEED setting. Auth treats the email addresses in it as
// verified, because an operator entered them.
const deploymentUsers = `[
	{"login": "admin", "password": "PASSWORD", "groups": ["admin"]},
	{"login": "minji", "password": "PASSWORD", "email": "minji@example.com", "groups": ["a,b", "staff"]},
	{"login": "junho", "password": "PASSWORD", "name": "준호", "email": "jun%ho@example.com",
		"groups": ["ops"]},
	{"login": "sora@example.com", "password": "PASSWORD", "email": "sora@example.com"},
	{"login": "leaver", "password": "PASSWORD"}]`

// deploymentRoutes configures the gateway to behave like the proxies. The placeholder stands for
// the fields that all three routes share.
const deploymentRoutes = `{
	"defaults": {"rates": []},
	"routes": {
		"shop": {"host": "shop.example.com", %[1]s},
		"other": {"host": "shop.example.net", %[1]s},
		"staff": {"host": "staff.example.com", %[1]s,
			"groups": ["staff", "ops"], "origins": ["https://app.example.com"]}}}`

func startDeployment(t *testing.T, passToken bool) *deployment {
	d := &deployment{passToken: passToken, visits: make(chan *http.Request, 10)}
	app := httptest.NewServer(http.HandlerFunc(d.serveApp))
	t.Cleanup(app.Close)
	d.app = app.Listener.Addr().String()

	dir := t.TempDir()
	route := `"upstream": "` + app.URL + `", "auth": "required", "raw_paths": true, "keep_host": true,
		"identity": ["user", "name", "email", "groups"]`
	if passToken {
		route += `, "pass_token": true`
	}
	writeConfig(t, dir, "routes.json", fmt.Sprintf(deploymentRoutes, route))
	d.gateway, d.auth = startGatewayWithAuth(t, "ROUTES="+filepath.Join(dir, "routes.json"),
		"ISSUER=http://"+loginHost+"/auth", "COOKIE_DOMAIN=example.com", "SIGNUP=open",
		"SEED="+strings.ReplaceAll(deploymentUsers, "PASSWORD", minjiPassword))
	for _, login := range []string{"eve", "boss@example.com"} {
		user := map[string]string{"login": login, "password": minjiPassword, "email": "boss@example.com"}
		d.client(t).Post("/auth/signup", user).Want(202)
	}
	d.key = d.createKey(t, false)
	d.limitedKey = d.createKey(t, true)
	return d
}

// startGatewayWithAuth runs the gateway without -demo and with no service but auth. It returns both
// addresses.
func startGatewayWithAuth(t *testing.T, env ...string) (gateway, auth string) {
	t.Helper()
	binary := filepath.Join(servetest.Programs(t, "dongne/full", "dongne/full/auth"), "full")
	process := startIn(t, t.TempDir(), binary, append(env, servetest.AuthKey, "PATH=", "auth")...)
	auth = process.AwaitLog(t, "listening", "service", "auth").Addr
	servetest.AwaitReady(t, process.URL())
	return process.Addr, auth
}

// serveApp records a request. It accepts an upgrade, and then echoes what it receives.
func (d *deployment) serveApp(w http.ResponseWriter, r *http.Request) {
	select {
	case d.visits <- r:
	default: // no scenario is running
	}
	if r.Header.Get("Upgrade") != "websocket" {
		return
	}
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer conn.Close()
	io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\n"+
		"Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
	io.Copy(conn, buffered)
}

// proxies maps each proxy's name to a function that starts the proxy for a site and returns the
// proxy's address.
func (d *deployment) proxies() map[string]func(*testing.T, site) string {
	return map[string]func(*testing.T, site) string{
		"gateway": func(*testing.T, site) string { return d.gateway },
		"nginx":   startNginx,
		"Caddy":   startCaddy,
		"Traefik": startTraefik,
		"Envoy":   startEnvoy,
	}
}

// site returns the site of the deployment's app.
func (d *deployment) site() site {
	return site{auth: d.auth, app: d.app, passToken: d.passToken}
}

func (d *deployment) client(t *testing.T) servetest.Client {
	return servetest.NewClient(t, "http://"+d.gateway).With("Host", loginHost)
}

func (d *deployment) logIn(t *testing.T, login string) tokens {
	t.Helper()
	body := map[string]string{"login": login, "password": minjiPassword}
	return servetest.Decode[tokens](d.client(t).Post("/auth/login", body).Want(200))
}

// userID returns the ID of the user who has an access token.
func (d *deployment) userID(t *testing.T, token string) string {
	t.Helper()
	reply := d.client(t).Bearer(token).Get("/auth/userinfo").Want(200)
	return servetest.Decode[struct{ Sub string }](reply).Sub
}

// cookie logs a user in as a browser does, and returns a Cookie header line in which the access
// token comes first.
func (d *deployment) cookie(t *testing.T, login string) string {
	t.Helper()
	form := url.Values{"login": {login}, "password": {minjiPassword}}
	var pairs []string
	for _, line := range d.client(t).Post("/login", form).Want(303).Header["Set-Cookie"] {
		pair, _, _ := strings.Cut(line, ";")
		pairs = append(pairs, pair)
	}
	slices.Sort(pairs)
	return "Cookie: " + strings.Join(pairs, "; ")
}

// createKey returns a new API key of minji's with the scope staff.
func (d *deployment) createKey(t *testing.T, limited bool) string {
	t.Helper()
	body := map[string]any{"name": "test", "scope": []string{"staff"}, "limited": limited}
	reply := d.client(t).Bearer(d.logIn(t, "minji").Access).Post("/auth/api-keys", body).Want(201)
	return servetest.Decode[struct{ Key string }](reply).Key
}

// exchange exchanges a login's access token for an upstream token, which is the kind that the
// gateway passes to an app.
func (d *deployment) exchange(t *testing.T, login tokens) string {
	t.Helper()
	form := url.Values{
		"grant_type":         {"urn:ietf:params:oauth:grant-type:token-exchange"},
		"subject_token":      {login.Access},
		"subject_token_type": {"urn:ietf:params:oauth:token-type:access_token"},
	}
	return servetest.Decode[tokens](d.client(t).Post("/auth/oauth2/token", form).Want(200)).Access
}

func bearer(token string) string { return "Authorization: Bearer " + token }

func basic(user, password string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

// check runs a scenario behind a proxy, and returns the difference from the expected outcome.
func (d *deployment) check(t *testing.T, proxy, address string, s scenario) string {
	t.Helper()
	got := d.send(t, address, s)
	return gocmp.Diff(d.expectedOutcome(proxy, s, got), got)
}

// awaitRevocation uses a scenario's credential, revokes it, and waits until it is rejected.
func (d *deployment) awaitRevocation(t *testing.T, address string, s scenario) {
	t.Helper()
	if got := d.send(t, address, s); got.App == nil {
		t.Fatalf("before the revocation, the outcome is %+v, want the request to reach the app", got)
	}
	s.revoke()
	testwait.Eventually(t, "the credential is rejected", func() bool {
		return d.send(t, address, s).App == nil
	})
}

// send writes a scenario's request byte for byte, and returns the outcome. It does not use
// net/http's client, which would normalize the request.
func (d *deployment) send(t *testing.T, address string, s scenario) outcome {
	t.Helper()
	for len(d.visits) > 0 {
		<-d.visits
	}
	conn, err := net.DialTimeout("tcp", address, testwait.Timeout)
	testcheck.NoError(t, err)
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(testwait.Timeout))
	request, host := cmp.Or(s.request, "GET /"), cmp.Or(s.host, shopHost)
	lines := append([]string{request + " HTTP/1.1", "Host: " + host, "Content-Length: 0"}, s.headers...)
	_, err = io.WriteString(conn, strings.Join(lines, "\r\n")+"\r\n\r\n")
	testcheck.NoError(t, err)

	reader := bufio.NewReader(conn)
	response, err := http.ReadResponse(reader, nil)
	testcheck.NoError(t, err)
	got := readOutcome(t, response)
	// Follow a relative redirect. The gateway sends one before it redirects to the login host.
	if strings.HasPrefix(got.Location, "/") {
		s.request = "GET " + got.Location
		return d.send(t, address, s)
	}
	if got.Status == http.StatusSwitchingProtocols {
		io.WriteString(conn, "hello\n")
		if line, err := reader.ReadString('\n'); line != "hello\n" {
			t.Errorf("the upgraded connection echoes %q, %v, want hello", line, err)
		}
	}
	if len(d.visits) > 0 {
		got.App = readVisit(<-d.visits, host, request)
	}
	return got
}

// problemCode finds the code in a problem+json body or on an error page.
var problemCode = regexp.MustCompile(`(?:"code":"|<dd>)([a-z-]+)`)

func readOutcome(t *testing.T, response *http.Response) outcome {
	t.Helper()
	body, err := io.ReadAll(response.Body)
	testcheck.NoError(t, err)
	got := outcome{Status: response.StatusCode, Location: response.Header.Get("Location")}
	if match := problemCode.FindSubmatch(body); match != nil && got.Status >= 400 {
		got.Problem = string(match[1])
		got.Page = strings.HasPrefix(response.Header.Get("Content-Type"), "text/html")
	}
	challenges := response.Header.Values("WWW-Authenticate")
	if got.Status == http.StatusUnauthorized && len(challenges) == 1 {
		got.Challenge = strings.HasPrefix(challenges[0], "Bearer ")
	}
	got.AllowOrigin = response.Header.Get("Access-Control-Allow-Origin")
	return got
}

// readVisit describes a request that reached the app. The parameters host and request are the host
// and the request line that the client sent. The result's field Unexpected reports any change to
// them, and any header that contains a forged value.
func readVisit(r *http.Request, host, request string) *visit {
	value := func(name string) string { return strings.Join(r.Header.Values(name), " and ") }
	v := &visit{
		User:          value("X-Auth-Request-User"),
		Name:          value("X-Auth-Request-Preferred-Username"),
		Email:         value("X-Auth-Request-Email"),
		Groups:        value("X-Auth-Request-Groups"),
		Authorization: value("Authorization"),
		Cookie:        value("Cookie"),
	}
	if isUpstreamToken(v.Authorization, v.User) {
		v.Authorization = upstreamToken
	}
	if received := r.Method + " " + r.RequestURI; received != request || r.Host != host {
		v.Unexpected = append(v.Unexpected, received+" on "+r.Host)
	}
	for name := range r.Header {
		if strings.Contains(value(name), "forged") {
			v.Unexpected = append(v.Unexpected, name)
		}
	}
	return v
}

// isUpstreamToken reports whether an Authorization header contains an upstream token for the given
// user. Such a token has the user as its subject, and has the claim "act".
func isUpstreamToken(authorization, user string) bool {
	parts := strings.Split(authorization, ".")
	if len(parts) != 3 || !strings.HasPrefix(authorization, "Bearer ") {
		return false
	}
	var claims struct {
		Sub string
		Act map[string]any
	}
	payload, _ := base64.RawURLEncoding.DecodeString(parts[1]) // an invalid payload is not JSON
	return json.Unmarshal(payload, &claims) == nil && claims.Sub == user && claims.Act != nil
}
