package gateway

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// startCheckout runs a gateway as "go run ." does with the given variables. Its pay service
// responds with the value of playMoneyHeader.
func startCheckout(t *testWorld, environ string) *testGateway {
	env := stringMap{}
	for entry := range strings.FieldsSeq(environ) {
		name, value, _ := strings.Cut(entry, "=")
		env[name] = value
	}
	pay := startService(t, func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.Header.Get(playMoneyHeader))
	})
	prepare := func(g *Gateway) {
		d := NewDevelopment(g.config, strings.Fields(environ), nil)
		d.Supervised = g.backends
		d.binDir = filepath.Join(d.Dir, programsDir)
		check(t, d.prepareLogins())
		d.watchExposure(g)
	}
	services := targets{"pay": pay, "geo": textService(t, "")}
	return startGateway(t, gatewaySetup{targets: services, env: env, prepare: prepare})
}

// warnedDefaults stops the gateway, and returns the variables that all of its warnings list.
func (g *testGateway) warnedDefaults() string {
	g.stop()
	var names []string
	for line := range strings.Lines(g.log.String()) {
		_, list, _ := strings.Cut(line, `"defaults":`)
		for _, match := range regexp.MustCompile(`([A-Z_]+): `).FindAllStringSubmatch(list, -1) {
			names = append(names, match[1])
		}
	}
	return strings.Join(names, " ")
}

func TestProxiedRequestGetsNoAutomaticPlayMoney(t *testing.T) {
	const local = "HTTP/1.1\r\nHost: 127.0.0.1:8080"
	const sameOrigin = local + "\r\nSec-Fetch-Site: same-origin"
	for _, test := range []struct {
		head    string
		proxied bool
	}{
		{local, false},
		{"HTTP/1.1\r\nHost: [::1]:8080", false},
		{"HTTP/1.1\r\nHost: Shop.Localhost:8080", false},
		{sameOrigin + "\r\nReferer: http://localhost:5173/", false},
		{sameOrigin + "\r\nOrigin: null", false},
		{local + "\r\nSec-Fetch-Site: cross-site\r\nReferer: https://docs.example/", false},
		{"HTTP/1.1\r\nHost: shop.example", true},
		{"HTTP/1.0\r\nHost: 127.0.0.1:8080", true},
		{local + "\r\nX-Forwarded-For: 127.0.0.1", true},
		{local + "\r\nX-Real-IP: 192.0.2.1", true},
		{local + "\r\nVia: 1.1 proxy\r\nX-Play-Money: on\r\nConnection: X-Play-Money", true},
		{sameOrigin + "\r\nOrigin: https://shop.example", true},
		{sameOrigin + "\r\nReferer: https://shop.example/pay/", true},
	} {
		simulate(t, func(t *testWorld) {
			var wantHeader, wantDefaults string
			if test.proxied {
				wantHeader = "off"
				wantDefaults = "SEED ISSUER MAIL AUTH_KEY USER_IDS DEMO TRUSTED_PROXIES PLAY_MONEY"
			}
			g := startCheckout(t, "")
			for range 2 {
				reply := g.sendRaw("GET /pay/play-money " + test.head + "\r\n\r\n").readReply()
				if reply.Body != wantHeader {
					t.Errorf("%q: pay received %q, want %q", test.head, reply.Body, wantHeader)
				}
			}
			if got := g.Get("/pay/play-money").Body; got != "" {
				t.Errorf("%q: pay received %q with a later local request", test.head, got)
			}
			if got := g.warnedDefaults(); got != wantDefaults {
				t.Errorf("%q: warned about %q, want %q", test.head, got, wantDefaults)
			}
		})
	}
}

func TestExplicitPlayMoneyWorksBehindProxy(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startCheckout(t, "PLAY_MONEY=true")
		if got := g.Get("/pay/play-money", "Via", "1.1 proxy").Want(200).Body; got != "" {
			t.Errorf("pay received %q, want no header", got)
		}
	})
}

// Setting SEED does not remove the sample users of an earlier start.
func TestSampleUsersOfAnEarlierStartWarn(t *testing.T) {
	dir := t.TempDir()
	wantWarning := func(environ, want string) {
		simulate(t, func(t *testWorld) {
			if got := startCheckout(t, "DATA_DIR="+dir+" "+environ).warnedDefaults(); got != want {
				t.Errorf("%s: warned about %q, want %q", environ, got, want)
			}
		})
	}
	const production = "ISSUER=https://shop.example/auth SEED=[] AUTH_KEY=key USER_IDS=generated " +
		"DEMO=false TRUSTED_PROXIES=127.0.0.1"
	wantWarning("", "")
	wantWarning("SEED=[]", "") // Other machines cannot reach this one.
	wantWarning(production, "DATA_DIR")
	check(t, os.Remove(filepath.Join(dir, loginsFile)))
	wantWarning(production, "")
}

func TestPublicSettingWarnsAtStartup(t *testing.T) {
	const issuer = "ISSUER=https://shop.example/auth"
	for _, test := range []struct{ environ, want string }{
		{"ISSUER=http://localhost:8080/auth", ""},
		{"HOST=0.0.0.0", "SEED ISSUER MAIL AUTH_KEY USER_IDS DEMO"},
		{"TRUSTED_PROXIES=127.0.0.1 MAIL=smtp://mail.example SEED=[]", "ISSUER AUTH_KEY USER_IDS DEMO"},
		{issuer, "SEED AUTH_KEY USER_IDS DEMO TRUSTED_PROXIES"},
		{issuer + " SEED=[] AUTH_KEY=key USER_IDS=generated DEMO=false TRUSTED_PROXIES=127.0.0.1", ""},
	} {
		simulate(t, func(t *testWorld) {
			if got := startCheckout(t, test.environ).warnedDefaults(); got != test.want {
				t.Errorf("%s: warned about %q, want %q", test.environ, got, test.want)
			}
		})
	}
}
