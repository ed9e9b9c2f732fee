package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dongne/full/auth/mail"
	"dongne/full/auth/provider/providertest"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/webhook"
)

// receiveCodes starts a webhook for auth's messages. It returns the settings that make auth use it,
// and a channel with the code of each message that has one.
func receiveCodes(t *testing.T) (env []string, codes <-chan string) {
	t.Helper()
	received := make(chan string, 10)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var event webhook.CloudEvent[mail.Message]
		if err := json.NewDecoder(r.Body).Decode(&event); err != nil {
			t.Error(err)
		}
		if event.Data.Purpose != "notice" {
			received <- event.Data.Code
		}
	}))
	t.Cleanup(hook.Close)
	return []string{"MESSAGES_URL=" + hook.URL, "MESSAGES_SECRET=" + hookSecret}, received
}

const hookSecret = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="

// startWorkProvider starts a mock identity provider that logs everyone in as Junho. It returns the
// provider, and the setting that makes auth use it.
func startWorkProvider(t *testing.T) (provider *providertest.Provider, setting string) {
	provider = providertest.Start(t, time.Now)
	provider.Claims = map[string]any{"sub": "1158", "name": "Junho"}
	const format = `PROVIDERS=[{"id":"work","name":"Work","issuer":%q,"client_id":%q,"client_secret":%q}]`
	return provider, fmt.Sprintf(format, provider.URL, providertest.ClientID, providertest.Secret)
}

// atLoginForm is true once the login page shows its password form.
const atLoginForm = "$('log-in').checkVisibility()"

// logIn enters a password on the login page. On the gateway's start page, it first follows the link
// to the login page.
func (p *tab) logIn(login, password string) {
	p.t.Helper()
	p.waitFor("the login form", "$('log-in-link')?.checkVisibility() || "+atLoginForm)
	p.runJS("$('log-in-link')?.click()")
	p.waitFor("the login form", atLoginForm)
	p.fill("login", login, "password", password)
}

// logInWithCode logs in with the next code that auth sends to a phone number.
func (p *tab) logInWithCode(phone string, codes <-chan string) {
	p.t.Helper()
	p.waitFor("the address field", "$('address').checkVisibility()")
	p.fill("address", phone)
	p.waitFor("the code field", "$('sent-code').checkVisibility()")
	p.fill("sent-code", <-codes)
}

func (p *tab) pressProvider() {
	p.t.Helper()
	p.waitFor("the provider's button", "$('providers').firstChild.checkVisibility()")
	p.do(chromedp.Click(chromedp.CSS("#providers button")))
}

func (p *tab) waitForError(text string) {
	p.t.Helper()
	p.waitFor("an error", "[...document.querySelectorAll('.error')].some((e) => "+
		"e.checkVisibility() && e.textContent.includes("+quoted(text)+"))")
}

// Users of a standalone auth sign up by phone or with a provider, and add more login methods.
func TestLogInWithoutPassword(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	env, codes := receiveCodes(t)
	provider, providers := startWorkProvider(t)
	front := newRelay(t)
	front.forwardTo(start(t, "auth", append(env, "ISSUER="+front.url(), providers)...).Addr)
	hasMethods := func(n int) string {
		return fmt.Sprintf("!$('app').hidden && $('methods').children.length === %d", n)
	}

	minji := newTab(t, browser, "minji", front.url()+"/")
	minji.waitFor("the login page", atLoginForm)
	minji.checkScreenSizes("methods")
	minji.fill("address", "010-1234-5678")
	minji.waitFor("the code field", "$('verify').innerText.includes('Code sent to 010-1234-5678')")
	minji.fill("sent-code", "000000x")
	minji.waitForError("The code is incorrect")
	minji.screenshot("code")
	minji.fill("sent-code", <-codes)
	minji.waitFor("the name field", "$('new-name').checkVisibility()")
	minji.press("skip-name")
	minji.waitFor("the account", hasMethods(1)+
		" && $('me').textContent === '+821012345678' && !$('old-password').checkVisibility()"+
		" && $('public-profile').textContent.includes('no name') && $('profile-login').value === ''")
	minji.checkScreenSizes("account")
	minji.fill("address", "minji@example.com")
	minji.waitFor("the code field", "!$('verify').hidden")
	minji.fill("sent-code", <-codes)
	minji.waitFor("the new address", hasMethods(2)+" && $('me').textContent === 'minji@example.com'")

	junho := newTab(t, browser, "junho", front.url()+"/")
	junho.waitFor("the login page", atLoginForm)
	junho.pressControl("Continue with Work")
	junho.waitFor("the account", hasMethods(1)+
		" && $('me').textContent.startsWith('Junho') && location.hash === ''")
	newTab(t, browser, "stranger", front.url()+"/#code=x").waitForError("started in another tab")

	provider.Claims = map[string]any{"sub": "666"}
	minji.pressProvider()
	minji.waitFor("the linked provider", hasMethods(3)+" && $('methods-error').textContent === ''")
}

// Every login method works on an app's own host, and returns to the URL that the user opened.
func TestLogInOnAppHost(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	wiki := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "wiki for %s", r.Header.Get("X-Auth-Request-User"))
	}))
	t.Cleanup(wiki.Close)
	routes := filepath.Join(t.TempDir(), "routes.json")
	const format = `{"routes":{"wiki":{"upstream":%q,"host":"wiki.localhost","auth":"required"}}}`
	if err := os.WriteFile(routes, fmt.Appendf(nil, format, wiki.URL), 0o600); err != nil {
		t.Fatal(err)
	}
	env, codes := receiveCodes(t)
	_, providers := startWorkProvider(t)
	front := newRelay(t) // ISSUER must be known before the gateway has a port
	env = append(env, providers, "ROUTES="+routes, "ISSUER="+front.url()+"/auth")
	sys := startSystem(t, append(env, "ADMIN_ADDR=127.0.0.1:0", "auth")...)
	front.forwardTo(sys.Addr)
	origin := strings.Replace(sys.base, "127.0.0.1", "wiki.localhost", 1)
	article := origin + "/a%20b?c=d&e=%26#code=f"
	open := func(t *testing.T) *tab { return newTab(t, browser, "user", article) }
	waitForArticle := func(p *tab, userPrefix string) {
		p.t.Helper()
		p.waitFor("the article", "location.href === "+quoted(article)+
			" && document.body.innerText.startsWith("+quoted("wiki for "+userPrefix)+")")
	}

	t.Run("password", func(t *testing.T) {
		p := open(t)
		p.waitFor("the login page", atLoginForm)
		p.checkAccessibility(loadAxe(t), "login")
		p.logIn("minji", sys.passwords["minji"])
		waitForArticle(p, "minji")

		p.do(chromedp.Navigate(origin + "/gateway/login"))
		p.waitFor("the session", "$('session').innerText.includes('logged in as minji')")
		p.press("log-out")
		p.waitFor("the login page", atLoginForm)
	})
	t.Run("second factor", func(t *testing.T) {
		account := sys.visit(t, browser, "junho", "/auth/")
		recoveryCodes := account.enrollSecondFactor(sys.passwords["junho"])
		p := open(t)
		p.logIn("junho", sys.passwords["junho"])
		p.waitFor("the code field", "$('code').checkVisibility()")
		p.fill("code", "abcd")
		p.waitForError("The code is incorrect")
		p.fill("code", recoveryCodes[0])
		waitForArticle(p, "junho")
	})
	t.Run("code", func(t *testing.T) {
		p := open(t)
		p.logInWithCode("010-1234-5678", codes)
		waitForArticle(p, "u_")
	})
	t.Run("provider", func(t *testing.T) {
		logIn := func() *tab {
			p := open(t)
			p.pressProvider()
			p.waitFor("the confirmation", "document.body.innerText.includes('Continue to wiki.localhost')")
			p.do(chromedp.Click(chromedp.CSS("main a")))
			return p
		}
		waitForArticle(logIn(), "u_")

		account := newTab(t, browser, "account", sys.base+"/auth/")
		account.pressProvider()
		recoveryCodes := account.enrollSecondFactor("")
		p := logIn()
		p.waitFor("the second factor's field", "$('second-factor').checkVisibility()")
		p.fill("second-factor", recoveryCodes[0])
		waitForArticle(p, "u_")
	})
	t.Run("admin port", func(t *testing.T) {
		admin := "http://" + sys.AwaitLog(t, "admin listening").Addr + "/"
		p := newTab(t, browser, "admin", admin)
		p.logIn("admin", sys.passwords["admin"])
		p.waitFor("the processes", "location.href === "+quoted(admin)+" && !$('processes').hidden")
	})
	t.Run("form route", func(t *testing.T) {
		p := newTab(t, browser, "user", origin+"/gateway/login?refused=second-factor-needed")
		p.waitForError("two-factor code")
		p.waitFor("the code field", "$('code').checkVisibility()")
	})
}

// The login page must explain each failure. Without an explanation, the user would just see the
// login form again.
func TestLoginPageExplainsFailures(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	var down, dropCookies atomic.Bool
	var auth atomic.Pointer[url.URL]
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(auth.Load())
			r.Out.Host = r.In.Host
		},
		ModifyResponse: func(response *http.Response) error {
			if dropCookies.Load() {
				response.Header.Del("Set-Cookie")
			}
			return nil
		},
	}
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/app": // never recognizes the session
			http.Redirect(w, r, "/login?next=/app", http.StatusSeeOther)
		case r.URL.Path == "/login/ways" && down.Load():
			w.WriteHeader(http.StatusBadGateway)
		default:
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(front.Close)
	seed := fmt.Sprintf(`SEED=[{"login":"minji","password":%q}]`, testPassword)
	service := startWithoutDemo(t, "auth", servetest.AuthKey, "ISSUER="+front.URL, seed)
	auth.Store(&url.URL{Scheme: "http", Host: service.Addr})

	down.Store(true)
	p := newTab(t, browser, "minji", front.URL+"/app")
	p.waitForError("The login service is unavailable")
	down.Store(false)

	dropCookies.Store(true)
	p.logIn("minji", testPassword)
	p.waitForError("the browser did not keep the session")
	dropCookies.Store(false)

	p.logIn("minji", testPassword)
	p.waitForError("the app did not receive the session")
	p.checkScreenSizes("loop")

	p.do(chromedp.Navigate(front.URL + "/login?next=https://other.example/"))
	p.waitForError("you will not return to it")
	p.press("continue")
	p.waitFor("the account page", "location.pathname === '/' && !$('app').hidden")

	// An app can require a new login from a user who has a session.
	p.do(chromedp.Navigate(front.URL + "/login?app=Shop&next=/whoami"))
	p.logIn("minji", testPassword)
	p.waitFor("the next page", "location.pathname === '/whoami'")
}
