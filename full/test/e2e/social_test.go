package e2e

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
)

// TestSocialLogin logs in through the gateway in a browser. The identity provider is the npm
// package oidc-provider.
func TestSocialLogin(t *testing.T) {
	t.Parallel()
	const secret = "100% secret: a+b & c" // changes when it is form-encoded
	browser := newBrowser(t)
	front := newRelay(t)
	issuer := front.url() + "/auth"
	upstream, _, stop := launchNode(t, installNode(t, "provider"),
		"server.mjs", issuer+"/login/callback", secret)
	t.Cleanup(stop)
	providers := fmt.Sprintf(`[
		{"id":"query","name":"Query","issuer":%[1]q,"client_id":"default","client_secret":%[2]q,
			"email_proven":true},
		{"id":"form","name":"Form","issuer":%[1]q,"client_id":"signed","client_secret":%[2]q,
			"email_proven":true,"response_mode":"form_post"}]`,
		upstream.AwaitLine(t, `^issuer (\S+)`)[1], secret)

	// In a demo, the providers' usernames become the user IDs.
	auth := startAuth(t, "-demo", "ISSUER="+issuer, "TRUSTED_PROXIES=127.0.0.1", "PROVIDERS="+providers)
	env := []string{"-demo"}
	down := newRelay(t)
	for _, name := range serviceNames(t) {
		env = append(env, serve.VariablePrefix(name)+"URL="+down.url())
	}
	gateway := startGateway(t, append(env, "AUTH_URL=http://"+auth.Addr)...)
	front.forwardTo(gateway.Addr)
	servetest.NewClient(t, issuer).AwaitReady()

	for button, login := range map[string]string{"Query": "Ana", "Form": "Bo"} {
		p := newTab(t, browser, login, issuer+"/login?next="+url.QueryEscape("/auth/userinfo"))
		p.logInAtProvider("#providers", button, login)
		lower := strings.ToLower(login)
		p.waitForText(`"sub":"` + lower + `.lee"`)
		p.waitForText(`"name":"` + login + ` Lee"`)
		p.waitForText(`"email":"` + lower + `@example.com"`)
		p.waitForText(`"email_verified":true`)
	}

	// A user who starts a login on another host must confirm with a click. The browser then returns
	// to that host with a session for it.
	otherHost := strings.Replace(front.url(), "127.0.0.1", "localhost", 1)
	junho := newTab(t, browser, "junho", otherHost+"/gateway/login?next=%2Fwhoami")
	junho.logInAtProvider("#providers", "Form", "Junho")
	junho.waitForText("Continue to localhost:")
	junho.do(chromedp.Click(chromedp.CSS("main a")))
	junho.waitForText(`"junho.lee"`)
	junho.waitFor("the host on which the login started", "location.origin === "+quoted(otherHost))

	// The provider is on the same site as auth, so the browser sends the user's session cookies
	// with the provider's form.
	minji := newTab(t, browser, "minji", issuer+"/")
	minji.waitFor("the login form", "document.getElementById('log-in')?.checkVisibility()")
	minji.fill("login", "minji", "password", minjiPassword)
	minji.logInAtProvider("[aria-labelledby=methods-title]", "Form", "Minji")
	minji.waitFor("the linked account", "document.getElementById('methods')?.textContent.includes('Form')")
}

// logInAtProvider clicks a provider's button in a container, and logs in on oidc-provider's pages.
func (p *tab) logInAtProvider(container, name, login string) {
	p.t.Helper()
	button := fmt.Sprintf(
		"[...document.querySelectorAll('%s button')].find((b) => b.textContent.includes(%s))",
		container, quoted(name))
	p.waitFor("the button "+name, button)
	p.runJS(button + ".click()")
	p.waitFor("the provider's login form", "document.querySelector('[name=prompt][value=login]')")
	p.do(chromedp.SendKeys(chromedp.CSS("[name=login]"), login),
		chromedp.SendKeys(chromedp.CSS("[name=password]"), "any"), enter)
	p.waitFor("the provider's consent form", "document.querySelector('[name=prompt][value=consent]')")
	p.do(chromedp.Click(chromedp.CSS("button[type=submit]")))
}
