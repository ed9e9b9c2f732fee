package gateway

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"

	"dongne/internal/serve/servetest"
)

const (
	partner = "https://partner.example"
	foreign = "https://evil.example"
	local   = "http://localhost:5173"
)

// cors is what an answer says to browsers, in short.
func cors(answer *servetest.Reply) string {
	var said []string
	for _, name := range []string{"Origin", "Credentials", "Methods", "Headers"} {
		if values := answer.Header["Access-Control-Allow-"+name]; len(values) > 0 {
			said = append(said, strings.Join(values, "+"))
		}
	}
	return strings.Join(said, " ")
}

// openOrigins is a gateway with a service, and routes that differ in whose pages may use them. Their upstreams would let everybody.
func openOrigins(t *world, host string) *gate {
	generous := service(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
		w.Header().Set("Access-Control-Allow-Credentials", "true")
		w.Header().Set("X-Total", "3")
		io.WriteString(w, r.Header.Get("Origin"))
	}).String()
	return open(t, setup{env: texts{"HOST": host}, targets: targets{"chat": echo(t)}, routes: `{"routes":{
		"chat": {"origins":["` + partner + `"]},
		"named": {"upstream":"` + generous + `","origins":["` + partner + `"],"auth":"required"},
		"all": {"upstream":"` + generous + `","origins":["*"]},
		"own": {"upstream":"` + generous + `"}}}`})
}

// from returns a client that is a page of another site.
func (g *gate) from(origin string) servetest.Client {
	return g.With("Origin", origin, "Sec-Fetch-Site", "cross-site")
}

// A browser asks before a page of another origin does anything: that needs no log-in, and gets no further.
func TestPreflight(t *testing.T) {
	simulate(t, func(t *world) {
		g := openOrigins(t, "127.0.0.1")
		for _, c := range []struct {
			path, origin, want string
			status             int
		}{
			{"/named/x", partner, partner + " true PUT authorization, x-a", 204},
			{"/named/x", foreign, "", 401},
			{"/named/x", "null", "", 401},
			{"/all/x", foreign, foreign + " PUT authorization, x-a", 204},
			{"/all/x", "null", "null PUT authorization, x-a", 204},
			{"/named/x", local, local + " PUT authorization, x-a", 204},
			{"/chat/x", local, local + " PUT authorization, x-a", 204},
			{"/chat/x", "http://127.0.0.1:1", "http://127.0.0.1:1 PUT authorization, x-a", 204},
			{"/named/x", "http://localhost.evil.example", "", 401},
			{"/own/x", local, local + " true", 200}, // the app's own answer
		} {
			answer := g.from(c.origin).Do("OPTIONS", c.path, nil,
				"Access-Control-Request-Method", "PUT",
				"Access-Control-Request-Headers", "authorization, x-a").Want(c.status)
			if got := cors(answer); got != c.want {
				t.Errorf("%s for %s: %q, want %q", c.path, c.origin, got, c.want)
			}
			if !strings.Contains(strings.Join(answer.Header["Vary"], " "), "Origin") {
				t.Errorf("%s for %s: Vary is %q", c.path, c.origin, answer.Header["Vary"])
			}
		}
	})
}

// What a browser adds by itself counts from named origins alone; what a page adds, or nothing, from everywhere.
func TestOrigins(t *testing.T) {
	simulate(t, func(t *world) {
		g := openOrigins(t, "127.0.0.1")
		cookie, bearer := []string{"Cookie", g.logIn()}, []string{"Authorization", t.auth.bearer("minji")}
		for _, c := range []struct {
			method, path, origin string
			who                  []string
			status               int
			want                 string
		}{
			{"POST", "/named/", partner, cookie, 200, partner + " true"},
			{"GET", "/named/", partner, cookie, 200, partner + " true"},
			{"POST", "/named/", partner, nil, 401, partner + " true"}, // the page can read why
			{"POST", "/named/", foreign, cookie, 403, ""},
			{"POST", "/all/", foreign, cookie, 403, ""},
			{"POST", "/all/", foreign, bearer, 200, foreign},
			{"POST", "/all/", foreign, nil, 200, foreign},
			{"POST", "/all/", local, bearer, 200, local},
			{"POST", "/named/", local, bearer, 200, local},
			{"POST", "/named/", local, cookie, 403, ""},
			{"POST", "/chat/", partner, cookie, 200, partner + " true"},
			{"POST", "/chat/", local, cookie, 403, ""},
			{"POST", "/chat/", foreign, bearer, 200, ""},
			{"POST", "/chat/", foreign, nil, 200, ""}, // a service of ours refuses that itself
		} {
			answer := g.from(c.origin).Do(c.method, c.path, "x", c.who...).Want(c.status)
			if got := cors(answer); got != c.want {
				t.Errorf("%v, of %s with %.20q: %q, want %q", answer, c.origin, c.who, got, c.want)
			}
			exposed := answer.Header.Get("Access-Control-Expose-Headers")
			if c.status == 200 && c.path != "/chat/" && !strings.Contains(exposed, "X-Total") {
				t.Errorf("%s %s of %s may read %q", c.method, c.path, c.origin, exposed)
			}
		}
		g.dial(head("GET /all/", upgrade, "Origin: "+foreign, "Cookie: "+cookie[1])).reply().
			WantProblem(403, "cross-origin")
	})
}

// What the gateway has let through looks to a service of ours like a request of an own page, and what it has not judged like what it is.
func TestServicesSeeOrigins(t *testing.T) {
	simulate(t, func(t *world) {
		g := openOrigins(t, "127.0.0.1")
		own := "Origin: " + g.router.Proxy("chat").Backend.address.String() + "\r\nSec-Fetch-Site: same-origin"
		g.from(partner).Post("/chat/", nil).WantText(own)
		g.from(local).Post("/chat/", nil).WantText(own)
		g.from(foreign).Post("/chat/", nil, "Authorization", t.auth.bearer("minji")).WantText(own)
		g.from(foreign).Post("/chat/", nil).WantText("Origin: " + foreign + "\r\nSec-Fetch-Site: cross-site")
	})
}

// A form that another site sends back, as payment pages do, comes without the session's cookies, and reaches the app by the path that
// needs no log-in.
func TestFormFromElsewhere(t *testing.T) {
	simulate(t, func(t *world) {
		shop := service(t, func(w http.ResponseWriter, r *http.Request) {
			r.ParseForm()
			http.Redirect(w, r, "/thanks?order="+r.PostForm.Get("order"), http.StatusSeeOther)
		}).String()
		g := open(t, setup{routes: `{"routes":{"shop": {"upstream":"` + shop + `","path":"/","auth":"required"},
		"paid": {"upstream":"` + shop + `","keep_prefix":true}}}`})
		for _, origin := range []string{"https://pay.example", "null"} {
			page, order := g.from(origin).With("Sec-Fetch-Mode", "navigate"), url.Values{"order": {"7"}}
			page.Post("/paid", order).Want(307).WantHeader("Location", "/paid/")
			page.Post("/paid/x", order).Want(303).WantHeader("Location", "/thanks?order=7")
			page.Post("/cart", order).Want(303).WantHeader("Location", "/gateway/login?next=%2Fcart")
		}
	})
}

// Where others than this machine reach the gateway, nobody's localhost is special.
func TestOriginsOutside(t *testing.T) {
	simulate(t, func(t *world) {
		g := openOrigins(t, "0.0.0.0")
		for origin, want := range map[string]string{local: "", partner: partner + " true PUT"} {
			answer := g.Do("OPTIONS", "/chat/", nil, "Origin", origin, "Access-Control-Request-Method", "PUT")
			if got := cors(answer); got != want {
				t.Errorf("%s is told %q, want %q", origin, got, want)
			}
		}
	})
}

// An app or a login provider on the same site posts its form with the user's cookies. The form reaches
// auth without the session, and the gateway still rejects such a request for auth's other routes.
func TestOpenIDFormFromAnotherOrigin(t *testing.T) {
	simulate(t, func(t *world) {
		g := open(t, setup{})
		provider := g.from(foreign).With("Cookie", g.logIn())
		for _, path := range []string{"/login/callback", "/authorize"} {
			provider.Post("/auth"+path, "a=b", "Content-Type", formType).Want(200).WantBody("auth " + path)
		}
		provider.Post("/auth/logout", "a=b", "Content-Type", formType).Want(204)
		synctest.Wait()
		if got := t.auth.last.Get("Authorization"); got != "" {
			t.Errorf("another origin has logged the user out with %.20s", got)
		}
		provider.Post("/auth/logout", "{}").WantProblem(403, "cross-origin")
		provider.Post("/auth/identities", nil).WantProblem(403, "cross-origin")
	})
}
