package session

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// A browser holds the cookies of one host, by name.
type browser map[string]*http.Cookie

func (b browser) receive(respond func(w http.ResponseWriter)) {
	w := httptest.NewRecorder()
	respond(w)
	for _, c := range w.Result().Cookies() {
		b[c.Name] = c
		if c.MaxAge < 0 {
			delete(b, c.Name)
		}
	}
}

func (b browser) header() http.Header {
	r := &http.Request{Header: http.Header{}}
	for _, c := range b {
		r.AddCookie(c)
	}
	return r.Header
}

func cookiesOf(issuer, domain string, secure bool) *Cookies {
	return newManager(issuer, domain).CookiesAt(Site{Host: "shop.example.com", Secure: secure})
}

// Cookies are not isolated by port, so installations on one host must not use the same names.
func TestInstallationsOnOneHostHaveSeparateCookies(t *testing.T) {
	const first, second = "http://127.0.0.1:8080/auth", "http://127.0.0.1:8090/auth"
	for _, secure := range []bool{false, true} {
		a, b := cookiesOf(first, "", secure), cookiesOf(second, "", secure)
		shared := cookiesOf(first, "example.com", secure)
		chrome := browser{}
		for c, token := range map[*Cookies]string{a: "a", b: "b", shared: "c"} {
			chrome.receive(func(w http.ResponseWriter) { c.Set(w, Tokens{Access: "access", Refresh: token}) })
		}
		chrome.receive(b.Clear)
		restarted, otherScheme := cookiesOf(first, "", secure), cookiesOf(first, "", !secure)
		// A restart keeps the cookie names, b's cookies were cleared, and the other scheme uses
		// different names. Each value is the expected refresh token.
		for c, want := range map[*Cookies]string{restarted: "a", b: "", shared: "c", otherScheme: ""} {
			h := chrome.header()
			if got := c.Take(h); got.Refresh != want || len(h) > 0 {
				t.Errorf("cookies %+v: Take = %+v, want the refresh token %q; remaining header %v, want none",
					c, got, want, h)
			}
		}
	}
}

func TestSetWritesCookieAttributes(t *testing.T) {
	const lifetime = "Max-Age=2592000; HttpOnly; "
	for _, c := range []struct {
		domain string
		secure bool
		want   string
	}{
		{"", false, "dongne_access_3a7528de=a; Path=/; " + lifetime + "SameSite=Lax"},
		{"", true, "__Host-dongne_access_3a7528de=a; Path=/; " + lifetime + "Secure; SameSite=Lax"},
		{"example.com", true,
			"__Secure-dongne_access_1c4ce0a8=a; Path=/; Domain=example.com; " + lifetime + "Secure; SameSite=Lax"},
	} {
		w := httptest.NewRecorder()
		cookies := cookiesOf("https://dongne.example/auth", c.domain, c.secure)
		cookies.Clear(w) // Set must replace these lines
		cookies.Set(w, Tokens{Access: "a", Refresh: "r"})
		got := w.Header()["Set-Cookie"]
		if len(got) != 2 || got[0] != c.want || w.Header().Get("Cache-Control") != "no-store" {
			t.Errorf("Set-Cookie = %q, want %q and the refresh cookie, with Cache-Control: no-store",
				got, c.want)
		}
	}
}

func TestStripPreservesOtherCookies(t *testing.T) {
	for _, c := range []struct{ line, want string }{
		{`theme="dark"; odd=a,b c`, `theme="dark"; odd=a,b c`},
		{"a=b;dongne_access=x;  __Secure-dongne_refresh_12345678=y ; c=d", "a=b; c=d"},
		{"dongne_theme=dark; dongne_accessory=hat; dongne_refresh_1=z", "dongne_theme=dark; dongne_accessory=hat"},
	} {
		h := http.Header{"Cookie": {c.line}}
		Strip(h)
		if got := h.Get("Cookie"); got != c.want {
			t.Errorf("Strip(%q) left %q, want %q", c.line, got, c.want)
		}
	}
}
