//go:build system

package test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
)

// pageBlocks returns the code blocks in one language under a heading of a page in docs.
func pageBlocks(t *testing.T, page, heading, language string) string {
	_, section, _ := strings.Cut(readSource(t, "docs/"+page), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	return codeBlocks(section, language)
}

func codeBlocks(markdown, language string) (code string) {
	block := regexp.MustCompile("(?s)```" + language + "\n(.*?)```")
	for _, match := range block.FindAllStringSubmatch(markdown, -1) {
		code += match[1]
	}
	return code
}

func TestShopSurvivesKill(t *testing.T) {
	p := startShop(t)
	c := p.Client(t)
	token := gatewayToken(c, "admin") // This buyer has no limit.
	admin := c.Bearer(token)
	const listings = 300
	for n := range listings {
		admin.Put(fmt.Sprint("/search/documents/anna:", n), shopBike).Want(200)
	}
	admin.Post("/shop/wallet", nil).Want(204)
	const deposit = `{"from":"shop-cash","to":"acct_admin:KRW",
		"amount":{"amount":"1000000","currency":"KRW"}}`
	admin.Post("/pay/transfers", deposit, "Idempotency-Key", "1").Want(201)

	buy := func(c Client, n int) (*Reply, error) {
		order := fmt.Sprintf(`{"listing":"anna:%d","price":1000}`, n%listings)
		reply, err := c.Bearer(token).Try("POST", "/shop/purchases", order)
		if reply.Status == 502 { // A service was killed just before the gateway.
			err = io.EOF
		}
		return reply, err
	}
	for _, minPurchases := range []int{20, 100, 200} {
		acknowledged := killUnderLoad(t, p, minPurchases, buy)
		admin = p.Client(t).Bearer(token)
		sold := 0
		for n := range listings {
			if admin.Get(fmt.Sprint("/search/documents/anna:", n)).Status == 404 {
				sold++
			} else if acknowledged[n] != nil {
				t.Errorf("anna:%d was bought, but is still listed", n)
			}
		}
		admin.Get("/pay/accounts/acct_anna:KRW").WantText(fmt.Sprintf(`"%d"`, sold*1000))
	}
}

func TestShopWorksWhileLogsHangs(t *testing.T) {
	p := startShop(t)
	logs := childPids(t, p)["logs"]
	must(t, syscall.Kill(logs, syscall.SIGSTOP))
	defer syscall.Kill(logs, syscall.SIGCONT)
	c := p.Client(t)
	c.Bearer(gatewayToken(c, "anna")).Put("/shop/listings/1", shopBike).Want(204)
	p.AwaitLine(t, "logs has not confirmed some lines")

	must(t, syscall.Kill(logs, syscall.SIGCONT))
	admin := c.Bearer(gatewayToken(c, "admin"))
	eventually(t, "logs has the line", func() bool {
		return strings.Contains(admin.Get("/logs/search?q=user:anna").Body, "/shop/listings/1")
	})
}

func TestKillLosesNoAuditLine(t *testing.T) {
	p := startShop(t)
	token := gatewayToken(p.Client(t), "admin")
	for round, minWrites := range []int{10, 100, 500} {
		acknowledged := killUnderLoad(t, p, minWrites, func(c Client, n int) (*Reply, error) {
			path := fmt.Sprintf("/shop/listings/r%d-%d", round, n)
			reply, err := c.Bearer(token).Try("PUT", path, shopBike)
			if reply.Status == 502 { // A service was killed just before the gateway.
				err = io.EOF
			}
			return reply, err
		})
		for n := range acknowledged {
			if n <= 10 || n > len(acknowledged)-20 { // The last ones were closest to the kill.
				path := fmt.Sprintf("/shop/listings/r%d-%d", round, n)
				p.Client(t).Bearer(token).Get("/logs/search?q=path:" + path).WantText(path + `"`)
			}
		}
	}
}

// Other requests keep looking the token up, because each refresh makes the gateway ask auth again.
func TestRevocationAppliesToTheNextRequest(t *testing.T) {
	c := startShop(t).Client(t)
	admin := c.Bearer(gatewayToken(c, "admin"))
	for round := range 10 {
		anna := c.Bearer(gatewayToken(c, "anna"))
		anna.Get("/auth/userinfo").Want(200).WantHeader("X-Auth-Valid", "")
		var readers sync.WaitGroup
		var isDone atomic.Bool
		for range 4 {
			readers.Go(func() {
				for !isDone.Load() {
					c.Try("POST", "/auth/oauth2/token", "")
					anna.Try("GET", "/chat/rooms", nil)
				}
			})
		}
		anna.Get("/chat/rooms").Want(200)
		if round%2 == 0 {
			anna.Post("/auth/logout", nil).Want(204)
		} else {
			admin.Put("/auth/users/anna/disabled", nil).Want(204)
		}
		for range 50 {
			anna.Get("/chat/rooms").Want(401)
		}
		isDone.Store(true)
		readers.Wait()
		admin.Delete("/auth/users/anna/disabled").Want(204)
	}
}

func TestShutdownReportsARequestThatItCutsOff(t *testing.T) {
	t.Parallel()
	p := startShop(t)
	token := gatewayToken(p.Client(t), "anna")
	conn, err := net.Dial("tcp", p.Addr())
	must(t, err)
	defer conn.Close()
	fmt.Fprint(conn, "POST /shop/purchases HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n",
		"Expect: 100-continue\r\nAuthorization: Bearer ", token, "\r\n\r\n")
	_, err = conn.Read(make([]byte, 1)) // The handler now waits for the body.
	must(t, err)
	p.Signal(t, syscall.SIGTERM)
	p.AwaitLine(t, `"WARN".*cutting off`)
	if code := p.Wait(t); code != 0 {
		t.Errorf("the exit code is %d, want 0", code)
	}
}

func TestDocumentedShopAdministration(t *testing.T) {
	dataDir := unpackStored(t, "gateway", release080) // It has two sales and a canceled one.
	p := startShop(t, "DATA_DIR="+dataDir)
	p.Client(t).Bearer(gatewayToken(p.Client(t), "anna")).Put("/shop/listings/old", shopBike).Want(204)
	p.End(t)
	must(t, os.RemoveAll(filepath.Join(dataDir, "logs"))) // A ban must not need old logs.
	p.Start(t)
	c := p.Client(t)
	admin, anna := c.Bearer(gatewayToken(c, "admin")), c.Bearer(gatewayToken(c, "anna"))
	anna.Post("/shop/wallet", nil).Want(204)
	for n := range 110 { // more than a page of logs, and than the logins of a minute
		anna.Put(fmt.Sprint("/shop/listings/%6b", n), shopBike).Want(204)
	}
	c.Bearer(gatewayToken(c, "anna-2")).Put("/shop/listings/k1", shopBike).Want(204)
	stream := anna.Stream("/chat/stream")
	const borders = `{"type":"FeatureCollection","features":[{"type":"Feature",
		"properties":{"name":"West, upper"},
		"geometry":{"type":"Polygon","coordinates":[[[0,0],[4,0],[4,4],[0,0]]]}}]}`
	must(t, os.WriteFile(filepath.Join(p.Dir, "named.geojson"), []byte(borders), 0o600))

	shell := &Process{Binary: "bash", Dir: p.Dir, Env: []string{"ADMIN_PASSWORD=" + authPassword}}
	script := codeBlocks(readSource(t, "docs/administer.md"), "sh")
	script = strings.ReplaceAll(script, "localhost:8080", p.Addr())
	script = strings.NewReplacer("data/live", dataDir, "receipt-1", "receipt-2").Replace(script)
	got := shell.MustRun(t, "-ec", script)
	for text, want := range map[string]int{
		`"code":"reset_`: 1, `"Buyer":"junho"`: 2, `"Key"`: 0,
	} {
		if strings.Count(got, text) != want {
			t.Errorf("the commands printed %s, want %s %d times", got, text, want)
		}
	}
	stream.AwaitEnd()
	anna.Get("/chat/rooms").Want(401)
	admin.Get("/geo/lookup?lon=3&lat=1").WantText(`"id":"r1","name":"West, upper"`)
	admin.Get("/pay/accounts/acct_anna:KRW").WantText(`"50000"`)
	if left := admin.Get("/search/search?q=bike").WantText("anna-2:k1"); strings.Contains(left.Body, "anna:") {
		t.Errorf("search has %s, want none of anna's listings", left.Body)
	}
}

// The address 127.0.0.9 stands for a CDN.
func TestShopThrottlesEachClientOfCaddy(t *testing.T) {
	for _, hasCDN := range []bool{false, true} {
		p := startShop(t, "TRUSTED_PROXIES=127.0.0.1, 127.0.0.9")
		block := strings.NewReplacer("shop.example.com", "http://127.0.0.1:8080", "127.0.0.1:8080", "%s").
			Replace(pageBlocks(t, "deploy.md", "Install", "caddyfile"))
		upstream := p.Addr()
		if hasCDN {
			upstream += " {\ntrusted_proxies 127.0.0.9\n}"
		}
		site := launchProxy(t, "caddy", t.TempDir(), fmt.Sprintf(block, upstream))
		logInFrom := func(client, login string) int {
			peer, forwarded := client, "192.0.2.1" // A client's own header is forged.
			if hasCDN {
				peer, forwarded = "127.0.0.9", forwarded+", "+client
			}
			return logInVia(site.URL+"/auth/login", peer, forwarded, login)
		}
		eventually(t, "one client is throttled", func() bool { return logInFrom("127.0.0.2", "") == 429 })
		if got := logInFrom("127.0.0.3", "admin"); got != 200 {
			t.Errorf("with a CDN: %t; another client's login = %d, want 200", hasCDN, got)
		}
	}
}

// logInVia sends a login with authPassword from a loopback address, and returns the status.
func logInVia(url, peer, forwarded, login string) int {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(peer)}}
	client := http.Client{Transport: &http.Transport{DialContext: dialer.DialContext}}
	defer client.CloseIdleConnections()
	body := fmt.Sprintf(`{"login":%q,"password":%q}`, login, authPassword)
	request, _ := http.NewRequest("POST", url, strings.NewReader(body))
	request.Header = http.Header{"Content-Type": {"application/json"}, "X-Forwarded-For": {forwarded}}
	response, err := client.Do(request)
	if err != nil {
		return 0
	}
	response.Body.Close()
	return response.StatusCode
}

func TestAdminFunctionHidesItsToken(t *testing.T) {
	p := startShop(t)
	script := pageBlocks(t, "administer.md", "Administer the shop", "sh")
	script = strings.ReplaceAll(script, "localhost:8080", p.Addr())
	const spy = `curl() { echo "$@" >>arguments; command curl "$@"; }` + "\n"
	for _, name := range []string{"bash", "zsh"} {
		shell := &Process{Binary: name, Dir: t.TempDir(), Env: []string{"ADMIN_PASSWORD=" + authPassword}}
		got := shell.MustRun(t, "-ec", spy+script+`admin GET /shop/me; ! grep -F "$token" arguments`)
		if !strings.Contains(got, `"is_admin":true`) {
			t.Errorf("%s printed %s, want the administrator's role", name, got)
		}
	}
}

// editWithDiff applies a diff of the manual to a file.
func (m ownedModule) editWithDiff(name, diff string) {
	for _, hunk := range regexp.MustCompile(`@@.*\n`).Split(diff, -1) {
		before := regexp.MustCompile(`(?m)^(\+.*\n|.)`).ReplaceAllString(hunk, "")
		after := regexp.MustCompile(`(?m)^(-.*\n|.)`).ReplaceAllString(hunk, "")
		m.edit(name, sourceEdit{before, after})
	}
}

// addFee makes the edit that docs/add-a-feature.md shows.
func (m ownedModule) addFee() {
	m.editWithDiff("shop/shop.go", pageBlocks(m.t, "add-a-feature.md", "Change a rule", "diff"))
	m.edit("shop/shop_test.go", sourceEdit{"sellerGets = 1000", "sellerGets = 950"})
}

// The shop's own tests, which interrupt sales at each step, must pass with the manual's fee.
func TestShopFeeInManual(t *testing.T) {
	m := newOwnedModule(t)
	m.addFee()
	m.run("go test -run='TestSystem/(sales|failures|recovery|demo$)' ./shop", 0, "ok")
	m.run("go test -skip=TestSystem ./shop", 0, "ok")
}

// sellBike lets the administrator buy a new listing of anna for 1,000, with a new deposit.
func sellBike(c Client, key string) {
	admin, anna := c.Bearer(gatewayToken(c, "admin")), c.Bearer(gatewayToken(c, "anna"))
	admin.Post("/shop/wallet", nil).Want(204)
	transferKRW(admin, key, "shop-cash", "acct_admin:KRW", 1000).Want(201)
	anna.Put("/shop/listings/"+key, shopBike).Want(204)
	buyBike(admin, "anna:"+key).Want(204)
}
