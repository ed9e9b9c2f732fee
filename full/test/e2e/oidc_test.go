package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/security"
	"github.com/chromedp/chromedp"
	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"dongne/full/internal/serve"
)

const appSecret = "thirty-two bytes or more of an app"

// publicAppName is the display name of the OAuth client "cli". Pages must show the markup in the
// name as text.
const publicAppName = "A <b>program</b>"

// TestLoginToOIDCApps logs in to apps that use third-party OpenID Connect libraries.
func TestLoginToOIDCApps(t *testing.T) {
	t.Parallel()
	browser, dir := newBrowser(t), installNode(t, "oidc")
	for name, test := range map[string]func(*testing.T, context.Context, string){
		"alone":                testAppsOfAuth,
		"gateway":              testAppsBehindGateway,
		"form_post":            testFormPost,
		"plain http":           testConsentOverHTTP,
		"browser app":          testBrowserAppOfAuth,
		"browser app, gateway": testBrowserAppBehindGateway,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, browser, dir)
		})
	}
}

// testAppsOfAuth checks that one login is enough for all apps, and that an app can log the user out.
func testAppsOfAuth(t *testing.T, browser context.Context, dir string) {
	passport := confidentialApp{"passport", newRelay(t), "/back", `"displayName":"민지"`}
	goApp := confidentialApp{"go-oidc", newRelay(t), "/back", "minji is minji@example.com"}
	proxy := confidentialApp{"oauth2-proxy", newRelay(t), "/oauth2/callback", "admitted minji, minji@example.com"}
	auth := startAuth(t, clientsVariable(t, passport, goApp, proxy))
	urls := startNodeApps(t, dir, auth.issuer, passport.relay)
	startGoApp(t, auth.issuer, goApp.relay)
	running := []confidentialApp{passport, goApp}
	if startOAuth2Proxy(t, auth.issuer, proxy.relay) {
		running = append(running, proxy)
	}

	minji := newTab(t, browser, "minji", urls["openid-client"]+"/?login_hint=minji")
	minji.waitForLoginForm()
	minji.waitFor("the login hint", "$('login').value === 'minji'")
	minji.checkScreenSizes("log-in")
	minji.fill("password", minjiPassword)
	minji.waitFor("the consent page", "document.querySelector('button[value=yes]')")
	minji.checkScreenSizes("consent")
	minji.giveConsent(publicAppName)
	minji.waitForText(`"email":"minji@example.com"`)
	minji.waitForText(`"refreshed":"minji"`)
	logoutURL := eval[string](minji, "JSON.parse(document.body.textContent).logoutURL")

	for _, app := range running {
		minji.do(chromedp.Navigate(app.relay.url()))
		minji.giveConsent(app.name)
		minji.waitForText(app.wantText)
	}
	minji.do(chromedp.Navigate(urls["oauth4webapi"]))
	minji.giveConsent("own")
	minji.waitForText(`"client_id":"own"`)
	minji.waitForText(`"apiUser":"minji"`)

	minji.do(chromedp.Navigate(logoutURL))
	minji.waitForText("/logged-out")
	minji.do(chromedp.Navigate(goApp.relay.url()))
	minji.waitForLoginForm()
}

// testAppsBehindGateway logs in to apps when auth is behind the gateway. The issuer URL then has a
// path, and the gateway handles the cookies.
func testAppsBehindGateway(t *testing.T, browser context.Context, dir string) {
	passport := confidentialApp{name: "passport", relay: newRelay(t), callback: "/back"}
	gatewayURL := startAuthBehindGateway(t, clientsVariable(t, passport))
	urls := startNodeApps(t, dir, gatewayURL+"/auth", passport.relay)

	minji := logInToApp(t, browser, urls["oauth4webapi"])
	minji.giveConsent("own")
	minji.waitForText(`"apiUser":"minji"`)
	minji.do(chromedp.Navigate(urls["openid-client"]))
	minji.giveConsent(publicAppName)
	minji.waitForText(`"email":"minji@example.com"`)
	minji.do(chromedp.Navigate(eval[string](minji, "JSON.parse(document.body.textContent).logoutURL")))
	minji.waitForText("/logged-out")
	minji.do(chromedp.Navigate(urls["oauth4webapi"]))
	minji.waitForLoginForm()
}

// testFormPost uses the response mode form_post. The app receives first an error and then an
// authorization code, and afterward redirects to another origin.
func testFormPost(t *testing.T, browser context.Context, dir string) {
	passport := confidentialApp{name: "passport", relay: newRelay(t), callback: "/back"}
	auth := startAuth(t, clientsVariable(t, passport))
	urls := startNodeApps(t, dir, auth.issuer, passport.relay)
	start := urls["openid-client"] + "/?response_mode=form_post"

	minji := logInToApp(t, browser, start)
	minji.waitFor("the consent page", "document.querySelector('button[value=no]')")
	minji.do(chromedp.Click(chromedp.CSS("button[value=no]")))
	minji.waitForText(`{"error":"access_denied"}`)
	minji.do(chromedp.Navigate(start + "&prompt=login"))
	minji.waitForLoginForm()
	minji.fill("login", "minji", "password", minjiPassword)
	minji.giveConsent(publicAppName)
	minji.waitForText(`"refreshed":"minji"`)
	minji.waitFor("the other origin", "location.hostname === 'localhost'")
}

// testConsentOverHTTP posts the consent form over plain HTTP to a host other than localhost.
// Browsers send no Sec-Fetch-Site header to such a host.
func testConsentOverHTTP(t *testing.T, browser context.Context, _ string) {
	front := newRelay(t)
	issuer := withTestHost(front.url(), "auth")
	app := confidentialApp{name: "wiki", relay: front, callback: "/health"}
	front.forwardTo(startAuth(t, clientsVariable(t, app), "ISSUER="+issuer).Addr)

	minji := logInToApp(t, browser, issuer+"/authorize?client_id=wiki&response_type=code&scope=openid")
	minji.giveConsent("wiki")
	minji.waitFor("a code", "location.pathname === '/health' && location.search.includes('code=')")
}

func testBrowserAppOfAuth(t *testing.T, browser context.Context, dir string) {
	page, clients := startBrowserApp(t, dir)
	useBrowserApp(t, browser, page, startAuth(t, clients).issuer)
}

func testBrowserAppBehindGateway(t *testing.T, browser context.Context, dir string) {
	page, clients := startBrowserApp(t, dir)
	useBrowserApp(t, browser, page, startAuthBehindGateway(t, clients)+"/auth")
}

// startBrowserApp serves oidc/browser-app.html over HTTPS, on a different site than auth. It
// returns the page's URL, and the CLIENTS setting that registers the page as an OAuth client.
func startBrowserApp(t *testing.T, dir string) (page, clients string) {
	server := httptest.NewTLSServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(server.Close)
	page = withTestHost(server.URL, "app") + "/browser-app.html"
	const format = `CLIENTS=[{"client_id":"browser-app","token_endpoint_auth_method":"none","redirect_uris":[%q]}]`
	return page, fmt.Sprintf(format, page)
}

func useBrowserApp(t *testing.T, browser context.Context, page, issuer string) {
	minji := newTab(t, browser, "minji", "about:blank")
	devTools(minji, security.SetIgnoreCertificateErrors, security.SetIgnoreCertificateErrorsParams{Ignore: true})
	minji.do(chromedp.Navigate(page + "?issuer=" + issuer))
	minji.waitForLoginForm()
	minji.fill("login", "minji", "password", minjiPassword)
	minji.giveConsent("browser-app")
	minji.waitForText(`{"user":"minji","hasKeys":true,"afterRevocation":401,"metadata":200}`)
}

// withTestHost replaces 127.0.0.1 in a URL with the host NAME.oidc.test. Only the test's browser
// can resolve that host, which it maps to 127.0.0.1.
func withTestHost(url, name string) string {
	return strings.Replace(url, "127.0.0.1", name+".oidc.test", 1)
}

// startAuthBehindGateway starts auth with the given CLIENTS, and a gateway whose other services are
// down. It returns the gateway's URL.
func startAuthBehindGateway(t *testing.T, clients string) string {
	front, down := newRelay(t), newRelay(t)
	auth := startAuth(t, clients, "ISSUER="+front.url()+"/auth", "TRUSTED_PROXIES=127.0.0.1")
	var env []string
	for _, name := range serviceNames(t) {
		env = append(env, serve.VariablePrefix(name)+"URL="+down.url())
	}
	env = append(env, "AUTH_URL=http://"+auth.Addr)
	front.forwardTo(startGateway(t, env...).Addr)
	return front.url()
}

// A confidentialApp is a client with a secret. It listens behind a relay, so that its redirect URI is
// known before it starts.
type confidentialApp struct {
	name     string
	relay    *relay
	callback string // the path of its redirect URI
	wantText string // on its page after the login
}

// clientsVariable returns a CLIENTS setting that registers the given apps and the two public
// clients in oidc/apps.mjs. After a logout, the client "cli" redirects to the first of the given
// apps.
func clientsVariable(t *testing.T, apps ...confidentialApp) string {
	t.Helper()
	clients := []map[string]any{{
		"client_id":                  "cli",
		"client_name":                publicAppName,
		"token_endpoint_auth_method": "none",
		"redirect_uris":              []string{"http://127.0.0.1/back"},
		"post_logout_redirect_uris":  []string{apps[0].relay.url() + "/logged-out"},
	}, {
		"client_id":                    "own",
		"token_endpoint_auth_method":   "none",
		"redirect_uris":                []string{"http://127.0.0.1/back"},
		"first_party":                  true,
		"id_token_signed_response_alg": "ES256",
	}}
	for _, app := range apps {
		clients = append(clients, map[string]any{
			"client_id":     app.name,
			"client_secret": appSecret,
			"redirect_uris": []string{app.relay.url() + app.callback},
		})
	}
	text, err := json.Marshal(clients)
	if err != nil {
		t.Fatal(err)
	}
	return "CLIENTS=" + string(text)
}

// startNodeApps runs oidc/apps.mjs, which is installed in dir. It returns each app's URL, keyed by
// the name of the library that the app uses.
func startNodeApps(t *testing.T, dir, issuer string, passport *relay) map[string]string {
	t.Helper()
	node, _, stop := launchNode(t, dir, "apps.mjs", issuer, passport.url(), appSecret)
	t.Cleanup(stop)
	urls := map[string]string{}
	if err := json.Unmarshal([]byte(node.AwaitLine(t, `^\{.*`)[0]), &urls); err != nil {
		t.Fatal(err)
	}
	passport.forwardTo(strings.TrimPrefix(urls["passport"], "http://"))
	return urls
}

// startGoApp runs an app that uses github.com/coreos/go-oidc.
func startGoApp(t *testing.T, issuer string, front *relay) {
	provider, err := oidc.NewProvider(t.Context(), issuer)
	if err != nil {
		t.Fatal(err)
	}
	config := oauth2.Config{
		ClientID:     "go-oidc",
		ClientSecret: appSecret,
		Endpoint:     provider.Endpoint(),
		RedirectURL:  front.url() + "/back",
		Scopes:       []string{oidc.ScopeOpenID, "email"},
	}
	verifier := oauth2.GenerateVerifier()
	finishLogin := func(ctx context.Context, code string) (string, error) {
		tokens, err := config.Exchange(ctx, code, oauth2.VerifierOption(verifier))
		if err != nil {
			return "", err
		}
		raw, _ := tokens.Extra("id_token").(string)
		id, err := provider.Verifier(&oidc.Config{ClientID: config.ClientID}).Verify(ctx, raw)
		if err != nil {
			return "", err
		}
		if id.Nonce != "nonce" {
			return "", fmt.Errorf("wrong nonce %q", id.Nonce)
		}
		info, err := provider.UserInfo(ctx, config.TokenSource(ctx, tokens))
		if err != nil {
			return "", err
		}
		return id.Subject + " is " + info.Email, nil
	}
	loginURL := config.AuthCodeURL("state", oauth2.S256ChallengeOption(verifier), oidc.Nonce("nonce"))
	mux := http.NewServeMux()
	mux.Handle("/", http.RedirectHandler(loginURL, http.StatusFound))
	mux.HandleFunc("/back", func(w http.ResponseWriter, r *http.Request) {
		text, err := finishLogin(r.Context(), r.URL.Query().Get("code"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		fmt.Fprint(w, text)
	})
	app := httptest.NewServer(mux)
	t.Cleanup(app.Close)
	front.forwardTo(app.Listener.Addr().String())
}

// startOAuth2Proxy runs oauth2-proxy in front of a page that shows the user. It returns false if
// oauth2-proxy is not installed. To avoid guessing a port, it passes oauth2-proxy an open listener,
// as systemd does. That protocol requires the child's process ID in LISTEN_PID (see
// sd_listen_fds(3)).
func startOAuth2Proxy(t *testing.T, issuer string, front *relay) bool {
	t.Helper()
	if _, err := exec.LookPath("oauth2-proxy"); err != nil {
		if os.Getenv("CI") != "" {
			t.Fatal(err)
		}
		t.Log("skipping oauth2-proxy: go install github.com/oauth2-proxy/oauth2-proxy/v7@v7.15.1")
		return false
	}
	upstream := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "admitted %s, %s",
			r.Header.Get("X-Forwarded-Preferred-Username"), r.Header.Get("X-Forwarded-Email"))
	}))
	t.Cleanup(upstream.Close)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	file, err := listener.(*net.TCPListener).File()
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	cmd := exec.Command("sh", "-c", `LISTEN_PID=$$ exec oauth2-proxy "$@"`, "",
		"--http-address=fd:3",
		"--provider=oidc",
		"--oidc-issuer-url="+issuer,
		"--client-id=oauth2-proxy",
		"--client-secret="+appSecret,
		"--redirect-url="+front.url()+"/oauth2/callback",
		"--code-challenge-method=S256",
		"--cookie-secret=0123456789abcdef0123456789abcdef",
		"--cookie-secure=false",
		"--email-domain=*",
		"--skip-provider-button",
		"--insecure-oidc-allow-unverified-email",
		"--upstream="+upstream.URL)
	cmd.Env = append(os.Environ(), "LISTEN_FDS=1")
	cmd.ExtraFiles = []*os.File{file}
	var output strings.Builder
	cmd.Stdout = &output
	cmd.Stderr = &output
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		if t.Failed() {
			t.Logf("oauth2-proxy: %s", &output)
		}
	})
	front.forwardTo(listener.Addr().String())
	return true
}

// logInToApp opens a URL that redirects to the login page, and logs in as minji.
func logInToApp(t *testing.T, browser context.Context, url string) *tab {
	t.Helper()
	minji := newTab(t, browser, "minji", url)
	minji.waitForLoginForm()
	minji.fill("login", "minji", "password", minjiPassword)
	return minji
}

func (p *tab) waitForLoginForm() {
	p.t.Helper()
	p.waitFor("the login form", "document.getElementById('sign-in')?.hidden === false")
}

// giveConsent accepts the consent page of the named app.
func (p *tab) giveConsent(name string) {
	p.t.Helper()
	p.waitFor("the consent page of "+name,
		"document.querySelector('button[value=yes]') && document.title.includes("+quoted(name)+")")
	p.do(chromedp.Click(chromedp.CSS("button[value=yes]")))
}

// waitForText waits until the page contains text.
func (p *tab) waitForText(text string) {
	p.t.Helper()
	p.waitFor(text, "document.body.textContent.includes("+quoted(text)+")")
}
