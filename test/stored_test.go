//go:build system

package starters

// The directory testdata/STARTER has two files for each release that introduced a stored format.
// COMMIT.tar.gz is a data directory that the released starter wrote. COMMIT.json has the responses
// that it gave with that data, just before it stopped. Minigateway's archive has the data of all
// services, and its test has the responses.

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testcheck"
)

// These are the commits of the releases that have data.
const (
	release050 = "c12b911c" // introduced the starters
	release060 = "e72738e2" // added miniauth's password changes and minichat's idempotency keys
	release070 = "5166247d" // added the shop's sales and miniauth's bans
	release080 = "cf3d9819" // added the title and the time of a sale

	release0110 = "59192259" // added the shop's backup
	release0130 = "0843735b" // added the journals of the shop's features
	release0150 = "3eb9b19d" // added the paid feature to the manual
)

func unpackStored(t *testing.T, service, commit string) (dir string) {
	t.Helper()
	return servetest.Stored(t, "testdata/mini"+service+"/"+commit+".tar.gz")
}

// startStored starts a starter on the directory from unpackStored, and repeats the recorded
// requests. The responses must be the same, except that they may have more fields.
func startStored(t *testing.T, service, commit, dir string) *servetest.Process {
	t.Helper()
	var exchanges []struct {
		User, Method, Path, Key string
		Body                    any
		Status                  int
		Response                json.RawMessage
	}
	readJSONFile(t, "testdata/mini"+service+"/"+commit+".json", &exchanges)
	p := startStarter(t, service, "DATA_DIR="+dir)
	for _, want := range exchanges {
		c := p.Client(t).As(want.User)
		got := c.Do(want.Method, want.Path, want.Body, "Idempotency-Key", want.Key).Want(want.Status)
		if subsetDiff(string(want.Response), got.Body) != "" {
			t.Errorf("%v\nwant the body %s", got, want.Response)
		}
	}
	return p
}

func readJSONFile(t *testing.T, name string, value any) {
	t.Helper()
	data, err := os.ReadFile(name)
	testcheck.NoError(t, err)
	testcheck.NoError(t, json.Unmarshal(data, value))
}

// restart stops and starts a starter, and returns a client for its new port.
func restart(t *testing.T, p *servetest.Process) servetest.Client {
	t.Helper()
	p.End(t)
	p.Start(t)
	return p.Client(t)
}

// The journal has the signing key, and the users admin and minji. Minji has refreshed one session,
// and logged out of another. The archive also has their refresh tokens, in tokens.json.
func TestAuthStored(t *testing.T) {
	dir := unpackStored(t, "auth", release050)
	var tokens struct{ Previous, Current, Revoked string }
	readJSONFile(t, filepath.Join(dir, "tokens.json"), &tokens)
	extendSessions(t, filepath.Join(dir, "journal"))
	p := startStored(t, "auth", release050, dir)

	c := p.Client(t)
	authLogIn(c, "admin")
	authLogIn(c, "minji")
	c.Post("/login", authCredentials("minji", "another long phrase")).Want(401)
	authTokens{Refresh: tokens.Revoked}.refresh(c, 400)
	retried := authTokens{Refresh: tokens.Previous}.refresh(c, 200)
	if retried.Refresh != tokens.Current {
		t.Errorf("a repeated refresh returned %s, want %s", retried.Refresh, tokens.Current)
	}
	next := retried.refresh(c, 200)

	c = restart(t, p)
	c.Bearer(next.refresh(c, 200).Access).Get("/userinfo").WantBody(`{"sub":"minji"}`)
}

// The journal has the user minji, who has changed their password.
func TestAuthStoredPasswordChange(t *testing.T) {
	c := startStored(t, "auth", release060, unpackStored(t, "auth", release060)).Client(t)
	c.Post("/login", authCredentials("minji", "rainy day in busan")).Want(401)
	authLogIn(c, "minji")
}

// gitWithCommit returns the git command, or skips the test if the history lacks a commit.
func gitWithCommit(t *testing.T, commit string) *servetest.Process {
	t.Helper()
	git := &servetest.Process{Binary: "git", Dir: "../.."}
	if git.Run(t, "cat-file", "-e", commit).Code != 0 {
		t.Skipf("this checkout lacks the commit %s; use a clone with the full history", commit)
	}
	return git
}

// extendSessions moves the expiry of the stored sessions from 2027 to 9027, because a test cannot
// set a starter's clock back.
func extendSessions(t *testing.T, journal string) {
	t.Helper()
	data, err := os.ReadFile(journal)
	testcheck.NoError(t, err)
	var extended []byte
	for line := range strings.Lines(string(data)) {
		_, record, _ := strings.Cut(strings.TrimSpace(line), " ")
		record = strings.Replace(record, `"Expires":"2027-`, `"Expires":"9027-`, 1)
		extended = fmt.Appendf(extended, "%08x %s\n", crc32.ChecksumIEEE([]byte(record)), record)
	}
	testcheck.NoError(t, os.WriteFile(journal, extended, 0o600))
}

// The journal has two rooms and three messages, from three origins: two runs of this node, and a
// peer.
func TestChatStored(t *testing.T) {
	p := startStored(t, "chat", release050, unpackStored(t, "chat", release050))
	type page struct{ Items []struct{ ID, Text string } }
	junho := p.Client(t).As("junho")
	messages := "/rooms/" + servetest.Decode[page](junho.Get("/rooms")).Items[0].ID + "/messages"
	junho.Post(messages, `{"text":"Deal"}`).Want(201)

	got := servetest.Decode[page](restart(t, p).As("minji").Get(messages).Want(200)).Items
	if len(got) != 4 || got[3].Text != "Deal" {
		t.Errorf("the messages are %v, want the three stored ones and then the new one", got)
	}
}

// The journal has a room, and two messages from different users with the same key. The recording
// retries all three requests, reuses the key for another text, and then lists what is stored.
func TestChatStoredKeys(t *testing.T) {
	startStored(t, "chat", release060, unpackStored(t, "chat", release060))
}

// The journal has three accounts, a rejected transfer and two successful ones. The recording
// retries all six requests. The rejection must stay, although minji now has the money.
func TestPayStored(t *testing.T) {
	p := startStored(t, "pay", release050, unpackStored(t, "pay", release050))
	const transfer = `{"from":"acct_minji:KRW","to":"shop","amount":{"amount":"7000","currency":"KRW"}}`
	p.Client(t).As("minji").Post("/transfers", transfer, "Idempotency-Key", "rest").
		Want(201).WantText(`"id":"tr_6"`)
	restart(t, p).As("junho").Get("/accounts/shop").WantText(`"amount":"10000"`)
}

// The journal has a replaced listing, a deleted one, one without a price, and one that is free.
func TestSearchStored(t *testing.T) {
	p := startStored(t, "search", release050, unpackStored(t, "search", release050))
	p.Client(t).As("admin").Put("/documents/helmet", `{"title":"자전거 헬멧","region":"mapo"}`).Want(200)
	restart(t, p).As("minji").Get("/search?q=자전거").WantText(`"id":"bike"`, `"id":"helmet"`)
}

// The first file has two short lines, and 18 long ones that fill it. The second file has a line
// that is older than all of them.
func TestLogsStored(t *testing.T) {
	p := startStored(t, "logs", release050, unpackStored(t, "logs", release050))
	p.Client(t).As("admin").Post("/ingest", `{"msg":"appended"}`).Want(200)

	admin := restart(t, p).As("admin")
	admin.Get("/search?q=appended").WantText(`"id":"21"`)
	padding := `"padding":"` + strings.Repeat("x", 60_000) + `"`
	if got := strings.Count(admin.Get("/search").Want(200).Body, padding); got != 18 {
		t.Errorf("a search returned %d long lines, want 18", got)
	}
}

// The journal has two uploads, whose IDs and names are in different properties. The second one has
// a region with a hole, and a region with two islands.
func TestGeoStored(t *testing.T) {
	p := startStored(t, "geo", release050, unpackStored(t, "geo", release050))
	const file = `{"type":"FeatureCollection","features":[{"id":"new","properties":{"name":"New"},` +
		`"geometry":{"type":"Polygon","coordinates":[[[0,0],[2,0],[0,2],[0,0]]]}}]}`
	p.Client(t).As("admin").Post("/datasets?id=id&name=name&activate=true&force=true", file).
		Want(202).WantText(`"id":"3"`)
	restart(t, p).Get("/lookup?lon=0.5&lat=0.5").WantText(`"id":"new"`)
}

// Junho had 50,000 KRW, and the journal has a sale in each state. They bought minji's bike for
// 30,000, and could not afford the sofa. They also paid 5,000 for the lamp, but search failed, so
// that sale is still open. The user spammer is banned.
func TestShopStored(t *testing.T) {
	p := startShop(t, "DATA_DIR="+unpackStored(t, "gateway", release070))
	c := p.Client(t)
	adminToken := gatewayToken(c, "admin")
	admin := c.Bearer(adminToken)
	junho, minji := c.Bearer(gatewayToken(c, "junho")), c.Bearer(gatewayToken(c, "minji"))

	junho.Get("/search/documents/minji:lamp").Want(404)
	for _, order := range []string{
		`{"listing":"minji:bike","price":30000}`, `{"listing":"minji:lamp","price":5000}`,
	} {
		junho.Post("/shop/purchases", order).Want(204)
		admin.Post("/shop/purchases", order).Want(409).WantText("listing-sold")
	}
	junho.Get("/pay/accounts/acct_junho:KRW").WantText(`"15000"`)
	minji.Get("/pay/accounts/acct_minji:KRW").WantText(`"35000"`)
	minji.Put("/shop/listings/bike", shopBike).Want(409)
	admin.Get("/logs/search?q=user:minji").WantText("/shop/listings/lamp")

	junho.Get("/search/documents/minji:sofa").WantText("소파")
	minji.Put("/shop/listings/sofa", `{"title":"소파","region":"mapo","price":9000}`).Want(204)
	junho.Post("/shop/purchases", `{"listing":"minji:sofa","price":9000}`).Want(204)

	spammer := authCredentials("spammer", authPassword)
	c.Post("/auth/login", spammer).Want(401)
	admin.Delete("/auth/users/spammer/disabled").Want(204)

	c = restart(t, p)
	c.Post("/auth/login", spammer).Want(200)
	c.Bearer(adminToken).Get("/pay/accounts/acct_minji:KRW").WantText(`"44000"`)
	c.Bearer(gatewayToken(c, "minji")).Get("/shop/sales").
		WantText(`[{"listing":"minji:sofa","title":"소파","price":9000,`).
		WantText(`{"listing":"minji:lamp","price":5000,"seller":"minji","buyer":"junho"},` +
			`{"listing":"minji:bike","price":30000,"seller":"minji","buyer":"junho"}]`)
}

// The sales are the same as in TestShopStored. The journal's last line was removed, as if the shop
// had crashed before writing it, so the lamp is paid for, and only its open sale has its title.
func TestShopStoredTitles(t *testing.T) {
	const sales = `{"items":[` +
		`{"listing":"minji:lamp","title":"Desk lamp","price":5000,` +
		`"seller":"minji","buyer":"junho","time":"2027-01-02T00:57:22.594039569Z"},` +
		`{"listing":"minji:bike","title":"자전거 26\"","price":30000,` +
		`"seller":"minji","buyer":"junho","time":"2027-01-02T00:57:22.574644045Z"}]}`
	p := startShop(t, "DATA_DIR="+unpackStored(t, "gateway", release080))
	c := p.Client(t)
	junho := c.Bearer(gatewayToken(c, "junho"))
	junho.Get("/shop/sales").WantText(sales)
	junho.Get("/search/documents/minji:sofa").WantText("소파")
	junho.Post("/shop/purchases", `{"listing":"minji:lamp","price":5000}`).Want(204)
	junho.Get("/pay/accounts/acct_junho:KRW").WantText(`"15000"`)

	c = restart(t, p)
	c.Bearer(gatewayToken(c, "minji")).Get("/shop/sales").WantText(sales)
}

// Anna has her play money and a listing.
func TestShopStoredDemoStaysADemo(t *testing.T) {
	p := installMinigateway(t, "DATA_DIR="+unpackStored(t, "gateway", release060))
	if got := p.Run(t, "-shop"); got.Code != 1 || !strings.Contains(got.Stderr, "another DATA_DIR") {
		t.Errorf("-shop = %+v, want it to reject the demo's data", got)
	}
	p.Args = []string{"-demo"}
	p.Start(t)
	anna := p.Client(t).Bearer(gatewayToken(p.Client(t), "anna"))
	anna.Post("/shop/wallet", nil).Want(204)
	anna.Get("/pay/accounts/acct_anna:KRW").WantText(`"100000"`)
	anna.Get("/search/search?q=bike").WantText(`"anna:1"`)
}
