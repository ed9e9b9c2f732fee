//go:build unix

package test

// These tests check the defaults that the gateway's flags choose.

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestShopNeedsAnInvitation(t *testing.T) {
	t.Parallel()
	c := startShop(t, "SIGNUP=").Client(t)
	logIn := func(login string) *Reply { return c.Post("/auth/login", authCredentials(login, authPassword)) }
	c.Post("/auth/signup", authCredentials("anna", authPassword)).WantProblem(403, "invitation-invalid")
	logIn("anna").Want(401)

	admin := c.Bearer(decode[authTokens](logIn("admin")).Access)
	invited := authCredentials("anna", authPassword)
	invited["invitation"] = decode[struct{ Code string }](admin.Post("/auth/invitations", "{}")).Code
	c.Post("/auth/signup", invited).Want(202)
	anna := c.Bearer(decode[authTokens](logIn("anna").Want(200)).Access)
	admin.Delete("/auth/invitations").Want(204)
	invited["login"] = "bo"
	c.Post("/auth/signup", invited).WantProblem(403, "invitation-invalid")
	anna.Get("/shop/me").Want(200)
}

func TestShopNeedsItsProxies(t *testing.T) {
	t.Parallel()
	p := newGateway(t, "TRUSTED_PROXIES=")
	wantExit(t, p.Run(t, "-shop"), "-shop needs TRUSTED_PROXIES")
	if files, _ := os.ReadDir(p.Dir); len(files) > 0 {
		t.Errorf("the failed start has created %v", files)
	}
}

func TestWrongPasswordsBlockOnlyTheirAddress(t *testing.T) {
	t.Parallel()
	c := startShop(t, "TRUSTED_PROXIES=127.0.0.1").Client(t)
	stranger := c.With("X-Forwarded-For", "192.0.2.1")
	for range 10 {
		stranger.Post("/auth/login", authCredentials("admin", "wrong")).Want(401)
	}
	right := authCredentials("admin", authPassword)
	stranger.Post("/auth/login", right).WantProblem(429, "throttled")
	c.Post("/auth/login", right, "X-Forwarded-For", "192.0.2.2").Want(200)
}

func TestDemoHasItsOwnLedger(t *testing.T) {
	t.Parallel()
	p := newGateway(t, "SIGNUP=", "ADMIN_PASSWORD="+authPassword)
	p.Start(t)
	admin := p.Client(t).Bearer(gatewayToken(p.Client(t), "admin"))
	payKey(admin, 1).Post("/pay/accounts", `{"id":"cash","currency":"KRW","kind":"asset"}`).Want(201)
	p.End(t)

	files := Process{Binary: "find", Dir: p.Dir}
	checksums := strings.Fields("data/dongne -type f -exec cksum {} +")
	before := files.MustRun(t, checksums...)
	slip := Process{Binary: p.Binary, Dir: p.Dir, Env: append(p.Env, "DATA_DIR=data/dongne", "ADMIN=bo")}
	wantExit(t, slip.Run(t, "-demo"), "is not a demo's")

	p.Args = []string{"-demo"}
	for range 2 {
		p.Start(t)
		anna := p.Client(t).Bearer(gatewayToken(p.Client(t), "anna"))
		anna.Post("/shop/wallet", nil).Want(204)
		anna.Get("/pay/accounts/acct_anna:KRW").WantText(`"100000"`)
		p.End(t)
	}
	if after := files.MustRun(t, checksums...); after != before {
		t.Errorf("the demo has changed the real files from\n%s to\n%s", before, after)
	}
	p.Args = []string{"-shop"}
	p.Start(t)
}

func TestFirstStartReportsOnlyAMissingAdministrator(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"-shop", "-demo"} {
		for password, want := range map[string]int{"": 1, authPassword: 0} {
			p := newGateway(t, "ADMIN_PASSWORD="+password)
			p.Args = []string{flag}
			p.Start(t)
			p.End(t)
			notable := regexp.MustCompile(`.*("request"|WARN|ERROR).*`).FindAllString(p.Stdout(), -1)
			if len(notable) != want || strings.Count(p.Stdout(), "there is no administrator") != want {
				t.Errorf("%s with ADMIN_PASSWORD=%q logs %q, want %d warnings", flag, password, notable, want)
			}
		}
	}
}

func TestSellerAboveTheQuotaKeepsTheirListings(t *testing.T) {
	t.Parallel()
	p := startShop(t)
	c := p.Client(t)
	admin, anna := c.Bearer(gatewayToken(c, "admin")), c.Bearer(gatewayToken(c, "anna"))
	long, _ := json.Marshal(map[string]string{"title": "a", "region": "r", "body": strings.Repeat(" ", 20_000)})
	for i := range 52 { // 8,524 bytes less than the quota
		admin.Put(fmt.Sprint("/search/documents/anna:", i), string(long)).Want(200)
	}
	anna.Put("/shop/listings/bike", shopBike).Want(204)
	admin.Put("/search/documents/anna:old", string(long)).Want(200)

	c = restart(t, p)
	anna = c.Bearer(gatewayToken(c, "anna"))
	anna.Put("/shop/listings/lamp", shopBike).WantProblem(409, "quota-exceeded")
	c.Bearer(gatewayToken(c, "bo")).Put("/shop/listings/lamp", shopBike).Want(204)
	anna.Put("/shop/listings/bike", strings.Replace(shopBike, "1000", "900", 1)).Want(204)
	anna.Delete("/shop/listings/old").Want(204)
	anna.Put("/shop/listings/lamp", shopBike).Want(204)
}

// The backup needs files for each update, and the shop stops if it gets none.
func TestConnectionsStayBelowTheLimitOnFiles(t *testing.T) {
	t.Parallel()
	const limit = 200
	p := newGateway(t, "TRUSTED_PROXIES=127.0.0.1")
	p.Binary, p.Args = "/bin/sh", []string{"-c", fmt.Sprintf(`ulimit -n %d; exec "$0" -shop`, limit), p.Binary}
	p.Start(t)
	c := p.Client(t).With("Connection", "close") // The shop would close an idle connection.
	anna := c.Bearer(gatewayToken(c, "anna"))

	const unfinished = "POST /auth/oauth2/token HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: 192.0.2.1\r\n" +
		"Content-Length: 9\r\n\r\n"
	for _, text := range []string{unfinished, ""} {
		for range 2 * limit {
			conn, err := net.Dial("tcp", p.Addr())
			must(t, err)
			defer conn.Close()
			fmt.Fprint(conn, text)
		}
	}
	anna.Put("/shop/listings/last", shopBike).Want(204)
	eventually(t, "the backup has the listing", func() bool {
		backup, _ := os.ReadFile(filepath.Join(p.Dir, "data/dongne.backup"))
		return strings.Contains(string(backup), "anna:last")
	})
}
