package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestAppAndOtherSites checks, in a real browser, how cookies and CORS work between an app behind
// the gateway and pages on other sites.
func TestAppAndOtherSites(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			target := "/thanks?" + r.FormValue("order") + "," + r.Header.Get("X-Auth-Request-User")
			http.Redirect(w, r, target, http.StatusSeeOther)
			return
		}
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, "<p>%s for %s", r.URL, r.Header.Get("X-Auth-Request-User"))
	}))
	t.Cleanup(shop.Close)
	routes := filepath.Join(t.TempDir(), "routes.json")
	config := fmt.Sprintf(`{"routes": {
		"shop": {"upstream": %[1]q, "host": "shop.localhost", "auth": "required"},
		"paid": {"upstream": %[1]q, "host": "shop.localhost", "path": "/paid/", "keep_prefix": true}}}`,
		shop.URL)
	if err := os.WriteFile(routes, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	sys := startSystem(t, "chat", "ROUTES="+routes)
	_, port, _ := strings.Cut(sys.Addr, ":")
	app := "http://shop.localhost:" + port

	p := newTab(t, browser, "minji", app+"/cart")
	p.logIn("minji", sys.passwords["minji"])
	p.waitFor("the app", "document.body.innerText === '/cart for minji'")

	// The payment page is on another site, so the browser posts its form without the user's
	// cookies. The browser does send the cookies when it follows the app's redirect. The app
	// therefore sees no user for the POST, and sees minji for the next page.
	payment := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		io.WriteString(w, `<form method="post" action="`+app+`/paid/"><input name="order" value="7"></form>`)
	}))
	t.Cleanup(payment.Close)
	p.do(chromedp.Navigate(payment.URL))
	p.runJS("document.forms[0].requestSubmit()")
	p.waitFor("the redirect back to the app", "document.body.innerText === '/thanks?7, for minji'")

	// A page under development on localhost can log in and use a token, but cannot use the cookies.
	p.do(chromedp.Navigate(strings.Replace(payment.URL, "127.0.0.1", "localhost", 1)))
	got := eval[string](p, fmt.Sprintf(`(async (gateway, password) => {
		const statuses = [], request = (path, options) => fetch(gateway + path, options).then((r) => { statuses.push(r.status); return r.json(); }, () => statuses.push('blocked'));
		const json = { 'Content-Type': 'application/json' };
		const { access_token } = await request('/auth/login', { method: 'POST', headers: json, body: JSON.stringify({ login: 'minji', password }) });
		await request('/chat/rooms', { headers: { Authorization: 'Bearer ' + access_token } });
		await request('/chat/rooms', { credentials: 'include' });
		return statuses.join(' ');
	})(%s, %s)`, quoted(sys.base), quoted(sys.passwords["minji"])))
	problems := p.takeProblems() // The browser logs why it blocked the request.
	hasCORSError := len(problems) == 1 &&
		strings.Contains(problems[0], "Access-Control-Allow-Credentials")
	if got != "200 200 blocked" || !hasCORSError {
		t.Errorf("a page on localhost got %s with the console errors %q, "+
			"want two successes and one CORS error", got, problems)
	}
}
